//! Repeating schedules, which extend some faults to a run of any length.
//!
//! A schedule in memory never grows with the time limit beyond one *period*. The executor adds each further period when its
//! time has come.

use super::{PlannedFault, Request, Schedule};
use crate::{Error, invalid};
use std::collections::BTreeMap;
use std::time::Duration;

/// A week, the longest run.
pub const END_MS_MAX: u64 = 7 * 24 * 3600 * 1000;

/// The shortest period. It covers the schedule of timed rounds, which do not repeat their faults.
const PERIOD_MIN: Duration = Duration::from_secs(240);
/// The JSON size at which a period ends: about 3,000 default faults. A limit on the number of faults would
/// not limit the memory, because a partition of many nodes names thousands of links.
const PERIOD_BYTES: usize = 512 << 10;

fn json_bytes(faults: &[PlannedFault]) -> usize {
    serde_json::to_vec(faults).map_or(0, |json| json.len())
}

impl Schedule {
    /// Calls `generate` for the whole time limit of a short run, or for one period of a long run. A run with upgrades has no
    /// periods, because its versions are spread over its whole time.
    ///
    /// # Errors
    /// Any error from `generate`.
    pub fn generate_period(
        request: &Request<'_>,
        generate: impl Fn(&Request<'_>) -> Result<Schedule, Error>,
    ) -> Result<Schedule, Error> {
        let mut period = PERIOD_MIN;
        while 2 * period <= request.time_limit && request.versions.len() < 2 {
            let mut schedule = generate(&Request {
                time_limit: period,
                ..request.clone()
            })?;
            if json_bytes(&schedule.faults) >= PERIOD_BYTES {
                let every_ms = period.as_millis() as u64;
                schedule.faults.retain(|planned| planned.start_ms < every_ms);
                for planned in &mut schedule.faults {
                    planned.end_ms = planned.end_ms.min(every_ms);
                }
                schedule.every_ms = Some(every_ms);
                return Ok(schedule);
            }
            period *= 2;
        }
        generate(request)
    }

    /// The faults of the period with this number, from 0. `id_offset` is added to their ids. Empty after the last period.
    pub(crate) fn period(&self, number: u32, id_offset: u32) -> Vec<PlannedFault> {
        let Some(every_ms) = self.every_ms.or((number == 0).then_some(0)) else {
            return Vec::new();
        };
        let delay_ms = every_ms.saturating_mul(number.into());
        let groups = self.faults.iter().filter_map(|planned| planned.group).max();
        let group_offset = groups.unwrap_or(0).wrapping_mul(number);
        let is_in_time =
            |planned: &&PlannedFault| number == 0 || planned.end_ms.saturating_add(delay_ms) <= END_MS_MAX;
        let moved = |planned: &PlannedFault| PlannedFault {
            id: planned.id.wrapping_add(id_offset),
            group: planned.group.map(|group| group.wrapping_add(group_offset)),
            start_ms: planned.start_ms + delay_ms,
            end_ms: planned.end_ms + delay_ms,
            ..planned.clone()
        };
        self.faults.iter().filter(is_in_time).map(moved).collect()
    }

    /// The schedule whose one period consists of the `faults` that were executed in several periods of this schedule.
    pub(crate) fn with_periods(&self, periods: u32, mut faults: Vec<PlannedFault>) -> Schedule {
        faults.sort_by_key(|planned| planned.start_ms);
        // A fault that has waited for the primary can end after its period.
        let end_ms = faults.iter().map(|planned| planned.end_ms).max().unwrap_or(0);
        Schedule {
            schema: self.schema.clone(),
            every_ms: self
                .every_ms
                .map(|every_ms| every_ms.saturating_mul(periods.into()).max(end_ms)),
            faults,
            ..*self
        }
    }
}

/// The number of repetitions that make up a period.
pub fn count_in_period(every_ms: u64, faults: &[PlannedFault]) -> usize {
    let for_time = (PERIOD_MIN.as_millis() as u64).div_ceil(every_ms) as usize;
    for_time.max(PERIOD_BYTES / json_bytes(faults).max(1))
}

/// The number of repetitions that end within the time limit; at least one.
///
/// # Errors
/// If the faults would begin again before all of them have ended.
pub fn count(time_limit: Duration, every_ms: u64, faults: &[PlannedFault]) -> Result<usize, Error> {
    let end_ms = faults.iter().map(|fault| fault.end_ms).max().unwrap_or(0);
    if every_ms == 0 || every_ms < end_ms {
        return Err(invalid!(
            "every_ms is {every_ms}; it must be at least {}, because the last fault ends at {end_ms} ms",
            end_ms.max(1)
        ));
    }
    let limit_ms = u64::try_from(time_limit.as_millis()).unwrap_or(u64::MAX);
    let more = limit_ms.saturating_sub(end_ms) / every_ms;
    Ok(usize::try_from(more).unwrap_or(usize::MAX).saturating_add(1))
}

/// The faults of all repetitions, which are `every_ms` apart. Faults and groups are renumbered from 1.
pub fn repeat(count: usize, every_ms: u64, faults: &[PlannedFault]) -> Vec<PlannedFault> {
    let mut groups: BTreeMap<u32, u32> = faults
        .iter()
        .filter_map(|fault| Some((fault.group?, 0)))
        .collect();
    for (number, new) in groups.values_mut().zip(1..) {
        *number = new;
    }
    let mut repeated = Vec::new();
    for round in 0..count {
        let delay_ms = round as u64 * every_ms;
        let earlier_groups = (round * groups.len()) as u32;
        for (fault, id) in faults.iter().zip(repeated.len() as u32 + 1..) {
            repeated.push(PlannedFault {
                id,
                group: fault.group.map(|group| earlier_groups + groups[&group]),
                start_ms: fault.start_ms + delay_ms,
                end_ms: fault.end_ms + delay_ms,
                ..fault.clone()
            });
        }
    }
    repeated
}

#[cfg(test)]
mod tests {
    use super::*;
    use history::Fault;

    fn pause(start_ms: u64, end_ms: u64) -> PlannedFault {
        let nodes = vec!["n1".to_owned()];
        PlannedFault::new(start_ms, end_ms, Fault::Pause { nodes })
    }

    #[test]
    fn every_repetition_but_the_first_ends_within_the_time_limit() {
        let faults = [pause(0, 50), pause(100, 180)];
        let starts = |limit_ms| -> Vec<(u32, u64)> {
            let count = count(Duration::from_millis(limit_ms), 200, &faults).unwrap();
            let repeated = repeat(count, 200, &faults);
            repeated.iter().map(|fault| (fault.id, fault.start_ms)).collect()
        };
        assert_eq!(starts(100), [(1, 0), (2, 100)]);
        assert_eq!(starts(379), [(1, 0), (2, 100)]);
        assert_eq!(starts(380), [(1, 0), (2, 100), (3, 200), (4, 300)]);
        assert_eq!(starts(780).len(), 8);
    }

    #[test]
    fn a_week_is_stored_as_one_period_whose_repetitions_can_be_replayed() {
        let nodes = ["n1", "n2", "n3", "n4", "n5"].map(str::to_owned);
        let week = Duration::from_millis(END_MS_MAX);
        let packages = crate::parse("partition,kill,pause").unwrap();
        let generate = |time_limit| {
            let request = Request {
                packages: &packages,
                versions: &[],
                nodes: &nodes,
                interval: Duration::from_millis(200).into(),
                time_limit,
                seed: 1,
                failover: None,
                outage: None,
            };
            Schedule::generate_period(&request, Schedule::generate).unwrap()
        };
        let read = |schedule: &Schedule| {
            Schedule::from_json(&serde_json::to_string(schedule).unwrap(), &nodes, week).unwrap()
        };
        assert_eq!(generate(PERIOD_MIN).every_ms, None);
        assert!(generate(PERIOD_MIN).period(1, 0).is_empty());
        let schedule = generate(week);
        assert!(schedule == generate(week / 7) && schedule == read(&schedule));

        let (count, every_ms) = (schedule.faults.len(), schedule.every_ms.unwrap());
        let both = [schedule.period(0, 0), schedule.period(1, count as u32)].concat();
        assert_eq!(both[count].start_ms, both[0].start_ms + every_ms);
        assert_eq!(both[count].fault, both[0].fault);
        let executed = schedule.with_periods(2, both);
        assert_eq!(
            (executed.faults.len(), executed.every_ms),
            (2 * count, Some(2 * every_ms))
        );
        assert!(executed == read(&executed));
    }

    #[test]
    fn repetitions_never_overlap() {
        let faults = [pause(0, 201)];
        let error = count(Duration::from_secs(9), 200, &faults).unwrap_err();
        assert!(
            error
                .to_string()
                .starts_with("every_ms is 200; it must be at least 201"),
            "{error}"
        );
        assert!(count(Duration::from_secs(9), 0, &[]).is_err());
        assert!(count(Duration::from_secs(9), 201, &faults).is_ok());
    }
}

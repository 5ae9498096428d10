//! Repeating schedules, which extend a few handwritten faults to a run of any length.

use super::PlannedFault;
use crate::{Error, invalid};
use std::collections::BTreeMap;
use std::time::Duration;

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

//! Stretches client pauses beyond a lock's lease, because a shorter pause cannot cause a violation.

use super::Schedule;
use crate::random::{scaled, stream};
use history::Fault;
use std::time::Duration;

/// The random stream for pause lengths.
const STREAM: u64 = 17;
/// One in this many pauses keeps its original length.
const UNCHANGED_EVERY: usize = 4;

impl Schedule {
    /// Makes most client pauses outlast a lease, and removes pauses that would then overlap an earlier pause.
    pub fn outlast_lease(&mut self, lease: Duration) {
        let lease_ms = u64::try_from(lease.as_millis()).unwrap_or(u64::MAX);
        let mut rng = stream(self.seed, STREAM);
        let latest_ms = self.every_ms.unwrap_or(u64::MAX);
        let (mut kept, mut free_ms) = (0usize, 0);
        self.faults.retain_mut(|planned| {
            if !matches!(planned.fault, Fault::ClientPause { .. }) {
                return true;
            }
            if planned.start_ms < free_ms {
                return false;
            }
            kept += 1;
            if !kept.is_multiple_of(UNCHANGED_EVERY) {
                let duration_ms = scaled(&mut rng, lease_ms, 1.2, 2.0);
                planned.end_ms = planned
                    .end_ms
                    .max(planned.start_ms.saturating_add(duration_ms).min(latest_ms));
            }
            free_ms = planned.end_ms.saturating_add(1);
            true
        });
        for (planned, id) in self.faults.iter_mut().zip(1..) {
            planned.id = id;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{PlannedFault, Request, parse};

    #[test]
    fn most_pauses_of_clients_outlast_the_lease_and_none_overlap() {
        let nodes = ["n1", "n2", "n3"].map(str::to_owned);
        let mut schedule = Schedule::generate(&Request {
            packages: &parse("kill,client-pause").unwrap(),
            versions: &[],
            nodes: &nodes,
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(60),
            seed: 7,
            outage: None,
            failover: None,
        })
        .unwrap();
        let of_kind = |schedule: &Schedule, kind: &str| -> Vec<PlannedFault> {
            let faults = schedule.faults.iter();
            faults
                .filter(|planned| planned.fault.kind() == kind)
                .cloned()
                .collect()
        };
        let kills = of_kind(&schedule, "kill").len();
        schedule.outlast_lease(Duration::from_secs(3));
        assert_eq!(of_kind(&schedule, "kill").len(), kills);
        let pauses = of_kind(&schedule, "client-pause");
        let is_long = |planned: &&PlannedFault| planned.end_ms - planned.start_ms > 3_000;
        assert!(pauses.len() >= 4 && is_long(&&pauses[0]), "{pauses:?}");
        assert!(pauses.iter().filter(is_long).count() * 4 >= pauses.len() * 3);
        assert!(pauses.windows(2).all(|pair| pair[0].end_ms < pair[1].start_ms));
        let ids: Vec<u32> = schedule.faults.iter().map(|planned| planned.id).collect();
        assert!(ids.into_iter().eq(1..=schedule.faults.len() as u32));
    }
}

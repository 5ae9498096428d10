//! The fault under which the progress of a system with a declared failover time is judged.
//!
//! Such a system owes nothing for that time after each change of a fault, so one fault has to last much longer. It
//! comes first, when no node is still recovering from other faults. If the run has `failovers`, the first of them is
//! that fault.

use super::phases::{self, Phase, PhaseKind, SHORTEST_MS};
use super::{PlannedFault, Request};
use crate::random::stream;
use crate::{Package, Shape, Target};
use history::Fault;
use rand::seq::IndexedRandom;
use std::time::Duration;

const STREAM: u64 = 41;
/// How long the system runs undisturbed before the fault.
const CALM_MS: u64 = 1_000;
/// The least time that remains for all other faults.
const OTHERS_MS_MIN: u64 = 9_000;

/// A fault of one node, during which no other fault is active.
#[derive(Clone, Copy, Debug)]
pub struct Outage<'a> {
    /// The least duration of the fault.
    pub duration: Duration,
    /// The nodes that the system can do without.
    pub nodes: &'a [String],
}

impl Outage<'_> {
    /// The shortest main phase with room for an outage of this duration.
    pub fn time_limit_min(duration: Duration) -> Duration {
        duration.saturating_add(Duration::from_millis(CALM_MS + OTHERS_MS_MIN))
    }
}

/// The length of the outage's phase. `None` if the run has no outage, or no time for it.
pub fn length_ms(request: &Request<'_>) -> Option<u64> {
    let duration = request.outage?.duration;
    let has_time = Outage::time_limit_min(duration) <= request.time_limit;
    has_time.then(|| duration.as_millis() as u64 + 2 * SHORTEST_MS)
}

/// The first phases of a run without failovers.
pub fn phases(request: &Request<'_>) -> Vec<Phase> {
    match length_ms(request) {
        Some(length_ms) if phases::has_dense_faults(request) && draw(request).is_some() => vec![
            Phase::new(0, CALM_MS, PhaseKind::Calm),
            Phase::new(CALM_MS, CALM_MS + length_ms, PhaseKind::Outage),
        ],
        _ => Vec::new(),
    }
}

pub fn faults(request: &Request<'_>) -> Vec<PlannedFault> {
    draw(request).map_or_else(Vec::new, |fault| {
        phases::isolated(request, PhaseKind::Outage, || fault.clone())
    })
}

/// `None` if no requested form hits one random node. A kill is preferred, because the clients of a node that is cut off
/// or paused get unknown outcomes all the time.
fn draw(request: &Request<'_>) -> Option<Fault> {
    let node = request.outage?.nodes.choose(&mut stream(request.seed, STREAM))?;
    let (nodes, others): (Vec<String>, Vec<String>) =
        request.nodes.iter().cloned().partition(|it| it == node);
    let has = |kind: &str| {
        let mut packages = request.phased_packages().filter(|it| it.kind() == kind);
        packages.any(|package| match package {
            Package::Partition(shapes) => shapes.contains(&Shape::One),
            Package::Process(_, forms) => forms.contains(&Target::One.into()),
            Package::Upgrade(_) | Package::Other(..) => false,
        })
    };
    if has("kill") {
        Some(request.kill(nodes, None))
    } else if has("partition") {
        Some(Shape::One.split(&nodes, &others))
    } else {
        has("pause").then_some(Fault::Pause { nodes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FailoverTime, Schedule, parse};

    /// The faults of 30 seconds.
    fn generate(nemesis: &str, outage_s: Option<u64>, has_primary: bool, seed: u64) -> Vec<PlannedFault> {
        let nodes = ["n1", "n2", "n3"].map(str::to_owned);
        let duration = outage_s.map(Duration::from_secs);
        let failover = duration.map(|it| FailoverTime::Declared(it - Duration::from_secs(4)));
        let request = Request {
            packages: &parse(nemesis).unwrap(),
            versions: &[],
            nodes: &nodes,
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(30),
            seed,
            failover: failover.filter(|_| has_primary),
            outage: duration.map(|duration| Outage {
                duration,
                nodes: &nodes[1..],
            }),
        };
        Schedule::generate(&request).unwrap().faults
    }

    #[test]
    fn the_first_fault_is_long_and_alone_and_every_kind_still_occurs() {
        for nemesis in ["partition,kill,pause,packet", "partition", "pause"] {
            for (seed, outage_s) in (0..90).zip([5, 14, 20].into_iter().cycle()) {
                let faults = generate(nemesis, Some(outage_s), seed % 2 == 0, seed);
                let (first, others) = faults.split_first().unwrap();
                assert!(
                    first.end_ms.min(30_000) - first.start_ms >= outage_s * 1000,
                    "{nemesis} {seed}"
                );
                assert!(
                    others.iter().all(|it| it.start_ms >= first.end_ms),
                    "{nemesis} {seed}"
                );
                assert_ne!(first.fault.stopped(), ["n1"]);
                for kind in nemesis.split(',') {
                    assert!(faults.iter().any(|it| it.fault.kind() == kind), "{kind} {seed}");
                }
            }
        }
    }

    #[test]
    fn a_short_run_and_faults_of_named_nodes_get_no_outage() {
        for (nemesis, outage_s) in [("kill", 21), ("kill:n1", 5), ("packet", 5)] {
            assert_eq!(
                generate(nemesis, Some(outage_s), false, 1),
                generate(nemesis, None, false, 1)
            );
        }
    }
}

//! The long faults with which a run begins, so that it tests a failover and its progress can be judged.
//!
//! Only a fault of the leader tests a failover. If the leader is not known, each node gets one *outage* in turn. No other
//! fault comes between them, because it could move the leader to a node that has had its turn. They come first, when no
//! node is still recovering from other faults. If the run has `failovers`, the first of those replaces the outages.

use super::phases::{self, ISOLATED_MS, Phase, PhaseKind, SHORTEST_MS};
use super::{PlannedFault, Request};
use crate::random::stream;
use crate::role::OTHERS;
use crate::{Package, Shape, Target};
use history::Fault;
use rand::seq::{IndexedRandom, SliceRandom};
use std::time::Duration;

const STREAM: u64 = 41;
/// How long the system runs undisturbed before the first outage, and after each one if its failover time is declared.
const CALM_MS: u64 = 1_000;
/// The least time that remains for all other faults.
const OTHERS_MS_MIN: u64 = 9_000;

/// A fault of one node, during which no other fault is active.
#[derive(Clone, Copy, Debug)]
pub struct Outage<'a> {
    /// The least duration for a system that declares its failover time, and so owes nothing for that time. `None` if the
    /// run keeps each fault until the system serves.
    pub duration: Option<Duration>,
    /// The nodes that may lead, and that the others have to replace. Empty if the system promises no failover.
    pub leaders: &'a [String],
    /// The nodes that the system can certainly do without. With a `duration`, one of them gets the only outage if the
    /// leaders get none.
    pub dispensable: &'a [String],
}

impl Outage<'_> {
    /// The shortest main phase with room for one outage of this duration.
    pub fn time_limit_min(duration: Duration) -> Duration {
        duration.saturating_add(Duration::from_millis(CALM_MS + OTHERS_MS_MIN))
    }
}

/// The length of an outage's phase. `None` if the system declares no failover time, or the run has no time for an outage.
pub fn length_ms(request: &Request<'_>) -> Option<u64> {
    let duration = request.outage?.duration?;
    let has_time = Outage::time_limit_min(duration) <= request.time_limit;
    has_time.then(|| duration.as_millis() as u64 + 2 * SHORTEST_MS)
}

/// The first phase of a run without failovers, which has all its outages.
pub fn phase(request: &Request<'_>) -> Option<Phase> {
    let end_ms = plan(request)?.last()?.end_ms + SHORTEST_MS;
    Some(Phase::new(0, end_ms, PhaseKind::Outages))
}

pub fn faults(request: &Request<'_>) -> Vec<PlannedFault> {
    let has_phase = !phases::reserved(request, PhaseKind::Outages).is_empty();
    plan(request).filter(|_| has_phase).unwrap_or_default()
}

fn plan(request: &Request<'_>) -> Option<Vec<PlannedFault>> {
    let outage = request.outage.filter(|_| phases::has_dense_faults(request))?;
    // A declared time limits the recovery of the previous node too, so that node gets a head start.
    let (length_ms, gap_ms) = match outage.duration {
        Some(_) => (length_ms(request)?, CALM_MS),
        None => (ISOLATED_MS, 0),
    };
    let start_ms = |turn: usize| CALM_MS + turn as u64 * (length_ms + gap_ms);
    let mut rng = stream(request.seed, STREAM);
    let mut targets = match request.failover {
        Some(_) => vec![Target::Primary],
        None => Vec::from_iter(outage.leaders.iter().cloned().map(Target::Node)),
    };
    let needed_ms = start_ms(targets.len()) - gap_ms + OTHERS_MS_MIN - 2 * SHORTEST_MS;
    if targets.is_empty() || Duration::from_millis(needed_ms) > request.time_limit {
        let node = outage.duration.and(outage.dispensable.choose(&mut rng))?;
        targets = vec![Target::Node(node.clone())];
    }
    targets.shuffle(&mut rng);
    let planned = targets.iter().enumerate().map(|(turn, target)| {
        let (from_ms, to_ms) = (start_ms(turn), start_ms(turn) + length_ms);
        let nodes = target.draw(request.nodes, &mut rng);
        let fault = fault(request, outage, target, nodes)?;
        Some(PlannedFault::new(
            from_ms + SHORTEST_MS,
            to_ms - SHORTEST_MS,
            fault,
        ))
    });
    planned.collect()
}

/// `None` if no requested form hits one random node.
fn fault(request: &Request<'_>, outage: Outage<'_>, target: &Target, nodes: Vec<String>) -> Option<Fault> {
    let is_requested = |kind: &&str| {
        let mut packages = request.phased_packages().filter(|it| it.kind() == *kind);
        packages.any(|package| match package {
            Package::Partition(shapes) => shapes.contains(&Shape::One),
            Package::Process(_, forms) => forms.contains(&Target::One.into()),
            Package::Upgrade(_) | Package::Other(..) => false,
        })
    };
    // In a long outage, the clients of a node that is cut off or paused would get many unknown outcomes. A short outage
    // has no time for the restart of the previous node.
    let kinds = match outage.duration {
        Some(_) => ["kill", "partition", "pause"],
        None => ["partition", "pause", "kill"],
    };
    Some(match kinds.into_iter().find(is_requested)? {
        "kill" => request.kill(nodes, None),
        "pause" => Fault::Pause { nodes },
        _ if *target == Target::Primary => Shape::Primary.split(&nodes, &[OTHERS.to_owned()]),
        _ => {
            let others = request.nodes.iter().filter(|it| !nodes.contains(it));
            Shape::One.split(&nodes, &Vec::from_iter(others.cloned()))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FailoverTime, Schedule, parse};
    use std::collections::BTreeSet;

    const DEFAULT: &str = "partition,kill,pause,packet";

    /// `outage_s` is 0 for a system without a declared failover time.
    fn generate_for(
        nemesis: &str,
        (count, limit_s): (usize, u64),
        outage_s: Option<u64>,
        has_primary: bool,
        seed: u64,
    ) -> Vec<PlannedFault> {
        let nodes = Vec::from_iter((1..=count).map(|number| format!("n{number}")));
        let duration = outage_s.filter(|it| *it > 0).map(Duration::from_secs);
        let failover = duration.map(|it| FailoverTime::Declared(it - Duration::from_secs(4)));
        let request = Request {
            packages: &parse(nemesis).unwrap(),
            versions: &[],
            nodes: &nodes,
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(limit_s),
            seed,
            failover: failover.filter(|_| has_primary),
            outage: outage_s.map(|_| Outage {
                duration,
                leaders: &nodes,
                dispensable: &nodes[1..],
            }),
        };
        Schedule::generate(&request).unwrap().faults
    }

    fn generate(nemesis: &str, outage_s: Option<u64>, has_primary: bool, seed: u64) -> Vec<PlannedFault> {
        generate_for(nemesis, (3, 30), outage_s, has_primary, seed)
    }

    /// The node that a fault stops or cuts off.
    fn victim(planned: &PlannedFault) -> &str {
        match &planned.fault {
            Fault::Partition { sides, .. } => &sides[0][0],
            other => &other.stopped()[0],
        }
    }

    #[test]
    fn each_node_gets_a_long_fault_before_any_other_fault_begins() {
        for (nemesis, run @ (count, _), outage_s) in [
            (DEFAULT, (3, 60), 0),
            (DEFAULT, (5, 60), 0),
            (DEFAULT, (5, 25), 0),
            (DEFAULT, (3, 20), 0),
            ("kill", (7, 60), 0),
            (DEFAULT, (5, 60), 9),
        ] {
            for seed in 0..200 {
                let faults = generate_for(nemesis, run, Some(outage_s), false, seed);
                for (planned, next) in faults[..count].iter().zip(&faults[1..]) {
                    let is_long = planned.end_ms - planned.start_ms >= (outage_s * 1000).max(2_600);
                    assert!(is_long && planned.end_ms < next.start_ms, "{run:?} {seed}");
                }
                let victims = BTreeSet::from_iter(faults[..count].iter().map(victim));
                assert_eq!(victims.len(), count, "{run:?} {seed}");
                for kind in nemesis.split(',') {
                    let mut others = faults[count..].iter();
                    assert!(others.any(|it| it.fault.kind() == kind), "{kind} {run:?} {seed}");
                }
            }
        }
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
                if seed % 2 == 0 {
                    assert_eq!(victim(first), "primary", "{nemesis} {seed}");
                } else if outage_s > 5 {
                    assert_ne!(victim(first), "n1", "the only outage, {nemesis} {seed}");
                }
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
        let short = |outage_s| generate_for(DEFAULT, (5, 20), outage_s, false, 1);
        assert_eq!(short(Some(0)), short(None));
    }
}

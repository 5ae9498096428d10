//! Upgrades: the cluster moves through a sequence of versions, spread over the run.
//!
//! Each version change gets a separate part of the run, which starts and ends with all nodes on the same
//! version. Other faults continue meanwhile; upgrades avoid only the reserved phases.

use super::generator::{Bag, stream_of};
use super::{PlannedFault, Request, phases};
use crate::package::rollout::Rollout;
use crate::random::scaled;
use history::Fault;
use rand::RngExt;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha8Rng;

/// The time until the first node changes, as a fraction of the version change's part of the run.
const FIRST: (f64, f64) = (0.1, 0.25);
/// The time from the first node to the last, as a fraction of that part.
const ROLLOUT: (f64, f64) = (0.3, 0.6);
/// The relative length of the pause between two nodes.
const PAUSE: (f64, f64) = (0.5, 1.5);
/// The share of nodes that restart immediately.
const AT_ONCE: f64 = 0.7;
/// The delay from a node's start until it is killed, in milliseconds.
const KILLED_AFTER_MS: std::ops::RangeInclusive<u64> = 5..=300;
/// Upgrade groups are numbered after the groups of late messages.
const FIRST_GROUP: u32 = 50_000;

/// A step of a rollout: nodes that change at the same time, and their new version.
struct RolloutStep<'a> {
    nodes: Vec<String>,
    to: &'a String,
}

/// The upgrades of a run. Empty if the cluster has only one version.
pub fn faults(rollouts: &[Rollout], request: &Request<'_>) -> Vec<PlannedFault> {
    let mut rollouts = rollouts.to_vec();
    if rollouts == [Rollout::Rolling] && request.failover.is_some() {
        rollouts.extend([Rollout::PrimaryFirst, Rollout::PrimaryLast]);
    }
    let mut rng = stream_of("upgrade", request);
    let mut bag = Bag::new(&rollouts);
    let mut faults = Vec::new();
    let changes = request.versions.windows(2);
    let part_ms = request.time_limit.as_millis() as u64 / changes.len().max(1) as u64;
    for (number, versions) in (0..).zip(changes) {
        let rollout = bag.draw(&mut rng);
        let steps = steps(rollout, request.nodes, &versions[0], &versions[1], &mut rng);
        let times = times(
            request,
            part_ms * u64::from(number),
            part_ms,
            steps.len(),
            &mut rng,
        );
        // The executor swaps this node with the actual primary.
        let primary = match rollout {
            Rollout::PrimaryFirst => steps.first(),
            Rollout::PrimaryLast => steps.last(),
            _ => None,
        };
        let primary = primary.map(|step| step.nodes[0].clone());
        for (step, (start_ms, end_ms)) in steps.into_iter().zip(times) {
            let killed_after_ms = rng.random_range(KILLED_AFTER_MS);
            let fault = Fault::Upgrade {
                nodes: step.nodes,
                from: None,
                to: step.to.clone(),
                replace: rollout == Rollout::Replace,
                killed_after_ms: (rollout == Rollout::Killed).then_some(killed_after_ms),
            };
            faults.push(PlannedFault {
                group: primary.as_ref().map(|_| FIRST_GROUP + number),
                was_primary: primary.clone(),
                ..PlannedFault::new(start_ms, end_ms, fault)
            });
        }
    }
    faults
}

fn steps<'a>(
    rollout: Rollout,
    nodes: &[String],
    from: &'a String,
    to: &'a String,
    rng: &mut ChaCha8Rng,
) -> Vec<RolloutStep<'a>> {
    let mut order = nodes.to_vec();
    order.shuffle(rng);
    let each = |nodes: &[String], to: &'a String| -> Vec<RolloutStep<'a>> {
        let single = nodes.iter().map(|node| vec![node.clone()]);
        single.map(|nodes| RolloutStep { nodes, to }).collect()
    };
    match rollout {
        Rollout::AtOnce => vec![RolloutStep {
            nodes: nodes.to_vec(),
            to,
        }],
        Rollout::Retreat => {
            let some = &order[..order.len().div_ceil(2)];
            let mut steps = each(some, to);
            steps.extend(each(some, from));
            steps.extend(each(&order, to));
            steps
        }
        _ => each(&order, to),
    }
}

/// The start and end of each step, in milliseconds.
fn times(
    request: &Request<'_>,
    part_begin_ms: u64,
    part_ms: u64,
    count: usize,
    rng: &mut ChaCha8Rng,
) -> Vec<(u64, u64)> {
    let first_ms = part_begin_ms + scaled(rng, part_ms, FIRST.0, FIRST.1);
    let rollout_ms = scaled(rng, part_ms, ROLLOUT.0, ROLLOUT.1);
    let pauses: Vec<f64> = (1..count).map(|_| rng.random_range(PAUSE.0..PAUSE.1)).collect();
    let total: f64 = pauses.iter().sum();
    let mut starts = vec![first_ms];
    let mut passed = 0.0;
    for pause in &pauses {
        passed += pause / total;
        starts.push(first_ms + (rollout_ms as f64 * passed) as u64);
    }
    let interval_ms = request.interval.mean().as_millis() as u64;
    let shortest_ms = rollout_ms / count as u64 / 2;
    let mut times: Vec<(u64, u64)> = Vec::new();
    for start_ms in starts {
        let down_ms = if rng.random_bool(AT_ONCE) {
            0
        } else {
            scaled(rng, interval_ms, 0.2, 2.0).min(shortest_ms)
        };
        let free_ms = phases::in_mixed_phase(request, start_ms);
        let start_ms = if free_ms < part_begin_ms + part_ms * 9 / 10 {
            free_ms
        } else {
            start_ms
        };
        // Never start before the previous step, which a reserved phase may have delayed.
        let start_ms = start_ms.max(times.last().map_or(0, |(_, end_ms)| end_ms + 1));
        times.push((start_ms, start_ms + down_ms));
    }
    times
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{FailoverTime, Schedule, parse};
    use std::collections::BTreeMap;
    use std::time::Duration;

    fn generate(nemesis: &str, versions: &[&str], seed: u64) -> Vec<PlannedFault> {
        let names = |names: &[&str]| -> Vec<String> { names.iter().map(ToString::to_string).collect() };
        let request = Request {
            packages: &parse(nemesis).unwrap(),
            versions: &names(versions),
            nodes: &names(&["n1", "n2", "n3", "n4", "n5"]),
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(60),
            seed,
            outage: None,
            failover: nemesis
                .contains("kill")
                .then_some(FailoverTime::Declared(Duration::from_secs(2))),
        };
        Schedule::generate(&request).unwrap().faults
    }

    /// The nodes and the version of each upgrade, in order.
    fn upgrades(faults: &[PlannedFault]) -> Vec<(Vec<String>, String)> {
        let upgrade = |planned: &PlannedFault| match &planned.fault {
            Fault::Upgrade { nodes, to, .. } => Some((nodes.clone(), to.clone())),
            _ => None,
        };
        faults.iter().filter_map(upgrade).collect()
    }

    #[test]
    fn every_node_gets_each_version_in_turn_and_ends_with_the_last() {
        for rollouts in [
            "upgrade",
            "upgrade:retreat+killed",
            "upgrade:at-once",
            "upgrade,kill,partition",
        ] {
            for seed in 0..50 {
                let faults = generate(rollouts, &["1", "2", "3", "1"], seed);
                let mut seen: BTreeMap<String, Vec<String>> = BTreeMap::new();
                for (nodes, to) in upgrades(&faults) {
                    for node in nodes {
                        seen.entry(node).or_default().push(to.clone());
                    }
                }
                assert_eq!(seen.len(), 5, "{rollouts}, seed {seed}");
                for (node, mut versions) in seen {
                    // A retreat adds extra steps.
                    assert_eq!(versions.last().unwrap(), "1", "{node}");
                    versions.dedup();
                    let mut expected = ["2", "3", "1"].iter();
                    let in_order = versions.iter().fold(expected.next(), |next, version| {
                        if next.is_some_and(|next| next == version) {
                            expected.next()
                        } else {
                            next
                        }
                    });
                    assert_eq!(in_order, None, "{rollouts}, seed {seed}: {node} has {versions:?}");
                }
                assert!(faults.iter().all(|planned| planned.start_ms < 60_000));
            }
        }
    }

    #[test]
    fn upgrades_need_two_versions_and_do_not_change_other_faults() {
        assert_eq!(generate("upgrade", &["1"], 7), []);
        let without_id = |faults: Vec<PlannedFault>| -> Vec<(u64, Fault)> {
            let others = faults
                .into_iter()
                .filter(|planned| planned.fault.kind() != "upgrade");
            others.map(|planned| (planned.start_ms, planned.fault)).collect()
        };
        let alone = without_id(generate("partition", &["1", "2"], 7));
        assert_eq!(without_id(generate("partition,upgrade", &["1", "2"], 7)), alone);
    }

    #[test]
    fn the_primary_can_be_the_first_or_the_last() {
        for (rollout, place) in [("primary-first", 0), ("primary-last", 4)] {
            let faults = generate(&format!("upgrade:{rollout}"), &["1", "2"], 7);
            let nodes = upgrades(&faults);
            for planned in &faults {
                assert_eq!(planned.was_primary.as_ref(), Some(&nodes[place].0[0]));
                assert_eq!(planned.group, Some(FIRST_GROUP));
            }
        }
    }
}

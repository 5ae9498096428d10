//! Quorum rotations: one majority works, then another, while the nodes that belong to both (the *middle*
//! nodes) restart.
//!
//! The second majority learns the first majority's decisions only from the middle nodes. If those nodes fail
//! to persist state, or lose data that they assumed was durable, the system violates its guarantees. With a
//! larger intersection, some other node would nearly always still have the data.

use super::generator::{DOWN_MS, directory_change};
use super::phases::{self, Phase, PhaseKind};
use super::{PlannedFault, Request};
use crate::package::shape::{both_ways, partition};
use crate::random::{log_uniform, stream};
use crate::{Package, ProcessForm, Shape, Target, Trigger};
use history::{Fault, Flap};
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;

const STREAM: u64 = 12;

/// How the two majorities form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pattern {
    /// Both at once: the two sides cannot reach each other, but both reach the middle nodes.
    Bridge,
    /// In turn: a partition cuts off one side, then the other.
    CutInTurn,
    /// In turn: one side is killed, then the other.
    DownInTurn,
}

/// The patterns that the requested faults allow.
fn patterns(request: &Request<'_>) -> Vec<Pattern> {
    let packages = || request.phased_packages();
    let partitions = |wanted: Shape| {
        packages().any(|package| matches!(package, Package::Partition(shapes) if shapes.contains(&wanted)))
    };
    let kills = |wanted: Target| {
        let wanted = ProcessForm::from(wanted);
        packages()
            .any(|package| matches!(package, Package::Process("kill", forms) if forms.contains(&wanted)))
    };
    // Two nodes have only one majority, and without kills no node loses state.
    if request.nodes.len() < 3 || !kills(Target::One) {
        return Vec::new();
    }
    let mut patterns = Vec::new();
    if partitions(Shape::Bridge) {
        // Twice as frequent: simultaneous majorities also conflict with each other.
        patterns.extend([Pattern::Bridge, Pattern::Bridge]);
    }
    if partitions(Shape::RandomHalves) {
        patterns.push(Pattern::CutInTurn);
    }
    if kills(Target::Minority) {
        patterns.push(Pattern::DownInTurn);
    }
    patterns
}

/// Whether the requested faults allow quorum rotations.
pub fn is_possible(request: &Request<'_>) -> bool {
    !patterns(request).is_empty()
}

/// The faults of all quorum rotations of a run.
pub fn faults(request: &Request<'_>) -> Vec<PlannedFault> {
    let mut rng = stream(request.seed, STREAM);
    let patterns = patterns(request);
    let mut faults = Vec::new();
    for phase in phases::reserved(request, PhaseKind::QuorumRotation) {
        if let Some(pattern) = patterns.choose(&mut rng) {
            faults.extend(rotation(*pattern, &phase, request, &mut rng));
        }
    }
    faults
}

fn rotation(
    pattern: Pattern,
    phase: &Phase,
    request: &Request<'_>,
    rng: &mut ChaCha8Rng,
) -> Vec<PlannedFault> {
    let mut nodes = request.nodes.to_vec();
    nodes.shuffle(rng);
    // The largest side size that leaves a majority when either side is unavailable.
    let side = (nodes.len() - 1) / 2;
    let (left, rest) = nodes.split_at(side);
    let (right, middle) = rest.split_at(side);
    let rotation = Rotation { request, middle };
    match pattern {
        Pattern::Bridge => {
            let sides = vec![left.to_vec(), middle.to_vec(), right.to_vec()];
            let bridge = partition("bridge", sides, both_ways(left, right));
            let mut faults = vec![PlannedFault::new(phase.start_ms, phase.end_ms, bridge)];
            faults.extend(rotation.restarts(phase.start_ms, phase.end_ms, rng));
            faults
        }
        Pattern::CutInTurn => {
            let away = [rotation.cut_off(right, left), rotation.cut_off(left, right)];
            rotation.in_turn(phase, away, rng)
        }
        Pattern::DownInTurn => {
            let away = [right, left].map(|side| rotation.kill(side, None));
            rotation.in_turn(phase, away, rng)
        }
    }
}

/// The maximum time from the handover to the second majority until the last restart of the middle nodes.
const HANDOVER_MS: u64 = 20;
/// How long the system works before the first restart.
const BEFORE_RESTARTS_MS: u64 = 300;
/// How long nodes are up between two restarts.
const UP_MS: (f64, f64) = (80.0, 400.0);
/// The time between two power failures. Each failure waits for a directory change.
const POWER_EVERY_MS: u64 = 400;
/// The timeout for a directory change.
const TRIGGER_TIMEOUT_MS: u64 = 250;
/// The length of a turn that begins with a power failure.
const TURN_MS: u64 = 450;
/// How long both sides are unavailable during a handover. The overlap is needed because the triggers of two
/// faults do not fire simultaneously.
const TURNS_OVERLAP_MS: u64 = 50;

/// The roles of the nodes in one quorum rotation.
struct Rotation<'a> {
    request: &'a Request<'a>,
    /// The nodes that belong to both majorities.
    middle: &'a [String],
}

impl Rotation<'_> {
    fn kill(&self, nodes: &[String], flap: Option<Flap>) -> Fault {
        let mut nodes = nodes.to_vec();
        nodes.sort();
        self.request.kill(nodes, flap)
    }

    /// A partition of one side from the other nodes.
    fn cut_off(&self, away: &[String], working: &[String]) -> Fault {
        let working = [working, self.middle].concat();
        let cut = both_ways(away, &working);
        partition("handover", vec![away.to_vec(), working], cut)
    }

    /// Makes one side unavailable, then the other, while the middle nodes restart.
    fn in_turn(&self, phase: &Phase, away: [Fault; 2], rng: &mut ChaCha8Rng) -> Vec<PlannedFault> {
        if self.request.kills_are_power_failures() {
            return self.in_turn_with_power_failures(phase, &away, rng);
        }
        let half_ms = (phase.start_ms + phase.end_ms) / 2;
        let [first, second] = away;
        let mut faults = vec![
            PlannedFault::new(phase.start_ms, half_ms, first),
            PlannedFault::new(half_ms, phase.end_ms, second),
        ];
        faults.extend(self.restarts(phase.start_ms, half_ms + HANDOVER_MS, rng));
        faults
    }

    /// Several turns. Each begins with a power failure of the middle nodes, so that no reachable node can
    /// restore the lost data.
    fn in_turn_with_power_failures(
        &self,
        phase: &Phase,
        away: &[Fault; 2],
        rng: &mut ChaCha8Rng,
    ) -> Vec<PlannedFault> {
        let first_end_ms = phase.start_ms + TURN_MS + TURNS_OVERLAP_MS;
        let first = PlannedFault::new(phase.start_ms, first_end_ms, away[0].clone());
        let mut faults = vec![first];
        let turns = (phase.start_ms + TURN_MS..=phase.end_ms - TURN_MS).step_by(TURN_MS as usize);
        for (latest_ms, away) in turns.zip(away.iter().cycle().skip(1)) {
            let at_ms = latest_ms - TRIGGER_TIMEOUT_MS;
            let failure = self.power_failure(at_ms, rng);
            faults.push(PlannedFault {
                when: failure.when.clone().map(Trigger::without_hold),
                patience_ms: failure.patience_ms,
                ..PlannedFault::new(at_ms, at_ms + TURN_MS + TURNS_OVERLAP_MS, away.clone())
            });
            faults.push(failure);
        }
        faults
    }

    /// Restarts the middle nodes at different points of their work.
    fn restarts(&self, start_ms: u64, end_ms: u64, rng: &mut ChaCha8Rng) -> Vec<PlannedFault> {
        let first_ms = start_ms + BEFORE_RESTARTS_MS;
        if !self.request.kills_are_power_failures() {
            let (cut_ms, whole_ms) = (log_uniform(rng, DOWN_MS), log_uniform(rng, UP_MS));
            let fault = self.kill(self.middle, Some(Flap { cut_ms, whole_ms }));
            return vec![PlannedFault::new(first_ms, end_ms, fault)];
        }
        let times = (first_ms..end_ms.saturating_sub(TRIGGER_TIMEOUT_MS)).step_by(POWER_EVERY_MS as usize);
        times.map(|at_ms| self.power_failure(at_ms, rng)).collect()
    }

    /// A power failure of the middle nodes during a directory change.
    fn power_failure(&self, at_ms: u64, rng: &mut ChaCha8Rng) -> PlannedFault {
        let when = directory_change(&self.middle[0], rng);
        let end_ms = at_ms + log_uniform(rng, DOWN_MS);
        PlannedFault {
            when: Some(when),
            patience_ms: Some(TRIGGER_TIMEOUT_MS),
            ..PlannedFault::new(at_ms, end_ms, self.kill(self.middle, None))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;
    use std::collections::BTreeSet;
    use std::time::Duration;

    fn with_request<T>(nemesis: &str, count: usize, seed: u64, test: impl FnOnce(&Request<'_>) -> T) -> T {
        let nodes: Vec<String> = (1..=count).map(|i| format!("n{i}")).collect();
        test(&Request {
            packages: &parse(nemesis).unwrap(),
            versions: &[],
            nodes: &nodes,
            interval: Duration::from_millis(500).into(),
            time_limit: Duration::from_secs(60),
            seed,
            outage: None,
            failover: None,
        })
    }

    /// The nodes that `node` can reach at `at_ms`, assuming that the middle nodes are up.
    fn reachable(node: &str, at_ms: u64, faults: &[PlannedFault], request: &Request<'_>) -> BTreeSet<String> {
        let is_active = |fault: &&PlannedFault| fault.start_ms <= at_ms && at_ms < fault.end_ms;
        let is_reached = |other: &&String| {
            let mut active = faults.iter().filter(is_active);
            active.all(|planned| match &planned.fault {
                Fault::Partition { cut, .. } => !cut.contains(&(node.to_owned(), (*other).clone())),
                Fault::Kill { nodes, .. } => !nodes.contains(other) || middle(faults) == *nodes,
                _ => true,
            })
        };
        request.nodes.iter().filter(is_reached).cloned().collect()
    }

    /// The middle nodes, which are killed repeatedly or on a directory change.
    fn middle(faults: &[PlannedFault]) -> Vec<String> {
        let mut restarts = faults.iter().filter_map(|planned| match &planned.fault {
            Fault::Kill {
                nodes, flap: Some(_), ..
            } => Some(nodes),
            Fault::Kill { nodes, .. } => {
                let waits = matches!(planned.when, Some(Trigger::DirectoryChange { held: true, .. }));
                waits.then_some(nodes)
            }
            _ => None,
        });
        restarts.next_back().unwrap().clone()
    }

    #[test]
    fn two_majorities_share_only_the_nodes_that_restart() {
        for (nemesis, count) in [
            ("partition,kill", 5),
            ("kill", 5),
            ("all", 3),
            ("kill,disk", 4),
            ("partition,kill", 6),
        ] {
            for seed in 0..40 {
                with_request(nemesis, count, seed, |request| {
                    let all = faults(request);
                    let phases = phases::reserved(request, PhaseKind::QuorumRotation);
                    assert!(
                        phases.len() >= 5,
                        "seed {seed}: {} rotations in a minute",
                        phases.len()
                    );
                    for phase in phases {
                        let is_within = |fault: &&PlannedFault| {
                            phase.start_ms <= fault.start_ms && fault.start_ms < phase.end_ms
                        };
                        let faults: Vec<PlannedFault> = all.iter().filter(is_within).cloned().collect();
                        let middle = middle(&faults);
                        let middle: BTreeSet<&String> = middle.iter().collect();
                        let mut majorities: BTreeSet<BTreeSet<String>> = BTreeSet::new();
                        for at_ms in (phase.start_ms..phase.end_ms - TRIGGER_TIMEOUT_MS).step_by(50) {
                            for node in request.nodes.iter().filter(|node| !middle.contains(node)) {
                                let working = reachable(node, at_ms, &faults, request);
                                if working.len() * 2 > count {
                                    majorities.insert(working);
                                }
                            }
                        }
                        assert_eq!(majorities.len(), 2, "{nemesis}, seed {seed}: {faults:?}");
                        let common = majorities.first().unwrap() & majorities.last().unwrap();
                        assert_eq!(common.iter().collect::<BTreeSet<_>>(), middle, "seed {seed}");
                    }
                });
            }
        }
    }

    #[test]
    fn no_other_partition_kill_or_pause_overlaps_a_rotation() {
        for seed in 0..40 {
            with_request("partition,kill,pause,packet", 5, seed, |request| {
                let own = faults(request);
                let all = crate::Schedule::generate(request).unwrap().faults;
                let phases = phases::reserved(request, PhaseKind::QuorumRotation);
                let is_own = |planned: &PlannedFault| {
                    own.iter()
                        .any(|own| (own.start_ms, &own.fault) == (planned.start_ms, &planned.fault))
                };
                let others = all
                    .iter()
                    .filter(|planned| planned.fault.kind() != "packet" && !is_own(planned));
                for other in others {
                    let overlapping = phases
                        .iter()
                        .find(|phase| other.start_ms < phase.end_ms && phase.start_ms < other.end_ms);
                    assert_eq!(overlapping, None, "seed {seed}: {other:?}");
                }
            });
        }
    }

    #[test]
    fn there_are_no_rotations_without_kills_and_two_majorities() {
        for (nemesis, count) in [
            ("partition", 5),
            ("pause,packet", 5),
            ("kill:one", 5),
            ("partition:one,kill:one", 5),
            ("partition,kill:n1", 5),
            ("partition,kill", 2),
        ] {
            with_request(nemesis, count, 1, |request| {
                assert_eq!(faults(request), [], "{nemesis} of {count}");
                assert_eq!(phases::reserved(request, PhaseKind::QuorumRotation), []);
            });
        }
    }

    #[test]
    fn middle_nodes_lose_power_during_directory_changes() {
        with_request("partition,kill,disk", 5, 3, |request| {
            let all = faults(request);
            let kills: Vec<&PlannedFault> = all
                .iter()
                .filter(|planned| planned.fault.kind() == "kill")
                .collect();
            assert!(
                kills
                    .iter()
                    .all(|planned| matches!(planned.fault, Fault::Kill { power: true, .. }))
            );
            // The faults that take one side away wait for the same trigger, but do not freeze the
            // disk.
            let is_away = |planned: &PlannedFault| {
                matches!(planned.when, Some(Trigger::DirectoryChange { held: false, .. }))
            };
            let triggers: Vec<&Trigger> = kills
                .iter()
                .filter(|planned| !is_away(planned))
                .filter_map(|planned| planned.when.as_ref())
                .collect();
            assert!(triggers.len() > 20);
            let is_held = |trigger: &&Trigger| matches!(trigger, Trigger::DirectoryChange { held: true, .. });
            assert!(
                triggers.iter().all(is_held),
                "the disk waits for the power failure"
            );
            let is_later = |trigger: &&&Trigger| matches!(trigger, Trigger::DirectoryChange { then_requests, .. } if *then_requests > 0);
            let share = triggers.iter().filter(is_later).count() as f64 / triggers.len() as f64;
            assert!((0.4..0.9).contains(&share), "{share} of them some requests later");
            let aways: Vec<&PlannedFault> = all.iter().filter(|planned| is_away(planned)).collect();
            assert!(aways.len() >= 6, "a few in each rotation");
            for away in aways {
                let has_failure = all.iter().any(|planned| {
                    let trigger = planned.when.clone().map(Trigger::without_hold);
                    planned.start_ms == away.start_ms
                        && trigger == away.when
                        && kills.contains(&planned)
                        && !is_away(planned)
                });
                assert!(has_failure, "one side leaves as power fails: {away:?}");
            }
        });
    }
}

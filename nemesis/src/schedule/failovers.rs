//! Failover faults for systems with a primary: the primary is partitioned, paused or killed for longer than a
//! failover takes, with no other fault active.
//!
//! Partitions and pauses of the primary begin right after an acknowledged update. Most systems announce a
//! commit to the other nodes only with the next update, so the new primary has to work out that the update is
//! committed. Kills begin at an arbitrary moment, usually with updates in flight.
//!
//! Short faults alone rarely cause an election, and overlapping faults prevent one from completing. So each
//! failover fault is followed by a calm period, in which the new primary works. Between failover faults,
//! short mixed phases (so that the run has all fault kinds) alternate with rounds of late messages.
//!
//! Without a declared failover time, each fault on the primary lasts until another node has led for a while.

use super::phases::{self, Phase, PhaseKind, SHORTEST_MS};
use super::{FailoverTime, PlannedFault, Request, Trigger, late, outage};
use crate::random::{scaled, stream};
use crate::{Package, ProcessForm, Shape, Target};
use history::Fault;
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

const STREAM_TIMES: u64 = 18;
const STREAM_FAULTS: u64 = 19;

/// The minimum failover time used for planning. It bounds the number of phases.
const FAILOVER_MS_MIN: u64 = 1_000;
/// How long the system runs undisturbed before the first fault.
const FIRST_CALM_MS: (u64, u64) = (600, 1_400);
/// The length of a fault, as a multiple of the failover time.
const FAULT_LENGTH: (f64, f64) = (1.2, 1.8);
/// The length of the calm period after a fault or a mixed phase, as a multiple of the failover time.
const CALM: (f64, f64) = (0.5, 0.9);
/// The calm period after late messages. It is shorter, because a round ends early unless the election is
/// slow.
const CALM_AFTER_LATE: (f64, f64) = (0.2, 0.4);
/// From this fault on, every failover fault is followed by late messages. Before it, only every second one
/// is, because short runs have room for few faults.
const LATE_AFTER_EACH_FROM: u32 = 4;
/// The length of a mixed phase, in addition to two intervals.
const MIXED_MS: (u64, u64) = (1_000, 4_000);
/// With a kind's default forms, one in this many faults hits a random node instead of the primary.
const OTHERS_EVERY: usize = 4;

/// The timeout for an acknowledged update. The wait shortens the calm period after the fault.
const TRIGGER_TIMEOUT_MS: u64 = 300;

/// How long the new primary works before an open-ended fault ends, as a multiple of the assumed failover
/// time.
const NEW_PRIMARY_TIME: (f64, f64) = (0.2, 0.8);
/// How far an open-ended fault may extend into the following calm period, as a multiple of the assumed
/// failover time.
const CALM_OVERLAP: f64 = 0.4;

/// The reserved phases of a system with a primary. Returns `None` if the system has no primary, if no
/// requested fault leaves a majority running, or if the run is too short. The run then gets the ordinary
/// phases.
pub fn phases(request: &Request<'_>) -> Option<Vec<Phase>> {
    let failover_ms = request.failover?.time().as_millis() as u64;
    if request.interval.is_distribution() || failover_kinds(request).is_empty() {
        return None;
    }
    let limit_ms = request.time_limit.as_millis() as u64;
    let interval_ms = request.interval.mean().as_millis() as u64;
    let unit_ms = failover_ms.max(interval_ms).max(FAILOVER_MS_MIN);
    let mut rng = stream(request.seed, STREAM_TIMES);
    let mut start_ms = rng.random_range(FIRST_CALM_MS.0..FIRST_CALM_MS.1);
    let mut phases = vec![Phase::new(0, start_ms, PhaseKind::Calm)];
    let has_late_messages = late::is_possible(request);
    // Appends a calm phase and returns its end time.
    let add_calm = |start_ms: u64, (min, max): (f64, f64), rng: &mut ChaCha8Rng, phases: &mut Vec<Phase>| {
        let end_ms = start_ms + scaled(rng, unit_ms, min, max);
        phases.push(Phase::new(start_ms, end_ms, PhaseKind::Calm));
        end_ms
    };
    let mut count = 0;
    // A fault that is cut short by the end of the run causes no failover.
    while start_ms + unit_ms <= limit_ms {
        let length_ms_min = outage::length_ms(request).filter(|_| count == 0).unwrap_or(0);
        let end_ms = start_ms + scaled(&mut rng, unit_ms, FAULT_LENGTH.0, FAULT_LENGTH.1).max(length_ms_min);
        if count == 0 && end_ms > limit_ms {
            return None;
        }
        phases.push(Phase::new(start_ms, end_ms, PhaseKind::Failover));
        start_ms = add_calm(end_ms, CALM, &mut rng, &mut phases);
        if count % 2 == 0 {
            let mixed_end_ms = start_ms + 2 * interval_ms + rng.random_range(MIXED_MS.0..MIXED_MS.1);
            // The other fault kinds need the first mixed phase to fit into the run.
            if count == 0 && request.packages.len() > 1 && mixed_end_ms > limit_ms {
                return None;
            }
            start_ms = add_calm(mixed_end_ms, CALM, &mut rng, &mut phases);
        }
        let late_end_ms = start_ms + late::round_ms(unit_ms);
        let is_turn_of_late = count % 2 == 1 || count >= LATE_AFTER_EACH_FROM;
        if has_late_messages && is_turn_of_late && late_end_ms <= limit_ms {
            phases.push(Phase::new(start_ms, late_end_ms, PhaseKind::LateMessages));
            start_ms = add_calm(late_end_ms, CALM_AFTER_LATE, &mut rng, &mut phases);
        }
        count += 1;
    }
    (count > 0).then_some(phases)
}

/// The failover faults, one per failover phase. The kinds take turns.
pub fn faults(request: &Request<'_>) -> Vec<PlannedFault> {
    let kinds = failover_kinds(request);
    if kinds.is_empty() {
        return Vec::new();
    }
    let mut rng = stream(request.seed, STREAM_FAULTS);
    let first = rng.random_range(0..kinds.len());
    let mut turns = kinds.iter().cycle().skip(first);
    let mut is_first = true;
    let mut faults = phases::isolated(request, PhaseKind::Failover, || {
        let kind = turns.next().expect("the cycle has no end");
        // The first fault targets the primary, because a short run may have only one.
        let is_at_primary = std::mem::replace(&mut is_first, false);
        kind.draw(request, &mut rng, is_at_primary)
    });
    let is_of_primary = |planned: &&mut PlannedFault| planned.names_primary(request.nodes);
    for planned in faults.iter_mut().filter(is_of_primary) {
        if !matches!(planned.fault, Fault::Kill { .. }) {
            planned.when = Some(Trigger::Acknowledged);
            planned.patience_ms = Some(TRIGGER_TIMEOUT_MS);
        }
    }
    if let Some(FailoverTime::Assumed(time)) = request.failover {
        let unit_ms = (time.as_millis() as u64).max(FAILOVER_MS_MIN);
        for planned in faults.iter_mut().filter(is_of_primary) {
            let then_ms = scaled(&mut rng, unit_ms, NEW_PRIMARY_TIME.0, NEW_PRIMARY_TIME.1);
            planned.until = Some(Trigger::NewPrimary { then_ms });
            planned.end_ms += (unit_ms as f64 * CALM_OVERLAP) as u64 - SHORTEST_MS;
        }
    }
    faults
}

/// A fault kind, restricted to the forms that leave a majority. A form is listed several times to make it
/// more frequent.
enum FailoverKind {
    Partition(Vec<Shape>),
    Kill(Vec<Target>),
    Pause(Vec<Target>),
}

fn failover_kinds(request: &Request<'_>) -> Vec<FailoverKind> {
    let solid = request.phased_packages().filter_map(|package| match package {
        Package::Partition(shapes) => Some(FailoverKind::Partition(failover_shapes(shapes)?)),
        Package::Process("kill", forms) => Some(FailoverKind::Kill(failover_targets(forms, "kill")?)),
        Package::Process("pause", forms) => Some(FailoverKind::Pause(failover_targets(forms, "pause")?)),
        _ => None,
    });
    solid.collect()
}

/// `None` if no shape leaves a majority.
fn failover_shapes(shapes: &[Shape]) -> Option<Vec<Shape>> {
    if shapes.starts_with(&Shape::USUAL) {
        return Some(mostly(Shape::Primary, Shape::One));
    }
    let mut shapes = shapes.to_vec();
    shapes.retain(|shape| *shape != Shape::Shards);
    (!shapes.is_empty()).then_some(shapes)
}

/// `None` if no target leaves a majority.
fn failover_targets(forms: &[ProcessForm], kind: &str) -> Option<Vec<Target>> {
    if forms == ProcessForm::usual(kind) {
        return Some(mostly(Target::Primary, Target::One));
    }
    let plain = forms.iter().filter(|form| form.mode.is_none());
    let targets = plain.map(|form| form.target.clone());
    let targets: Vec<Target> = targets.filter(|target| !target.breaks_quorum()).collect();
    (!targets.is_empty()).then_some(targets)
}

fn mostly<T: Clone>(primary: T, other: T) -> Vec<T> {
    let mut forms = vec![primary; OTHERS_EVERY - 1];
    forms.push(other);
    forms
}

impl FailoverKind {
    /// Draws a fault. If `is_at_primary`, picks the first form, which targets the primary when the forms are
    /// the defaults.
    fn draw(&self, request: &Request<'_>, rng: &mut ChaCha8Rng, is_at_primary: bool) -> Fault {
        fn choose<'a, T>(forms: &'a [T], is_at_primary: bool, rng: &mut ChaCha8Rng) -> &'a T {
            let form = if is_at_primary {
                forms.first()
            } else {
                forms.choose(rng)
            };
            form.expect("kinds without forms are left out")
        }
        match self {
            FailoverKind::Partition(shapes) => {
                let shape = *choose(shapes, is_at_primary, rng);
                shape.draw(request.nodes, rng)
            }
            FailoverKind::Kill(targets) => {
                let nodes = choose(targets, is_at_primary, rng).draw(request.nodes, rng);
                request.kill(nodes, None)
            }
            FailoverKind::Pause(targets) => Fault::Pause {
                nodes: choose(targets, is_at_primary, rng).draw(request.nodes, rng),
            },
        }
    }
}

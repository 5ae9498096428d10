//! Solid faults for systems with a primary: it is cut off, paused or killed for longer than a
//! failover, and nothing else happens meanwhile.
//!
//! Partitions and pauses of the primary begin right after an acknowledged update, which most systems
//! announce to the other nodes only with the next one. The new primary then has to find out by itself
//! that it is committed. Kills begin at any moment, mostly with updates under way.
//!
//! Short faults alone rarely make a system elect another primary, and overlapping ones keep it from
//! doing so. Here each fault is followed by calm, in which the new primary works. In between are short
//! mixed phases, so that the run has all kinds of fault, and in turn with them late messages.
//!
//! Without a declared failover time, each fault of the primary lasts until another node has led for a
//! while.

use super::phases::{self, Phase, PhaseKind, SHORTEST_MS};
use super::{FailoverTime, PlannedFault, Request, Trigger, late};
use crate::random::{scaled, stream};
use crate::{Package, ProcessForm, Shape, Target};
use history::Fault;
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;

const STREAM_TIMES: u64 = 18;
const STREAM_FAULTS: u64 = 19;

/// The shortest time that counts as a failover. It bounds the number of phases.
const FAILOVER_MS_MIN: u64 = 1_000;
/// The range of times before the first fault, in which the system works undisturbed.
const FIRST_CALM_MS: (u64, u64) = (600, 1_400);
/// The range of lengths of a fault, in failovers.
const LASTS: (f64, f64) = (1.2, 1.8);
/// The range of lengths of the calm after a fault or a mixed phase, in failovers.
const CALM: (f64, f64) = (0.5, 0.9);
/// The same after late messages. They end early unless the election takes long.
const CALM_AFTER_LATE: (f64, f64) = (0.2, 0.4);
/// From this fault on, late messages follow each one, before that every other one. Short runs have
/// room for few.
const LATE_AFTER_EACH_FROM: u32 = 4;
/// The range of lengths of mixed phases, in addition to two intervals.
const MIXED_MS: (u64, u64) = (1_000, 4_000);
/// Of the faults that a kind may have by default, one in so many hits another node than the
/// primary.
const OTHERS_EVERY: usize = 4;

/// The longest wait for an acknowledged update. It shortens the calm after the fault.
const PATIENCE_MS: u64 = 300;

/// The range of times for which the new primary works until a fault of unknown length ends, in assumed
/// failovers.
const WORKS: (f64, f64) = (0.2, 0.8);
/// The part of the following calm that such a fault may take, in assumed failovers.
const INTO_CALM: f64 = 0.4;

/// The reserved phases of a system with a primary. `None` if there is none, if no kind of fault can
/// leave a majority for so long, or if the run is too short; then the phases are those of other
/// systems.
pub fn phases(request: &Request<'_>) -> Option<Vec<Phase>> {
    let failover_ms = request.failover?.time().as_millis() as u64;
    if request.interval.is_distribution() || solid_kinds(request).is_empty() {
        return None;
    }
    let limit_ms = request.time_limit.as_millis() as u64;
    let interval_ms = request.interval.mean().as_millis() as u64;
    let unit_ms = failover_ms.max(interval_ms).max(FAILOVER_MS_MIN);
    let mut rng = stream(request.seed, STREAM_TIMES);
    let mut start_ms = rng.random_range(FIRST_CALM_MS.0..FIRST_CALM_MS.1);
    let mut phases = vec![Phase::new(0, start_ms, PhaseKind::Calm)];
    let has_late_messages = late::is_possible(request);
    // Adds calm, and returns its end.
    let add_calm = |start_ms: u64, (min, max): (f64, f64), rng: &mut ChaCha8Rng, phases: &mut Vec<Phase>| {
        let end_ms = start_ms + scaled(rng, unit_ms, min, max);
        phases.push(Phase::new(start_ms, end_ms, PhaseKind::Calm));
        end_ms
    };
    let mut count = 0;
    // A fault that the end of the run cuts short shows no failover.
    while start_ms + unit_ms <= limit_ms {
        let end_ms = start_ms + scaled(&mut rng, unit_ms, LASTS.0, LASTS.1);
        if count == 0 && end_ms > limit_ms {
            return None;
        }
        phases.push(Phase::new(start_ms, end_ms, PhaseKind::Failover));
        start_ms = add_calm(end_ms, CALM, &mut rng, &mut phases);
        if count % 2 == 0 {
            let mixed_end_ms = start_ms + 2 * interval_ms + rng.random_range(MIXED_MS.0..MIXED_MS.1);
            // The other kinds of fault need the first mixed phase.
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

/// The solid faults, one in each phase. The kinds take turns.
pub fn faults(request: &Request<'_>) -> Vec<PlannedFault> {
    let kinds = solid_kinds(request);
    if kinds.is_empty() {
        return Vec::new();
    }
    let mut rng = stream(request.seed, STREAM_FAULTS);
    let first = rng.random_range(0..kinds.len());
    let mut turns = kinds.iter().cycle().skip(first);
    let mut is_first = true;
    let mut faults = phases::isolated(request, PhaseKind::Failover, || {
        let kind = turns.next().expect("the cycle has no end");
        // A short run may have no other.
        let is_at_primary = std::mem::replace(&mut is_first, false);
        kind.draw(request, &mut rng, is_at_primary)
    });
    let is_of_primary = |planned: &&mut PlannedFault| planned.names_primary(request.nodes);
    for planned in faults.iter_mut().filter(is_of_primary) {
        if !matches!(planned.fault, Fault::Kill { .. }) {
            planned.when = Some(Trigger::Acknowledged);
            planned.patience_ms = Some(PATIENCE_MS);
        }
    }
    if let Some(FailoverTime::Assumed(time)) = request.failover {
        let unit_ms = (time.as_millis() as u64).max(FAILOVER_MS_MIN);
        for planned in faults.iter_mut().filter(is_of_primary) {
            let then_ms = scaled(&mut rng, unit_ms, WORKS.0, WORKS.1);
            planned.until = Some(Trigger::NewPrimary { then_ms });
            planned.end_ms += (unit_ms as f64 * INTO_CALM) as u64 - SHORTEST_MS;
        }
    }
    faults
}

/// A kind of fault with the forms that leave a majority. Frequent ones are listed several times.
enum SolidKind {
    Partition(Vec<Shape>),
    Kill(Vec<Target>),
    Pause(Vec<Target>),
}

fn solid_kinds(request: &Request<'_>) -> Vec<SolidKind> {
    let solid = request.phased_packages().filter_map(|package| match package {
        Package::Partition(shapes) => Some(SolidKind::Partition(solid_shapes(shapes)?)),
        Package::Process("kill", forms) => Some(SolidKind::Kill(solid_targets(forms, "kill")?)),
        Package::Process("pause", forms) => Some(SolidKind::Pause(solid_targets(forms, "pause")?)),
        _ => None,
    });
    solid.collect()
}

/// `None` if no shape leaves a majority.
fn solid_shapes(shapes: &[Shape]) -> Option<Vec<Shape>> {
    if shapes.starts_with(&Shape::USUAL) {
        return Some(mostly(Shape::Primary, Shape::One));
    }
    let mut shapes = shapes.to_vec();
    shapes.retain(|shape| *shape != Shape::Shards);
    (!shapes.is_empty()).then_some(shapes)
}

/// `None` if no target leaves a majority.
fn solid_targets(forms: &[ProcessForm], kind: &str) -> Option<Vec<Target>> {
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

impl SolidKind {
    /// Draws a fault; of the usual forms, that of the primary if `is_at_primary`, which comes first.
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
            SolidKind::Partition(shapes) => {
                let shape = *choose(shapes, is_at_primary, rng);
                shape.draw(request.nodes, rng)
            }
            SolidKind::Kill(targets) => {
                let nodes = choose(targets, is_at_primary, rng).draw(request.nodes, rng);
                request.kill(nodes, None)
            }
            SolidKind::Pause(targets) => Fault::Pause {
                nodes: choose(targets, is_at_primary, rng).draw(request.nodes, rng),
            },
        }
    }
}

//! The times of faults: in mixed phases one after another, in reserved phases one alone.
//!
//! A mixed phase consists of windows of a second or two. Each kind of fault is off in about half of
//! them: all kinds at once would let the system do no work, and a fault that reveals one bug can
//! hide another (Groce et al., "Swarm Testing", ISSTA 2012).
//!
//! `generator` decides what the faults are; `rotation` has the faults of quorum rotations, and
//! `failovers` the phases of systems with a primary.

use super::generator::stream_of;
use super::{PlannedFault, Request, failovers, rotation};
use crate::Package;
use crate::random::{scaled, stream};
use history::Fault;
use history::fault::KINDS;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

const STREAM_PHASES: u64 = 3;
/// The random stream of window lengths; the next ten are those of the kinds that are on or off.
const STREAM_WINDOWS: u64 = 20;

/// The part of the main phase that must remain when a fault begins, so that it can take effect.
const REMAINING_MS_MIN: u64 = 500;

/// The range of pauses between two faults of a kind, in intervals.
const GAP: (f64, f64) = (0.4, 1.6);
/// The same for the kind `pause`, whose faults are mostly short.
const GAP_PAUSE: (f64, f64) = (0.1, 0.8);
/// The same for membership changes, which take long.
const GAP_MEMBER: (f64, f64) = (0.8, 3.0);
/// The same for the background noise, which is nearly constant.
const GAP_BACKGROUND: (f64, f64) = (0.05, 0.4);

/// The range of times for which a single node is up between two kills or terminations, in intervals of
/// at most [`INTERVAL_MS_MAX`]: it has to start, and then to work.
const SINGLE_NODE_UP: (f64, f64) = (3.0, 8.0);

/// The smallest number of faults of a kind in runs of half a minute or more. Single faults may have
/// no effect, for example on nodes that are down already.
const FAULTS_MIN: u64 = 5;
/// Shorter runs have at least one fault of a kind for each of these periods.
const FAULT_EVERY_S: u64 = 6;

/// Places the faults of one kind one after another into the mixed phases. `draw` returns the
/// duration of a fault in milliseconds, and the fault.
pub fn mixed(
    request: &Request<'_>,
    kind: &str,
    draw: impl FnMut(&mut ChaCha8Rng, u64) -> (u64, Fault),
) -> Vec<PlannedFault> {
    let gap = match kind {
        "pause" => GAP_PAUSE,
        "member" => GAP_MEMBER,
        _ => GAP,
    };
    let planned = sequence(request, kind, gap, &mut stream_of(kind, request), draw);
    if request.interval.is_distribution() {
        return planned;
    }
    let windows = Windows::new(kind, request);
    let (mut kept, mut removed) = (Vec::new(), Vec::new());
    for fault in planned {
        // The first fault always stays, so that every run has every kind.
        if kept.is_empty() || !windows.is_off_at(fault.start_ms) {
            kept.push(fault);
        } else {
            removed.push(fault);
        }
    }
    let count_min = (request.time_limit.as_secs() / FAULT_EVERY_S).min(FAULTS_MIN) as usize;
    let missing = count_min.saturating_sub(kept.len());
    kept.extend(removed.into_iter().take(missing));
    kept.sort_by_key(|fault| fault.start_ms);
    kept
}

/// Places packet faults one after another, in all windows and with hardly a pause.
pub fn background(
    request: &Request<'_>,
    rng: &mut ChaCha8Rng,
    draw: impl FnMut(&mut ChaCha8Rng, u64) -> (u64, Fault),
) -> Vec<PlannedFault> {
    sequence(request, "packet", GAP_BACKGROUND, rng, draw)
}

/// One fault after another, except in phases that belong to other faults.
fn sequence(
    request: &Request<'_>,
    kind: &str,
    gap: (f64, f64),
    rng: &mut ChaCha8Rng,
    mut draw: impl FnMut(&mut ChaCha8Rng, u64) -> (u64, Fault),
) -> Vec<PlannedFault> {
    let interval_ms = (request.interval.mean().as_millis() as u64).max(1);
    let limit_ms = request.time_limit.as_millis() as u64;
    let mut reserved = phases(request);
    reserved.retain(|phase| !phase.kind.allows(kind));
    let mut planned = Vec::new();
    // However long the interval is, the first fault comes early enough to be part of the run.
    let first = request.interval.draw_ms(rng);
    let first = first.unwrap_or_else(|| scaled(rng, interval_ms, 0.2, 1.0));
    let mut start_ms = first.min(limit_ms / 4);
    while start_ms + REMAINING_MS_MIN.min(limit_ms / 2) <= limit_ms {
        let (lasts_ms, fault) = draw(rng, interval_ms);
        let lasts_ms = request.interval.draw_ms(rng).unwrap_or(lasts_ms);
        let end_ms = start_ms + lasts_ms;
        let overlapping = reserved
            .iter()
            .find(|phase| phase.start_ms < end_ms && start_ms < phase.end_ms);
        match overlapping {
            None => {
                planned.push(PlannedFault::new(start_ms, end_ms, fault));
                start_ms = end_ms;
            }
            Some(phase) => {
                // Cut the fault short, or drop it if too little would remain.
                if start_ms + SHORTEST_MS <= phase.start_ms {
                    planned.push(PlannedFault::new(start_ms, phase.start_ms, fault));
                }
                start_ms = phase.end_ms;
            }
        }
        let pause = request.interval.draw_ms(rng);
        start_ms += pause.unwrap_or_else(|| {
            let pause_ms = scaled(rng, interval_ms, gap.0, gap.1).max(1);
            if !request.is_single_node() || !matches!(kind, "kill" | "terminate") {
                return pause_ms;
            }
            let (min, max) = SINGLE_NODE_UP;
            pause_ms.max(scaled(rng, interval_ms.min(INTERVAL_MS_MAX), min, max))
        });
    }
    planned
}

const WINDOW_MS: (u64, u64) = (500, 1_800);
/// The share of windows in which a kind is off if there are several kinds.
const OFF: f64 = 0.5;

/// The windows of one kind of fault. All kinds have the same ones, but are off in different ones.
struct Windows(Vec<Window>);

struct Window {
    end_ms: u64,
    is_off: bool,
}

impl Windows {
    fn new(kind: &str, request: &Request<'_>) -> Windows {
        let limit_ms = request.time_limit.as_millis() as u64;
        let index = KINDS.iter().take_while(|known| **known != kind).count();
        let mut lengths = stream(request.seed, STREAM_WINDOWS);
        let mut states = stream(request.seed, STREAM_WINDOWS + 1 + index as u64);
        let mut windows = Vec::new();
        let mut end_ms = 0;
        // Upgrades go on beside all other faults, and leave them as they are.
        let is_other = |package: &&Package| package.kind() != "upgrade";
        let has_several = request.packages.iter().filter(is_other).count() > 1;
        while has_several && end_ms <= limit_ms {
            end_ms += lengths.random_range(WINDOW_MS.0..WINDOW_MS.1);
            let is_off = states.random_bool(OFF);
            windows.push(Window { end_ms, is_off });
        }
        Windows(windows)
    }

    fn is_off_at(&self, at_ms: u64) -> bool {
        let index = self.0.partition_point(|window| window.end_ms <= at_ms);
        self.0.get(index).is_some_and(|window| window.is_off)
    }
}

/// A phase that is reserved for certain faults. The time between these phases is mixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Phase {
    pub start_ms: u64,
    pub end_ms: u64,
    kind: PhaseKind,
}

impl Phase {
    pub fn new(start_ms: u64, end_ms: u64, kind: PhaseKind) -> Phase {
        Phase {
            start_ms,
            end_ms,
            kind,
        }
    }
}

/// The faults that have a phase to themselves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PhaseKind {
    /// A single kill.
    IsolatedKill,
    /// A single partition.
    IsolatedPartition,
    /// The partitions and kills of `rotation`.
    QuorumRotation,
    /// A single fault of `failovers`.
    Failover,
    /// A round of `late`.
    LateMessages,
    /// No fault at all: the system elects a primary and works.
    Calm,
}

impl PhaseKind {
    /// Whether faults of another kind continue during the phase. A quorum rotation needs a system
    /// that makes progress, which bad links and clocks do not prevent.
    fn allows(self, kind: &str) -> bool {
        self == PhaseKind::QuorumRotation && matches!(kind, "packet" | "clock")
    }
}

/// The shortest duration of a fault that a reserved phase cuts short.
pub const SHORTEST_MS: u64 = 50;
/// The length of a phase with an isolated fault.
const ISOLATED_MS: u64 = 2_700;
const ROTATION_MS: u64 = 1_800;
/// The range of lengths of the first two mixed phases. They are shorter, so that short runs have
/// all phases.
const FIRST_MIXED_MS: (u64, u64) = (800, 2_500);
/// The range of lengths of the other mixed phases.
const MIXED_MS: (u64, u64) = (1_500, 4_500);
/// The longest mean interval with reserved phases. Rarer faults are isolated anyway.
const INTERVAL_MS_MAX: u64 = 1_000;

/// The reserved phases of a run, the same for all kinds of fault: rotation, isolated fault,
/// rotation, and so on, as far as the requested kinds allow. Systems with a primary have their own.
fn phases(request: &Request<'_>) -> Vec<Phase> {
    if let Some(phases) = failovers::phases(request) {
        return phases;
    }
    let mut rng = stream(request.seed, STREAM_PHASES);
    let limit_ms = request.time_limit.as_millis() as u64;
    let has = |kind: &str| request.phased_packages().any(|package| package.kind() == kind);
    let (kills, partitions) = (has("kill"), has("partition"));
    let is_dense = request.interval.mean().as_millis() as u64 <= INTERVAL_MS_MAX;
    // An isolated fault shows how the other nodes work.
    if request.is_single_node() || !is_dense || request.interval.is_distribution() || !(kills || partitions) {
        return Vec::new();
    }
    let rotates = rotation::is_possible(request);
    let mut phases: Vec<Phase> = Vec::new();
    let mut start_ms = rng.random_range(FIRST_MIXED_MS.0..FIRST_MIXED_MS.1);
    loop {
        let kind = match phases.len() % 3 {
            0 | 2 if rotates => PhaseKind::QuorumRotation,
            _ if kills && partitions => match rng.random_bool(0.7) {
                true => PhaseKind::IsolatedKill,
                false => PhaseKind::IsolatedPartition,
            },
            _ if kills => PhaseKind::IsolatedKill,
            _ => PhaseKind::IsolatedPartition,
        };
        let lasts_ms = match kind == PhaseKind::QuorumRotation {
            true => ROTATION_MS,
            false => ISOLATED_MS,
        };
        let end_ms = start_ms + lasts_ms;
        if end_ms > limit_ms {
            return phases;
        }
        phases.push(Phase::new(start_ms, end_ms, kind));
        let (min_ms, max_ms) = match phases.len() {
            1 => FIRST_MIXED_MS,
            _ => MIXED_MS,
        };
        start_ms = end_ms + rng.random_range(min_ms..max_ms);
    }
}

pub fn reserved(request: &Request<'_>, kind: PhaseKind) -> Vec<Phase> {
    let mut phases = phases(request);
    phases.retain(|phase| phase.kind == kind);
    phases
}

/// The first time from `start_ms` on that is in no reserved phase.
pub fn in_mixed_phase(request: &Request<'_>, start_ms: u64) -> u64 {
    let phases = phases(request);
    phases.iter().fold(start_ms, |start_ms, phase| {
        match (phase.start_ms..phase.end_ms).contains(&start_ms) {
            true => phase.end_ms,
            false => start_ms,
        }
    })
}

/// Places one fault into each phase of this kind.
pub fn isolated(
    request: &Request<'_>,
    kind: PhaseKind,
    mut draw: impl FnMut() -> Fault,
) -> Vec<PlannedFault> {
    let mut planned = Vec::new();
    for phase in reserved(request, kind) {
        let (start_ms, end_ms) = (phase.start_ms + SHORTEST_MS, phase.end_ms - SHORTEST_MS);
        planned.push(PlannedFault::new(start_ms, end_ms, draw()));
    }
    planned
}

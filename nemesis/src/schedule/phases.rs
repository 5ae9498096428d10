//! Fault timing: sequences of faults in mixed phases, and dedicated faults in reserved phases.
//!
//! A mixed phase consists of windows of a second or two. Each fault kind is disabled in about half of the
//! windows: all kinds at once would prevent any progress, and a fault that reveals one bug can hide another
//! (Groce et al., "Swarm Testing", ISSTA 2012).
//!
//! `generator` draws the faults themselves, `rotation` the faults of quorum rotations, and `failovers` the
//! phases of systems with a primary.

use super::generator::stream_of;
use super::{PlannedFault, Request, failovers, outage, rotation};
use crate::Package;
use crate::random::{scaled, stream};
use history::Fault;
use history::fault::KINDS;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;

const STREAM_PHASES: u64 = 3;
/// The random stream for window lengths. The following streams, one per fault kind, decide in which windows
/// the kind is disabled.
const STREAM_WINDOWS: u64 = 20;

/// The minimum time left in the main phase when a fault begins, so that the fault can take effect.
const REMAINING_MS_MIN: u64 = 500;

/// The gap between two faults of a kind, as a multiple of the interval.
const GAP: (f64, f64) = (0.4, 1.6);
/// The gap between pauses, which are mostly short.
const GAP_PAUSE: (f64, f64) = (0.1, 0.8);
/// The gap between membership changes, which are slow.
const GAP_MEMBER: (f64, f64) = (0.8, 3.0);
/// The gap in the background noise, which is nearly constant.
const GAP_BACKGROUND: (f64, f64) = (0.05, 0.4);

/// The uptime of a single-node cluster between two kills or terminations, as a multiple of the interval
/// (capped at [`INTERVAL_MS_MAX`]). The node needs time to start, and then to do some work.
const SINGLE_NODE_UP: (f64, f64) = (3.0, 8.0);

/// The minimum number of faults per kind in runs of half a minute or more. An individual fault may have no
/// effect, for example on a node that is already down.
const FAULTS_MIN: u64 = 5;
/// Shorter runs have at least one fault per kind for every this many seconds.
const FAULT_EVERY_S: u64 = 6;

/// Places the faults of one kind sequentially into the mixed phases. `draw` returns a duration in
/// milliseconds and a fault.
pub fn mixed<F: Into<PlannedFault>>(
    request: &Request<'_>,
    kind: &str,
    draw: impl FnMut(&mut ChaCha8Rng, u64) -> (u64, F),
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

/// Places packet faults back to back, with very short gaps, in all windows.
pub fn background(
    request: &Request<'_>,
    rng: &mut ChaCha8Rng,
    draw: impl FnMut(&mut ChaCha8Rng, u64) -> (u64, Fault),
) -> Vec<PlannedFault> {
    sequence(request, "packet", GAP_BACKGROUND, rng, draw)
}

/// Places faults sequentially, avoiding phases that are reserved for other faults.
fn sequence<F: Into<PlannedFault>>(
    request: &Request<'_>,
    kind: &str,
    gap: (f64, f64),
    rng: &mut ChaCha8Rng,
    mut draw: impl FnMut(&mut ChaCha8Rng, u64) -> (u64, F),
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
        let (duration_ms, fault) = draw(rng, interval_ms);
        let duration_ms = request.interval.draw_ms(rng).unwrap_or(duration_ms);
        let end_ms = start_ms + duration_ms;
        let until = move |end_ms| PlannedFault {
            start_ms,
            end_ms,
            ..fault.into()
        };
        let overlapping = reserved
            .iter()
            .find(|phase| phase.start_ms < end_ms && start_ms < phase.end_ms);
        match overlapping {
            None => {
                planned.push(until(end_ms));
                start_ms = end_ms;
            }
            Some(phase) => {
                // Cut the fault short, or drop it if too little would remain.
                if start_ms + SHORTEST_MS <= phase.start_ms {
                    planned.push(until(phase.start_ms));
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
/// The probability that a kind is disabled in a window, if the run has several kinds.
const OFF: f64 = 0.5;

/// The windows of one fault kind. All kinds share the window boundaries, but are disabled in different
/// windows.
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
        // Upgrades run alongside all other faults and must not change their schedule.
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

/// A phase that is reserved for certain faults. The time between reserved phases is a mixed phase.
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

/// The purpose of a reserved phase.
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
    /// All faults of `outage`.
    Outages,
    /// A round of `late`.
    LateMessages,
    /// No fault at all: the system elects a primary and works.
    Calm,
}

impl PhaseKind {
    /// Whether faults of `kind` may continue during the phase. A quorum rotation needs the system to make
    /// progress, which packet and clock faults do not prevent.
    fn allows(self, kind: &str) -> bool {
        self == PhaseKind::QuorumRotation && matches!(kind, "packet" | "clock")
    }
}

/// The shortest duration of a fault that a reserved phase cuts short.
pub const SHORTEST_MS: u64 = 50;
/// The length of a phase with an isolated fault.
pub const ISOLATED_MS: u64 = 2_700;
const ROTATION_MS: u64 = 1_800;
/// The length of the first two mixed phases. They are shorter, so that short runs have all phases.
const FIRST_MIXED_MS: (u64, u64) = (800, 2_500);
/// The length of the later mixed phases.
const MIXED_MS: (u64, u64) = (1_500, 4_500);
/// Runs with a longer mean interval have no reserved phases, because their faults are isolated anyway.
const INTERVAL_MS_MAX: u64 = 1_000;

/// Whether the interval is short, and has no named distribution.
pub fn has_dense_faults(request: &Request<'_>) -> bool {
    request.interval.mean().as_millis() as u64 <= INTERVAL_MS_MAX && !request.interval.is_distribution()
}

/// The reserved phases of a run, which are the same for all fault kinds.
fn phases(request: &Request<'_>) -> Vec<Phase> {
    failovers::phases(request).unwrap_or_else(|| {
        let mut phases = Vec::from_iter(outage::phase(request));
        phases.extend(alternating(request, phases.last().map_or(0, |it| it.end_ms)));
        phases
    })
}

/// The phases after `from_ms`: rotation, isolated fault, rotation, and so on, as far as the requested kinds allow.
fn alternating(request: &Request<'_>, from_ms: u64) -> Vec<Phase> {
    let mut rng = stream(request.seed, STREAM_PHASES);
    let limit_ms = request.time_limit.as_millis() as u64;
    let has = |kind: &str| request.phased_packages().any(|package| package.kind() == kind);
    let (kills, partitions) = (has("kill"), has("partition"));
    // An isolated fault tests the remaining nodes, so it needs more than one node.
    if request.is_single_node() || !has_dense_faults(request) || !(kills || partitions) {
        return Vec::new();
    }
    let rotates = rotation::is_possible(request);
    let mut phases: Vec<Phase> = Vec::new();
    let mut start_ms = from_ms + rng.random_range(FIRST_MIXED_MS.0..FIRST_MIXED_MS.1);
    loop {
        let kind = match phases.len() % 3 {
            0 | 2 if rotates => PhaseKind::QuorumRotation,
            _ if kills && partitions => {
                if rng.random_bool(0.7) {
                    PhaseKind::IsolatedKill
                } else {
                    PhaseKind::IsolatedPartition
                }
            }
            _ if kills => PhaseKind::IsolatedKill,
            _ => PhaseKind::IsolatedPartition,
        };
        let duration_ms = if kind == PhaseKind::QuorumRotation {
            ROTATION_MS
        } else {
            ISOLATED_MS
        };
        let end_ms = start_ms + duration_ms;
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

/// The earliest time at or after `start_ms` that is outside all reserved phases.
pub fn in_mixed_phase(request: &Request<'_>, start_ms: u64) -> u64 {
    let phases = phases(request);
    phases.iter().fold(start_ms, |start_ms, phase| {
        if (phase.start_ms..phase.end_ms).contains(&start_ms) {
            phase.end_ms
        } else {
            start_ms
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

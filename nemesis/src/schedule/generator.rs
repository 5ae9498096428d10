//! Generates the faults of each kind: their form, nodes and duration.
//!
//! `phases` decides when they happen. The order in which random numbers are drawn must stay stable: changing
//! it gives every seed a different schedule.

use super::phases::{self, PhaseKind, SHORTEST_MS};
use super::{PlannedFault, Request, upgrades};
use crate::package::process::Mode;
use crate::package::{Form, packet};
use crate::random::{log_uniform, scaled, stream};
use crate::{Error, Kind, Package, ProcessForm, Shape, Target, Trigger};
use history::{Fault, Flap, SlowStart};
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{Rng, RngExt};
use rand_chacha::ChaCha8Rng;
use std::ops::RangeInclusive;

/// How long the links of a flapping partition stay cut, and how long they stay healed.
const FLAP_MS: (f64, f64) = (3.0, 100.0);

/// How long nodes are down in a restart storm.
pub const DOWN_MS: (f64, f64) = (1.0, 30.0);
/// How long nodes are up in a restart storm.
const UP_MS: (f64, f64) = (10.0, 200.0);

/// The faults of one package with their times.
pub fn faults(package: &Package, request: &Request<'_>) -> Result<Vec<PlannedFault>, Error> {
    if package.is_steady() {
        return faults(&without_steady(package, request), &request.steady());
    }
    let package = &with_primary(package, request);
    let kind = package.kind();
    Ok(match package {
        Package::Partition(shapes) => partitions(&possible_shapes(shapes, request.nodes.len())?, request),
        Package::Process(_, forms) => {
            check_names(forms, kind, request)?;
            match kind {
                "kill" => kills(forms, request),
                "terminate" => terminations(forms, request),
                "member" => member_changes(forms, request)?,
                _ => pauses(forms, request),
            }
        }
        Package::Upgrade(rollouts) => upgrades::faults(rollouts, request),
        Package::Other(_, forms) => {
            // Late messages combine several faults, so `late` plans them.
            let mut forms = forms.clone();
            forms.retain(|form| form.name != packet::LATE);
            if forms.is_empty() {
                return Ok(Vec::new());
            }
            let mut faults = from_forms(&forms, kind, request);
            if kind == "packet" {
                faults.extend(background_noise(request, &forms));
            }
            faults
        }
    })
}

/// The package without the `steady` form, which the caller expresses through the interval. If `steady` was
/// the only form, the faults hit one random node or, if there is one, the primary.
fn without_steady(package: &Package, request: &Request<'_>) -> Package {
    let has_primary = request.failover.is_some();
    let mut package = package.clone();
    match &mut package {
        Package::Partition(shapes) => {
            shapes.retain(|shape| *shape != Shape::Steady);
            if shapes.is_empty() {
                shapes.push(Shape::One);
                shapes.extend(has_primary.then_some(Shape::Primary));
            }
        }
        Package::Process(_, forms) => {
            forms.retain(|form| form.mode != Some(Mode::Steady));
            if forms.is_empty() {
                forms.push(Target::One.into());
                forms.extend(has_primary.then(|| ProcessForm::from(Target::Primary)));
            }
        }
        Package::Upgrade(_) | Package::Other(..) => {}
    }
    package
}

/// The weight of the `primary` shape when it is added to the default shapes. A clean split has weight 1.
const PRIMARY_WEIGHT: usize = 5;

/// Adds the primary to the default forms of plain faults, which have no failover phases. Returns other
/// packages unchanged.
fn with_primary(package: &Package, request: &Request<'_>) -> Package {
    let mut package = package.clone();
    if request.failover.is_none() || !request.interval.is_distribution() {
        return package;
    }
    match &mut package {
        Package::Partition(shapes) if shapes.starts_with(&Shape::USUAL) => {
            shapes.retain(|shape| shape.nodes_min() <= request.nodes.len());
            shapes.extend([Shape::Primary; PRIMARY_WEIGHT]);
        }
        Package::Process(kind, forms) if *kind != "member" && *forms == ProcessForm::usual(kind) => {
            forms.push(Target::Primary.into());
        }
        _ => {}
    }
    package
}

// Ids of further random streams. Each fault kind has a stream id in `KINDS`; `phases` uses 3 and 20 to 31,
// `rotation` 12, `lease` 17, `failovers` 18 and 19, `late` 40, `outage` 41, and the executor's crash points 50.
const ISOLATED_PARTITIONS: u64 = 4;
const ISOLATED_KILLS: u64 = 5;
const BACKGROUND_NOISE: u64 = 10;
const POWER_TRIGGERS: u64 = 11;

pub fn stream_of(kind: &str, request: &Request<'_>) -> ChaCha8Rng {
    let kind = Kind::find(kind).expect("a package has the name of a kind");
    stream(request.seed, kind.stream)
}

/// A shuffle bag: every element is drawn once before any is drawn again, so that short runs cover many forms.
pub struct Bag<'a, F> {
    all: &'a [F],
    remaining: Vec<F>,
}

impl<'a, F: Copy> Bag<'a, F> {
    pub fn new(all: &'a [F]) -> Bag<'a, F> {
        Bag {
            all,
            remaining: Vec::new(),
        }
    }

    pub fn draw(&mut self, rng: &mut impl Rng) -> F {
        if self.remaining.is_empty() {
            self.remaining = self.all.to_vec();
            self.remaining.shuffle(rng);
        }
        self.remaining.pop().expect("every package has a form")
    }
}

/// The shapes that cut a link in a cluster of this size. An impossible default shape is dropped silently; an
/// impossible shape requested by name is an error.
pub fn possible_shapes(shapes: &[Shape], nodes: usize) -> Result<Vec<Shape>, Error> {
    let mut possible = shapes.to_vec();
    possible.retain(|shape| shape.nodes_min() <= nodes);
    let is_requested_by_name = !shapes.starts_with(&Shape::USUAL);
    match shapes.iter().find(|shape| shape.nodes_min() > nodes) {
        Some(shape) if is_requested_by_name || possible.is_empty() => Err(Error(format!(
            "partition `{}` needs at least {} nodes, but there are {nodes}; raise --node-count",
            shape.name(),
            shape.nodes_min()
        ))),
        _ => Ok(possible),
    }
}

/// The weight of a partial partition; a clean split has weight 1. Systems are least prepared for partial
/// partitions (Alfatafta et al., "Toward a Generic Fault Tolerance Technique for Partial Network
/// Partitioning", OSDI 2020).
const PARTIAL_WEIGHT: usize = 3;

pub fn weighted_shapes(shapes: &[Shape]) -> Vec<Shape> {
    weighted(
        shapes,
        |shape| if shape.is_partial() { PARTIAL_WEIGHT } else { 1 },
    )
}

fn partitions(shapes: &[Shape], request: &Request<'_>) -> Vec<PlannedFault> {
    let weighted = weighted_shapes(shapes);
    let mut bag = Bag::new(&weighted);
    let mut faults = phases::mixed(request, "partition", |rng, interval_ms| {
        let shape = bag.draw(rng);
        // Short partitions catch messages in flight, long ones outlast timeouts. The mean is one
        // interval.
        let duration_ms = match rng.random_range(0..10) {
            0..3 => scaled(rng, interval_ms, 0.1, 0.6),
            3..6 => scaled(rng, interval_ms, 1.2, 2.6),
            _ => scaled(rng, interval_ms, 0.5, 1.5),
        };
        // Flapping partitions let some messages through and delay others.
        let flaps = rng.random_bool(0.6) && !request.interval.is_distribution();
        let (cut_ms, whole_ms) = (log_uniform(rng, FLAP_MS), log_uniform(rng, FLAP_MS));
        let mut fault = shape.draw(request.nodes, rng);
        if let Fault::Partition { flap, .. } = &mut fault
            && flaps
        {
            *flap = Some(Flap { cut_ms, whole_ms });
        }
        (duration_ms.max(SHORTEST_MS), fault)
    });
    faults.extend(isolated_partitions(shapes, request));
    faults
}

fn isolated_partitions(shapes: &[Shape], request: &Request<'_>) -> Vec<PlannedFault> {
    let shape = if shapes.contains(&Shape::One) {
        Shape::One
    } else {
        shapes[0]
    };
    let mut rng = stream(request.seed, ISOLATED_PARTITIONS);
    phases::isolated(request, PhaseKind::IsolatedPartition, || {
        shape.draw(request.nodes, &mut rng)
    })
}

/// Checks that the named nodes of all forms exist.
pub fn check_names(forms: &[ProcessForm], kind: &str, request: &Request<'_>) -> Result<(), Error> {
    for form in forms {
        if let Target::Node(name) = &form.target
            && !request.nodes.contains(name)
        {
            let nodes = request.nodes.join(", ");
            return Err(Error(format!(
                "{kind} `{name}`: no such node; the nodes are {nodes}"
            )));
        }
    }
    Ok(())
}

fn kills(forms: &[ProcessForm], request: &Request<'_>) -> Vec<PlannedFault> {
    let power = request.kills_are_power_failures();
    let mut faults = phases::mixed(request, "kill", |rng, interval_ms| {
        let form = draw_weighted(forms, rng);
        let (duration_ms, flap) = match (rng.random_range(0..10), request.loses_quorum(&form.target)) {
            // An immediate restart: recently acknowledged data must still be there.
            (0..3, _) => (scaled(rng, interval_ms, 0.0, 0.1), None),
            // A restart storm: it interrupts the other nodes at many points of their work.
            (3..6, _) if !request.interval.is_distribution() => {
                let (cut_ms, whole_ms) = (log_uniform(rng, DOWN_MS), log_uniform(rng, UP_MS));
                // With a single node, a storm interrupts only that node's recovery, so keep it short.
                let (min, max) = if request.is_single_node() {
                    (0.1, 0.4)
                } else {
                    (0.8, 2.5)
                };
                let duration_ms = scaled(rng, interval_ms, min, max);
                (duration_ms, Some(Flap { cut_ms, whole_ms }))
            }
            // The system makes no progress without a quorum, so keep the outage short.
            (_, true) => (scaled(rng, interval_ms, 0.05, 0.3), None),
            (_, false) => (scaled(rng, interval_ms, 0.5, 2.5), None),
        };
        let nodes = form.target.draw(request.nodes, rng);
        let slow_start = (form.mode == Some(Mode::SlowStart)).then(|| draw_slow_start(rng));
        let fault = Fault::Kill {
            nodes,
            power,
            flap: flap.filter(|_| slow_start.is_none()),
            slow_start,
        };
        (duration_ms, fault)
    });
    if power {
        let mut rng = stream(request.seed, POWER_TRIGGERS);
        for fault in &mut faults {
            if rng.random_bool(AT_DIRECTORY_CHANGE) {
                wait_for_directory_change(fault, &mut rng);
            }
        }
    }
    // Isolated kills get no trigger, because they must not outlast their phase.
    faults.extend(isolated_kills(forms, request));
    faults
}

fn isolated_kills(forms: &[ProcessForm], request: &Request<'_>) -> Vec<PlannedFault> {
    let targets = forms.iter().map(|form| form.target.clone());
    let target = targets.min_by_key(|target| request.loses_quorum(target));
    let target = target.unwrap_or(Target::One);
    let mut rng = stream(request.seed, ISOLATED_KILLS);
    phases::isolated(request, PhaseKind::IsolatedKill, || {
        request.kill(target.draw(request.nodes, &mut rng), None)
    })
}

/// The delay from process start to SIGSTOP in half of the slow starts: the node is reading its data, or is
/// listening but not yet responding. The other slow starts are stopped immediately.
const STOPPED_AFTER_MS: (f64, f64) = (1.0, 100.0);
/// The time until SIGCONT. It ranges from below the other nodes' timeouts to far beyond them.
const STOPPED_MS: (f64, f64) = (50.0, 3_000.0);

fn draw_slow_start(rng: &mut impl Rng) -> SlowStart {
    let after_ms = log_uniform(rng, STOPPED_AFTER_MS);
    SlowStart {
        after_ms: if rng.random_bool(0.5) { after_ms } else { 0 },
        stopped_ms: log_uniform(rng, STOPPED_MS),
    }
}

/// The share of power failures that wait until a file is created, renamed or removed. Programs are then
/// moving from one on-disk state to the next, a window too short to hit by chance.
const AT_DIRECTORY_CHANGE: f64 = 0.4;
/// The timeout for such a directory change.
const DIRECTORY_CHANGE_TIMEOUT_MS: u64 = 700;
/// The number of further disk requests before the power fails, varied to hit every step of the change. It
/// applies to two thirds of these failures; the rest happen immediately.
const FURTHER_REQUESTS: RangeInclusive<u32> = 1..=30;

fn wait_for_directory_change(planned: &mut PlannedFault, rng: &mut impl Rng) {
    if let Fault::Kill { nodes, .. } = &planned.fault
        && let Some(node) = nodes.first()
    {
        planned.when = Some(directory_change(node, rng));
        planned.patience_ms = Some(DIRECTORY_CHANGE_TIMEOUT_MS);
    }
}

/// Draws a point within a change of a node's data directory. The disk is frozen there until its
/// power fails.
pub fn directory_change(node: &str, rng: &mut impl Rng) -> Trigger {
    let then_requests = match rng.random_range(0..3) {
        0 => 0,
        _ => rng.random_range(FURTHER_REQUESTS),
    };
    Trigger::DirectoryChange {
        node: node.to_owned(),
        then_requests,
        held: true,
    }
}

/// Generates terminations. As in an upgrade, most nodes restart immediately.
fn terminations(forms: &[ProcessForm], request: &Request<'_>) -> Vec<PlannedFault> {
    phases::mixed(request, "terminate", |rng, interval_ms| {
        let target = &draw_weighted(forms, rng).target;
        let duration_ms = match (rng.random_range(0..10), request.loses_quorum(target)) {
            (0..6, _) => scaled(rng, interval_ms, 0.0, 0.2),
            (_, true) => scaled(rng, interval_ms, 0.05, 0.3),
            (_, false) => scaled(rng, interval_ms, 0.5, 2.5),
        };
        let nodes = target.draw(request.nodes, rng);
        (duration_ms, Fault::Terminate { nodes })
    })
}

/// The smallest cluster with a minority that can be removed.
pub const MEMBERS_MIN: usize = 3;

/// Generates membership changes. They are slower than other faults, as in practice: some nodes are replaced
/// immediately, and others stay away until the cluster has moved on.
fn member_changes(forms: &[ProcessForm], request: &Request<'_>) -> Result<Vec<PlannedFault>, Error> {
    let nodes = request.nodes.len();
    if nodes < MEMBERS_MIN {
        return Err(Error(format!(
            "member needs at least 3 nodes, so that a majority remains, but there are {nodes}; raise --node-count"
        )));
    }
    Ok(phases::mixed(request, "member", |rng, interval_ms| {
        let target = &draw_weighted(forms, rng).target;
        let duration_ms = match rng.random_range(0..10) {
            0..4 => scaled(rng, interval_ms, 0.2, 1.0),
            4..8 => scaled(rng, interval_ms, 1.0, 4.0),
            _ => scaled(rng, interval_ms, 4.0, 8.0),
        };
        let nodes = target.draw(request.nodes, rng);
        (duration_ms.max(SHORTEST_MS), Fault::Member { nodes })
    }))
}

/// Generates pauses. A short pause interrupts a node in the middle of an action; a long pause lets the other
/// nodes continue without it.
fn pauses(forms: &[ProcessForm], request: &Request<'_>) -> Vec<PlannedFault> {
    phases::mixed(request, "pause", |rng, interval_ms| {
        let target = &draw_weighted(forms, rng).target;
        let duration_ms = match (rng.random_range(0..10), request.loses_quorum(target)) {
            (0..6, _) => log_uniform(rng, (5.0, 120.0)),
            (_, true) => scaled(rng, interval_ms, 0.1, 0.5),
            (6..9, false) => scaled(rng, interval_ms, 0.3, 1.5),
            (_, false) => scaled(rng, interval_ms, 1.5, 4.0),
        };
        let nodes = target.draw(request.nodes, rng);
        (duration_ms.max(5), Fault::Pause { nodes })
    })
}

/// Generates packet, disk, clock and client faults. Short client pauses interrupt an operation. Long pauses,
/// and most outages after a client kill, outlast the system's timeout for a silent client.
fn from_forms(forms: &[Form], kind: &str, request: &Request<'_>) -> Vec<PlannedFault> {
    let mut bag = Bag::new(forms);
    let is_of_clients = kind.starts_with("client");
    phases::mixed(request, kind, |rng, interval_ms| {
        let form = bag.draw(rng);
        let (min, max) = match (rng.random_range(0..10), is_of_clients) {
            (0..4, false) => (0.2, 0.8),
            (4..8, false) => (0.8, 1.6),
            (_, false) => (1.6, 3.0),
            (0..3, true) => (0.1, 0.6),
            (3..7, true) => (0.6, 2.0),
            (_, true) => (2.0, 6.0),
        };
        let duration_ms = scaled(rng, interval_ms, min, max);
        let planned = PlannedFault::from((form.draw)(request.nodes, rng));
        (duration_ms.max(SHORTEST_MS), planned)
    })
}

/// Near-constant, mild packet faults on all links, concurrent with the other faults. They vary the delivery
/// order of messages.
fn background_noise(request: &Request<'_>, forms: &[Form]) -> Vec<PlannedFault> {
    let weighted = weighted(forms, packet::noise_weight);
    if weighted.is_empty() || request.nodes.len() < 2 || request.interval.is_distribution() {
        return Vec::new();
    }
    let mut rng = stream(request.seed, BACKGROUND_NOISE);
    phases::background(request, &mut rng, |rng, interval_ms| {
        let form = weighted.choose(rng).expect("the list is not empty");
        let duration_ms = scaled(rng, interval_ms, 1.0, 4.0);
        let fault = packet::draw_noise(form, request.nodes, rng);
        (duration_ms.max(SHORTEST_MS), fault)
    })
}

/// Repeats each form according to its weight.
fn weighted<F: Copy>(forms: &[F], weight: impl Fn(&F) -> usize) -> Vec<F> {
    let copies = |form: &F| std::iter::repeat_n(*form, weight(form));
    forms.iter().flat_map(copies).collect()
}

pub fn draw_weighted<'a>(forms: &'a [ProcessForm], rng: &mut impl Rng) -> &'a ProcessForm {
    let total: u32 = forms.iter().map(|form| form.target.weight()).sum();
    let mut ticket = rng.random_range(0..total);
    for form in forms {
        let weight = form.target.weight();
        if ticket < weight {
            return form;
        }
        ticket -= weight;
    }
    unreachable!("the ticket is below the sum of the weights")
}

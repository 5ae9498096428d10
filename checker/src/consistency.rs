//! Weaker consistency models that a history may still satisfy although it is not linearizable.
//!
//! They indicate how severe a violation is. Each model is checked per object. As everywhere in this crate, an
//! operation with an unknown outcome may take effect at any time after its invocation, or never. A *read* is
//! an operation that leaves the object unchanged; every other operation is an *update*. A *client* is a
//! process of the history, which continues as a new process after an unknown outcome.
//!
//! * **Sequential consistency** (Lamport, 1979): some order explains every response and keeps each client's
//!   operations in invocation order. Real time between clients is ignored.
//! * **Ordered sequential consistency** (Lev-Ari et al., 2017; ZooKeeper's guarantee): sequential
//!   consistency, and updates also respect real time among themselves. Only reads can be stale, and no client
//!   goes back in time.
//! * **Regularity** (Lamport, 1986; for several writers the "weak regularity" of Shao et al., 2011): each
//!   single read together with all updates is linearizable. A read returns a current or concurrent value, but
//!   two reads may disagree on the order of updates.
//! * **k-atomicity** (Aiyer et al., 2005): in some order that respects real time, each read observes one of
//!   the last k states, including the current state. k = 1 is linearizability.
//! * **Δ-atomicity** (Golab et al., 2011): the history is linearizable if the invocation of every read is
//!   moved back by t. The result is the smallest such t, in nanoseconds.
//!
//! Each check has a step limit. At the limit, the result is [`Answer::Unknown`], never a guess. In a long
//! history, only the calls around the contradiction are checked, and the result records their number.
//!
//! Read next: `sequential` and `process_order` for the search in client order, `regular`, `versions` for k,
//! `age` for t, `context` for the part of a long history that is checked.

mod age;
mod context;
pub(crate) mod process_order;
mod regular;
mod sequential;
mod versions;

pub use crate::verdict::guarantees::{Answer, Bound, Guarantee, RemainingGuarantees};
pub use age::age;
pub use context::{WHOLE_MAX, context};
pub use regular::regular;
pub use sequential::{OrderConstraint, sequential};
pub use versions::versions;
#[cfg(test)]
use {context::CONTEXT_CALLS, versions::VERSIONS_MAX};

use crate::{Budget, CallOf, SequentialSpec};
use history::History;
use std::borrow::Cow;

/// Sizes of the excerpts that are checked before the whole history. A few calls often suffice to show a
/// violation.
const PART_SIZES: [usize; 3] = [0, 30, 200];
/// An excerpt is checked only if the whole history is more than this many times as long.
const PART_SHARE: usize = 4;
/// Step limit for checking k-atomicity on an excerpt. With many clients, that check rarely reaches a verdict.
const VERSIONS_OF_A_PART: u64 = 200_000;
/// The step limit for k-atomicity of a whole object is the square of its number of calls, but at least this.
/// A few unknown outcomes make it infeasible to rule out a k, so the check often uses all its steps.
const VERSIONS_STEPS_MIN: u64 = 5_000;

/// Checks which consistency models still hold for one non-linearizable object.
///
/// `core` holds the numbers of the calls that contradict each other. If no read has a known response, nothing
/// can be stale, and only the two sequential consistency models are checked.
pub fn remaining_guarantees<S: SequentialSpec + ?Sized>(
    spec: &S,
    history: &History,
    calls: &[CallOf<S>],
    core: &[u32],
    budget: &Budget,
) -> RemainingGuarantees {
    let context = context(spec, calls, core);
    let of = context.as_ref().map(|context| context.kept);
    let calls = context.map_or(Cow::Borrowed(calls), |context| Cow::Owned(context.calls));
    let mut findings = Findings::new();
    if !history.has_times() {
        // Without times, it only matters whether any delay explains the reads.
        findings.age_min_ns = u64::MAX;
    }
    let mut smallest_part = None;
    for size in PART_SIZES
        .into_iter()
        .filter(|size| size * PART_SHARE < calls.len())
    {
        if let Some(part) = context::cut(spec, &calls, core, size) {
            let part = TimedCalls::new(spec, history, &part.calls);
            findings.check(&part, budget);
            smallest_part.get_or_insert(part);
        }
    }
    let whole = TimedCalls::new(spec, history, &calls);
    findings.check(&whole, budget);
    let steps = if budget.has_shrink_deadline() {
        u64::MAX
    } else {
        (calls.len() as u64)
            .pow(2)
            .max(VERSIONS_STEPS_MIN)
            .max(history.operations.len() as u64)
    };
    let budget = &budget.at_most_steps(steps);
    if let Some(part) = smallest_part {
        // The excerpt only gives a lower bound, so most steps are left for the whole history.
        findings.check_versions(&part, &budget.at_most_steps(steps / 4));
    }
    match of {
        Some(_) => findings.check_versions(&whole, &budget.at_most_steps(VERSIONS_OF_A_PART)),
        None => findings.check_versions(&whole, budget),
    }
    RemainingGuarantees {
        promises: findings.guarantees(history.has_times()),
        of,
    }
}

struct TimedCalls<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: Vec<CallOf<S>>,
    processes: Vec<u32>,
    /// Start and end of each call, in nanoseconds. A history without timestamps uses event numbers, which
    /// still show whether any delay explains the reads.
    times: Vec<(u64, u64)>,
}

impl<'a, S: SequentialSpec + ?Sized> TimedCalls<'a, S> {
    fn new(spec: &'a S, history: &History, calls: &[CallOf<S>]) -> Self {
        let calls = without_irrelevant(spec, calls);
        // A relaxed call is concurrent with all other calls, so it gets a separate process.
        let is_relaxed = |call: &CallOf<S>| !call.is_required() && call.invoke == 0;
        let mut unused_processes = (0..u32::MAX).rev();
        let processes = calls.iter().map(|call| {
            if is_relaxed(call) {
                unused_processes.next().unwrap_or(u32::MAX)
            } else {
                history.operations[call.number as usize].process
            }
        });
        let processes = processes.collect();
        let has_times = history.has_times();
        let times = calls.iter().map(|call| {
            let operation = &history.operations[call.number as usize];
            let (start, end) = if has_times {
                (operation.start_ns, operation.end_ns)
            } else {
                (u64::from(operation.invoke) + 1, u64::from(operation.complete) + 1)
            };
            (if is_relaxed(call) { 0 } else { start }, end)
        });
        TimedCalls {
            spec,
            processes,
            times: times.collect(),
            calls,
        }
    }
}

/// Results so far. A model that an excerpt violates is also violated by the whole history, and staleness in
/// an excerpt is a lower bound for the whole history.
struct Findings {
    has_reads: bool,
    regular: Answer,
    ordered: Answer,
    sequential: Answer,
    age: Bound<u64>,
    age_min_ns: u64,
    versions: Bound<u32>,
    versions_min: u32,
}

impl Findings {
    fn new() -> Findings {
        Findings {
            has_reads: false,
            regular: Answer::Unknown,
            ordered: Answer::Unknown,
            sequential: Answer::Unknown,
            age: Bound::Unknown,
            age_min_ns: 0,
            versions: Bound::Unknown,
            versions_min: 1,
        }
    }

    /// Checks an excerpt. Callers pass growing excerpts, and the whole history last. All models share one
    /// budget, so the models that are usually fastest to decide come first.
    fn check<S: SequentialSpec + ?Sized>(&mut self, part: &TimedCalls<'_, S>, budget: &Budget) {
        let TimedCalls {
            spec,
            calls,
            processes,
            times,
        } = part;
        self.has_reads = calls.iter().any(|call| is_read(*spec, call));
        if self.has_reads {
            if self.age != Bound::None {
                self.age = age(*spec, calls, times, self.age_min_ns, budget);
            }
            if let Bound::AtMost(age_ns) = self.age {
                self.age_min_ns = age_ns;
            }
            if self.regular != Answer::Broken {
                self.regular = regular(*spec, calls, budget);
            }
        }
        // Ordered sequential consistency implies sequential consistency, and has fewer orders to try.
        let in_client_order = |constraint| sequential(*spec, calls, processes, constraint, budget);
        if self.ordered != Answer::Broken {
            self.ordered = in_client_order(OrderConstraint::ClientsAndUpdates);
        }
        if self.sequential != Answer::Broken {
            self.sequential = match self.ordered {
                Answer::Holds => Answer::Holds,
                Answer::Broken | Answer::Unknown => in_client_order(OrderConstraint::Clients),
            };
        }
        if self.sequential == Answer::Broken {
            self.ordered = Answer::Broken;
        }
    }

    /// Checks k-atomicity. It has the largest search space, so it comes last.
    fn check_versions<S: SequentialSpec + ?Sized>(&mut self, part: &TimedCalls<'_, S>, budget: &Budget) {
        // If no delay explains the reads, no k does either.
        self.versions = match self.age {
            Bound::None => Bound::None,
            _ => versions(part.spec, &part.calls, &mut self.versions_min, budget),
        };
    }

    fn guarantees(self, has_times: bool) -> Vec<Guarantee> {
        let mut guarantees = vec![
            Guarantee::Sequential(self.sequential),
            Guarantee::OrderedSequential(self.ordered),
        ];
        if self.has_reads {
            guarantees.push(Guarantee::Regular(self.regular));
            guarantees.push(Guarantee::Versions(self.versions));
            guarantees.extend(has_times.then_some(Guarantee::Age(self.age)));
        }
        guarantees
    }
}

pub(crate) fn is_read<S: SequentialSpec + ?Sized>(spec: &S, call: &CallOf<S>) -> bool {
    call.output.is_some() && crate::spec::is_pure(spec, call)
}

/// Removes irrelevant calls with an unknown outcome: reads, and updates that no call observed.
fn without_irrelevant<S: SequentialSpec + ?Sized>(spec: &S, calls: &[CallOf<S>]) -> Vec<CallOf<S>> {
    let required: Vec<&CallOf<S>> = calls.iter().filter(|call| call.is_required()).collect();
    let (indices, free): (Vec<usize>, Vec<&CallOf<S>>) = calls
        .iter()
        .enumerate()
        .filter(|(_, call)| !call.is_required() && !crate::spec::is_pure(spec, call))
        .unzip();
    let relevant: Vec<usize> = spec
        .relevant(&required, &free)
        .into_iter()
        .map(|index| indices[index])
        .collect();
    let kept = calls
        .iter()
        .enumerate()
        .filter(|(index, call)| call.is_required() || relevant.binary_search(index).is_ok());
    kept.map(|(_, call)| call.clone()).collect()
}

#[cfg(test)]
mod tests;

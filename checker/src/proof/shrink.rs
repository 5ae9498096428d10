//! Shrinks an illegal history to a few calls that contradict each other, by relaxing the others.
//!
//! A call is either *kept* unchanged or *relaxed*. A relaxed call is removed if it leaves the state
//! unchanged, and otherwise may take effect at any time or never. Relaxing never makes a legal history
//! illegal. So if the kept calls have no legal order, neither has the history. The core is minimal when no
//! further call can be relaxed.

use crate::search::calls::{metered_search, select, with_unknown_outcome};
use crate::spec::is_pure;
use crate::{Budget, Call, CallOf, Relaxation, SearchResult, SequentialSpec, ShrinkEnd};
use history::NEVER;

/// Maximum number of calls in all relaxed histories together. If values repeat thousands of times,
/// hardly any call can be relaxed, since any other could replace it; then the core stays large.
const CALLS_MAX: usize = 2_000_000;
/// Step limit for shrinking one counterexample: a base, plus an amount per call of the object. A relaxed
/// history can be much harder to decide than the original.
const STEPS_MAX: u64 = 50_000_000;
const STEPS_PER_CALL: u64 = 1_000;
/// Step limit for confirming suspects that are not shrunk: a base, plus an amount per call of the object. The
/// verdict should not wait long for a search that only makes the counterexample smaller.
const CONFIRM_STEPS: u64 = 500_000;
const CONFIRM_STEPS_PER_CALL: u64 = 1_000;

/// Calls that contradict each other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Core {
    /// Indices of the calls, in the order of their invocations.
    pub members: Vec<u32>,
    /// Whether each member's response matters. If not, only the time of its invocation matters.
    pub answer_counts: Vec<bool>,
    /// Number of kept calls: at first, and after each pass over chunks of one size.
    pub steps: Vec<usize>,
    pub checks: usize,
    /// Whether relaxing any further call would make the rest legal.
    pub minimal: bool,
    /// The reason why shrinking stopped before minimality was established.
    pub ended_early: Option<ShrinkEnd>,
}

/// The first attempt keeps this many of the last suspects, and each further attempt doubles the number. A
/// search that fails at some event suspects all earlier calls, but the last few usually suffice.
const FIRST_ATTEMPT: usize = 16;

/// Shrinks the `suspects`, which have no legal order, as far as the budget allows.
pub fn shrink<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    suspects: &[u32],
    budget: &Budget,
) -> Core {
    let steps = if budget.has_shrink_deadline() {
        u64::MAX
    } else {
        STEPS_MAX + STEPS_PER_CALL * calls.len() as u64
    };
    shrink_within(spec, calls, suspects, budget, steps)
}

/// Like [`shrink`], with at most `steps_max` steps for shrinking. Confirming suspects that could not be shrunk
/// does not count.
pub(crate) fn shrink_within<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    suspects: &[u32],
    budget: &Budget,
    steps_max: u64,
) -> Core {
    let mut suspected = suspects.to_vec();
    suspected.sort_unstable();
    suspected.dedup();
    let mut effort = Effort::default();
    let Some(shrink_budget) = budget.for_shrinking() else {
        let whole = Shrinker::new(spec, calls, budget, &mut effort);
        return whole.unshrunk(suspected, ShrinkEnd::NotWanted);
    };
    let shrink_budget = shrink_budget.with_step_limit(steps_max);
    let mut kept = Vec::new();
    let mut steps = vec![calls.len()];
    let all = (0..calls.len() as u32).collect();
    // If the algorithm suspected too few calls, all calls are tried.
    for suspects in [suspected.clone(), all] {
        kept = suspects;
        match Shrinker::new(spec, calls, &shrink_budget, &mut effort).keep_last(&mut kept) {
            Ok(true) => break,
            Ok(false) => {}
            Err(end) => {
                let whole = Shrinker::new(spec, calls, budget, &mut effort);
                return whole.unshrunk(suspected, end);
            }
        }
    }
    // From here on, only the kept calls and the calls relevant to them are needed.
    let relevant: Vec<u32> = with_free(spec, calls, &kept);
    let calls = select(calls, &relevant);
    let mut kept: Vec<u32> = (0..relevant.len() as u32)
        .filter(|index| kept.binary_search(&relevant[*index as usize]).is_ok())
        .collect();
    steps.push(kept.len());
    let mut shrinker = Shrinker::new(spec, &calls, &shrink_budget, &mut effort);
    let minimised = shrinker.minimise(&mut kept, &mut steps);
    let (answer_counts, relaxed) = shrinker.relax_responses(&kept);
    let ended_early = minimised.and(relaxed).err();
    Core {
        members: select(&relevant, &kept),
        answer_counts,
        steps: distinct(steps),
        checks: effort.checks,
        minimal: ended_early.is_none(),
        ended_early,
    }
}

/// Removes steps that did not relax any call.
pub(crate) fn distinct(mut sizes: Vec<usize>) -> Vec<usize> {
    sizes.dedup();
    sizes
}

/// Counts the calls that are not kept, by how they are relaxed.
pub(crate) fn relaxation<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    kept: &[u32],
) -> Relaxation {
    let others = (0u32..).zip(calls);
    let others = others.filter(|(index, _)| kept.binary_search(index).is_err());
    let (reads, updates): (Vec<_>, Vec<_>) = others.partition(|(_, call)| is_pure(spec, call));
    Relaxation {
        dropped_reads: reads.len(),
        optional_updates: updates.len(),
    }
}

/// Relaxes the calls that are not kept. Irrelevant calls are removed: calls that change nothing, and calls
/// that were invoked after all kept calls had completed.
pub fn free<S: SequentialSpec + ?Sized>(spec: &S, calls: &[CallOf<S>], kept: &[u32]) -> Vec<CallOf<S>> {
    free_until(spec, calls, kept, last_completion(calls, kept))
}

/// Like [`free`], but drops the calls invoked after the event `last`. Pass [`NEVER`] if real time is ignored.
pub(crate) fn free_until<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    kept: &[u32],
    last: u32,
) -> Vec<CallOf<S>> {
    free_indices(spec, calls, kept, last)
        .map(|index| calls[index as usize].clone().relaxed())
        .collect()
}

fn last_completion<I, O>(calls: &[Call<I, O>], kept: &[u32]) -> u32 {
    let ends = kept.iter().map(|index| calls[*index as usize].complete);
    ends.filter(|complete| *complete != NEVER).max().unwrap_or(0)
}

/// The kept calls and the free ones, in the order of their invocations.
fn with_free<S: SequentialSpec + ?Sized>(spec: &S, calls: &[CallOf<S>], kept: &[u32]) -> Vec<u32> {
    let mut all: Vec<u32> = free_indices(spec, calls, kept, last_completion(calls, kept))
        .chain(kept.iter().copied())
        .collect();
    all.sort_unstable();
    all
}

/// Indices of the free calls that were invoked before `last_completion`.
fn free_indices<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    kept: &[u32],
    last_completion: u32,
) -> impl Iterator<Item = u32> {
    let mut core: Vec<&CallOf<S>> = Vec::new();
    let mut others: Vec<u32> = Vec::new();
    let mut next = 0;
    for (index, call) in calls.iter().enumerate() {
        if kept.get(next).is_some_and(|kept| *kept as usize == index) {
            core.push(call);
            next += 1;
        } else if call.invoke < last_completion && !is_pure(spec, call) && !spec.is_pure(&call.input, None) {
            others.push(index as u32);
        }
    }
    let other_calls: Vec<&CallOf<S>> = others.iter().map(|index| &calls[*index as usize]).collect();
    let others: Vec<u32> = spec
        .project(&core, &other_calls)
        .into_iter()
        .map(|index| others[index])
        .collect();
    let relaxed: Vec<CallOf<S>> = others
        .iter()
        .map(|index| calls[*index as usize].clone().relaxed())
        .collect();
    let views: Vec<&CallOf<S>> = relaxed.iter().collect();
    let relevant = spec.relevant(&core, &views);
    relevant.into_iter().map(move |index| others[index])
}

struct Shrinker<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: &'a [CallOf<S>],
    budget: &'a Budget,
    effort: &'a mut Effort,
}

#[derive(Debug, Default)]
struct Effort {
    checks: usize,
    calls_searched: usize,
}

impl<'a, S: SequentialSpec + ?Sized> Shrinker<'a, S> {
    fn new(spec: &'a S, calls: &'a [CallOf<S>], budget: &'a Budget, effort: &'a mut Effort) -> Self {
        Shrinker {
            spec,
            calls,
            budget,
            effort,
        }
    }

    /// Returns the suspects without shrinking them. If they cannot be confirmed to be illegal by themselves,
    /// returns all calls, which the verdict has shown to be illegal.
    fn unshrunk(self, suspects: Vec<u32>, reason: ShrinkEnd) -> Core {
        let all = self.calls.len();
        let budget = self
            .budget
            .at_most_steps(CONFIRM_STEPS + CONFIRM_STEPS_PER_CALL * all as u64);
        let mut confirmation = Shrinker::new(self.spec, self.calls, &budget, &mut *self.effort);
        let members = match confirmation.is_illegal(&suspects) {
            Ok(true) => suspects,
            Ok(false) | Err(_) => (0..all as u32).collect(),
        };
        Core {
            answer_counts: vec![true; members.len()],
            steps: distinct(vec![all, members.len()]),
            members,
            checks: self.effort.checks,
            minimal: false,
            ended_early: Some(reason),
        }
    }

    /// Keeps a short illegal suffix of the calls; returns `false` if even all of them together are legal.
    fn keep_last(&mut self, kept: &mut Vec<u32>) -> Result<bool, ShrinkEnd> {
        let mut count = FIRST_ATTEMPT;
        loop {
            let first = kept.len().saturating_sub(count);
            if self.is_illegal(&kept[first..])? {
                kept.drain(..first);
                return Ok(true);
            }
            if first == 0 {
                return Ok(false);
            }
            count *= 2;
        }
    }

    fn is_illegal(&mut self, kept: &[u32]) -> Result<bool, ShrinkEnd> {
        self.is_illegal_with(select(self.calls, kept), kept)
    }

    fn is_illegal_with(&mut self, core: Vec<CallOf<S>>, kept: &[u32]) -> Result<bool, ShrinkEnd> {
        let mut relaxed = free(self.spec, self.calls, kept);
        relaxed.extend(core);
        self.effort.checks += 1;
        self.effort.calls_searched += relaxed.len();
        relaxed.sort_by_key(|call| call.invoke);
        self.budget.add_steps(self.calls.len());
        match metered_search(self.spec, &relaxed, self.budget) {
            SearchResult::Illegal { .. } => Ok(true),
            SearchResult::Legal { .. } => Ok(false),
            SearchResult::Unknown(_) if self.budget.is_out_of_steps() => Err(ShrinkEnd::Steps),
            SearchResult::Unknown(search) => Err(search.limit.into()),
        }
    }

    /// Relaxes chunks of calls, starting with halves and then halving the chunk size, until no single call
    /// can be relaxed (delta debugging: Zeller and Hildebrandt, 2002). Appends the number of kept calls after
    /// each pass to `steps`.
    fn minimise(&mut self, kept: &mut Vec<u32>, steps: &mut Vec<usize>) -> Result<(), ShrinkEnd> {
        let mut chunk = kept.len().div_ceil(2);
        loop {
            let before = kept.len();
            let pass = self.relax_chunks(kept, chunk);
            steps.push(kept.len());
            pass?;
            match chunk {
                0 | 1 if kept.len() == before => return Ok(()),
                0 | 1 => {}
                _ => chunk = chunk.div_ceil(2).min(kept.len().div_ceil(2)).max(1),
            }
        }
    }

    /// Relaxes every chunk of this size without which the kept calls still have no legal order.
    fn relax_chunks(&mut self, kept: &mut Vec<u32>, chunk: usize) -> Result<(), ShrinkEnd> {
        let mut start = 0;
        while start < kept.len() && kept.len() > 1 {
            if self.effort.calls_searched > CALLS_MAX {
                return Err(ShrinkEnd::Steps);
            }
            let mut candidate = kept.clone();
            candidate.drain(start..(start + chunk).min(kept.len()));
            if self.is_illegal(&candidate)? {
                *kept = candidate;
            } else {
                start += chunk;
            }
        }
        Ok(())
    }

    /// Determines for each kept call whether its response matters, or only its invocation. Also returns the
    /// reason for stopping early, if any.
    fn relax_responses(&mut self, kept: &[u32]) -> (Vec<bool>, Result<(), ShrinkEnd>) {
        let mut core = select(self.calls, kept);
        let mut counts = vec![true; kept.len()];
        for index in 0..core.len() {
            if self.effort.calls_searched > CALLS_MAX {
                return (counts, Err(ShrinkEnd::Steps));
            }
            let original = core[index].clone();
            core[index] = with_unknown_outcome(&original);
            match self.is_illegal_with(core.clone(), kept) {
                Ok(true) => counts[index] = false,
                Ok(false) => core[index] = original,
                Err(end) => return (counts, Err(end)),
            }
        }
        (counts, Ok(()))
    }
}

#[cfg(test)]
mod tests;

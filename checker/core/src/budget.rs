//! Hard limits on time, memory and steps, enforced inside the search.
//!
//! The user sets [`Limits`]. A [`Budget`] is shared by the searches of all keys; each search reports to the
//! budget through an [`Account`].
//!
//! Only the user's limits use the clock. Optional work, such as a first attempt or a better explanation, is
//! limited in steps ([`Budget::at_most_steps`]), so that its result does not depend on the speed or the load
//! of the machine. A step is roughly 100 ns of work in an optimised build.

use crate::profile::{Sample, SearchProfile};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

/// Limits on a check. By default there are no limits, and the check runs until it has a verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// Wall-clock time for the whole history.
    pub time: Option<Duration>,
    /// Memory for the searches of all keys together, in bytes. The history itself does not count.
    pub memory_bytes: Option<usize>,
}

/// A limit that was reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(
    feature = "serde",
    derive(serde::Serialize, serde::Deserialize),
    serde(rename_all = "lowercase")
)]
pub enum Limit {
    /// The time limit, or the step limit that [`Budget::at_most_steps`] added.
    Time,
    /// The memory limit.
    Memory,
}

/// Time to spend on shrinking counterexamples.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ShrinkBudget {
    /// A fixed number of steps, within the limits of the check. The result is the same on every machine.
    #[default]
    Limits,
    /// At most this long for all violations of a history together, instead of the fixed number of steps.
    Time(Duration),
    /// No shrinking: counterexamples stay as the algorithm found them.
    Nothing,
}

/// A [`ShrinkBudget`] after its clock has started.
#[derive(Clone, Copy, Debug)]
pub enum ShrinkDeadline {
    /// Shrinking is bounded only by its step limits and the limits of the check.
    Limits,
    /// Shrinking stops at this instant, or earlier if the check reaches a limit.
    At(Instant),
    /// Shrinking is disabled.
    Nothing,
}

impl ShrinkBudget {
    /// Starts the clock.
    pub fn start(self) -> ShrinkDeadline {
        match self {
            ShrinkBudget::Limits => ShrinkDeadline::Limits,
            ShrinkBudget::Nothing => ShrinkDeadline::Nothing,
            ShrinkBudget::Time(time) => Instant::now()
                .checked_add(time)
                .map_or(ShrinkDeadline::Limits, ShrinkDeadline::At),
        }
    }
}

/// The remaining time and memory, shared by the searches of all keys.
#[derive(Debug)]
pub struct Budget {
    began: Instant,
    deadline: Option<Instant>,
    shrink: ShrinkDeadline,
    steps: Option<Arc<StepLimit>>,
    memory_max: usize,
    /// Bytes that the searches of this budget hold.
    used: AtomicUsize,
    /// Bytes held by all searches that share the memory limit, including the searches of other objects.
    used_by_all: Option<Arc<AtomicUsize>>,
    was_crowded: AtomicBool,
    peak: AtomicUsize,
    states: AtomicUsize,
}

/// A limit on steps. Each step also counts towards all outer limits.
#[derive(Debug)]
struct StepLimit {
    taken: AtomicU64,
    max: u64,
    outer: Option<Arc<StepLimit>>,
}

impl Budget {
    /// Starts the clock.
    pub fn new(limits: &Limits) -> Budget {
        Budget::shared(limits, Arc::default())
    }

    /// Starts the clock, and keeps the number of bytes in use in `used`, for a progress display.
    pub fn shared(limits: &Limits, used: Arc<AtomicUsize>) -> Budget {
        let began = Instant::now();
        Budget {
            began,
            deadline: limits.time.and_then(|time| began.checked_add(time)),
            shrink: ShrinkDeadline::Limits,
            steps: None,
            memory_max: limits.memory_bytes.unwrap_or(usize::MAX),
            used: AtomicUsize::new(0),
            used_by_all: Some(used),
            was_crowded: AtomicBool::new(false),
            peak: AtomicUsize::new(0),
            states: AtomicUsize::new(0),
        }
    }

    /// The same limits, but with at most `steps` left. A search that exceeds them ends with [`Limit::Time`].
    pub fn at_most_steps(&self, steps: u64) -> Budget {
        self.with_deadline(None).with_step_limit(steps)
    }

    /// The same budget with at most `steps` left. Unlike [`Budget::at_most_steps`], the result still shares
    /// its memory counter with the budgets of other objects.
    pub fn with_step_limit(mut self, steps: u64) -> Budget {
        self.steps = Some(Arc::new(StepLimit {
            taken: AtomicU64::new(0),
            max: steps,
            outer: self.steps.take(),
        }));
        self
    }

    /// The same limits, but with at most `bytes` of memory.
    pub fn at_most_bytes(&self, bytes: usize) -> Budget {
        Budget {
            memory_max: self.memory_max.min(bytes),
            ..self.with_deadline(None)
        }
    }

    /// A budget for one of several objects that are searched in parallel. The objects share the memory limit,
    /// but have separate statistics.
    pub fn for_object(&self) -> Budget {
        Budget {
            used_by_all: self.used_by_all.clone(),
            ..self.with_deadline(None)
        }
    }

    /// Whether a search reached the memory limit only because the searches of other objects also held memory.
    pub fn was_crowded(&self) -> bool {
        self.was_crowded.load(Relaxed)
    }

    /// Adds the statistics of a budget from [`Budget::for_object`].
    pub fn add_statistics(&self, object: &Budget) {
        self.peak.fetch_max(object.peak_bytes(), Relaxed);
        self.states.fetch_add(object.states(), Relaxed);
    }

    fn with_deadline(&self, deadline: Option<Instant>) -> Budget {
        Budget {
            began: self.began,
            deadline: self.deadline.min(deadline).or(self.deadline).or(deadline),
            shrink: self.shrink,
            steps: self.steps.clone(),
            memory_max: self.memory_max,
            used: AtomicUsize::new(0),
            used_by_all: None,
            was_crowded: AtomicBool::new(false),
            peak: AtomicUsize::new(0),
            states: AtomicUsize::new(0),
        }
    }

    /// The same budget with a limit on shrinking.
    pub fn with_shrink_deadline(mut self, deadline: ShrinkDeadline) -> Budget {
        self.shrink = deadline;
        self
    }

    /// The budget for shrinking a counterexample; `None` if shrinking is disabled.
    pub fn for_shrinking(&self) -> Option<Budget> {
        match self.shrink {
            ShrinkDeadline::Limits => Some(self.with_deadline(None)),
            ShrinkDeadline::At(deadline) => Some(self.with_deadline(Some(deadline))),
            ShrinkDeadline::Nothing => None,
        }
    }

    /// Whether shrinking has a separate time limit, which replaces its step limits.
    pub fn has_shrink_deadline(&self) -> bool {
        matches!(self.shrink, ShrinkDeadline::At(_))
    }

    /// Opens the account of one search.
    pub fn account(&self) -> Account<'_> {
        Account {
            budget: self,
            used: 0,
            states: 0,
            placed: 0,
            profile: SearchProfile::default(),
        }
    }

    /// Peak memory in bytes.
    pub fn peak_bytes(&self) -> usize {
        self.peak.load(Relaxed)
    }

    /// Number of configurations visited by all searches that have ended.
    pub fn states(&self) -> usize {
        self.states.load(Relaxed)
    }

    /// Whether the time limit or a step limit was reached.
    ///
    /// Each call counts as a step, so that a step limit also ends a search that reports no steps.
    pub fn is_late(&self) -> bool {
        self.add_steps(1);
        self.is_out_of_steps() || self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    /// Remaining time; `None` without a time limit.
    pub fn time_left(&self) -> Option<Duration> {
        self.deadline
            .map(|deadline| deadline.saturating_duration_since(Instant::now()))
    }

    /// Counts work towards the step limits.
    #[inline]
    pub fn add_steps(&self, steps: usize) {
        for limit in self.step_limits() {
            limit.taken.fetch_add(steps as u64, Relaxed);
        }
    }

    /// Number of steps that count towards the innermost step limit; 0 without one.
    pub fn steps_taken(&self) -> u64 {
        self.steps.as_ref().map_or(0, |limit| limit.taken.load(Relaxed))
    }

    /// Number of steps until the first step limit is reached; `u64::MAX` without one.
    pub fn steps_left(&self) -> u64 {
        let left = self
            .step_limits()
            .map(|limit| limit.max.saturating_sub(limit.taken.load(Relaxed)));
        left.min().unwrap_or(u64::MAX)
    }

    /// Whether a step limit was exceeded.
    pub fn is_out_of_steps(&self) -> bool {
        self.step_limits()
            .any(|limit| limit.taken.load(Relaxed) > limit.max)
    }

    #[inline]
    fn step_limits(&self) -> impl Iterator<Item = &StepLimit> {
        std::iter::successors(self.steps.as_deref(), |limit| limit.outer.as_deref())
    }
}

/// Resources used by one search. Its memory is returned to the budget on drop.
#[derive(Debug)]
pub struct Account<'a> {
    budget: &'a Budget,
    used: usize,
    states: usize,
    placed: usize,
    profile: SearchProfile,
}

impl Account<'_> {
    /// Counts newly visited configurations.
    #[inline]
    pub fn add_states(&mut self, states: usize) {
        self.states += states;
    }

    /// Counts work towards the step limits, which [`Account::set_held_bytes`] checks.
    #[inline]
    pub fn add_steps(&mut self, steps: usize) {
        self.budget.add_steps(steps);
    }

    /// Reports how many calls the search has placed.
    #[inline]
    pub fn set_placed(&mut self, calls: usize) {
        self.placed = calls;
    }

    /// Returns the samples taken so far, and starts a new profile.
    pub fn take_profile(&mut self) -> Vec<Sample> {
        self.profile.take()
    }

    /// Reports the memory that the search holds now, and checks the limits.
    ///
    /// # Errors
    /// The limit that was reached.
    pub fn set_held_bytes(&mut self, bytes: usize) -> Result<(), Limit> {
        let budget = self.budget;
        let (used, used_by_all) = self.hold(bytes);
        budget.peak.fetch_max(used, Relaxed);
        budget.add_steps(1);
        let now = Instant::now();
        let reached = if used_by_all > budget.memory_max {
            budget.was_crowded.fetch_or(used <= budget.memory_max, Relaxed);
            Err(Limit::Memory)
        } else if budget.is_out_of_steps() || budget.deadline.is_some_and(|deadline| now >= deadline) {
            Err(Limit::Time)
        } else {
            Ok(())
        };
        let sample = Sample {
            at: now.duration_since(self.budget.began),
            placed: self.placed,
            states: self.states,
            held_bytes: used,
        };
        self.profile.record(sample, reached.is_err());
        reached
    }

    /// Updates the memory counters. Returns the bytes in use by this budget, and by all budgets that share
    /// its limit.
    fn hold(&mut self, bytes: usize) -> (usize, usize) {
        // Atomic additions wrap around, so this also subtracts.
        let more = bytes.wrapping_sub(std::mem::replace(&mut self.used, bytes));
        let add = |counter: &AtomicUsize| counter.fetch_add(more, Relaxed).wrapping_add(more);
        let used = add(&self.budget.used);
        (used, self.budget.used_by_all.as_deref().map_or(used, add))
    }
}

impl Drop for Account<'_> {
    fn drop(&mut self) {
        self.hold(0);
        self.budget.states.fetch_add(self.states, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_shared_and_released_on_drop() {
        let budget = Budget::new(&Limits {
            time: None,
            memory_bytes: Some(100),
        });
        let mut one = budget.account();
        assert_eq!(one.set_held_bytes(60), Ok(()));
        let mut other = budget.account();
        assert_eq!(other.set_held_bytes(60), Err(Limit::Memory));
        assert_eq!(
            one.set_held_bytes(50),
            Err(Limit::Memory),
            "less than before, but the total is still too much"
        );
        assert_eq!(one.set_held_bytes(10), Ok(()));
        assert_eq!(other.set_held_bytes(60), Ok(()));
        drop(other);
        assert_eq!(one.set_held_bytes(100), Ok(()));
        assert_eq!(budget.peak_bytes(), 120);
    }

    #[test]
    fn states_are_counted_when_a_search_ends() {
        let budget = Budget::new(&Limits::default());
        let (mut one, mut other) = (budget.account(), budget.account());
        one.add_states(2);
        one.add_states(1);
        other.add_states(4);
        assert_eq!(budget.states(), 0);
        drop(one);
        drop(other);
        assert_eq!(budget.states(), 7);
    }

    #[test]
    fn a_deadline_never_extends_a_budget() {
        let now = Instant::now();
        let in_an_hour = Some(now + Duration::from_secs(3600));
        let unlimited = Budget::new(&Limits::default());
        assert!(
            unlimited.with_deadline(Some(now)).is_late() && !unlimited.with_deadline(in_an_hour).is_late()
        );
        let expired = Budget::new(&Limits {
            time: Some(Duration::ZERO),
            memory_bytes: None,
        });
        assert!(expired.with_deadline(in_an_hour).is_late());
    }

    #[test]
    fn steps_count_towards_all_outer_limits() {
        let outer = Budget::new(&Limits::default()).at_most_steps(100);
        let inner = outer.at_most_steps(60);
        let mut account = inner.account();
        account.add_steps(50);
        assert_eq!(account.set_held_bytes(0), Ok(()));
        account.add_steps(10);
        assert_eq!(account.set_held_bytes(0), Err(Limit::Time));
        assert!(inner.is_late() && !outer.is_late());
        let next = outer.at_most_steps(60).for_shrinking().unwrap();
        next.add_steps(40);
        assert!(next.is_out_of_steps() && outer.is_out_of_steps());
    }

    #[test]
    fn an_object_is_crowded_only_if_it_would_fit_alone() {
        let budget = Budget::new(&Limits {
            time: None,
            memory_bytes: Some(100),
        });
        let [first, small, large] = [(); 3].map(|()| budget.for_object());
        let mut held = first.account();
        assert_eq!(held.set_held_bytes(60), Ok(()));
        assert_eq!(small.account().set_held_bytes(60), Err(Limit::Memory));
        assert_eq!(large.account().set_held_bytes(101), Err(Limit::Memory));
        assert_eq!(
            [&first, &small, &large].map(Budget::was_crowded),
            [false, true, false]
        );
    }

    #[test]
    fn shrink_time_limit_is_capped_by_the_check_time_limit() {
        let budget = |shrink: ShrinkBudget, time| {
            let limits = Limits {
                time,
                memory_bytes: None,
            };
            Budget::new(&limits)
                .with_shrink_deadline(shrink.start())
                .for_shrinking()
        };
        let (no_time, hour) = (Duration::ZERO, Duration::from_secs(3600));
        assert!(budget(ShrinkBudget::Nothing, None).is_none());
        assert!(budget(ShrinkBudget::Time(no_time), None).unwrap().is_late());
        assert!(!budget(ShrinkBudget::Time(hour), None).unwrap().is_late());
        assert!(budget(ShrinkBudget::Time(hour), Some(no_time)).unwrap().is_late());
        assert!(budget(ShrinkBudget::Limits, Some(no_time)).unwrap().is_late());
        assert!(!budget(ShrinkBudget::Time(Duration::MAX), None).unwrap().is_late());
    }

    #[test]
    fn a_time_limit_of_zero_is_reached_at_once() {
        let budget = Budget::new(&Limits {
            time: Some(Duration::ZERO),
            memory_bytes: None,
        });
        assert_eq!(budget.account().set_held_bytes(1), Err(Limit::Time));
    }
}

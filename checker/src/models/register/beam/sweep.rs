//! The main loop: sweeps over the events, and maintains the set of possible configurations.

use super::backtrack::Backtrack;
use super::configuration::{Configuration, Context, Repeatable};
use super::pending::Pending;
use super::{Attempt, Effort, replay};
use crate::budget::Account;
use crate::models::register::op_table::{Action, OpTable};
use crate::objects::indices::indices;
use crate::search::Inconclusive;
use crate::search::trail::Trail;
use crate::{Budget, Limit};

/// The number of steps between two budget checks.
const STEPS_PER_BUDGET_CHECK: usize = 1024;
/// The number of configurations that can be compared in the time of one step.
const COMPARISONS_PER_STEP: usize = 16;
/// Maximum number of pending calls that are reported when a limit is reached.
const PENDING_MAX: usize = 20;

/// The event of a completion, and a call that took effect because the completing call needed it.
pub type Effect = (u32, u32);

pub struct Beam<'a> {
    table: &'a OpTable,
    effort: Effort,
    account: Account<'a>,
    pending: Pending<'a>,
    frontier: Vec<Configuration>,
    /// The configurations that have applied the completing call.
    passed: Vec<Configuration>,
    /// The configurations that have not yet applied the completing call.
    waiting: Vec<Configuration>,
    trail: Trail<Effect>,
    backtrack: Backtrack,
    width: usize,
    /// [`Effort::on_demand`], except near a persistent dead end.
    on_demand: bool,
    /// Whether no configuration that could have survived was pruned.
    exhaustive: bool,
    steps: usize,
}

impl<'a> Beam<'a> {
    /// The frontier before all calls.
    pub fn new(table: &'a OpTable, effort: Effort, budget: &'a Budget) -> Self {
        Beam {
            table,
            effort,
            account: budget.account(),
            pending: Pending::new(table, effort.repeatable),
            frontier: vec![Configuration::first()],
            passed: Vec::new(),
            waiting: Vec::new(),
            trail: Trail::default(),
            backtrack: Backtrack::new(effort.backtracks),
            width: effort.width,
            on_demand: effort.on_demand,
            exhaustive: !effort.on_demand,
            steps: 0,
        }
    }

    /// Runs to the end of the history or to a dead end. At a dead end, `recent` checks the calls invoked so
    /// far.
    pub fn run(mut self, mut recent: impl FnMut(u32) -> Option<Vec<u32>>) -> Attempt {
        let entries = &self.table.entries;
        let ends = ends(self.table);
        let (mut completed, mut begun) = (0, 0);
        while completed < ends.len() {
            self.width = self.backtrack.width(completed, self.effort.width);
            self.on_demand = self.effort.on_demand && !self.backtrack.tries_all_unknown(completed);
            self.backtrack
                .keep(completed, begun, &self.frontier, &mut self.trail);
            let completing = ends[completed];
            let complete = entries[completing as usize].complete;
            while let Some(entry) = entries.get(begun)
                && entry.invoke < complete
            {
                if !self.begin(begun as u32) {
                    return Attempt::TooManyPending;
                }
                begun += 1;
            }
            self.account.set_placed(completed);
            if let Err(limit) = self.finish(completing) {
                return Attempt::Unknown(Inconclusive {
                    limit,
                    placed: completed,
                    of: ends.len(),
                    event: complete,
                    width: self.frontier.len().max(self.waiting.len()),
                    open: self.pending.calls().take(PENDING_MAX).collect(),
                    course: self.account.take_profile(),
                });
            }
            completed += 1;
            if !self.frontier.is_empty() {
                continue;
            }
            if self.exhaustive {
                return Attempt::Dead {
                    begun: begun as u32,
                    exhaustive: true,
                };
            }
            // A dead end usually means that too few configurations were kept, but rarely three times in a
            // row.
            if (self.backtrack.record_dead_end(completed) > 2 || !self.effort.backtracks)
                && let Some(suspects) = recent(begun as u32)
            {
                return Attempt::Illegal(suspects);
            }
            let Some(restored) = self.backtrack.restore(completed, &mut self.trail) else {
                return Attempt::Dead {
                    begun: begun as u32,
                    exhaustive: false,
                };
            };
            self.undo(&ends, (completed, begun), (restored.completed, restored.begun));
            (completed, begun, self.frontier) = (restored.completed, restored.begun, restored.frontier);
        }
        let effects = self.trail.calls(self.frontier[0].by);
        let effects = match self.effort.repeatable {
            Repeatable::None => Some(effects),
            Repeatable::Unknown => self.pending.assign_unknown(effects),
            Repeatable::UnknownExcept(_) | Repeatable::All => None,
        };
        match effects {
            Some(effects) => Attempt::Legal(replay::order(self.table, &ends, &effects)),
            None => Attempt::LegalIfRepeated,
        }
    }

    /// Restores the pending calls to an earlier state, given as the numbers of completed and begun
    /// calls.
    fn undo(&mut self, ends: &[u32], from: (usize, usize), to: (usize, usize)) {
        let entries = &self.table.entries;
        let mut begun = from.1;
        for completed in (to.0..from.0).rev() {
            let completing = ends[completed];
            if entries[completing as usize].action != Action::Noop {
                self.pending.restore(completing);
            }
            let previous = completed
                .checked_sub(1)
                .map_or(0, |previous| entries[ends[previous] as usize].complete);
            let is_later =
                |begun: usize| begun > to.1 && (completed == to.0 || entries[begun - 1].invoke > previous);
            while is_later(begun) {
                begun -= 1;
                self.pending.undo_begin(begun as u32);
            }
        }
    }

    /// Handles an invocation. Returns `false` if there is no free slot for the call.
    fn begin(&mut self, index: u32) -> bool {
        let entry = &self.table.entries[index as usize];
        if !entry.is_required() {
            self.pending.add_unknown(index);
            return true;
        }
        if entry.action == Action::Noop {
            return true;
        }
        let Some(bit) = self.pending.add(index) else {
            return false;
        };
        for configuration in &mut self.frontier {
            let fits = match entry.action {
                Action::Read(value) => value == configuration.value,
                Action::FailedCas(value) => value != configuration.value,
                Action::Noop | Action::Write(_) | Action::Cas(..) => false,
            };
            if fits {
                configuration.done |= bit;
            }
        }
        true
    }

    /// Handles a completion: the call must have taken effect in every remaining configuration.
    fn finish(&mut self, completing: u32) -> Result<(), Limit> {
        let entry = self.table.entries[completing as usize];
        if entry.action == Action::Noop {
            return Ok(());
        }
        let bit = self.pending.bit_of(completing);
        self.passed.clear();
        self.waiting.clear();

        self.steps += self.frontier.len();
        for configuration in self.frontier.drain(..) {
            if configuration.done & bit != 0 {
                self.passed.push(configuration);
            } else {
                // A waived write of the current value takes effect and hides all other pending writes, which
                // dominates discarding it.
                if configuration.waived & bit != 0 && entry.action != Action::Write(configuration.value) {
                    self.trail.retain(configuration.by);
                    self.passed.push(configuration.clone());
                }
                self.waiting.push(configuration);
            }
        }
        let branched = !self.waiting.is_empty();
        if branched {
            self.apply_completing_call(completing, bit)?;
        }
        for configuration in &mut self.passed {
            configuration.done &= !bit;
            configuration.waived &= !bit;
        }
        self.pending.remove(completing);
        std::mem::swap(&mut self.frontier, &mut self.passed);
        if branched {
            self.prune();
        }
        if self.steps >= STEPS_PER_BUDGET_CHECK {
            self.check_budget()?;
        }
        Ok(())
    }

    /// Expands the waiting configurations until they have applied the completing call.
    fn apply_completing_call(&mut self, completing: u32, bit: u128) -> Result<(), Limit> {
        let entry = self.table.entries[completing as usize];
        let waiting_max = self.width.saturating_mul(4);
        let context = self.context();
        let mut moves = Vec::new();
        let mut from = 0;
        while from < self.waiting.len() {
            if from >= waiting_max {
                self.exhaustive = false;
                break;
            }
            let configuration = self.waiting[from].clone();
            from += 1;
            self.pending
                .moves(&configuration, &context, entry.action.expected(), &mut moves);
            if let Action::Write(value) = entry.action {
                moves.push(self.pending.apply_write(&configuration, value, completing));
            }
            self.steps += moves.len();
            self.account.add_states(moves.len());
            for (mut next, index) in moves.drain(..) {
                let has_passed = next.done & bit != 0 || index == completing;
                let others = if has_passed { &self.passed } else { &self.waiting };
                self.steps += others.len() / COMPARISONS_PER_STEP;
                if others.iter().any(|other| other.dominates(&next, &context)) {
                    continue;
                }
                next.by = self.trail.then(configuration.by, (entry.complete, index));
                if has_passed {
                    self.passed.push(next);
                } else {
                    self.waiting.push(next);
                }
            }
            if self.steps >= STEPS_PER_BUDGET_CHECK {
                self.check_budget()?;
            }
        }
        for configuration in &self.waiting {
            self.trail.release(configuration.by);
        }
        Ok(())
    }

    fn context(&self) -> Context {
        Context {
            writes: self.pending.writes,
            swaps: self.pending.swaps,
            on_demand: self.on_demand,
        }
    }

    /// Removes dominated configurations, and then the least promising ones if there are still too many.
    fn prune(&mut self) {
        let context = self.context();
        let width = self.width;
        if width == 1 {
            return self.keep_one(&context);
        }
        if self.frontier.len() > 1 {
            self.frontier
                .sort_unstable_by_key(|configuration| configuration.rank(&context));
            let mut kept = std::mem::take(&mut self.passed);
            kept.clear();
            let mut group = 0;
            for configuration in self.frontier.drain(..) {
                let is_new = |last: &Configuration| last.group(&context) != configuration.group(&context);
                if kept.last().is_some_and(is_new) {
                    group = kept.len();
                }
                self.steps += kept.len() - group;
                if kept[group..]
                    .iter()
                    .any(|other| other.dominates(&configuration, &context))
                {
                    self.trail.release(configuration.by);
                } else {
                    kept.push(configuration);
                }
            }
            std::mem::swap(&mut self.frontier, &mut kept);
            self.passed = kept;
        }
        if self.frontier.len() > width {
            self.exhaustive = false;
            let pending = &self.pending;
            let score = |configuration: &Configuration| {
                std::cmp::Reverse(configuration.score(&context, |class| pending.members_of(class)))
            };
            self.frontier.sort_by_cached_key(score);
            // Keeps the best configuration of every value first.
            let mut kept = Vec::with_capacity(width);
            let mut others = Vec::new();
            for configuration in self.frontier.drain(..) {
                let has_value = kept
                    .iter()
                    .any(|other: &Configuration| other.value == configuration.value);
                if !has_value && kept.len() < width {
                    kept.push(configuration);
                } else {
                    others.push(configuration);
                }
            }
            for configuration in others {
                if kept.len() < width {
                    kept.push(configuration);
                } else {
                    self.trail.release(configuration.by);
                }
            }
            self.frontier = kept;
        }
    }

    /// Keeps only the configuration with the best score. No other configuration dominates it.
    fn keep_one(&mut self, context: &Context) {
        let scores = self
            .frontier
            .iter()
            .map(|configuration| configuration.score(context, |class| self.pending.members_of(class)));
        let best = scores.enumerate().max_by_key(|(_, score)| *score);
        let Some((best, _)) = best else { return };
        self.exhaustive &= self.frontier.len() == 1;
        let kept = self.frontier.swap_remove(best);
        for configuration in self.frontier.drain(..) {
            self.trail.release(configuration.by);
        }
        self.frontier.push(kept);
    }

    fn check_budget(&mut self) -> Result<(), Limit> {
        self.account.add_steps(std::mem::take(&mut self.steps));
        let each = size_of::<Configuration>();
        let held = [&self.frontier, &self.passed, &self.waiting]
            .map(|configurations| configurations.len() * each * 3 / 2);
        let fixed = self.table.bytes() + self.pending.bytes() + self.trail.bytes() + self.backtrack.bytes();
        self.account.set_held_bytes(fixed + held.iter().sum::<usize>())
    }
}

/// The calls that took effect, in the order of their completions.
fn ends(table: &OpTable) -> Vec<u32> {
    let mut ends = indices(&table.entries, |entry| entry.is_required());
    ends.sort_by_cached_key(|index| table.entries[*index as usize].complete);
    ends
}

//! The pending calls, and the steps that can come next. Calls that are known to take effect occupy slots.
//! Calls with an unknown outcome are grouped into classes.

use super::configuration::{Configuration, Context, Repeatable};
use super::sweep::Effect;
use crate::models::register::op_table::{Action, OpTable};
use rustc_hash::FxHashMap;
use smallvec::SmallVec;

/// Maximum number of simultaneously pending calls with a known outcome.
const SLOTS: usize = u128::BITS as usize;

/// The pending calls. Sets of slots are bit masks.
#[derive(Debug)]
pub struct Pending<'a> {
    table: &'a OpTable,
    repeatable: Repeatable,
    calls: [u32; SLOTS],
    slots: Vec<u8>,
    occupied: u128,
    pub writes: u128,
    pub swaps: u128,
    reads: u128,
    failed: u128,
    /// The pending calls that concern each value.
    by_value: Vec<ValueCalls>,
    classes: Vec<Class>,
    class_of: FxHashMap<Action, u32>,
    /// The classes of compare-and-sets with an unknown outcome, by the value that they write.
    unknown_into: FxHashMap<u32, Vec<u32>>,
    /// The same classes, by the value that they expect.
    unknown_from: FxHashMap<u32, Vec<u32>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct ValueCalls {
    reads: u128,
    writes: u128,
    swaps: u128,
    failed: u128,
}

/// Calls of unknown outcome with the same effect.
#[derive(Debug)]
struct Class {
    action: Action,
    members: Vec<u32>,
}

type Move = (Configuration, u32);

impl<'a> Pending<'a> {
    pub fn new(table: &'a OpTable, repeatable: Repeatable) -> Pending<'a> {
        Pending {
            table,
            repeatable,
            calls: [0; SLOTS],
            slots: vec![0; table.entries.len()],
            occupied: 0,
            writes: 0,
            swaps: 0,
            reads: 0,
            failed: 0,
            by_value: vec![ValueCalls::default(); table.values as usize],
            classes: Vec::new(),
            class_of: FxHashMap::default(),
            unknown_into: FxHashMap::default(),
            unknown_from: FxHashMap::default(),
        }
    }

    /// Adds a call that is known to take effect. Returns its bit, or `None` if all slots are occupied.
    pub fn add(&mut self, index: u32) -> Option<u128> {
        let slot = self.occupied.trailing_ones();
        let bit = 1u128.checked_shl(slot)?;
        self.occupied |= bit;
        self.calls[slot as usize] = index;
        self.slots[index as usize] = slot as u8;
        self.flip(index, bit);
        Some(bit)
    }

    pub fn remove(&mut self, index: u32) {
        let bit = self.bit_of(index);
        self.occupied &= !bit;
        self.flip(index, bit);
    }

    /// Makes a completed call pending again, in its old slot.
    pub fn restore(&mut self, index: u32) {
        let bit = self.bit_of(index);
        self.occupied |= bit;
        self.calls[self.slots[index as usize] as usize] = index;
        self.flip(index, bit);
    }

    /// The effect of a call with an unknown outcome. If only the writes of one value are counted,
    /// compare-and-sets to that value count as plain writes, so that one counter suffices.
    fn unknown_action(&self, index: u32) -> Action {
        match (self.table.entries[index as usize].action, self.repeatable) {
            (Action::Cas(_, new), Repeatable::UnknownExcept(value)) if new == value => Action::Write(new),
            (action, _) => action,
        }
    }

    /// Removes the most recently invoked call.
    pub fn undo_begin(&mut self, index: u32) {
        let entry = &self.table.entries[index as usize];
        if !entry.is_required() {
            // Calls that change nothing have no class.
            if let Some(class) = self.class_of.get(&self.unknown_action(index)) {
                self.classes[*class as usize].members.pop();
            }
        } else if entry.action != Action::Noop {
            self.remove(index);
        }
    }

    fn flip(&mut self, index: u32, bit: u128) {
        let (kind, value_calls) = match self.table.entries[index as usize].action {
            Action::Read(value) => (&mut self.reads, &mut self.by_value[value as usize].reads),
            Action::Write(value) => (&mut self.writes, &mut self.by_value[value as usize].writes),
            Action::Cas(old, _) => (&mut self.swaps, &mut self.by_value[old as usize].swaps),
            Action::FailedCas(value) => (&mut self.failed, &mut self.by_value[value as usize].failed),
            Action::Noop => return,
        };
        *kind ^= bit;
        *value_calls ^= bit;
    }

    pub fn bit_of(&self, index: u32) -> u128 {
        1 << self.slots[index as usize]
    }

    pub fn add_unknown(&mut self, index: u32) {
        let action = self.unknown_action(index);
        if matches!(action, Action::Noop | Action::Read(_) | Action::FailedCas(_)) {
            return;
        }
        let next = self.classes.len() as u32;
        let class = *self.class_of.entry(action).or_insert(next);
        if class == next {
            self.classes.push(Class {
                action,
                members: Vec::new(),
            });
            if let Action::Cas(old, new) = action {
                self.unknown_into.entry(new).or_default().push(class);
                self.unknown_from.entry(old).or_default().push(class);
            }
        }
        self.classes[class as usize].members.push(index);
    }

    /// The pending calls. Calls with an unknown outcome come first.
    pub fn calls(&self) -> impl Iterator<Item = u32> {
        let unknown = self
            .classes
            .iter()
            .flat_map(|class| class.members.iter().copied());
        unknown.chain(bits(self.occupied).map(|slot| self.calls[slot]))
    }

    /// A relaxed search uses one call to represent its whole class. This replaces each use by a distinct call
    /// of the class. `None` if there are not enough.
    pub fn assign_unknown(&self, mut effects: Vec<Effect>) -> Option<Vec<Effect>> {
        let mut used = vec![0; self.classes.len()];
        for (event, index) in &mut effects {
            let entry = &self.table.entries[*index as usize];
            if !entry.is_required() {
                let class = *self.class_of.get(&entry.action)? as usize;
                *index = *self.classes[class].members.get(used[class])?;
                used[class] += 1;
                if self.table.entries[*index as usize].invoke > *event {
                    return None;
                }
            }
        }
        Some(effects)
    }

    pub fn members_of(&self, class: u32) -> usize {
        self.classes[class as usize].members.len()
    }

    pub fn bytes(&self) -> usize {
        let classes = self.classes.len() * (size_of::<Class>() + 64);
        self.slots.len() + self.by_value.len() * size_of::<ValueCalls>() + classes
    }

    fn next_of_class(&self, configuration: &Configuration, class: u32) -> Option<u32> {
        let Class { action, members } = &self.classes[class as usize];
        let used = if action
            .written()
            .is_some_and(|value| self.repeatable.counts(value))
        {
            configuration.used_of(class)
        } else {
            0
        };
        members.get(used as usize).copied()
    }

    /// Adds all steps that can come next and that a pending call needs. `wanted` is the value that
    /// the completing call expects.
    pub fn moves(
        &self,
        configuration: &Configuration,
        context: &Context,
        wanted: Option<u32>,
        moves: &mut Vec<Move>,
    ) {
        let (awaited, any_other) = self.awaited(configuration, context);
        let ready = self.by_value[configuration.value as usize].swaps & !configuration.done;
        let from_here = self.unknown_from.get(&configuration.value);
        // Writing the same value again before a compare-and-set can hide writes that nothing else
        // would hide.
        let hides = self.writes & !configuration.done & !configuration.waived != 0
            && (ready != 0 || from_here.is_some());
        for value in awaited
            .iter()
            .filter(|value| **value != configuration.value || hides)
        {
            let may_use_unknown = !context.on_demand || any_other || wanted == Some(*value);
            moves.extend(self.write_by_best(configuration, *value, may_use_unknown));
        }
        for slot in bits(ready) {
            let index = self.calls[slot];
            let action = self.table.entries[index as usize].action;
            // Among calls with the same effect, choose the call that completes first.
            let ends = |index: u32| self.table.entries[index as usize].complete;
            let sooner = |other: usize| {
                let other = self.calls[other];
                self.table.entries[other as usize].action == action && ends(other) < ends(index)
            };
            if let Action::Cas(_, new) = action
                && !bits(ready).any(sooner)
            {
                let mut next = configuration.clone();
                next.done |= 1 << slot;
                self.set_value(&mut next, new);
                moves.push((next, index));
            }
        }
        for class in from_here.into_iter().flatten() {
            if let Action::Cas(_, new) = self.classes[*class as usize].action
                && (any_other || awaited.contains(&new))
                && (!context.on_demand || any_other || wanted == Some(new))
                // A repeatable write of the same value would dominate this step.
                && !self.has_repeatable_write(configuration, new)
                && let Some(index) = self.next_of_class(configuration, *class)
            {
                let mut next = configuration.clone();
                if self.repeatable.counts(new) {
                    next.use_one(*class);
                }
                self.set_value(&mut next, new);
                moves.push((next, index));
            }
        }
    }

    /// The values that pending calls need, and whether a pending call needs any value other than the current
    /// value.
    fn awaited(&self, configuration: &Configuration, context: &Context) -> (SmallVec<u32, 16>, bool) {
        let mut awaited = SmallVec::<u32, 16>::new();
        let any_other = self.failed & !configuration.done != 0;
        for slot in bits((self.reads | self.swaps) & !configuration.done) {
            let expected = self.table.entries[self.calls[slot] as usize].action.expected();
            awaited.extend(expected.filter(|value| !awaited.contains(value)));
        }
        if any_other {
            let writes = bits(self.writes & !configuration.done).map(|slot| self.calls[slot]);
            let actions = writes.map(|index| self.table.entries[index as usize].action);
            for action in actions.chain(self.classes.iter().map(|class| class.action)) {
                if let Action::Write(value) = action
                    && !awaited.contains(&value)
                {
                    awaited.push(value);
                }
            }
        }
        let mut next = if context.on_demand { awaited.len() } else { 0 };
        while let Some(value) = awaited.get(next).copied() {
            next += 1;
            for class in self.unknown_into.get(&value).into_iter().flatten() {
                if let Action::Cas(old, _) = self.classes[*class as usize].action
                    && !awaited.contains(&old)
                    && self.next_of_class(configuration, *class).is_some()
                {
                    awaited.push(old);
                }
            }
        }
        (awaited, any_other)
    }

    /// Writes `value` using the best available call. Uses a call with an unknown outcome only if
    /// `may_use_unknown` is set.
    fn write_by_best(
        &self,
        configuration: &Configuration,
        value: u32,
        may_use_unknown: bool,
    ) -> Option<Move> {
        let writes =
            bits(self.by_value[value as usize].writes & !configuration.done).map(|slot| self.calls[slot]);
        if let Some(index) = writes.min_by_key(|index| self.table.entries[*index as usize].complete) {
            return Some(self.apply_write(configuration, value, index));
        }
        if !may_use_unknown {
            return None;
        }
        let class = *self.class_of.get(&Action::Write(value))?;
        let index = self.next_of_class(configuration, class)?;
        let mut next = configuration.clone();
        if self.repeatable.counts(value) {
            next.use_one(class);
        }
        next.waived = self.writes & !next.done;
        self.set_value(&mut next, value);
        Some((next, index))
    }

    /// Whether some write can store this value repeatedly. A write that takes effect only once does not
    /// count, because it may be needed later.
    fn has_repeatable_write(&self, configuration: &Configuration, value: u32) -> bool {
        let is_pending = || self.by_value[value as usize].writes & !configuration.done != 0;
        let is_unknown = || self.class_of.contains_key(&Action::Write(value));
        match self.repeatable {
            Repeatable::None => false,
            Repeatable::Unknown => is_unknown(),
            Repeatable::UnknownExcept(other) => value != other && is_unknown(),
            Repeatable::All => is_pending() || is_unknown(),
        }
    }

    /// Lets a pending write take effect.
    pub fn apply_write(&self, configuration: &Configuration, value: u32, index: u32) -> Move {
        let mut next = configuration.clone();
        if self.repeatable != Repeatable::All {
            next.done |= self.bit_of(index);
        }
        next.waived = self.writes & !next.done;
        self.set_value(&mut next, value);
        (next, index)
    }

    /// Changes the value of the register. Pending reads of the new value take effect, and so do failed
    /// compare-and-sets that expected a different value.
    fn set_value(&self, configuration: &mut Configuration, value: u32) {
        configuration.value = value;
        let value_calls = &self.by_value[value as usize];
        configuration.done |= value_calls.reads | self.failed & !value_calls.failed;
    }
}

fn bits(mut set: u128) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let next = (set != 0).then(|| set.trailing_zeros() as usize);
        set &= set.wrapping_sub(1);
        next
    })
}

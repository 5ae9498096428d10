//! Numbers the states, and caches the effect of each pending call on each state.

use super::slots::{Pending, SLOTS, slots_in};
use indexmap::IndexSet;
use linearizable_core::{CallOf, SequentialSpec};
use rustc_hash::FxBuildHasher;

/// With more states, the cache is rarely hit, and the general search is faster.
const STATES_MAX: usize = 8192;

/// The effects of the pending calls on one state.
pub struct Row {
    /// The value of `Pending::completed` for which the row is current.
    completed: usize,
    /// The call for which each slot was computed.
    calls: [u32; SLOTS],
    /// The slots of the calls that are legal and leave the state unchanged.
    pub keeping: u64,
    /// The slots of the calls that are legal and change the state, and the state after each.
    pub changing: u64,
    pub next: [u16; SLOTS],
}

pub struct Transitions<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: &'a [CallOf<S>],
    states: IndexSet<S::State, FxBuildHasher>,
    rows: Vec<Row>,
    /// The slots of the pending calls that are illegal in some visited state.
    pub constrained: u64,
    /// The number of times that the specification was asked, since the caller last reset it.
    pub steps: usize,
    /// Approximate memory in bytes.
    pub bytes: usize,
}

impl<'a, S: SequentialSpec + ?Sized> Transitions<'a, S> {
    /// The initial state has the number 0.
    pub fn new(spec: &'a S, calls: &'a [CallOf<S>]) -> Self {
        let mut transitions = Transitions {
            spec,
            calls,
            states: IndexSet::default(),
            rows: Vec::new(),
            constrained: 0,
            steps: 0,
            bytes: 0,
        };
        transitions.number(spec.initial());
        transitions
    }

    /// The row of a state; `None` if there are too many states.
    #[inline]
    pub fn row(&mut self, state: u16, pending: &Pending) -> Option<&Row> {
        let state = usize::from(state);
        if self.rows[state].completed != pending.completed {
            self.update(state, pending)?;
        }
        Some(&self.rows[state])
    }

    fn update(&mut self, state: usize, pending: &Pending) -> Option<()> {
        for slot in slots_in(pending.occupied) {
            let index = pending.calls[slot];
            if self.rows[state].calls[slot] == index {
                continue;
            }
            self.steps += 1;
            let call = &self.calls[index as usize];
            let next = match self
                .spec
                .step(&self.states[state], &call.input, call.output.as_ref())
            {
                Some(next) if next == self.states[state] => Some(state),
                Some(next) => Some(self.number(next)?),
                None => None,
            };
            let (row, bit) = (&mut self.rows[state], 1 << slot);
            row.calls[slot] = index;
            row.keeping &= !bit;
            row.changing &= !bit;
            match next {
                Some(next) if next == state => row.keeping |= bit,
                Some(next) => (row.changing, row.next[slot]) = (row.changing | bit, next as u16),
                None => {}
            }
        }
        let row = &mut self.rows[state];
        row.completed = pending.completed;
        self.constrained |= pending.occupied & !(row.keeping | row.changing);
        Some(())
    }

    fn number(&mut self, state: S::State) -> Option<usize> {
        let (number, is_new) = self.states.insert_full(state);
        if is_new {
            self.bytes += size_of::<Row>() + self.spec.state_bytes(&self.states[number]);
            self.rows.push(Row {
                completed: usize::MAX,
                calls: [u32::MAX; SLOTS],
                keeping: 0,
                changing: 0,
                next: [0; SLOTS],
            });
        }
        (number < STATES_MAX).then_some(number)
    }
}

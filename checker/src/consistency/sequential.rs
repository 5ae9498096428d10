//! Sequential consistency: one order explains all responses and preserves each client's order.

use super::Answer;
use super::process_order::{Access, Entry, RealTime, search};
use crate::spec::is_pure;
use crate::{Budget, Call, CallOf, SequentialSpec};
use rustc_hash::FxHashMap;

/// Memory limit of the search.
const BYTES_MAX: usize = 32 << 20;

/// Constraints on the order, in addition to legal responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OrderConstraint {
    /// Each client's operations keep their order.
    Clients,
    /// Each client's operations keep their order, and updates respect real time among themselves.
    ClientsAndUpdates,
}

/// Searches for a legal order that satisfies `constraint`. `processes` holds the process of each call. The
/// calls must be in invocation order.
pub fn sequential<S: SequentialSpec + ?Sized>(
    spec: &S,
    calls: &[CallOf<S>],
    processes: &[u32],
    constraint: OrderConstraint,
    budget: &Budget,
) -> Answer {
    let mut inputs: FxHashMap<&S::Input, u32> = FxHashMap::default();
    let entries = (0u32..)
        .zip(calls)
        .zip(processes)
        .map(|((index, call), process)| Entry {
            call: Call {
                input: *inputs.entry(&call.input).or_insert(index),
                output: call.output.as_ref().map(|_| index),
                invoke: call.invoke,
                complete: call.complete,
                number: call.number,
            },
            key: 0,
            process: Some(*process),
            is_read: is_pure(spec, call),
            access: Access::default(),
        });
    let entries: Vec<Entry> = entries
        .filter(|it| it.call.is_required() || !it.is_read)
        .collect();
    let real_time = match constraint {
        OrderConstraint::Clients => RealTime::Ignored,
        OrderConstraint::ClientsAndUpdates => RealTime::AmongUpdates,
    };
    let indexed = Indexed { spec, calls };
    match search(
        &|_| &indexed,
        &entries,
        real_time,
        &budget.at_most_bytes(BYTES_MAX),
    ) {
        Ok(_) => Answer::Holds,
        Err(failure) if failure.limit.is_none() => Answer::Broken,
        Err(_) => Answer::Unknown,
    }
}

/// A specification whose inputs and outputs are the indices of calls that have them.
struct Indexed<'a, S: SequentialSpec + ?Sized> {
    spec: &'a S,
    calls: &'a [CallOf<S>],
}

impl<S: SequentialSpec + ?Sized> SequentialSpec for Indexed<'_, S> {
    type Input = u32;
    type Output = u32;
    type State = S::State;

    fn initial(&self) -> S::State {
        self.spec.initial()
    }

    fn step(&self, state: &S::State, input: &u32, output: Option<&u32>) -> Option<S::State> {
        let output = output.and_then(|index| self.calls[*index as usize].output.as_ref());
        self.spec.step(state, &self.calls[*input as usize].input, output)
    }

    fn state_bytes(&self, state: &S::State) -> usize {
        self.spec.state_bytes(state)
    }
}

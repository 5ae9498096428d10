//! The built-in objects, and their shared types.
//!
//! Each object is a [`SequentialSpec`](linearizable_core::SequentialSpec) with a type for each operation.
//! Negative responses are checked too: a removal from a queue that is not empty must return an element.

mod by_key;
mod collection;
mod counter;
mod map;
mod mutex;
mod register;
mod set;

pub use collection::{Dequeue, Enqueue, Pop, Push, Queue, Stack, Transfer};
pub use counter::{Add, Count, Counter, FetchAdd};
pub use map::{At, Keyed, Map};
pub use mutex::{Lock, Locking, Mutex, TryLock, Unlock};
pub use register::{Access, CompareAndSwap, Read, Register, Swap, Write};
pub use set::{Contains, Insert, Membership, Remove, Set};

use linearizable_core::Call;
use std::collections::HashSet;
use std::fmt::{self, Debug};
use std::hash::Hash;

/// A value that an object can hold. Implemented for every type with these traits.
pub trait Value: Clone + Debug + Eq + Hash + Send + Sync {}

impl<T: Clone + Debug + Eq + Hash + Send + Sync> Value for T {}

/// Response of a built-in object.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Response<T> {
    /// No value, as returned by a write.
    Done,
    /// Whether an operation succeeded, or an element exists.
    Flag(bool),
    /// The value of a register or counter.
    Value(T),
    /// An element, or `None` if the collection is empty.
    Element(Option<T>),
}

/// Formats the value as the tested code returned it.
impl<T: Debug> Debug for Response<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Response::Done => ().fmt(f),
            Response::Flag(flag) => flag.fmt(f),
            Response::Value(value) => value.fmt(f),
            Response::Element(element) => element.fmt(f),
        }
    }
}

/// The state after an operation that `apply` executes; `None` if it does not return `output`.
fn step<T: Clone, R: PartialEq>(state: &T, output: Option<&R>, apply: impl FnOnce(&mut T) -> R) -> Option<T> {
    let mut state = state.clone();
    let response = apply(&mut state);
    output.is_none_or(|output| *output == response).then_some(state)
}

/// Indices of the calls in `others` that must stay when a history is reduced to `core`: calls on an element
/// of `core`, and calls whose response is unknown.
fn dependent<I, O, E: Eq + Hash>(
    core: &[&Call<I, O>],
    others: &[&Call<I, O>],
    element: impl Fn(&Call<I, O>) -> Option<&E>,
) -> Vec<usize> {
    let elements: HashSet<&E> = core.iter().filter_map(|call| element(call)).collect();
    let has_to_stay =
        |call: &Call<I, O>| call.output.is_none() || element(call).is_some_and(|one| elements.contains(one));
    (0..others.len())
        .filter(|index| has_to_stay(others[*index]))
        .collect()
}

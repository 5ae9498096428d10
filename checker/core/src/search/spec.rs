//! The sequential specification of an object, against which its histories are checked.
//!
//! The trait is part of [`crate::search`]: the general search calls the trait, and is the default of
//! [`SequentialSpec::search`].

use super::SearchResult;
use crate::{Budget, Call, Explanation};
use std::fmt::Debug;
use std::hash::Hash;

/// A [`Call`] with the input and output types of a specification.
pub type CallOf<O> = Call<<O as SequentialSpec>::Input, <O as SequentialSpec>::Output>;

/// An object that executes one operation at a time.
///
/// The [crate's front page](crate) has an example.
pub trait SequentialSpec: Sync {
    /// Operation with its arguments.
    type Input: Clone + Debug + Eq + Hash + Send + Sync;
    /// Response of an operation.
    type Output: Clone + Debug + PartialEq + Send + Sync;
    /// State of the object.
    type State: Clone + Debug + Eq + Hash + Send + Sync;

    /// State before the first operation.
    fn initial(&self) -> Self::State;

    /// State after `input` is executed in `state`; `None` if the object cannot return `output` in that state.
    ///
    /// `output` is `None` if the response is unknown. Such an operation is legal in every state in which it
    /// can be executed at all. If an object chooses between responses with different effects, this method
    /// cannot model an unknown response.
    fn step(
        &self,
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State>;

    /// Like [`SequentialSpec::step`], but consumes the old state. Implement it for large states, to
    /// update them in place.
    fn advance(
        &self,
        state: Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State> {
        self.step(&state, input, output)
    }

    /// Whether an operation with this response leaves every state unchanged, like a read or a
    /// failed compare-and-set. The search linearizes such operations as soon as they are legal.
    fn is_pure(&self, _input: &Self::Input, _output: Option<&Self::Output>) -> bool {
        false
    }

    /// Whether an operation with this response only reads the object. Override this if a read can be
    /// impure, for example because it reveals an unknown initial value.
    fn is_read(&self, input: &Self::Input, output: Option<&Self::Output>) -> bool {
        self.is_pure(input, output)
    }

    /// Response of the object in `state`, for explanations.
    fn answer(&self, _state: &Self::State, _input: &Self::Input) -> Option<Self::Output> {
        None
    }

    /// Size of a state in bytes, heap included. Counts towards [`crate::Limits::memory_bytes`].
    fn state_bytes(&self, _state: &Self::State) -> usize {
        size_of::<Self::State>()
    }

    /// Searches for a legal order of the calls, which are given in invocation order. Override this if the
    /// object has a faster algorithm than the general search.
    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        super::search(self, calls, budget)
    }

    /// Indices of the calls in `others` that must stay when a history is reduced to `core`; by default all.
    ///
    /// The remaining calls are removed, not relaxed, so a legal history must stay legal without them. A
    /// queue, for example, can remove all calls of one element together.
    fn project(&self, _core: &[&CallOf<Self>], others: &[&CallOf<Self>]) -> Vec<usize> {
        (0..others.len()).collect()
    }

    /// Indices of the updates in `free` that can affect whether `core` has a legal order; by default all.
    /// Each update in `free` may take effect at any time or never.
    ///
    /// Removing the other updates must not change the result, even if more calls of the core are relaxed
    /// later.
    fn relevant(&self, _core: &[&CallOf<Self>], free: &[&CallOf<Self>]) -> Vec<usize> {
        (0..free.len()).collect()
    }

    /// The updates to combine with every order of `core`: by default the relevant updates in `free`.
    ///
    /// An object may return other updates that lead to the same responses in the core, such as a single
    /// update in place of a thousand appends between two relevant appends.
    fn around(&self, core: &[&CallOf<Self>], free: Vec<CallOf<Self>>) -> Vec<CallOf<Self>> {
        let views: Vec<&CallOf<Self>> = free.iter().collect();
        let relevant = self.relevant(core, &views);
        relevant.into_iter().map(|index| free[index].clone()).collect()
    }

    /// Short text for an operation: `write(4)`.
    fn show_input(&self, input: &Self::Input) -> String {
        format!("{input:?}")
    }

    /// Short text for a response. It follows the word "returned".
    fn show_output(&self, output: &Self::Output) -> String {
        format!("{output:?}")
    }

    /// Short text for a response that is shown next to `other`, such as the expected response. Defaults to
    /// `show_output`. Override this if long responses are truncated, to show the part where the two differ.
    fn show_output_beside(&self, output: &Self::Output, _other: &Self::Output) -> String {
        self.show_output(output)
    }

    /// Short text for a state, shown after each step of an order. `None` omits the state.
    fn show_state(&self, _state: &Self::State) -> Option<String> {
        None
    }

    /// Names the kind of violation that a counterexample shows. `name` is the object's name, such
    /// as `x` or `The lock`.
    fn tell(&self, name: &str, core: &[&CallOf<Self>]) -> Explanation {
        Explanation::general(name, core.len())
    }

    /// Reason other than real time why `must_be_first` comes before `then`; both are indices of
    /// `core`. The clause follows "B must come before A: ".
    fn why(&self, core: &[&CallOf<Self>], must_be_first: usize, then: usize) -> Option<String> {
        let _ = (core, must_be_first, then);
        None
    }
}

/// The state after a call; `None` if the call cannot return its response in `state`.
#[inline]
pub(crate) fn after<S: SequentialSpec + ?Sized>(
    spec: &S,
    state: &S::State,
    call: &CallOf<S>,
) -> Option<S::State> {
    spec.step(state, &call.input, call.output.as_ref())
}

/// Whether a call certainly left the state unchanged.
pub fn is_pure<S: SequentialSpec + ?Sized>(spec: &S, call: &Call<S::Input, S::Output>) -> bool {
    spec.is_pure(&call.input, call.output.as_ref())
}

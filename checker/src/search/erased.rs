//! Type-erased specifications, for code that runs only if a history is illegal.
//!
//! Generic code is monomorphized for every object. The search needs that for speed. Shrinking, explanations
//! and weaker consistency models do not, and would dominate the build time of this crate. They use
//! [`ErasedSpec`], which replaces inputs and outputs by numbers.

use crate::{Budget, Call, CallOf, Explanation, SearchResult, SequentialSpec};
use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;
use std::any::Any;
use std::borrow::Cow;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A call with an interned input and output. Equal values have equal numbers.
pub(crate) type ErasedCall = Call<u32, u32>;

/// A specification and its calls, both type-erased.
pub(crate) struct ErasedCalls<'a> {
    spec: Box<dyn SequentialSpec<Input = u32, Output = u32, State = ErasedState> + Send + 'a>,
    calls: Vec<ErasedCall>,
}

impl<'a> ErasedCalls<'a> {
    pub fn new<S: SequentialSpec<Output: Eq + Hash, State: 'static>>(
        spec: &'a S,
        calls: &[CallOf<S>],
    ) -> Self {
        let mut values = SpecValues {
            spec,
            inputs: Interner::with_capacity(calls.len()),
            outputs: Interner::with_capacity(calls.len()),
        };
        let calls = calls.iter().map(|call| {
            let output = call.output.as_ref().map(|output| values.outputs.intern(output));
            retyped(call, values.inputs.intern(&call.input), output)
        });
        ErasedCalls {
            calls: calls.collect(),
            spec: Box::new(values),
        }
    }

    pub fn spec(&self) -> &ErasedSpec<'_> {
        &*self.spec
    }

    pub fn calls(&self) -> &[ErasedCall] {
        &self.calls
    }
}

pub(crate) type ErasedSpec<'a> = dyn SequentialSpec<Input = u32, Output = u32, State = ErasedState> + 'a;

#[derive(Clone)]
pub(crate) struct ErasedState(Arc<dyn AnyState>);

struct SpecValues<'a, S: SequentialSpec> {
    spec: &'a S,
    inputs: Interner<S::Input>,
    outputs: Interner<S::Output>,
}

impl<S: SequentialSpec<Output: Eq + Hash, State: 'static>> SpecValues<'_, S> {
    fn call(&self, call: &ErasedCall) -> CallOf<S> {
        let output = call.output.map(|output| self.outputs.get(output).into_owned());
        retyped(call, self.inputs.get(call.input).into_owned(), output)
    }

    fn calls<'c>(&self, calls: impl IntoIterator<Item = &'c ErasedCall>) -> Vec<CallOf<S>> {
        calls.into_iter().map(|call| self.call(call)).collect()
    }
}

/// The same call with another input and output.
pub(crate) fn retyped<I, O, J, P>(call: &Call<I, O>, input: J, output: Option<P>) -> Call<J, P> {
    Call {
        input,
        output,
        invoke: call.invoke,
        complete: call.complete,
        number: call.number,
    }
}

fn views<T>(calls: &[T]) -> Vec<&T> {
    calls.iter().collect()
}

impl<S: SequentialSpec<Output: Eq + Hash, State: 'static>> SequentialSpec for SpecValues<'_, S> {
    type Input = u32;
    type Output = u32;
    type State = ErasedState;

    fn initial(&self) -> ErasedState {
        ErasedState::new(self.spec.initial())
    }

    fn step(&self, state: &ErasedState, input: &u32, output: Option<&u32>) -> Option<ErasedState> {
        let output = output.map(|output| self.outputs.get(*output));
        let next = self
            .spec
            .step(state.downcast(), &self.inputs.get(*input), output.as_deref());
        next.map(ErasedState::new)
    }

    fn is_pure(&self, input: &u32, output: Option<&u32>) -> bool {
        let output = output.map(|output| self.outputs.get(*output));
        self.spec.is_pure(&self.inputs.get(*input), output.as_deref())
    }

    fn is_read(&self, input: &u32, output: Option<&u32>) -> bool {
        let output = output.map(|output| self.outputs.get(*output));
        self.spec.is_read(&self.inputs.get(*input), output.as_deref())
    }

    fn answer(&self, state: &ErasedState, input: &u32) -> Option<u32> {
        let answer = self.spec.answer(state.downcast(), &self.inputs.get(*input))?;
        Some(self.outputs.number(answer))
    }

    fn state_bytes(&self, state: &ErasedState) -> usize {
        size_of::<ErasedState>() + self.spec.state_bytes(state.downcast())
    }

    fn search(&self, calls: &[ErasedCall], budget: &Budget) -> SearchResult {
        self.spec.search(&self.calls(calls), budget)
    }

    fn project(&self, core: &[&ErasedCall], others: &[&ErasedCall]) -> Vec<usize> {
        let [core, others] = [core, others].map(|calls| self.calls(calls.iter().copied()));
        self.spec.project(&views(&core), &views(&others))
    }

    fn relevant(&self, core: &[&ErasedCall], free: &[&ErasedCall]) -> Vec<usize> {
        let [core, free] = [core, free].map(|calls| self.calls(calls.iter().copied()));
        self.spec.relevant(&views(&core), &views(&free))
    }

    fn around(&self, core: &[&ErasedCall], free: Vec<ErasedCall>) -> Vec<ErasedCall> {
        let core = self.calls(core.iter().copied());
        let around = self.spec.around(&views(&core), self.calls(&free));
        let numbered = around.iter().map(|call| {
            let output = call.output.clone().map(|output| self.outputs.number(output));
            retyped(call, self.inputs.number(call.input.clone()), output)
        });
        numbered.collect()
    }

    fn show_input(&self, input: &u32) -> String {
        self.spec.show_input(&self.inputs.get(*input))
    }

    fn show_output(&self, output: &u32) -> String {
        self.spec.show_output(&self.outputs.get(*output))
    }

    fn show_output_beside(&self, output: &u32, other: &u32) -> String {
        let [output, other] = [output, other].map(|number| self.outputs.get(*number));
        self.spec.show_output_beside(&output, &other)
    }

    fn show_state(&self, state: &ErasedState) -> Option<String> {
        self.spec.show_state(state.downcast())
    }

    fn tell(&self, name: &str, core: &[&ErasedCall]) -> Explanation {
        self.spec.tell(name, &views(&self.calls(core.iter().copied())))
    }

    fn why(&self, core: &[&ErasedCall], must_be_first: usize, then: usize) -> Option<String> {
        let core = self.calls(core.iter().copied());
        self.spec.why(&views(&core), must_be_first, then)
    }
}

struct Interner<T> {
    /// Values of the calls. They are read without a lock.
    from_calls: IndexSet<T, FxBuildHasher>,
    /// Values that the specification created for explanations.
    extra: Mutex<IndexSet<T, FxBuildHasher>>,
}

impl<T: Clone + Eq + Hash> Interner<T> {
    fn with_capacity(count: usize) -> Self {
        Interner {
            from_calls: IndexSet::with_capacity_and_hasher(count, FxBuildHasher),
            extra: Mutex::default(),
        }
    }

    fn intern(&mut self, value: &T) -> u32 {
        self.from_calls.insert_full(value.clone()).0 as u32
    }

    fn number(&self, value: T) -> u32 {
        let index = match self.from_calls.get_index_of(&value) {
            Some(index) => index,
            None => self.from_calls.len() + self.extra().insert_full(value).0,
        };
        index as u32
    }

    fn get(&self, number: u32) -> Cow<'_, T> {
        let index = number as usize;
        match self.from_calls.get_index(index) {
            Some(value) => Cow::Borrowed(value),
            None => Cow::Owned(self.extra()[index - self.from_calls.len()].clone()),
        }
    }

    fn extra(&self) -> MutexGuard<'_, IndexSet<T, FxBuildHasher>> {
        // A panic cannot leave the set half changed.
        self.extra.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

trait AnyState: Any + Debug + Send + Sync {
    fn equals(&self, other: &dyn Any) -> bool;
    fn hash_into(&self, hasher: &mut dyn Hasher);
}

impl<T: Any + Debug + Eq + Hash + Send + Sync> AnyState for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref::<T>() == Some(self)
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

impl ErasedState {
    fn new<T: Any + Debug + Eq + Hash + Send + Sync>(state: T) -> ErasedState {
        ErasedState(Arc::new(state))
    }

    fn downcast<T: Any>(&self) -> &T {
        let state: &dyn Any = &*self.0;
        state
            .downcast_ref()
            .unwrap_or_else(|| unreachable!("a specification is given only its own states"))
    }
}

impl PartialEq for ErasedState {
    fn eq(&self, other: &ErasedState) -> bool {
        let other_state: &dyn Any = &*other.0;
        Arc::ptr_eq(&self.0, &other.0) || self.0.equals(other_state)
    }
}

impl Eq for ErasedState {}

impl Hash for ErasedState {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash_into(state);
    }
}

impl Debug for ErasedState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proof::shrink::shrink;
    use crate::tests::register::BYTE_REGISTER;
    use crate::{Calls, Limits};

    /// Writes of 1 and 2, and then a read that returns 1.
    fn stale() -> Calls<Option<u8>, u8> {
        let mut calls = Calls::new();
        for value in [1, 2] {
            let write = calls.invoke(Some(value));
            calls.ok(write, 0);
        }
        let read = calls.invoke(None);
        calls.ok(read, 1);
        calls
    }

    #[test]
    fn erasure_changes_only_the_types() {
        let calls = stale();
        let calls = calls.as_slice();
        let budget = Budget::new(&Limits::default());
        let typed = shrink(&BYTE_REGISTER, calls, &[0, 1, 2], &budget);
        let erased = ErasedCalls::new(&BYTE_REGISTER, calls);
        let (spec, numbered) = (erased.spec(), erased.calls());
        assert_eq!(shrink(spec, numbered, &[0, 1, 2], &budget), typed);
        let (mut state, mut expected) = (spec.initial(), BYTE_REGISTER.initial());
        for (call, numbered) in calls.iter().zip(numbered).take(2) {
            state = spec
                .step(&state, &numbered.input, numbered.output.as_ref())
                .unwrap();
            expected = BYTE_REGISTER
                .step(&expected, &call.input, call.output.as_ref())
                .unwrap();
            assert_eq!(state, ErasedState::new(expected));
            assert_eq!(
                spec.show_input(&numbered.input),
                BYTE_REGISTER.show_input(&call.input)
            );
        }
        assert_ne!(state, spec.initial());
        assert_eq!(
            spec.step(&state, &numbered[2].input, numbered[2].output.as_ref()),
            None
        );
    }

    #[test]
    fn values_outside_the_calls_are_interned_separately() {
        let mut values = Interner::with_capacity(2);
        assert_eq!(
            (values.intern(&"a"), values.intern(&"b"), values.intern(&"a")),
            (0, 1, 0)
        );
        assert_eq!(
            (values.number("b"), values.number("c"), values.number("c")),
            (1, 2, 2)
        );
        assert_eq!((*values.get(1), *values.get(2)), ("b", "c"));
    }
}

//! A set.

use super::by_key::search_by_key;
use super::{Response, Value, dependent, step};
use crate::operation::{BuiltIn, Operation};
use linearizable_core::{Budget, CallOf, SearchResult, SequentialSpec};
use std::collections::BTreeSet;
use std::marker::PhantomData;

/// A set, initially empty. Operations: [`Insert`], [`Remove`], [`Contains`].
#[derive(Clone, Copy, Debug)]
pub struct Set<T>(PhantomData<T>);

/// Adds an element to a [`Set`]; returns whether it is new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Insert<T>(pub T);

/// Removes an element from a [`Set`]; returns whether it was there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Remove<T>(pub T);

/// Returns whether a [`Set`] has an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contains<T>(pub T);

/// The kind of operation on a set element.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Membership {
    /// See [`Insert`].
    Insert,
    /// See [`Remove`].
    Remove,
    /// See [`Contains`].
    Contains,
}

impl<T> Default for Set<T> {
    fn default() -> Self {
        Set(PhantomData)
    }
}

impl<T: Value + Ord> SequentialSpec for Set<T> {
    type Input = (Membership, T);
    type Output = Response<T>;
    type State = BTreeSet<T>;

    fn initial(&self) -> BTreeSet<T> {
        BTreeSet::new()
    }

    fn step(
        &self,
        set: &BTreeSet<T>,
        input: &(Membership, T),
        output: Option<&Response<T>>,
    ) -> Option<BTreeSet<T>> {
        step(set, output, |set| execute(set, input))
    }

    fn is_pure(&self, (operation, _): &(Membership, T), output: Option<&Response<T>>) -> bool {
        *operation == Membership::Contains || matches!(output, Some(Response::Flag(false)))
    }

    fn answer(&self, set: &BTreeSet<T>, input: &(Membership, T)) -> Option<Response<T>> {
        Some(execute(&mut set.clone(), input))
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        search_by_key(self, calls, budget, |(_, element)| element)
    }

    fn project(&self, core: &[&CallOf<Self>], others: &[&CallOf<Self>]) -> Vec<usize> {
        dependent(core, others, |call| Some(&call.input.1))
    }

    fn show_input(&self, (operation, element): &(Membership, T)) -> String {
        let name = match operation {
            Membership::Insert => "insert",
            Membership::Remove => "remove",
            Membership::Contains => "contains",
        };
        format!("{name}({element:?})")
    }
}

fn execute<T: Value + Ord>(set: &mut BTreeSet<T>, (operation, element): &(Membership, T)) -> Response<T> {
    Response::Flag(match operation {
        Membership::Insert => set.insert(element.clone()),
        Membership::Remove => set.remove(element),
        Membership::Contains => set.contains(element),
    })
}

impl<T: Value + Ord> Operation<Set<T>, BuiltIn> for Insert<T> {
    type Returned = bool;

    fn input(self) -> (Membership, T) {
        (Membership::Insert, self.0)
    }

    fn output(returned: &bool) -> Response<T> {
        Response::Flag(*returned)
    }
}

impl<T: Value + Ord> Operation<Set<T>, BuiltIn> for Remove<T> {
    type Returned = bool;

    fn input(self) -> (Membership, T) {
        (Membership::Remove, self.0)
    }

    fn output(returned: &bool) -> Response<T> {
        Response::Flag(*returned)
    }
}

impl<T: Value + Ord> Operation<Set<T>, BuiltIn> for Contains<T> {
    type Returned = bool;

    fn input(self) -> (Membership, T) {
        (Membership::Contains, self.0)
    }

    fn output(returned: &bool) -> Response<T> {
        Response::Flag(*returned)
    }
}

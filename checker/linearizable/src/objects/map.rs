//! A map of independent objects.

use super::by_key::search_by_key;
use super::{Value, dependent};
use crate::operation::Operation;
use linearizable_core::{Budget, CallOf, SearchResult, SequentialSpec};
use std::collections::BTreeMap;
use std::marker::PhantomData;

/// A map with one object for each key, all with the same initial state. Operation: [`At`].
///
/// For a map whose keys may be missing, use registers of options: `Map::new(Register::new(None))`. Record
/// `insert` and `remove`, which return the old value, as a [`Swap`](crate::Swap).
#[derive(Clone, Copy, Debug)]
pub struct Map<K, S> {
    object: S,
    keys: PhantomData<K>,
}

impl<K, S> Map<K, S> {
    /// Creates a map with `object` as the specification of each key.
    pub fn new(object: S) -> Map<K, S> {
        Map {
            object,
            keys: PhantomData,
        }
    }
}

/// An operation on the object of a key in a [`Map`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct At<K, P>(pub K, pub P);

/// Marker type for the operations of a map. `Kind` is the marker of the inner object's operations.
#[derive(Debug)]
pub struct Keyed<Kind>(PhantomData<Kind>);

impl<K: Value + Ord, S: SequentialSpec> SequentialSpec for Map<K, S> {
    type Input = (K, S::Input);
    type Output = S::Output;
    type State = BTreeMap<K, S::State>;

    fn initial(&self) -> BTreeMap<K, S::State> {
        BTreeMap::new()
    }

    fn step(
        &self,
        map: &BTreeMap<K, S::State>,
        (key, input): &(K, S::Input),
        output: Option<&S::Output>,
    ) -> Option<BTreeMap<K, S::State>> {
        let before = self.state(map, key);
        let after = self.object.step(&before, input, output)?;
        let mut map = map.clone();
        if after != before {
            map.insert(key.clone(), after);
        }
        Some(map)
    }

    fn is_pure(&self, (_, input): &(K, S::Input), output: Option<&S::Output>) -> bool {
        self.object.is_pure(input, output)
    }

    fn answer(&self, map: &BTreeMap<K, S::State>, (key, input): &(K, S::Input)) -> Option<S::Output> {
        self.object.answer(&self.state(map, key), input)
    }

    fn search(&self, calls: &[CallOf<Self>], budget: &Budget) -> SearchResult {
        search_by_key(self, calls, budget, |(key, _)| key)
    }

    fn project(&self, core: &[&CallOf<Self>], others: &[&CallOf<Self>]) -> Vec<usize> {
        dependent(core, others, |call| Some(&call.input.0))
    }

    fn show_input(&self, (key, input): &(K, S::Input)) -> String {
        format!("{key:?}: {}", self.object.show_input(input))
    }

    fn show_output(&self, output: &S::Output) -> String {
        self.object.show_output(output)
    }

    fn show_state(&self, map: &BTreeMap<K, S::State>) -> Option<String> {
        let objects = map.iter().map(|(key, state)| {
            let shown = self.object.show_state(state);
            format!("{key:?}: {}", shown.unwrap_or_else(|| format!("{state:?}")))
        });
        Some(format!("{{{}}}", objects.collect::<Vec<_>>().join(", ")))
    }
}

impl<K: Ord, S: SequentialSpec> Map<K, S> {
    fn state(&self, map: &BTreeMap<K, S::State>, key: &K) -> S::State {
        map.get(key).cloned().unwrap_or_else(|| self.object.initial())
    }
}

impl<K, S, P, Kind> Operation<Map<K, S>, Keyed<Kind>> for At<K, P>
where
    K: Value + Ord,
    S: SequentialSpec,
    P: Operation<S, Kind>,
{
    type Returned = P::Returned;

    fn input(self) -> (K, S::Input) {
        (self.0, self.1.input())
    }

    fn output(returned: &P::Returned) -> S::Output {
        P::output(returned)
    }
}

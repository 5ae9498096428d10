//! Searches for objects that consist of independent parts, such as the keys of a map.
//!
//! Such an object is linearizable if and only if each part is (locality: Herlihy and Wing, 1990).

use linearizable_core::search::search;
use linearizable_core::{Budget, CallOf, Inconclusive, SearchResult, SequentialSpec};
use std::collections::HashMap;
use std::hash::Hash;

/// Searches the calls of each key separately, and merges the orders.
pub(super) fn search_by_key<S: SequentialSpec, K: Eq + Hash>(
    spec: &S,
    calls: &[CallOf<S>],
    budget: &Budget,
    key: impl Fn(&S::Input) -> &K,
) -> SearchResult {
    let mut undecided = None;
    let mut order: Vec<(u32, u32)> = Vec::new();
    for indices in group(calls, |call| key(&call.input)) {
        let own: Vec<CallOf<S>> = indices
            .iter()
            .map(|index| calls[*index as usize].clone())
            .collect();
        let original =
            |own: Vec<u32>| -> Vec<u32> { own.into_iter().map(|index| indices[index as usize]).collect() };
        match search(spec, &own, budget) {
            SearchResult::Legal { order: own_order } => {
                // A call can take effect as soon as it and all its predecessors in the order have been
                // invoked. Sorting by this moment gives a merged order that respects real time.
                let mut moment = 0;
                for index in own_order {
                    moment = own[index as usize].invoke.max(moment);
                    order.push((moment, indices[index as usize]));
                }
            }
            SearchResult::Illegal { suspects } => {
                return SearchResult::Illegal {
                    suspects: original(suspects),
                };
            }
            SearchResult::Unknown(search) => {
                undecided = Some(Inconclusive {
                    open: original(search.open),
                    ..search
                });
            }
        }
    }
    order.sort_by_key(|(moment, _)| *moment);
    match undecided {
        Some(search) => SearchResult::Unknown(search),
        None => SearchResult::Legal {
            order: order.into_iter().map(|(_, index)| index).collect(),
        },
    }
}

/// Groups the indices of the calls by key, in order of first appearance.
fn group<'a, C, K: Eq + Hash + 'a>(calls: &'a [C], key: impl Fn(&'a C) -> &'a K) -> Vec<Vec<u32>> {
    let mut groups: Vec<Vec<u32>> = Vec::new();
    let mut group_of: HashMap<&K, usize> = HashMap::new();
    for (index, call) in (0u32..).zip(calls) {
        let group = *group_of.entry(key(call)).or_insert(groups.len());
        if group == groups.len() {
            groups.push(Vec::new());
        }
        groups[group].push(index);
    }
    groups
}

#[cfg(test)]
mod tests {
    use crate::objects::{Access, Map, Register, Response};
    use linearizable_core::{Budget, Calls, Limits, SearchResult, SequentialSpec};

    #[test]
    fn the_merged_order_respects_real_time_between_keys() {
        let mut calls = Calls::new();
        let slow_write = calls.invoke(('a', Access::Write(1)));
        let other_write = calls.invoke(('b', Access::Write(2)));
        calls.ok(other_write, Response::Done);
        let read = calls.invoke(('a', Access::Read));
        calls.ok(read, Response::Value(0));
        calls.ok(slow_write, Response::Done);
        let map = Map::new(Register::new(0));
        let result = map.search(calls.as_slice(), &Budget::new(&Limits::default()));
        // The read came before the slow write, and after the write to the other key.
        assert_eq!(result, SearchResult::Legal { order: vec![1, 2, 0] });
    }
}

//! Selects, sorts and counts calls. Searches and specifications name calls by their indices.

use crate::search::calls::select;
use crate::search::slots::{self, Broken, Entry, Line, Role};
use crate::{Call, SearchResult};
use rustc_hash::FxHashMap;
use std::hash::Hash;

/// The indices of the items that fit, ascending.
pub(crate) fn indices<T>(items: &[T], mut fits: impl FnMut(&T) -> bool) -> Vec<u32> {
    let fitting = items.iter().zip(0u32..).filter(|(item, _)| fits(item));
    fitting.map(|(_, index)| index).collect()
}

/// Like [`indices`], in the types of [`SequentialSpec::relevant`](crate::SequentialSpec::relevant).
pub(crate) fn positions<'a, T>(calls: &[&'a T], mut fits: impl FnMut(&'a T) -> bool) -> Vec<usize> {
    (0..calls.len()).filter(|index| fits(calls[*index])).collect()
}

/// The positions of the first calls of each kind. `kind` returns the kind of a call and how many calls of
/// that kind to keep, or `None` to drop the call.
pub(crate) fn first_of_each_kind<'a, T, K: Eq + Hash>(
    calls: &[&'a T],
    kind: impl Fn(&'a T) -> Option<(K, usize)>,
) -> Vec<usize> {
    let mut counts: FxHashMap<K, usize> = FxHashMap::default();
    positions(calls, |call| {
        kind(call).is_some_and(|(kind, count_max)| {
            let count = counts.entry(kind).or_default();
            *count += 1;
            *count <= count_max
        })
    })
}

/// The indices of all items in the order of their keys.
pub(crate) fn sorted_indices<T, K: Ord>(items: &[T], key: impl Fn(&T) -> K) -> Vec<u32> {
    let mut indices: Vec<u32> = (0..items.len() as u32).collect();
    indices.sort_by_key(|index| key(&items[*index as usize]));
    indices
}

/// How often each item occurs.
pub(crate) fn counts<K: Eq + Hash>(items: impl Iterator<Item = K>) -> FxHashMap<K, usize> {
    let mut counts = FxHashMap::default();
    for item in items {
        *counts.entry(item).or_default() += 1;
    }
    counts
}

/// Translates the result of a search on the calls at `indices` into indices of all calls.
pub(crate) fn among_all(mut result: SearchResult, indices: &[u32]) -> SearchResult {
    let calls = match &mut result {
        SearchResult::Legal { order } => order,
        SearchResult::Illegal { suspects } => suspects,
        SearchResult::Unknown(progress) => &mut progress.open,
    };
    *calls = select(indices, calls);
    result
}

/// Runs [`slots::scan`] on the calls that have a role. The result holds indices of all calls.
pub(crate) fn scan_line<I, O>(
    calls: &[Call<I, O>],
    roles: impl IntoIterator<Item = Option<Role>>,
    line: Line<'_>,
) -> Result<Vec<u32>, Broken> {
    let entries = calls
        .iter()
        .zip(roles)
        .zip(0u32..)
        .filter_map(|((call, role), index)| {
            let (role, invoke, complete) = (role?, call.invoke, call.complete);
            Some((
                Entry {
                    role,
                    invoke,
                    complete,
                },
                index,
            ))
        });
    let (entries, indices): (Vec<Entry>, Vec<u32>) = entries.unzip();
    let order = slots::scan(&entries, line).map_err(|broken| Broken {
        call: indices[broken.call as usize],
        by: broken.by.map(|by| indices[by as usize]),
        ..broken
    })?;
    Ok(select(&indices, &order))
}

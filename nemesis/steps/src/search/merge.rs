//! Combines what rounds on several clusters have learned. Each such round works on a copy of the search.

use std::collections::BTreeMap;

/// Knowledge that can adopt the changes of a copy.
pub(super) trait Merge {
    /// Applies the change from `before` to `after`. Other copies may have changed `self` since `before`.
    fn merge(&mut self, before: &Self, after: &Self);
}

/// A counter.
impl Merge for usize {
    fn merge(&mut self, before: &usize, after: &usize) {
        *self += after.saturating_sub(*before);
    }
}

impl Merge for bool {
    fn merge(&mut self, before: &bool, after: &bool) {
        if after != before {
            *self = *after;
        }
    }
}

impl<T: Merge, const COUNT: usize> Merge for [T; COUNT] {
    fn merge(&mut self, before: &Self, after: &Self) {
        for (index, own) in self.iter_mut().enumerate() {
            own.merge(&before[index], &after[index]);
        }
    }
}

/// A list that grows at its end.
impl<T: Clone> Merge for Vec<T> {
    fn merge(&mut self, before: &Self, after: &Self) {
        self.extend(after.iter().skip(before.len()).cloned());
    }
}

/// Counters by name or by number.
impl<K: Ord + Clone> Merge for BTreeMap<K, usize> {
    fn merge(&mut self, before: &Self, after: &Self) {
        for (name, count) in after {
            self.entry(name.clone())
                .or_default()
                .merge(before.get(name).unwrap_or(&0), count);
        }
    }
}

/// Merges the named fields of a struct. All other fields follow `except`, so that a forgotten field does not compile. The
/// caller merges those itself, or no copy changes them.
macro_rules! merge_fields {
    ($own:ident, $before:ident, $after:ident: $($field:ident),+ $(; except $($other:ident),+)?) => {{
        let Self { $($field,)+ $($($other: _,)+)? } = $own;
        $(Merge::merge($field, &$before.$field, &$after.$field);)+
    }};
}
pub(super) use merge_fields;

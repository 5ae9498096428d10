//! Counts the objects that each algorithm decided.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// Number of objects that each algorithm decided. Shared by the worker threads.
#[derive(Debug, Default)]
pub(crate) struct AlgorithmCounts(Mutex<BTreeMap<&'static str, usize>>);

impl AlgorithmCounts {
    pub fn count(&self, name: &'static str) {
        // A panic cannot leave the counts half written.
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.entry(name).or_default() += 1;
    }

    /// Names of the algorithms, most used first, with counts if there are several.
    pub fn names(self, default: &str) -> String {
        let mut counts = Vec::from_iter(self.0.into_inner().unwrap_or_else(PoisonError::into_inner));
        counts.sort_by_key(|(name, count)| (std::cmp::Reverse(*count), *name));
        match counts.as_slice() {
            [] => default.to_owned(),
            [(name, _)] => (*name).to_owned(),
            several => {
                let each = several.iter().map(|(name, count)| format!("{name} ({count})"));
                each.collect::<Vec<_>>().join(", ")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_algorithms_are_listed_with_their_counts() {
        let counts = AlgorithmCounts::default();
        for name in ["frontier", "zones", "zones"] {
            counts.count(name);
        }
        assert_eq!(counts.names("nothing"), "zones (2), frontier (1)");
        assert_eq!(AlgorithmCounts::default().names("nothing"), "nothing");
    }
}

//! Finds one glob for all temporary files that the nodes rename to one target.
//!
//! A single name does not show which of its letters are random. The common beginning and end of several names do.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::file_names::{matches_glob, pattern};
use crate::search::merge::Merge;

const TARGETS_MAX: usize = 50;

/// By the pattern of the target.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct TemporaryNames(BTreeMap<String, Names>);

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Names {
    glob: String,
    /// `Some` as long as all names have one pattern, and so need no glob.
    pattern: Option<String>,
}

impl TemporaryNames {
    pub(super) fn add(&mut self, name: &str, target: &str) {
        let names = Names {
            glob: without_repeated_stars(&name.replace(|it: char| it.is_ascii_digit(), "*")),
            pattern: Some(pattern(name)),
        };
        self.extend(pattern(target), names);
    }

    fn extend(&mut self, target: String, new: Names) {
        if let Some(names) = self.0.get_mut(&target) {
            names.glob = common_glob(&names.glob, &new.glob);
            names.pattern.take_if(|it| Some(&*it) != new.pattern.as_ref());
        } else if self.0.len() < TARGETS_MAX {
            self.0.insert(target, new);
        }
    }

    /// The longest glob that matches a name. `None` if the pattern of the name is enough.
    pub(super) fn glob_of(&self, name: &str) -> Option<&str> {
        let varying = self.0.values().filter(|it| it.pattern.is_none());
        let globs = varying.map(|it| it.glob.as_str());
        globs
            .filter(|glob| matches_glob(glob, name))
            .max_by_key(|glob| glob.len())
    }
}

/// A glob that matches everything that one of two globs matches.
fn common_glob(a: &str, b: &str) -> String {
    if matches_glob(a, b) {
        return a.to_owned();
    }
    let prefix = common_length(a.chars(), b.chars());
    let suffix = common_length(a[prefix..].chars().rev(), b[prefix..].chars().rev());
    without_repeated_stars(&format!("{}*{}", &a[..prefix], &a[a.len() - suffix..]))
}

/// In bytes.
fn common_length(a: impl Iterator<Item = char>, b: impl Iterator<Item = char>) -> usize {
    let common = a.zip(b).take_while(|(a, b)| a == b);
    common.map(|(it, _)| it.len_utf8()).sum()
}

fn without_repeated_stars(glob: &str) -> String {
    let mut characters = Vec::from_iter(glob.chars());
    characters.dedup_by(|a, b| [*a, *b] == ['*'; 2]);
    String::from_iter(characters)
}

impl Merge for TemporaryNames {
    fn merge(&mut self, _: &TemporaryNames, after: &TemporaryNames) {
        for (target, names) in &after.0 {
            self.extend(target.clone(), names.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_glob_keeps_what_all_names_of_a_target_share() {
        for (names, expected) in [
            ("value.ab3_x.tmp value.qwert.tmp", Some("value.*.tmp")),
            ("stateab3xyz stateaqwert stateqwerty", Some("state*")),
            ("n1.abcd.new n2.efgh.new", Some("n*.*.new")),
            ("zustände.ä zustände.ö", Some("zustände.*")),
            ("aa aaa", Some("aa*")),
            ("state.new state.new", None),
            ("state.17 state.18", None),
        ] {
            let mut temporary = TemporaryNames::default();
            names.split(' ').for_each(|name| temporary.add(name, "state"));
            for name in names.split(' ') {
                assert_eq!(temporary.glob_of(name), expected, "{name}");
            }
        }
    }
}

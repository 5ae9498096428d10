//! The prefix that a logger puts before every line, such as `INFO:raft:[node 2] `. It would take the room of the message.
//!
//! A prefix is a sequence of *tags*. A tag is common if all lines of a node have it at that position. So a tag that
//! changes, such as a level or a role, stays.

use super::shorten::is_ballot;
use regex::Regex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

const TAGS_MAX: usize = 8;
/// Fewer lines can begin alike by chance.
const LINES_MIN: usize = 3;

/// Matches a time or a place in the source code, whose changes say nothing, or any other tag.
static TAG: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?x)^(?:
        (?<incidental> \[?(?:[0-9]{4}[-/][0-9]{2}[-/][0-9]{2}[T\x20])?[0-9]{2}:[0-9]{2}:[0-9]{2}(?:[.,][0-9]+)?Z?\]?
            | \[?[[:word:]/]+\.[a-z]{1,4}:[0-9]+\]? ) :?
        | (?: \[[^\]]*\] | \([^)]*\) | <[^>]*> ) :?
        | (?:level=)? (?:TRACE|DEBUG|INFO|WARN|WARNING|ERROR) (?::|\s)
        | (?i:node|server|peer|replica) [\x20_=-]? [[:alpha:]]?[0-9][0-9.:]* \s
        | [[:word:].@/-]+ (?:\x20[[:alpha:]]?[0-9]+)? (?: (?::[0-9]+)? :+ | \s+[-|>]\s )
        ) \s* (?:[-|]\s+)?";
    Regex::new(pattern).expect("the pattern is valid")
});

/// The common tags, each with its position.
pub struct LogPrefix(BTreeSet<(usize, String)>);

struct Tag<'a> {
    text: &'a str,
    /// The part that is compared.
    key: &'a str,
}

impl LogPrefix {
    /// Each line comes with its node.
    pub fn new(lines: &[(usize, String)]) -> LogPrefix {
        let entries = lines.iter().filter(|(_, line)| !line.starts_with([' ', '\t']));
        let mut tagged = Vec::from_iter(entries.map(|(node, line)| (node, split(line))));
        let count = tagged.len();
        tagged.retain(|(_, (tags, _))| !tags.is_empty());
        let letters = |text: &str| String::from_iter(text.matches(char::is_alphabetic));
        // The lines of a single print statement have no prefix: `voted: yes`, `voted: no`.
        let has_sentences = tagged.iter().any(|(_, (_, rest))| rest.trim().contains(' '));
        let wordings = BTreeSet::from_iter(tagged.iter().map(|(_, (_, rest))| letters(rest)));
        let mut common = BTreeSet::new();
        if tagged.len() < LINES_MIN || 2 * tagged.len() <= count || wordings.len() < 2 || !has_sentences {
            return LogPrefix(common);
        }
        for position in 0..tagged.iter().map(|(_, (tags, _))| tags.len()).min().unwrap_or(0) {
            let mut of_nodes = BTreeMap::new();
            let is_fixed = tagged.iter().all(|(node, (tags, _))| {
                *of_nodes.entry(node).or_insert(tags[position].key) == tags[position].key
            });
            // The tags of different nodes may differ in their numbers, but not as `[leader]` and `[follower]` do.
            let is_alike = BTreeSet::from_iter(of_nodes.values().map(|key| letters(key))).len() == 1;
            let is_telling = |key: &&str| is_ballot(key) || key.contains("ERROR") || key.contains("WARN");
            if is_fixed && is_alike && !of_nodes.values().any(is_telling) {
                common.extend(of_nodes.into_values().map(|key| (position, key.to_owned())));
            }
        }
        LogPrefix(common)
    }

    /// A line without the common tags.
    pub fn strip(&self, line: &str) -> String {
        let (tags, rest) = split(line);
        let kept = tags
            .iter()
            .enumerate()
            .filter(|(position, tag)| !self.0.contains(&(*position, tag.key.to_owned())));
        kept.map(|(_, tag)| tag.text).chain([rest]).collect()
    }
}

/// The tags of a line, and its message, which is never empty after a tag.
fn split(mut line: &str) -> (Vec<Tag<'_>>, &str) {
    let mut tags = Vec::new();
    while tags.len() < TAGS_MAX
        && let Some(groups) = TAG.captures(line).filter(|it| it[0].len() < line.len())
    {
        let (text, rest) = line.split_at(groups[0].len());
        let key = if groups.name("incidental").is_some() {
            ""
        } else {
            text.trim_end_matches([' ', ':'])
        };
        tags.push(Tag { text, key });
        line = rest;
    }
    (tags, line)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first of four lines of two nodes. `#` is the node, and `*` changes with each line.
    fn stripped(prefix: &str, messages: [&str; 2]) -> String {
        let line = |index: usize| {
            let prefix = prefix
                .replace('#', &(index / 2).to_string())
                .replace('*', &index.to_string());
            (index / 2, prefix + messages[index % 2])
        };
        let lines = [0, 1, 2, 3].map(line);
        LogPrefix::new(&lines).strip(&lines[0].1)
    }

    #[test]
    fn tags_go_unless_they_change_or_have_a_ballot() {
        for (prefix, kept) in [
            ("INFO:raft.server:[Node #] ", ""),
            ("raft.node - INFO - Node #: ", ""),
            ("[n#] 2024/01/02 10:00:0* raft.go:1*: ", ""),
            ("[main] INFO  com.example.RaftNode - ", ""),
            ("127.0.0.1:500#: ", ""),
            ("[INFO] [commit *] [n#] ", "[commit 0] "),
            ("INFO [term #] ", "[term 0] "),
            ("ERROR ", "ERROR "),
            ("has now ", "has now "),
        ] {
            assert_eq!(
                stripped(prefix, ["voted for n1", "timed out"]),
                format!("{kept}voted for n1")
            );
        }
        assert_eq!(stripped("voted: ", ["yes", "no"]), "voted: yes");
    }
}

//! The syncs and changes of files that a round holds, and their description for people.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Action, Trace};

/// What a call does to a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FileAction {
    /// Creates a file, a directory or a link.
    Create,
    /// Sets the length of a file, or empties it while opening it.
    Truncate,
    /// Writes to a file, or reserves space in it.
    Write,
    /// Syncs a file.
    Sync,
    /// Syncs a directory.
    SyncDirectory,
    /// Renames a file or a directory.
    Rename,
    /// Removes a file or a directory.
    Remove,
}

/// A sync or a change of a file. The names come from the tested system: escape them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileCall {
    /// What the call does.
    pub call: FileAction,
    /// The name of the file, without its directory.
    pub file: String,
    /// For a rename, the new name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
}

/// A place at which a program saves, in a form that fits all nodes and all rounds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct SavePlace {
    /// What the call does.
    pub call: FileAction,
    /// The name of the file, with `*` for numbers and random parts. Empty for the sync of a directory.
    pub file: String,
    /// The position among such calls within one step, from 1.
    pub nth: usize,
}

/// The wait for a call at a place, and that call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Hold {
    /// The node that saves.
    pub node: usize,
    /// The awaited place.
    pub place: SavePlace,
    /// Index of the step that has begun the wait.
    pub started: usize,
    /// Null if the node has not reached the place.
    pub held: Option<HeldCall>,
    /// Index of the step that has ended the wait, completed the call, or ended the node.
    pub ended: Option<usize>,
    /// Whether the node crashed during the call, and did not start again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub prevents_restart: bool,
}

/// A call that the kernel has not begun yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeldCall {
    /// Index of the step in which the node made the call.
    pub step: usize,
    /// The call.
    pub call: FileCall,
    /// The node's last change of a file before the call, in the same step.
    pub previous: Option<FileCall>,
}

impl FileAction {
    /// Whether the call leaves all files as they are, unless the power fails.
    pub fn is_sync(self) -> bool {
        matches!(self, FileAction::Sync | FileAction::SyncDirectory)
    }

    /// `writing state.json`
    fn phrase(self, file: &str) -> String {
        let verb = match self {
            FileAction::Create => "creating",
            FileAction::Truncate => "truncating",
            FileAction::Write => "writing",
            FileAction::Sync => "syncing",
            FileAction::SyncDirectory => return "syncing a directory".to_owned(),
            FileAction::Rename => "renaming",
            FileAction::Remove => "removing",
        };
        format!("{verb} {file}")
    }
}

impl FileCall {
    /// `renaming state.new to state.json`
    pub fn phrase(&self) -> String {
        self.phrase_with(&self.file)
    }

    fn phrase_with(&self, file: &str) -> String {
        match self.to.as_ref().filter(|to| **to != self.file) {
            Some(to) => format!("{} to {to}", self.call.phrase(file)),
            None => self.call.phrase(file),
        }
    }
}

impl SavePlace {
    /// The place of the `nth` call of a kind on a file with this name or pattern.
    pub fn new(call: FileAction, file: &str, nth: usize) -> SavePlace {
        let file = if call == FileAction::SyncDirectory {
            String::new()
        } else {
            pattern(file)
        };
        SavePlace { call, file, nth }
    }

    /// `writing wal-*.log (call 2 of a step)`
    pub fn phrase(&self) -> String {
        match self.nth {
            1 => self.call.phrase(&self.file),
            nth => format!("{} (call {nth} of a step)", self.call.phrase(&self.file)),
        }
    }
}

/// Replaces the parts of a name that differ between nodes, saves or rounds.
fn pattern(name: &str) -> String {
    let mut pattern = String::new();
    for part in name.split_inclusive(|it: char| !it.is_ascii_alphanumeric()) {
        let word = part.trim_end_matches(|it: char| !it.is_ascii_alphanumeric());
        let stem = word.trim_end_matches(|it: char| it.is_ascii_digit());
        let is_numbered = stem.len() < word.len();
        // Libraries append random characters, even punctuation, to this prefix.
        if word.starts_with("tmp") && name.len() >= 9 && !["tmp.", "tmp-"].contains(&part) && part != "tmp" {
            return pattern + "tmp*";
        }
        // The six characters of `mkstemp` may lack a digit.
        let has_mixed_case =
            word.len() == 6 && word[1..].contains(char::is_uppercase) && word.contains(char::is_lowercase);
        let is_hexadecimal = is_numbered && stem.chars().all(|it| it.is_ascii_hexdigit());
        if has_mixed_case || is_hexadecimal || stem.contains(|it: char| it.is_ascii_digit()) {
            pattern.push('*');
        } else {
            pattern.extend([stem, if is_numbered { "*" } else { "" }]);
        }
        pattern.push_str(&part[word.len()..]);
    }
    pattern
}

impl HeldCall {
    /// `after truncating state.json, before writing it`
    pub fn moment(&self) -> String {
        match &self.previous {
            None => format!("before {}", self.call.phrase()),
            Some(it) if it.file == self.call.file && it.to.is_none() => {
                let again = if it.call == self.call.call { " again" } else { "" };
                format!(
                    "after {}, before {}{again}",
                    it.phrase(),
                    self.call.phrase_with("it")
                )
            }
            Some(it) => format!("after {}, before {}", it.phrase(), self.call.phrase()),
        }
    }
}

impl Hold {
    /// Changes the indexes of the steps.
    pub(crate) fn renumber(&mut self, renumber: impl Fn(&mut usize)) {
        let held = self.held.as_mut().map(|it| &mut it.step);
        held.into_iter()
            .chain(&mut self.ended)
            .chain([&mut self.started])
            .for_each(renumber);
    }
}

impl Trace {
    /// The hold of a node that has not ended. A node has at most one.
    pub fn open_hold(&self, node: usize) -> Option<&Hold> {
        self.holds.iter().find(|it| it.node == node && it.ended.is_none())
    }

    /// The call of a node that is held now.
    pub fn held_call(&self, node: usize) -> Option<&HeldCall> {
        self.open_hold(node)?.held.as_ref()
    }

    /// Whether a node has sent a message or completed a call after the step in which its call was held.
    pub(crate) fn has_gone_on(&self, hold: &Hold) -> bool {
        let Some(held) = &hold.held else { return false };
        let steps = held.step + 1..hold.ended.unwrap_or(self.steps.len());
        let mut sent = steps.clone().flat_map(|step| self.sent_in(step));
        let mut calls = self.calls.iter().filter(|it| it.node == hold.node && it.is_ok());
        sent.any(|it| it.from == hold.node && it.copy_of.is_none())
            || calls.any(|it| it.ended.is_some_and(|step| steps.contains(&step)))
    }

    /// Whether a node has not started again after a crash during a held call.
    pub(crate) fn has_lost_node_in_save(&self) -> bool {
        self.holds.iter().any(|it| it.prevents_restart)
    }

    /// The step of the call that a step completes, or else the step itself.
    pub(super) fn continued_step(&self, step: usize) -> usize {
        match self.steps[step].action {
            Action::Complete { .. } => self.call_ended_in(step).map_or(step, |held| held.step),
            _ => step,
        }
    }

    /// The hold that a step begins.
    pub fn hold_begun_in(&self, step: usize) -> Option<&Hold> {
        self.holds.iter().find(|it| it.started == step)
    }

    /// The held call that a step completes, or during which the step's node crashes.
    pub fn call_ended_in(&self, step: usize) -> Option<&HeldCall> {
        let mut holds = self.holds.iter();
        holds
            .find(|it| it.ended == Some(step) && Some(it.node) == self.actor(step))?
            .held
            .as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_hides_numbers_and_random_parts_and_is_its_own_pattern() {
        for (name, expected) in [
            ("state.json", "state.json"),
            ("state.json.tmp", "state.json.tmp"),
            ("tmp.state", "tmp.state"),
            ("tmp-0002-0003", "tmp-*-*"),
            ("node12.db", "node*.db"),
            ("snapshot-2-17-1700000000.meta", "snapshot-*-*-*.meta"),
            ("0000000000000001-00000000000000a4.wal", "*-*.wal"),
            ("tmp_x3k9_ab", "tmp*"),
            (".tmpAb3xYz", ".tmp*"),
            ("state.qWeRty", "state.*"),
            ("zustände", "zustände"),
        ] {
            assert_eq!([pattern(name), pattern(expected)], [expected; 2]);
        }
    }
}

//! The syncs and changes of files that a round holds, and their description for people.

use history::text::listed;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Action, Trace};
use crate::file_names::{matches_glob, pattern};

/// What a call does to a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FileAction {
    /// Creates a file, a directory or a link.
    Create,
    /// Sets the length of a file, or empties it while opening it.
    Truncate,
    /// Writes to a file, or reserves space in it.
    #[default]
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
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct SavePlace {
    /// What the call does.
    pub call: FileAction,
    /// The name of the file, with `*` for numbers and random parts. Empty for the sync of a directory.
    pub file: String,
    /// The position among such calls within one step, from 1.
    pub nth: usize,
    /// Whether each `*` in `file` matches any text, but only in files that the node has created since its start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_temporary: bool,
    /// The pattern of a file. Calls then count only once the step has changed that file, and only if they store new bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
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

/// The files whose changes a power failure has undone. The names come from the tested system: escape them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Unsynced {
    /// Index of the step with the power failure.
    pub step: usize,
    /// The files that have lost writes or truncations.
    pub contents: Vec<String>,
    /// The files whose creation, rename or removal was undone, because their directory was not synced.
    pub entries: Vec<String>,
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
        SavePlace {
            call,
            file,
            nth,
            is_temporary: false,
            after: None,
        }
    }

    /// The same for temporary files whose names match a glob.
    pub(crate) fn temporary(call: FileAction, glob: &str, nth: usize) -> SavePlace {
        SavePlace {
            call,
            file: glob.to_owned(),
            nth,
            is_temporary: true,
            after: None,
        }
    }

    /// The same place after a change of a file with this name or pattern.
    pub(crate) fn after(self, file: Option<&str>) -> SavePlace {
        SavePlace {
            after: file.map(pattern),
            ..self
        }
    }

    /// Whether a call is of this kind, and on this file. `is_new` says that the node has created the file since its start.
    pub(crate) fn matches(&self, call: &FileCall, is_new: bool) -> bool {
        if call.call != self.call {
            false
        } else if self.is_temporary {
            is_new && matches_glob(&self.file, &call.file)
        } else {
            SavePlace::new(call.call, &call.file, self.nth).file == self.file
        }
    }

    /// `writing wal-*.log (call 2 of a step)`
    pub fn phrase(&self) -> String {
        let call = self.call.phrase(&self.file);
        match (self.nth, &self.after) {
            (1, None) => call,
            (nth, None) => format!("{call} (call {nth} of a step)"),
            (1, Some(file)) => format!("{call} after a change of {file}"),
            (nth, Some(file)) => format!("{call} (call {nth} after a change of {file})"),
        }
    }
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
    /// What the power failure of a step has undone: `the unsynced writes to wal`.
    pub fn lost_changes(&self, step: usize) -> Option<String> {
        const NAMES_MAX: usize = 3;
        let lost = self.unsynced.iter().find(|it| it.step == step)?;
        let kinds = [
            ("writes to", &lost.contents),
            ("directory entry of", &lost.entries),
        ];
        let phrases = kinds
            .into_iter()
            .filter(|it| !it.1.is_empty())
            .map(|(kind, files)| {
                let mut names = Vec::from_iter(files.iter().take(NAMES_MAX).cloned());
                names.extend((files.len() > NAMES_MAX).then(|| "others".to_owned()));
                format!("the unsynced {kind} {}", listed(&names, "and"))
            });
        phrases.reduce(|first, second| format!("{first}, and {second}"))
    }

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

    /// Whether a message has arrived at a node after the step in which its call was held, and before the end of that hold.
    pub(crate) fn has_had_input(&self, hold: &Hold) -> bool {
        let Some(held) = &hold.held else { return false };
        (held.step + 1..hold.ended.unwrap_or(self.steps.len()))
            .any(|step| self.delivered(step).is_some() && self.actor(step) == Some(hold.node))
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
    fn only_a_temporary_place_matches_any_text_and_only_in_a_new_file() {
        for (file, name, is_new, expected) in [
            ("value.*.tmp", "value.ab3defgh.tmp", true, [true, true]),
            ("value.*.tmp", "value.abcdefgh.tmp", true, [false, true]),
            ("value.*.tmp", "value.tmp", true, [false, false]),
            ("value.*", "value.json", false, [false, false]),
            ("n*-*.new", "n1-x_y.new", true, [false, true]),
            ("n*-*.new", "n1.new", true, [false, false]),
        ] {
            let call = FileCall {
                call: FileAction::Write,
                file: name.to_owned(),
                to: None,
            };
            let places = [SavePlace::new, SavePlace::temporary].map(|place| place(call.call, file, 1));
            assert_eq!(places.map(|it| it.matches(&call, is_new)), expected, "{name}");
        }
    }
}

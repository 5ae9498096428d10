//! The forms of a save that show in a single step that a crash may damage the state.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::saves::SeenCall;
use crate::trace::FileAction::{Create, Remove, Rename, Sync, SyncDirectory, Truncate, Write};

/// What a crash before a call would leave behind. The later risks are more often bugs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Risk {
    /// The node goes on during the call, and may promise what it has not saved. Only a trial shows this risk.
    Background,
    /// Only the first of two writes to one file.
    TwoWrites,
    /// Only one of two files has changed.
    TwoFiles,
    /// A file is empty or missing, and its replacement does not exist yet.
    Erasure,
}

/// The risk at each call of a step, and the file that an earlier call has changed. Only files that a node reads can do harm,
/// and only calls that change them.
pub(super) fn risks(
    calls: &[SeenCall],
    is_read: impl Fn(&str) -> bool,
    is_change: impl Fn(&SeenCall) -> bool,
) -> Vec<Option<(Risk, &str)>> {
    let mut erased = BTreeSet::new();
    let mut written = BTreeSet::new();
    let mut last = None;
    let mut risks = Vec::new();
    for (index, seen) in calls.iter().enumerate() {
        let call = &seen.call;
        let is_on_file = |it: &SeenCall| it.call.file == call.file;
        // The file that the call changes for the next start.
        let file = match call.call {
            Sync | SyncDirectory => None,
            Rename if calls[..index].iter().any(is_on_file) || !is_read(&call.file) => call.to.as_deref(),
            Rename => Some(call.file.as_str()),
            _ if calls[index..]
                .iter()
                .any(|it| it.call.call == Rename && is_on_file(it)) =>
            {
                None
            }
            _ => Some(call.file.as_str()),
        };
        let Some(file) = file.filter(|it| is_read(it) && is_change(seen)) else {
            risks.push(None);
            continue;
        };
        risks.push(if erased.contains(file) {
            Some((Risk::Erasure, file))
        } else if let Some(other) = last.filter(|&last| call.call != Create && last != file) {
            Some((Risk::TwoFiles, other))
        } else if call.call != Rename && written.contains(file) {
            Some((Risk::TwoWrites, file))
        } else {
            None
        });
        match call.call {
            Create => continue,
            Truncate | Remove => erased.insert(file),
            Rename if call.file == file => erased.insert(file),
            Write => erased.remove(file) | written.insert(file),
            _ => erased.remove(file),
        };
        last = Some(file);
    }
    risks
}

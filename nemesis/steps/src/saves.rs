//! The record of the calls with which the nodes have changed or synced files in a round. `search::saves` learns from it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::file_names::pattern;
use crate::trace::{FileAction, FileCall, SavePlace};

/// How the nodes have used files in a round. The names have no directory.
#[derive(Debug, Default)]
pub struct Saves {
    /// The steps in which a node has changed or synced a file, or has restarted.
    pub steps: Vec<Save>,
    /// The files that a node has read or may have read, also during a start.
    pub read: BTreeSet<String>,
    /// The files that a node has synced, or has renamed or rewritten after its start.
    pub kept: BTreeSet<String>,
    /// The ways of writing that cannot be held, such as `mmap of data.db`.
    pub bypasses: BTreeSet<String>,
}

/// The calls of one node in one step, also on diagnostic logs.
#[derive(Debug, Default)]
pub struct Save {
    /// The node.
    pub node: usize,
    /// A restart has no calls.
    pub is_restart: bool,
    /// Whether the step goes back to a call or a timer of the same node.
    pub is_own: bool,
    /// In their order.
    pub calls: Vec<SeenCall>,
}

/// A call, and its circumstances.
#[derive(Debug, Clone)]
pub struct SeenCall {
    /// The call.
    pub call: FileCall,
    /// Whether the node has created the file since its start.
    pub is_new: bool,
    /// Whether the call stores the bytes that the file already has.
    pub keeps_content: bool,
    /// The calling thread.
    pub saver: Saver,
}

/// The kind of thread that saves. The later kinds are more likely to leave another thread free for input.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Saver {
    /// The only thread of an event loop is a main thread.
    #[default]
    MainThread,
    /// Another thread, or a process that the node has forked after its start.
    SideThread,
    /// Such a thread, which syncs what another thread has written.
    SyncThread,
}

impl SeenCall {
    /// The patterns of the files that get another content.
    pub(crate) fn changed_files(&self) -> impl Iterator<Item = String> {
        let is_change =
            !self.keeps_content && !self.call.call.is_sync() && self.call.call != FileAction::Create;
        let names = [&self.call.file].into_iter().chain(&self.call.to);
        names.filter(move |_| is_change).map(|name| pattern(name))
    }

    /// Whether the call is at a place, given the earlier calls of its step.
    pub fn is_at(&self, place: &SavePlace, mut earlier: impl Iterator<Item = SeenCall>) -> bool {
        let counts = |it: &SeenCall| {
            place.matches(&it.call, it.is_new) && !(place.after.is_some() && it.keeps_content)
        };
        let mut follows = |after: &String| earlier.any(|it| it.changed_files().any(|file| file == *after));
        counts(self)
            && place.after.as_ref().is_none_or(&mut follows)
            && earlier.filter(counts).count() + 1 == place.nth
    }
}

impl Saves {
    /// Whether this round alone shows that a file is no diagnostic log.
    pub fn has_used(&self, file: &str) -> bool {
        self.read.contains(file) || self.kept.contains(file)
    }
}

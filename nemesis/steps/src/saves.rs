//! The record of the calls with which the nodes have changed or synced files in a round. `search::saves` learns from it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::trace::FileCall;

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
#[derive(Debug)]
pub struct SeenCall {
    /// The call.
    pub call: FileCall,
    /// Whether the node has created the file since its start.
    pub is_new: bool,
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

impl Saves {
    /// Whether this round alone shows that a file is no diagnostic log.
    pub fn has_used(&self, file: &str) -> bool {
        self.read.contains(file) || self.kept.contains(file)
    }
}

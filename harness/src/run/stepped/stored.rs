//! Finds the nodes that restart in a round although they store nothing. Their violation is real, but it is the one
//! fault that the author of a program with its state in memory already knows. After a restart, such a node may also
//! rightly abstain, so no progress check counts on it.

use std::path::{Path, PathBuf};
use std::time::SystemTime;
use steps::{Action, Crash, Trace};

/// The most directory entries that are visited for one node.
const ENTRIES_MAX: usize = 1000;

/// For each node, whether its data directory has data. The nodes must not have been reset since the round.
pub fn has_data(run: &Path, nodes: &[String]) -> Vec<bool> {
    let has_data = |node: &String| is_empty(&run.join("nodes").join(node).join("data")) != Some(true);
    nodes.iter().map(has_data).collect()
}

/// Whether a directory has only directories and empty files. `None` if that is unknown.
fn is_empty(directory: &Path) -> Option<bool> {
    let mut paths = vec![directory.to_owned()];
    for _ in 0..ENTRIES_MAX {
        let Some(path) = paths.pop() else {
            return Some(true);
        };
        let metadata = path.symlink_metadata().ok()?;
        if metadata.is_dir() {
            paths.extend(path.read_dir().ok()?.flatten().map(|entry| entry.path()));
        } else if metadata.len() > 0 {
            return Some(false);
        }
    }
    None
}

/// Finds the nodes that write files while they work. A node may also write a mark when it starts, and store nothing else.
pub struct Storage {
    /// The directory of each node, which contains its data directory and is its default working directory.
    directories: Vec<PathBuf>,
    /// The latest change of each node's files when the round began.
    baselines: Vec<Option<SystemTime>>,
    pub stores_state: Vec<bool>,
}

impl Storage {
    pub fn new(run: &Path, nodes: &[String]) -> Storage {
        Storage {
            directories: nodes.iter().map(|node| run.join("nodes").join(node)).collect(),
            baselines: vec![None; nodes.len()],
            stores_state: vec![false; nodes.len()],
        }
    }

    pub fn begin_round(&mut self) {
        for node in (0..self.directories.len()).filter(|&node| !self.stores_state[node]) {
            self.baselines[node] = latest_change(&self.directories[node]);
        }
    }

    pub fn end_round(&mut self, trace: &Trace) {
        for node in (0..trace.nodes.len()).filter(|&node| !trace.has_restarted(node)) {
            self.stores_state[node] =
                self.stores_state[node] || latest_change(&self.directories[node]) > self.baselines[node];
        }
    }
}

/// The latest change of a file in a node's directory, except for logs beside the data directory.
fn latest_change(directory: &Path) -> Option<SystemTime> {
    let entries = |path: &Path| {
        path.read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path())
    };
    let is_state =
        |path: &PathBuf| path.is_file() && path.extension().is_none_or(|extension| extension != "log");
    let mut paths = Vec::from_iter(
        entries(directory)
            .filter(is_state)
            .chain([directory.join("data")]),
    );
    let mut latest = None;
    for _ in 0..ENTRIES_MAX {
        let Some(path) = paths.pop() else { break };
        match path.symlink_metadata() {
            Ok(metadata) if metadata.is_dir() => paths.extend(entries(&path)),
            metadata => latest = latest.max(metadata.and_then(|it| it.modified()).ok()),
        }
    }
    latest
}

/// The names of the nodes that restart in a round and have no data.
pub fn restarts_without_data(trace: &Trace, has_data: &[bool]) -> Vec<String> {
    // A power failure also empties the directory of a node that writes but does not sync.
    let is_all_in_memory = !has_data.contains(&true);
    let restarts = |node: usize| {
        trace.steps.iter().any(|step| match step.action {
            Action::Crash { node: crashed, kind } => {
                crashed == node && (kind == Crash::Kill || is_all_in_memory)
            }
            Action::DeliverAndCutPower { message } => trace.messages[message].to == node && is_all_in_memory,
            _ => false,
        })
    };
    let nodes = (0..trace.nodes.len()).filter(|&node| !has_data[node] && restarts(node));
    nodes.map(|node| trace.nodes[node].clone()).collect()
}

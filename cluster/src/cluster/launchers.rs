//! The programs that run before the program of a node: the shims of version managers, and start scripts.

use super::node::Node;
use super::{Cluster, Shared};
use crate::network::Network;
use crate::process::Shims;
use descriptor::CommandLine;
use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

/// A process of a node.
#[derive(Debug, Clone)]
pub struct RunningProgram {
    /// Its directory in `/proc`, and its executable. The two tell the programs of one start apart.
    pub identity: (PathBuf, PathBuf),
    /// The program and its arguments, as the process shows them.
    pub words: Vec<String>,
}

/// Runs the shims in the commands of the nodes on this machine.
pub(super) fn learn_shims(nodes: &[Node], network: &Network, epoch: Instant) -> Shims {
    let mut shims = Shims::default();
    for (index, node) in nodes
        .iter()
        .enumerate()
        .filter(|(_, node)| node.machine.devices().is_some())
    {
        for command in node.all_commands().filter(|command| command.inherits) {
            let mut spec = node.process_spec(command, None, epoch);
            spec.messages = network.messages().map(|router| (Arc::clone(router), index));
            shims.learn(&spec);
        }
    }
    shims
}

impl Shared {
    pub(super) fn without_shim<'a>(&self, node: &Node, command: &'a CommandLine) -> Cow<'a, CommandLine> {
        match self.shims.bypass(command, &node.dir) {
            Some(direct) if self.skips_shims.load(Ordering::Relaxed) => Cow::Owned(direct),
            _ => Cow::Borrowed(command),
        }
    }
}

impl Cluster {
    /// Whether a command of the nodes begins with the shim of a version manager, which their starts can skip.
    pub fn has_shims(&self) -> bool {
        self.shared.shims.are_used()
    }

    /// Chooses whether later starts skip the shims, as they do by default.
    pub fn skip_shims(&self, skips: bool) {
        self.shared.skips_shims.store(skips, Ordering::Relaxed);
    }

    /// The processes of a node on this machine, oldest first.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn running_programs(&self, node: &str) -> Vec<RunningProgram> {
        let process = self.node(node).lock().process.clone();
        let read = |entry: PathBuf| {
            // In the middle of an exec, a process has its new executable, but no arguments yet.
            let executable = entry.join("exe").read_link().ok()?;
            let words = std::fs::read(entry.join("cmdline"))
                .ok()
                .filter(|it| !it.is_empty())?;
            let words = String::from_utf8_lossy(&words);
            Some(RunningProgram {
                identity: (entry, executable),
                words: words
                    .trim_end_matches('\0')
                    .split('\0')
                    .map(str::to_owned)
                    .collect(),
            })
        };
        process
            .iter()
            .flat_map(|it| it.members())
            .filter_map(read)
            .collect()
    }
}

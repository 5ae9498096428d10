//! Finds all processes of a node, including those that left its process group or lost their parent.
//!
//! In the sandbox a node has its own network namespace, which its processes cannot leave. Elsewhere
//! a mark in the environment identifies them, which they inherit and rarely lose.

use super::{Control, ProcessCount, listening, marked, members, pause};
use crate::error::Error;
use crate::procfs::Stat;
use crate::sandbox::Namespaces;
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

/// What separates the processes of a node from all others.
#[derive(Debug, Clone)]
pub enum Isolation {
    /// The node's own namespaces, which no child leaves.
    Namespaces(Arc<Namespaces>),
    /// A mark in the environment, which children inherit.
    Mark(Arc<str>),
    /// Only the session and process group of the leader, for programs whose descendants are cleaned
    /// up elsewhere.
    Session,

    /// A service that somebody else has started: these processes and their descendants.
    Service(Arc<[ProcessId]>),
}

/// A process that cannot be mistaken for a later one with the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProcessId {
    pub pid: i32,
    /// When it started, in ticks since the machine did.
    started: u64,
}

impl ProcessId {
    /// The process that has this number now.
    pub fn of(pid: Pid) -> Option<ProcessId> {
        let stat = Stat::new(std::fs::read(format!("/proc/{pid}/stat")).ok()?);
        let is_alive = !matches!(stat.state()?, 'Z' | 'X');
        is_alive.then_some(ProcessId {
            pid: pid.as_raw(),
            started: stat.number(22)?,
        })
    }

    pub fn exists(self) -> bool {
        ProcessId::of(Pid::from_raw(self.pid)) == Some(self)
    }

    /// Sends it a signal, unless it has ended.
    pub fn signal(self, signal: Signal) {
        if self.exists() {
            // Fails only if it has ended since.
            let _ = kill(Pid::from_raw(self.pid), signal);
        }
    }
}

/// The processes of one run of a node.
#[derive(Debug, Clone)]
pub struct ProcessTree {
    pub isolation: Isolation,
    /// The process that was started. It leads a session and a process group.
    pub leader: Pid,
}

impl ProcessTree {
    /// The processes that exist now, with their directories in `/proc`. Empty for
    /// [`Isolation::Session`].
    ///
    /// With a mark, these are the processes that carry it, those in the leader's session, and all
    /// their descendants. A process that left the session, lost its parents and overwrote its
    /// environment is not found.
    ///
    /// # Errors
    /// When the processes cannot be listed.
    pub fn members(&self) -> io::Result<BTreeMap<Pid, PathBuf>> {
        match &self.isolation {
            Isolation::Namespaces(namespaces) => members::in_namespace(namespaces.network()),
            Isolation::Session => Ok(BTreeMap::new()),
            Isolation::Service(roots) => {
                let roots: Vec<i32> = roots
                    .iter()
                    .filter(|root| root.exists())
                    .map(|root| root.pid)
                    .collect();
                marked::with_descendants(|pid, _, _| roots.contains(&pid.as_raw()))
            }
            Isolation::Mark(mark) => marked::find(
                |variable| variable == mark.as_bytes(),
                &BTreeSet::from([self.leader]),
            ),
        }
    }
}

impl Control for ProcessTree {
    /// Sends a signal to the process group. A service need not have one of its own, so its processes
    /// get the signal one by one.
    fn signal(&self, signal: Signal) {
        let Isolation::Service(_) = self.isolation else {
            // Fails only if no process is left.
            let _ = killpg(self.leader, signal);
            return;
        };
        for pid in self.members().unwrap_or_default().into_keys() {
            let _ = kill(pid, signal);
        }
    }

    fn pause(&self) -> Result<ProcessCount, Error> {
        pause::stop(self)
    }

    fn resume(&self) -> Result<ProcessCount, Error> {
        pause::resume(self)
    }

    fn listening(&self) -> BTreeSet<SocketAddr> {
        listening::addresses(self.members().unwrap_or_default().into_values(), listening::TCP)
    }

    fn has_opened(&self, port: u16) -> bool {
        let members = self.members().unwrap_or_default();
        [listening::TCP, listening::UDP].into_iter().any(|protocol| {
            let addresses = listening::addresses(members.values().cloned(), protocol);
            addresses.iter().any(|address| address.port() == port)
        })
    }
}

//! Whether nodes are idle: none of their threads can make progress without a message or a timer.
//!
//! This works with running clocks and without the sandbox too. While the clocks are stopped, all functions also
//! end waits of up to 100 microseconds, and expire overdue timers.
//!
//! Read next: `process::activity` for the threads, `clock::virtual_time` for the short waits.

use super::node::Node;
use super::{Cluster, NodeState};
use crate::clock::virtual_time::{NodeTime, Sleep};
use crate::process::{Extent, Roots};
use crate::threads::lock;
use nix::unistd::Pid;

/// The state of a node whose timers have fired while everything was idle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tick {
    /// Test again later.
    Busy,
    /// The node is idle again, and has woken no thread of the harness: it has sent and printed nothing.
    Silent,
    /// Only [`Cluster::is_harness_idle`] can tell.
    Unknown,
}

impl Cluster {
    /// Whether all other threads of the harness and all its descendants sleep at one moment. The descendants are
    /// the local nodes, their tracers and the client programs. Does not wait.
    ///
    /// A thread that a frozen disk holds counts as asleep.
    pub fn is_harness_idle(&self) -> bool {
        let nodes = &self.shared.nodes;
        let inits = nodes.iter().filter_map(|node| node.machine.init());
        let harness = Pid::this();
        let roots = Roots {
            node: None,
            processes: &[harness],
            adopters: &inits.chain([harness]).collect::<Vec<_>>(),
        };
        let times: Vec<NodeTime> = nodes.iter().filter_map(stopped_time).collect();
        let (extent, if_asleep) = choose_test(times.iter().any(NodeTime::has_early_short_wait));
        let test = || lock(&self.shared.activity).is_asleep(&roots, nodes.iter().any(is_disk_frozen), extent);
        // Output on its way through a terminal wakes the harness only later.
        let flush = |node: &Node| node.lock().process.as_ref()?.has_terminal_output();
        let is_asleep = test() && (nodes.iter().filter_map(flush).count() == 0 || test());
        // Only a node that is busy itself gets more than its number of short waits. Otherwise a node that polls would gain
        // time while the machine is slow with another node.
        for (index, node) in nodes.iter().enumerate().filter(|_| !is_asleep) {
            if stopped_time(node).is_some_and(|time| time.has_due_short_wait()) {
                self.is_idle(index);
            }
        }
        let sleep = if is_asleep { if_asleep } else { Sleep::Unlikely };
        let times = times.iter();
        times.fold(sleep == Sleep::Certain, |is_idle, time| {
            assist(time, sleep) & is_idle
        })
    }

    /// While the clocks are stopped, a node that has said that it is not ready is asked again only after this call, or much later.
    /// Constant probes would keep the node from becoming idle, and so its clock from moving.
    pub fn repeat_readiness_probes(&self) {
        self.shared.next_probe.notify_waiters();
    }

    /// The memory of the processes that [`Cluster::is_harness_idle`] has last examined, and of the private view, in bytes.
    pub fn memory_bytes(&self) -> u64 {
        lock(&self.shared.activity).memory_bytes() + self.view().map_or(0, |view| view.memory_bytes())
    }

    /// Whether all threads of the node at this position in [`Cluster::nodes`] sleep. Does not wait. A node that is
    /// down is idle, and a node on a remote host never is.
    ///
    /// The node may be waiting for the harness, as for a request to its simulated disk. Only
    /// [`Cluster::is_harness_idle`] excludes that.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn is_idle(&self, node: usize) -> bool {
        let node = &self.shared.nodes[node];
        let Some(process) = node.lock().process.clone() else {
            return node.state() == NodeState::Down;
        };
        let time = stopped_time(node);
        let ordinary_tracer = || Some(node.machine.devices()?.clock.as_ref()?.tracer());
        let tracer = time.as_ref().map(NodeTime::tracer).or_else(ordinary_tracer);
        let adopter = node.machine.init().unwrap_or_else(Pid::this);
        let is_asleep = process.is_asleep(tracer.as_slice(), adopter, is_disk_frozen(node), Extent::All);
        let sleep = if is_asleep {
            Sleep::Certain
        } else {
            Sleep::Unlikely
        };
        time.map_or(is_asleep, |time| assist(&time, sleep))
    }

    /// A faster test than [`Cluster::is_harness_idle`], which ignores the other nodes and the client programs. Since
    /// that test last succeeded, the caller may only have ended waits, and each earlier tick must have been silent.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn examine_tick(&self, node: usize) -> Tick {
        let node = &self.shared.nodes[node];
        let process = node.lock().process.clone();
        let (Some(process), Some(time)) = (process, stopped_time(node)) else {
            return Tick::Unknown;
        };
        let (extent, sleep) = choose_test(time.has_early_short_wait());
        let adopter = node.machine.init().unwrap_or_else(Pid::this);
        if !process.is_asleep(&[time.tracer()], adopter, is_disk_frozen(node), extent) {
            Tick::Busy
        } else if sleep == Sleep::Certain && !lock(&self.shared.activity).is_harness_undisturbed() {
            Tick::Unknown
        } else if assist(&time, sleep) {
            Tick::Silent
        } else {
            Tick::Busy
        }
    }
}

/// The extent of a test, and the meaning of its success. The end of a short wait wakes its node, so a thorough test
/// before it would be wasted.
fn choose_test(has_early_short_wait: bool) -> (Extent, Sleep) {
    if has_early_short_wait {
        (Extent::Recent, Sleep::Likely)
    } else {
        (Extent::All, Sleep::Certain)
    }
}

fn assist(time: &NodeTime, sleep: Sleep) -> bool {
    // Fails if the tracer has died, which kills the node.
    time.assist(sleep).unwrap_or(false)
}

pub(super) fn stopped_time(node: &Node) -> Option<NodeTime> {
    lock(&node.machine.devices()?.stopped).clone()
}

fn is_disk_frozen(node: &Node) -> bool {
    let disk = node.machine.devices().and_then(|devices| devices.disk.as_ref());
    disk.is_some_and(disk::Disk::holds_request)
}

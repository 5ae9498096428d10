//! Whether nodes are idle: none of their threads can make progress without a message or a timer.
//!
//! This works with running clocks and without the sandbox too. While the clocks are stopped, both functions also
//! end waits of up to 100 microseconds, expire overdue timers, and move the clock of a node that stays busy.
//!
//! Read next: `process::activity` for the threads, `clock::stopped` for the short waits.

use super::node::Node;
use super::{Cluster, NodeState};
use crate::clock::stopped::{NodeTime, Sleep};
use crate::process::{Extent, Roots};
use crate::threads::lock;
use nix::unistd::Pid;

impl Cluster {
    /// Whether all other threads of the harness and all its descendants sleep at one moment. The descendants are
    /// the local nodes, their tracers and the client programs. Does not wait.
    ///
    /// A thread that a frozen disk holds counts as asleep.
    pub fn is_harness_idle(&self) -> bool {
        let nodes = &self.shared.nodes;
        let inits = nodes.iter().filter_map(|node| node.machine.init());
        let roots = Roots {
            node: None,
            processes: &[Pid::this()],
            adopters: &inits.chain([Pid::this()]).collect::<Vec<_>>(),
        };
        let times: Vec<NodeTime> = nodes.iter().filter_map(stopped_time).collect();
        // The end of a short wait wakes its node, so a thorough test would be wasted.
        let (extent, if_asleep) = if times.iter().any(NodeTime::has_early_short_wait) {
            (Extent::Recent, Sleep::Likely)
        } else {
            (Extent::All, Sleep::Certain)
        };
        let test = || lock(&self.shared.activity).is_asleep(&roots, nodes.iter().any(is_disk_frozen), extent);
        // Output on its way through a terminal wakes the harness only later.
        let flush = |node: &Node| node.lock().process.as_ref()?.has_terminal_output();
        let is_asleep = test() && (nodes.iter().filter_map(flush).count() == 0 || test());
        let sleep = if is_asleep { if_asleep } else { Sleep::Unlikely };
        let times = times.iter();
        times.fold(sleep == Sleep::Certain, |is_idle, time| {
            assist(time, sleep) & is_idle
        })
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
        let ordinary_tracer = || node.machine.devices()?.clock.as_ref()?.tracer();
        let tracer = time.as_ref().map(NodeTime::tracer).or_else(ordinary_tracer);
        let adopter = node.machine.init().unwrap_or_else(Pid::this);
        let is_asleep = process.is_asleep(tracer.as_slice(), adopter, is_disk_frozen(node));
        let sleep = if is_asleep {
            Sleep::Certain
        } else {
            Sleep::Unlikely
        };
        time.map_or(is_asleep, |time| assist(&time, sleep))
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

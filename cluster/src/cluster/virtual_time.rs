//! Virtual time, for running a cluster one step at a time.
//!
//! A node is named by its position in [`Cluster::nodes`]. All functions block, and panic if there is no such node.
//!
//! Read next: `idle` for the end of a step, `clock::virtual_time` for the clocks.

use super::{Cluster, NodeState, Shared};
use crate::clock::virtual_time::{self, Clocks, NodeTime};
use crate::error::{Context, Error, failure};
use crate::process::ThreadTimes;
use crate::saves::SaveWatcher;
use crate::threads::lock;
use crate::tracer::counter_patches::CounterPatches;
use std::io;
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// While this exists, nodes start with wall and monotonic clocks that stand still. Clock faults do not reach them.
///
/// Dropping it kills the nodes that are still running. Later starts have clocks that run on from the stopped time,
/// because the data may contain that time. Only a [reset](Cluster::reset) brings the ordinary clocks back.
#[derive(Debug)]
pub struct VirtualClocks {
    shared: Arc<Shared>,
    nodes: Vec<NodeTime>,
    counter_patches: Option<Mutex<CounterPatches>>,
}

impl Cluster {
    /// Stops the clocks of all nodes at the true time. They keep their time across restarts of a node.
    ///
    /// # Errors
    /// If a node is not down, the clocks are stopped already, or [`crate::Need::VirtualTime`] is not met.
    pub fn begin_virtual_time(&self) -> Result<VirtualClocks, Error> {
        let mut slots = Vec::new();
        let mut translations = Vec::new();
        for node in &self.shared.nodes {
            let Some(devices) = node.machine.devices() else {
                return Err(failure!(
                    "only nodes that the harness starts on this machine have clocks that can be stopped"
                ));
            };
            let (slot, state) = (lock(&devices.stopped), node.state());
            if slot.is_some() {
                return Err(failure!("the clocks of the nodes are stopped already"));
            } else if state != NodeState::Down {
                return Err(failure!(
                    "cannot stop the clock of {}: it is {state}, not down",
                    node.name
                ));
            }
            slots.push(slot);
            translations.push((node.name.as_str(), devices.translation.clone()));
        }
        let redirection = virtual_time::prepare()
            .map_err(|missing| Error::lacking("stop the clocks of the nodes", missing))?;

        let nodes = virtual_time::create(
            translations,
            &redirection,
            self.network().backend().info().needs_sandbox,
        )
        .context("cannot stop the clocks of the nodes")?;
        for (node, time) in self.shared.nodes.iter().zip(&nodes) {
            // Only a simulated disk can lose unsynced data.
            if self.shared.spec.disks.is_none() {
                time.skip_syncs();
            }
            if let Some(reports) = self.shared.serve_file_calls(node) {
                reports
                    .and_then(|reports| time.report_to(&reports))
                    .context("cannot trace the nodes")?;
            }
        }
        for (mut slot, time) in slots.into_iter().zip(&nodes) {
            *slot = Some(time.clone());
        }
        Ok(VirtualClocks {
            shared: Arc::clone(&self.shared),
            counter_patches: CounterPatches::new().map(Mutex::new),
            nodes,
        })
    }

    /// Whether a node has run a JVM on its present virtual clock.
    pub fn has_started_java(&self) -> bool {
        let mut times = self.shared.nodes.iter().filter_map(super::idle::stopped_time);
        times.any(|time| time.has_started_java())
    }
}

impl VirtualClocks {
    /// Begins a round, while all nodes are down and without data. The seed determines the random bytes of each later
    /// start, its addresses and process ID, the monotonic clocks, and the fraction of the second on the wall clocks.
    ///
    /// Returns the Unix time on the wall clocks: `wall_time_s`, or else a new time.
    pub fn begin_round(&self, seed: u64, wall_time_s: Option<u32>) -> u32 {
        self.change(|clocks| clocks.begin_round(seed, wall_time_s))
    }

    /// What a reader has to know about any finding on this machine.
    pub fn caveat() -> Option<&'static str> {
        CounterPatches::new().map(|_| {
            "Before Linux 6.12, the counter cntvct_el0 cannot be stopped. No node has read it since its start, but code that \
             a node loads or generates later is not watched."
        })
    }

    /// Where the processor's counter cannot be stopped, makes it an [unserved source](VirtualClocks::unserved_source) for
    /// the running processes. Call this after each start.
    ///
    /// # Errors
    /// If the kernel refuses to change the code of a node.
    pub fn watch_counter(&self) -> Result<(), Error> {
        let Some(patches) = &self.counter_patches else {
            return Ok(());
        };
        let processes = self
            .shared
            .nodes
            .iter()
            .filter_map(|node| node.lock().process.clone());
        for member in processes.flat_map(|process| process.members()) {
            let applied = lock(patches).apply(&member);
            // The process may have exited meanwhile.
            if std::fs::read(member.join("cmdline")).is_ok_and(|line| !line.is_empty()) {
                applied.context("cannot watch for reads of cntvct_el0")?;
            }
        }
        Ok(())
    }

    /// Lets each later start see one processor, or all. With one, a runtime has the same threads on any machine.
    pub fn use_one_processor(&self, has_one: bool) {
        if let Some(time) = self.nodes.first() {
            time.all().has_one_processor = has_one;
        }
    }

    /// Whether the JVMs of later starts get options with which their times and their generators follow the seed.
    pub fn make_java_repeatable(&self, is_repeatable: bool) {
        if let Some(time) = self.nodes.first() {
            time.all().has_repeatable_java = is_repeatable;
        }
    }

    /// Lets the later processes of a node stop at each sync and each change of a file, until the result is dropped. That
    /// slows down all their writes. The node has to be down, now and then.
    ///
    /// # Errors
    /// If the node's tracer has died.
    pub fn watch_saves(&self, node: usize) -> Result<SaveWatcher, Error> {
        SaveWatcher::start(self.nodes[node].clone(), self.shared.spec.disks.is_none()).context(format_args!(
            "cannot watch the files of {}",
            self.shared.nodes[node].name
        ))
    }

    /// Like [`VirtualClocks::next_timer`], for the node's *pollers*. In runtimes such as Go's and tokio, these threads
    /// wait for input and for timers at once, and pass both on to other threads.
    pub fn next_poller_timeout(&self, node: usize) -> Option<Duration> {
        self.nodes[node].next_poller_timeout()
    }

    /// Like [`VirtualClocks::fire_timers`], for the node's pollers.
    pub fn wake_pollers(&self, node: usize) {
        // An error means that the tracer has died, which the exit of its node reports.
        let _ = self.nodes[node].wake_pollers();
    }

    /// Sets all clocks to the latest time that any node has reached, plus a duration. No wait ends, even if its
    /// deadline passes, but timers expire. Returns whether one did, which makes its node busy.
    ///
    /// The clock of a busy node runs ahead by a little. So call this before a node gets any input.
    pub fn advance(&self, by: Duration) -> bool {
        self.change(|clocks| clocks.advance(by))
    }

    /// Like [`VirtualClocks::advance`], up to some time in the next millisecond.
    pub fn advance_to_next_millisecond(&self) -> bool {
        self.change(Clocks::advance_to_next_millisecond)
    }

    /// Ends the overdue waits of several nodes, each in another millisecond. Returns whether there were any.
    pub fn wake(&self, nodes: Range<usize>) -> bool {
        self.change(|clocks| clocks.wake(nodes))
    }

    /// How often the tests for idle nodes have ended short waits, since each node was last idle.
    pub fn ended_short_waits(&self) -> u32 {
        self.change(|clocks| Ok(clocks.ended_short_waits()))
    }

    fn change<T: Default>(&self, change: impl FnOnce(&mut Clocks) -> io::Result<T>) -> T {
        let changed = self.nodes.first().map(|time| change(&mut time.all()));
        // An error means that a tracer has died, which the exit of its node reports.
        let changed = changed.unwrap_or_else(|| Ok(T::default()));
        changed.unwrap_or_else(|error| {
            tracing::warn!("cannot change the clocks of the nodes: {error}");
            T::default()
        })
    }

    /// A source of time that the node has asked for, and that cannot be stopped, as a phrase that can follow "uses".
    /// The asking thread waits for ever. The result is as old as the last test for idle nodes.
    pub fn unserved_source(&self, node: usize) -> Option<&'static str> {
        self.nodes[node].unserved_source()
    }

    /// Whether a node on the switch has found a port in use since its last start.
    pub fn has_met_occupied_port(&self, node: usize) -> bool {
        self.nodes[node].has_met_occupied_port()
    }

    /// The time until the earliest timeout of an idle node, or zero if it is overdue. Timeouts of more than a
    /// year do not count. The timeout may belong to the node's runtime, and have no visible effect.
    pub fn next_timer(&self, node: usize) -> Option<Duration> {
        self.nodes[node].next_timer()
    }

    /// The processor time of the node's threads. Empty if the node is down.
    pub fn thread_times(&self, node: usize) -> ThreadTimes {
        let process = self.shared.nodes[node].lock().process.clone();
        process.map(|process| process.thread_times()).unwrap_or_default()
    }

    /// Ends the waits of microseconds with which the threads of a busy node yield to each other. Returns whether there
    /// were any.
    pub fn end_short_waits(&self, node: usize) -> bool {
        // An error means that the tracer has died, which the exit of its node reports.
        self.nodes[node].end_short_waits().unwrap_or(false)
    }

    /// Lets up to 5 ms pass for a node that spins, so that its earliest timed wait for a lock ends. Returns whether there
    /// was such a wait.
    pub fn end_lock_wait(&self, node: usize) -> bool {
        // An error means that the tracer has died, which the exit of its node reports.
        self.nodes[node].end_lock_wait().unwrap_or(false)
    }

    /// Pauses a node that never becomes idle, or lets it go on. A paused node counts as idle, and as up.
    pub fn set_paused(&self, node: usize, is_paused: bool) {
        let process = self.shared.nodes[node].lock().process.clone();
        // An error means that the node has exited, or is still busy. The next test for idle nodes shows either.
        let has_changed = process.is_some_and(|process| process.set_paused(is_paused).is_ok());
        self.nodes[node].set_paused(is_paused && has_changed);
    }

    /// Ends the node's overdue waits, as timeouts. The node is then busy until these threads have run.
    ///
    /// # Errors
    /// If the node's tracer has died.
    pub fn fire_timers(&self, node: usize) -> Result<(), Error> {
        let fired = self.nodes[node].fire_timers();
        fired.context(format_args!(
            "cannot end the waits of {}",
            self.shared.nodes[node].name
        ))
    }
}

impl Drop for VirtualClocks {
    fn drop(&mut self) {
        // The end of the tracers would kill the nodes too, but as unexpected exits.
        self.shared.kill_all();
        for devices in self.shared.nodes.iter().filter_map(|node| node.machine.devices()) {
            let stopped = lock(&devices.stopped).take();
            *lock(&devices.resumed) = stopped.map(|time| time.resume());
        }
    }
}

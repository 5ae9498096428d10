//! Nodes that never become idle, because they wait in a loop. Such a node is paused after some processor time, and goes
//! on in its next step. A paused node is only slow, so this cannot cause a wrong answer.
//!
//! Time passes while a thread spins, so that the other threads of its node can run. Nothing here affects a node before it has used
//! more processor time at once than ordinary work takes.

use crate::ui::log;
use cluster::VirtualClocks;
use cluster::process::ThreadTimes;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::time::{Duration, Instant};

/// The processor time after which a busy node is paused: for the first time in a run, after it has been idle,
/// and after a pause.
const FIRST_ALLOWANCE: Duration = Duration::from_millis(1500);
const IDLE_NODE_ALLOWANCE: Duration = Duration::from_millis(30);
const ALLOWANCE: Duration = Duration::from_millis(2);
/// How often the short waits of a node end before it is paused. Some runtimes always have one.
const SHORT_WAITS_MAX: usize = 6;
/// How often the lock waits of a node end in one turn. Beside a thread that spins, Python needs one for each system call.
const LOCK_WAITS_MAX: usize = 32;
/// A node that has never spun is not examined in shorter steps than this.
const ORDINARY_STEP: Duration = Duration::from_millis(200);

/// The least time between two looks at nodes that have never spun. Each look lists all processes.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

/// The time between two looks at starting nodes. Most starts end before the first look.
const START_LOOK_INTERVAL: Duration = Duration::from_millis(250);

/// What is known about spins before the nodes are ready. Further clusters get a copy.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Starts {
    /// A thread spins if it uses this much processor time at once. That is far more than a whole start on real time has needed, so
    /// a program that only computes does not count.
    allowance: Duration,
    have_spun: bool,
}

/// The looks at the nodes of one start, since they were last idle.
pub struct StartWatch {
    last_look: Instant,
    baselines: Vec<ThreadTimes>,
}

impl Default for StartWatch {
    fn default() -> StartWatch {
        StartWatch {
            last_look: Instant::now(),
            baselines: Vec::new(),
        }
    }
}

pub struct Spinners {
    pub starts: Starts,
    last_look: Instant,
    nodes: Vec<Spinner>,
    has_any_spun: bool,
}

#[derive(Default)]
struct Spinner {
    name: String,
    /// Whether the node has used up its time in this turn or the last.
    spins: bool,
    short_waits: usize,
    lock_waits: usize,
    is_paused: bool,
    /// The times at the first look in this wait for idle nodes.
    baseline: Option<ThreadTimes>,
}

impl Spinners {
    /// `start_work` is the processor time of a start on real time.
    pub fn new(names: &[String], start_work: Duration) -> Spinners {
        let node = |name: &String| Spinner {
            name: name.clone(),
            ..Spinner::default()
        };
        Spinners {
            nodes: names.iter().map(node).collect(),
            starts: Starts {
                allowance: FIRST_ALLOWANCE + 2 * start_work,
                have_spun: false,
            },
            has_any_spun: false,
            last_look: Instant::now(),
        }
    }

    pub fn is_paused(&self, node: usize) -> bool {
        self.nodes[node].is_paused
    }

    /// Forgets a process that has been killed.
    pub fn forget(&mut self, node: usize) {
        let node = &mut self.nodes[node];
        (node.spins, node.is_paused, node.baseline) = (false, false, None);
    }

    /// Returns whether the node was paused.
    pub fn resume(&mut self, node: usize, clocks: &VirtualClocks) -> bool {
        let was_paused = std::mem::take(&mut self.nodes[node].is_paused);
        if was_paused {
            clocks.set_paused(node, false);
        }
        was_paused
    }

    /// Call this when all nodes are idle or paused.
    pub fn end_turn(&mut self) {
        for node in &mut self.nodes {
            (node.spins, node.baseline, node.short_waits) = (node.is_paused, None, 0);
            node.lock_waits = 0;
        }
    }

    /// Whether nodes spin in this start, or did in an earlier one. Call this while the nodes are busy.
    pub fn spin_in_start(
        &mut self,
        nodes: Range<usize>,
        watch: &mut StartWatch,
        clocks: &VirtualClocks,
    ) -> bool {
        if self.starts.have_spun || watch.last_look.elapsed() < START_LOOK_INTERVAL {
            return self.starts.have_spun;
        }
        watch.last_look = Instant::now();
        let times = Vec::from_iter(nodes.clone().map(|node| clocks.thread_times(node)));
        let mut looks = times.iter().zip(&watch.baselines);
        if let Some(position) =
            looks.position(|(now, first)| now.longest_since(first) >= self.starts.allowance)
        {
            self.starts.have_spun = true;
            let node = nodes.start + position;
            self.nodes[node].announce(&mut self.has_any_spun, || {
                clocks.describe_spin(node, &watch.baselines[position])
            });
        } else if watch.baselines.is_empty() {
            watch.baselines = times;
        }
        self.starts.have_spun
    }

    /// Pauses the nodes that have used up their time. Some node or client has been busy for `busy_time`.
    pub fn pause_busy_nodes(&mut self, busy_time: Duration, clocks: &VirtualClocks) {
        if !self.has_any_spun && self.last_look.elapsed() < LOOK_INTERVAL {
            return;
        }
        self.last_look = Instant::now();
        for (index, node) in self
            .nodes
            .iter_mut()
            .enumerate()
            .filter(|(_, node)| !node.is_paused)
        {
            let allowance = match (self.has_any_spun, node.spins) {
                (_, true) => ALLOWANCE,
                (true, false) if busy_time > IDLE_NODE_ALLOWANCE / 2 => IDLE_NODE_ALLOWANCE,
                (false, false) if busy_time > ORDINARY_STEP => FIRST_ALLOWANCE,
                _ => continue,
            };
            if node.baseline.is_some()
                && node.short_waits < SHORT_WAITS_MAX
                && self.has_any_spun
                && clocks.end_short_waits(index)
            {
                node.short_waits += 1;
                continue;
            }
            let times = clocks.thread_times(index);
            if !node
                .baseline
                .as_ref()
                .is_some_and(|baseline| times.spin_since(baseline, allowance))
            {
                node.baseline.get_or_insert(times);
                continue;
            }
            node.spins = true;
            node.announce(&mut self.has_any_spun, || {
                clocks.describe_spin(index, node.baseline.as_ref()?)
            });
            if node.lock_waits < LOCK_WAITS_MAX && clocks.end_lock_wait(index) {
                (node.lock_waits, node.baseline) = (node.lock_waits + 1, Some(times));
            } else {
                clocks.set_paused(index, true);
                node.is_paused = true;
            }
        }
    }
}

impl Spinner {
    /// Prints the notes about the first node that spins.
    fn announce(&self, has_any_spun: &mut bool, describe: impl FnOnce() -> Option<String>) {
        if std::mem::replace(has_any_spun, true) {
            return;
        }
        let thread = describe().map_or(String::new(), |it| format!(" ({it})"));
        log::println_once(&format!(
            "note: {} spins{thread}, so it is paused between its steps; such rounds are slow and show no stalls. If it polls \
             in a loop, add a sleep to that loop",
            self.name
        ));
        log::println_once(
            "note: a program may spin at the end of a connection, or of its stdin, which `terminal = true` keeps open",
        );
    }
}

//! Nodes that never become idle, because they wait in a loop. Such a node is paused after some processor time, and goes
//! on in its next step. A paused node is only slow, so this cannot cause a wrong answer.

use crate::ui::log;
use cluster::StoppedClocks;
use cluster::process::ThreadTimes;
use std::time::{Duration, Instant};

/// The processor time after which a busy node is paused: for the first time in a run, after it has been idle,
/// and after a pause.
const FIRST_ALLOWANCE: Duration = Duration::from_millis(1500);
const IDLE_NODE_ALLOWANCE: Duration = Duration::from_millis(30);
const ALLOWANCE: Duration = Duration::from_millis(2);
/// How often the short waits of a node end before it is paused. Some runtimes always have one.
const SHORT_WAITS_MAX: usize = 6;
/// A node that has never spun is not examined in shorter steps than this.
const ORDINARY_STEP: Duration = Duration::from_millis(200);

/// The least time between two looks at nodes that have never spun. Each look lists all processes.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

pub struct Spinners {
    last_look: Instant,
    nodes: Vec<Spinner>,
    has_any_spun: bool,
}

#[derive(Default)]
struct Spinner {
    name: String,
    /// Whether the last turn of the node has ended with a pause.
    spins: bool,
    short_waits: usize,
    is_paused: bool,
    /// The times at the first look in this wait for idle nodes.
    baseline: Option<ThreadTimes>,
}

impl Spinners {
    pub fn new(names: &[String]) -> Spinners {
        let node = |name: &String| Spinner {
            name: name.clone(),
            ..Spinner::default()
        };
        Spinners {
            nodes: names.iter().map(node).collect(),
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
    pub fn resume(&mut self, node: usize, clocks: &StoppedClocks) -> bool {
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
        }
    }

    /// Pauses the nodes that have used up their time. Some node or client has been busy for `busy_time`.
    pub fn pause_busy_nodes(&mut self, busy_time: Duration, clocks: &StoppedClocks) {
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
            clocks.set_paused(index, true);
            (node.spins, node.is_paused) = (true, true);
            if !std::mem::replace(&mut self.has_any_spun, true) {
                log::println_once(&format!(
                    "note: {} spins, so it is paused between its steps; such rounds are slow and show no stalls",
                    node.name
                ));
                log::println_once(
                    "note: a program may spin at the end of a connection, or of its stdin, which `terminal = true` keeps open",
                );
            }
        }
    }
}

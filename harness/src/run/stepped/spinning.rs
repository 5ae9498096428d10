//! Nodes that never become idle, because they wait in a loop. Such a node is paused after some processor time, and goes
//! on in its next step. A paused node is only slow, so this cannot cause a wrong answer.

use crate::ui::log;
use cluster::StoppedClocks;
use cluster::process::ThreadTimes;
use std::time::Duration;

/// The processor time after which a busy node is paused: for the first time in a run, for the first time since its
/// start, and later.
const FIRST_ALLOWANCE: Duration = Duration::from_millis(1500);
const NEW_NODE_ALLOWANCE: Duration = Duration::from_millis(30);
const ALLOWANCE: Duration = Duration::from_millis(2);
/// A node that has never spun is not examined in shorter steps than this.
const ORDINARY_STEP: Duration = Duration::from_millis(200);

pub struct Spinners {
    nodes: Vec<Spinner>,
    has_any_spun: bool,
}

#[derive(Default)]
struct Spinner {
    name: String,
    has_spun: bool,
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
        }
    }

    /// Whether the node has been paused since its start.
    pub fn has_spun(&self, node: usize) -> bool {
        self.nodes[node].has_spun
    }

    /// Forgets a process that has been killed.
    pub fn forget(&mut self, node: usize) {
        (self.nodes[node].has_spun, self.nodes[node].is_paused) = (false, false);
    }

    /// Returns whether the node was paused.
    pub fn resume(&mut self, node: usize, clocks: &StoppedClocks) -> bool {
        let was_paused = std::mem::take(&mut self.nodes[node].is_paused);
        if was_paused {
            clocks.set_paused(node, false);
        }
        was_paused
    }

    pub fn begin_wait(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.baseline = None);
    }

    /// Pauses the nodes that have used up their time. Some node or client has been busy for `busy_time`.
    pub fn pause_busy_nodes(&mut self, busy_time: Duration, clocks: &StoppedClocks) {
        for (index, node) in self
            .nodes
            .iter_mut()
            .enumerate()
            .filter(|(_, node)| !node.is_paused)
        {
            let allowance = match (self.has_any_spun, node.has_spun) {
                (_, true) => ALLOWANCE,
                (true, false) if busy_time > NEW_NODE_ALLOWANCE / 2 => NEW_NODE_ALLOWANCE,
                (false, false) if busy_time > ORDINARY_STEP => FIRST_ALLOWANCE,
                _ => continue,
            };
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
            (node.has_spun, node.is_paused) = (true, true);
            if !std::mem::replace(&mut self.has_any_spun, true) {
                log::println(&format!(
                    "note: {} spins without input, so it is paused between its steps. Such rounds are slower, show no \
                     stalls, and may replay differently. A program may spin at the end of a connection, or of its \
                     standard input, which `terminal = true` in [node] keeps open.",
                    node.name
                ));
            }
        }
    }
}

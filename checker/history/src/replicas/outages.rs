//! What the faults in a file without phases can explain about a read that misses an update.
//!
//! A fault can keep an update from the nodes that it stops or cuts off, and can hide an update that such a node has
//! acknowledged. Only a restart can make a node forget. If a file does not name the node of an operation, or an action of
//! its nemesis is not understood, any node may be affected.

use crate::timeline::{self, FaultSpan};
use crate::{Fault, History, NemesisAction, Note, Operation, Outcome};
use indexmap::IndexSet;

/// For this time after its start, a fault may keep the unaffected nodes busy with an election.
const FAILOVER_NS: u64 = 5_000_000_000;

/// The periods in which a fault may have kept a replica from catching up.
///
/// A history with phases has none: its final phase states that the system has recovered.
#[derive(Debug)]
pub struct Outages {
    outages: Vec<Outage>,
    /// The nodes of operations, followed by the nodes that only faults name.
    nodes: usize,
    serving_nodes: usize,
    has_times: bool,
}

#[derive(Debug)]
struct Outage {
    start_ns: u64,
    end_ns: u64,
    effect: Effect,
}

#[derive(Debug)]
enum Effect {
    Down {
        node: usize,
        restarts: bool,
    },
    Cut(Vec<(usize, usize)>),
    /// An action that was not understood, and the nodes that it may restart.
    Unknown(Vec<usize>),
}

/// The effect of all faults on one read.
#[derive(Debug, Default)]
pub struct Disturbance {
    /// The replica may lack any update.
    is_isolated: bool,
    /// By node, whether the replica may lack the updates of that node. Empty without a fault.
    unreachable: Vec<bool>,
    serving_nodes: usize,
    /// An election may delay the updates that ended from this time on.
    failover_from_ns: Option<u64>,
}

impl Outages {
    /// Collects the faults, and the actions of a nemesis that were not interpreted.
    pub fn new(history: &History) -> Outages {
        let (mut names, mut outages) = (history.nodes.clone(), Vec::new());
        if !history
            .notes
            .iter()
            .any(|(_, note)| matches!(note, Note::Phase(_)))
        {
            for span in timeline::faults(history) {
                outages.extend(of_fault(history, &span, &mut names));
            }
            outages.extend(
                history
                    .nemesis_actions
                    .iter()
                    .filter_map(|it| of_action(it, &names)),
            );
        }
        // Without times, only a fault that never ends is known to affect the last reads.
        outages.retain(|it| it.end_ns > 0);
        Outages {
            has_times: !outages.is_empty() && history.has_times(),
            outages,
            nodes: names.len(),
            serving_nodes: history.nodes.len(),
        }
    }

    /// Whether the history has no fault that could explain anything.
    pub fn is_empty(&self) -> bool {
        self.outages.is_empty()
    }

    /// Whether any fault was active during a read, or less than `catch_up_ns` before it. [`Outages::around`] tells which
    /// updates that fault can have delayed.
    pub fn may_delay(&self, read: &Operation, catch_up_ns: u64) -> bool {
        self.before(read, catch_up_ns).next().is_some()
    }

    /// The effect of the faults that were active during a read, or less than `catch_up_ns` before it.
    pub fn around(&self, read: &Operation, catch_up_ns: u64) -> Disturbance {
        if !self.may_delay(read, catch_up_ns) {
            return Disturbance::default();
        }
        let reader = usize::from(read.node);
        let mut is_isolated = reader >= self.serving_nodes;
        let mut is_down = vec![false; self.nodes];
        let mut cut = vec![Vec::new(); self.nodes];
        for outage in self.before(read, catch_up_ns) {
            match &outage.effect {
                Effect::Down { node, .. } => is_down[*node] = true,
                Effect::Cut(links) => {
                    for (from, to) in links {
                        cut[*from].push(*to);
                        cut[*to].push(*from);
                    }
                }
                Effect::Unknown(_) => is_isolated = true,
            }
        }
        if is_isolated {
            return Disturbance {
                is_isolated,
                ..Disturbance::default()
            };
        }
        let unreachable_from = |node: usize| {
            let mut unreachable = is_down.clone();
            cut[node].iter().for_each(|other| unreachable[*other] = true);
            unreachable
        };
        let may_lead = |node: usize| {
            let reached = unreachable_from(node).into_iter().filter(|it| !it).count();
            !is_down[node] && 2 * reached > self.nodes
        };
        let is_recent =
            |it: &&Outage| self.has_times && read.start_ns < it.start_ns.saturating_add(FAILOVER_NS);
        let recent = self.before(read, catch_up_ns).filter(is_recent);
        Disturbance {
            // Updates may spread only from the leader, which may be any node with a majority.
            is_isolated: !may_lead(reader) || cut[reader].iter().any(|other| may_lead(*other)),
            unreachable: unreachable_from(reader),
            serving_nodes: self.serving_nodes,
            failover_from_ns: recent.map(|it| it.start_ns.saturating_sub(catch_up_ns)).min(),
        }
    }

    /// Whether the replica of `read` must still know the result of `earlier`: both name the same node, and that node was
    /// neither restarted nor replaced in between.
    pub fn must_remember(&self, earlier: &Operation, read: &Operation) -> bool {
        let reader = usize::from(read.node);
        let may_restart = |outage: &Outage| {
            let restarts = match &outage.effect {
                Effect::Down { node, restarts } => *restarts && *node == reader,
                Effect::Cut(_) => false,
                Effect::Unknown(nodes) => nodes.contains(&reader),
            };
            restarts && outage.start_ns <= read.end_ns && earlier.start_ns <= outage.end_ns
        };
        reader < self.serving_nodes
            && earlier.node == read.node
            && earlier.precedes(read)
            && !self.outages.iter().any(may_restart)
    }

    /// The part of the time from an update to a read that misses it which no fault explains.
    pub fn unexplained_lag_ns(&self, update: &Operation, read: &Operation) -> u64 {
        let lag_ns = read.start_ns.saturating_sub(update.end_ns);
        if !self.around(read, lag_ns).may_withhold(update) {
            return lag_ns;
        }
        let healed_ns = self.before(read, lag_ns).map(|it| it.end_ns).max();
        lag_ns.min(read.start_ns.saturating_sub(healed_ns.unwrap_or(0)))
    }

    fn before(&self, read: &Operation, catch_up_ns: u64) -> impl Iterator<Item = &Outage> {
        let is_near = move |it: &&Outage| {
            it.start_ns <= read.end_ns && read.start_ns < it.end_ns.saturating_add(catch_up_ns)
        };
        self.outages.iter().filter(is_near)
    }
}

impl Disturbance {
    /// Whether the replica may lack any update, wherever that update was made.
    pub fn is_isolated(&self) -> bool {
        self.is_isolated
    }

    /// Whether the faults can explain that the read misses an update. `source` has made or returned the update.
    pub fn may_withhold(&self, source: &Operation) -> bool {
        let node = usize::from(source.node);
        self.is_isolated
            || !self.unreachable.is_empty() && (node >= self.serving_nodes || self.unreachable[node])
            || self
                .failover_from_ns
                .is_some_and(|from_ns| from_ns <= source.known_end_ns())
    }
}

/// `names` grows by the nodes that the fault is the first to name.
fn of_fault(history: &History, span: &FaultSpan, names: &mut Vec<String>) -> Vec<Outage> {
    let Some((start_ns, end_ns)) = span.active_ns(u64::MAX) else {
        return Vec::new();
    };
    let mut index = |name: &str| {
        names.iter().position(|it| it == name).unwrap_or_else(|| {
            names.push(name.to_owned());
            names.len() - 1
        })
    };
    let fault = &span.fault;
    if let Fault::Partition { cut: links, .. } | Fault::Packet { links, .. } = fault {
        let effect = Effect::Cut(links.iter().map(|(from, to)| (index(from), index(to))).collect());
        return vec![Outage {
            start_ns,
            end_ns,
            effect,
        }];
    }
    let restarts = !matches!(fault, Fault::Pause { .. } | Fault::Clock { .. });
    let is_stopped = !fault.stopped().is_empty() && fault.flap().is_none();
    let mut actions = history.nemesis_actions.iter();
    let stopped_ns = actions
        .find(|it| it.faults.contains(&span.id))
        .map_or(start_ns, |it| it.end_ns);
    let outage = |name: &str| {
        let node = index(name);
        // A node that responds is running again, whatever the file calls its restart.
        let back_ns = if is_stopped && end_ns == u64::MAX {
            let is_back = |it: &&Operation| it.start_ns > stopped_ns && it.outcome == Outcome::Ok;
            let mut served = history
                .operations
                .iter()
                .filter(|it| usize::from(it.node) == node);
            served.find(is_back).map(|it| it.end_ns)
        } else {
            None
        };
        Outage {
            start_ns,
            end_ns: back_ns.unwrap_or(end_ns),
            effect: Effect::Down { node, restarts },
        }
    };
    fault.nodes().into_iter().map(outage).collect()
}

fn of_action(action: &NemesisAction, names: &[String]) -> Option<Outage> {
    const KEEPS_PROCESSES: [&str; 9] = [
        "partition",
        "net",
        "isolat",
        "packet",
        "clock",
        "bump",
        "strobe",
        "pause",
        "resume",
    ];
    let (end_ns, function) = (action.unknown_until_ns?, action.text.split(' ').next()?);
    let is_named = |node: &usize| action.text.contains(&format!("\"{}\"", names[*node]));
    let mut restarted = Vec::from_iter((0..names.len()).filter(is_named));
    if KEEPS_PROCESSES.iter().any(|word| function.contains(word)) {
        restarted.clear();
    } else if restarted.is_empty() {
        restarted.extend(0..names.len());
    }
    Some(Outage {
        start_ns: action.start_ns,
        end_ns,
        effect: Effect::Unknown(restarted),
    })
}

impl History {
    /// A copy without faults and without the actions of a nemesis. Its check shows what the faults have excused.
    pub fn without_faults(&self) -> History {
        let mut history = self.clone();
        history.notes.retain(|(_, note)| !matches!(note, Note::Fault(_)));
        history.nemesis_actions.clear();
        history
    }

    /// A copy in which each client has a node to itself, which is always cut off and never restarts. Its check excuses
    /// every late update, and shows whether a client has lost an update that it had returned.
    pub fn with_isolated_clients(&self) -> History {
        let mut history = self.without_faults();
        let mut clients = IndexSet::new();
        for operation in &mut history.operations {
            let (index, _) = clients.insert_full(self.client(operation));
            operation.node = u16::try_from(index).unwrap_or(u16::MAX);
        }
        let named = clients.iter().take(usize::from(u16::MAX));
        history.nodes = named.map(|client| format!("client {client}")).collect();
        history.nemesis_actions.push(NemesisAction {
            text: "partition".to_owned(),
            start_ns: 0,
            end_ns: 0,
            positions: None,
            faults: Vec::new(),
            unknown_until_ns: Some(u64::MAX),
        });
        history
    }
}

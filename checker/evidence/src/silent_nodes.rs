//! The rule that no node stops serving in a run without faults. Runs with faults instead check that every
//! node recovered.

use crate::{Coverage, Failure, Rule, SetAside, operations, recorded, table};
use history::text::{names, seconds};
use history::timeline::phase_start_ns;
use history::{History, Outcome, Phase};
use std::collections::{BTreeMap, BTreeSet};

/// A node has stopped serving after this many operations without a success.
const MISSES_MIN: usize = 3;
/// No two nodes hand over the leadership so often without refusing a request.
const NODE_CHANGES_MIN: usize = 8;

/// The operations through a node since its last success.
#[derive(Clone, Copy, Default)]
struct Silence {
    /// End of the last success; `None` if the node never served an operation.
    since_ns: Option<u64>,
    misses: usize,
    /// Whether a final operation is among the misses.
    is_final: bool,
}

/// Finds nodes that served operations at first, but stopped during the main phase and never
/// served again. `None` if there is no such node, or if only the primary serves clients.
///
/// A node may refuse operations if it has never served beside another one: it may no longer be the primary.
pub(crate) fn stopped_answering(history: &History) -> Option<Rule> {
    let final_ns = recorded::final_ops_ns(history).filter(|_| !recorded::is_served_by_primary(history))?;
    let recover_ns = phase_start_ns(history, Phase::Recover)?;
    let mut nodes = vec![Silence::default(); history.nodes.len()];
    let peers = served_side_by_side(history);
    for (_, operation) in recorded::sent_operations(history) {
        let Some(node) = nodes.get_mut(usize::from(operation.node)) else {
            continue;
        };
        match operation.outcome {
            Outcome::Ok => {
                *node = Silence {
                    since_ns: node.since_ns.max(Some(operation.end_ns)),
                    ..Silence::default()
                }
            }
            // A refusal shows that the node was alive then, and excuses no later silence.
            Outcome::Fail if !peers.contains(&operation.node) => (node.misses, node.is_final) = (0, false),
            // The final phase reached its deadline before the client timed out.
            Outcome::Info if operation.end_ns == u64::MAX => {}
            Outcome::Fail | Outcome::Info => {
                node.misses += 1;
                node.is_final |= operation.start_ns >= final_ns;
            }
        }
    }
    let is_silent = |node: &Silence| {
        let served = node.since_ns.is_some_and(|since_ns| since_ns < recover_ns);
        served && node.is_final && node.misses >= MISSES_MIN
    };
    let all = history.nodes.iter().zip(&nodes);
    let (silent, silences): (Vec<&String>, Vec<&Silence>) = all.filter(|(_, node)| is_silent(node)).unzip();
    let since_ns = silences.iter().filter_map(|node| node.since_ns).max()?;
    let value = format!(
        "no operation through {} succeeded after {:.1} s",
        names(&silent),
        seconds(since_ns)
    );
    Some(Rule::of_system(Failure::Stall, table::RECOVERED, false, value))
}

/// The nodes of a run without faults that have not served at the end, and that [`stopped_answering`] excuses.
pub(crate) fn set_aside(history: &History, coverage: &Coverage) -> Option<SetAside> {
    let recovery = &coverage.node_recovery;
    let idle = recovery.missing();
    let is_excused = history.header.as_ref()?.nemesis.is_empty()
        && !recovery.served_by_primary
        && (1..recovery.nodes.len()).contains(&idle.len())
        && recorded::final_ops_ns(history).is_some()
        && history::timeline::exits(history).next().is_none()
        && stopped_answering(history).is_none();
    let text = format!(
        "no operation through {} succeeded at the end; if only the primary serves clients, add served_by = \"primary\" \
         to the workload",
        names(&idle)
    );
    is_excused.then(|| table::set_aside(table::IDLE_NODE, text).at(idle))
}

/// The nodes whose successes have alternated with another node's for a while, with no refusal at either of them. Leaders
/// serve in turn instead.
pub(crate) fn served_side_by_side(history: &History) -> BTreeSet<u16> {
    let mut peers = BTreeSet::new();
    // For each node, the position of its latest success. A refusal removes the node.
    let mut served: BTreeMap<u16, usize> = BTreeMap::new();
    let mut changes: BTreeMap<[u16; 2], usize> = BTreeMap::new();
    let operations = history.operations.iter().enumerate();
    for (position, operation) in
        operations.filter(|(_, it)| !history.setup.is_stepped(history.keys[it.key as usize]))
    {
        let node = operation.node;
        if operation.outcome == Outcome::Ok {
            let previous = served.insert(node, position);
            for (&other, _) in served
                .iter()
                .filter(|(it, at)| **it != node && Some(**at) > previous)
            {
                let pair = [node.min(other), node.max(other)];
                let count = changes.entry(pair).or_default();
                *count += 1;
                if *count == NODE_CHANGES_MIN {
                    peers.extend(pair);
                }
            }
        } else if !operations::is_answered(history, operation) && served.remove(&node).is_some() {
            changes.retain(|pair, _| !pair.contains(&node));
        }
        if peers.len() == history.nodes.len() {
            break;
        }
    }
    peers
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::Run;

    /// The rule's message for a run of three nodes, where n3 has this outcome from 5 s on.
    fn rule_message(outcome: &'static str) -> Option<String> {
        let outcome = |ms, node, _: &str| if node == 3 && ms >= 5_000 { outcome } else { "ok" };
        let rule = stopped_answering(&Run::new(3).history(outcome))?;
        assert!(!rule.ok);
        Some(rule.value)
    }

    #[test]
    fn a_node_that_stops_serving_beside_the_others_is_reported() {
        for outcome in ["info", "reported", "no-connection"] {
            let value = rule_message(outcome).unwrap();
            assert_eq!(value, "no operation through n3 succeeded after 5.0 s");
        }
        assert_eq!(rule_message("ok"), None);
        let beside_a_refusing_node = Run::new(3).history(|ms, node, _| match (ms, node) {
            (_, 1) | (..5_000, 2) => "ok",
            _ => "reported",
        });
        let rule = stopped_answering(&beside_a_refusing_node).unwrap();
        assert_eq!(rule.value, "no operation through n2 succeeded after 5.0 s");
    }

    #[test]
    fn nodes_that_never_served_or_served_in_turn_only_get_advice() {
        let in_turn = |ms, node, _: &str| match (ms, node) {
            (..10_000, 2) | (10_000.., 1) => "ok",
            _ => "reported",
        };
        let advice = |history: &History| {
            assert_eq!(stopped_answering(history), None);
            set_aside(history, &Coverage::new(history))
        };
        let entry = advice(&Run::new(3).history(in_turn)).unwrap();
        assert!(entry.nodes == ["n2", "n3"] && entry.text.contains("served_by") && !entry.is_doubt);
        assert!(advice(&Run::new(3).served_by_primary().history(in_turn)).is_none());
        assert!(advice(&Run::new(3).history(|_, _, _| "ok")).is_none());
    }
}

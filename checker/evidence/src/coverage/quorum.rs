//! Intervals without a quorum. There is a quorum while some running node exchanges packets, in both
//! directions, with enough other nodes for a majority. If the system has a fixed primary, the quorum must
//! contain it. With roles, a quorum needs a majority of each voting role and one node of each other role.
//!
//! Without a quorum, no operation can be expected to succeed. Flapping partitions and restart storms can
//! interrupt the quorum repeatedly.

use super::intervals::{contains, merged};
use history::fault::Link;
use history::timeline::FaultSpan;
use history::{Fault, History, Setup};

/// Sorted, disjoint intervals without a steady quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outages {
    /// There was no quorum.
    pub lost: Vec<(u64, u64)>,
    /// The quorum was lost whenever a flapping fault was switched on.
    pub on_and_off: Vec<(u64, u64)>,
}

/// Finds the intervals without a steady quorum. Returns no intervals if the nodes are unknown.
pub fn outages(history: &History, faults: &[FaultSpan], end_ns: u64) -> Outages {
    if history.nodes.is_empty() {
        return Outages::default();
    }
    let active: Vec<(&Fault, (u64, u64))> = faults
        .iter()
        .filter_map(|span| Some((&span.fault, span.active_ns(end_ns)?)))
        .collect();
    let primary = history.nodes.first().filter(|_| history.promises.fixed_primary);
    let has_quorum = |faults: &[&Fault]| has_quorum(&history.nodes, &history.setup, faults, primary);
    let (mut lost, mut on_and_off) = (Vec::new(), Vec::new());
    let mut changes = Vec::from_iter(
        active
            .iter()
            .flat_map(|(_, (start_ns, end_ns))| [*start_ns, *end_ns]),
    );
    changes.sort_unstable();
    changes.dedup();
    for pair in changes.windows(2) {
        let now = active.iter().filter(|(_, interval)| contains(*interval, pair[0]));
        let mut faults: Vec<&Fault> = now.map(|(fault, _)| *fault).collect();
        if !has_quorum(&faults) {
            faults.retain(|fault| fault.flap().is_none());
            let intervals = if has_quorum(&faults) {
                &mut on_and_off
            } else {
                &mut lost
            };
            intervals.push((pair[0], pair[1]));
        }
    }
    Outages {
        lost: merged(lost),
        on_and_off: merged(on_and_off),
    }
}

/// Other nodes that a node exchanges packets with, in both directions, while these links are cut.
pub fn reached<'a>(nodes: &'a [String], cut: &[Link], node: &str) -> Vec<&'a String> {
    let others = nodes.iter().filter(|other| *other != node);
    others.filter(|other| !is_cut(cut, node, other)).collect()
}

/// Whether one of the links between two nodes is cut, in either direction.
fn is_cut(cut: &[Link], one: &str, other: &str) -> bool {
    cut.iter()
        .any(|(a, b)| (a == one && b == other) || (a == other && b == one))
}

/// Whether there is a quorum, with the fixed primary if there is one.
fn has_quorum(nodes: &[String], setup: &Setup, active_faults: &[&Fault], primary: Option<&String>) -> bool {
    let quorums = quorums(nodes, setup, active_faults);
    quorums
        .iter()
        .any(|members| primary.is_none_or(|primary| members.contains(&primary)))
}

/// Members of the largest quorum.
pub fn members<'a>(nodes: &'a [String], setup: &Setup, active_faults: &[&Fault]) -> Option<Vec<&'a String>> {
    quorums(nodes, setup, active_faults)
        .into_iter()
        .max_by_key(Vec::len)
}

/// All quorums: for each running node, the running nodes that it reaches, if they are enough.
fn quorums<'a>(nodes: &'a [String], setup: &Setup, active_faults: &[&Fault]) -> Vec<Vec<&'a String>> {
    let is_down = |node: &String| active_faults.iter().any(|fault| fault.stopped().contains(node));
    let are_disconnected = |a: &str, b: &str| active_faults.iter().any(|fault| is_cut(fault.cut(), a, b));
    let running: Vec<&String> = nodes.iter().filter(|node| !is_down(node)).collect();
    let reached = running.iter().map(|node| {
        let others = running.iter().filter(|other| !are_disconnected(node, other));
        others.copied().collect::<Vec<_>>()
    });
    let groups = setup.quorum(nodes);
    let is_enough = |reached: &Vec<&String>| {
        groups
            .iter()
            .all(|(group, needed)| reached.iter().filter(|node| group.contains(node)).count() >= *needed)
    };
    reached.filter(is_enough).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes() -> Vec<String> {
        (1..=5).map(|i| format!("n{i}")).collect()
    }

    fn kill(nodes: &[&str]) -> Fault {
        Fault::Kill {
            nodes: nodes.iter().map(ToString::to_string).collect(),
            power: false,
            flap: None,
            slow_start: None,
        }
    }

    #[test]
    fn a_quorum_has_a_majority_of_each_voting_role_and_one_node_of_each_other() {
        let roles = serde_json::json!({"roles": [
            {"name": "proposer", "nodes": ["n1", "n2"], "serves_clients": true, "votes": false},
            {"name": "acceptor", "nodes": ["n3", "n4", "n5"], "serves_clients": false, "votes": true},
        ]});
        let setup: Setup = serde_json::from_value(roles).unwrap();
        let survives = |down: &[&str]| has_quorum(&nodes(), &setup, &[&kill(down)], None);
        assert!(survives(&["n1", "n3"]));
        assert!(!survives(&["n1", "n2"]));
        assert!(!survives(&["n3", "n4"]));
    }

    #[test]
    fn a_restart_storm_interrupts_the_quorum() {
        let storm = Fault::Kill {
            nodes: ["n1", "n2", "n3"].map(str::to_owned).to_vec(),
            power: false,
            flap: Some(history::Flap {
                cut_ms: 20,
                whole_ms: 30,
            }),
            slow_start: None,
        };
        let span = |fault: &Fault, from: u64, to: u64| FaultSpan {
            id: 1,
            fault: fault.clone(),
            requested_ns: from,
            installed_ns: Some(from),
            healing_ns: Some(to),
            healed_ns: Some(to),
            felt: Some(true),
            trouble: None,
            evidence: Vec::new(),
        };
        let history = History {
            nodes: nodes(),
            ..History::default()
        };
        let outages = |faults: &[FaultSpan]| outages(&history, faults, 100);
        let storm = span(&storm, 10, 50);
        assert_eq!(outages(std::slice::from_ref(&storm)).on_and_off, [(10, 50)]);
        assert_eq!(outages(std::slice::from_ref(&storm)).lost, []);
        let kill = span(&kill(&["n3", "n4", "n5"]), 30, 40);
        let faults = [storm, kill];
        let both = outages(&faults);
        assert_eq!(both.on_and_off, [(10, 30), (40, 50)]);
        assert_eq!(
            both.lost,
            [(30, 40)],
            "nodes that stay down leave no quorum at any time"
        );
        assert_eq!(
            super::outages(&History::default(), &faults, 100),
            Outages::default(),
            "without names of nodes, nothing is known"
        );
    }

    fn one_way(from: &[&str], to: &[&str]) -> Fault {
        let cut = from
            .iter()
            .flat_map(|a| to.iter().map(move |b| (a.to_string(), b.to_string())))
            .collect();
        Fault::Partition {
            shape: "one-way".into(),
            sides: vec![],
            cut,
            flap: None,
        }
    }

    #[test]
    fn a_quorum_is_a_running_node_that_reaches_a_majority_both_ways() {
        let has_quorum =
            |active_faults: &[&Fault]| has_quorum(&nodes(), &Setup::default(), active_faults, None);
        assert!(has_quorum(&[]));
        assert!(has_quorum(&[&kill(&["n1", "n2"])]));
        assert!(!has_quorum(&[&kill(&["n1", "n2"]), &kill(&["n5"])]));
        let cut = one_way(&["n1", "n2"], &["n3", "n4", "n5"]);
        assert!(has_quorum(&[&cut]));
        assert_eq!(
            members(&nodes(), &Setup::default(), &[&cut]).unwrap(),
            ["n3", "n4", "n5"]
        );
        assert!(!has_quorum(&[&cut, &kill(&["n4"])]), "n3 and n5 are two of five");
    }

    #[test]
    fn a_quorum_needs_the_fixed_primary() {
        let nodes = nodes();
        let has_quorum =
            |active_faults: &[&Fault]| has_quorum(&nodes, &Setup::default(), active_faults, nodes.first());
        assert!(has_quorum(&[&kill(&["n2", "n3"])]));
        assert!(!has_quorum(&[&kill(&["n1"])]));
        assert!(!has_quorum(&[&one_way(&["n1", "n2"], &["n3", "n4", "n5"])]));
        // n1 and n2 do not reach each other, but both reach the others.
        assert!(has_quorum(&[&one_way(&["n1"], &["n2"])]));
    }
}

//! Simpler versions of a single fault: fewer nodes or links, no flapping, a shorter time.

use history::fault::Link;
use history::{Fault, Flap};
use nemesis::PlannedFault;
use std::collections::BTreeSet;

/// The shortest duration to try. Much shorter faults depend on the timing of the machine.
const SHORTEST_MS: u64 = 50;

/// Returns simpler versions of a fault in a cluster of `nodes`, the simplest first. Some may be
/// invalid, such as a plain kill where a trigger needs a power failure.
pub fn simpler(planned: &PlannedFault, nodes: &[String]) -> Vec<PlannedFault> {
    let faults = without_modifiers(&planned.fault)
        .into_iter()
        .chain(with_fewer_targets(&planned.fault, nodes));
    faults
        .map(|fault| PlannedFault {
            fault,
            ..planned.clone()
        })
        .chain(with_fewer_crashes(planned))
        .chain(shorter(planned))
        .collect()
}

/// The same fault without one of its crash points during recovery.
fn with_fewer_crashes(planned: &PlannedFault) -> impl Iterator<Item = PlannedFault> {
    (0..planned.in_recovery.len()).map(|index| {
        let mut simpler = planned.clone();
        simpler.in_recovery.remove(index);
        simpler
    })
}

/// The same fault without flapping, slow starts and power failures.
fn without_modifiers(fault: &Fault) -> Vec<Fault> {
    let mut simpler = match fault.clone() {
        Fault::Partition {
            shape, sides, cut, ..
        } => vec![Fault::Partition {
            shape,
            sides,
            cut,
            flap: None,
        }],
        Fault::Kill {
            nodes,
            power,
            flap,
            slow_start,
        } => {
            let kill = |power, flap, slow_start| Fault::Kill {
                nodes: nodes.clone(),
                power,
                flap,
                slow_start,
            };
            vec![
                kill(false, None, None),
                kill(power, None, slow_start),
                kill(power, flap, None),
                kill(false, flap, slow_start),
            ]
        }
        _ => Vec::new(),
    };
    simpler.retain(|other| other != fault);
    simpler
}

fn with_fewer_targets(fault: &Fault, nodes: &[String]) -> Vec<Fault> {
    match fault {
        Fault::Partition { sides, cut, flap, .. } => smallest_sides(sides)
            .flatten()
            .map(|node| isolate_node(node, nodes, *flap))
            .filter(|candidate| candidate.cut().len() < cut.len())
            .collect(),
        Fault::Packet {
            links,
            effect,
            matching,
        } => fewer_links(links)
            .into_iter()
            .map(|links| Fault::Packet {
                links,
                effect: *effect,
                matching: matching.clone(),
            })
            .collect(),
        other => other
            .nodes()
            .iter()
            .filter_map(|name| without_node(fault, name))
            .collect(),
    }
}

/// The sides of a partition with the fewest nodes.
fn smallest_sides(sides: &[Vec<String>]) -> impl Iterator<Item = &Vec<String>> {
    let size = sides.iter().map(Vec::len).min();
    sides.iter().filter(move |side| Some(side.len()) == size)
}

/// The partition that cuts off a single node.
fn isolate_node(node: &str, nodes: &[String], flap: Option<Flap>) -> Fault {
    let others: Vec<String> = nodes.iter().filter(|other| *other != node).cloned().collect();
    let both_ways = |other: &String| [(node.to_owned(), other.clone()), (other.clone(), node.to_owned())];
    Fault::Partition {
        shape: "one".to_owned(),
        cut: others.iter().flat_map(both_ways).collect(),
        sides: vec![vec![node.to_owned()], others],
        flap,
    }
}

/// Subsets of the links: all links of a single endpoint, or one direction of them.
fn fewer_links(links: &[Link]) -> Vec<Vec<Link>> {
    let subset = |is_kept: &dyn Fn(&Link) -> bool| -> Vec<Link> {
        links.iter().filter(|link| is_kept(link)).cloned().collect()
    };
    let hosts: BTreeSet<&String> = links.iter().flat_map(|(from, to)| [from, to]).collect();
    let mut subsets = Vec::new();
    for host in hosts {
        let own = subset(&|(from, to)| from == host || to == host);
        if own.len() < links.len() {
            subsets.push(own);
        } else {
            subsets.push(subset(&|(from, _)| from == host));
            subsets.push(subset(&|(_, to)| to == host));
        }
    }
    subsets.retain(|subset| !subset.is_empty() && subset.len() < links.len());
    subsets
}

/// The first or the second half of a fault. A triggered fault always starts at its trigger, so it has only a
/// first half.
fn shorter(planned: &PlannedFault) -> Vec<PlannedFault> {
    let half_ms = planned.end_ms.saturating_sub(planned.start_ms) / 2;
    if half_ms < SHORTEST_MS {
        return Vec::new();
    }
    let first = PlannedFault {
        end_ms: planned.start_ms + half_ms,
        ..planned.clone()
    };
    let second = PlannedFault {
        start_ms: planned.end_ms - half_ms,
        ..planned.clone()
    };
    match planned.when {
        Some(_) => vec![first],
        None => vec![first, second],
    }
}

/// Returns the fault without the given node, or `None` if no target remains.
pub fn without_node(fault: &Fault, name: &str) -> Option<Fault> {
    let mut fault = fault.clone();
    let is_other = |(from, to): &Link| from != name && to != name;
    let is_left = match &mut fault {
        Fault::Partition { sides, cut, .. } => {
            sides.iter_mut().for_each(|side| side.retain(|node| node != name));
            sides.retain(|side| !side.is_empty());
            cut.retain(is_other);
            !cut.is_empty()
        }
        Fault::Packet { links, .. } => {
            links.retain(is_other);
            !links.is_empty()
        }
        other => match other.node_list_mut() {
            Some(nodes) => {
                nodes.retain(|node| node != name);
                !nodes.is_empty()
            }
            // Client faults target no node.
            None => true,
        },
    };
    is_left.then_some(fault)
}

/// Whether a fault targets this node. A partition targets the nodes on its smallest sides.
pub fn targets_node(fault: &Fault, name: &str) -> bool {
    match fault {
        Fault::Partition { sides, .. } => smallest_sides(sides).flatten().any(|node| node == name),
        other => other.nodes().contains(&name),
    }
}

#[cfg(test)]
mod tests {
    use super::super::case::tests::case;
    use super::*;
    use history::text::fault as describe;

    /// Descriptions of the simpler versions of a fault, with their times.
    fn versions(fault: &str) -> Vec<String> {
        let case = case(fault);
        simpler(&case.faults[0], &case.nodes)
            .iter()
            .map(|planned| {
                format!(
                    "{} {}-{}",
                    describe(&planned.fault),
                    planned.start_ms,
                    planned.end_ms
                )
            })
            .collect()
    }

    #[test]
    fn a_restart_storm_of_two_nodes_becomes_one_kill() {
        let storm = r#"{"start_ms": 100, "end_ms": 300,
            "fault": {"kind": "kill", "nodes": ["n1", "n2"], "flap": {"cut_ms": 5, "whole_ms": 9}}}"#;
        let simpler = versions(storm);
        assert_eq!(simpler[0], "kill n1 n2 100-300");
        assert!(
            simpler.contains(&"restart storm n2 100-300".to_owned()),
            "{simpler:?}"
        );
        assert!(
            simpler.contains(&"restart storm n1 n2 100-200".to_owned()),
            "{simpler:?}"
        );
        assert!(
            simpler.contains(&"restart storm n1 n2 200-300".to_owned()),
            "{simpler:?}"
        );
        let plain = r#"{"start_ms": 100, "end_ms": 150, "fault": {"kind": "kill", "nodes": ["n1"]}}"#;
        assert_eq!(versions(plain), Vec::<String>::new());
    }

    #[test]
    fn a_partition_of_halves_isolates_one_node_and_that_is_the_simplest() {
        let halves = r#"{"start_ms": 0, "end_ms": 60, "fault": {"kind": "partition", "shape": "halves",
            "sides": [["n1", "n2"], ["n3", "n4", "n5"]],
            "cut": [["n1", "n3"], ["n1", "n4"], ["n1", "n5"], ["n2", "n3"], ["n2", "n4"], ["n2", "n5"],
                    ["n3", "n1"], ["n4", "n1"], ["n5", "n1"], ["n3", "n2"], ["n4", "n2"], ["n5", "n2"]]}}"#;
        assert_eq!(
            versions(halves),
            [
                "partition between n1 and n2 n3 n4 n5 0-60",
                "partition between n2 and n1 n3 n4 n5 0-60"
            ]
        );
        let case = case(halves);
        let isolated = &simpler(&case.faults[0], &case.nodes)[0];
        assert!(simpler(isolated, &case.nodes).is_empty());
        assert!(targets_node(&isolated.fault, "n1") && !targets_node(&isolated.fault, "n2"));
    }

    #[test]
    fn a_packet_fault_is_reduced_to_one_endpoint_and_then_to_one_direction() {
        let links = |links: &str| {
            versions(&format!(
                r#"{{"end_ms": 9, "fault": {{"kind": "packet", "links": [{links}], "effect": {{"does": "hold"}}}}}}"#
            ))
        };
        let apart = links(r#"["n1", "n2"], ["n2", "n1"], ["n3", "n4"]"#);
        assert!(apart.contains(&"hold n3 → n4 0-9".to_owned()), "{apart:?}");
        let pair = links(r#"["n1", "n2"], ["n2", "n1"]"#);
        assert!(pair.contains(&"hold n2 → n1 0-9".to_owned()), "{pair:?}");
        assert!(links(r#"["n1", "n2"]"#).is_empty());
    }

    #[test]
    fn a_fault_without_its_last_node_is_gone() {
        let case = case(r#"{"end_ms": 9, "fault": {"kind": "kill", "nodes": ["n1", "n2"]}}"#);
        let rest = without_node(&case.faults[0].fault, "n1").unwrap();
        assert_eq!(describe(&rest), "kill n2");
        assert_eq!(without_node(&rest, "n2"), None);
        assert_eq!(without_node(&rest, "n3"), Some(rest));
    }
}

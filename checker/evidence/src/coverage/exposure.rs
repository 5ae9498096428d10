//! Exposure to faults: how long a node was able to notice a fault.
//!
//! A node that is down notices neither a wrong clock nor lost packets. A node without a quorum makes no
//! progress, and so might not read its clock.

use super::intervals::{any_contains, changes};
use history::Fault;
use history::timeline::FaultSpan;

/// Longest uninterrupted time in which a running node was exposed to a fault.
///
/// A network fault requires both ends of a link to be running; a clock fault requires a quorum. `no_quorum`
/// holds the sorted intervals without a steady quorum. Nodes count as down for the whole of a restart storm.
pub fn longest_ns(span: &FaultSpan, all: &[FaultSpan], no_quorum: &[(u64, u64)], end_ns: u64) -> u64 {
    let Some((start_ns, end_ns)) = span.active_ns(end_ns) else {
        return 0;
    };
    // Nodes that other faults stopped, and when.
    let stops: Vec<(&[String], (u64, u64))> = all
        .iter()
        .filter(|other| other.id != span.id && !other.fault.stopped().is_empty())
        .filter_map(|other| Some((other.fault.stopped(), other.active_ns(end_ns)?)))
        .collect();
    let stopped = stops.iter().map(|(_, stopped)| stopped);
    let changes = changes(stopped.chain(no_quorum).copied(), (start_ns, end_ns));
    let (mut longest_ns, mut exposed_ns) = (0, 0);
    for &[from_ns, to_ns] in changes.array_windows() {
        let is_running = |node: &str| {
            !stops.iter().any(|(nodes, (stopped_ns, started_ns))| {
                *stopped_ns <= from_ns && from_ns < *started_ns && nodes.iter().any(|it| it == node)
            })
        };
        let is_idle = matches!(span.fault, Fault::Clock { .. }) && any_contains(no_quorum, from_ns);
        exposed_ns = if !is_idle && hits_running_node(&span.fault, is_running) {
            exposed_ns + (to_ns - from_ns)
        } else {
            0
        };
        longest_ns = longest_ns.max(exposed_ns);
    }
    longest_ns
}

fn hits_running_node(fault: &Fault, is_running: impl Fn(&str) -> bool) -> bool {
    match fault {
        Fault::Partition { cut: links, .. } | Fault::Packet { links, .. } => {
            links.iter().any(|(from, to)| is_running(from) && is_running(to))
        }
        _ => fault.nodes().into_iter().any(is_running),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use history::fault::ClockEffect;

    fn span(id: u32, fault: Fault, from: u64, to: u64) -> FaultSpan {
        FaultSpan {
            id,
            fault,
            requested_ns: from,
            installed_ns: Some(from),
            healing_ns: Some(to),
            healed_ns: Some(to),
            felt: Some(false),
            trouble: None,
            evidence: Vec::new(),
        }
    }

    fn pause(id: u32, nodes: &[&str], from: u64, to: u64) -> FaultSpan {
        let nodes = nodes.iter().map(ToString::to_string).collect();
        span(id, Fault::Pause { nodes }, from, to)
    }

    #[test]
    fn a_fault_without_end_does_not_overflow() {
        let endless = pause(1, &["n1"], 10, u64::MAX);
        let other = pause(2, &["n2"], 20, 30);
        let all = [endless.clone(), other];
        assert_eq!(longest_ns(&endless, &all, &[], u64::MAX), u64::MAX - 10);
    }

    #[test]
    fn a_clock_fault_needs_one_running_node_and_a_link_fault_two() {
        let clock = |nodes: &[&str]| Fault::Clock {
            nodes: nodes.iter().map(ToString::to_string).collect(),
            effect: ClockEffect::Offset { ms: 5 },
        };
        let link = Fault::Packet {
            links: vec![("n1".to_owned(), "n2".to_owned())],
            effect: history::fault::PacketEffect::Drop,
            matching: None,
        };
        let all = [pause(7, &["n1"], 20, 50), pause(8, &["n2"], 60, 70)];
        for (fault, with_quorum, without) in [
            (clock(&["n1"]), 50, 30),
            (clock(&["n2"]), 60, 60),
            (clock(&["n3"]), 100, 80),
            (clock(&["n1", "n2"]), 100, 80),
            (link, 30, 30),
        ] {
            let span = span(1, fault, 0, 100);
            let longest = |no_quorum: &[_]| longest_ns(&span, &all, no_quorum, 1_000);
            assert_eq!(longest(&[]), with_quorum, "{:?}", span.fault);
            assert_eq!(longest(&[(80, 200)]), without, "{:?}", span.fault);
        }
        let never = FaultSpan {
            installed_ns: None,
            ..span(1, clock(&["n1"]), 0, 100)
        };
        assert_eq!(longest_ns(&never, &all, &[], 1_000), 0);
    }
}

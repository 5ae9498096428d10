//! The rule that no node stops responding in a run without faults. Runs with faults instead check that every
//! node recovered.

use crate::{Failure, Rule, recorded, table};
use history::text::{names, seconds};
use history::timeline::phase_start_ns;
use history::{History, Outcome, Phase};

/// A node is silent if at least this many operations timed out since its last response.
const TIMEOUTS_MIN: usize = 3;

/// The operations through a node since its last success.
#[derive(Clone, Copy, Default)]
struct Silence {
    /// End of the last success; `None` if the node never served an operation.
    since_ns: Option<u64>,
    timed_out: usize,
    /// Whether a final operation timed out.
    is_final: bool,
}

/// Finds nodes that served operations at first, but stopped responding during the main phase and never
/// responded again. `None` if there is no such node, or if only the primary serves clients.
///
/// A node that refuses operations is not silent: it may no longer be the primary.
pub(crate) fn stopped_answering(history: &History) -> Option<Rule> {
    let final_ns = recorded::final_ops_ns(history).filter(|_| !recorded::is_served_by_primary(history))?;
    let recover_ns = phase_start_ns(history, Phase::Recover)?;
    let mut nodes = vec![Silence::default(); history.nodes.len()];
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
            Outcome::Fail => (node.timed_out, node.is_final) = (0, false),
            // The final phase reached its deadline before the client timed out.
            Outcome::Info if operation.end_ns == u64::MAX => {}
            Outcome::Info => {
                node.timed_out += 1;
                node.is_final |= operation.start_ns >= final_ns;
            }
        }
    }
    let is_silent = |node: &Silence| {
        let served = node.since_ns.is_some_and(|since_ns| since_ns < recover_ns);
        served && node.is_final && node.timed_out >= TIMEOUTS_MIN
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
    fn a_node_that_stops_responding_is_reported() {
        let value = rule_message("info").unwrap();
        assert_eq!(value, "no operation through n3 succeeded after 5.0 s");
        assert_eq!(rule_message("ok"), None);
        assert_eq!(
            rule_message("fail"),
            None,
            "it may have lost the role of the primary"
        );
    }
}

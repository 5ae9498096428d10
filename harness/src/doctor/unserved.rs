//! Explains why no node has served a request. `failover_ms` is advised only if a longer wait may help.

use super::session::{Attempt, Session};
use super::testbed::Testbed;
use super::{hints, localhost};
use crate::client::Failure;

/// How a probe has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeFailure {
    Refused,
    TimedOut,
    Transport,
}

impl ProbeFailure {
    pub fn of(attempt: &Attempt) -> ProbeFailure {
        let exchange = &attempt.exchange;
        if exchange.failure == Failure::TimedOut {
            ProbeFailure::TimedOut
        } else if exchange.received.is_empty()
            || hints::has_no_result(exchange) && !attempt.is_from_follower()
        {
            ProbeFailure::Transport
        } else {
            ProbeFailure::Refused
        }
    }
}

/// The likely cause or the remedy, from the last probe of each node.
pub async fn explain(testbed: &Testbed, session: &Session) -> String {
    let nodes_with = |failure: ProbeFailure| {
        let nodes = session.probe_failures.iter().filter(|(_, it)| **it == failure);
        Vec::from_iter(nodes.map(|(node, _)| session.node_name(*node)))
    };
    let (refusing, silent) = (
        nodes_with(ProbeFailure::Refused),
        nodes_with(ProbeFailure::TimedOut),
    );
    if let Some((node, port)) = localhost::unlisted_ports(&testbed.cluster).await.first() {
        format!("the other nodes cannot reach {node}'s port {port}: add such ports to `ports`")
    } else if refusing.is_empty() && silent.is_empty() {
        "the requests end in transport errors".to_owned()
    } else if !refusing.is_empty() && !silent.is_empty() {
        format!(
            "{} did not refuse, but timed out: a leader may be unable to commit",
            silent.join(", ")
        )
    } else if testbed.failover.is_zero() {
        "if the first election takes longer, set failover_ms in the descriptor".to_owned()
    } else {
        "that includes the failover time, so check in the logs that the nodes reach each other".to_owned()
    }
}

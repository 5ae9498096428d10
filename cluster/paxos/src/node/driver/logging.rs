//! Log lines and metrics for the outputs of instances. Long values are truncated.

use super::Driver;
use crate::ballot::{Ballot, NodeId};
use crate::instance::{Delay, DurableState, Output};
use crate::message::{Message, Proposal};
use std::sync::Arc;

impl Driver {
    /// Counts and logs an output. `persisted` is the accepted proposal in the state persisted
    /// before it.
    pub(super) fn count_and_log(&self, name: &Arc<str>, output: &Output, persisted: Option<&Proposal>) {
        match output {
            Output::Broadcast(Message::Prepare { ballot }) => {
                self.metrics.attempts.inc();
                tracing::info!("prepare decree={name} ballot={ballot}");
            }
            Output::Broadcast(Message::Accept { proposal }) => {
                tracing::info!(
                    "propose decree={name} ballot={} value={}",
                    proposal.ballot,
                    proposal.value
                );
            }
            Output::Send(to, Message::Promised { ballot, accepted }) => {
                self.metrics.promises.inc();
                tracing::info!("{}", promised(name, ballot, to, accepted.as_ref()));
            }
            Output::Send(to, Message::Accepted { ballot }) => {
                self.metrics.acceptances.inc();
                tracing::info!("{}", accepted(name, ballot, to, persisted));
            }
            Output::Send(_, Message::Refused { ballot, promised }) => {
                self.metrics.refusals.inc();
                tracing::info!("refused decree={name} ballot={ballot} promised={promised}");
            }
            Output::PersistLater(DurableState {
                learned: Some(value), ..
            }) => {
                tracing::info!("learned decree={name} value={value}");
            }
            Output::SetTimer(Delay::BackOff { .. }) => {
                self.metrics.overtaken.inc();
            }
            _ => {}
        }
    }
}

/// The log line of a promise and the accepted proposal that it reports.
fn promised(name: &str, ballot: &Ballot, to: &NodeId, accepted: Option<&Proposal>) -> String {
    let reported =
        accepted.map_or_default(|proposal| format!(" accepted={} value={}", proposal.ballot, proposal.value));
    format!("promised decree={name} ballot={ballot} to={to}{reported}")
}

/// The log line of an acceptance, with the persisted value. Planted bugs may persist another
/// ballot, or none.
fn accepted(name: &str, ballot: &Ballot, from: &NodeId, persisted: Option<&Proposal>) -> String {
    let kept = match persisted {
        Some(proposal) if proposal.ballot == *ballot => format!(" value={}", proposal.value),
        Some(proposal) => format!(" kept={} value={}", proposal.ballot, proposal.value),
        None => " kept=nothing".to_owned(),
    };
    format!("accepted decree={name} ballot={ballot}{kept} from={from}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::Value;
    use serde_json::json;

    fn ballot(round: u64) -> Ballot {
        Ballot {
            round,
            node: NodeId::new("n2"),
            start: 1,
        }
    }

    fn proposal(round: u64, value: &serde_json::Value) -> Proposal {
        Proposal {
            ballot: ballot(round),
            value: Value::new(value).unwrap(),
        }
    }

    #[test]
    fn log_lines_name_the_accepted_value() {
        let (proposer, current) = (NodeId::new("n3"), proposal(4, &json!(17)));
        let line = |persisted| accepted("7", &ballot(4), &proposer, persisted);
        assert_eq!(
            line(Some(&current)),
            "accepted decree=7 ballot=4.n2 value=17 from=n3"
        );
        let older = proposal(1, &json!(42));
        let expected = "accepted decree=7 ballot=4.n2 kept=1.n2 value=42 from=n3";
        assert_eq!(line(Some(&older)), expected);
        assert_eq!(line(None), "accepted decree=7 ballot=4.n2 kept=nothing from=n3");
        let line = promised("7", &ballot(4), &proposer, Some(&older));
        assert_eq!(line, "promised decree=7 ballot=4.n2 to=n3 accepted=1.n2 value=42");
        assert_eq!(
            promised("7", &ballot(4), &proposer, None),
            "promised decree=7 ballot=4.n2 to=n3"
        );
    }

    #[test]
    fn long_values_are_truncated() {
        let long = proposal(4, &json!("x".repeat(10_000)));
        let line = accepted("7", &ballot(4), &NodeId::new("n3"), Some(&long));
        assert!(line.contains('…') && line.len() < 200, "{line}");
    }
}

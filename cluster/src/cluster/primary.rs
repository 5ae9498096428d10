//! Asks nodes whether they are the primary, as defined by `[node.primary]` in the descriptor.
//!
//! All nodes are queried concurrently, each with a timeout. Two nodes may both claim to be the primary,
//! because an old primary may not have noticed yet that it was replaced. The caller must handle that case.

use super::node::Node;
use super::{NodeState, Shared};
use crate::process::describe_status;
use descriptor::PrimaryProbe;
use history::text::visible;
use protocols::{resp, secret, sql};
use std::sync::Arc;
use tokio::task::JoinSet;

/// Maximum length of a reason, in characters.
const REASON_CHARS_MAX: usize = 120;

/// The result of asking a node whether it is the primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrimaryAnswer {
    /// Name of the node.
    pub node: String,
    /// `Ok` if the node is the primary.
    pub answer: Result<(), NotPrimary>,
}

/// Why a node does not count as the primary, in one line without control characters.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotPrimary {
    /// The node responded that it is not the primary.
    #[error("{0}")]
    Denied(String),
    /// The node did not respond, or could not be queried.
    #[error("{0}")]
    Silent(String),
}

impl Shared {
    /// Queries all nodes concurrently and returns the results in node order. Dropping the future cancels the
    /// requests.
    pub(super) async fn ask_for_primary(self: &Arc<Self>) -> Vec<PrimaryAnswer> {
        let mut requests = JoinSet::new();
        for index in 0..self.nodes.len() {
            let shared = Arc::clone(self);
            requests.spawn(async move { (index, shared.is_primary(index).await) });
        }
        let mut answers = requests.join_all().await;
        answers.sort_by_key(|(index, _)| *index);
        answers
            .into_iter()
            .map(|(index, answer)| PrimaryAnswer {
                node: self.nodes[index].name.clone(),
                answer,
            })
            .collect()
    }

    /// Queries one node. Returns the reason if the node is not the primary.
    pub(super) async fn is_primary(&self, index: usize) -> Result<(), NotPrimary> {
        let node = &self.nodes[index];
        let (Some(probe), Some(recipe)) = (&node.primary, &self.spec.system.node.primary) else {
            let reason = "the descriptor has no [node.primary]";
            return Err(NotPrimary::Silent(reason.to_owned()));
        };
        let state = node.state();
        if state != NodeState::Up {
            return Err(NotPrimary::Silent(state.to_string()));
        }
        let request = self.ask(node, probe);
        let answer = tokio::time::timeout(recipe.timeout, request).await;
        answer.unwrap_or_else(|_| {
            let reason = format!("no response within {} ms", recipe.timeout.as_millis());
            Err(NotPrimary::Silent(reason))
        })
    }

    /// Sends the probe to a node and checks the response.
    async fn ask(&self, node: &Node, probe: &PrimaryProbe) -> Result<(), NotPrimary> {
        let connector = &node.access.connector;
        let denied =
            |reason: descriptor::Invalid| NotPrimary::Denied(secret::mask(&reason.to_string()).into_owned());
        match probe {
            PrimaryProbe::Http(request, expected) => {
                let answer = connector.exchange(request).await;
                let (status, body) = answer.map_err(|error| NotPrimary::Silent(short(error)))?;
                expected.check(status, &body).map_err(denied)
            }
            PrimaryProbe::Resp(address, words, expected) => {
                let reply = resp::ask(connector, &address.ip().to_string(), address.port(), words).await;
                let reply = reply.map_err(|error| NotPrimary::Silent(short(error)))?;
                expected.check(&reply).map_err(denied)
            }
            PrimaryProbe::Sql(url, question) => match sql::ask(connector, url, question).await {
                Ok(true) => Ok(()),
                Ok(false) => Err(NotPrimary::Denied(
                    "the query result is false or empty".to_owned(),
                )),
                Err(error) => Err(NotPrimary::Silent(short(error))),
            },
            PrimaryProbe::Program(argv) => {
                let status = node.run_probe_program(argv, "primary", self.spec.epoch).await;
                let status = status.map_err(|error| NotPrimary::Silent(short(error)))?;
                if status.success() {
                    Ok(())
                } else {
                    Err(NotPrimary::Denied(describe_status(status)))
                }
            }
        }
    }
}

fn short(reason: impl std::fmt::Display) -> String {
    visible(&secret::mask(&reason.to_string()), REASON_CHARS_MAX)
}

//! Asking nodes whether they are the primary, as `[node.primary]` of the descriptor describes it.
//!
//! All nodes are asked at once, each with a time limit. Two nodes may both say yes: one of them may
//! not have noticed yet that it was replaced. The caller decides what to do then.

use super::node::Node;
use super::readiness::{innermost, send_command};
use super::{NodeState, Shared};
use crate::error::{Error, failure};
use crate::process::describe_status;
use descriptor::{HttpRequest, PrimaryProbe};
use history::text::visible;
use protocols::sql;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// Size limit of the body of an answer.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Length limit of a reason, in characters.
const REASON_CHARS_MAX: usize = 120;

/// A node's answer to the question whether it is the primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrimaryAnswer {
    /// Name of the node.
    pub node: String,
    /// `Ok` if it is the primary.
    pub answer: Result<(), NotPrimary>,
}

/// Why a node does not count as the primary, in one line without control characters.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotPrimary {
    /// It answered that it is not.
    #[error("{0}")]
    Denied(String),
    /// It gave no answer, or could not be asked.
    #[error("{0}")]
    Silent(String),
}

impl Shared {
    /// Asks all nodes at once and returns their answers in order. Dropping the future cancels the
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

    /// Asks one node. Returns the reason if it is not the primary.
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
        let asking = self.ask(node, probe, recipe.timeout);
        let answer = tokio::time::timeout(recipe.timeout, asking).await;
        answer.unwrap_or_else(|_| {
            let reason = format!("no answer within {} ms", recipe.timeout.as_millis());
            Err(NotPrimary::Silent(reason))
        })
    }

    /// Sends the question to a node, and compares its answer with the expected one.
    async fn ask(&self, node: &Node, probe: &PrimaryProbe, timeout: Duration) -> Result<(), NotPrimary> {
        match probe {
            PrimaryProbe::Http(request, expected) => {
                let answer = self.exchange(request, timeout).await;
                let (status, body) = answer.map_err(|error| NotPrimary::Silent(error.to_string()))?;
                expected
                    .check(status, &body)
                    .map_err(|reason| NotPrimary::Denied(reason.to_string()))
            }
            PrimaryProbe::Resp(address, words, expected) => {
                let reply = send_command(*address, words).await;
                let reply = reply.map_err(|error| NotPrimary::Silent(short(error)))?;
                expected
                    .check(&reply)
                    .map_err(|reason| NotPrimary::Denied(reason.to_string()))
            }
            PrimaryProbe::Sql(url, question) => match sql::ask(url, question).await {
                Ok(true) => Ok(()),
                Ok(false) => Err(NotPrimary::Denied("the answer is no".to_owned())),
                Err(error) => Err(NotPrimary::Silent(short(error))),
            },
            PrimaryProbe::Program(argv) => {
                let status = node.ask_program(argv, "primary", self.spec.epoch).await;
                let status = status.map_err(|error| NotPrimary::Silent(short(error)))?;
                match status.success() {
                    true => Ok(()),
                    false => Err(NotPrimary::Denied(describe_status(status))),
                }
            }
        }
    }

    /// Sends an HTTP request and returns the status and the body of the answer.
    pub(super) async fn exchange(
        &self,
        request: &HttpRequest,
        timeout: Duration,
    ) -> Result<(u16, Vec<u8>), Error> {
        let method = reqwest::Method::from_bytes(request.method.as_bytes())
            .expect("methods are checked when the descriptor is read");
        let mut builder = self.http.request(method, &request.url).timeout(timeout);
        for (name, value) in &request.headers {
            builder = builder.header(name, value);
        }
        if let Some(body) = &request.body {
            builder = builder.body(body.clone());
        }
        let reason = |error: reqwest::Error| failure!("{}", short(innermost(&error)));
        let mut response = builder.send().await.map_err(reason)?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(reason)? {
            if body.len() + chunk.len() > BODY_BYTES_MAX {
                return Err(failure!("the answer is longer than {BODY_BYTES_MAX} bytes"));
            }
            body.extend_from_slice(&chunk);
        }
        Ok((response.status().as_u16(), body))
    }
}

fn short(reason: impl std::fmt::Display) -> String {
    visible(&reason.to_string(), REASON_CHARS_MAX)
}

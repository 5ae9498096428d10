//! The HTTP API for clients. Only the leader serves updates and consistent reads.
//!
//! An error has the outcome `failed` if the request had no effect and never will, otherwise
//! `unknown`. A checker relies on this distinction, and so does a client that retries.

use std::fmt::Display;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use openraft::errors::{ClientWriteError, RaftError};
use openraft::{BasicNode, ChangeMembers, RaftNetworkFactory, ReadPolicy};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::Raft;
use crate::network::{Message, Network};
use crate::state_machine::{Command, StateMachine};

#[derive(Clone)]
struct Node {
    raft: Raft,
    machine: StateMachine,
    network: Network,
}

type Answer = Result<Json<Value>, Error>;

/// The routes for clients and for membership changes.
pub fn routes(raft: Raft, machine: StateMachine, network: Network) -> Router {
    Router::new()
        .route("/status", get(status))
        .route("/read/{consistency}/{key}", get(read))
        .route("/update", post(update))
        .route("/members", get(members))
        .route("/members/{id}", put(add_member).delete(remove_member))
        .with_state(Node {
            raft,
            machine,
            network,
        })
}

async fn status(State(node): State<Node>) -> Json<Value> {
    Json(json!({ "leader": node.raft.is_leader() }))
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Consistency {
    /// A quorum confirms that this node still leads.
    Linearizable,
    /// The leader relies on its lease, and therefore on bounded clock drift.
    Lease,
    /// Any node responds, possibly with a stale value.
    Local,
}

/// Returns `{"value": …}`, or `{}` for an absent key.
async fn read(State(node): State<Node>, Path((consistency, key)): Path<(Consistency, String)>) -> Answer {
    let policy = match consistency {
        Consistency::Linearizable => Some(ReadPolicy::ReadIndex),
        Consistency::Lease => Some(ReadPolicy::LeaseRead),
        Consistency::Local => None,
    };
    if let Some(policy) = policy {
        node.raft
            .ensure_linearizable(policy)
            .await
            .map_err(Error::failed)?;
    }
    let value = node.machine.get(&key).await;
    Ok(Json(value.map_or(json!({}), |value| json!({ "value": value }))))
}

async fn update(State(node): State<Node>, Json(command): Json<Command>) -> Answer {
    match node.raft.client_write(command).await {
        Ok(response) if response.data => Ok(Json(json!({}))),
        Ok(_) => Err(Error(
            StatusCode::CONFLICT,
            "failed",
            "the key has another value".to_owned(),
        )),
        // Only this error means that the entry never reached a log. An entry that this node has discarded
        // (`LogEntryDiscarded`) may still be committed by another node.
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => {
            Err(Error::failed("not the leader"))
        }
        Err(error) => Err(Error::unknown(error)),
    }
}

/// Returns the voters of the last membership that this node has applied.
async fn members(State(node): State<Node>) -> Json<Value> {
    let members = node.machine.members().await;
    Json(
        members
            .voter_ids()
            .map(|id| json!({ "id": id.to_string() }))
            .collect(),
    )
}

async fn add_member(State(node): State<Node>, Path(id): Path<u64>, Json(address): Json<BasicNode>) -> Answer {
    change_members(node, ChangeMembers::AddVoters([(id, address)].into())).await
}

async fn remove_member(State(node): State<Node>, Path(id): Path<u64>) -> Answer {
    change_members(node, ChangeMembers::RemoveVoters([id].into())).await
}

/// Forwards the change if the library names another node as the leader.
async fn change_members(mut node: Node, change: ChangeMembers<u64, BasicNode>) -> Answer {
    let (raft, local) = (node.raft.clone(), change.clone());
    // A separate task completes both log entries of the change, even if the client disconnects.
    let task = tokio::spawn(async move { raft.change_membership(local, false).await });
    let Err(error) = task.await.map_err(Error::unknown)? else {
        return Ok(Json(json!({})));
    };
    let leader = error
        .forward_to_leader()
        .and_then(|hint| hint.leader_id.zip(hint.leader_node.as_ref()));
    let (id, address) = leader.ok_or_else(|| Error::unknown(&error))?;
    let peer = node.network.new_client(id, address).await;
    peer.send(Message::ChangeMembers(change))
        .await
        .map(Json)
        .map_err(Error::unknown)
}

/// The status, the outcome and the message of an unsuccessful request.
pub struct Error(StatusCode, &'static str, String);

impl Error {
    fn failed(cause: impl Display) -> Self {
        Self(StatusCode::SERVICE_UNAVAILABLE, "failed", cause.to_string())
    }

    /// An indefinite error: the request may have taken effect, or may do so later.
    pub fn unknown(cause: impl Display) -> Self {
        Self(StatusCode::INTERNAL_SERVER_ERROR, "unknown", cause.to_string())
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        let Self(status, outcome, error) = self;
        (status, Json(json!({ "outcome": outcome, "error": error }))).into_response()
    }
}

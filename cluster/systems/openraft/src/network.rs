//! Raft's messages between nodes, as JSON over HTTP: the sending and the receiving side.

use std::time::Duration;

use axum::extract::{DefaultBodyLimit, State};
use axum::routing::post;
use axum::{Json, Router};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::{SnapshotMetaOf, SnapshotOf, VoteOf};
use openraft::{BasicNode, ChangeMembers, RaftNetworkFactory, RaftNetworkV2, Snapshot};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::Error;
use crate::state_machine::Values;
use crate::{Raft, Types};

/// Timeout for every message. For entries, the library suggests less than a heartbeat interval, which a
/// follower with a slow disk could never meet.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A request from one node to another.
#[derive(Serialize, Deserialize)]
pub enum Message {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    Snapshot(VoteOf<Types>, SnapshotMetaOf<Types>, Values),
    ChangeMembers(ChangeMembers<u64, BasicNode>),
}

/// The route for messages to node `id`. A message for a former member at the same address gets 404.
pub fn routes(id: u64, raft: Raft) -> Router {
    Router::new()
        .route(&format!("/raft/{id}"), post(receive))
        .layer(DefaultBodyLimit::disable())
        .with_state(raft)
}

async fn receive(State(raft): State<Raft>, Json(message): Json<Message>) -> Result<Json<Value>, Error> {
    answer(raft, message).await.map(Json).map_err(Error::unknown)
}

async fn answer(raft: Raft, message: Message) -> anyhow::Result<Value> {
    Ok(match message {
        Message::Append(request) => json!(raft.append_entries(request).await?),
        Message::Vote(request) => json!(raft.vote(request).await?),
        Message::Snapshot(vote, meta, snapshot) => {
            let snapshot = Snapshot { meta, snapshot };
            json!(raft.install_full_snapshot(vote, snapshot).await?)
        }
        Message::ChangeMembers(change) => {
            // A change can take two log entries. Run it in a separate task, so that it completes even if the
            // sender disconnects.
            tokio::spawn(async move { raft.change_membership(change, false).await }).await??;
            json!({})
        }
    })
}

/// The pool of connections to other nodes.
#[derive(Clone)]
pub struct Network(reqwest::Client);

impl Network {
    /// Creates an empty pool, which ignores proxies in the environment.
    pub fn new() -> reqwest::Result<Self> {
        reqwest::Client::builder()
            .no_proxy()
            .timeout(TIMEOUT)
            .build()
            .map(Self)
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, id: u64, node: &BasicNode) -> Peer {
        Peer {
            client: self.0.clone(),
            url: format!("http://{}/raft/{id}", node.addr),
        }
    }
}

/// The sender of messages to one node.
pub struct Peer {
    client: reqwest::Client,
    url: String,
}

impl Peer {
    /// Reports every error as `Unreachable`, so that the library waits before it retries.
    pub async fn send<T: DeserializeOwned>(&self, message: Message) -> Result<T, Unreachable<Types>> {
        let request = self.client.post(&self.url).json(&message);
        let response = async { request.send().await?.error_for_status()?.json().await };
        response
            .await
            .map_err(|error: reqwest::Error| Unreachable::new(&error))
    }
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = Values;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        Ok(self.send(Message::Append(request)).await?)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self.send(Message::Vote(request)).await?)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, Values>,
        _cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        Ok(self
            .send(Message::Snapshot(vote, snapshot.meta, snapshot.snapshot))
            .await?)
    }
}

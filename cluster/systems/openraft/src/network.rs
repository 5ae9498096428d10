//! Raft's messages between nodes, as JSON over HTTP: the sending and the receiving side.

#[cfg(feature = "v0-10-2")]
mod append_response;
/// Earlier versions have a serialisable response.
#[cfg(not(feature = "v0-10-2"))]
mod append_response {
    pub use openraft::raft::AppendEntriesResponse as AppendResult;
    pub use std::convert::{identity as decode, identity as encode};
}

use std::time::Duration;

use axum::extract::{DefaultBodyLimit, State};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse,
};
use openraft::type_config::alias::{SnapshotMetaOf, SnapshotOf, VoteOf};
use openraft::{BasicNode, ChangeMembers, RaftNetworkFactory, RaftNetworkV2, Snapshot};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::append_response::{AppendResult, decode, encode};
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
    PreVote(VoteRequest<Types>),
    Transfer(TransferLeaderRequest<Types>),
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

async fn receive(State(raft): State<Raft>, Json(message): Json<Message>) -> Result<Response, Error> {
    answer(raft, message).await.map_err(Error::unknown)
}

async fn answer(raft: Raft, message: Message) -> anyhow::Result<Response> {
    Ok(match message {
        Message::Append(request) => Json(encode(raft.append_entries(request).await?)).into_response(),
        Message::Vote(request) => Json(raft.vote(request).await?).into_response(),
        Message::PreVote(request) => Json(raft.pre_vote(request).await?).into_response(),
        Message::Transfer(request) => Json(raft.handle_transfer_leader(request).await?).into_response(),
        Message::Snapshot(vote, meta, snapshot) => {
            let snapshot = Snapshot { meta, snapshot };
            Json(raft.install_full_snapshot(vote, snapshot).await?).into_response()
        }
        Message::ChangeMembers(change) => {
            // A change can take two log entries. Run it in a separate task, so that it completes even if the
            // sender disconnects.
            tokio::spawn(async move { raft.change_membership(change, false).await }).await??;
            Json(json!({})).into_response()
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
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        Ok(decode(self.send(Message::Append(request)).await?))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self.send(Message::Vote(request)).await?)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self.send(Message::PreVote(request)).await?)
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        Ok(self.send(Message::Transfer(request)).await?)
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

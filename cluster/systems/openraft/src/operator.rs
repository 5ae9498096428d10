//! The HTTP API for operators. Status 200 means only that the library has queued the request; a node ignores
//! a request that does not suit its role.

use axum::Router;
use axum::extract::{Path, State};
use axum::routing::post;

use crate::Raft;
use crate::api::Error;

/// The routes for the library's triggers. Membership changes are in [`crate::api`].
pub fn routes(raft: Raft) -> Router {
    Router::new()
        .route("/transfer/{id}", post(transfer))
        .route("/elect", post(elect))
        .route("/snapshot", post(snapshot))
        .route("/purge", post(purge))
        .with_state(raft)
}

async fn transfer(State(raft): State<Raft>, Path(id): Path<u64>) -> Result<(), Error> {
    raft.trigger().transfer_leader(id).await.map_err(Error::unknown)
}

async fn elect(State(raft): State<Raft>) -> Result<(), Error> {
    let pre_vote = raft.config().enable_pre_vote == Some(true);
    raft.trigger().elect(pre_vote).await.map_err(Error::unknown)
}

async fn snapshot(State(raft): State<Raft>) -> Result<(), Error> {
    raft.trigger().snapshot().await.map_err(Error::unknown)
}

/// Deletes all log entries that the latest snapshot covers.
async fn purge(State(raft): State<Raft>) -> Result<(), Error> {
    raft.trigger().purge_log(u64::MAX).await.map_err(Error::unknown)
}

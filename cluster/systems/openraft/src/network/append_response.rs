//! The wire format of the response to AppendEntries, which version 0.10.2 leaves to the application.

pub use openraft::raft::AppendResult;
use openraft::raft::{AppendError, ConflictHint};
use openraft::type_config::alias::{LogIdOf, VoteOf};
use serde::{Deserialize, Serialize};

use crate::Types;

/// A serialisable [`AppendResult`].
#[derive(Serialize, Deserialize)]
pub enum AppendResponse {
    Success(Option<LogIdOf<Types>>),
    Conflict {
        log_id: LogIdOf<Types>,
        hint: Option<Vec<LogIdOf<Types>>>,
    },
    HigherVote(VoteOf<Types>),
}

pub fn encode(result: AppendResult<Types>) -> AppendResponse {
    match result {
        Ok(last) => AppendResponse::Success(last),
        Err(AppendError::Conflict { log_id, hint }) => AppendResponse::Conflict {
            log_id,
            hint: hint.map(|hint| hint.log_ids),
        },
        Err(AppendError::HigherVote(vote)) => AppendResponse::HigherVote(vote),
    }
}

pub fn decode(response: AppendResponse) -> AppendResult<Types> {
    match response {
        AppendResponse::Success(last) => Ok(last),
        AppendResponse::Conflict { log_id, hint } => Err(AppendError::Conflict {
            log_id,
            hint: hint.map(ConflictHint::new),
        }),
        AppendResponse::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
    }
}

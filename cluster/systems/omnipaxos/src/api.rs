//! The HTTP API. Its statuses tell a client whether an operation took effect:
//!
//! | status | meaning |
//! |---|---|
//! | 200 | The operation took effect. `value` is the key's value afterwards, if it has one. |
//! | 409 | The compare-and-set found another value and changed nothing. |
//! | 501 | An operator requested a snapshot, but snapshots are disabled. |
//! | 503 | The node has no leader and did not propose the operation. |
//! | 504 | Unknown: the operation may have taken effect, or may do so later. |

use std::sync::mpsc::Sender;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::replica::{Event, Refusal, Request};
use crate::store::Operation;

const TIMEOUT: Duration = Duration::from_secs(2);

type Events = State<Sender<Event>>;
type Answer = (StatusCode, Json<Value>);

pub fn router(events: Sender<Event>) -> Router {
    Router::new()
        .route("/keys/{key}", get(read).put(write))
        .route("/keys/{key}/cas", post(cas))
        .route("/keys/{key}/append", post(append))
        .route("/keys/{key}/local", get(read_local))
        .route("/status", get(|events| ask(events, Request::Status)))
        .route("/elect", post(|events| ask(events, Request::Elect)))
        .route("/priority/{priority}", post(set_priority))
        .route("/snapshot", post(|events| ask(events, Request::Snapshot)))
        .with_state(events)
}

async fn read(events: Events, Path(key): Path<String>) -> Answer {
    ask(events, Request::Propose(key, Operation::Read)).await
}

async fn write(events: Events, Path(key): Path<String>, Json(value): Json<Value>) -> Answer {
    ask(events, Request::Propose(key, Operation::Write(value))).await
}

async fn cas(events: Events, Path(key): Path<String>, Json([old, new]): Json<[Value; 2]>) -> Answer {
    ask(events, Request::Propose(key, Operation::Cas { old, new })).await
}

async fn append(events: Events, Path(key): Path<String>, Json(element): Json<Value>) -> Answer {
    ask(events, Request::Propose(key, Operation::Append(element))).await
}

async fn read_local(events: Events, Path(key): Path<String>) -> Answer {
    ask(events, Request::ReadLocal(key)).await
}

async fn set_priority(events: Events, Path(priority): Path<u32>) -> Answer {
    ask(events, Request::SetPriority(priority)).await
}

async fn ask(State(events): Events, request: Request) -> Answer {
    let (reply, result) = oneshot::channel();
    // A failed send drops `reply`, which ends the wait below.
    let _ = events.send(Event::Request(request, reply));
    let (status, error) = match timeout(TIMEOUT, result).await {
        Ok(Ok(Ok(Value::Null))) => return (StatusCode::OK, Json(json!({}))),
        Ok(Ok(Ok(value))) => return (StatusCode::OK, Json(json!({ "value": value }))),
        Ok(Ok(Err(Refusal::OtherValue))) => (StatusCode::CONFLICT, "the key has another value"),
        Ok(Ok(Err(Refusal::NoLeader))) => (StatusCode::SERVICE_UNAVAILABLE, "the node has no leader"),
        Ok(Ok(Err(Refusal::NoSnapshots))) => (StatusCode::NOT_IMPLEMENTED, "snapshots are disabled"),
        Ok(Err(_)) | Err(_) => (StatusCode::GATEWAY_TIMEOUT, "the outcome is unknown"),
    };
    (status, Json(json!({ "error": error })))
}

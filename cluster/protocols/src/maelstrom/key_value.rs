//! Requests to the key-value services, and their effect on one key. All three stores share this code.

use super::error::ErrorCode;
use super::object;
use serde_json::{Map, Value, json};

/// A request for one key.
#[derive(Debug, Clone, PartialEq)]
pub enum Request {
    Read,
    Write(Value),
    /// Set the value to `to` if it is `from`.
    Cas {
        /// The expected value.
        from: Value,
        /// The new value.
        to: Value,
        /// Whether to create a missing key, regardless of `from`.
        create: bool,
    },
}

/// The body of the response, or the code of an `error`.
pub type Response = Result<Map<String, Value>, ErrorCode>;

/// Parses a request. Returns the key, as JSON text, and the operation on it.
///
/// # Errors
/// The error code for the response.
pub fn parse(body: &Map<String, Value>) -> Result<(String, Request), ErrorCode> {
    let field = |name: &str| body.get(name).cloned().ok_or(ErrorCode::MalformedRequest);
    let request = match body.get("type").and_then(Value::as_str) {
        Some("read") => Request::Read,
        Some("write") => Request::Write(field("value")?),
        Some("cas") => Request::Cas {
            from: field("from")?,
            to: field("to")?,
            create: body.get("create_if_not_exists") == Some(&Value::Bool(true)),
        },
        _ => return Err(ErrorCode::NotSupported),
    };
    Ok((field("key")?.to_string(), request))
}

/// Applies a request to a key with the value `current`. Returns the new value (`None` if it is unchanged) and
/// the body of the response.
///
/// # Errors
/// The error code for the response.
pub fn apply(
    current: Option<&Value>,
    request: &Request,
) -> Result<(Option<Value>, Map<String, Value>), ErrorCode> {
    match (request, current) {
        (Request::Read, None) => Err(ErrorCode::KeyDoesNotExist),
        (Request::Read, Some(current)) => Ok((None, object(json!({"type": "read_ok", "value": current})))),
        (Request::Write(value), _) => Ok((Some(value.clone()), object(json!({"type": "write_ok"})))),
        (Request::Cas { create: false, .. }, None) => Err(ErrorCode::KeyDoesNotExist),
        (Request::Cas { from, .. }, Some(current)) if from != current => Err(ErrorCode::PreconditionFailed),
        (Request::Cas { to, .. }, _) => Ok((Some(to.clone()), object(json!({"type": "cas_ok"})))),
    }
}

//! Maelstrom's protocol: nodes read and write messages on stdin and stdout, one JSON object per line.
//!
//! Follows Maelstrom's `doc/protocol.md`, `doc/workloads.md` and `doc/services.md`. A message has `src`,
//! `dest` and `body`. A body has a `type`, usually a `msg_id`, and `in_reply_to` if it is a response. The
//! first message to a node is `init`, which contains the node's name. Node output is untrusted.
//!
//! This module does no I/O: `cluster::network` delivers the messages. Read next: `workload` for client
//! requests, `services` for the key-value stores that nodes may use.

mod consumer;
mod error;
mod key_value;
mod last_write_wins;
mod sequential;
mod services;
mod topology;
mod workload;

pub use consumer::Consumer;
pub use error::{ErrorCode, is_definite};
pub use services::node_not_found;
pub use services::{SERVICES, Services};
pub use topology::Topology;
pub use workload::{Isolation, Workload};

use crate::{ParseError, json, parse_error};
use serde_json::{Map, Value, json};

/// Size limit of a message that a node writes.
pub const MESSAGE_BYTES_MAX: usize = 1 << 20;

const NOT_JSON: &str = "it is not JSON";

/// A message.
#[derive(Debug, Clone, PartialEq)]
pub struct Message {
    /// Name of the sender. A node that forwards a request may keep the client's name.
    pub src: String,
    /// Name of the receiver.
    pub dest: String,
    /// The body.
    pub body: Map<String, Value>,
}

impl Message {
    /// Parses a line.
    ///
    /// # Errors
    /// If the line is not a message.
    pub fn read(line: &[u8]) -> Result<Message, ParseError> {
        let value = serde_json::from_slice(line).map_err(|_| parse_error!("{NOT_JSON}"))?;
        Message::from_json(value)
    }

    /// Parses a response to a client. Integers beyond 64 bits become strings, so that different IDs stay
    /// different.
    ///
    /// # Errors
    /// If the line is not a message.
    pub fn read_answer(line: &[u8]) -> Result<Message, ParseError> {
        let value = json::Reader::default().read(&String::from_utf8_lossy(line));
        Message::from_json(value.ok_or_else(|| parse_error!("{NOT_JSON}"))?)
    }

    fn from_json(value: Value) -> Result<Message, ParseError> {
        let Value::Object(mut fields) = value else {
            return Err(parse_error!("it is not a JSON object"));
        };
        let mut name = |key: &str| match fields.remove(key) {
            Some(Value::String(name)) => Ok(name),
            Some(_) => Err(parse_error!("its {key} is not a string")),
            None => Err(parse_error!("it has no {key}")),
        };
        let (src, dest) = (name("src")?, name("dest")?);
        match fields.remove("body") {
            Some(Value::Object(body)) => Ok(Message { src, dest, body }),
            _ => Err(parse_error!("its body is not an object")),
        }
    }

    /// Encodes the message as a line, without the trailing newline.
    pub fn write(&self) -> Vec<u8> {
        json!({"src": self.src, "dest": self.dest, "body": self.body})
            .to_string()
            .into_bytes()
    }

    /// The `msg_id` of the request that this message responds to.
    pub fn in_reply_to(&self) -> Option<u64> {
        self.body.get("in_reply_to").and_then(Value::as_u64)
    }
}

/// Whether a name belongs to a client: `c` and a number.
pub fn is_client(name: &str) -> bool {
    let number = name.strip_prefix('c');
    number.is_some_and(|digits| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Whether a name belongs to a client or a service. Nodes cannot have such names.
pub fn is_reserved(name: &str) -> bool {
    is_client(name) || SERVICES.contains(&name)
}

/// The body of the `init` message, which tells a node its name.
pub fn init(node: &str, nodes: &[String]) -> Map<String, Value> {
    object(json!({"type": "init", "node_id": node, "node_ids": nodes}))
}

/// Unwraps an object that was written with `json!`.
pub fn object(value: Value) -> Map<String, Value> {
    match value {
        Value::Object(members) => members,
        _ => unreachable!("callers pass objects only"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_survives_encoding() {
        let line = br#"{"src":"n1","dest":"c3","body":{"type":"read_ok","in_reply_to":7,"value":[1]}}"#;
        let message = Message::read(line).unwrap();
        assert_eq!((message.src.as_str(), message.dest.as_str()), ("n1", "c3"));
        assert_eq!(message.in_reply_to(), Some(7));
        assert_eq!(Message::read(&message.write()).unwrap(), message);
    }

    #[test]
    fn ids_beyond_64_bits_stay_distinct_in_responses() {
        let id = |last: u8| {
            let line = format!(
                r#"{{"src":"n1","dest":"c3","body":{{"in_reply_to":7,"id":3689348814741910323{last}}}}}"#
            );
            Message::read_answer(line.as_bytes()).unwrap().body["id"].clone()
        };
        assert_eq!(
            (id(2), id(3)),
            (json!("36893488147419103232"), json!("36893488147419103233"))
        );
    }

    #[test]
    fn the_error_says_why_a_line_is_not_a_message() {
        for (line, reason) in [
            ("Starting up!", "not JSON"),
            ("[1]", "not a JSON object"),
            (r#"{"dest":"n1","body":{}}"#, "it has no src"),
            (r#"{"src":1,"dest":"n1","body":{}}"#, "its src is not a string"),
            (
                r#"{"src":"n1","dest":"n2","body":"x"}"#,
                "its body is not an object",
            ),
        ] {
            let error = Message::read(line.as_bytes()).unwrap_err();
            assert!(error.to_string().contains(reason), "{line}: {error}");
        }
    }

    #[test]
    fn only_c_and_a_number_names_a_client() {
        assert!(is_client("c1") && is_client("c20"));
        assert!(!is_client("c") && !is_client("n1") && !is_client("c1x") && !is_client("lin-kv"));
    }
}

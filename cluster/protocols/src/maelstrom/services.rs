//! Maelstrom's services: key-value stores with different consistency models, and a timestamp oracle. Nodes
//! send requests to a service in the same way as to another node.
//!
//! Services respond immediately. Their random choices derive from the run's seed. Read next: `sequential` and
//! `last_write_wins`.

use super::error::ErrorCode;
use super::key_value::{self, Response};
use super::last_write_wins::LastWriteWins;
use super::sequential::Sequential;
use super::{Message, object};
use history::text::visible;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde_json::{Map, Value, json};
use std::collections::HashMap;

/// The names of the services.
pub const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];

// The random streams of the services that make random choices.
const STREAM_SEQUENTIAL: u64 = 300;
const STREAM_LAST_WRITE_WINS: u64 = 301;

/// All services of a run.
#[derive(Debug)]
pub struct Services {
    linearizable: HashMap<String, Value>,
    sequential: Sequential,
    last_write_wins: LastWriteWins,
    timestamp: u64,
}

impl Services {
    /// Empty stores, for a run with this seed.
    pub fn new(seed: u64) -> Services {
        let rng = |stream| {
            let mut rng = ChaCha8Rng::seed_from_u64(seed);
            rng.set_stream(stream);
            rng
        };
        Services {
            linearizable: HashMap::new(),
            sequential: Sequential::new(rng(STREAM_SEQUENTIAL)),
            last_write_wins: LastWriteWins::new(rng(STREAM_LAST_WRITE_WINS)),
            timestamp: 0,
        }
    }

    /// Responds to a message to a service. Returns `None` if the receiver is not a service.
    pub fn answer(&mut self, request: &Message) -> Option<Message> {
        let response = match request.dest.as_str() {
            "lin-kv" => self.linearizable(&request.body),
            "seq-kv" => key_value::parse(&request.body)
                .and_then(|(key, operation)| self.sequential.execute(&request.src, &key, &operation)),
            "lww-kv" => key_value::parse(&request.body)
                .and_then(|(key, operation)| self.last_write_wins.execute(&key, &operation)),
            "lin-tso" => self.timestamp(&request.body),
            _ => return None,
        };
        let mut body = response.unwrap_or_else(|code| error_body(code, request));
        if let Some(number) = request.body.get("msg_id") {
            body.insert("in_reply_to".to_owned(), number.clone());
        }
        Some(Message {
            src: request.dest.clone(),
            dest: request.src.clone(),
            body,
        })
    }

    fn linearizable(&mut self, body: &Map<String, Value>) -> Response {
        let (key, request) = key_value::parse(body)?;
        let (new_value, answer) = key_value::apply(self.linearizable.get(&key), &request)?;
        if let Some(value) = new_value {
            self.linearizable.insert(key, value);
        }
        Ok(answer)
    }

    fn timestamp(&mut self, body: &Map<String, Value>) -> Response {
        if body.get("type") != Some(&Value::from("ts")) {
            return Err(ErrorCode::NotSupported);
        }
        let next = self.timestamp;
        self.timestamp += 1;
        Ok(object(json!({"type": "ts_ok", "ts": next})))
    }
}

/// The error that the network returns for a node that is not running.
pub fn node_not_found(node: &str, request: Value) -> Map<String, Value> {
    let text = format!("{node} has no process");
    let code = ErrorCode::NodeNotFound as u64;
    object(json!({"type": "error", "code": code, "text": text, "in_reply_to": request}))
}

fn error_body(code: ErrorCode, request: &Message) -> Map<String, Value> {
    let field = |name: &str| {
        let value = request.body.get(name).map_or_else(String::new, Value::to_string);
        visible(&value, 100)
    };
    let text = match code {
        ErrorCode::NodeNotFound => format!("there is no node {}", request.dest),
        ErrorCode::NotSupported => format!(
            "{} does not support requests of type {}",
            request.dest,
            field("type")
        ),
        ErrorCode::MalformedRequest => format!("a field is missing in the {} request", field("type")),
        ErrorCode::KeyDoesNotExist => format!("there is no key {}", field("key")),
        ErrorCode::PreconditionFailed => format!("key {} does not hold {}", field("key"), field("from")),
    };
    object(json!({"type": "error", "code": code as u64, "text": text}))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ask(services: &mut Services, service: &str, body: Value) -> Value {
        let request = Message {
            src: "n1".to_owned(),
            dest: service.to_owned(),
            body: object(body),
        };
        let answer = services.answer(&request).unwrap();
        assert_eq!((answer.src.as_str(), answer.dest.as_str()), (service, "n1"));
        Value::Object(answer.body)
    }

    #[test]
    fn the_linearizable_store_executes_all_requests() {
        let mut services = Services::new(1);
        let mut ask = |body| ask(&mut services, "lin-kv", body);
        let missing = ask(json!({"type": "read", "key": 1, "msg_id": 4}));
        assert_eq!(
            (&missing["code"], &missing["in_reply_to"]),
            (&json!(20), &json!(4))
        );
        let cas = |from, to| json!({"type": "cas", "key": 1, "from": from, "to": to});
        assert_eq!(ask(cas(1, 2))["code"], 20);
        let mut create = cas(0, 5);
        create["create_if_not_exists"] = json!(true);
        assert_eq!(ask(create)["type"], "cas_ok");
        assert_eq!(ask(cas(1, 2))["code"], 22);
        assert_eq!(ask(cas(5, 6))["type"], "cas_ok");
        assert_eq!(ask(json!({"type": "read", "key": 1}))["value"], 6);
        assert_eq!(ask(json!({"type": "write", "key": 1}))["code"], 12);
        assert_eq!(ask(json!({"type": "delete", "key": 1}))["code"], 10);
    }

    #[test]
    fn timestamps_increase_and_unknown_services_do_not_respond() {
        let mut services = Services::new(1);
        let first = ask(&mut services, "lin-tso", json!({"type": "ts"}));
        let second = ask(&mut services, "lin-tso", json!({"type": "ts"}));
        assert_eq!((&first["ts"], &second["ts"]), (&json!(0), &json!(1)));
        let request = Message {
            src: "n1".to_owned(),
            dest: "s3".to_owned(),
            body: Map::new(),
        };
        assert_eq!(services.answer(&request), None);
    }

    #[test]
    fn every_service_responds() {
        let mut services = Services::new(1);
        for name in SERVICES {
            assert_eq!(ask(&mut services, name, json!({"type": "no"}))["code"], 10);
        }
    }
}

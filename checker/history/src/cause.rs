//! Why an operation did not succeed, as its client knows it. The text of an error may come from the system under
//! test, so it does not show the cause.

use schemars::JsonSchema;
use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

/// The field of a completion that has the cause.
pub(crate) const FIELD: &str = "error_cause";

/// The cause of a `fail` or `info`; see [`History::cause`](crate::History::cause).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Cause {
    /// No rule of the descriptor matches the response.
    Unmatched,
    /// The response means success, but its result is missing, malformed or incomplete.
    Unreadable,
    /// The client gave up waiting for a connection or a response.
    TimedOut,
    /// The connection was refused, or ended before the response.
    NoConnection,
    /// The system or the client program reported an error.
    Reported,
    /// Any other cause, such as a client that a fault has killed.
    Other,
    /// A compare-and-set found another value than the expected one. A linearizable register must have held
    /// another value at some time during the operation.
    Mismatch,
    /// The client lacked a local resource, such as a port or a file descriptor, so the system got no request.
    NotSent,
}

impl Cause {
    /// `None` for a cause that only a later version knows.
    pub(crate) fn from_name(name: &[u8]) -> Option<Cause> {
        let name = StrDeserializer::<Error>::new(std::str::from_utf8(name).ok()?);
        Cause::deserialize(name).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Event, EventType, Writer};

    #[test]
    fn a_cause_is_read_back_and_follows_its_operation() {
        let header = serde_json::json!({
            "schema": crate::SCHEMA, "run": "r", "system": "s", "workload": "register", "model": "cas-register",
            "seed": 1, "nodes": ["n1"], "clients": 1, "nemesis": [], "client_timeout_ns": 1, "started_at": "t",
        });
        let mut writer = Writer::new(Vec::new(), &serde_json::from_value(header).unwrap()).unwrap();
        // The scanner leaves a line with an escape to the general decoder.
        for (key, error, cause) in [(1, "plain", Cause::TimedOut), (2, "\"quoted\"", Cause::Reported)] {
            let mut event = Event {
                index: 0,
                time: key,
                process: key,
                kind: EventType::Invoke,
                f: "read".to_owned(),
                key: Some(key.into()),
                value: serde_json::Value::Null,
                node: None,
                error: None,
            };
            writer.event(&mut event).unwrap();
            (event.kind, event.error) = (EventType::Info, Some(error.to_owned()));
            writer.event_with_cause(&mut event, cause).unwrap();
        }
        let mut history = crate::read_bytes(writer.get_ref()).unwrap();
        let causes = [history.cause(0), history.cause(1)];
        assert_eq!(causes, [Some(Cause::TimedOut), Some(Cause::Reported)]);
        assert!(history.remarks.is_empty() && history.setup.is_default());
        assert!(history.keep_object("2"));
        assert_eq!(history.cause(0), Some(Cause::Reported));

        let later = String::from_utf8_lossy(writer.get_ref()).replace("timed-out", "cosmic-ray");
        assert_eq!(crate::read_bytes(later.as_bytes()).unwrap().cause(0), None);
    }
}

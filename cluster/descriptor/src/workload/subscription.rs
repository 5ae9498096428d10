//! How to subscribe to changes, and how to interpret the messages that follow.
//!
//! The first rule in `events` that matches a message applies. A message may contain a list of several events.
//! A message that matches no rule ends the subscription, because a skipped event would look like a lost
//! event.
//!
//! Read next: `request` for the request in each protocol, `events` for the rules, `frames` for splitting an
//! HTTP response into messages.

mod events;
mod frames;
mod request;

use crate::Invalid;
use crate::database::Database;
use crate::error::invalid;
use crate::port::Port;
use crate::validated::validated;
use crate::workload::condition::Pointer;
use crate::workload::http_operation::{
    HeaderName, HeaderTemplate, Method, RequestTemplate, RequestVariable, RequestVariables, UrlTemplate,
};
use crate::workload::sql_operation::SqlText;
use events::{EventMeaning, EventRule, Read};
pub use frames::Frames;
use history::WatchEventKind;
use history::text::visible;
use protocols::json;
use protocols::resp::Reply;
use request::RequestRecipe;
pub use request::SubscriptionRequest;
use schemars::JsonSchema;
use serde_json::Value;
use std::collections::BTreeMap;

/// Length limit of an error text, in characters.
const ERROR_CHARS_MAX: usize = 300;

/// A subscription request and the rules for its events.
#[derive(Debug, Clone)]
pub struct SubscriptionRecipe {
    request: RequestRecipe,
    rules: Vec<EventRule>,
}

/// An event as the system sent it.
#[derive(Debug, Clone, PartialEq)]
pub struct ReceivedEvent {
    /// The kind of event.
    pub kind: WatchEventKind,
    /// The changed key.
    pub key: Option<Value>,
    /// The new value; null for a deletion.
    pub value: Value,
    /// The value before the change, if the system reports it.
    pub previous: Option<Value>,
    /// The revision of the change.
    pub revision: Option<u64>,
}

/// The meaning of a message.
#[derive(Debug, Clone, PartialEq)]
pub enum Received {
    /// Events that arrived in one message.
    Events(Vec<ReceivedEvent>),
    /// The system rejected or ended the subscription, for this reason.
    End(String),
}

/// How messages are separated.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StreamFormat {
    /// One JSON document per line.
    #[default]
    JsonLines,
    /// Server-sent events with JSON data.
    ServerSentEvents,
}

/// How to subscribe: a streaming HTTP request (url), a RESP command such as SUBSCRIBE (port, command), or
/// PostgreSQL's LISTEN (sql), and the rules that interpret the messages.
#[derive(serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Subscription")]
pub(crate) struct RawSubscription {
    /// HTTP: GET, the default, or POST.
    method: Option<Method>,
    /// HTTP: the URL. {from} is the first revision that the client wants, or 0 for new changes only. Without
    /// {from}, clients only request new changes.
    url: Option<UrlTemplate>,
    /// HTTP: names and values of headers.
    #[serde(default)]
    headers: BTreeMap<HeaderName, HeaderTemplate>,
    /// HTTP: the body of the request.
    body: Option<RequestTemplate>,
    /// HTTP: how messages are separated.
    stream: Option<StreamFormat>,
    /// RESP: the destination port of the command.
    port: Option<Port>,
    /// RESP: the words of the command, such as ["SUBSCRIBE", "changes"]. Each reply is a message.
    command: Option<Vec<RequestTemplate>>,
    /// PostgreSQL: the statements, such as "LISTEN changes". The rows that a statement returns form one
    /// message. Each notification is also a message, and its payload must be JSON.
    sql: Option<SqlText>,
    /// Rules that interpret the messages. The first matching rule applies.
    #[serde(default)]
    events: Vec<EventRule>,
}

validated!(SubscriptionRecipe from RawSubscription, "a table");

impl TryFrom<RawSubscription> for SubscriptionRecipe {
    type Error = Invalid;

    fn try_from(mut raw: RawSubscription) -> Result<Self, Invalid> {
        let request = RequestRecipe::new(&mut raw)?;
        if !raw.events.iter().any(|rule| rule.event == EventMeaning::Write) {
            return Err(invalid!(
                "no rule in `events` has event \"write\", so no change could ever arrive"
            ));
        }
        Ok(SubscriptionRecipe {
            request,
            rules: raw.events,
        })
    }
}

impl SubscriptionRecipe {
    /// The request for these variables.
    pub fn request(&self, variables: &RequestVariables<'_>) -> SubscriptionRequest {
        self.request.fill(variables)
    }

    /// Whether the subscription uses HTTP.
    pub fn is_http(&self) -> bool {
        matches!(self.request, RequestRecipe::Http(..))
    }

    /// Whether a client can request changes starting at an earlier revision, with `{from}`.
    pub fn has_from(&self) -> bool {
        self.request.uses(RequestVariable::From)
    }

    /// Checks that the nodes' database supports the subscription request.
    ///
    /// # Errors
    /// If the request uses SQL and the database is missing or is not PostgreSQL.
    pub fn check(&self, database: Option<&Database>) -> Result<(), Invalid> {
        self.request.check(database)
    }

    /// Creates a splitter that divides the HTTP response into messages.
    pub fn frames(&self) -> Frames {
        Frames::new(match self.request {
            RequestRecipe::Http(_, format) => format,
            _ => StreamFormat::default(),
        })
    }

    /// Interprets a RESP reply.
    ///
    /// # Errors
    /// Same as [`SubscriptionRecipe::interpret`].
    pub fn interpret_reply(&self, reply: &Reply) -> Result<Received, Invalid> {
        if let Reply::Error(error) = reply {
            return Ok(Received::End(visible(error, ERROR_CHARS_MAX)));
        }
        let reader = json::Reader::default();
        let document = reply.read_json(&reader);
        match reader.repeated() {
            None => self.interpret_document(&document),
            Some(name) => Err(invalid!(
                "a message has the key \"{}\" twice, with different values",
                visible(&name, 60)
            )),
        }
    }

    /// Interprets a message.
    ///
    /// # Errors
    /// If no rule matches, or the message lacks a field that its rule needs.
    pub fn interpret(&self, message: &[u8]) -> Result<Received, Invalid> {
        let excerpt = || visible(&String::from_utf8_lossy(&message[..message.len().min(800)]), 200);
        let text =
            std::str::from_utf8(message).map_err(|_| invalid!("a message is not UTF-8: {}", excerpt()))?;
        let document = json::parse(text).map_err(|error| {
            let error = visible(&error.to_string(), 200);
            invalid!("a message is not JSON ({error}): {}", excerpt())
        })?;
        self.interpret_document(&document)
    }

    /// Interprets a parsed message.
    ///
    /// # Errors
    /// Same as [`SubscriptionRecipe::interpret`].
    pub fn interpret_document(&self, document: &Value) -> Result<Received, Invalid> {
        for rule in &self.rules {
            let Some(each) = &rule.each else {
                if rule.conditions.hold(document) {
                    return rule.read(document).map(|event| match event {
                        Read::Event(event) => Received::Events(vec![event]),
                        Read::End(reason) => Received::End(reason),
                        Read::Nothing => Received::Events(Vec::new()),
                    });
                }
                continue;
            };
            match document.pointer(&each.0) {
                Some(Value::Array(elements)) if !elements.is_empty() => {
                    return self.interpret_list(each, elements);
                }
                _ => {}
            }
        }
        let message = visible(&document.to_string(), 200);
        Err(invalid!("no rule in `events` matches the message {message}"))
    }

    fn interpret_list(&self, each: &Pointer, elements: &[Value]) -> Result<Received, Invalid> {
        let mut events = Vec::with_capacity(elements.len());
        for element in elements {
            let mut rules = self.rules.iter().filter(|rule| rule.each.as_ref() == Some(each));
            let rule = rules.find(|rule| rule.conditions.hold(element)).ok_or_else(|| {
                let element = visible(&element.to_string(), 200);
                invalid!(
                    "no rule in `events` matches the element {element} of {:?}",
                    each.0
                )
            })?;
            match rule.read(element)? {
                Read::Event(event) => events.push(event),
                Read::End(reason) => return Ok(Received::End(reason)),
                Read::Nothing => {}
            }
        }
        Ok(Received::Events(events))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const ETCD: &str = r#"
method = "POST"
url = "http://{ip}:2379/v3/watch"
body = '{"create_request": {"key": "{key_base64}", "start_revision": "{from}"}}'
events = [
  { where = { "/result/canceled" = true }, event = "end", error = "/result/reason" },
  { where = { "/result/created" = true }, event = "subscribed" },
  { each = "/result/events", where = { "/type" = "DELETE" }, event = "delete",
    key = { at = "/kv/key", encoding = "base64" }, revision = { at = "/kv/mod_revision", encoding = "text" } },
  { each = "/result/events", event = "write", key = { at = "/kv/key", encoding = "base64" },
    value = { at = "/kv/value", encoding = "base64" }, revision = { at = "/kv/mod_revision", encoding = "text" } },
  { where = { "/result/idle" = true }, event = "progress", revision = { at = "/result/revision", encoding = "text" } },
]
"#;

    fn recipe(text: &str) -> Result<SubscriptionRecipe, String> {
        toml::from_str(text).map_err(|error| error.message().to_owned())
    }

    #[test]
    fn a_message_has_one_event_or_several() {
        let recipe = recipe(ETCD).unwrap();
        let message = br#"{"result":{"events":[{"kv":{"key":"Mw==","value":"OQ==","mod_revision":"57"}},
            {"type":"DELETE","kv":{"key":"NA==","mod_revision":"57"}}]}}"#;
        let Ok(Received::Events(events)) = recipe.interpret(message) else {
            panic!("it has two events");
        };
        let seen: Vec<_> = events
            .iter()
            .map(|it| (it.kind, it.key.clone(), it.value.clone()))
            .collect();
        assert_eq!(
            seen,
            [
                (WatchEventKind::Write, Some(json!(3)), json!(9)),
                (WatchEventKind::Delete, Some(json!(4)), Value::Null),
            ]
        );
        assert!(events.iter().all(|event| event.revision == Some(57)));
        let canceled = recipe.interpret(br#"{"result":{"canceled":true,"reason":"compacted"}}"#);
        assert_eq!(canceled, Ok(Received::End("compacted".to_owned())));
    }

    #[test]
    fn a_message_that_matches_no_rule_is_an_error() {
        let recipe = recipe(ETCD).unwrap();
        for (message, expected) in [
            (
                &br#"{"result":{"events":[]}}"#[..],
                "no rule in `events` matches the message",
            ),
            (b"<html>", "is not JSON"),
            (b"\xff", "is not UTF-8"),
            (
                br#"{"result":{"events":[{"kv":{"key":"Mw=="}}]}}"#,
                "has no \"/kv/value\"",
            ),
            (
                br#"{"result":{"idle":true,"revision":"-1"}}"#,
                "is not a non-negative integer",
            ),
        ] {
            let error = recipe.interpret(message).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }

    #[test]
    fn invalid_subscription_recipes_are_rejected() {
        for (from, to, expected) in [
            (
                "event = \"write\"",
                "event = \"ignore\"",
                "no change could ever arrive",
            ),
            ("\"end\"", "\"progress\"", "needs the location of its `revision`"),
            ("{from}", "{steps}", "{steps} is for transactions"),
            (
                "event = \"subscribed\"",
                "event = \"subscribed\", error = \"/a\"",
                "`error` needs event",
            ),
        ] {
            let error = recipe(&ETCD.replace(from, to)).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn each_protocol_has_its_own_request() {
        let rules = "events = [{ event = \"write\", value = \"/2\", revision = \"/1\" }]\n";
        let of = |request: &str| recipe(&format!("{request}\n{rules}"));
        let published = of("port = 6379\ncommand = [\"SUBSCRIBE\", \"changes\"]").unwrap();
        assert!(!published.has_from());
        let reply = Reply::Array(vec![
            Reply::Bulk("message".to_owned()),
            Reply::Integer(7),
            Reply::Null,
        ]);
        let Ok(Received::Events(events)) = published.interpret_reply(&reply) else {
            panic!("it is an event");
        };
        assert_eq!(events[0].revision, Some(7));
        let refused = published.interpret_reply(&Reply::Error("NOPERM no".to_owned()));
        assert_eq!(refused, Ok(Received::End("NOPERM no".to_owned())));
        let notified = of("sql = \"LISTEN changes\"").unwrap();
        assert_eq!(
            notified.check(None),
            Err(invalid!("`sql` needs the `url` of [node.database]"))
        );
        for (request, expected) in [
            ("", "missing field `url`"),
            ("port = 6379", "`command` is missing"),
            ("command = [\"SUBSCRIBE\"]", "`port` is missing"),
            ("sql = \"LISTEN a\"\nport = 1", "choose one protocol"),
            (
                "url = \"http://{ip}/\"\nsql = \"LISTEN a\"",
                "choose one protocol",
            ),
        ] {
            let error = of(request).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}

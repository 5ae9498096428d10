//! The client for Maelstrom's `kafka` workload. It tracks which logs it polls, and their offsets.
//!
//! One operation may need two requests. Arguments and results have the form that `checker::anomalies` expects
//! in a history.

use super::object;
use super::workload::Workload;
use crate::Completion;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The logs that a client polls, with the next offset of each.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Consumer {
    next: BTreeMap<String, u64>,
}

impl Consumer {
    /// The first request of an operation. `None` for an assignment of explicit offsets, which needs no
    /// request.
    pub fn request(&self, function: &str, argument: &Value) -> Option<Map<String, Value>> {
        Some(object(match (function, argument) {
            ("send", _) => json!({"type": "send", "key": argument[0][1], "msg": argument[0][2]}),
            ("poll", _) => json!({"type": "poll", "offsets": self.next}),
            (_, Value::Object(_)) => return None,
            _ => json!({"type": "list_committed_offsets", "keys": argument}),
        }))
    }

    /// Interprets the response to the first request and advances the offsets. An unexpected response leaves
    /// the offsets unchanged.
    pub fn complete(&mut self, function: &str, argument: &Value, body: &Map<String, Value>) -> Completion {
        let kind = body.get("type").and_then(Value::as_str).unwrap_or_default();
        if kind == "error" {
            return Workload::Kafka.judge_error(function, body);
        }
        let completion = match (function, kind) {
            ("send", "send_ok") => complete_send(argument, body),
            ("poll", "poll_ok") => self.complete_poll(body),
            ("assign", "list_committed_offsets_ok") => self.complete_assign(argument, body),
            _ => None,
        };
        completion.unwrap_or_else(|| {
            let body = Value::Object(body.clone()).to_string();
            Completion::unknown(format!(
                "unexpected response to `{function}`: {}",
                history::text::visible(&body, 200)
            ))
        })
    }

    /// Polls these logs from now on, from the given offsets.
    pub fn seek(&mut self, offsets: &Map<String, Value>) -> Completion {
        let offset = |(log, offset): (&String, &Value)| (log.clone(), offset.as_u64().unwrap_or(0));
        self.next = offsets.iter().map(offset).collect();
        Completion::ok(None)
    }

    /// The request that commits the offsets of a poll. `None` if the poll returned no messages.
    pub fn commit(polled: &Completion) -> Option<Map<String, Value>> {
        let logs = polled.value.as_ref()?.pointer("/0/1")?.as_object()?;
        let highest = |(log, pairs): (&String, &Value)| {
            let offsets = pairs.as_array()?.iter().filter_map(|pair| pair[0].as_u64());
            Some((log.clone(), offsets.max()?))
        };
        let offsets: BTreeMap<String, u64> = logs.iter().filter_map(highest).collect();
        (!offsets.is_empty()).then(|| object(json!({"type": "commit_offsets", "offsets": offsets})))
    }

    fn complete_poll(&mut self, body: &Map<String, Value>) -> Option<Completion> {
        let logs = body.get("msgs")?.as_object()?;
        let mut offsets = self.next.clone();
        for (log, pairs) in logs {
            for pair in pairs.as_array()? {
                let [offset, _] = pair.as_array()?.as_slice() else {
                    return None;
                };
                let after = offset.as_u64()?.checked_add(1)?;
                // Accept logs that the request did not name. The checker decides whether they are valid.
                let next = offsets.entry(log.clone()).or_default();
                *next = after.max(*next);
            }
        }
        self.next = offsets;
        let nonempty: Map<String, Value> = logs
            .iter()
            .filter(|(_, pairs)| pairs.as_array().is_some_and(|pairs| !pairs.is_empty()))
            .map(|(log, pairs)| (log.clone(), pairs.clone()))
            .collect();
        Some(Completion::ok(Some(json!([["poll", nonempty]]))))
    }

    fn complete_assign(&mut self, argument: &Value, body: &Map<String, Value>) -> Option<Completion> {
        let committed = body.get("offsets")?.as_object()?;
        let mut next = BTreeMap::new();
        for log in argument.as_array()?.iter().filter_map(Value::as_str) {
            let offset = match (self.next.get(log), committed.get(log)) {
                (Some(own), _) => *own,
                (None, None | Some(Value::Null)) => 0,
                (None, Some(committed)) => committed.as_u64()?,
            };
            next.insert(log.to_owned(), offset);
        }
        self.next = next;
        Some(Completion::ok(None))
    }
}

fn complete_send(argument: &Value, body: &Map<String, Value>) -> Option<Completion> {
    let offset = body.get("offset")?.as_u64()?;
    let value = json!([["send", argument[0][1], [offset, argument[0][2]]]]);
    Some(Completion::ok(Some(value)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CompletionKind;

    #[test]
    fn a_consumer_continues_at_its_last_offset() {
        let mut consumer = Consumer::default();
        let logs = json!(["a", "b"]);
        assert_eq!(consumer.request("assign", &logs).unwrap()["keys"], logs);
        let committed = object(json!({"type": "list_committed_offsets_ok", "offsets": {"b": 7}}));
        assert_eq!(
            consumer.complete("assign", &logs, &committed).kind,
            CompletionKind::Ok
        );
        let offsets =
            |consumer: &Consumer| consumer.request("poll", &Value::Null).unwrap()["offsets"].clone();
        assert_eq!(offsets(&consumer), json!({"a": 0, "b": 7}));
        let answer = object(json!({"type": "poll_ok", "msgs": {"a": [[2, "x"], [5, "y"]], "b": []}}));
        let polled = consumer.complete("poll", &Value::Null, &answer);
        assert_eq!(polled.value, Some(json!([["poll", {"a": [[2, "x"], [5, "y"]]}]])));
        assert_eq!(Consumer::commit(&polled).unwrap()["offsets"], json!({"a": 5}));
        assert_eq!(offsets(&consumer), json!({"a": 6, "b": 7}));
        consumer.seek(&object(json!({"a": 0})));
        assert_eq!(offsets(&consumer), json!({"a": 0}));
    }

    #[test]
    fn a_malformed_response_leaves_the_offsets_unchanged() {
        let mut consumer = Consumer::default();
        consumer.seek(&object(json!({"a": 3, "b": 7})));
        let before = consumer.clone();
        let logs = json!(["a", "c", "d"]);
        for (function, answer) in [
            // The messages of log a are well-formed.
            (
                "poll",
                json!({"type": "poll_ok", "msgs": {"a": [[5, "x"]], "b": [[7]]}}),
            ),
            (
                "poll",
                json!({"type": "poll_ok", "msgs": {"a": [[5, "x"], [-1, "y"]]}}),
            ),
            (
                "poll",
                json!({"type": "poll_ok", "msgs": {"a": [[5, "x"]], "b": null}}),
            ),
            (
                "poll",
                json!({"type": "poll_ok", "msgs": {"a": [[u64::MAX, "x"]]}}),
            ),
            (
                "assign",
                json!({"type": "list_committed_offsets_ok", "offsets": {"c": 1, "d": "2"}}),
            ),
        ] {
            let completion = consumer.complete(function, &logs, &object(answer.clone()));
            assert_eq!(completion.kind, CompletionKind::Info, "{answer}");
            assert_eq!(consumer, before, "{answer}");
        }
    }

    #[test]
    fn the_response_to_a_send_must_have_an_offset() {
        let mut consumer = Consumer::default();
        let argument = json!([["send", "a", 5]]);
        let body = consumer.request("send", &argument).unwrap();
        assert_eq!((&body["key"], &body["msg"]), (&json!("a"), &json!(5)));
        let mut complete = |body: Value| consumer.complete("send", &argument, &object(body));
        let sent = complete(json!({"type": "send_ok", "offset": 3}));
        assert_eq!(sent.value, Some(json!([["send", "a", [3, 5]]])));
        for unexpected in [
            json!({"type": "send_ok"}),
            json!({"type": "send_ok", "offset": -1}),
            json!({"type": "poll_ok", "msgs": {}}),
        ] {
            assert_eq!(
                complete(unexpected.clone()).kind,
                CompletionKind::Info,
                "{unexpected}"
            );
        }
        assert_eq!(
            complete(json!({"type": "error", "code": 11})).kind,
            CompletionKind::Fail
        );
    }
}

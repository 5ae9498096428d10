//! Hints for gRPC: its statuses, zero values that stand for a missing key, and a missing `proto`.

use super::{Mismatch, http_body};
use crate::doctor::follower;
use crate::doctor::oracle::Expected;
use protocols::connector::GRPC;
use results::text::visible;
use serde_json::{Value, json};

/// The name of the status, if the response is gRPC.
fn status(received: &[u8]) -> Option<&str> {
    let line = received.split(|byte| *byte == b'\n').next()?;
    str::from_utf8(line).ok()?.strip_prefix(GRPC)?.strip_prefix(' ')
}

/// Whether a response that no rule matches may be different after an election. Many services refuse with a field.
pub fn may_pass(received: &[u8]) -> bool {
    status(received).is_some_and(|it| {
        ![
            "UNIMPLEMENTED",
            "INVALID_ARGUMENT",
            "NOT_FOUND",
            "PERMISSION_DENIED",
        ]
        .contains(&it)
    })
}

/// `None` if the hints for HTTP apply.
pub fn for_response(mismatch: &Mismatch<'_>) -> Option<String> {
    let exchange = mismatch.exchange;
    let expects_null = *mismatch.expected == Expected::Ok(vec![Value::Null]);
    let outcome = exchange.rule.as_ref().map(|rule| rule.outcome);
    Some(match (status(&exchange.received)?, outcome) {
        ("UNIMPLEMENTED", _) => "the server does not have this method on this port: check `port`, and that `proto` names the file \
             from which the server was built".to_owned(),
        _ if follower::is_refusal(exchange) => return None,
        ("OK", _) if expects_null => return for_missing_key(&http_body(&exchange.received)?, &mismatch.completion.value),
        ("OK", _) | (_, Some(_)) => return None,
        ("NOT_FOUND", _) if expects_null => {
            r#"if NOT_FOUND means that the object is empty, add { status = "NOT_FOUND", outcome = "ok", empty = true }"#.to_owned()
        }
        ("UNAUTHENTICATED" | "PERMISSION_DENIED", _) => "the server requires a login: see [node.login]".to_owned(),
        ("UNKNOWN" | "INTERNAL", _) => "the server failed: see its stderr, and check `body`".to_owned(),
        (status, _) => format!(
            "add a rule with status = \"{status}\" to `answers`; its outcome is \"fail\" only if the operation has no effect, \
             now or later"
        ),
    })
}

/// Suggests only a flag for presence, or the result. Other fields, such as an unset error, are the same for a key with a value.
fn for_missing_key(response: &Value, result: &Value) -> Option<String> {
    let fields = response.as_object()?;
    let has = |name: &str, words: &[&str]| words.iter().any(|it| name.to_lowercase().contains(it));
    let flag = fields.iter().find(|(name, value)| {
        **value == false
            && has(name, &["found", "exist", "present", "has", "succe"])
            && !has(name, &["not", "err"])
    });
    let zeros = [json!(""), json!(0)];
    let (name, value) = flag.or_else(|| {
        fields.iter().find(|(name, value)| {
            if zeros.contains(value) {
                has(name, &["val", "data", "result"])
            } else {
                !result.is_null() && *value == result
            }
        })
    })?;
    let (name, value) = (visible(name, 60), visible(&value.to_string(), 60));
    Some(format!(
        "protobuf has no null. If only an empty object gets this response, and no refusal does, begin `answers` with \
         {{ status = \"OK\", where = {{ \"/{name}\" = {value} }}, outcome = \"ok\", empty = true }}"
    ))
}

/// The note for nodes that use gRPC, if the descriptor in `dir` has no `proto`.
pub fn for_missing_proto(dir: &str) -> String {
    let files = descriptor::proto::files_below(dir.as_ref());
    format!(
        "the nodes use gRPC. For field names and zero values in traces, add proto = [\"{{dir}}/{}\"] at the top of the descriptor",
        visible(files.first().map_or("FILE.proto", String::as_str), 200)
    )
}

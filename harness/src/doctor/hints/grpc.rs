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
        ("OK", _) if expects_null => return for_missing_key(&http_body(&exchange.received)?),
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

fn for_missing_key(response: &Value) -> Option<String> {
    let fields = response.as_object()?;
    let (name, zero) = [json!(false), json!(""), json!(0)]
        .iter()
        .find_map(|zero| fields.iter().find(|(_, value)| *value == zero))?;
    Some(format!(
        "protobuf has no null. If only an empty object gets this response, and no refusal does, begin `answers` with \
         {{ status = \"OK\", where = {{ \"/{name}\" = {zero} }}, outcome = \"ok\", empty = true }}"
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

//! Responses that no rule of the descriptor matches, each with a suggested rule. The checks continue after
//! such a response, so that all missing rules can be listed at once.

use super::follower;
use super::hints::{http_body, http_status};
use super::oracle::Expected;
use super::session::Attempt;
use crate::run::client::Exchange;
use history::functions::is_read_only;
use results::text::visible;
use serde_json::Value;
use std::collections::BTreeMap;

/// Condition for the outcome *fail* of an update.
const IF_NO_EFFECT: &str = " if it guarantees that the operation has no effect, now or later";

/// Condition for the outcome *ok* of an update whose response has a body, which may report an error.
const IF_ALWAYS_SUCCESS: &str =
    " if errors never have this status; otherwise add a `where` that only successes satisfy";

/// The missing rules, by function and condition.
#[derive(Default)]
pub struct MissingRules(BTreeMap<(&'static str, String), String>);

impl MissingRules {
    /// Adds the rule for a response, if no rule matched it and an outcome other than *info* would be right.
    /// `returning` lists the functions whose *ok* needs a result.
    pub fn add(&mut self, attempt: &Attempt, returning: &[&str]) {
        let received = &attempt.exchange.received;
        let has_rules = attempt.exchange.address.is_some();
        if !has_rules || attempt.exchange.rule.is_some() || received.is_empty() {
            return;
        }
        let condition = condition(&attempt.exchange);
        if self.0.contains_key(&(attempt.step.f, condition.clone())) {
            return;
        }
        let (f, expected) = (attempt.step.f, attempt.oracle.expected());
        if let Some(outcome) = outcome(&attempt.exchange, f, &expected, returning.contains(&f)) {
            let rule = format!("{{ {condition}, outcome = {outcome}");
            self.0.insert((attempt.step.f, condition), rule);
        }
    }

    pub fn lines(&self, workload: &str) -> Vec<String> {
        let section = match workload.contains('/') {
            true => format!("{workload:?}"),
            false => workload.to_owned(),
        };
        let line = |((f, _), rule): (&(&str, String), &String)| format!("[workload.{section}.{f}]: {rule}");
        self.0.iter().map(line).collect()
    }
}

/// The condition of a rule that matches a response: `status = 421`. If the status alone does not distinguish
/// an error from a success, the condition includes a `where`.
pub fn condition(exchange: &Exchange) -> String {
    let kind = response_kind(&exchange.received);
    let Some(values) = error_values(exchange) else {
        return kind;
    };
    let pair = |(pointer, value): &(String, Value)| {
        let pointer = Value::from(pointer.as_str()).to_string();
        format!("{} = {}", visible(&pointer, 60), visible(&value.to_string(), 60))
    };
    let pairs = match values.is_empty() {
        true => "\"/POINTER\" = VALUE".to_owned(),
        false => values.iter().map(pair).collect::<Vec<_>>().join(", "),
    };
    format!("{kind}, where = {{ {pairs} }}")
}

/// The values that mark a response as an error despite its status, by JSON pointer. `None` if the
/// descriptor's `where` does not exclude the response and its body does not look like an error.
fn error_values(exchange: &Exchange) -> Option<Vec<(String, Value)>> {
    if exchange.unmet_conditions.is_some() {
        return exchange.unmet_conditions.clone();
    }
    let status = http_status(&String::from_utf8_lossy(&exchange.received))?;
    let body = http_body(&exchange.received).filter(|_| (200..300).contains(&status))?;
    let reports_error = |(name, value): &(&String, &Value)| match (name.as_str(), value) {
        ("ok" | "success", Value::Bool(false)) => true,
        ("result" | "status", Value::String(text)) => {
            ["error", "fail", "failed"].contains(&&*text.to_lowercase())
        }
        ("error", Value::String(text)) => !text.is_empty(),
        ("error", Value::Bool(true) | Value::Object(_)) => true,
        _ => false,
    };
    let (name, value) = body.as_object()?.iter().find(reports_error)?;
    Some(Vec::from_iter(
        (!value.is_object()).then(|| (format!("/{name}"), value.clone())),
    ))
}

/// `status = 421`, `reply = "-READONLY *"` or `rows = 0`.
fn response_kind(received: &[u8]) -> String {
    let text = String::from_utf8_lossy(received);
    if let Some(status) = http_status(&text) {
        return format!("status = {status}");
    }
    let line = text.lines().next().unwrap_or_default();
    if let Some(rows) = line.strip_suffix(" rows") {
        return format!("rows = {rows}");
    }
    // The first line of an array or a bulk string contains the length, not the content.
    let reply = match (line.as_bytes().first(), line.split_once(' ')) {
        _ if line == "$-1" => "_".to_owned(),
        (Some(b'$'), _) => "$*".to_owned(),
        (Some(b'*'), _) => "*".to_owned(),
        (_, Some((first, _))) => format!("{first} *"),
        _ => line.to_owned(),
    };
    format!("reply = {:?}", visible(&reply, 60))
}

/// The rest of the rule for a response to the function `f`: the outcome, and the condition under which it is
/// right.
fn outcome(exchange: &Exchange, f: &str, expected: &Expected, has_result: bool) -> Option<String> {
    let received = &exchange.received;
    let text = String::from_utf8_lossy(received);
    let status = http_status(&text);
    let may_be_empty =
        has_result && matches!(expected, Expected::Ok(values) if values.contains(&Value::Null));
    if error_values(exchange).is_some() {
        let rest = match is_read_only(f) {
            true => "\"fail\" }".to_owned(),
            false => format!("\"fail\" }}{IF_NO_EFFECT}; otherwise \"info\""),
        };
        return Some(match may_be_empty {
            true => format!("{rest}; if it means that the object is empty, use \"ok\" and empty = true"),
            false => rest,
        });
    }
    let is_success = match status {
        Some(status) => (200..300).contains(&status),
        None => !text.starts_with('-'),
    };
    let has_body = status.is_some()
        && text
            .split_once("\n\n")
            .is_some_and(|(_, body)| !body.trim().is_empty());
    let is_refusal = follower::is_not_leader(received) || matches!(status, Some(400..=407 | 409..=424));
    Some(match expected {
        _ if status == Some(404) && may_be_empty => {
            "\"ok\", empty = true } if it means that the object is empty".to_owned()
        }
        Expected::Ok(_) if is_success && has_result => match may_be_empty {
            true => "\"ok\", empty = true } if it means that the object is empty".to_owned(),
            false => "\"ok\", value = \"/POINTER\" }".to_owned(),
        },
        Expected::Ok(_) if is_success && has_body => format!("\"ok\" }}{IF_ALWAYS_SUCCESS}"),
        Expected::Ok(_) if is_success => "\"ok\" }".to_owned(),
        _ if is_read_only(f) => "\"fail\" }".to_owned(),
        Expected::Fail => format!("\"fail\" }}{IF_NO_EFFECT}"),
        _ if is_refusal => format!("\"fail\" }}{IF_NO_EFFECT}"),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use descriptor::{Operations, System};
    use serde_json::json;

    /// The rule for a response to a write that should succeed, if the descriptor has this rule.
    fn suggested(rule: &str, status: u16, body: &str) -> String {
        let text = format!(
            "name = 'a'\ndescription = 'a'\nnode = {{ command = ['a'], ready = {{ port = 1 }} }}\n\
             [workload.register.write]\nmethod = 'PUT'\nurl = 'http://{{ip}}/'\nanswers = [{rule}]"
        );
        let operations = System::parse(&text, "a").unwrap().operations("register").unwrap();
        let Some(Operations::Http(operations)) = operations else {
            panic!("the descriptor uses HTTP");
        };
        let exchange = Exchange {
            received: format!("HTTP/1.1 {status} X\n\n{body}").into_bytes(),
            unmet_conditions: operations["write"].unmet_conditions(status, body.as_bytes()),
            ..Exchange::default()
        };
        let outcome = outcome(
            &exchange,
            "write",
            &Expected::Ok(vec![json!(1), Value::Null]),
            false,
        );
        format!("{{ {}, outcome = {}", condition(&exchange), outcome.unwrap())
    }

    #[test]
    fn an_error_in_the_body_of_a_success_is_never_suggested_as_ok() {
        let with_where = "{ status = 200, where = { '/code' = 0 }, outcome = 'ok' }";
        let other_status = "{ status = 204, outcome = 'ok' }";
        for (rule, body, values) in [
            (with_where, r#"{"code": 7}"#, r#""/code" = 7"#),
            (with_where, r#"{"code": null}"#, r#""/POINTER" = VALUE"#),
            (with_where, "busy", r#""/POINTER" = VALUE"#),
            (other_status, r#"{"result": "error"}"#, r#""/result" = "error""#),
            (other_status, r#"{"ok": false}"#, r#""/ok" = false"#),
        ] {
            let expected = format!(
                "{{ status = 200, where = {{ {values} }}, outcome = \"fail\" }}{IF_NO_EFFECT}; otherwise \"info\""
            );
            assert_eq!(suggested(rule, 200, body), expected);
        }
    }

    #[test]
    fn another_status_of_success_is_suggested_as_ok() {
        let rule = "{ status = 200, where = { '/code' = 0 }, outcome = 'ok' }";
        assert_eq!(suggested(rule, 204, ""), "{ status = 204, outcome = \"ok\" }");
        assert!(suggested(rule, 201, r#"{"error": null}"#).ends_with(IF_ALWAYS_SUCCESS));
        assert!(
            suggested(rule, 404, "").contains("\"fail\""),
            "a write has no empty result"
        );
    }
}

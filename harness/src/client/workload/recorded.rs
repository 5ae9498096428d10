//! The outcome of an operation as the history records it.
//!
//! The checker knows which results fit a model. Any other result leaves the outcome unknown, with the reason,
//! so that one malformed response does not prevent a verdict.

use crate::client::{Failure, Outcome};
use checker::Model;
use history::EventType;
use results::text::visible;
use serde_json::{Value, json};

/// Length limit of a result in an error, in characters.
const RESULT_CHARS_MAX: usize = 80;

/// The outcome as the history records it, with a value if it is *ok*. A result that does not fit the model
/// leaves the outcome unknown.
pub fn recorded(model: Option<Model>, f: &str, argument: &Value, outcome: Outcome) -> Outcome {
    if outcome.kind != EventType::Ok {
        return Outcome {
            value: None,
            ..outcome
        };
    }
    if model.is_some_and(crate::model_program::is_custom) {
        // A model program gets every result as the system returned it.
        return Outcome {
            value: Some(outcome.value.unwrap_or_default()),
            ..outcome
        };
    }
    let value = match outcome.value {
        Some(value) => recorded_result(f, argument, value),
        // The history repeats the argument of an update that returns nothing.
        None => argument.clone(),
    };
    match model.and_then(|model| model.response_problem(f, argument, &value)) {
        None => Outcome {
            value: Some(value),
            ..outcome
        },
        Some(problem) => {
            let value = visible(&value.to_string(), RESULT_CHARS_MAX);
            let reason = format!("the result {value} does not fit the workload: {problem}");
            Outcome::unknown(reason).caused_by(Failure::Unreadable)
        }
    }
}

/// Converts a result to the history's form: a set operation's boolean is paired with its element.
fn recorded_result(f: &str, argument: &Value, value: Value) -> Value {
    match (f, &value) {
        ("contains" | "add" | "remove", Value::Bool(_)) => json!([argument, value]),
        _ => value,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::Model;

    #[test]
    fn a_result_that_the_model_cannot_have_leaves_the_outcome_unknown() {
        let recorded = |model, result| recorded(model, "read", &Value::Null, Outcome::done(Some(result)));
        let list = recorded(Some(Model::Set), json!([1]));
        assert_eq!((list.kind, list.value), (EventType::Ok, Some(json!([1]))));
        let odd = recorded(Some(Model::Set), json!("busy\u{1b}"));
        assert_eq!((odd.kind, odd.value), (EventType::Info, None));
        let reason = odd.error.unwrap();
        assert!(
            reason.starts_with("the result \"busy\\u001b\" does not fit"),
            "{reason}"
        );
        assert_eq!(recorded(None, json!("busy")).kind, EventType::Ok);
    }

    #[test]
    fn a_response_that_may_report_a_refusal_leaves_the_outcome_unknown() {
        let kind = |model, f, argument, result| {
            recorded(Some(model), f, &argument, Outcome::done(Some(result))).kind
        };
        let cas = |result| kind(Model::CasRegister, "cas", json!([6, 7]), result);
        let write = |result| kind(Model::CasRegister, "write", json!(7), result);
        let acquire = |result| kind(Model::OwnedMutex, "acquire", json!("a"), result);
        let unknown = [
            cas(json!({"applied": false})),
            cas(json!(4)),
            write(json!({"error": "no leader"})),
            acquire(json!("busy")),
            kind(Model::TotalQueue, "enqueue", json!(7), json!(false)),
        ];
        assert_eq!(unknown, [EventType::Info; 5]);
        let ok = [
            cas(json!("OK")),
            cas(json!(6)),
            cas(json!(7)),
            write(json!({"revision": 9})),
            acquire(json!(41)),
        ];
        assert_eq!(ok, [EventType::Ok; 5]);
        // The example clients report the status of every response.
        let with_error = Outcome {
            error: Some("status 200".to_owned()),
            ..Outcome::done(None)
        };
        assert_eq!(recorded(None, "write", &json!(7), with_error).kind, EventType::Ok);
    }

    #[test]
    fn an_update_without_a_result_has_its_argument() {
        let add = |outcome| recorded(Some(Model::Set), "add", &json!(7), outcome).value;
        assert_eq!(add(Outcome::done(None)), Some(json!(7)));
        assert_eq!(add(Outcome::done(Some(json!(true)))), Some(json!([7, true])));
        assert_eq!(add(Outcome::failed("no")), None);
    }
}

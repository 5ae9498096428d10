//! Custom models that choose between states, and that fail.

use crate::{AnyCheckError, AnyModel, Settings, StateMachine, Step, Verdict};
use history::History;
use serde_json::{Value, json};

/// A coin that `toss` leaves on either side. `look` returns the side, and `drop` is an error.
struct Coin {
    is_look_pure: bool,
}

impl StateMachine for Coin {
    fn initial(&self) -> Result<Value, String> {
        Ok(json!(0))
    }

    fn next(&self, side: &Value, step: &Step<'_>) -> Result<Vec<Value>, String> {
        match step.function {
            "toss" => Ok(vec![json!(0), json!(1)]),
            "look" if step.output.as_ref().is_none_or(|seen| seen == side) => Ok(vec![side.clone()]),
            "look" => Ok(Vec::new()),
            other => Err(format!("cannot {other}")),
        }
    }

    fn is_pure(&self, function: &str) -> bool {
        self.is_look_pure && function == "look"
    }
}

fn coin(is_look_pure: bool) -> AnyModel {
    AnyModel::custom(&format!("coin-{}", 1), Coin { is_look_pure })
}

/// Consecutive operations, each as its function and result.
fn history(operations: &[(&str, &str)]) -> History {
    let line = |kind, f, value| format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#);
    let lines = operations
        .iter()
        .flat_map(|(f, value)| [line("invoke", f, "null"), line("ok", f, value)]);
    history::read_bytes(Vec::from_iter(lines).join("\n").as_bytes()).unwrap()
}

#[test]
fn an_order_is_legal_while_some_state_remains() {
    let (model, settings) = (coin(false), Settings::default());
    for side in ["0", "1"] {
        let history = history(&[("toss", "null"), ("look", side), ("look", side)]);
        assert_eq!(model.check(&history, &settings).unwrap().verdict, Verdict::Valid);
        assert_eq!(model.witness(&history, &settings, 0), Ok(Some(vec![0, 1, 2])));
    }
    let history = history(&[("toss", "null"), ("look", "1"), ("look", "0")]);
    let analysis = model.check(&history, &settings).unwrap();
    assert_eq!((analysis.model, analysis.verdict), (model, Verdict::Invalid));
    assert_eq!((model.name(), model.variant()), ("coin-1", None));
    let events = model.counterexample_events(&history, &settings, &analysis.violations[0]);
    let lines = events.unwrap().into_iter().map(|event| json!(event).to_string());
    let exported = history::read_bytes(Vec::from_iter(lines).join("\n").as_bytes()).unwrap();
    assert_eq!(
        model.check(&exported, &settings).unwrap().verdict,
        Verdict::Invalid
    );
}

#[test]
fn a_model_that_fails_gives_an_error_and_no_verdict() {
    for (model, f, expected) in [
        (coin(false), "drop", "cannot drop"),
        (coin(true), "toss", "several next states"),
    ] {
        let result = model.check(&history(&[("look", "0"), (f, "null")]), &Settings::default());
        assert!(
            matches!(&result, Err(AnyCheckError::Model { problem, .. }) if problem.contains(expected)),
            "{result:?}"
        );
    }
}

/// A list whose only function appends an element and returns the list.
struct Log;

impl StateMachine for Log {
    fn initial(&self) -> Result<Value, String> {
        Ok(json!([]))
    }

    fn next(&self, list: &Value, step: &Step<'_>) -> Result<Vec<Value>, String> {
        let mut list = list.clone();
        list.as_array_mut().unwrap().push(step.input.clone());
        let is_legal = step.output.as_ref().is_none_or(|output| *output == list);
        Ok(Vec::from_iter(is_legal.then_some(list)))
    }
}

#[test]
fn shrinking_ends_without_a_time_limit_if_every_order_has_another_state() {
    let mut lines = String::new();
    for element in 1..=14_u32 {
        // The last response lacks the first element.
        let list = Vec::from_iter((1 + element / 14)..=element);
        for (kind, value) in [("invoke", json!(element)), ("ok", json!(list))] {
            let event = json!({"process": 0, "type": kind, "f": "log", "value": value});
            lines += &format!("{event}\n");
        }
    }
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    let analysis = AnyModel::custom("log", Log).check(&history, &Settings::default());
    let analysis = analysis.unwrap();
    assert_eq!(
        (analysis.verdict, analysis.violations.len()),
        (Verdict::Invalid, 1)
    );
}

//! Custom models that choose between states, and that fail.

use crate::{CheckError, Model, Settings, StateMachine, Step, Verdict};
use history::History;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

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

fn coin(is_look_pure: bool) -> Model {
    Model::custom(&format!("coin-{}", 1), Coin { is_look_pure })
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
    assert_eq!(model.name(), "coin-1");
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
            matches!(&result, Err(CheckError::Model { problem, .. }) if problem.contains(expected)),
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
fn a_check_ends_without_a_time_limit_if_every_order_has_another_state() {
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
    let analysis = Model::custom("log", Log).check(&history, &Settings::default());
    let analysis = analysis.unwrap();
    assert_eq!(
        (analysis.verdict, analysis.violations.len()),
        (Verdict::Invalid, 1)
    );
}

/// Five accounts. `move` takes 5 from one to another, `read` returns all, and `count` returns its own number.
#[derive(Clone, Default)]
struct Accounts(Arc<AtomicUsize>);

fn apply(state: &mut Value, f: &str, input: &Value) -> Value {
    let mut add = |index: u64, amount: i64| {
        let cell = &mut state[index as usize];
        *cell = json!(cell.as_i64().unwrap() + amount);
        cell.clone()
    };
    match f {
        "move" => {
            add(input[0].as_u64().unwrap(), -5);
            add(input[1].as_u64().unwrap(), 5);
            Value::Null
        }
        "count" => add(0, 1),
        _ => state.clone(),
    }
}

impl StateMachine for Accounts {
    fn initial(&self) -> Result<Value, String> {
        Ok(json!([0, 0, 0, 0, 0]))
    }

    fn next(&self, state: &Value, step: &Step<'_>) -> Result<Vec<Value>, String> {
        self.0.fetch_add(1, Relaxed);
        let mut state = state.clone();
        let result = apply(&mut state, step.function, &step.input);
        let is_legal = step.output.as_ref().is_none_or(|output| *output == result);
        Ok(Vec::from_iter(is_legal.then_some(state)))
    }

    fn is_pure(&self, function: &str) -> bool {
        function == "read"
    }
}

/// 300 operations of five clients, of which the returned one has a result that is impossible in every state.
fn accounts_with_wrong_result(seed: u64) -> (History, u32) {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let (mut state, mut lines) = (Accounts::default().initial().unwrap(), String::new());
    type Call<'a> = (u32, &'a str, Value, Option<Value>);
    let mut open: [Option<Call<'_>>; 5] = Default::default();
    let (mut invoked, mut wrong) = (0, None);
    let mut event = |process, kind, f: &str, value: &Value| {
        lines += &format!(
            "{}\n",
            json!({"process": process, "type": kind, "f": f, "value": value})
        );
    };
    while invoked < 300 {
        let client = rng.random_range(0..5);
        open[client] = match open[client].take() {
            None => {
                let f = ["move", "read", "count"][rng.random_range(0..3)];
                let input = json!([rng.random_range(0..5), rng.random_range(0..5)]);
                event(client, "invoke", f, &input);
                invoked += 1;
                Some((invoked - 1, f, input, None))
            }
            Some((number, f, input, None)) => {
                let result = apply(&mut state, f, &input);
                Some((number, f, input, Some(result)))
            }
            Some((number, f, _, Some(result))) => {
                let is_wrong = number > 250 && *wrong.get_or_insert(number) == number;
                event(client, "ok", f, &if is_wrong { json!("wrong") } else { result });
                None
            }
        };
    }
    (history::read_bytes(lines.as_bytes()).unwrap(), wrong.unwrap())
}

#[test]
#[ignore = "needs a long run"]
fn soak_the_operation_with_the_wrong_result_is_named_after_few_requests() {
    for seed in 0..10 {
        let (history, wrong) = accounts_with_wrong_result(seed);
        let (accounts, settings) = (Accounts::default(), Settings::default());
        let model = Model::custom("accounts", accounts.clone());
        let violation = &model.check(&history, &settings).unwrap().violations[0];
        let refused = violation.frontier.as_ref().unwrap().next[0].fails_at;
        assert_eq!(violation.core[refused].operation, wrong, "seed {seed}");
        assert!(violation.core.len() <= 8, "seed {seed}: {violation:#?}");
        assert!(accounts.0.load(Relaxed) < 30_000, "seed {seed}: {:?}", accounts.0);
        let events = model.counterexample_events(&history, &settings, violation);
        let lines = events.unwrap().into_iter().map(|event| json!(event).to_string());
        let exported = history::read_bytes(Vec::from_iter(lines).join("\n").as_bytes()).unwrap();
        assert_eq!(
            model.check(&exported, &settings).unwrap().verdict,
            Verdict::Invalid
        );
    }
}

#[test]
fn a_stale_read_is_explained_by_the_states_since_it_was_right() {
    let (first, second) = ("[1,0,0,0,0]", "[2,0,0,0,0]");
    let history = history(&[
        ("count", "1"),
        ("read", first),
        ("count", "2"),
        ("read", second),
        ("read", first),
    ]);
    let analysis = Model::custom("accounts", Accounts::default()).check(&history, &Settings::default());
    let violation = &analysis.unwrap().violations[0];
    assert_eq!(
        Vec::from_iter(violation.core.iter().map(|it| it.operation)),
        [0, 2, 4]
    );
    assert_eq!(violation.possible.as_ref().unwrap().states, [second]);
    let frontier = violation.frontier.as_ref().unwrap();
    assert_eq!(
        frontier.states,
        [first, second].map(|state| Some(state.to_owned()))
    );
    let edges = violation.reasons.iter().map(|reason| (reason.from, reason.to));
    assert_eq!(
        Vec::from_iter(edges.filter(|(from, to)| from != to)),
        [(2, 1), (1, 2)]
    );
}

#[test]
fn a_stale_read_is_recognised_in_any_order_of_concurrent_updates() {
    for stale in ["[-5,5,0,0,0]", "[0,0,-5,5,0]"] {
        let events = [
            (0, "invoke", "move", "[0,1]"),
            (1, "invoke", "move", "[2,3]"),
            (0, "ok", "move", "null"),
            (1, "ok", "move", "null"),
            (2, "invoke", "read", "null"),
            (2, "ok", "read", stale),
        ];
        let line = |(process, kind, f, value)| {
            format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#)
        };
        let history = history::read_bytes(events.map(line).join("\n").as_bytes()).unwrap();
        let analysis = Model::custom("accounts", Accounts::default()).check(&history, &Settings::default());
        let frontier = analysis.unwrap().violations.remove(0).frontier.unwrap();
        assert_eq!(frontier.states[0].as_deref(), Some(stale));
    }
}

/// A sorted set with `add` and `contains`, which counts its requests.
struct Members(Arc<AtomicUsize>);

impl StateMachine for Members {
    fn initial(&self) -> Result<Value, String> {
        Ok(json!([]))
    }

    fn next(&self, state: &Value, step: &Step<'_>) -> Result<Vec<Value>, String> {
        self.0.fetch_add(1, Relaxed);
        let mut members = state.as_array().unwrap().clone();
        let is_legal = step
            .output
            .as_ref()
            .is_none_or(|output| *output == members.contains(&step.input));
        if step.function == "add" {
            members.push(step.input.clone());
            members.sort_by_key(Value::as_u64);
        }
        Ok(Vec::from_iter(is_legal.then(|| members.into())))
    }
}

/// Checks a set that gets 200 members and then misses one. Also returns the number of requests.
fn check_missed_member(settings: &Settings) -> (crate::Analysis, usize) {
    let additions = (0..200).map(|number| ("add", 1000 + number * 37 % 200));
    let mut lines = String::new();
    for (f, member) in additions.chain([("contains", 1150)]) {
        for (kind, value) in [("invoke", json!(member)), ("ok", json!(false))] {
            lines += &format!(
                "{}\n",
                json!({"process": 0, "type": kind, "f": f, "value": value})
            );
        }
    }
    let requests = Arc::new(AtomicUsize::new(0));
    let model = Model::custom("members", Members(Arc::clone(&requests)));
    let analysis = model
        .check(&history::read_bytes(lines.as_bytes()).unwrap(), settings)
        .unwrap();
    (analysis, requests.load(Relaxed))
}

#[test]
fn a_long_state_shows_the_member_that_was_missed() {
    let (analysis, _) = check_missed_member(&Settings::default());
    let reason = &analysis.violations[0].reasons[1].sentence;
    assert!(reason.contains("1149,1150,1151"), "{reason}");
}

#[test]
fn remembered_states_count_towards_the_memory_limit() {
    let mut settings = Settings::default();
    settings.limits.memory_bytes = Some(64 << 10);
    let (analysis, requests) = check_missed_member(&settings);
    assert_eq!(analysis.undecided[0].limit, crate::Limit::Memory);
    assert!(requests < 200, "{requests}");
}

#[test]
fn an_explanation_sends_no_request_after_the_time_for_shrinking() {
    let settings = Settings {
        shrink: crate::ShrinkBudget::Time(std::time::Duration::ZERO),
        ..Settings::default()
    };
    let (analysis, requests) = check_missed_member(&settings);
    assert_eq!((analysis.verdict, requests), (Verdict::Invalid, 201));
}

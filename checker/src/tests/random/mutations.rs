//! Mutates one result or one field of a valid history. The file must then be rejected or its verdict must
//! change, unless brute force finds that it is still legal.
//!
//! The new values occur nowhere else in the history, so they cannot be an acknowledgement or correct by
//! chance. Models without a reference implementation use a script where every value matters.

use super::generate::{event, random, show};
use super::spec::Spec;
use super::{brute, histories, rng_of, seed};
use crate::{Model, Settings, ShrinkBudget, Verdict};
use history::{Event, EventType, History};
use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

const NEW_NUMBER: i64 = 1_234;
const NEW_TEXT: &str = "new";

/// Number of changes that are tried on each history.
const CHANGES: usize = 4;

/// Checks random mutations of the random histories of a reference implementation.
pub fn are_noticed(spec: &dyn Spec) {
    let settings = Settings {
        strict_fail: spec.strict_fail(),
        ..settings()
    };
    let valid = |events: &[Event]| {
        let mut history = history::read_bytes(lines(events).as_bytes()).ok()?;
        if let Some(initial) = spec.declared_initial() {
            spec.model()
                .set_initial(&mut history, &crate::Initial::from(initial))
                .ok()?;
        }
        is_valid(&history, spec.model(), &settings).then_some(history)
    };
    let initials = initials(spec);
    let mut noticed = 0;
    for number in 0..histories() / 20 {
        let rng = &mut rng_of(seed(), number);
        let original = random(spec, rng);
        if valid(&original).is_none() {
            continue;
        }
        for _ in 0..CHANGES {
            let mut events = original.clone();
            change(spec.model(), &mut events, rng);
            let Some(history) = valid(&events) else {
                noticed += 1;
                continue;
            };
            assert!(
                brute::is_legal_from(spec, &history, &initials),
                "seed {}, history {number} is still called valid:\n{}instead of\n{}",
                seed(),
                show(&events),
                show(&original)
            );
        }
    }
    assert!(noticed > 0, "no change mattered");
}

fn settings() -> Settings {
    Settings {
        shrink: ShrinkBudget::Nothing,
        ..Settings::default()
    }
}

fn is_valid(history: &History, model: Model, settings: &Settings) -> bool {
    match model.check(history, settings) {
        Err(error @ crate::CheckError::Disagreement { .. }) => panic!("{error}"),
        result => result.is_ok_and(|analysis| analysis.verdict == Verdict::Valid),
    }
}

fn lines(events: &[Event]) -> String {
    let line = |event| serde_json::to_string(event).unwrap() + "\n";
    events.iter().map(line).collect()
}

/// The possible initial states. Where histories do not determine them, the new values are possible too.
fn initials(spec: &dyn Spec) -> Vec<Value> {
    let mut initials = spec.possible_initials();
    if initials.len() == 1 {
        return initials;
    }
    for initial in &spec.possible_initials() {
        for pointer in leaves(initial) {
            for new in [json!(NEW_NUMBER), json!(NEW_TEXT)] {
                let mut changed = initial.clone();
                *changed.pointer_mut(&pointer).unwrap() = new;
                initials.push(changed);
            }
        }
    }
    initials
}

/// Changes the value, the key, the type or the function of one event.
fn change(model: Model, events: &mut [Event], rng: &mut ChaCha8Rng) {
    let index = rng.random_range(0..events.len());
    let other_function = events.choose(rng).unwrap().f.clone();
    let event = &mut events[index];
    match (event.kind, rng.random_range(0..10)) {
        (_, 0) => event.key = Some(json!(NEW_TEXT)),
        (EventType::Invoke, _) => change_argument(events, index, rng),
        (_, 1) => event.f = other_function,
        (EventType::Ok, 2) => event.kind = EventType::Fail,
        (_, 3..6) => change_leaf(&mut event.value, rng),
        // Any number may be a fencing token, even if the reference implementation has no tokens.
        _ if model == Model::ReentrantMutex => event.value = json!({"acquired": false}),
        _ => event.value = new_result(rng),
    }
}

/// Changes a part of an argument, also in a result that repeats it.
fn change_argument(events: &mut [Event], index: usize, rng: &mut ChaCha8Rng) {
    let (invocation, later) = events[index..].split_first_mut().unwrap();
    let original = invocation.value.clone();
    change_leaf(&mut invocation.value, rng);
    let completion = later.iter_mut().find(|event| event.process == invocation.process);
    if let Some(echo) = completion.filter(|event| !original.is_null() && event.value == original) {
        echo.value = invocation.value.clone();
    }
}

fn new_result(rng: &mut ChaCha8Rng) -> Value {
    let results = [
        json!(NEW_NUMBER),
        json!(NEW_TEXT),
        json!(false),
        json!({"applied": false}),
        json!([NEW_NUMBER]),
    ];
    results.choose(rng).unwrap().clone()
}

fn change_leaf(value: &mut Value, rng: &mut ChaCha8Rng) {
    if let Some(pointer) = leaves(value).choose(rng) {
        replace(value, pointer);
    }
}

fn replace(value: &mut Value, pointer: &str) {
    let leaf = value.pointer_mut(pointer).unwrap();
    *leaf = match leaf {
        Value::Bool(flag) => json!(!*flag),
        Value::Number(_) => json!(NEW_NUMBER),
        _ => json!(NEW_TEXT),
    };
}

/// The JSON pointers of all scalars in a value.
fn leaves(value: &Value) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Array(elements) => (0..)
            .map(|index: usize| index.to_string())
            .zip(elements)
            .collect(),
        Value::Object(fields) => fields.iter().map(|(name, field)| (name.clone(), field)).collect(),
        _ => return vec![String::new()],
    };
    let below = |(name, child): (String, &Value)| {
        let pointers = leaves(child).into_iter();
        pointers.map(move |pointer| format!("/{name}{pointer}"))
    };
    children.into_iter().flat_map(below).collect()
}

/// A valid history as function, argument and result of consecutive operations. It is empty for the
/// models that `compare!` covers.
fn script(model: Model) -> Value {
    match model {
        Model::CasRegister
        | Model::VersionedRegister
        | Model::MaxRegister
        | Model::MultiRegister
        | Model::AppendString
        | Model::Append
        | Model::Set
        | Model::Counter
        | Model::UniqueIds
        | Model::Queue
        | Model::PriorityQueue
        | Model::Stack
        | Model::Mutex
        | Model::OwnedMutex
        | Model::ReentrantMutex
        | Model::FencedLock
        | Model::Semaphore => json!([]),
        Model::Decree => json!([["read", null, null], ["propose", 5, 5], ["read", null, 5]]),
        Model::EventualSet => json!([["broadcast", 5, 5], ["add", 6, 6], ["read", null, [5, 6]]]),
        Model::EventualCounter => json!([["add", 5, 5], ["add", -2, -2], ["read", null, 3]]),
        Model::Echo => json!([["echo", {"text": "a"}, {"text": "a"}]]),
        Model::TotalQueue => json!([["enqueue", 5, 5], ["dequeue", null, 5], ["dequeue", null, null]]),
        Model::Kafka => json!([
            ["send", [["send", "a", 5]], [["send", "a", [0, 5]]]],
            ["send", [["send", "a", 6]], [["send", "a", [1, 6]]]],
            ["assign", ["a"], ["a"]],
            ["poll", [["poll"]], [["poll", {"a": [[0, 5], [1, 6]]}]]],
        ]),
        Model::ReadUncommitted | Model::ReadCommitted | Model::RwRegister => json!([
            [
                "txn",
                [["w", "x", 5], ["w", "y", 6]],
                [["w", "x", 5], ["w", "y", 6]]
            ],
            [
                "txn",
                [["r", "x", null], ["w", "z", 7]],
                [["r", "x", 5], ["w", "z", 7]]
            ],
        ]),
        Model::ListAppend => json!([
            ["txn", [["append", "x", 5]], [["append", "x", 5]]],
            [
                "txn",
                [["r", "x", null], ["append", "y", 7]],
                [["r", "x", [5]], ["append", "y", 7]]
            ],
        ]),
        Model::Bank => json!([
            ["read", null, {"1": 10, "2": 10}],
            ["transfer", {"from": 1, "to": 2, "amount": 3}, {"from": 1, "to": 2, "amount": 3}],
            ["read", null, {"1": 7, "2": 13}],
        ]),
        Model::Watch => json!([["write", 5, 5], ["read", null, 5]]),
        Model::Custom(_) => unreachable!("only built-in models have scripts"),
    }
}

fn script_events(model: Model) -> Vec<Event> {
    let mut events = Vec::new();
    for operation in script(model).as_array().unwrap() {
        for (kind, value) in [(EventType::Invoke, &operation[1]), (EventType::Ok, &operation[2])] {
            events.push(event(
                &events,
                0,
                kind,
                operation[0].as_str().unwrap(),
                value.clone(),
            ));
        }
    }
    events
}

/// All mutations of one event of a script. The checker must notice each of them.
fn changes_of(model: Model, event: &Event, rng: &mut ChaCha8Rng) -> Vec<Event> {
    let with_value = |value| Event {
        value,
        ..event.clone()
    };
    let mut changes = Vec::new();
    // Null in an argument is only a placeholder for a result.
    let matters =
        |pointer: &String| event.kind == EventType::Ok || event.value.pointer(pointer) != Some(&Value::Null);
    for pointer in leaves(&event.value).into_iter().filter(matters) {
        let mut value = event.value.clone();
        replace(&mut value, &pointer);
        changes.push(with_value(value));
    }
    if event.kind == EventType::Ok {
        changes.extend((0..CHANGES).map(|_| with_value(new_result(rng))));
        changes.push(Event {
            key: Some(json!(NEW_TEXT)),
            ..event.clone()
        });
    }
    // An addition may return the local value of its node, which need not be the final value.
    let is_local = model == Model::EventualCounter && event.f == "add" && event.kind == EventType::Ok;
    changes.retain(|change| !(is_local && change.value == NEW_NUMBER));
    changes
}

#[test]
fn every_change_of_a_script_is_noticed() {
    const SUBSCRIPTION: &str = r#"{"process":1,"type":"invoke","f":"watch","value":null}"#;
    let mut missed = Vec::new();
    for (number, model) in (0..).zip(Model::ALL) {
        let original = script_events(model);
        let is_valid = |events: &[Event]| {
            let mut text = lines(events);
            if model == Model::Watch {
                let with_revision = text.replace(r#""ok","f":"write""#, r#""ok","revision":3,"f":"write""#);
                text = format!("{SUBSCRIPTION}\n{with_revision}");
            }
            history::read_bytes(text.as_bytes()).is_ok_and(|history| is_valid(&history, model, &settings()))
        };
        assert!(original.is_empty() || is_valid(&original), "{model:?}");
        let rng = &mut rng_of(seed(), number);
        for (index, event) in original.iter().enumerate() {
            for change in changes_of(model, event, rng) {
                let mut events = original.clone();
                events[index] = change;
                if is_valid(&events) {
                    missed.push(format!("{model:?}, event {index}:\n{}", show(&events)));
                }
            }
        }
    }
    assert!(missed.is_empty(), "seed {}:\n{}", seed(), missed.join("\n"));
}

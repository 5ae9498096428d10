//! Generates small random histories. A reference implementation responds at random moments, and then one
//! response is usually replaced at random.

use super::spec::{Response, Spec};
use history::{Event, EventType};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

/// A pending operation.
struct Pending {
    process: u64,
    f: &'static str,
    argument: Value,
    /// The response, once the operation has taken effect.
    response: Option<Response>,
}

/// The event that follows `events`.
pub fn event(events: &[Event], process: u64, kind: EventType, f: &str, value: Value) -> Event {
    Event {
        index: events.len() as u64,
        time: events.len() as u64 * 1_000_000,
        process,
        kind,
        f: f.to_owned(),
        key: None,
        value,
        node: Some("n1".to_owned()),
        error: None,
    }
}

/// Generates a history of two to seven operations.
pub fn random(spec: &dyn Spec, rng: &mut ChaCha8Rng) -> Vec<Event> {
    let clients = rng.random_range(2..=4usize);
    let operations = rng.random_range(2..=7);
    random_with(spec, clients, operations, rng)
}

/// Generates a history of this many concurrent clients and operations.
pub fn random_with(spec: &dyn Spec, clients: usize, operations: u64, rng: &mut ChaCha8Rng) -> Vec<Event> {
    let mut pending: Vec<Option<Pending>> = (0..clients).map(|_| None).collect();
    let mut process: Vec<u64> = (0..clients as u64).collect();
    let mut abandoned: Vec<Pending> = Vec::new();
    let mut state = spec.concrete_initial();
    let mut events = Vec::new();
    let mut started = 0;
    while started < operations || pending.iter().any(Option::is_some) {
        // An abandoned operation may take effect later.
        if !abandoned.is_empty() && rng.random_bool(0.2) {
            let late = abandoned.remove(rng.random_range(0..abandoned.len()));
            spec.apply(&mut state, late.f, &late.argument);
        }
        let client = rng.random_range(0..clients);
        let Some(current) = &mut pending[client] else {
            if started < operations {
                let (f, argument) = spec.random_operation(started, rng);
                let argument = spec.argument_of(argument, process[client]);
                started += 1;
                let invoke = event(&events, process[client], EventType::Invoke, f, argument.clone());
                events.push(invoke);
                pending[client] = Some(Pending {
                    process: process[client],
                    f,
                    argument,
                    response: None,
                });
            }
            continue;
        };
        if current.response.is_none() && rng.random_bool(0.15) {
            let current = pending[client].take().unwrap();
            if rng.random_bool(0.5) {
                let info = event(&events, current.process, EventType::Info, current.f, json!(null));
                events.push(info);
            }
            process[client] += clients as u64;
            abandoned.push(current);
        } else if let Some(response) = current.response.take() {
            let (kind, value) = match response {
                Response::Ok(value) => (EventType::Ok, value),
                Response::Fail => (EventType::Fail, json!(null)),
            };
            // Some responses are lost.
            let kind = if rng.random_bool(0.1) {
                EventType::Info
            } else {
                kind
            };
            let value = if kind == EventType::Info {
                json!(null)
            } else {
                value
            };
            let end = event(&events, current.process, kind, current.f, value);
            events.push(end);
            if kind == EventType::Info {
                process[client] += clients as u64;
            }
            pending[client] = None;
        } else {
            current.response = Some(spec.apply(&mut state, current.f, &current.argument));
        }
    }
    if rng.random_bool(0.6) {
        change_response(spec, &mut events, rng);
    }
    events
}

/// Replaces the response to a random operation.
fn change_response(spec: &dyn Spec, events: &mut [Event], rng: &mut ChaCha8Rng) {
    let can_change = |event: &Event| match event.kind {
        EventType::Ok => true,
        EventType::Fail => spec.has_wrong_outcomes(),
        EventType::Invoke | EventType::Info => false,
    };
    let responses: Vec<usize> = (0..events.len())
        .filter(|index| can_change(&events[*index]))
        .collect();
    if responses.is_empty() {
        return;
    }
    let index = responses[rng.random_range(0..responses.len())];
    let original = events[index].clone();
    let is_invocation = |other: &&Event| other.process == original.process && other.kind == EventType::Invoke;
    let invocation = events[..index].iter().rev().find(is_invocation).unwrap();
    let argument = invocation.value.clone();
    if spec.has_wrong_outcomes() && original.f != "permits" {
        events[index].kind = match original.kind {
            EventType::Fail => EventType::Ok,
            _ if spec.strict_fail() && rng.random_bool(0.3) => EventType::Fail,
            kind => kind,
        };
    }
    events[index].value = spec.wrong_result(&original.f, &argument, rng);
}

/// Makes the outcome of a random successful operation unknown. Returns false if no such operation is left.
pub fn relax(events: &mut [Event], rng: &mut ChaCha8Rng) -> bool {
    let successes: Vec<usize> = (0..events.len())
        .filter(|index| events[*index].kind == EventType::Ok)
        .collect();
    // A process ends with an unknown outcome, so only its last operation can have one.
    let is_last = |index: &&usize| {
        !events[**index + 1..]
            .iter()
            .any(|other| other.process == events[**index].process)
    };
    let last: Vec<usize> = successes.iter().filter(is_last).copied().collect();
    if last.is_empty() {
        return false;
    }
    let index = last[rng.random_range(0..last.len())];
    events[index].kind = EventType::Info;
    events[index].value = json!(null);
    true
}

/// Formats a history, one event per line.
pub fn show(events: &[Event]) -> String {
    let line = |event: &Event| format!("{} {:?} {} {}\n", event.process, event.kind, event.f, event.value);
    events.iter().map(line).collect()
}

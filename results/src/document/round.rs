//! The history of one stepped round, and its check.
//!
//! `history.jsonl` has the round as the search found it, with true times and large keys. A report shows the shrunk round,
//! so its headline and its counterexample come from this history, which has only the calls of that round's trace.

use checker::{Analysis, Diagnoses, Settings, Violation, Watch};
use history::{Cause, Event, EventType, History, Note, Phase, Writer};
use serde_json::Value;
use steps::{Attempt, Call, KEYS_PER_ROUND, Outcome, Trace};

/// The calls on the violated key of a trace, with their check.
#[derive(Clone, Debug)]
pub struct Round {
    /// Its times are the virtual times of the steps.
    pub history: History,
    /// It has a violation.
    pub analysis: Analysis,
    /// The causes that these calls alone show.
    pub diagnoses: Diagnoses,
}

impl PartialEq for Round {
    fn eq(&self, other: &Round) -> bool {
        self.violation() == other.violation()
    }
}

impl Round {
    /// Checks the calls of a trace like the history of its `run`. `key` is the name for the violated key. `None` if the
    /// calls alone are no violation.
    ///
    /// # Panics
    /// If an index of the trace is out of range.
    pub fn check(
        trace: &Trace,
        key: &Value,
        run: &History,
        model: checker::Model,
        settings: &Settings,
    ) -> Option<Round> {
        // Only a model of the user tells clients apart, and a trace may lack them.
        let lacks_clients = run.has_own_model && calls(trace).all(|call| call.process.is_none());
        if lacks_clients {
            return None;
        }
        let history = history(trace, key, run)?;
        let (analysis, diagnoses) = model.diagnose(&history, settings, &Watch::default()).ok()?;
        (!analysis.violations.is_empty()).then_some(Round {
            history,
            analysis,
            diagnoses,
        })
    }

    /// The counterexample.
    pub fn violation(&self) -> &Violation {
        &self.analysis.violations[0]
    }
}

/// The index of a run's first violation in the round of a trace. Shrinking may have changed its key within that round.
pub fn violation_of(trace: &Trace, history: &History, analysis: &Analysis) -> Option<usize> {
    let keys = if trace.has_keys() { KEYS_PER_ROUND } else { 1 };
    let is_in_round = |violation: &Violation| {
        let key = history.keys[violation.key as usize].as_integer();
        let offset = key.and_then(|key| u64::try_from(key).ok()?.checked_sub(trace.key));
        offset.is_some_and(|offset| offset < keys)
    };
    let index = analysis.violations.iter().position(is_in_round);
    index.filter(|_| trace.is_violation && trace.disagreement.is_none())
}

fn calls(trace: &Trace) -> impl Iterator<Item = &Call> {
    trace.calls.iter().filter(|call| call.key == trace.violated_key)
}

/// One call for each operation. A retry is part of the operation that it repeats, and settles it only by a success.
fn operations(trace: &Trace) -> Vec<Call> {
    let mut operations: Vec<Call> = Vec::new();
    for call in calls(trace) {
        if call.attempt != Attempt::Retry {
            operations.push(call.clone());
        } else if let Some(first) = operations
            .iter_mut()
            .rfind(|it| it.has_request_of(call) && !it.is_ok())
            && call.is_ok()
        {
            (first.ended, first.outcome) = (call.ended, call.outcome.clone());
        }
    }
    operations
}

/// The value that the system got for a number of the trace.
fn sent_value(trace: &Trace, value: &Value) -> Value {
    match value.as_i64().and_then(|number| trace.values.get(&number)) {
        Some(text) => serde_json::from_str(text).unwrap_or_else(|_| text.as_str().into()),
        None => value.clone(),
    }
}

fn history(trace: &Trace, key: &Value, run: &History) -> Option<History> {
    let header = run.header.as_ref()?;
    let mut now_ns = 0u64;
    let times_ns = Vec::from_iter(trace.steps.iter().map(|step| {
        now_ns = now_ns.saturating_add(step.elapsed_ms.saturating_mul(1_000_000));
        now_ns
    }));
    let mut events = Vec::new();
    for (number, call) in (0u64..).zip(operations(trace)) {
        let event = |step: usize, kind, value: Option<&Value>| Event {
            index: 0,
            time: times_ns[step],
            process: call.process.unwrap_or(number),
            kind,
            f: call.function.clone(),
            key: Some(key.clone()),
            value: value.map_or(Value::Null, |value| sent_value(trace, value)),
            node: Some(trace.nodes[call.node].clone()),
            error: None,
        };
        let invocation = event(call.started, EventType::Invoke, call.argument.as_ref());
        events.push(((call.started, false), invocation, false));
        let (kind, result) = match &call.outcome {
            Outcome::Ok(result) => (EventType::Ok, Some(result)),
            Outcome::Fail => (EventType::Fail, None),
            Outcome::Info => (EventType::Info, None),
            Outcome::Pending => continue,
        };
        if let Some(step) = call.ended {
            // A step makes its call before it gets responses. Only the calls of a fill follow one another in one step.
            let is_after_calls = call.started < step && kind != EventType::Info;
            events.push((
                (step, is_after_calls),
                event(step, kind, result),
                call.is_mismatch,
            ));
        }
    }
    events.sort_by_key(|(place, ..)| *place);
    let mut writer = Writer::with_setup(Vec::new(), header, run.promises.clone(), run.setup.clone()).ok()?;
    // Without a phase, the checker would take the last reads for final reads.
    writer.note(0, &Note::Phase(Phase::SetUp)).ok()?;
    for (_, mut event, is_mismatch) in events {
        if is_mismatch {
            writer.event_with_cause(&mut event, Cause::Mismatch).ok()?;
        } else {
            writer.event(&mut event).ok()?;
        }
    }
    history::read_bytes(writer.get_ref()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// Checks calls on the key with the offset 0. Each of six steps takes 10 ms.
    fn check(model: &str, calls: &[Value], values: &Value) -> Option<Round> {
        let header = json!({
            "schema": "harness.history/v1", "run": "r", "system": "s", "workload": model, "model": model, "seed": 1,
            "nodes": ["n1"], "clients": 9, "nemesis": [], "client_timeout_ns": 1, "started_at": "t",
        });
        let run = history::read_bytes(format!("{header}\n").as_bytes()).unwrap();
        let step = json!({"action": {"do": "call", "node": 0, "operation": steps::Operation::default()}, "elapsed_ms": 10, "log": []});
        let trace = json!({
            "nodes": ["n1"], "key": 0, "steps": vec![step; 6], "messages": [], "calls": calls, "values": values,
            "is_violation": true,
        });
        let (trace, model) = (
            serde_json::from_value(trace).unwrap(),
            checker::Model::from_name(model).unwrap(),
        );
        Round::check(&trace, &json!("k0"), &run, model, &Settings::default())
    }

    fn call(function: &str, argument: Value, [started, ended]: [usize; 2], outcome: Value) -> Value {
        json!({"node": 0, "function": function, "argument": argument, "started": started, "ended": ended, "outcome": outcome})
    }

    fn with(mut call: Value, field: &str, value: Value) -> Value {
        call[field] = value;
        call
    }

    fn sentence(calls: &[Value]) -> Option<String> {
        Some(
            check("cas-register", calls, &json!({}))?
                .violation()
                .sentence
                .clone(),
        )
    }

    fn write(value: i64, steps: [usize; 2]) -> Value {
        call("write", value.into(), steps, json!({"ok": value}))
    }

    fn read(value: Value, steps: [usize; 2]) -> Value {
        call("read", Value::Null, steps, json!({"ok": value}))
    }

    #[test]
    fn calls_have_their_clients_and_the_times_and_the_order_of_their_steps() {
        let late = with(read(Value::Null, [4, 5]), "process", 16.into());
        assert_eq!(
            sentence(&[write(1, [0, 1]), late]).unwrap(),
            "Client 7 read null from k0, 30 ms after the write of 1 had completed."
        );
        assert_eq!(sentence(&[write(1, [0, 1]), read(Value::Null, [1, 2])]), None);
        let other_key = with(read(Value::Null, [4, 5]), "key", 1.into());
        assert_eq!(sentence(&[write(1, [0, 1]), other_key]), None);
    }

    #[test]
    fn the_writes_of_a_fill_follow_one_another() {
        let after_fill =
            |value: i64| sentence(&[write(1, [0, 0]), write(2, [0, 0]), read(value.into(), [1, 1])]);
        assert!(after_fill(1).is_some() && after_fill(2).is_none());
    }

    #[test]
    fn a_retry_is_part_of_its_operation_and_its_failure_settles_nothing() {
        let first = call("write", 1.into(), [0, 1], json!("info"));
        let retry = |outcome| {
            with(
                call("write", 1.into(), [2, 3], outcome),
                "attempt",
                json!("retry"),
            )
        };
        let calls = [first.clone(), retry(json!({"ok": 1})), read(Value::Null, [4, 5])];
        let round = check("cas-register", &calls, &json!({})).unwrap();
        assert_eq!(round.history.operations.len(), 2);
        assert_eq!(
            sentence(&[first, retry(json!("fail")), read(1.into(), [4, 5])]),
            None
        );
    }

    #[test]
    fn only_a_mismatch_says_something_about_the_state() {
        let failed = call("cas", json!([1, 2]), [2, 3], json!("fail"));
        let mismatch = with(failed.clone(), "is_mismatch", true.into());
        assert!(sentence(&[write(1, [0, 1]), mismatch]).is_some());
        assert_eq!(sentence(&[write(1, [0, 1]), failed]), None);
    }

    #[test]
    fn a_decree_has_the_values_that_the_system_got() {
        let propose = |value: i64, steps| call("propose", value.into(), steps, json!({"ok": value}));
        let calls = [propose(1, [0, 1]), propose(2, [2, 3])];
        let round = check("decree", &calls, &json!({"1": "apple", "2": "pear"})).unwrap();
        let sentence = &round.violation().sentence;
        assert!(
            sentence.contains("apple") && sentence.contains("pear"),
            "{sentence}"
        );
    }
}

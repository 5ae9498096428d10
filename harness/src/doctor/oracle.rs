//! Expected results: whether the outcome of the last operation in a history is correct, and which outcomes
//! would be.
//!
//! The checker decides; this module does not implement the semantics of any object. To find the correct
//! outcomes, it replaces the last outcome with candidates built from the inputs in the history, and keeps the
//! candidates that the checker accepts. That is fast enough for histories of a few operations.

use crate::analysis::complete_settings;
use crate::recorder::{Excerpt, Recorder};
use checker::{Limits, Model, Settings, Verdict};
use history::functions::is_read_only;
use history::transaction::Action;
use history::{Event, EventType};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

const CHECK_TIME_MAX: Duration = Duration::from_secs(5);
/// Number of expected results that are reported.
const EXPECTED_MAX: usize = 3;
/// Candidates are built from this many most recent inputs.
const INPUTS_MAX: usize = 16;

/// The operations on one object so far.
#[derive(Clone, Debug)]
pub struct Oracle {
    model: Model,
    excerpt: Excerpt,
}

/// The correct outcome of an operation.
#[derive(Clone, Debug, PartialEq)]
pub enum Expected {
    /// Success, with one of these results.
    Ok(Vec<Value>),
    /// Success, with a result that is only known by this description.
    Described(&'static str),
    /// Failure without an effect.
    Fail,
    /// The checker accepts none of the candidates.
    Unknown,
}

impl Oracle {
    /// Takes the operations on `key` from a recorder. `ignored` has the event numbers of the completions of operations
    /// to leave out.
    pub fn new(recorder: &Recorder, model: Model, key: u64, ignored: &[u64]) -> Oracle {
        let mut excerpt = recorder.excerpt(&[key]);
        // Without subscriptions, the keys of the watch workload are plain registers.
        let is_watch = model == Model::Watch;
        let model = if is_watch { Model::CasRegister } else { model };
        let as_register = |mut event: Event| {
            if is_watch && event.f == "delete" {
                "write".clone_into(&mut event.f);
            }
            event
        };
        // Operations run one at a time, so each invocation is followed by its completion.
        let events: Vec<Event> = excerpt.events.drain(..).map(as_register).collect();
        let operations = events.chunks(2);
        let kept = operations.filter(|pair| !pair.iter().any(|event| ignored.contains(&event.index)));
        excerpt.events = without_earlier_failures(kept.flatten().cloned().collect());
        Oracle { model, excerpt }
    }

    /// The event that ended the last operation.
    pub fn last(&self) -> Option<&Event> {
        self.excerpt.events.last()
    }

    /// The checker's explanation if the history is incorrect.
    pub fn violation(&self) -> Option<String> {
        /// The bank model tolerates stale reads for a while. The doctor does not, so events are spaced
        /// further apart than that.
        const EVENT_SPACING_NS: u64 = 2 * history::timeline::CATCH_UP_NS;
        let mut excerpt = self.excerpt.clone();
        for (number, event) in (1..)
            .zip(&mut excerpt.events)
            .filter(|_| self.model == Model::Bank)
        {
            event.time = number * EVENT_SPACING_NS;
        }
        let history = match excerpt.history() {
            Ok(history) => history,
            Err(error) => return Some(error.to_string()),
        };
        let options = Settings {
            limits: Limits {
                time: Some(CHECK_TIME_MAX),
                ..Limits::default()
            },
            // Reports operations that failed although they should have succeeded.
            strict_fail: true,
            ..Settings::default()
        };
        let settings = complete_settings(options, &history);
        match self.model.check(&history, &settings) {
            Ok(analysis) if analysis.verdict == Verdict::Invalid => {
                let violation = analysis.violations.into_iter().next();
                let sentence = violation.map(|violation| violation.sentence);
                Some(sentence.unwrap_or_else(|| "no order of the operations explains it".to_owned()))
            }
            Ok(_) => None,
            Err(error) => Some(error.to_string()),
        }
    }

    /// If a model program refuses the history: the line that it got, and its response.
    pub fn refusal(&self) -> Option<(Arc<str>, Arc<str>)> {
        self.violation()?;
        crate::model_program::last_refusal(self.model)
    }

    /// The correct outcome of the last operation.
    pub fn expected(&self) -> Expected {
        // A model program need not cope with invented results.
        if crate::model_program::is_custom(self.model) {
            return Expected::Described("a result that the model allows");
        }
        if self.excerpt.setup().own_values {
            return Expected::Described("the decision");
        }
        let Some((last, before)) = self.excerpt.events.split_last() else {
            return Expected::Unknown;
        };
        let invocation = before.iter().rev().find(|event| event.process == last.process);
        let Some(invocation) = invocation else {
            return Expected::Unknown;
        };
        let returns_new_value = matches!(
            (self.model, last.f.as_str()),
            (Model::UniqueIds, _) | (Model::FencedLock, "acquire")
        );
        if returns_new_value && self.accepts(EventType::Ok, json!(self.unused_number())) {
            return Expected::Described("a new value");
        }
        let mut results = Vec::new();
        for candidate in self.candidates(invocation) {
            if results.len() < EXPECTED_MAX
                && !results.contains(&candidate)
                && self.accepts(EventType::Ok, candidate.clone())
            {
                results.push(candidate);
            }
        }
        if !results.is_empty() {
            Expected::Ok(results)
        } else if is_read_only(&last.f) {
            Expected::Described(match self.model {
                Model::Bank => "the balance of each account",
                _ => "another result",
            })
        } else if self.accepts(EventType::Fail, Value::Null) {
            Expected::Fail
        } else {
            Expected::Unknown
        }
    }

    /// Whether the last operation has to fail if all earlier ones of unknown outcome took effect. A
    /// release that is repeated after a timeout is an example.
    pub fn may_fail(&self) -> bool {
        let mut completed = self.clone();
        if let Some((_, before)) = completed.excerpt.events.split_last_mut() {
            for event in before.iter_mut().filter(|event| event.kind == EventType::Info) {
                event.kind = EventType::Ok;
            }
        }
        completed.expected() == Expected::Fail
    }

    /// Whether the history is correct only if an operation of unknown outcome took effect.
    pub fn shows_effect_of_unknown(&self) -> bool {
        let known = self.excerpt.events.chunks(2);
        let known = known.filter(|pair| pair.iter().all(|event| event.kind != EventType::Info));
        let without = self.with(&Vec::from_iter(known.flatten().cloned()), &[]);
        self.violation().is_none() && without.violation().is_some()
    }

    /// Whether the last operation returned a number or a text that is in no argument.
    pub fn returns_unproposed_value(&self) -> bool {
        let result = self.last().map(|last| &last.value);
        let is_plain = result.is_some_and(|result| result.is_number() || result.is_string());
        is_plain
            && !self.excerpt.setup().own_values
            && result.is_some_and(|result| !self.inputs().contains(result))
    }

    /// Whether a value cannot be the result of the last operation, not even a stale one.
    pub fn rules_out(&self, result: &Value) -> bool {
        matches!(self.expected(), Expected::Ok(_))
            && !self.inputs().contains(result)
            && !self.accepts(EventType::Ok, result.clone())
    }

    /// The histories in which one successful operation has an unknown outcome instead, each with the function of
    /// that operation. If this history is correct, they all are.
    pub fn with_unknown_outcomes(&self) -> impl Iterator<Item = (&str, Oracle)> {
        let successes = self
            .excerpt
            .events
            .iter()
            .enumerate()
            .filter(|(_, event)| event.kind == EventType::Ok);
        successes.map(|(index, event)| {
            let relaxed = Oracle {
                excerpt: self.excerpt.with_unknown_outcome(index),
                ..*self
            };
            (event.f.as_str(), relaxed)
        })
    }

    /// Whether the last operation is wrong, but would have been correct before some of the earlier operations.
    pub fn is_outdated(&self) -> bool {
        let Some((before, last)) = self.excerpt.events.split_last_chunk::<2>() else {
            return false;
        };
        let is_correct_after = |events: usize| self.with(&before[..events], last).violation().is_none();
        self.violation().is_some() && (0..before.len()).step_by(2).any(is_correct_after)
    }

    /// Whether the history would be correct if the last operation of `later` replaced the last operation.
    pub fn accepts_last_of(&self, later: &Oracle) -> bool {
        let parts = self
            .excerpt
            .events
            .split_last_chunk::<2>()
            .zip(later.excerpt.events.last_chunk::<2>());
        parts.is_some_and(|((before, _), last)| self.with(before, last).violation().is_none())
    }

    fn with(&self, before: &[Event], last: &[Event]) -> Oracle {
        Oracle {
            excerpt: self.excerpt.with_events([before, last].concat()),
            ..*self
        }
    }

    /// Whether the history would be correct with this outcome of the last operation.
    fn accepts(&self, kind: EventType, value: Value) -> bool {
        let mut changed = self.clone();
        if let Some(last) = changed.excerpt.events.last_mut() {
            last.kind = kind;
            last.value = value;
        }
        changed.violation().is_none()
    }

    /// Results that the operation might have.
    fn candidates(&self, invocation: &Event) -> Vec<Value> {
        let inputs = self.inputs();
        if invocation.f == "txn" {
            return self.transaction_candidates(&invocation.value, &inputs);
        }
        let mut candidates = match &invocation.value {
            Value::Null => Vec::new(),
            argument => vec![
                argument.clone(),
                json!([argument, true]),
                json!([argument, false]),
            ],
        };
        candidates.push(Value::Null);
        candidates.extend(self.balances());
        candidates.extend(inputs.iter().rev().cloned());
        candidates.push(json!(inputs));
        for removed in (0..inputs.len()).rev() {
            let mut rest = inputs.clone();
            rest.remove(removed);
            candidates.push(json!(rest));
        }
        candidates.push(json!([]));
        // On an object with a long history, the current state may come from an older input.
        let mut earlier = self.excerpt.events.iter().rev().skip(1);
        let last_read = earlier.find(|event| event.kind == EventType::Ok && event.f == "read");
        candidates.extend(last_read.map(|event| event.value.clone()));
        candidates.extend((0..=self.excerpt.events.len()).map(|number| json!(number)));
        candidates
    }

    /// The balances of a bank: the last balances read, adjusted by the successful transfers since.
    fn balances(&self) -> Option<Value> {
        let before = &self.excerpt.events[..self.excerpt.events.len().saturating_sub(1)];
        let is_read = |event: &Event| event.f == "read" && event.kind == EventType::Ok;
        let read = before
            .iter()
            .rposition(is_read)
            .filter(|_| self.model == Model::Bank)?;
        let mut balances = before[read].value.clone();
        for event in before[read..]
            .iter()
            .filter(|event| event.f == "transfer" && event.kind == EventType::Ok)
        {
            let amount = event.value["amount"].as_i64()?;
            for (account, change) in [("from", -amount), ("to", amount)] {
                let balance = balances.get_mut(event.value[account].to_string())?;
                *balance = json!(balance.as_i64()? + change);
            }
        }
        Some(balances)
    }

    /// The numbers and strings in the arguments so far, each once, in order.
    fn inputs(&self) -> Vec<Value> {
        let mut inputs: Vec<Value> = Vec::new();
        let mut add = |value: &Value| {
            if (value.is_number() || value.is_string()) && !inputs.contains(value) {
                inputs.push(value.clone());
            }
        };
        let invocations = self
            .excerpt
            .events
            .iter()
            .filter(|event| event.kind == EventType::Invoke);
        for event in invocations {
            match (&event.value, event.f.as_str()) {
                (Value::Array(steps), "txn") => steps.iter().for_each(|step| add(&step[2])),
                (Value::Array(values), _) => values.iter().for_each(&mut add),
                (value, _) => add(value),
            }
        }
        let start = inputs.len().saturating_sub(INPUTS_MAX);
        inputs.split_off(start)
    }

    /// The transaction with every combination of results that its reads might have.
    fn transaction_candidates(&self, transaction: &Value, inputs: &[Value]) -> Vec<Value> {
        let steps = transaction.as_array().map_or(&[][..], Vec::as_slice);
        let mut candidates = vec![transaction.clone()];
        for (index, step) in steps.iter().enumerate() {
            let results = match (Action::of(step), self.model) {
                (Some(Action::Read), Model::ListAppend) => self.lists(&step[1]),
                (Some(Action::Read), _) => inputs.iter().chain([&Value::Null]).cloned().collect(),
                _ => continue,
            };
            let mut extended = Vec::new();
            for result in results {
                for candidate in &candidates {
                    let mut candidate = candidate.clone();
                    candidate[index][2] = result.clone();
                    extended.push(candidate);
                }
            }
            candidates = extended;
        }
        candidates
    }

    /// The states that a list may have had: the prefixes of the elements appended to it.
    fn lists(&self, key: &Value) -> Vec<Value> {
        let invocations = self
            .excerpt
            .events
            .iter()
            .filter(|event| event.kind == EventType::Invoke);
        let steps = invocations.filter_map(|event| event.value.as_array()).flatten();
        let appends = steps.filter(|step| Action::of(step) == Some(Action::Append) && step[1] == *key);
        let elements: Vec<&Value> = appends.map(|step| &step[2]).collect();
        let lengths = (0..=elements.len().min(INPUTS_MAX)).rev();
        lengths.map(|length| json!(elements[..length])).collect()
    }

    /// A number greater than all numbers in the history.
    fn unused_number(&self) -> i64 {
        let numbers = self
            .excerpt
            .events
            .iter()
            .filter_map(|event| event.value.as_i64());
        numbers.max().unwrap_or(0).saturating_add(1)
    }
}

/// Removes the failed operations before the last one from a sequential history. They had no effect, and a
/// refusal during an election must not count against later operations on the same object.
fn without_earlier_failures(events: Vec<Event>) -> Vec<Event> {
    let mut kept: Vec<Event> = Vec::new();
    for event in events {
        if kept.last().is_some_and(|last| last.kind == EventType::Fail) {
            kept.truncate(kept.len().saturating_sub(2));
        }
        kept.push(event);
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A history of sequential operations: function, argument, outcome, result.
    fn oracle(model: Model, operations: &[(&str, Value, EventType, Value)]) -> Oracle {
        let mut events = Vec::new();
        for (number, (f, argument, kind, result)) in operations.iter().enumerate() {
            let event = |kind, value: &Value| Event {
                index: 0,
                time: 0,
                process: number as u64,
                kind,
                f: (*f).to_owned(),
                key: Some(7.into()),
                value: value.clone(),
                node: None,
                error: None,
            };
            events.extend([event(EventType::Invoke, argument), event(*kind, result)]);
        }
        for (number, event) in (0..).zip(&mut events) {
            (event.index, event.time) = (number, number);
        }
        let header = super::super::session::header("test", model, &["n1".to_owned()], CHECK_TIME_MAX);
        Oracle {
            model,
            excerpt: Excerpt::new(header, Default::default(), Default::default()).with_events(events),
        }
    }

    const OK: EventType = EventType::Ok;

    #[test]
    fn a_wrong_read_is_a_violation_and_the_correct_result_is_found() {
        let write = ("write", json!(5), OK, json!(5));
        let correct = oracle(
            Model::CasRegister,
            &[write.clone(), ("read", Value::Null, OK, json!(5))],
        );
        assert_eq!(correct.violation(), None);
        for wrong in [json!(null), json!("5"), json!(4), json!([5])] {
            let read = ("read", Value::Null, OK, wrong.clone());
            let oracle = oracle(Model::CasRegister, &[write.clone(), read]);
            assert!(oracle.violation().is_some(), "{wrong}");
            assert_eq!(oracle.expected(), Expected::Ok(vec![json!(5)]), "{wrong}");
        }
    }

    #[test]
    fn an_impossible_operation_has_to_fail() {
        let write = ("write", json!(5), OK, json!(5));
        let cas = oracle(
            Model::CasRegister,
            &[write.clone(), ("cas", json!([4, 6]), OK, json!([4, 6]))],
        );
        assert!(cas.violation().is_some());
        assert_eq!(cas.expected(), Expected::Fail);
        let refused = ("cas", json!([5, 6]), EventType::Fail, Value::Null);
        let wrongly_refused = oracle(Model::CasRegister, &[write, refused]);
        assert!(wrongly_refused.violation().is_some());
        // The checker ignores the value of a successful cas.
        assert!(matches!(wrongly_refused.expected(), Expected::Ok(values) if values[0] == json!([5, 6])));
        let twice = oracle(
            Model::OwnedMutex,
            &[
                ("acquire", json!("a"), OK, json!("a")),
                ("acquire", json!("b"), OK, json!("b")),
            ],
        );
        assert!(twice.violation().is_some());
        assert_eq!(twice.expected(), Expected::Fail);
    }

    #[test]
    fn the_expected_result_may_be_a_list_a_sum_null_a_new_id_or_a_transaction() {
        let add = |n: i64| ("add", json!(n), OK, json!(n));
        let set = oracle(
            Model::Set,
            &[add(1), add(2), ("read", Value::Null, OK, json!([1]))],
        );
        assert_eq!(set.expected(), Expected::Ok(vec![json!([1, 2])]));
        let counter = oracle(
            Model::Counter,
            &[add(1), add(1), ("read", Value::Null, OK, json!(1))],
        );
        assert_eq!(counter.expected(), Expected::Ok(vec![json!(2)]));
        let empty = oracle(Model::Queue, &[("dequeue", Value::Null, OK, json!(9))]);
        assert_eq!(empty.expected(), Expected::Ok(vec![Value::Null]));
        let id = ("generate", Value::Null, OK, json!(3));
        let ids = oracle(Model::UniqueIds, &[id.clone(), id]);
        assert!(ids.violation().is_some());
        assert_eq!(ids.expected(), Expected::Described("a new value"));
        let write = json!([["write", "a", 1], ["write", "b", 2]]);
        let read = json!([["read", "a", null], ["read", "b", null]]);
        let txn = oracle(
            Model::MultiRegister,
            &[("txn", write.clone(), OK, write), ("txn", read.clone(), OK, read)],
        );
        assert!(txn.violation().is_some());
        let seen = json!([["read", "a", 1], ["read", "b", 2]]);
        assert_eq!(txn.expected(), Expected::Ok(vec![seen]));
        let append = json!([["append", 7, 1], ["append", 8, 2], ["append", 7, 3]]);
        let read = json!([["r", 7, null], ["r", 8, null]]);
        let lists = oracle(
            Model::ListAppend,
            &[
                ("txn", append.clone(), OK, append),
                ("txn", read.clone(), OK, read),
            ],
        );
        assert!(lists.violation().is_some());
        let seen = json!([["r", 7, [1, 3]], ["r", 8, [2]]]);
        assert_eq!(lists.expected(), Expected::Ok(vec![seen]));
    }

    #[test]
    fn a_release_may_fail_after_one_that_timed_out() {
        let acquire = ("acquire", json!("a"), OK, json!("a"));
        let release = |kind| ("release", json!("a"), kind, Value::Null);
        let refused = release(EventType::Fail);
        let repeated = oracle(
            Model::OwnedMutex,
            &[acquire.clone(), release(EventType::Info), refused.clone()],
        );
        assert_eq!(repeated.violation(), None);
        assert!(
            matches!(repeated.expected(), Expected::Ok(_)),
            "either is correct"
        );
        assert!(repeated.may_fail());
        let first = oracle(Model::OwnedMutex, &[acquire, refused]);
        assert!(first.violation().is_some() && !first.may_fail());
        let lost = ("write", json!(5), EventType::Info, Value::Null);
        let unread = ("read", Value::Null, EventType::Fail, Value::Null);
        assert!(!oracle(Model::CasRegister, &[lost, unread]).may_fail());
    }

    #[test]
    fn a_bank_that_forgets_a_transfer_is_noticed_by_the_next_read() {
        let transfer = json!({"from": 1, "to": 2, "amount": 5});
        let read = |balances: Value| ("read", Value::Null, OK, balances);
        let after = |balances: Value| {
            let first = read(json!({"1": 100, "2": 100}));
            let transfer = ("transfer", transfer.clone(), OK, transfer.clone());
            oracle(Model::Bank, &[transfer.clone(), first, transfer, read(balances)])
        };
        let correct = json!({"1": 95, "2": 105});
        assert_eq!(after(correct.clone()).violation(), None);
        let forgets = after(json!({"1": 100, "2": 100}));
        assert!(forgets.violation().is_some());
        assert_eq!(forgets.expected(), Expected::Ok(vec![correct]));
    }

    #[test]
    fn an_earlier_refusal_does_not_count_against_the_last_operation() {
        let write = ("write", json!(5), OK, json!(5));
        let refused = ("cas", json!([5, 6]), EventType::Fail, Value::Null);
        let read = ("read", Value::Null, OK, json!(5));
        let violation = |operations: &[_]| {
            let mut oracle = oracle(Model::CasRegister, operations);
            oracle.excerpt.events = without_earlier_failures(oracle.excerpt.events);
            oracle.violation()
        };
        assert!(violation(&[write.clone(), refused.clone()]).is_some());
        assert_eq!(violation(&[write, refused.clone(), refused, read]), None);
    }

    #[test]
    fn a_read_never_has_to_fail() {
        let unread = ("read", Value::Null, EventType::Info, Value::Null);
        let balances = Expected::Described("the balance of each account");
        assert_eq!(oracle(Model::Bank, &[unread]).expected(), balances);
    }

    #[test]
    fn an_unknown_outcome_leaves_two_correct_results() {
        let lost = ("write", json!(5), EventType::Info, Value::Null);
        let seen = oracle(Model::CasRegister, &[lost, ("read", Value::Null, OK, json!("5"))]);
        assert_eq!(seen.expected(), Expected::Ok(vec![Value::Null, json!(5)]));
    }
}

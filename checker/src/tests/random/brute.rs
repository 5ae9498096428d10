//! A brute-force checker that tries every order, and only memoizes failures.

use super::spec::{Response, Spec};
use history::{History, Operation, Outcome};
use serde_json::Value;
use std::collections::HashSet;

/// An operation in JSON.
struct Call<'a> {
    f: &'a str,
    argument: Value,
    output: Value,
    outcome: Outcome,
    invoke: u32,
    complete: u32,
}

/// Whether the operations of each key have a legal order.
pub fn is_legal(spec: &dyn Spec, history: &History) -> bool {
    is_legal_from(spec, history, &spec.possible_initials())
}

/// Like `is_legal`, starting from any of the given initial states.
pub fn is_legal_from(spec: &dyn Spec, history: &History, initials: &[Value]) -> bool {
    let keys = 0..history.keys.len() as u32;
    keys.into_iter().all(|key| {
        let counts = |operation: &&Operation| {
            operation.outcome != Outcome::Fail || spec.strict_fail() && is_conditional(history, operation)
        };
        let of_key = history.operations.iter().filter(|operation| operation.key == key);
        let json = |value| serde_json::from_str::<Value>(&history.values.json(value)).unwrap();
        let calls = of_key.filter(counts).map(|operation| Call {
            f: history.function_name(operation),
            argument: json(operation.input),
            output: json(operation.output),
            outcome: operation.outcome,
            invoke: operation.invoke,
            complete: operation.complete,
        });
        let mut search = Search {
            spec,
            calls: calls.collect(),
            failed: HashSet::new(),
        };
        assert!(search.calls.len() <= 32, "too many operations for brute force");
        initials.iter().any(|initial| search.can_complete(0, initial))
    })
}

fn is_conditional(history: &History, operation: &Operation) -> bool {
    ["cas", "acquire", "release"].contains(&history.function_name(operation))
}

struct Search<'a> {
    spec: &'a dyn Spec,
    calls: Vec<Call<'a>>,
    /// Memoized dead ends: the set of linearized calls and the state after them.
    failed: HashSet<(u32, Value)>,
}

impl Search<'_> {
    /// Whether the calls that are not in the bit set `linearized` have a legal order from this
    /// state.
    fn can_complete(&mut self, linearized: u32, state: &Value) -> bool {
        let is_left = |index: &usize| linearized >> index & 1 == 0;
        let left: Vec<usize> = (0..self.calls.len()).filter(is_left).collect();
        if left
            .iter()
            .all(|index| self.calls[*index].outcome == Outcome::Info)
        {
            return true;
        }
        for index in &left {
            let call = &self.calls[*index];
            let precedes = |other: &usize| self.calls[*other].complete < call.invoke;
            if left.iter().any(precedes) {
                continue;
            }
            let mut next = state.clone();
            let is_possible = match call.outcome {
                Outcome::Ok => self.spec.allows(&mut next, call.f, &call.argument, &call.output),
                Outcome::Fail => self.spec.apply(&mut next, call.f, &call.argument) == Response::Fail,
                Outcome::Info => self.spec.apply_unknown(&mut next, call.f, &call.argument),
            };
            let configuration = (linearized | 1 << index, next);
            if is_possible && !self.failed.contains(&configuration) {
                if self.can_complete(configuration.0, &configuration.1) {
                    return true;
                }
                self.failed.insert(configuration);
            }
        }
        false
    }
}

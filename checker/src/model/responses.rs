//! Responses that do not fit the model, such as a read of a set that returned no list, or a null id.
//!
//! A system may return one such response among thousands. It is then unknown whether the operation took
//! effect, so its outcome becomes unknown, and the rest of the history still gets a verdict. Recorders call
//! [`Model::response_problem`] immediately. For histories that were recorded without it,
//! [`Model::malformed_responses`] finds such operations, and [`History::set_unknown`] changes their
//! outcome.
//!
//! Some responses contradict the type of their event: `ok` with the value `false`. Client libraries often
//! return a boolean for a compare-and-set or a lock, and a recorder that passes it on writes such events.
//! Either the type or the value could be wrong.
//!
//! Read next: `results` for results that a model does not check.

use super::results::{self, AMBIGUOUS};
use crate::{CheckError, Model, Settings};
use history::functions::{self, Effect, Returns};
use history::{History, Operation, Outcome, Value};

/// A response that does not fit the model, although its operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MalformedResponse {
    /// Number of the operation.
    pub operation: u32,
    /// The problem, and how to record the response correctly.
    pub problem: &'static str,
}

/// The acknowledged operations whose response has a problem.
pub(crate) fn malformed(
    history: &History,
    problem: &dyn Fn(&Operation) -> Option<&'static str>,
) -> Vec<MalformedResponse> {
    let numbered = (0u32..).zip(&history.operations);
    let malformed = numbered.filter(|(_, operation)| operation.outcome == Outcome::Ok);
    let malformed = malformed.filter_map(|(operation, it)| {
        let problem = problem(it)?;
        Some(MalformedResponse { operation, problem })
    });
    malformed.collect()
}

impl Model {
    /// Finds all responses that do not fit the model.
    ///
    /// # Errors
    /// Fails if the history does not fit the model, regardless of its responses.
    pub fn malformed_responses(
        self,
        history: &History,
        settings: &Settings,
    ) -> Result<Vec<MalformedResponse>, CheckError> {
        self.run(history, settings, |checker, task| {
            let mut responses = results::malformed(task);
            responses.extend(checker.malformed_responses(task)?);
            responses.sort_by_key(|response| response.operation);
            responses.dedup_by_key(|response| response.operation);
            Ok(responses)
        })
    }

    /// The problem with the result of an operation, if no operation of the model can return it. `result` is
    /// as recorded in a history, where an update without a result returns its argument.
    ///
    /// ```
    /// use checker::Model;
    /// use serde_json::json;
    ///
    /// let read = |result| Model::Set.response_problem("read", &json!(null), &result);
    /// assert_eq!(read(json!([1, 2])), None);
    /// assert!(read(json!("busy")).is_some());
    /// ```
    pub fn response_problem(
        self,
        f: &str,
        argument: &serde_json::Value,
        result: &serde_json::Value,
    ) -> Option<&'static str> {
        let mut history = History {
            keys: vec![Value::NULL],
            functions: vec![f.to_owned()],
            events: 2,
            ..History::default()
        };
        let (input, output) = (history.values.intern(argument), history.values.intern(result));
        history.operations.push(Operation {
            input,
            output,
            start_ns: 0,
            end_ns: 0,
            invoke: 0,
            complete: 1,
            process: 0,
            key: 0,
            node: u16::MAX,
            f: 0,
            outcome: Outcome::Ok,
        });
        let settings = Settings {
            allows_extra_results: true,
            ..Settings::default()
        };
        let malformed = self.malformed_responses(&history, &settings).ok()?;
        malformed.first().map(|response| response.problem)
    }
}

const NEVER_ADDED: &str = "it returned false, which was never added: record null if it was empty, or `fail` \
                           if the operation had no effect";

/// The problem with an acknowledged update that returned `false`, unless `false` is an ordinary value there.
pub(crate) fn contradiction(history: &History, operation: &Operation) -> Option<&'static str> {
    let output = operation.output;
    if output.as_integer().is_some() || output.is_null() || history.values.json(output) != "false" {
        return None;
    }
    let is_input = || history.operations.iter().any(|other| other.input == output);
    let function = functions::find(history.function_name(operation))?;
    match (function.effect, function.returns) {
        (Effect::Take, _) => (!is_input()).then_some(NEVER_ADDED),
        (Effect::Update, Returns::Required) => (!is_input()).then_some(AMBIGUOUS),
        (Effect::Update | Effect::Conditional, _) => (output != operation.input).then_some(AMBIGUOUS),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use crate::{CheckError, Model, Settings, Verdict, check};
    use serde_json::{Value, json};

    /// Checks two operations, the second with the given output.
    fn check_second(
        model: Model,
        [f, value]: [&str; 2],
        [g, input, output]: [&str; 3],
    ) -> Result<Verdict, CheckError> {
        let event = |process, kind, f, value| {
            format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#)
        };
        let events = [
            event(0, "invoke", f, value),
            event(0, "ok", f, value),
            event(1, "invoke", g, input),
            event(1, "ok", g, output),
        ];
        let history = history::read_bytes(events.join("\n").as_bytes()).unwrap();
        check(&history, model).map(|analysis| analysis.verdict)
    }

    #[test]
    fn ok_with_the_value_false_is_rejected_at_that_event() {
        let write = ["write", "7"];
        for (model, first, second_one) in [
            (Model::CasRegister, write, ["cas", "[5,8]", "false"]),
            (Model::CasRegister, write, ["cas", "[7,8]", "false"]),
            (Model::CasRegister, write, ["write", "8", "false"]),
            (Model::Mutex, ["acquire", "null"], ["acquire", "null", "false"]),
            (
                Model::OwnedMutex,
                ["acquire", "null"],
                ["release", "null", "false"],
            ),
            (
                Model::ReentrantMutex,
                ["acquire", "null"],
                ["acquire", "null", "false"],
            ),
            (Model::FencedLock, ["acquire", "1"], ["acquire", "null", "false"]),
            (Model::Queue, ["enqueue", "7"], ["dequeue", "null", "false"]),
            (Model::Stack, ["push", "7"], ["push", "8", "false"]),
            (
                Model::PriorityQueue,
                ["insert", "7"],
                ["delete-min", "null", "false"],
            ),
            (
                Model::AppendString,
                ["put", "\"a\""],
                ["append", "\"b\"", "false"],
            ),
            (Model::Append, ["append", "1"], ["append", "2", "false"]),
            (Model::Decree, ["propose", "1"], ["propose", "2", "false"]),
            (Model::UniqueIds, ["generate", "1"], ["generate", "null", "false"]),
            (Model::UniqueIds, ["generate", "1"], ["generate", "null", "null"]),
            (Model::EventualCounter, ["add", "1"], ["add", "1", "false"]),
        ] {
            let result = check_second(model, first, second_one);
            let is_rejected = matches!(result, Err(CheckError::Malformed { event: 3, .. }));
            assert!(is_rejected, "{model:?} {second_one:?}: {result:?}");
        }
    }

    #[test]
    fn false_is_accepted_where_it_is_an_ordinary_value() {
        for (model, first, second_one) in [
            (Model::CasRegister, ["write", "false"], ["read", "null", "false"]),
            (Model::CasRegister, ["write", "7"], ["write", "false", "false"]),
            (Model::Queue, ["enqueue", "false"], ["dequeue", "null", "false"]),
            (Model::Decree, ["propose", "false"], ["propose", "2", "false"]),
            (Model::Set, ["add", "7"], ["contains", "8", "[8,false]"]),
        ] {
            assert_eq!(
                check_second(model, first, second_one),
                Ok(Verdict::Valid),
                "{model:?} {second_one:?}"
            );
        }
    }

    #[test]
    fn response_problem_detects_malformed_results() {
        let steps = json!([["r", 1, null], ["append", 2, 5]]);
        let written = json!([["r", 1, null], ["w", 2, 5]]);
        let sent = json!([["send", "a", 7]]);
        for (model, f, argument, right, wrong) in [
            (Model::Set, "read", json!(null), json!([1]), json!("busy")),
            (
                Model::Set,
                "contains",
                json!(3),
                json!([3, true]),
                json!([4, true]),
            ),
            (Model::EventualSet, "broadcast", json!(3), json!(3), json!(7)),
            (Model::EventualSet, "read", json!(null), json!([]), json!({})),
            (Model::Append, "read", json!(null), json!([1]), json!(1)),
            (Model::ListAppend, "read", json!(null), json!([1]), json!(1)),
            (Model::Counter, "read", json!(null), json!(7), json!("7")),
            (Model::Counter, "add", json!(2), json!(2), json!("done")),
            (Model::EventualCounter, "read", json!(null), json!(7), json!(7.5)),
            (Model::UniqueIds, "generate", json!(null), json!("a"), json!(null)),
            (Model::FencedLock, "acquire", json!("a"), json!(4), json!(null)),
            (Model::OwnedMutex, "acquire", json!("a"), json!("a"), json!(false)),
            (
                Model::CasRegister,
                "cas",
                json!([1, 2]),
                json!([1, 2]),
                json!(false),
            ),
            (
                Model::PriorityQueue,
                "delete-min",
                json!(null),
                json!(7),
                json!("x"),
            ),
            (
                Model::Bank,
                "read",
                json!(null),
                json!({"1": 10}),
                json!({"1": "x"}),
            ),
            (
                Model::Kafka,
                "send",
                sent,
                json!([["send", "a", [0, 7]]]),
                json!(7),
            ),
            (
                Model::MultiRegister,
                "txn",
                json!([["read", "a", null]]),
                json!([["read", "a", 5]]),
                json!([5]),
            ),
            (
                Model::ListAppend,
                "txn",
                steps,
                json!([["r", 1, [3]], ["append", 2, 5]]),
                json!([["r", 1, 3], ["append", 2, 5]]),
            ),
            (
                Model::RwRegister,
                "txn",
                written.clone(),
                json!([["r", 1, 3], ["w", 2, 5]]),
                json!([["r", 1, [3]], ["w", 2, 5]]),
            ),
            (
                Model::ReadCommitted,
                "txn",
                written,
                json!([["r", 1, 3], ["w", 2, 5]]),
                json!([["r", 1, [3]], ["w", 2, 5]]),
            ),
        ] {
            assert_eq!(
                model.response_problem(f, &argument, &right),
                None,
                "{model:?} {f}"
            );
            assert!(
                model.response_problem(f, &argument, &wrong).is_some(),
                "{model:?} {f}"
            );
        }
        // A register can hold any value, and a wrong echo is an anomaly rather than a malformed response.
        assert_eq!(
            Model::CasRegister.response_problem("read", &json!(null), &json!([1])),
            None
        );
        assert_eq!(
            Model::Echo.response_problem("echo", &json!("a"), &json!(null)),
            None
        );
    }

    /// A history of operations that do not overlap: function, argument and result.
    fn history(operations: &[(&str, Value, Value)]) -> history::History {
        let mut lines = String::new();
        for (f, argument, result) in operations {
            for (kind, value) in [("invoke", argument), ("ok", result)] {
                lines += &format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#);
                lines.push('\n');
            }
        }
        history::read_bytes(lines.as_bytes()).unwrap()
    }

    #[test]
    fn one_malformed_response_does_not_prevent_a_verdict() {
        let read = |result: Value| ("read", json!(null), result);
        let add = |element: i64| ("add", json!(element), json!(element));
        let mut lost = history(&[add(1), read(json!("busy")), add(2), read(json!([2]))]);
        let settings = Settings::default();
        assert!(Model::Set.check(&lost, &settings).is_err());
        let odd = Model::Set.malformed_responses(&lost, &settings).unwrap();
        assert_eq!(odd.iter().map(|it| it.operation).collect::<Vec<_>>(), [1]);
        lost.set_unknown(1, odd[0].problem);
        assert!(
            Model::Set
                .malformed_responses(&lost, &settings)
                .unwrap()
                .is_empty()
        );
        assert_eq!(
            Model::Set.check(&lost, &settings).unwrap().verdict,
            Verdict::Invalid
        );
    }

    #[test]
    fn a_malformed_argument_is_not_a_malformed_response() {
        let bad = history(&[("acquire", json!(1), json!(1))]);
        let odd = Model::Semaphore.malformed_responses(&bad, &Settings::default());
        assert_eq!(odd, Ok(Vec::new()), "the number of permits is unknown");
        let bad = history(&[("cas", json!(1), json!(1))]);
        assert!(
            Model::CasRegister
                .malformed_responses(&bad, &Settings::default())
                .is_err()
        );
    }
}

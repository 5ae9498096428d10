//! Infers the model of a history when the user does not specify one.
//!
//! A model is inferred only by the rule in its definition, so adding a model does not make existing histories
//! ambiguous.

use crate::model::Inference;
use crate::{MalformedResponse, Model, Settings};
use history::{History, Outcome};

/// At most one in this many responses to a function may be malformed in a file from another tool. More
/// suggest a wrong model or mapping, rather than occasional errors.
const MALFORMED_ONE_IN: usize = 10;

impl Model {
    /// Returns the models that fit a history: none if no model has its operations, and several if the
    /// operations are ambiguous. If no model fits all responses, [a few](MalformedResponse::are_few) may be
    /// malformed.
    ///
    /// Eventually consistent objects must be chosen explicitly, unless no other model has their functions.
    pub fn fitting(history: &History) -> Vec<Model> {
        let fits_otherwise = |model: &Model| {
            let malformed = model
                .malformed_responses(history, &Settings::default())
                .unwrap_or_default();
            if malformed.is_empty() || !MalformedResponse::are_few(&malformed, history) {
                return false;
            }
            let mut history = history.clone();
            malformed
                .iter()
                .for_each(|it| history.set_unknown(it.operation, it.problem));
            fitting_exactly(&history).contains(model)
        };
        let mut models = fitting_exactly(history);
        if models.is_empty() {
            models.extend(Model::ALL.into_iter().filter(fits_otherwise));
        }
        models
    }

    /// The model to use instead of this inferred model, given the options that the user has set.
    pub fn for_options(self, has_initial_value: bool, has_isolation_level: bool) -> Model {
        let other = if has_isolation_level {
            self.definition().for_isolation_level
        } else {
            self.definition().for_initial_value.filter(|_| has_initial_value)
        };
        other.unwrap_or(self)
    }
}

/// The models that fit all operations and responses.
fn fitting_exactly(history: &History) -> Vec<Model> {
    let mut decisive = Vec::new();
    for model in Model::ALL {
        if let Inference::Decisive { rank, choose } = model.definition().inference {
            decisive.push((rank, choose));
        }
    }
    decisive.sort_by_key(|(rank, _)| *rank);
    if let Some(model) = decisive.iter().find_map(|(_, choose)| choose(history)) {
        return vec![model];
    }
    let fits = |model: &Model| match model.definition().inference {
        Inference::ByOperations => model.accepts(history),
        Inference::ByFunction(functions) => functions.iter().any(|f| history.function(f).is_some()),
        Inference::ByTest(test) => test(history),
        Inference::Decisive { .. } | Inference::Never => false,
    };
    let mut models: Vec<Model> = Model::ALL.into_iter().filter(fits).collect();
    let displaced: Vec<Model> = models
        .iter()
        .filter_map(|model| model.definition().displaces)
        .collect();
    models.retain(|model| !displaced.contains(model));
    models
}

impl MalformedResponse {
    /// Whether the responses are a small fraction of the responses to each function. Otherwise, a file from
    /// another tool was more likely misread.
    pub fn are_few(malformed: &[MalformedResponse], history: &History) -> bool {
        let mut counts = vec![(0, 0); history.functions.len()];
        for operation in history.operations.iter().filter(|it| it.outcome == Outcome::Ok) {
            counts[usize::from(operation.f)].0 += 1;
        }
        for response in malformed {
            counts[usize::from(history.operations[response.operation as usize].f)].1 += 1;
        }
        counts.into_iter().all(|(all, odd)| odd * MALFORMED_ONE_IN <= all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Model;
    use std::collections::BTreeSet;

    fn history_of(calls: &[(&str, &str)]) -> History {
        let call = |(process, (f, value)): (usize, &(&str, &str))| {
            format!(r#"{{"process":{process},"type":"invoke","f":"{f}","value":{value}}}"#)
        };
        let lines: Vec<String> = calls.iter().enumerate().map(call).collect();
        history::read_bytes(lines.join("\n").as_bytes()).unwrap()
    }

    /// Guards against a new model that makes these histories ambiguous.
    #[test]
    fn plain_histories_have_one_model() {
        for (calls, model) in [
            (&[("write", "3"), ("read", "null")][..], Model::CasRegister),
            (
                &[("write", "\"a\""), ("read", "null"), ("cas", "[3,4]")],
                Model::CasRegister,
            ),
            (&[("write", "3"), ("delete", "null")], Model::CasRegister),
            (&[("put", "3"), ("get", "null")], Model::CasRegister),
            (
                &[("put", "\"a\""), ("get", "null"), ("delete", "null")],
                Model::CasRegister,
            ),
            (&[("put", "\"a\""), ("get", "null")], Model::AppendString),
            (
                &[("cas", r#"{"version":0,"value":3}"#), ("get", "null")],
                Model::VersionedRegister,
            ),
            (
                &[("write", r#"{"version":0,"value":3}"#), ("read", "null")],
                Model::CasRegister,
            ),
            (&[("propose", "3"), ("read", "null")], Model::Decree),
            (&[("append", "3"), ("read", "null")], Model::Append),
            (&[("inc", "1"), ("read", "null")], Model::Counter),
            (&[("generate", "null")], Model::UniqueIds),
            (&[("enqueue", "\"a\""), ("dequeue", "null")], Model::Queue),
            (&[("push", "3"), ("pop", "null")], Model::Stack),
            (
                &[("transfer", r#"{"from":1,"to":2,"amount":4}"#), ("read", "null")],
                Model::Bank,
            ),
            (
                &[("send", r#"[["send","x",1]]"#), ("poll", r#"[["poll"]]"#)],
                Model::Kafka,
            ),
            (&[("echo", "\"a\"")], Model::Echo),
            (&[("broadcast", "3"), ("read", "null")], Model::EventualSet),
        ] {
            assert_eq!(Model::fitting(&history_of(calls)), [model], "{calls:?}");
        }
    }

    #[test]
    fn a_model_without_a_recognition_rule_is_not_inferred() {
        let history = history_of(&[("add", "1"), ("read", "null")]);
        assert!(crate::check(&history, Model::EventualCounter).is_ok());
        assert!(!Model::fitting(&history).contains(&Model::EventualCounter));
    }

    #[test]
    fn a_queue_that_was_drained_may_promise_no_order() {
        let lines = "{:process 0 :type :invoke :f :enqueue :value \"a\"}\n{:process 1 :type :invoke :f :drain}\n\
                     {:process 1 :type :ok :f :drain :value [\"a\"]}";
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        assert_eq!(Model::fitting(&history), [Model::Queue, Model::TotalQueue]);
    }

    #[test]
    fn functions_that_identify_a_model_identify_no_other() {
        let mut known = BTreeSet::new();
        for model in Model::ALL {
            if let Inference::ByFunction(functions) = model.definition().inference {
                functions.iter().for_each(|f| assert!(known.insert(*f), "{f}"));
            }
        }
        assert!(known.len() > 4);
    }
}

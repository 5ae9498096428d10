//! Interprets the results of updates in files of other programs.
//!
//! Models expect that the `ok` of an update only acknowledges the update. `--map FUNCTION.result=MEANING`
//! rewrites operations with other results into operations that a model can check:
//!
//! | meaning | rewrite |
//! |---|---|
//! | `none` | the result becomes null |
//! | `applied` | false and 0 turn the `ok` into `fail` |
//! | `previous` | `write` and `delete` become `cas`; a `cas` that found another value becomes `read`; `put` and `append` become `get-and-put` and `get-and-append` |
//! | `version` | the result becomes `{"version": …}`, for a read with its `value` |
//!
//! `--map FUNCTION.argument=none` removes an argument. `--map FUNCTION.absent=JSON` names the result that
//! stands for an absent key, and replaces it by null. `--map FUNCTION.result:CONTENT=OUTCOME` takes one result
//! for an outcome. The results of `propose` have [their own meanings](proposals).

mod stores;

use super::decree::proposals::{self, Meaning};
use crate::error::printable;
use crate::fields::outcomes::is_applied;
use crate::functions::PROPOSE;
use crate::syntax::json;
use crate::{History, Mapping, Operation, Outcome, ReadError, Value, functions};

/// Applies the `result` and `argument` meanings in `mapping` to all operations.
///
/// # Errors
/// When a result does not fit its meaning.
pub fn apply(history: &mut History, mapping: &Mapping) -> Result<(), ReadError> {
    if mapping.is_empty() {
        return Ok(());
    }
    let meanings = |f: &String| (mapping.meaning(f, "argument"), mapping.meaning(f, "result"));
    let meanings: Vec<_> = history.functions.iter().map(meanings).collect();
    apply_outcomes(history, mapping);
    stores::replace_absent(history, mapping)?;
    for index in 0..history.operations.len() {
        let mut operation = history.operations[index];
        let (argument, result) = meanings[usize::from(operation.f)];
        if argument == Some("none") {
            remove_argument(history, &mut operation);
        }
        if let (Some(meaning), Outcome::Ok) = (result, operation.outcome) {
            let rewritten = match meaning {
                _ if history.function_name(&operation) == PROPOSE => {
                    Meaning::from_name(meaning).map(|_| operation).ok_or_else(|| {
                        "the meanings of its result are decision, applied, done and none".to_owned()
                    })
                }
                "decision" if functions::is_read(history.function_name(&operation)) => Ok(operation),
                "none" => Ok(acknowledged(operation)),
                "applied" => apply_success_flag(history, operation),
                "previous" => with_previous(history, operation),
                "version" => stores::with_version(history, index as u32, operation),
                _ => Err("the meanings of a result are none, applied, previous and version".to_owned()),
            };
            operation = rewritten.map_err(|problem| {
                let (f, meaning) = (printable(history.function_name(&operation)), printable(meaning));
                let problem = format!("cannot apply --map {f}.result={meaning}: {problem}");
                ReadError::at(operation.complete as usize + 1, problem)
            })?;
        }
        history.operations[index] = operation;
    }
    match mapping.meaning(PROPOSE, "result").and_then(Meaning::from_name) {
        Some(meaning) => proposals::apply(history, meaning),
        None => Ok(()),
    }
}

/// Applies `--map FUNCTION.result:CONTENT=OUTCOME`.
fn apply_outcomes(history: &mut History, mapping: &Mapping) {
    let paths = Vec::from_iter(history.functions.iter().map(|f| format!("{f}.result")));
    let rules = Vec::from_iter(paths.iter().map(|path| Vec::from_iter(mapping.outcomes(path))));
    for number in 0..history.operations.len() {
        let operation = &mut history.operations[number];
        let rules = &rules[usize::from(operation.f)];
        if rules.is_empty() || operation.outcome != Outcome::Ok {
            continue;
        }
        let result = history.values.json(operation.output);
        let rule = rules.iter().find(|(content, _)| *content == json::text(&result));
        if let Some((content, _)) = rule {
            mapping.note_match(&format!("{}:{content}", paths[usize::from(operation.f)]));
        }
        match rule.map(|(_, outcome)| *outcome) {
            Some(Outcome::Info) => history.set_unknown(number as u32, "unknown according to --map"),
            Some(outcome) => {
                operation.outcome = outcome;
                operation.output = Value::NULL;
            }
            None => {}
        }
    }
}

fn remove_argument(history: &History, operation: &mut Operation) {
    match (history.function_name(operation), operation.outcome) {
        // The result of a transaction repeats its steps.
        ("txn", Outcome::Ok) => operation.input = operation.output,
        ("txn", _) => {}
        (f, _) if functions::retrieves(f) => operation.input = Value::NULL,
        _ if operation.output == operation.input => {
            (operation.input, operation.output) = (Value::NULL, Value::NULL);
        }
        _ => operation.input = Value::NULL,
    }
}

fn acknowledged(operation: Operation) -> Operation {
    Operation {
        output: Value::NULL,
        ..operation
    }
}

fn apply_success_flag(history: &History, operation: Operation) -> Result<Operation, String> {
    let is_applied = match operation.output.as_integer() {
        Some(number @ (0 | 1)) => Some(number == 1),
        _ => is_applied(&history.values.to_json(operation.output)),
    };
    let outcome = match is_applied {
        Some(true) => Outcome::Ok,
        Some(false) => Outcome::Fail,
        None => {
            let result = printable(&history.values.json(operation.output));
            return Err(format!(
                "the result {result} is not true, false, 1, 0 or an object with such a flag; record `info` if the \
                 outcome is unknown"
            ));
        }
    };
    Ok(Operation {
        outcome,
        ..acknowledged(operation)
    })
}

fn with_previous(history: &mut History, operation: Operation) -> Result<Operation, String> {
    let Operation { input, output, .. } = operation;
    let (f, input, output) = match history.function_name(&operation) {
        f @ ("write" | "delete") => {
            if f == "delete" && !input.is_null() {
                return Err("the delete has an argument; --map delete.argument=none ignores it".to_owned());
            }
            let pair = format!("[{},{}]", history.values.json(output), history.values.json(input));
            let pair = history.values.parse(&pair).map_err(|error| error.to_string())?;
            ("cas", pair, pair)
        }
        "cas" => match history.values.elements(input).as_deref() {
            Some([old, new]) => match stores::value_found(&mut history.values, [*old, *new], output)? {
                Some(found) if found == *old => ("cas", input, input),
                Some(found) => ("read", Value::NULL, found),
                None => return apply_success_flag(history, operation),
            },
            _ => return Err("the argument of a cas must be [old, new]".to_owned()),
        },
        "put" => ("get-and-put", input, output),
        "append" => ("get-and-append", input, output),
        _ => return Err("only write, put, delete, cas and append can return the previous value".to_owned()),
    };
    let f = match history.function(f) {
        Some(index) => index,
        None => {
            let index = u8::try_from(history.functions.len()).map_err(|_| "there are too many functions")?;
            history.functions.push(f.to_owned());
            index
        }
    };
    Ok(Operation {
        f,
        input,
        output,
        ..operation
    })
}

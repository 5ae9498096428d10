//! The model for transactions, which depends on their data and on `--isolation`.

use super::odd_responses::place;
use crate::run::analysis::CheckSettings;
use anyhow::{Result, bail};
use checker::Model;
use history::{History, Operation, Outcome, SourceLines};
use isolation::{DataType, ReadError};
use results::text::visible;

/// The model for a history of transactions without a header. `None` if the operations are not transactions,
/// or write the same value to a register twice.
pub fn of_transactions(history: &History) -> Option<Model> {
    match isolation::data_type(history)? {
        DataType::Lists => Some(Model::ListAppend),
        DataType::Registers => Some(Model::RwRegister),
    }
}

/// Checks that a history of grow-only counters has no decrements.
pub fn refuse_subtractions(history: &History, lines: &SourceLines) -> Result<()> {
    let subtracts = |operation: &&Operation| match history.function_name(operation) {
        _ if operation.outcome == Outcome::Fail => false,
        "dec" => true,
        "add" | "inc" => history.values.json(operation.input).starts_with('-'),
        _ => false,
    };
    match history.operations.iter().find(subtracts) {
        None => Ok(()),
        Some(operation) => bail!(
            "model `g-counter` only grows, but `{} {}` subtracts ({}); use --model pn-counter",
            history.function_name(operation),
            visible(&history.values.json(operation.input), 40),
            place(history, lines, operation.invoke)
        ),
    }
}

/// Corrects the lines in an error about transactions, which assumes one event per line.
pub fn with_source_lines(mut error: ReadError, history: &History, lines: &SourceLines) -> ReadError {
    let first_line = 1 + u32::from(history.header.is_some());
    let correct = |line: &mut u32| *line = lines.line(history, line.saturating_sub(first_line)) as u32;
    match &mut error {
        ReadError::Malformed { line, .. } => correct(line),
        ReadError::WrittenTwice { first, second, .. } => [first, second].into_iter().for_each(correct),
        _ => {}
    }
    error
}

/// Adjusts a model to the operations of the history and to `--isolation`.
pub fn with_isolation(model: Model, settings: &CheckSettings, history: &History) -> Result<Model> {
    let model = model.for_history(history);
    let is_guess = settings.model.is_none();
    match (model, settings.isolation) {
        // Unlike `rw-register`, this model allows transactions to write the initial value again.
        (Model::RwRegister, None) if is_guess && settings.initial.is_some() => Ok(Model::MultiRegister),
        (Model::ListAppend | Model::RwRegister, _) | (_, None) => Ok(model),
        // The history was recorded for another check of the same transactions.
        (Model::MultiRegister | Model::ReadUncommitted | Model::ReadCommitted, Some(_)) if is_guess => {
            Ok(Model::RwRegister)
        }
        (other, Some(level)) => bail!(
            "--isolation {level} is for transactions, not for {}; use --model list-append or --model rw-register",
            other.name()
        ),
    }
}

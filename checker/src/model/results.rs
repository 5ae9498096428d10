//! Results and fields that a model does not check. Ignoring them must not be able to change the verdict.
//!
//! Most updates have no result in their model, so their `ok` may only be an acknowledgement: null, the
//! argument (as in Jepsen), `true`, a word such as `"OK"`, or one status code for all updates. Any other
//! result could be a previous value or a refusal. The history is then rejected, and the error names the
//! option that gives the result a meaning (see [`history::import`]). Reads with differing arguments, which
//! could name objects, and acknowledged updates with an error are rejected too.
//!
//! In a harness run, clients report each outcome explicitly, and the client protocol gives updates no result.
//! There, an extra result is a problem only if it may mean a refusal; see [`Settings::allows_extra_results`].
//!
//! Read next: `responses` for results that a model checks but cannot parse.

use super::Task;
use crate::{AnyModel, CheckError, MalformedResponse, Settings};
use history::import::is_applied;
use history::{History, Operation, Outcome, Value, functions};
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;

/// Numbers that commonly mean success.
pub(crate) const STATUS_CODES: [i64; 3] = [0, 1, 200];

pub(crate) const AMBIGUOUS: &str = "`ok` with the value false is ambiguous: record `fail` if the operation had no effect, or `ok` \
                        without this value if it had; for a history file, --map FUNCTION.result=applied reads false as `fail`";
const MAY_BE_REFUSAL: &str = "the result may mean that the update was refused: report `fail` if it had no effect, or `ok` \
                              without a value if it had";
const OK_WITH_ERROR: &str = "the update is `ok`, but has an error: record `fail` or `info` if it did not succeed, or pass \
                             --map error=none";

/// An update with a result that the model does not check.
#[derive(Clone, Copy)]
pub(crate) struct Update {
    pub function: &'static str,
    pub effect: Effect,
    /// The error message for a result that is not an acknowledgement.
    pub problem: &'static str,
}

/// Whether a correct system may refuse an update.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    Always,
    Conditional,
}

/// Creates a test of whether the model does check the result of an update, given its operation number.
pub(crate) type CheckedResults = for<'h> fn(&'h History) -> Box<dyn Fn(usize) -> bool + 'h>;

/// A list of [`Update`]s. An entry may name a meaning that its result could have, and describe it.
macro_rules! updates {
    ($($f:literal: $effect:ident $(, $meaning:literal = $result:literal)?);* $(;)?) => {
        &[$($crate::model::results::Update {
            function: $f,
            effect: $crate::model::results::Effect::$effect,
            problem: concat!(
                "the result of this `", $f, "` is neither its argument nor a plain acknowledgement; pass ",
                $("--map ", $f, ".result=", $meaning, " if it is ", $result, ", ",)?
                "--map ", $f, ".result=applied if it says whether the update took effect, or --map ", $f,
                ".result=none to ignore it",
            ),
        }),*]
    };
}
pub(crate) use updates;

fn update(model: AnyModel, f: &str) -> Option<Update> {
    model
        .0
        .updates
        .iter()
        .find(|update| update.function == f)
        .copied()
}

/// Rejects a history with a result or a field that could change the verdict, but that the model does not
/// check.
pub(crate) fn validate(
    Task {
        model,
        history,
        settings,
    }: Task<'_>,
) -> Result<(), CheckError> {
    let allows_extra = allows_extra_results(history, settings);
    for (number, update) in extra_results(history, model) {
        let operation = &history.operations[number as usize];
        let problem = match refusal(history, operation, update, allows_extra) {
            Some(problem) => problem,
            None if allows_extra => continue,
            None => update.problem,
        };
        return Err(CheckError::malformed(operation.complete, problem));
    }
    // A custom model gives every argument and result its meaning.
    if allows_extra || model.0.functions.is_none() {
        return Ok(());
    }
    refuse_errors(history, model)?;
    (model.0.validate_foreign)(history)?;
    refuse_read_arguments(history)
}

/// The updates with a result that leaves their outcome unknown, because no option gives that result a
/// meaning.
pub(crate) fn malformed(
    Task {
        model,
        history,
        settings,
    }: Task<'_>,
) -> Vec<MalformedResponse> {
    let allows_extra = allows_extra_results(history, settings);
    let malformed = |(operation, update): (u32, Update)| {
        let problem = refusal(
            history,
            &history.operations[operation as usize],
            update,
            allows_extra,
        )?;
        Some(MalformedResponse { operation, problem })
    };
    let extra = extra_results(history, model).into_iter();
    extra.filter_map(malformed).collect()
}

impl AnyModel {
    /// The update functions that returned more than an acknowledgement, although this model does not check
    /// their results. A check accepts them only with [`Settings::allows_extra_results`].
    pub fn unchecked_results(self, history: &History) -> Vec<&str> {
        let function =
            |(number, _): (u32, Update)| history.function_name(&history.operations[number as usize]);
        let functions: BTreeSet<&str> = extra_results(history, self.for_history(history))
            .into_iter()
            .map(function)
            .collect();
        functions.into_iter().collect()
    }
}

fn allows_extra_results(history: &History, settings: &Settings) -> bool {
    settings.allows_extra_results || history.header.is_some()
}

/// The numbers of the updates with an unchecked result that is not an acknowledgement.
fn extra_results(history: &History, model: AnyModel) -> Vec<(u32, Update)> {
    let updates: Vec<Option<Update>> = history.functions.iter().map(|f| update(model, f)).collect();
    if updates.iter().all(Option::is_none) {
        return Vec::new();
    }
    let mut extra: Vec<(u32, Update)> = Vec::new();
    for (number, operation) in (0u32..).zip(&history.operations) {
        if !operation.output.is_null() && operation.output != operation.input {
            extra.extend(updates[usize::from(operation.f)].map(|update| (number, update)));
        }
    }
    if extra.is_empty() {
        return extra;
    }
    let checked = model.0.checked_results.map(|new| new(history));
    let mut acknowledges: FxHashMap<(u8, Value), bool> = FxHashMap::default();
    extra.retain(|(number, _)| {
        let operation = &history.operations[*number as usize];
        let is_checked = checked.as_ref().is_some_and(|it| it(*number as usize));
        let entry = acknowledges.entry((operation.f, operation.output));
        !is_checked && !*entry.or_insert_with(|| is_acknowledgement(history, operation))
    });
    extra
}

/// Whether the result of an update only says that it took effect.
fn is_acknowledgement(history: &History, operation: &Operation) -> bool {
    let f = history.function_name(operation);
    let is_lock = matches!(f, "acquire" | "release");
    let means_success = match operation.output.as_integer() {
        Some(code) => {
            let mut others = history.operations.iter();
            // For other objects, 0 is more likely an initial value or a count of changed rows.
            STATUS_CODES.contains(&code)
                && (code != 0 || is_lock)
                && others.all(|it| {
                    it.f != operation.f || it.outcome != Outcome::Ok || it.output == operation.output
                })
        }
        None if matches!(f, "assign" | "subscribe") && history.values.json(operation.output) == "[]" => true,
        None => is_applied(&history.values.to_json(operation.output)) == Some(true),
    };
    let may_be_previous = match f {
        // Only the results of registers can be mapped to a deleted value.
        "delete" => history.subscriptions.is_empty(),
        _ => matches!(f, "write" | "cas" | "put" | "append"),
    };
    means_success && !(may_be_previous && is_stored(history, operation.output))
}

/// Whether some operation writes or reads this value.
fn is_stored(history: &History, value: Value) -> bool {
    let pair_end = format!(",{}]", history.values.json(value));
    history
        .operations
        .iter()
        .any(|operation| match history.function_name(operation) {
            f if functions::is_read(f) => operation.output == value,
            "cas" => history.values.json(operation.input).ends_with(&pair_end),
            _ => operation.input == value,
        })
}

/// The problem with an extra result that leaves the outcome of its update unknown.
fn refusal(
    history: &History,
    operation: &Operation,
    update: Update,
    allows_extra: bool,
) -> Option<&'static str> {
    let result = history.values.to_json(operation.output);
    if result == false {
        return Some(AMBIGUOUS);
    }
    if !allows_extra {
        return None;
    }
    let is_success = match (
        update.effect == Effect::Conditional,
        history.function_name(operation),
    ) {
        (true, "cas") => {
            let pair = history.values.to_json(operation.input);
            result == pair[0] || result == pair[1]
        }
        // A token, or a number of changed rows.
        (true, _) => result.as_u64().is_some_and(|number| number > 0),
        (false, _) => is_applied(&result) != Some(false) && result["error"].is_null(),
    };
    (!is_success).then_some(MAY_BE_REFUSAL)
}

fn refuse_errors(history: &History, model: AnyModel) -> Result<(), CheckError> {
    let errors = history.errors.iter();
    let errors = errors.filter(|(_, error)| !matches!(&***error, "" | "false" | "0"));
    let operations = errors.map(|(number, _)| &history.operations[*number as usize]);
    let is_acknowledged_update = |operation: &&Operation| {
        let f = history.function_name(operation);
        let is_update = update(model, f).is_some() || matches!(f, "add" | "remove" | "inc" | "dec");
        operation.outcome == Outcome::Ok && is_update
    };
    let events = operations.filter(is_acknowledged_update).map(|it| it.complete);
    match events.min() {
        Some(event) => Err(CheckError::malformed(event, OK_WITH_ERROR)),
        None => Ok(()),
    }
}

/// The error message for differing arguments of a function that takes none; `None` for other functions.
fn argument_problem(f: &str) -> Option<&'static str> {
    macro_rules! problems {
        ($($f:literal),*) => {
            match f {
                $($f => Some(concat!(
                    "a `", $f, "` has no argument, but those of this history differ; if they name objects, record \
                     them as `key`, or pass --independent yes for [key, value] pairs; --map ", $f,
                    ".argument=none ignores them",
                )),)*
                _ => None,
            }
        };
    }
    problems!("read", "get", "dequeue", "pop", "delete-min")
}

/// Rejects reads with differing arguments. An argument may only be a constant placeholder, or the result, as
/// in Knossos.
fn refuse_read_arguments(history: &History) -> Result<(), CheckError> {
    let problems: Vec<_> = history.functions.iter().map(|f| argument_problem(f)).collect();
    let mut placeholders: FxHashMap<(u32, u8), Value> = FxHashMap::default();
    for operation in &history.operations {
        if let Some(problem) = problems[usize::from(operation.f)]
            && !operation.input.is_null()
            && operation.outcome == Outcome::Ok
            && operation.input != operation.output
            && *placeholders
                .entry((operation.key, operation.f))
                .or_insert(operation.input)
                != operation.input
        {
            return Err(CheckError::malformed(operation.invoke, problem));
        }
    }
    Ok(())
}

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

mod deletions;

use crate::objects::lock;
use crate::objects::versioned_register::has_version;
use crate::responses::{AMBIGUOUS, MalformedResponse};
use crate::{CheckError, Model, Settings};
use history::import::is_applied;
use history::{History, Operation, Outcome, Value};
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;

const MAY_BE_REFUSAL: &str = "the result may mean that the update was refused: report `fail` if it had no effect, or `ok` \
                              without a value if it had";
const OK_WITH_ERROR: &str = "the update is `ok`, but has an error: record `fail` or `info` if it did not succeed, or pass \
                             --map error=none";

/// An update with a result that the model does not check.
#[derive(Clone, Copy)]
struct Update {
    /// Whether a correct system may refuse the update.
    is_conditional: bool,
    /// The error message for a result that is not an acknowledgement.
    problem: &'static str,
}

/// The [`Update`] for a function, or `None`. An entry may name a meaning that its result could have, and
/// describe it.
macro_rules! updates {
    ($function:expr; $($f:literal: $is_conditional:literal $(, $meaning:literal = $result:literal)?;)*) => {
        match $function {
            $($f => Some(Update {
                is_conditional: $is_conditional,
                problem: concat!(
                    "the result of this `", $f, "` is neither its argument nor a plain acknowledgement; pass ",
                    $("--map ", $f, ".result=", $meaning, " if it is ", $result, ", ",)?
                    "--map ", $f, ".result=applied if it says whether the update took effect, or --map ", $f,
                    ".result=none to ignore it",
                ),
            }),)*
            _ => None,
        }
    };
}

fn update(model: Model, f: &str) -> Option<Update> {
    match (model, f) {
        (Model::FencedLock, "acquire") => None,
        (Model::CasRegister, _) => updates! { f;
            "write": false, "previous" = "the value before the write";
            "put": false, "previous" = "the value before the put";
            "delete": false, "previous" = "the deleted value";
            "cas": true, "previous" = "the value that was found";
        },
        (Model::VersionedRegister, _) => updates! { f;
            "write": false, "version" = "the new version";
            "put": false, "version" = "the new version";
            "cas": true, "version" = "the new version";
            "delete": true;
        },
        (Model::AppendString, _) => updates! { f;
            "put": false, "previous" = "the text before the put";
            "append": false, "previous" = "the text before the append";
        },
        (Model::Watch, _) => updates! { f; "write": false; "delete": false; "txn": false; "compact": false; },
        _ => updates! { f;
            "write": false; "append": false; "enqueue": false; "insert": false; "push": false;
            "assign": false; "subscribe": false; "permits": false;
            "acquire": true; "release": true; "transfer": true;
        },
    }
}

/// Rejects a history with a result or a field that could change the verdict, but that the model does not
/// check.
pub(crate) fn validate(history: &History, model: Model, settings: &Settings) -> Result<(), CheckError> {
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
    if allows_extra {
        return Ok(());
    }
    refuse_errors(history, model)?;
    deletions::validate(history, model)?;
    refuse_read_arguments(history)
}

/// The updates with a result that leaves their outcome unknown, because no option gives that result a
/// meaning.
pub(crate) fn malformed(history: &History, model: Model, settings: &Settings) -> Vec<MalformedResponse> {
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

impl Model {
    /// The update functions that returned more than an acknowledgement, although this model does not check
    /// their results. A check accepts them only with [`Settings::allows_extra_results`].
    pub fn unchecked_results(self, history: &History) -> Vec<&str> {
        let function =
            |(number, _): (u32, Update)| history.function_name(&history.operations[number as usize]);
        let functions: BTreeSet<&str> = extra_results(history, self).into_iter().map(function).collect();
        functions.into_iter().collect()
    }
}

fn allows_extra_results(history: &History, settings: &Settings) -> bool {
    settings.allows_extra_results || history.header.is_some()
}

/// The numbers of the updates with an unchecked result that is not an acknowledgement.
fn extra_results(history: &History, model: Model) -> Vec<(u32, Update)> {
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
    let lock_numbers = (model == Model::ReentrantMutex).then(|| lock::explained_numbers(history));
    let mut acknowledges: FxHashMap<(u8, Value), bool> = FxHashMap::default();
    extra.retain(|(number, _)| {
        let operation = &history.operations[*number as usize];
        let is_checked = match history.function_name(operation) {
            // The number of permits may be the result instead of the argument.
            "permits" => operation.input.is_null(),
            _ if model == Model::VersionedRegister => has_version(history, operation.output),
            _ => lock_numbers
                .as_ref()
                .is_some_and(|is_explained| is_explained[*number as usize]),
        };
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
            lock::STATUS_CODES.contains(&code)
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
            "read" | "get" => operation.output == value,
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
    let is_success = match (update.is_conditional, history.function_name(operation)) {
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

fn refuse_errors(history: &History, model: Model) -> Result<(), CheckError> {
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

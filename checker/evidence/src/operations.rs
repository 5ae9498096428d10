//! Rules about operations: whether they succeeded, overlapped, and have known outcomes.

use crate::{Coverage, Rule, list, table};
use checker::{Capability, Model};
use history::functions::{self, Effect, Returns};
use history::text::{listed, visible};
use history::{History, Operation, Outcome};

/// Smallest share of operations that has to overlap another one on the same object.
const OVERLAP_SHARE_MIN: f64 = 0.05;
/// The share of operations with an unknown outcome has to be below this.
const UNKNOWN_SHARE_MAX: f64 = 0.30;
/// Fewer unsuccessful operations may be bad luck.
const ATTEMPTS_MIN: usize = 10;

/// Each function of the workload succeeded in the main phase.
pub fn every_function_worked(history: &History, coverage: &Coverage) -> Rule {
    const NAME: &str = table::EVERY_OPERATION_WORKED;
    if coverage.functions.is_empty() {
        return Rule::new(NAME, false, "there were no operations");
    }
    let missing: Vec<&String> = coverage
        .functions
        .difference(&coverage.main_ok_functions)
        .collect();
    let value = match missing.as_slice() {
        [] => format!("{} ok in the main phase", list(&coverage.main_ok_functions)),
        missing => {
            let missing = Vec::from_iter(missing.iter().map(|name| visible(name, 40)));
            format!("no {} succeeded in the main phase", listed(&missing, "or"))
        }
    };
    let never_works = |function: &&String| {
        let mut attempts = history
            .operations
            .iter()
            .filter(|it| history.function_name(it) == *function);
        attempts.clone().count() >= ATTEMPTS_MIN && !attempts.any(|it| is_answered(history, it))
    };
    Rule::new(NAME, missing.is_empty(), value).suspecting_system_if(missing.iter().any(never_works))
}

/// Fails if no operation succeeded, because any verdict would then be vacuous. A failed compare-and-set may not
/// have reached the data. The file of another tool also needs a success that is more than an acknowledgement.
pub fn nothing_answered(history: &History) -> Option<Rule> {
    let mut successes = history
        .operations
        .iter()
        .filter(|it| it.outcome == Outcome::Ok)
        .peekable();
    let has_success = successes.peek().is_some();
    let checks_all = history.header.is_some() || !history.subscriptions.is_empty() || history.has_own_model;
    let value = if history.operations.is_empty() {
        "there are no operations to check"
    } else if !has_success {
        "no operation succeeded"
    } else if checks_all || successes.any(|it| has_checked_result(history, it)) {
        return None;
    } else {
        "only updates succeeded, and no result shows their effect"
    };
    Some(
        Rule::new(table::SOMETHING_JUDGED, false, value)
            .suspecting_system_if(!has_success && !history.operations.is_empty()),
    )
}

/// Whether a successful operation could contradict a built-in model.
fn has_checked_result(history: &History, operation: &Operation) -> bool {
    let Some(function) = functions::find(history.function_name(operation)) else {
        return true;
    };
    let (values, output) = (&history.values, operation.output);
    match (function.effect, function.returns) {
        (Effect::Steps, _) if function.name == "txn" => history::transaction::steps(values, output)
            .flatten()
            .any(|step| step.is_read()),
        (Effect::Update, Returns::Nothing) => !values.to_json(output)["version"].is_null(),
        (Effect::Update, Returns::Argument) => !output.is_null() && output != operation.input,
        (Effect::Update, Returns::Optional) if ["inc", "dec", "transfer"].contains(&function.name) => {
            function.name != "transfer" && !output.is_null()
        }
        _ => true,
    }
}

pub(crate) fn is_answered(history: &History, operation: &Operation) -> bool {
    match operation.outcome {
        Outcome::Ok => true,
        Outcome::Fail => functions::effect(history.function_name(operation)) == Some(Effect::Conditional),
        Outcome::Info => false,
    }
}

/// Enough operations overlapped. A run of sequential operations does not test concurrency.
///
/// The rule does not apply to models that can be checked without overlap: eventually consistent objects,
/// models that are checked for anomalies, and unique IDs.
pub fn overlap(model: Model, coverage: &Coverage) -> Rule {
    const NAME: &str = table::OPERATIONS_OVERLAP;
    if model.has(Capability::Eventual) || model.has(Capability::Anomalies) || model.has(Capability::OrderFree)
    {
        return Rule::not_applicable(NAME, "this model does not need overlap");
    }
    let value = format!(
        "{:.0} % of {} overlapped another on the same object",
        coverage.overlap_share * 100.0,
        coverage.whole_of_shares()
    );
    Rule::new(NAME, coverage.overlap_share >= OVERLAP_SHARE_MIN, value)
}

/// Few enough operations of the main phase have an unknown outcome.
pub fn outcomes_known(coverage: &Coverage) -> Rule {
    // No fault explains these.
    let (unknown, all) = (coverage.calm.info, coverage.calm.total());
    Rule::new(
        table::OUTCOMES_KNOWN,
        coverage.unknown_share < UNKNOWN_SHARE_MAX && coverage.main.total() > 0,
        format!(
            "{:.1} % of {} have an unknown outcome",
            coverage.unknown_share * 100.0,
            coverage.whole_of_shares()
        ),
    )
    .suspecting_system_if(unknown >= ATTEMPTS_MIN && unknown as f64 >= UNKNOWN_SHARE_MAX * all as f64)
}

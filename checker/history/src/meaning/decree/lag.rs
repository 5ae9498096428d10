//! Learners that lag: a read may return nothing although a value has been chosen.
//!
//! As in a run whose descriptor has `reads_may_lag`, such a read becomes a failure. A different value is never excused.

use super::Stated;
use crate::functions::PROPOSE;
use crate::text::{count, counted};
use crate::{History, Operation, Outcome};
use rustc_hash::FxHashMap;
use std::borrow::Cow;

pub const OPTION: &str = "--reads-may-lag";

fn is_empty_read(history: &History, operation: &Operation) -> bool {
    operation.outcome == Outcome::Ok
        && operation.output.is_null()
        && history.function_name(operation) != PROPOSE
}

/// The history in which the empty reads have failed.
pub fn excused(history: &History) -> Cow<'_, History> {
    let mut excused = Cow::Borrowed(history);
    for (number, _) in (0..)
        .zip(&history.operations)
        .filter(|(_, it)| is_empty_read(history, it))
    {
        let excused = excused.to_mut();
        excused.operations[number as usize].outcome = Outcome::Fail;
        excused
            .errors
            .insert(number, "the learner has no value yet".into());
    }
    excused
}

/// Excuses the empty reads if that was stated. Returns a remark about them, or offers the option if it would help.
pub fn apply(history: &mut History, stated: Stated, is_valid: &dyn Fn(&History) -> bool) -> Option<String> {
    let (late, forgotten) = late_reads(history);
    if late == 0 || !stated.reads_may_lag && history.header.is_some() {
        return None;
    }
    let reads = counted(late, "read");
    let forgotten = match forgotten {
        0 => String::new(),
        forgotten => format!(
            " In {} of these, the same node or client had returned the decision before, so it may have lost its state.",
            count(forgotten)
        ),
    };
    if stated.reads_may_lag {
        *history = excused(history).into_owned();
        return Some(format!(
            "{OPTION} excuses {reads} that found no value after the decision.{forgotten}"
        ));
    }
    (!is_valid(history) && is_valid(&excused(history))).then(|| {
        format!(
            "The only violation is that {reads} found no value after the decision.{forgotten} If a read returns only what its \
             learner has heard so far, pass {OPTION}; the history is then valid."
        )
    })
}

/// The number of empty reads after a decision, and how many of them follow a decision from the same replica.
fn late_reads(history: &History) -> (usize, usize) {
    let mut first_returns: FxHashMap<(u32, Option<String>), u32> = FxHashMap::default();
    let places = |it: &Operation| {
        let replica = history
            .node_name(it)
            .map_or_else(|| history.client_name(it), str::to_owned);
        [(it.key, None), (it.key, Some(replica))]
    };
    let empty = Vec::from_iter(history.operations.iter().filter(|it| is_empty_read(history, it)));
    let has_value = |it: &&Operation| !empty.is_empty() && it.outcome == Outcome::Ok && !it.output.is_null();
    for operation in history.operations.iter().filter(has_value) {
        for place in places(operation) {
            let first = first_returns.entry(place).or_insert(operation.complete);
            *first = operation.complete.min(*first);
        }
    }
    let after = |index: usize| {
        let is_late = |read: &&&Operation| {
            first_returns
                .get(&places(read)[index])
                .is_some_and(|it| *it < read.invoke)
        };
        empty.iter().filter(is_late).count()
    };
    (after(0), after(1))
}

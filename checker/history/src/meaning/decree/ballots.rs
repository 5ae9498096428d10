//! Logs in which every value is a pair such as `[3, "a"]`. The first part may be a ballot, and a correct Paxos may
//! decide one value in several ballots.

use super::{Meaning, Stated};
use crate::fields::mapping::map_option;
use crate::syntax::json;
use crate::text::visible;
use crate::{History, ReadError, Value};
use rustc_hash::FxHashMap;

/// Removes the first parts from an invalid log, so that its counterexample holds in both readings. Returns a remark.
///
/// # Errors
/// When the log is valid without the first parts.
pub fn remove(
    history: &mut History,
    stated: Stated,
    is_valid: &dyn Fn(&History) -> bool,
) -> Result<Option<String>, ReadError> {
    if !stated.is_log || stated.has_literal_reads {
        return Ok(None);
    }
    let mut seconds = FxHashMap::from_iter([(Value::NULL, Value::NULL)]);
    for value in history.operations.iter().flat_map(|it| [it.input, it.output]) {
        if seconds.contains_key(&value) {
            continue;
        }
        let pair = history.values.json(value).into_owned();
        let second = match json::elements(&pair)[..] {
            [first, second] if !first.starts_with('"') => history.values.parse(second).ok(),
            _ => None,
        };
        let Some(second) = second.filter(|it| !it.is_null()) else {
            return Ok(None);
        };
        seconds.insert(value, second);
    }
    let example = history.operations.iter().find(|it| !it.output.is_null());
    let Some(example) = example.copied().filter(|_| !is_valid(history)) else {
        return Ok(None);
    };
    for operation in &mut history.operations {
        operation.input = seconds[&operation.input];
        operation.output = seconds[&operation.output];
    }
    let shown = visible(&history.values.json(example.output), 60);
    if !is_valid(history) {
        return Ok(Some(format!(
            "Only the second part of a pair such as {shown} counts as the value. The history is also invalid with \
             the whole pairs."
        )));
    }
    let problem = format!(
        "the first part of a value such as {shown} may be a ballot, and the history is valid without these parts; \
         record only the value, or pass {} if the whole pair is the value: the history is invalid",
        map_option("read.result", Meaning::Decision.name())
    );
    Err(ReadError::at(example.complete as usize + 1, problem))
}

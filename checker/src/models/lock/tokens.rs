//! Fencing tokens: detects whether a history has them, and checks a history by its tokens alone.
//!
//! With a lease of 0, only the tokens matter, because every owner may have lost the lock before its acquire
//! completed.

use super::{LockCall, Owner, Response};
use crate::model::results::STATUS_CODES;
use crate::objects::stop::Stop;
use history::{History, Operation, Outcome};
use rustc_hash::FxHashMap;

/// Whether the acquires of a reentrant lock return fencing tokens. Some clients instead return their
/// argument, a status code or the hold count.
pub(crate) fn has_tokens(history: &History) -> bool {
    let (mut integers, mut tokens) = (0, 0);
    for (operation, depth) in with_depths(history) {
        if let ("acquire", Some(result)) = (history.function_name(operation), operation.output.as_integer()) {
            let means_success = STATUS_CODES.contains(&result) || result == depth;
            integers += 1;
            tokens += usize::from(!means_success && operation.output != operation.input);
        }
    }
    tokens > 0 && 2 * tokens >= integers
}

/// For each operation on a reentrant lock, whether its result is a fencing token or the owner's hold count.
pub(crate) fn explained_numbers(history: &History) -> Vec<bool> {
    let has_tokens = has_tokens(history);
    let is_explained = |(operation, depth): (&Operation, i64)| {
        let is_token = has_tokens && history.function_name(operation) == "acquire";
        let result = operation.output.as_integer();
        result.is_some_and(|result| is_token || result == depth)
    };
    with_depths(history).map(is_explained).collect()
}

/// Each operation with its owner's hold count afterwards.
fn with_depths(history: &History) -> impl Iterator<Item = (&Operation, i64)> {
    let mut depths: FxHashMap<(u32, Owner), i64> = FxHashMap::default();
    history.operations.iter().map(move |operation| {
        let depth = depths.entry((operation.key, Owner::new(operation))).or_default();
        *depth = match history.function_name(operation) {
            "acquire" => *depth + i64::from(operation.outcome == Outcome::Ok),
            _ => (*depth - i64::from(operation.outcome != Outcome::Fail)).max(0),
        };
        (operation, *depth)
    })
}

pub(super) fn only_tokens_matter(calls: &[LockCall]) -> bool {
    calls
        .iter()
        .all(|call| call.input.acquire && call.input.lost_from <= call.invoke)
}

/// Decides whether the order of the tokens respects real time.
pub(super) fn decide(calls: &[LockCall]) -> Result<Vec<u32>, Stop> {
    let mut tokens: Vec<(i64, u32)> = Vec::with_capacity(calls.len());
    for (call, index) in calls.iter().zip(0u32..).filter(|(call, _)| call.is_required()) {
        let Some(Response::Token(Some(token))) = call.output else {
            return Err(Stop::Illegal(vec![index]));
        };
        tokens.push((token, index));
    }
    tokens.sort_unstable();
    // The last-invoked call among the calls with smaller tokens.
    let mut latest: Option<u32> = None;
    for (number, (token, index)) in tokens.iter().enumerate() {
        let call = &calls[*index as usize];
        let previous = number.checked_sub(1).map(|previous| tokens[previous]);
        let repeated = previous.filter(|(other, _)| other == token);
        let later = latest.filter(|other| call.precedes(&calls[*other as usize]));
        if let Some(other) = repeated.map(|(_, other)| other).or(later) {
            return Err(Stop::Illegal(vec![other, *index]));
        }
        if latest.is_none_or(|other| calls[other as usize].invoke < call.invoke) {
            latest = Some(*index);
        }
    }
    Ok(tokens.into_iter().map(|(_, index)| index).collect())
}

//! The names under which histories call the operations of a register.

use history::{History, Operation, Outcome};
use std::borrow::Cow;

pub const NAMES: &[&str] = &["read", "write", "cas", "delete", "get", "put", SWAP];

/// The name that `--map put.result=previous` gives to a `put`.
const SWAP: &str = "get-and-put";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    Read,
    Write,
    Cas,
    /// A write of null.
    Delete,
    /// A write that returns the previous value. With its result, it is a compare-and-set of that value.
    Swap,
}

impl Function {
    /// The function with one of the [`NAMES`].
    pub fn new(name: &str) -> Function {
        match history::functions::canonical(name) {
            "write" => Function::Write,
            "cas" => Function::Cas,
            "delete" => Function::Delete,
            SWAP => Function::Swap,
            _ => Function::Read,
        }
    }
}

/// Replaces each completed swap by its compare-and-set. An exported counterexample omits the results of the
/// updates around its core, and a swap without its result could replace any value.
pub fn without_swaps(history: &History) -> Cow<'_, History> {
    let Some(swap) = history.function(SWAP) else {
        return Cow::Borrowed(history);
    };
    let mut changed = history.clone();
    let cas = history.function("cas").unwrap_or_else(|| {
        changed.functions.push("cas".to_owned());
        history.functions.len() as u8
    });
    let is_swap = |operation: &&mut Operation| operation.f == swap && operation.outcome == Outcome::Ok;
    for operation in changed.operations.iter_mut().filter(is_swap) {
        let [old, new] = [operation.output, operation.input].map(|value| history.values.json(value));
        let pair = changed.values.parse(&format!("[{old},{new}]"));
        // Only a value that is nested too deeply cannot be part of a pair.
        if let Ok(pair) = pair {
            (operation.f, operation.input, operation.output) = (cas, pair, pair);
        }
    }
    Cow::Owned(changed)
}

//! Declares the model `append-string-kv`.

use super::AppendString;
use crate::model::{Definition, Inference, results::updates};
use crate::models::register::results::WRITE;
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Model};

pub(crate) static APPEND_STRING: Definition = Definition {
    names: &["append-string-kv", "append-string"],
    about: "get, put and append on a string; one per key; initially empty",
    noun: "string",
    capabilities: &[Capability::WeakerConsistency],
    functions: Some(&["get", "put", "append", "get-and-put", "get-and-append"]),
    updates: updates! {
        "put": WRITE, "previous" = "the text before the put";
        "append": WRITE, "previous" = "the text before the append";
    },
    // Both models have `get` and `put`. Stores of strings usually return "" for a missing key, not null.
    displaces: Some(Model::CasRegister),
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(AppendString))
};

declare_kinds! {
    MISSED_UPDATE: "append-string.missed-update", Family::MISSED_UPDATE;
    STALE_READ: "append-string.stale-read", Family::STALE_READ;
    DIVERGED: "append-string.diverged", Family::DIVERGED;
    FROM_NOWHERE: "append-string.from-nowhere", Family::FROM_NOWHERE;
    ABORTED: "append-string.aborted", Family::FAILED_UPDATE;
    LOST_UPDATE: "append-string.lost-update", Family::LOST_UPDATE;
    TWO_ORDERS: "append-string.two-orders", Family::WRONG_ORDER;
    DIRTY_READ: "append-string.dirty-read", Family::DIRTY_READ;
    GOING_BACK: "append-string.going-back", Family::GOING_BACK;
}

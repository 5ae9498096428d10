//! Declares the model `append`.

use super::Append;
use crate::model::{Definition, Inference, results::updates};
use crate::models::register::results::WRITE;
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family};

pub(crate) static APPEND: Definition = Definition {
    names: &["append"],
    about: "append, and read of the whole list; one per key; initially empty",
    noun: "list",
    capabilities: &[Capability::WeakerConsistency],
    functions: Some(&["append", "read"]),
    updates: updates! { "append": WRITE },
    loss: &Family::LOST_ELEMENT,
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Append))
};

declare_kinds! {
    MISSED_UPDATE: "append.missed-update", Family::MISSED_UPDATE;
    DIVERGED: "append.diverged", Family::DIVERGED;
    DIRTY_READ: "append.dirty-read", Family::DIRTY_READ;
    ABORTED: "append.aborted", Family::FAILED_UPDATE;
    UNEXPECTED: "append.unexpected", Family::FROM_NOWHERE;
    DUPLICATED: "append.duplicated", Family::ELEMENT_TWICE;
    GOING_BACK: "append.going-back", Family::GOING_BACK;
    DIVERGING: "append.diverging", Family::DIVERGING;
    STALE_READ: "append.stale-read", Family::STALE_READ;
    LOST: "append.lost", Family::LOST_ELEMENT;
    ORDER: "append.order", Family::WRONG_ORDER;
}

//! Declares the model `set`.

use super::Set;
use crate::model::results::{CHECKED, updates};
use crate::model::{Definition, Inference};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family};

pub(crate) static SET: Definition = Definition {
    names: &["set"],
    about: "add, remove, contains, and read of the whole set; one per key; initially empty",
    noun: "set",
    capabilities: &[Capability::WeakerConsistency],
    functions: Some(&["add", "remove", "contains", "read"]),
    updates: updates! { "add": CHECKED; "remove": CHECKED },
    loss: &Family::LOST_ELEMENT,
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Set))
};

declare_kinds! {
    MISSED_UPDATE: "set.missed-update", Family::MISSED_UPDATE;
    DIVERGED: "set.diverged", Family::DIVERGED;
    DUPLICATED: "set.duplicated", Family::ELEMENT_TWICE;
    DIRTY_READ: "set.dirty-read", Family::DIRTY_READ;
    ABORTED: "set.aborted", Family::FAILED_UPDATE;
    UNEXPECTED: "set.unexpected", Family::FROM_NOWHERE;
    DIVERGING: "set.diverging", Family::DIVERGING;
    GOING_BACK: "set.going-back", Family::GOING_BACK;
    STALE_READ: "set.stale-read", Family::STALE_READ;
    LOST: "set.lost", Family::LOST_ELEMENT;
}

//! Declares the model `counter`.

use super::Counter;
use crate::model::results::{CHECKED, updates};
use crate::model::{Definition, Inference};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Severity};

pub(crate) static COUNTER: Definition = Definition {
    names: &["counter"],
    about: "add, inc, dec, and read; one per key; initially 0 or null",
    noun: "counter",
    capabilities: &[Capability::WeakerConsistency],
    functions: Some(&["add", "inc", "dec", "read"]),
    updates: updates! { "add": CHECKED; "inc": CHECKED; "dec": CHECKED },
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Counter))
};

const SURPLUS: Family = Family::new(Severity::UpdateUndone, "returned more than had been added");

declare_kinds! {
    MISSED_UPDATE: "counter.missed-update", Family::MISSED_UPDATE;
    STALE_READ: "counter.stale-read", Family::STALE_READ;
    DIVERGED: "counter.diverged", Family::DIVERGED;
    TOO_MUCH: "counter.too-much", SURPLUS, titled("a counter exceeds the sum of its additions");
    TOO_LITTLE: "counter.too-little", Family::IMPOSSIBLE_SUM;
    IMPOSSIBLE: "counter.impossible", Family::IMPOSSIBLE_SUM;
    DUPLICATE: "counter.duplicate", Family::REPEATED_RESULT, titled("two updates of a counter return the same sum");
    DIRTY_READ: "counter.dirty-read", Family::DIRTY_READ;
    GOING_BACK: "counter.going-back", Family::GOING_BACK;
    LOST_UPDATE: "counter.lost-update", Family::LOST_UPDATE;
}

//! Declares the model `counter`.

use super::Counter;
use crate::model::results::{CHECKED, updates};
use crate::model::{Definition, Inference};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family};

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

declare_kinds! {
    TOO_MUCH: "counter.too-much", Family::IMPOSSIBLE_SUM;
    TOO_LITTLE: "counter.too-little", Family::IMPOSSIBLE_SUM;
    IMPOSSIBLE: "counter.impossible", Family::IMPOSSIBLE_SUM;
    DUPLICATE: "counter.duplicate", Family::REPEATED_RESULT;
    DIRTY_READ: "counter.dirty-read", Family::DIRTY_READ;
    GOING_BACK: "counter.going-back", Family::GOING_BACK;
    LOST_UPDATE: "counter.lost-update", Family::LOST_UPDATE;
}

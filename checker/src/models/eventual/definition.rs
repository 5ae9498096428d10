//! Declares the models `eventual-set` and `eventual-counter`.

use super::Eventual;
use crate::model::results::{CHECKED, updates};
use crate::model::{Definition, Inference};
use crate::models::set;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Scope, Severity};

pub(crate) static EVENTUAL_SET: Definition = Definition {
    names: &["eventual-set", "g-set", "broadcast"],
    about: "add, and read of the whole set; only final reads count; one per key; initially empty",
    noun: "set",
    property: "seen in the end",
    capabilities: &[Capability::Eventual, Capability::StableLatency],
    functions: Some(&["add", "broadcast", "read"]),
    updates: updates! { "add": CHECKED },
    // The model guarantees less than any of the weaker consistency models.
    checks_guarantees: false,
    loss: &Family::LOST_ELEMENT,
    kinds: &[kinds::ALL, set::definition::kinds::ALL],
    inference: Inference::ByFunction(&["broadcast"]),
    final_reads: super::final_reads,
    ..Definition::new(&Eventual::Set)
};

pub(crate) static EVENTUAL_COUNTER: Definition = Definition {
    names: &["eventual-counter", "g-counter", "pn-counter"],
    about: "add, and read; only final reads count; one per key; initially 0",
    noun: "counter",
    property: "seen in the end",
    capabilities: &[Capability::Eventual],
    functions: Some(&["add", "inc", "dec", "read"]),
    updates: updates! { "add": CHECKED; "inc": CHECKED; "dec": CHECKED },
    kinds: &[kinds::ALL],
    final_reads: super::final_reads,
    ..Definition::new(&Eventual::Counter)
};

const VANISHED_ELEMENT: Family =
    Family::new(Severity::DataLost, "lost elements that had been read").missing();
const WRONG_SUM: Family = Family::new(Severity::DataLost, "ended with a wrong sum");

declare_kinds! {
    IMPOSSIBLE_SUM: "eventual-counter.impossible-sum", WRONG_SUM, titled("a counter ends with a wrong sum");
    COUNTER_DIVERGED: "eventual-counter.diverged", Family::DIVERGED, about(Scope::FinalState);
    SET_DIVERGED: "eventual-set.diverged", Family::DIVERGED, about(Scope::FinalState);
    VANISHED: "eventual-set.vanished", VANISHED_ELEMENT, about(Scope::FinalState), titled("an element that had been read is lost");
    MISSING: "eventual-set.missing", Family::MISSING_AT_END, titled("a final read misses an acknowledged element");
    MISSING_AFTER_READ: "eventual-set.missing-after-read", Family::MISSING_AT_END, about(Scope::FinalState), titled("a final read misses an element that had been read");
}

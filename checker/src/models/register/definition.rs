//! Declares the model `cas-register`.

use super::results::{CAS, DELETE, WRITE};
use super::{Register, deletions, functions};
use crate::model::{Definition, Inference, results::updates};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family};

pub(crate) static CAS_REGISTER: Definition = Definition {
    names: &["cas-register", "register", "kv", "lin-kv"],
    about: "read or get, write or put, delete, and cas [old, new]; one per key; initially null",
    noun: "register",
    capabilities: &[
        Capability::WeakerConsistency,
        Capability::InitialValue,
        Capability::PlainValues,
        Capability::StoreEntries,
    ],
    functions: Some(functions::NAMES),
    updates: updates! {
        "write": WRITE, "previous" = "the value before the write";
        "put": WRITE, "previous" = "the value before the put";
        "delete": DELETE, "previous" = "the deleted value";
        "cas": CAS, "previous" = "the value that was found";
    },
    validate_foreign: deletions::validate,
    loss: &Family::LOST_WRITE,
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    for_export: functions::without_swaps,
    ..Definition::new(object!(Register))
};

declare_kinds! {
    MISSED_UPDATE: "register.missed-update", Family::MISSED_UPDATE;
    READ_FROM_NOWHERE: "register.read-from-nowhere", Family::FROM_NOWHERE;
    DIRTY_READ: "register.dirty-read", Family::DIRTY_READ;
    ABORTED_EFFECT: "register.aborted-effect", Family::FAILED_UPDATE;
    TWO_WINNERS: "register.two-winners", Family::TWO_WINNERS;
    REFUSED_WRONGLY: "register.refused-wrongly", Family::REFUSED;
    GOING_BACK: "register.going-back", Family::GOING_BACK;
    STALE_READ: "register.stale-read", Family::STALE_READ;
    DIVERGED: "register.diverged", Family::DIVERGED;
    LOST_WRITE: "register.lost-write", Family::LOST_WRITE;
}

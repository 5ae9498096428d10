//! Declares the model `max-register`.

use super::MaxRegister;
use crate::model::{Definition, results::updates};
use crate::models::register::results::WRITE;
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family};

pub(crate) static MAX_REGISTER: Definition = Definition {
    names: &["max-register"],
    about: "write of an integer, and read of the largest one so far; one per key; initially null",
    noun: "register",
    capabilities: &[Capability::WeakerConsistency, Capability::StoreEntries],
    functions: Some(&["write", "read"]),
    updates: updates! { "write": WRITE },
    kinds: &[kinds::ALL],
    ..Definition::new(object!(MaxRegister))
};

declare_kinds! {
    MISSED_UPDATE: "max-register.missed-update", Family::MISSED_UPDATE;
    LOST_UPDATE: "max-register.lost-update", Family::LOST_UPDATE;
    DIVERGED: "max-register.diverged", Family::DIVERGED;
    READ_FROM_NOWHERE: "max-register.read-from-nowhere", Family::FROM_NOWHERE;
    GOING_BACK: "max-register.going-back", Family::GOING_BACK;
    STALE_READ: "max-register.stale-read", Family::STALE_READ;
}

//! Declares the model `versioned-register`.

use super::VersionedRegister;
use super::parse::{has_version, is_versioned};
use crate::model::results::{CONDITIONAL, Results, updates};
use crate::model::{Definition, Inference};
use crate::models::register;
use crate::models::register::results::{CAS, DELETE, WRITE};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Model, Severity};

pub(crate) static VERSIONED_REGISTER: Definition = Definition {
    names: &["versioned-register"],
    about: "a register whose writes create growing versions; read returns {value, version}, and cas may expect a version",
    noun: "register",
    capabilities: &[Capability::InitialValue, Capability::StoreEntries],
    functions: Some(&["read", "write", "cas", "delete", "get", "put"]),
    updates: updates! {
        "write": WRITE, "version" = "the new version";
        "put": WRITE, "version" = "the new version";
        "cas": CAS, "version" = "the new version";
        "delete": DELETE_IF;
    },
    checked_results: Some(|history| {
        Box::new(|number| has_version(history, history.operations[number].output))
    }),
    // The weaker consistency models would take the impure reads for updates.
    checks_guarantees: false,
    loss: &Family::LOST_WRITE,
    // A plain register would take each result of a read for a value that was never written.
    inference: Inference::Decisive {
        rank: 2,
        choose: |history| is_versioned(history).then_some(Model::VersionedRegister),
    },
    kinds: &[kinds::ALL, register::definition::kinds::ALL],
    ..Definition::new(object!(VersionedRegister))
};

/// A `delete` may expect a version.
const DELETE_IF: Results = Results {
    is_success: CONDITIONAL.is_success,
    ..DELETE
};

const UNMET_CONDITION: Family = Family::new(
    Severity::UpdateUndone,
    "applied updates whose condition did not hold",
);
const WRONG_VERSION: Family = Family::new(Severity::UpdateUndone, "returned wrong versions");

declare_kinds! {
    VERSION_WENT_BACK: "register.version-went-back", WRONG_VERSION, titled("a version is lower than an earlier one");
    WRONG_CONDITION: "register.wrong-condition", UNMET_CONDITION, titled("an update succeeds although its condition is false");
    AMBIGUOUS_VERSION: "register.ambiguous-version", WRONG_VERSION, titled("versions and values do not match");
}

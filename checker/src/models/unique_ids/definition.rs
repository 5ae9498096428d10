//! Declares the model `unique-ids`.

use super::UniqueIds;
use crate::model::{Definition, Inference};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family};

pub(crate) static UNIQUE_IDS: Definition = Definition {
    names: &["unique-ids"],
    about: "generate returns an id that it has never returned before",
    noun: "generator",
    capabilities: &[Capability::OrderFree],
    functions: Some(&["generate"]),
    // Uniqueness has no weaker consistency model.
    checks_guarantees: false,
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(UniqueIds))
};

declare_kinds! {
    DUPLICATE: "unique-ids.duplicate", Family::REPEATED_RESULT, titled("the same ID is generated twice");
}

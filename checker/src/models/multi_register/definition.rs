//! Declares the model `multi-register`.

use super::MultiRegister;
use crate::model::{Definition, Inference};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Model};

pub(crate) static MULTI_REGISTER: Definition = Definition {
    names: &["multi-register"],
    about: "txn [[\"read\", register, null], [\"write\", register, value], ...] on several registers",
    noun: "store",
    capabilities: &[Capability::InitialValue, Capability::Transactions],
    functions: Some(&["txn"]),
    for_isolation_level: Some(Model::RwRegister),
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(MultiRegister))
};

declare_kinds! {
    DIRTY_READ: "multi-register.dirty-read", Family::DIRTY_READ;
    GOING_BACK: "multi-register.going-back", Family::GOING_BACK;
}

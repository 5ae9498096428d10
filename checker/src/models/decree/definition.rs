//! Declares the model `decree`.

use super::Decree;
use crate::model::{Definition, Inference};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Severity};

pub(crate) static DECREE: Definition = Definition {
    names: &["decree", "consensus", "single-decree", "write-once-register"],
    about: "the first propose fixes the value, and every later operation returns it",
    noun: "decree",
    null_meaning: "undecided",
    capabilities: &[
        Capability::WeakerConsistency,
        Capability::DecidedOnce,
        Capability::PlainValues,
    ],
    functions: Some(&["propose", "read"]),
    // No weaker consistency model is useful for a decree that was decided twice or undone.
    checks_guarantees: false,
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Decree))
};

const DECIDED_TWICE: Family = Family::new(Severity::DataLost, "had two decisions")
    .missing()
    .irrevocable();

declare_kinds! {
    NULL_ANSWER: "decree.null-answer", Family::WRONG_RESULT, titled("a proposal returns no decision");
    UNPROPOSED: "decree.unproposed", Family::FROM_NOWHERE;
    FAILED_TOOK_EFFECT: "decree.failed-took-effect", Family::FAILED_UPDATE;
    PROPOSED_LATER: "decree.proposed-later", Family::FROM_NOWHERE;
    TWO_DECISIONS: "decree.two-decisions", DECIDED_TWICE, titled("two different values win");
    UNDONE: "decree.undone", Family::GOING_BACK, titled("a decision is undone");
}

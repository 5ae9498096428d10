//! What the search of stepped rounds records in its [notes](crate::Note). The crate `steps` has the search itself.

mod coverage;
mod findings;
mod report;
mod sufficiency;

pub use coverage::{Addition, Coverage, Depth, Gap, NextSearch, RuleRounds};
pub use findings::{
    Circumstance, Example, Finding, FindingGroup, InterimFindings, Lag, Signature, StallNote, StepKind,
    Symptom, stall_phrase,
};
pub use report::{LogReport, ProgressReport, Protocol, RuleTotals, SearchReport};
pub use sufficiency::{Shortfall, Sufficiency};

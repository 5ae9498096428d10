//! Judges finished rounds: in how many of them has each rule of the protocol been *exercised*?
//!
//! A round exercises a rule if the rule's situation occurred, and clients would then have seen the damage of a mistake.
//! That depends only on the trace and on what was recognised in it. This module knows no agenda and no plan, so tuning the
//! search cannot change how a round counts.
//!
//! `log` and `decree` have the rules and judge one round, the `tally` adds up the rounds, and `need` explains why a
//! situation cannot occur. `progress`, `copies` and `saves` have the rules that both protocols share.

mod copies;
pub(super) mod decree;
pub(super) mod log;
mod need;
mod progress;
mod saves;
mod tally;

pub(super) use copies::Copies;
pub(crate) use need::Need;
pub(super) use saves::SaveRounds;
pub(super) use tally::{Standing, Tally, rows};

pub use history::search::{Addition, Coverage, Depth, Gap, RuleRounds};

const SEE_MANUAL: &str = "see `harness docs stepped-rounds`";

/// A rule of a protocol.
#[derive(Debug)]
pub(crate) struct Rule {
    /// The name in `results.json`.
    pub(crate) name: &'static str,
    /// It completes "Not tested: ".
    text: &'static str,
    pub(crate) needs: &'static [Need],
    /// The number of rounds that usually expose a bug against the rule. `benchmark/README.md` says how to calibrate it.
    enough: usize,
}

/// A rule whose situation has occurred in a round.
pub(crate) struct Occurrence {
    pub(crate) rule: &'static Rule,
    /// Whether the round would have shown the damage of a mistake.
    pub(crate) is_exercised: bool,
}

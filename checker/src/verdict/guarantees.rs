//! The weaker consistency models that an object still satisfies. `consistency` has the definitions.

use history::text::stretch as duration;
use serde::{Deserialize, Serialize};

/// Whether a consistency model holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Answer {
    /// The model holds.
    Holds,
    /// The model is violated.
    Broken,
    /// The check reached a limit.
    Unknown,
}

/// A bound on how stale reads were.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Bound<T> {
    /// The smallest bound.
    AtMost(T),
    /// No bound explains the responses.
    None,
    /// The check reached a limit, or the bound exceeds the largest bound that is tried.
    Unknown,
}

/// A weaker consistency model, and whether it holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Guarantee {
    /// Sequential consistency.
    Sequential(Answer),
    /// Ordered sequential consistency.
    OrderedSequential(Answer),
    /// Regularity.
    Regular(Answer),
    /// k-atomicity: the number of latest states that reads may return; 1 is linearizability.
    Versions(Bound<u32>),
    /// Δ-atomicity: how long reads were out of date, in nanoseconds.
    Age(Bound<u64>),
}

impl Guarantee {
    /// Describes the result in a sentence.
    pub fn sentence(&self) -> String {
        let sentence = match self {
            Self::Sequential(Answer::Holds) => {
                "It is still sequentially consistent: all responses fit if real time between clients is ignored."
            }
            Self::Sequential(Answer::Broken) => "It is not sequentially consistent either.",
            Self::Sequential(Answer::Unknown) => "Sequential consistency was not decided within the limits.",
            Self::OrderedSequential(Answer::Holds) => {
                "Only reads are stale: updates respect real time, and no client goes back in time."
            }
            Self::OrderedSequential(Answer::Broken) => {
                "Stale reads alone do not explain it: some client went back in time, or updates are out of order."
            }
            Self::OrderedSequential(Answer::Unknown) => {
                "Whether only reads are stale was not decided within the limits."
            }
            Self::Regular(Answer::Holds) => {
                "It is still regular: each read on its own returned a current or concurrent value."
            }
            Self::Regular(Answer::Broken) => {
                "It is not regular either: some operation found a value that was neither current nor concurrent."
            }
            Self::Regular(Answer::Unknown) => "Regularity was not decided within the limits.",
            Self::Versions(Bound::AtMost(versions)) => {
                return match versions {
                    0 | 1 => "Reads were never stale.".to_owned(),
                    2 => "Reads were at most 1 update behind.".to_owned(),
                    more => format!("Reads were at most {} updates behind.", more - 1),
                };
            }
            Self::Versions(Bound::None) => "No lag of any number of updates explains the reads.",
            Self::Versions(Bound::Unknown) => {
                "How many updates reads were behind was not decided within the limits."
            }
            Self::Age(Bound::AtMost(age_ns)) => {
                return format!("Reads were at most {} out of date.", duration(*age_ns));
            }
            Self::Age(Bound::None) => "No delay explains the reads.",
            Self::Age(Bound::Unknown) => "How long reads were out of date was not decided within the limits.",
        };
        sentence.to_owned()
    }
}

/// The weaker consistency models that were checked on an object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemainingGuarantees {
    /// Results, one per consistency model.
    pub promises: Vec<Guarantee>,
    /// Number of calls around the contradiction that were checked, while all others were relaxed;
    /// `None` if the whole history was checked. A model that is violated there is violated by the
    /// whole history.
    pub of: Option<usize>,
}

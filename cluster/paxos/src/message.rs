//! Messages between nodes about one decree. They may be lost, delayed, duplicated and reordered.

use crate::ballot::Ballot;
use crate::value::Value;
use serde::{Deserialize, Serialize};

/// A value proposed under a ballot.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Proposal {
    /// The ballot, unique to this proposal.
    pub ballot: Ballot,
    /// The proposed value.
    pub value: Value,
}

/// A message about one decree.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Rule 1a: a proposer requests a promise for its ballot.
    Prepare {
        /// The proposer's ballot.
        ballot: Ballot,
    },
    /// Rule 1b: an acceptor promises the ballot and reports its accepted proposal.
    Promised {
        /// The promised ballot.
        ballot: Ballot,
        /// The accepted proposal with the highest ballot, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        accepted: Option<Proposal>,
    },
    /// Rule 2a: a proposer requests acceptance of its proposal.
    Accept {
        /// The proposal.
        proposal: Proposal,
    },
    /// Rule 2b: an acceptor has accepted the proposal.
    Accepted {
        /// The ballot of the proposal.
        ballot: Ballot,
    },
    /// Rules 1b and 2b: an acceptor refuses the ballot because it has promised a higher ballot.
    Refused {
        /// The refused ballot.
        ballot: Ballot,
        /// The promised ballot, which the proposer's next ballot has to exceed.
        promised: Ballot,
    },
    /// Rule *learn*: a node requests the chosen value.
    #[serde(rename = "ask")]
    Query,
    /// Rule *learn*: this value was chosen.
    Learn {
        /// The chosen value.
        value: Value,
    },
}

//! The ways in which an election can begin and end.

use serde::{Deserialize, Serialize};

use crate::trace::Operation;

/// How an attempt to elect a candidate begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Method {
    /// The candidate has timed out before.
    Held,
    /// The candidate times out.
    Timeout,
    /// The candidate times out twice, to get ahead of voters that have timed out too.
    TwoTimeouts,
    /// The voters first wait for this many milliseconds, or else until they time out, so that they give up their leader.
    VotersFirst(Option<u64>),
    /// All members time out in turn, and all their messages arrive. Any member may win.
    Open,
    /// The same, but the timers of all members run together. Some elections end only after a time without other votes.
    Together,
}

impl Method {
    /// Whether the search cannot choose the winner.
    pub(crate) fn is_open(self) -> bool {
        matches!(self, Method::Open | Method::Together)
    }
}

/// How the search can tell that a candidate has won.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Sign {
    /// Responses have made the candidate broadcast this often: once, or twice with pre-vote. The new leader has then
    /// replicated nothing.
    Broadcasts(usize),
    /// After the votes, the candidate sends again sooner than it could time out. Its timer first fires `timeouts`
    /// times, because some programs count their votes only then.
    Heartbeat { timeouts: usize },
    /// A member of the group prints that it leads.
    Claim,
    /// The candidate completes this write.
    Completes(Operation),
}

/// The result of an election.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Victory {
    pub(crate) leader: usize,
    /// The index of the attempt that succeeded.
    pub(crate) attempt: usize,
    /// The first step of that attempt.
    pub(crate) start: usize,
    /// How often responses had made the leader broadcast when it accepted a write.
    pub(crate) broadcasts: usize,
    /// Whether the leader still refused a write after its last broadcast. Either that broadcast only asked for votes, or a
    /// leader serves only after its followers have responded.
    pub(crate) is_late: bool,
    /// Whether an earlier attempt has won only its pre-vote. The last attempt may then have skipped the pre-vote.
    pub(crate) follows_split_vote: bool,
}

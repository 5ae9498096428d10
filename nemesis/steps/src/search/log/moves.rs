//! The moves of a round, as plain data. A move names nodes and a goal, and takes as many steps as the system needs.
//!
//! A message is *fresh* if it belongs to the current reign or campaign of a node. All other held messages are *old*.

use crate::trace::{Crash, Operation, Request};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Move {
    Elect(Election),
    /// The election timer of a node fires. Its messages stay held, for [`Method::Held`].
    Campaign(usize),
    /// The heartbeat timer of a leader fires.
    Heartbeat(usize),
    /// The timers of a node run for at most this many milliseconds.
    Wait(usize, u64),
    Call(usize, Operation),
    /// The first of these nodes gets `count` writes, to the keys from `key` on.
    Fill {
        nodes: Vec<usize>,
        key: u64,
        count: usize,
    },
    Operate(usize, Request),
    Talk(Talk),
    /// A peer gets the fresh messages of a leader, and its responses stay held.
    Withhold {
        leader: usize,
        peer: usize,
    },
    /// The held messages of a leader become old.
    Abandon(usize),
    /// A node gets its latest held responses, whether they are old or fresh.
    LateResponses(usize),
    /// A node gets the latest of its other held messages.
    LateRequests(usize),
    /// The TCP connections between these nodes are reset if they hold several messages.
    Disconnect(Vec<usize>),
    Crash(usize, Crash),
    /// From now on, datagrams arrive twice, or only once.
    Duplicates(bool),
    /// A node gets one of its held messages, which `choice` selects.
    Stray {
        node: usize,
        choice: u16,
    },
    /// All held messages arrive.
    Flush,
    /// A progress check of these nodes, with its first span in milliseconds and its first write.
    Serve(Vec<usize>, u64, Operation),
}

/// A group of nodes tries to elect its first member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Election {
    pub(super) group: Vec<usize>,
    /// One method for each attempt.
    pub(super) methods: Vec<Method>,
    pub(super) sign: Sign,
    /// The members that accept writes from clients.
    pub(super) servers: Vec<usize>,
    /// Whether the candidate gets old responses while it collects its votes.
    pub(super) has_old_votes: bool,
    /// A node outside the group that is asked for its vote. Its response stays held.
    pub(super) bystander: Option<usize>,
}

/// How an attempt to elect a candidate begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Method {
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
}

/// How the search can tell that a candidate has won.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Sign {
    /// Responses have made the candidate broadcast this often: once, or twice with pre-vote. The new leader has then
    /// replicated nothing.
    Broadcasts(usize),
    /// After the votes, the candidate sends again sooner than it could time out. Its timer first fires `timeouts`
    /// times, because some programs count their votes only then.
    Heartbeat { timeouts: usize },
    /// The candidate completes this write.
    Completes(Operation),
}

/// A leader exchanges fresh messages with one peer after another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Talk {
    pub(super) leader: usize,
    pub(super) peers: Vec<usize>,
    pub(super) until: Until,
    /// Whether a peer gets the newest request first.
    pub(super) is_reversed: bool,
    /// Whether the first peer loses power at its first request.
    pub(super) cuts_power: bool,
    /// Whether the timers of the peers fire too, and all messages among these nodes arrive.
    pub(super) is_open: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Until {
    /// No fresh message is left.
    Silence,
    /// The leader has got one response.
    FirstResponse,
    /// The next request is of a type that no node has got before, as a snapshot is.
    NewRequest,
    /// A peer has addressed a third node, as a candidate does.
    Campaign,
    /// Any call has succeeded, or no fresh message is left.
    FirstSuccess,
    /// The calls of this reign have ended. The leader's timers fire if that needs them.
    Responses,
}

impl Election {
    pub(super) fn new(group: Vec<usize>, methods: Vec<Method>, sign: Sign) -> Election {
        Election {
            servers: group.clone(),
            group,
            methods,
            sign,
            has_old_votes: false,
            bystander: None,
        }
    }
}

impl Talk {
    pub(super) fn new(leader: usize, peers: &[usize], until: Until) -> Talk {
        Talk {
            leader,
            peers: peers.to_vec(),
            until,
            is_reversed: false,
            cuts_power: false,
            is_open: false,
        }
    }
}

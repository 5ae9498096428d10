//! The moves of a round. A move names nodes and a goal, and takes as many steps as the system needs.
//!
//! A message is *fresh* if it belongs to the current reign or campaign of a node. All other held messages are *old*.

use crate::search::log::recognise::{Method, Sign};
use crate::trace::{Crash, Operation, Request, SavePlace};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Move {
    /// All nodes run without faults until they have a leader, which completes this write.
    Form(Operation),
    /// A leader, which comes first, and some followers run for a while without calls.
    Watch(Vec<usize>),
    /// A leader hears nothing, until it steps down if it ever does.
    Isolate(usize),
    Elect(Election),
    /// The election timer of a node fires. Its messages stay held, for [`Method::Held`].
    Campaign(usize),
    /// The heartbeat timer of a leader fires.
    Heartbeat(usize),
    /// The timers of a node run for at most this many milliseconds.
    Wait(usize, u64),
    /// The same for several nodes, any of which may be elected.
    Run(Vec<usize>, u64),
    Call(usize, Operation),
    /// The first of these nodes gets `count` writes, to the keys from `key` on.
    Fill {
        nodes: Vec<usize>,
        key: u64,
        count: usize,
        per_key: usize,
    },
    Operate(usize, Request),
    Talk(Talk),
    /// A peer gets the fresh messages of a leader, and its responses stay held.
    Withhold {
        leader: usize,
        peer: usize,
    },
    /// One held message of a link arrives, then the replies to it, and so on for `hops` messages in a row. An `age` of 0
    /// selects the newest message.
    Exchange {
        from: usize,
        to: usize,
        age: usize,
        hops: usize,
    },
    /// All held messages become old.
    AbandonAll,
    /// The held messages of a leader become old.
    Abandon(usize),
    /// A node gets its latest held responses, whether they are old or fresh.
    LateResponses(usize),
    /// The TCP connections between these nodes are reset if they hold several messages.
    Disconnect(Vec<usize>),
    Crash(usize, Crash),
    /// The next call of a node at this place stays held.
    Hold(usize, SavePlace),
    /// The held call of a node completes.
    Complete(usize),
    /// From now on, datagrams arrive twice, or only once.
    Duplicates(bool),
    /// All held messages arrive.
    Flush,
}

/// A liveness check, with its first span and its first write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Check {
    pub(crate) nodes: Vec<usize>,
    pub(crate) span_ms: u64,
    pub(crate) write: Operation,
    pub(crate) converges: bool,
}

/// A group of nodes tries to elect its first member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Election {
    pub(crate) group: Vec<usize>,
    /// One method for each attempt.
    pub(crate) methods: Vec<Method>,
    pub(crate) sign: Sign,
    /// The members that accept writes from clients.
    pub(crate) servers: Vec<usize>,
    /// Whether the sign shows only the end of the pre-vote.
    pub(crate) is_unfinished: bool,
}

/// A leader exchanges fresh messages with one peer after another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Talk {
    pub(crate) leader: usize,
    pub(crate) peers: Vec<usize>,
    pub(crate) until: Until,
    /// Whether a peer gets the newest request first.
    pub(crate) is_reversed: bool,
    /// Whether the first peer loses power at its first request.
    pub(crate) cuts_power: bool,
    /// Whether the timers of the peers fire too, and all messages among these nodes arrive.
    pub(crate) is_open: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Until {
    /// No fresh message is left.
    Silence,
    /// This many steps have passed, or no fresh message is left.
    Steps(usize),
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
    pub(crate) fn new(group: Vec<usize>, methods: Vec<Method>, sign: Sign) -> Election {
        Election {
            servers: group.clone(),
            group,
            methods,
            sign,
            is_unfinished: false,
        }
    }
}

impl Talk {
    pub(crate) fn new(leader: usize, peers: &[usize], until: Until) -> Talk {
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

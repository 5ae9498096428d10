//! The styles of the simulated programs, and their bugs.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transport {
    Datagrams,
    /// One TCP connection for each direction.
    Streams,
    /// One TCP connection for each message.
    Calls,
}

/// When an overdue timer fires, besides in a wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Timers {
    BeforeInput,
    AfterInput,
    /// Timers have their own threads.
    OnlyInWaits,
    /// A node sleeps, and looks for input when it wakes up.
    Polling,
}

/// What makes a Raft slower to react.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Habit {
    None,
    /// All times are 100 times as long.
    Slow,
    /// A new leader waits for its heartbeat timer.
    Lazy,
    /// A candidate counts its votes when its election timer fires.
    CountsAtTimeout,
    /// A request sleeps for half a second before it looks for its success.
    Sleeps,
    /// A leader takes calls from a queue when its heartbeat is due, and refuses them if it is deposed before.
    QueuesCalls,
    /// A node sends one request at a time, and waits for its response without a timeout.
    CallsInTurn,
    /// A candidate steps down for a later candidate, but does not respond.
    SilentRivals,
    /// The nodes elect a leader before the first step.
    EarlyLeader,
    /// A candidate repeats its election without another pre-vote, and a follower is loyal until its own timeout.
    SinglePreVote,
    /// A leader refuses updates until it has committed an entry.
    ServesLate,
    /// A candidate with an empty log gets only the votes of nodes with a lower number.
    Ranked,
    /// Except in the first node, timers start only with the first message.
    Joins,
    /// A node prints its victories and its compactions.
    Prints,
}

#[derive(Debug, Clone, Copy)]
pub struct Setup {
    pub name: &'static str,
    pub is_raft: bool,
    pub nodes: usize,
    pub transport: Transport,
    pub timers: Timers,
    pub counts_ticks: bool,
    pub has_pre_vote: bool,
    /// Whether a Raft is as in the paper's summary: reads in the log, no empty entry and no snapshots.
    pub logs_reads: bool,
    /// Whether a Raft has transfers, snapshots on request, and changes of its membership.
    pub has_operator: bool,
    pub habit: Habit,
    pub bug: &'static str,
}

const TICKS: Setup = Setup {
    name: "ticks",
    is_raft: true,
    nodes: 3,
    transport: Transport::Streams,
    timers: Timers::AfterInput,
    counts_ticks: true,
    has_pre_vote: true,
    logs_reads: false,
    has_operator: false,
    habit: Habit::None,
    bug: "none",
};
const TEXTBOOK: Setup = Setup {
    name: "textbook",
    transport: Transport::Calls,
    timers: Timers::OnlyInWaits,
    counts_ticks: false,
    has_pre_vote: false,
    logs_reads: true,
    ..TICKS
};
const LOOP: Setup = Setup {
    name: "loop",
    transport: Transport::Datagrams,
    timers: Timers::BeforeInput,
    ..TEXTBOOK
};
const POLLING: Setup = Setup {
    name: "polling",
    timers: Timers::Polling,
    ..LOOP
};
const FORWARDING: Setup = Setup {
    name: "multi-paxos",
    is_raft: false,
    timers: Timers::AfterInput,
    ..LOOP
};
pub const STYLES: [Setup; 5] = [TICKS, TEXTBOOK, LOOP, POLLING, FORWARDING];
pub const HABITS: [Setup; 5] = [
    with_habit("slow", Habit::Slow),
    with_habit("lazy", Habit::Lazy),
    with_habit("counts-at-timeout", Habit::CountsAtTimeout),
    with_habit("sleeps", Habit::Sleeps),
    with_habit("queues-calls", Habit::QueuesCalls),
];
/// Unlike the other habits, this one stalls while a peer is silent.
pub const CALLS_IN_TURN: Setup = with_habit("calls-in-turn", Habit::CallsInTurn);
/// With these habits, the first election of a round often fails.
pub const SILENT_RIVALS: Setup = Setup {
    timers: Timers::BeforeInput,
    ..with_habit("silent-rivals", Habit::SilentRivals)
};
pub const RANKED: Setup = with_habit("ranked", Habit::Ranked);
pub const EARLY_LEADER: Setup = with_habit("early-leader", Habit::EarlyLeader);
/// Pre-votes with deadlines instead of ticks: the voters often time out too, so many elections need a second attempt.
pub const DEADLINES: Setup = Setup {
    name: "deadlines",
    timers: Timers::BeforeInput,
    counts_ticks: false,
    ..TICKS
};
pub const SINGLE_PRE_VOTE: Setup = Setup {
    name: "single-pre-vote",
    habit: Habit::SinglePreVote,
    ..DEADLINES
};
pub const SERVES_LATE: Setup = Setup {
    name: "serves-late",
    habit: Habit::ServesLate,
    ..TICKS
};
pub const PRINTS: Setup = Setup {
    name: "prints",
    habit: Habit::Prints,
    ..TICKS
};
pub const OPERATED: Setup = Setup {
    name: "operated",
    has_operator: true,
    ..TICKS
};

const fn with_habit(name: &'static str, habit: Habit) -> Setup {
    Setup {
        name,
        habit,
        timers: Timers::AfterInput,
        ..TEXTBOOK
    }
}

const RAFT_BUGS: &str = "no-log-check last-term-only longest-log vote-twice stale-vote append-clears-vote vote-at-follower \
    no-previous-term keep-conflicts always-truncate accept-old-leader figure-8 minority-commit commit-past-append \
    match-whole-log stale-match stale-append-response follower-reads local-reads index-without-term fail-on-step-down \
    vote-not-stored term-not-stored leader-log-not-stored replay-keeps-conflicts no-sync no-vote-sync reply-before-sync";
const BUGS_BEYOND_TEXTBOOK: &str = "count-pre-votes commit-old-term unconfirmed-reads early-reads stale-confirmation \
    lease-from-response lease-forgotten snapshot-not-applied snapshot-clears-log snapshot-without-term \
    snapshot-not-stored compaction-loses-tail no-snapshot-sync no-directory-sync";
const MULTI_PAXOS_BUGS: &str = "stale-promise count-duplicates accept-below-promise accept-keeps-promise first-vote \
    own-log-end promise-omits-applied keep-old-ballot commit-old-vote stale-accepted catch-up-sends-votes \
    catch-up-appends local-read lease-before-recovery late-lease-start forget-lease slot-only-response stale-response \
    apply-twice refuse-after-forward reuse-request-ids promise-not-stored vote-not-stored promise-not-synced \
    send-before-sync no-sync";
/// These bugs need long combinations of events, at which no scripted plan aims.
const DEEP_BUGS: [&str; 7] = [
    // A transfer has no deadline once the successor has been asked to campaign.
    "failed-transfer",
    // A process applies only the first snapshot that it gets.
    "second-snapshot",
    // A node passes on a received snapshot with the data of its earlier snapshot.
    "relayed-snapshot",
    // A new member exits if it is asked to take over before it has the entry that adds it.
    "early-heir",
    // A node keeps the overwritten entries below a received snapshot, and sends them as a leader.
    "stale-prefix",
    // A snapshot has an uncommitted membership.
    "pending-members-in-snapshot",
    // A node keeps an uncommitted membership when it gets a snapshot.
    "install-keeps-pending-members",
];
const NEED_FIVE_NODES: &str = "stale-match stale-append-response count-duplicates accept-keeps-promise stale-accepted stale-prefix relayed-snapshot";

impl Setup {
    pub fn slowness(&self) -> u64 {
        if self.habit == Habit::Slow { 100 } else { 1 }
    }

    pub fn has_leases(&self) -> bool {
        self.bug.contains("lease")
    }

    pub fn with(self, bug: &'static str) -> Setup {
        let nodes = if NEED_FIVE_NODES.split(' ').any(|it| it == bug) {
            5
        } else {
            self.nodes
        };
        Setup { nodes, bug, ..self }
    }

    /// This style with each of its bugs.
    pub fn with_bugs(self) -> impl Iterator<Item = Setup> {
        let lists: &[&str] = match (self.is_raft, self.logs_reads) {
            _ if self.has_operator => &DEEP_BUGS,
            (true, true) => &[RAFT_BUGS],
            (true, false) => &[RAFT_BUGS, BUGS_BEYOND_TEXTBOOK],
            (false, _) => &[MULTI_PAXOS_BUGS],
        };
        lists
            .iter()
            .flat_map(|list| list.split(' '))
            .map(move |bug| self.with(bug))
    }
}

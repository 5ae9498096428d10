//! The vocabulary of sequences, scripts and crossings. A move is a verb with an actor and its peers.
//!
//! Every move is legal in every state, and messages that no move delivers stay held. A move that the options rule out does nothing.

use crate::search::Played;
use crate::search::coverage::Need;
use crate::search::log::execute::{Move, Talk, Until};
use crate::search::log::round::{Round, others};
use crate::stepper::Options;
use crate::trace::{MemberStep, Outcome};
use Verb::*;

/// The writes of a burst fill several requests, and pass a low threshold for snapshots.
const BURST: usize = 4;
const READS_MAX: usize = 6;
/// The most messages that a link delivers when it drains.
const DRAIN_MAX: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verb {
    /// The actor's timer fires.
    Timer,
    /// The actor's timers run until it is about to time out.
    Idle,
    Restart,
    /// The actor gets a write to a new key, several such writes, or a call on the key that was last acknowledged.
    Write,
    Burst,
    Rewrite,
    Read,
    /// From now on, datagrams arrive twice.
    Duplicate,
    /// The peers elect the actor, if they are willing.
    Elect,
    /// The first half of an election, which stops before the requests for votes arrive, and its second half.
    Campaign,
    Resume,
    /// The peers get the actor's newest message, the message before that, its oldest message, or all its messages.
    /// Their replies stay held.
    Send,
    SendPrevious,
    SendOldest,
    Drain,
    /// As `Send`, but the replies arrive too.
    Exchange,
    /// The peers lose what the actor has sent so far.
    Lose,
    /// The actor and the peers exchange messages: until none is left, or until a call succeeds.
    Settle,
    Serve,
    /// The actor gets a write, and works with the peers until its calls have ended.
    Commit,
    /// The same, but a peer loses power at its first request.
    CutPower,
    /// As `Commit`, with reads of the latest keys.
    Audit,
    /// The actor or one of the peers is elected, and audited.
    Succeed,
    /// The actor and the peers commit many writes: a random number, or enough for a snapshot.
    Fill,
    Compact,
    /// The operator asks the actor for a snapshot.
    Snapshot,
    /// The peers catch up with the actor: completely, or until the actor has probably sent a snapshot to the first peer.
    Repair,
    OfferSnapshot,
    /// The operator asks the actor to transfer its leadership to the first peer.
    Transfer,
    /// The first peer hears of such a transfer, and the other peers elect it behind the actor's back.
    HandOver,
    /// The operator asks the actor to remove the first peer, or the actor itself.
    Remove,
    Resign,
    /// The operator asks the actor to add a removed node again. With `Join`, that node starts without data.
    Add,
    Join,
    /// As `Commit`, but the client gets no response.
    LoseResponse,
    /// A client sends an update with an unknown outcome to the actor again. With `Retry`, that call ends, and is audited.
    Repeat,
    Retry,
    /// The actor and the peers have to pass a liveness check.
    Check,
}

/// Each verb with its name, and its weight among the moves that a variant adds. The verbs without a weight need
/// more than elections and writes to matter, so only crossings add them.
pub(super) const VERBS: [(Verb, &str, usize); 38] = [
    (Timer, "timer", 12),
    (Idle, "idle", 1),
    (Restart, "restart", 6),
    (Write, "write", 6),
    (Burst, "burst", 2),
    (Rewrite, "rewrite", 1),
    (Read, "read", 3),
    (Duplicate, "duplicate", 1),
    (Elect, "elect", 6),
    (Campaign, "campaign", 4),
    (Resume, "resume", 3),
    (Send, "send", 10),
    (SendPrevious, "send-previous", 3),
    (SendOldest, "send-oldest", 6),
    (Drain, "drain", 6),
    (Exchange, "exchange", 8),
    (Lose, "lose", 3),
    (Settle, "settle", 4),
    (Serve, "serve", 2),
    (Commit, "commit", 8),
    (CutPower, "cut-power", 1),
    (Audit, "audit", 3),
    (Succeed, "succeed", 3),
    (Fill, "fill", 0),
    (Compact, "compact", 0),
    (Snapshot, "snapshot", 0),
    (Repair, "repair", 0),
    (OfferSnapshot, "offer-snapshot", 0),
    (Transfer, "transfer", 0),
    (HandOver, "hand-over", 0),
    (Remove, "remove", 0),
    (Resign, "resign", 0),
    (Add, "add", 0),
    (Join, "join", 0),
    (LoseResponse, "lose-response", 0),
    (Repeat, "repeat", 0),
    (Retry, "retry", 0),
    (Check, "check", 0),
];

impl Verb {
    pub(super) fn has_peers(self) -> bool {
        !matches!(
            self,
            Timer
                | Idle
                | Restart
                | Write
                | Burst
                | Rewrite
                | Read
                | Duplicate
                | Snapshot
                | Resign
                | Add
                | Join
                | Repeat
        )
    }

    /// A sequence with a forbidden restart, snapshot or check remains useful, so these verbs are always possible.
    pub(super) fn is_possible(self, options: &Options) -> bool {
        let need = match self {
            CutPower => Need::PowerFailures,
            Duplicate => Need::Duplicates,
            Transfer | HandOver => Need::Transfers,
            Remove | Resign | Add | Join => Need::Members,
            LoseResponse | Repeat | Retry => Need::Retries,
            _ => return true,
        };
        !need.is_denied_by(options)
    }
}

/// `group` is the actor, and then its peers.
pub(super) fn make(round: &mut Round<'_>, verb: Verb, group: &[usize]) -> Played {
    let (actor, peers) = (group[0], &group[1..]);
    let (trace, stages) = (round.player.trace(), round.profile.broadcasts());
    let last_key = || {
        round
            .ledger
            .promised_since(trace, 0)
            .first()
            .copied()
            .unwrap_or(1)
    };
    match verb {
        Timer | Campaign if round.is_leading(actor) => round.make(Move::Heartbeat(actor)),
        Timer => round.make(Move::Campaign(actor)),
        Idle => round.make(Move::Wait(actor, round.player.pace.loyalty_ms())),
        Restart => round.crash(actor),
        Write => round.make(Move::Call(actor, round.ledger.new_write(trace))),
        Burst => (0..BURST).try_for_each(|_| make(round, Write, group)),
        Rewrite => round.make(Move::Call(actor, round.ledger.replace(trace, last_key()))),
        Read => round.read(actor, last_key()),
        Duplicate => round.make(Move::Duplicates(round.options.may_duplicate)),
        Elect => round.elect_within(group).map(drop),
        Campaign => round.begin_election(group),
        Resume => round.continues(group, stages).map(drop),
        Send => exchange(round, group, 0, 1),
        SendPrevious => exchange(round, group, 1, 1),
        SendOldest => exchange(round, group, usize::MAX, 1),
        Drain => {
            let held = |&peer: &usize| round.player.held(|_, it| (it.from, it.to) == (actor, peer)).len();
            let count = peers.iter().map(held).max().unwrap_or(0).clamp(1, DRAIN_MAX);
            (0..count)
                .rev()
                .try_for_each(|age| exchange(round, group, age, 1))
        }
        Exchange => exchange(round, group, 0, 2),
        Lose => round.lose_backlog(actor, peers),
        Settle => round.talk(actor, peers, Until::Silence),
        Serve => round.talk(actor, peers, Until::FirstSuccess),
        Commit => round.commit_with(actor, peers).map(drop),
        CutPower => {
            make(round, Write, group)?;
            let cuts_power = !Need::PowerFailures.is_denied_by(round.options)
                && peers.first().is_some_and(|&peer| round.take_crash(peer));
            round.make(Move::Talk(Talk {
                cuts_power,
                ..round.new_talk(actor, peers, Until::Responses)
            }))
        }
        Audit => audit(round, actor, peers),
        _ if !verb.is_possible(round.options) => Ok(()),
        OfferSnapshot | Transfer | HandOver | Remove if peers.is_empty() => Ok(()),
        Fill => round.fill_some(group),
        Compact => round.compact(group).map(drop),
        Snapshot => round.maintain(actor),
        Repair => round.repair(actor, peers),
        OfferSnapshot => round.approach_snapshot(actor, peers[0]),
        Transfer => round.request_transfer(actor, peers[0]),
        HandOver => round.hand_over(actor, peers).map(drop),
        Remove => round.request_removal(actor, peers[0]).map(drop),
        Resign => round.request_removal(actor, actor).map(drop),
        Add => round.continue_replacement(actor, MemberStep::Add),
        Join => round.continue_replacement(actor, MemberStep::Join),
        LoseResponse => round.lose_response(actor, peers),
        Repeat => round.repeat_update(actor),
        Retry => round.retry_one(actor, peers),
        Check => round.check_group(group),
        Succeed => match round.elect_among(group)? {
            Some(leader) => audit(round, leader, &others(group, leader)),
            None => Ok(()),
        },
    }
}

fn exchange(round: &mut Round<'_>, group: &[usize], age: usize, hops: usize) -> Played {
    let from = group[0];
    group[1..]
        .iter()
        .try_for_each(|&to| round.make(Move::Exchange { from, to, age, hops }))
}

/// Acknowledged keys come first. A node may wrongly keep a write that it has refused late, so one such key is always read.
fn audit(round: &mut Round<'_>, node: usize, peers: &[usize]) -> Played {
    let (trace, start) = (round.player.trace(), round.player.now());
    let (mut keys, promised) = (
        round.ledger.unread_at(trace, node),
        round.ledger.promised_since(trace, 0),
    );
    keys.sort_by_key(|key| !promised.contains(key));
    let is_refused = |key: &u64| {
        trace
            .calls
            .iter()
            .all(|it| it.key != *key || it.outcome == Outcome::Fail)
    };
    let rest = keys.split_off(READS_MAX.min(promised.len() + 2).min(keys.len()));
    keys.extend(rest.into_iter().find(is_refused));
    for key in keys {
        round.read(node, key)?;
        if round.player.is_refused() {
            return Ok(());
        }
    }
    round.audited = start;
    round.talk(node, peers, Until::Responses)
}

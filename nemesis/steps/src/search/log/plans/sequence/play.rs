//! What each move of a sequence does. Every move is legal in every state, and messages that no move delivers stay held.

use super::{PartyMove, Sequence};
use crate::search::Played;
use crate::search::coverage::Need;
use crate::search::log::execute::{Move, Talk, Until};
use crate::search::log::round::{Round, others};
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
}

/// Each verb with its name, and its weight among the moves that a variant adds.
pub(super) const VERBS: [(Verb, &str, usize); 23] = [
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
];

impl Verb {
    pub(super) fn has_peers(self) -> bool {
        !matches!(
            self,
            Timer | Idle | Restart | Write | Burst | Rewrite | Read | Duplicate
        )
    }
}

impl Sequence {
    pub(in crate::search) fn play(&self, round: &mut Round<'_>) -> Played {
        let mut nodes = round.shuffled_nodes();
        // The first node is the most likely to win the first election.
        let first = self
            .moves
            .iter()
            .find(|it| matches!(it.verb, Elect | Resume | Succeed));
        nodes.swap(
            0,
            first.map_or(0, |it| usize::from(it.actor)) % round.profile.nodes,
        );
        // The leader of a cluster that has formed cannot campaign, so it gets the part that campaigns last.
        if let Some(incumbent) = nodes.iter().position(|&node| round.is_leading(node))
            && round.ledger.reigns.is_empty()
        {
            let campaign = |&party: &usize| {
                let is_own = |it: &PartyMove| {
                    usize::from(it.actor) == party && matches!(it.verb, Timer | Campaign | Elect | Succeed)
                };
                self.moves.iter().position(is_own).unwrap_or(usize::MAX)
            };
            let last = (0..nodes.len()).max_by_key(campaign).unwrap_or(incumbent);
            nodes.swap(incumbent, last);
        }
        for next in &self.moves {
            let group = self.group(next, &nodes);
            let reigns = round.ledger.reigns.len();
            make(round, next.verb, &group)?;
            // Where any member can win, the winner takes over the actor's part.
            if let (Elect, Some(&(_, winner))) = (next.verb, round.ledger.reigns.get(reigns)) {
                for node in nodes.iter_mut().filter(|node| [winner, group[0]].contains(node)) {
                    *node = winner + group[0] - *node;
                }
            }
        }
        conclude(round)
    }

    /// The actor and its peers. In a larger cluster, further nodes side with `a` or with `b`, so that a majority of the
    /// parties is a bare majority of the nodes.
    fn group(&self, next: &PartyMove, nodes: &[usize]) -> Vec<usize> {
        let parties = usize::from(self.parties());
        let node = |party: &u8| nodes[usize::from(*party) % nodes.len()];
        let mut further = nodes.get(parties..).unwrap_or_default().to_vec();
        if next.actor != 0 && !next.peers.contains(&0) || next.actor == 1 {
            further.reverse();
        }
        further.truncate((nodes.len() / 2).saturating_sub(parties / 2));
        let peers = Vec::from_iter(next.peers.iter().map(node).chain(further));
        [vec![node(&next.actor)], others(&peers, node(&next.actor))].concat()
    }
}

fn make(round: &mut Round<'_>, verb: Verb, group: &[usize]) -> Played {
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
        Succeed => {
            let mut group = group.to_vec();
            for _ in 0..group.len() {
                if let Some(leader) = round.elect_within(&group)? {
                    return audit(round, leader, &others(&group, leader));
                }
                group.rotate_left(1);
            }
            Ok(())
        }
    }
}

/// Before a timer can repair any damage, each node that may believe that it leads gets a read and its held responses. Then
/// the follower that has last heard something takes over, with the nodes that have heard least.
fn conclude(round: &mut Round<'_>) -> Played {
    let mut nodes = Vec::from_iter(0..round.profile.nodes);
    let server = round
        .player
        .trace()
        .calls
        .iter()
        .rfind(|call| call.is_ok())
        .map(|call| call.node);
    nodes.sort_by_key(|&node| (Some(node) == server, round.last_news(node)));
    let followers = nodes.len().saturating_sub(1).max(1);
    nodes[..followers].rotate_right(1);
    for &node in &nodes[..followers] {
        make(round, Read, &[node])?;
        if !round.player.is_refused() {
            round.make(Move::LateResponses(node))?;
        }
    }
    make(round, Succeed, &nodes[..round.majority()])
}

fn exchange(round: &mut Round<'_>, group: &[usize], age: usize, hops: usize) -> Played {
    let from = group[0];
    group[1..]
        .iter()
        .try_for_each(|&to| round.make(Move::Exchange { from, to, age, hops }))
}

/// Acknowledged keys come first. Of the other writes, a node may wrongly keep one that it has refused.
fn audit(round: &mut Round<'_>, node: usize, peers: &[usize]) -> Played {
    let (trace, start) = (round.player.trace(), round.player.now());
    let (mut keys, promised) = (
        round.ledger.unread_at(trace, node),
        round.ledger.promised_since(trace, 0),
    );
    keys.sort_by_key(|key| !promised.contains(key));
    for key in keys.into_iter().take(READS_MAX.min(promised.len() + 2)) {
        round.read(node, key)?;
        if round.player.is_refused() {
            return Ok(());
        }
    }
    round.audited = start;
    round.talk(node, peers, Until::Responses)
}

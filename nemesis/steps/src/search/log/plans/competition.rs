//! Several calls on one key advance by one request and its response at a time. Each request goes to a newly drawn peer, so
//! each phase has its own quorum. Older messages arrive in between.

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::round::{Round, others};
use crate::trace::Fate;

/// The keys of a round, with and without a leader. A new key needs no restart of the nodes.
const KEYS: [usize; 2] = [3, 16];
/// The chance that the responses to a request arrive at once.
const RESPONSE: f64 = 0.85;

pub(super) fn play(round: &mut Round<'_>) -> Played {
    if !round.profile.is_leaderless && round.begin_with_all_nodes()?.is_none() {
        return Ok(());
    }
    for _ in 0..KEYS[usize::from(round.profile.is_leaderless)] {
        let key = round.ledger.new_key(round.player.trace());
        round.make(Move::AbandonAll)?;
        compete(round, key)?;
        audit(round, key)?;
    }
    round.audited = round.player.now();
    Ok(())
}

fn compete(round: &mut Round<'_>, key: u64) -> Played {
    let mut draw = |chances: &[f64]| *chances.choose(round.rng).expect("there are chances");
    let (switch, late, timeout, reads) = (
        draw(&[0.05, 0.3, 0.6]),
        draw(&[0.0, 0.1, 0.3]),
        draw(&[0.0, 0.0, 0.15]),
        draw(&[0.1, 0.4]),
    );
    let (nodes, mut actor) = (round.profile.nodes, None);
    let leader = if round.profile.is_leaderless {
        None
    } else {
        round.leader()
    };
    for _ in 0..round.rng.random_range(nodes + 1..4 * nodes) {
        if actor.is_none_or(|node| !is_waiting(round, node, key)) || round.rng.random_bool(switch) {
            let (mut callers, prefers_waiting) = (round.shuffled_nodes(), round.rng.random_bool(0.6));
            callers.retain(|node| round.options.proposers.contains(node));
            actor = callers.into_iter().min_by_key(|&node| {
                (
                    Some(node) == actor,
                    prefers_waiting && !is_waiting(round, node, key) && Some(node) != leader,
                )
            });
        }
        let Some(node) = actor else { break };
        if !is_waiting(round, node, key) {
            // Only a leader may be able to serve, so its calls compete with each other.
            for _ in 0..if actor == leader { 2 } else { 1 } {
                call(round, node, key, reads)?;
            }
        } else if links(round).iter().all(|link| link.0 != node) || round.rng.random_bool(timeout) {
            round.make(Move::Heartbeat(node))?;
        }
        exchange(round, Some(node))?;
        while round.rng.random_bool(late) {
            exchange(round, None)?;
        }
        // Further calls would repair what the last success has left behind.
        let calls = round.player.trace().calls.iter().filter(|call| call.key == key);
        if calls.count() > 1 && !is_waiting(round, node, key) && round.rng.random_bool(0.4) {
            break;
        }
    }
    Ok(())
}

fn call(round: &mut Round<'_>, node: usize, key: u64, read_share: f64) -> Played {
    let trace = round.player.trace();
    if trace.calls.iter().any(|call| call.key == key) && round.rng.random_bool(read_share) {
        round.read(node, key)
    } else if round.rng.random_bool(0.2) {
        round.make(Move::Call(node, round.ledger.replace(trace, key)))
    } else {
        round.make(Move::Call(node, round.ledger.write(trace, key)))
    }
}

/// Delivers the newest request of a sender to any peer, or else any message.
fn exchange(round: &mut Round<'_>, sender: Option<usize>) -> Played {
    let mut links = links(round);
    links.retain(|(from, _)| sender.is_none_or(|sender| sender == *from));
    // Usually that is the peer which has not heard the sender for the longest time.
    let trace = round.player.trace();
    let last_use = |link: &(usize, usize)| {
        trace.messages.iter().rposition(|it| {
            (it.from, it.to) == *link && it.fate != Fate::Held && it.sent >= round.player.began[it.from]
        })
    };
    if sender.is_some() && round.rng.random_bool(0.6) {
        let oldest = links.iter().map(last_use).min();
        links.retain(|link| Some(last_use(link)) == oldest);
    }
    let Some(&(from, to)) = links.choose(round.rng) else {
        return Ok(());
    };
    let age = if sender.is_some() {
        0
    } else {
        round.rng.random_range(0..round.player.requests(from, to).len())
    };
    let hops = 1 + usize::from(round.rng.random_bool(RESPONSE));
    round.make(Move::Exchange { from, to, age, hops })?;
    if round.faults.crashes && round.profile.is_leaderless && round.rng.random_bool(0.02) {
        round.crash(to)?;
    }
    Ok(())
}

/// The sender and the receiver of each fresh message.
fn links(round: &Round<'_>) -> Vec<(usize, usize)> {
    let (player, messages) = (&round.player, &round.player.trace().messages);
    let fresh = player.held(|_, message| message.sent >= player.began[message.from]);
    fresh
        .into_iter()
        .map(|index| (messages[index].from, messages[index].to))
        .collect()
}

fn is_waiting(round: &Round<'_>, node: usize, key: u64) -> bool {
    round
        .player
        .trace()
        .calls
        .iter()
        .any(|call| (call.node, call.key, call.ended) == (node, key, None))
}

/// Late messages of the other nodes try to undo the last success. Then two bare majorities read, first one without the
/// node of that success.
fn audit(round: &mut Round<'_>, key: u64) -> Played {
    let successes = round
        .player
        .trace()
        .calls
        .iter()
        .filter(|call| call.key == key && call.is_ok());
    let winner = successes.max_by_key(|call| call.ended).map(|call| call.node);
    for (from, to) in links(round) {
        if Some(from) != winner && round.rng.random_bool(0.6) {
            round.make(Move::Exchange {
                from,
                to,
                age: 0,
                hops: 2,
            })?;
        }
    }
    for avoids_winner in [true, false] {
        let mut nodes = round.shuffled_nodes();
        nodes.sort_by_key(|&node| (Some(node) == winner) == avoids_winner);
        let (node, mut server) = (nodes[0], nodes[0]);
        let mut peers = others(&nodes, node);
        match round.leader() {
            Some(leader) if !round.profile.is_leaderless => {
                (server, peers) = (leader, others(&nodes, leader))
            }
            _ => {
                peers.truncate(round.majority() - 1);
                round.make(Move::Abandon(node))?;
            }
        }
        round.read(node, key)?;
        round.talk(server, &peers, Until::Responses)?;
    }
    Ok(())
}

//! Situations that need several steps in the right order, which random reigns would seldom draw.
//!
//! Each has two rivals, `a` and `b`, whose majorities share only the *pivot*. The details are random.

use rand::RngExt;

use crate::search::Played;
use crate::search::log::execute::{Move, Talk, Until};
use crate::search::log::recognise::Method;
use crate::search::log::round::{Duty, Round, others};

/// `a` does not know that `b` has taken over, and gets a read and old responses.
pub(super) fn deposed_leader(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_leader()? else {
        return Ok(());
    };
    round.talk(a.leader, a.peers(), Until::Silence)?;
    let key = round.commit(&a)?;
    round.read(b.leader, key)?;
    round.update_all(a.leader, a.peers())?;
    round.leave_responses(a.leader, &a.voters)?;
    if let Some(leader) = round.elect(&b.nodes)? {
        let write = round.ledger.new_write(round.player.trace());
        let key = write.key;
        round.make(Move::Call(leader, write))?;
        round.talk(leader, &others(b.group(), leader), Until::Responses)?;
        round.read_at_former_leader(a.leader, key)?;
    }
    Ok(())
}

/// Both rivals campaign for the same term. Between their requests, the pivot may hear the winner.
pub(super) fn tie(round: &mut Round<'_>) -> Played {
    ask_pivot_twice(round, false)
}

/// As `tie`, but the pivot restarts between the requests.
pub(super) fn tie_with_restart(round: &mut Round<'_>) -> Played {
    ask_pivot_twice(round, true)
}

fn ask_pivot_twice(round: &mut Round<'_>, restarts: bool) -> Played {
    let ((a, b, pivot), broadcasts) = (round.sides(), round.profile.broadcasts().unwrap_or(1));

    // A restart ends the connections that hold requests, so `b` may have to ask afterwards.
    let asks_later = restarts && round.chance(0.7);
    // A pivot that lags refuses the first entries of the winner, and so stays free to vote for `b`.
    let pivot_lags = !restarts && round.options.may_crash() && round.chance(0.5);
    if pivot_lags {
        let nodes = [others(&a.nodes, pivot), vec![pivot]].concat();
        if round.elect(&nodes)? != Some(a.leader) {
            return Ok(());
        }
        round.write(a.leader)?;
        round.talk(a.leader, &others(a.peers(), pivot), Until::Responses)?;
        round.crash(a.leader)?;
    }
    let campaigns = if broadcasts > 1 {
        1
    } else {
        round.rng.random_range(1..=2)
    };
    let beside_pivot = [&[b.leader], &others(a.group(), pivot)[..]].concat();
    for _ in 0..campaigns {
        if broadcasts > 1 || !asks_later {
            round.make(Move::Campaign(b.leader))?;
        }
        for &peer in beside_pivot[1..].iter().filter(|_| broadcasts > 1) {
            round.make(Move::Withhold {
                leader: b.leader,
                peer,
            })?;
        }
        round.make(Move::Campaign(a.leader))?;
    }
    if !round.continues(a.group(), broadcasts)? {
        return Ok(());
    }
    if restarts {
        round.crash(pivot)?;
    } else if pivot_lags || round.chance(0.7) {
        round.make(Move::Withhold {
            leader: a.leader,
            peer: pivot,
        })?;
    }
    for _ in (0..campaigns).filter(|_| broadcasts == 1 && asks_later) {
        round.make(Move::Campaign(b.leader))?;
    }
    round.continues(&beside_pivot, broadcasts - 1)?;
    if round.continues(b.group(), broadcasts)? {
        round.compare(&a, &b)?;
    }
    Ok(())
}

/// The writes of `a` reach no peer, while `b` commits fewer writes. `a` campaigns with its longer log.
pub(super) fn longer_log(round: &mut Round<'_>) -> Played {
    let (a, b, _) = round.sides();
    if !round.elects(&a)? {
        return Ok(());
    }
    round.write_some(a.leader, &[4, 5])?;
    let Some(leader) = round.elect(&b.nodes)? else {
        return Ok(());
    };
    round.write(leader)?;
    round.talk(leader, &others(b.group(), leader), Until::Responses)?;
    let mut nodes = a.nodes.clone();
    nodes.sort_by_key(|&node| node == leader);
    round.audit_successor(nodes, 2)
}

/// The writes of `a` reach no peer, and others take their places. `a` hears of that, and campaigns.
pub(super) fn overwritten(round: &mut Round<'_>) -> Played {
    let (a, b, _) = round.sides();
    if !round.elects(&a)? {
        return Ok(());
    }
    if round.chance(0.5) {
        round.talk(a.leader, a.peers(), Until::Silence)?;
    }
    let (mut nodes, reigns) = (b.nodes.clone(), if round.chance(0.35) { 2 } else { 1 });
    // The log that replaces the writes may be shorter or longer.
    let (old, new): (&[usize], &[usize]) = match reigns {
        1 if round.chance(0.6) => (&[1, 2], &[3]),
        1 => (&[2, 6], &[1, 1, 2]),
        _ => (&[4, 5], &[1, 1, 2]),
    };
    round.write_some(a.leader, old)?;
    for _ in 0..reigns {
        let Some(leader) = round.elect(&nodes)? else {
            return Ok(());
        };
        round.write_some(leader, new)?;
        // The leader may count a response of `a` that is about the conflicting entries.
        if round.chance(0.2) {
            round.talk(leader, &[a.leader], Until::FirstResponse)?;
            if round
                .player
                .trace()
                .calls
                .iter()
                .any(|it| it.is_ok() && it.ended == Some(round.player.now() - 1))
            {
                return round.audit_successor([others(&a.nodes, leader), vec![leader]].concat(), 2);
            }
        }
        round.talk(leader, &others(b.group(), leader), Until::Responses)?;
        round.inform(leader, &others(b.group(), leader))?;
        nodes.swap(0, 1);
    }
    let leader = round.ledger.leader().unwrap_or(b.leader);
    round.faults.resets |= round.options.may_reset && round.chance(round.profile.reset_share());
    // A heartbeat for a read may carry no entries, but the commit index.
    let reads = round.chance(0.75);
    round.inform_by(leader, &[a.leader], reads, reads)?;
    round.update_all(leader, &[a.leader])?;
    if round.options.may_crash() && round.chance(0.7) {
        round.crash(a.leader)?;
    }
    let mut nodes = a.nodes.clone();
    nodes.sort_by_key(|&node| node == leader);
    round.audit_successor(nodes, 5)
}

/// `b` misses some writes, perhaps catches up and takes part in further writes, and then takes over.
pub(super) fn straggler(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_leader()? else {
        return Ok(());
    };
    round.talk(a.leader, a.peers(), Until::Silence)?;
    if round.chance(0.25) {
        round.commit(&a)?;
        round.serve(a.leader, a.peers(), Duty::Majority)?;
        return round.audit_successor(b.nodes, 3);
    }
    round.serve(a.leader, a.peers(), Duty::Burst)?;
    if round.chance(0.6) {
        round.make(Move::Heartbeat(a.leader))?;
        round.talk(a.leader, &a.voters, Until::Silence)?;
    }
    if round.chance(0.65) {
        let stragglers = &b.nodes[..a.voters.len()];
        round.inform(a.leader, stragglers)?;
        round.serve(a.leader, &b.nodes, Duty::Majority)?;
        if round.options.may_crash() && round.chance(0.6) {
            round.crash(b.leader)?;
        }
    }
    round.audit_successor(b.nodes, 6)
}

/// Responses to the campaigns of `a` arrive after `b` has won.
pub(super) fn late_votes(round: &mut Round<'_>) -> Played {
    let ((a, b, pivot), broadcasts) = (round.sides(), round.profile.broadcasts().unwrap_or(1));
    let leader = a.leader;
    // The pre-votes that arrive come from nodes whose connections hold no other response.
    let through_b = [&[leader, b.leader], &a.voters[..a.voters.len() - 1]].concat();
    let has_late_pre_vote = broadcasts > 1 && round.chance(0.4);
    round.make(Move::Campaign(leader))?;
    if has_late_pre_vote {
        round.make(Move::Withhold {
            leader,
            peer: b.leader,
        })?;
        round.continues(a.group(), broadcasts - 1)?;
    } else {
        round.continues(&through_b, broadcasts - 1)?;
        for &peer in &a.voters {
            round.make(Move::Withhold { leader, peer })?;
        }
    }
    // A late vote matters in the term of `b`, and a late promise after the writes of `b`.
    let is_same_term = has_late_pre_vote || round.chance(if broadcasts > 1 { 1.0 } else { 0.6 });
    if is_same_term && !has_late_pre_vote {
        round.make(Move::Withhold {
            leader,
            peer: b.leader,
        })?;
        round.make(Move::Campaign(leader))?;
        round.continues(&through_b, broadcasts - 1)?;
    }
    let election = round.election(b.group(), vec![Method::Timeout; 2], Some(broadcasts));
    if round.hold(election)?.is_none() {
        return Ok(());
    }
    let key = if is_same_term {
        None
    } else {
        Some(round.commit(&b)?)
    };
    for _ in 0..if is_same_term { 0 } else { 2 } {
        round.make(Move::Campaign(leader))?;
    }
    round.make(Move::LateResponses(leader))?;
    if !round.continues(&others(a.group(), pivot), broadcasts)? {
        return Ok(());
    }
    let Some(key) = key else {
        return round.compare(&b, &a);
    };
    round.read(leader, key)?;
    round.talk(leader, &a.voters, Until::Responses)
}

/// Figure 8 of the Raft paper: both rivals write alone, `a` returns and spreads its old writes, and `b` returns.
pub(super) fn figure_8(round: &mut Round<'_>) -> Played {
    let (a, b, pivot) = round.sides();
    if !round.elects(&a)? {
        return Ok(());
    }
    round.write_some(a.leader, &[1, 1, 4, 5])?;
    if !round.elects(&b)? {
        return Ok(());
    }
    round.write_some(b.leader, &[1])?;
    if round.elects(&a)? {
        round.serve(a.leader, a.peers(), Duty::CatchUp)?;
    }
    let mut nodes = b.nodes.clone();
    if !round.profile.has_loyal_voters() && round.chance(0.4) {
        nodes.sort_by_key(|&node| node == pivot);
    }
    if let Some(leader) = round.elect(&nodes)? {
        round.audit(leader, &others(&nodes[..round.majority()], leader), 1)?;
    }
    Ok(())
}

/// Writes of `a` reach one peer, and `b` replaces them. `a` returns without that peer, but with its old responses.
pub(super) fn comeback(round: &mut Round<'_>) -> Played {
    let (a, b, _) = round.sides();
    let (leader, peer) = (a.leader, a.voters[0]);
    if !round.elects(&a)? {
        return Ok(());
    }
    round.write_some(leader, &[3, 4])?;
    if a.voters.len() > 1 && round.chance(0.5) {
        round.talk(leader, &[peer], Until::Silence)?;
    } else {
        round.make(Move::Withhold { leader, peer })?;
    }
    let Some(rival) = round.elect(&b.nodes)? else {
        return Ok(());
    };
    let without_peer = others(&a.nodes, peer);
    // In Multi-Paxos, the old writes stay in their slots until a leader adopts others.
    let replaces = round.chance(0.55);
    round.write(rival)?;
    if replaces {
        round.talk(rival, &others(&without_peer, rival), Until::Silence)?;
    }
    let mut nodes = [without_peer, vec![peer]].concat();
    nodes[1..].sort_by_key(|&node| (node == peer, node == rival));
    if round.elect(&nodes)? == Some(leader) {
        if replaces {
            round.write(leader)?;
        }
        round.make(Move::LateResponses(leader))?;
        round.talk(leader, &nodes[1..round.majority()], Until::FirstSuccess)?;
        nodes.reverse();
        nodes.sort_by_key(|&node| node != rival);
        round.audit_successor(nodes, 2)?;
    }
    Ok(())
}

/// A member of the majority that has acknowledged a write restarts, and then is the only one that `b` can ask.
pub(super) fn forgotten_write(round: &mut Round<'_>) -> Played {
    let Some((a, b, pivot)) = round.begin_with_leader()? else {
        return Ok(());
    };
    round.talk(a.leader, &a.voters, Until::Silence)?;
    let cuts_power = round.options.may_cut_power && round.chance(0.35) && round.take_crash(pivot);
    let is_leader = !cuts_power && round.chance(0.25);
    // The pivot may take a snapshot when it hears that many writes are committed.
    let has_burst = !is_leader && !cuts_power && round.chance(0.65);
    if has_burst {
        round.write_some(a.leader, &[7, 8, 9, 10])?;
        round.talk(a.leader, &a.voters, Until::Responses)?;
    }
    round.write_some(a.leader, if has_burst || cuts_power { &[1] } else { &[1, 1, 2] })?;
    let voters = Vec::from_iter(a.voters.iter().rev().copied());
    round.make(Move::Talk(Talk {
        cuts_power,
        ..round.new_talk(a.leader, &voters, Until::Responses)
    }))?;
    let mut nodes = b.nodes.clone();
    if is_leader {
        nodes.sort_by_key(|node| a.voters.contains(node));
        round.make(Move::Disconnect(nodes[..round.majority()].to_vec()))?;
    }
    if !cuts_power {
        round.crash(if is_leader { a.leader } else { pivot })?;
    }
    round.audit_successor(nodes, 2)
}

/// After a write, the pivot gets a request that lacks the write: the heartbeat for a read, or an older request. Then it is
/// the only one that `b` can ask.
pub(super) fn shorter_request(round: &mut Round<'_>) -> Played {
    let Some((a, b, pivot)) = round.begin_with_leader()? else {
        return Ok(());
    };
    let (leader, voters) = (a.leader, Vec::from_iter(a.voters.iter().rev().copied()));
    round.talk(leader, &voters, Until::Silence)?;
    round.write_some(leader, &[2])?;
    let is_reversed = round.player.may_overtake(leader, pivot);
    if !is_reversed {
        round.read(leader, round.player.trace().unused_key())?;
        round.make(Move::Withhold { leader, peer: pivot })?;
    }
    round.make(Move::Talk(Talk {
        is_reversed,
        ..round.new_talk(leader, &voters, Until::Responses)
    }))?;
    if is_reversed {
        round.make(Move::Stray {
            node: pivot,
            choice: 0,
        })?;
    }
    round.audit_successor(b.nodes, 2)
}

/// The pivot restarts after it has voted for `b`, and `a` carries on.
pub(super) fn forgotten_vote(round: &mut Round<'_>) -> Played {
    let (a, b, pivot) = round.sides();
    if !round.elects(&a)? {
        return Ok(());
    }
    round.talk(a.leader, a.peers(), Until::Silence)?;
    if round.elects(&b)? {
        round.crash(pivot)?;
        round.compare(&a, &b)?;
    }
    Ok(())
}

/// `b` campaigns before the pivot renews the lease of `a`. The pivot restarts, and votes at once.
pub(super) fn forgotten_lease(round: &mut Round<'_>) -> Played {
    let (a, b, pivot) = round.sides();
    if !round.elects(&a)? {
        return Ok(());
    }
    round.update_all(a.leader, a.peers())?;
    for &node in &b.voters[..b.voters.len() - 1] {
        round.make(Move::Campaign(node))?;
    }
    // The restart may lose an earlier request, so `b` may also be just about to time out.
    let asks_later = round.chance(0.5);
    round.make(if asks_later {
        Move::Wait(b.leader, round.player.pace.loyalty_ms())
    } else {
        Move::Campaign(b.leader)
    })?;
    round.make(Move::Heartbeat(a.leader))?;
    round.talk(a.leader, &a.voters, Until::Silence)?;
    round.crash(pivot)?;
    if asks_later {
        round.make(Move::Campaign(b.leader))?;
    }
    let broadcasts = round.profile.broadcasts().unwrap_or(1);
    if round.continues(b.group(), broadcasts)? {
        let key = round.commit(&b)?;
        round.read(a.leader, key)?;
    }
    Ok(())
}

/// `b` commits a write with a voter of `a`, which has not voted for `b`. `a` carries on, and that voter takes over.
pub(super) fn bystander(round: &mut Round<'_>) -> Played {
    let (a, b, pivot) = round.sides();
    if !round.elects(&a)? || !round.elects(&b)? {
        return Ok(());
    }
    let bystander = a.voters[0];
    round.make(Move::Abandon(b.leader))?;
    round.write(b.leader)?;
    round.talk(
        b.leader,
        &[others(&b.voters, pivot), vec![bystander]].concat(),
        Until::Responses,
    )?;
    round.write(a.leader)?;
    round.talk(a.leader, &[bystander], Until::Silence)?;
    let mut nodes = a.nodes.clone();
    nodes.swap(0, 1);
    round.audit_successor(nodes, 2)
}

/// `b` learns a write from `a` that the pivot has but does not know to be committed. `b` leads, and then the pivot.
pub(super) fn hearsay(round: &mut Round<'_>) -> Played {
    let (a, b, pivot) = round.sides();
    if !round.elects(&a)? {
        return Ok(());
    }
    round.serve(a.leader, a.peers(), Duty::Majority)?;
    round.inform(a.leader, &[b.leader])?;
    if !round.elects(&b)? {
        return Ok(());
    }
    round.update_all(b.leader, &b.voters)?;
    let mut nodes = b.nodes.clone();
    nodes.sort_by_key(|&node| node != pivot);
    round.audit_successor(nodes, 2)
}

/// A node restarts after each broadcast of its campaign, and gets the responses in its next life.
pub(super) fn interrupted_campaign(round: &mut Round<'_>) -> Played {
    let ((a, b, _), broadcasts) = (round.sides(), round.profile.broadcasts().unwrap_or(1));
    for stage in 0..=broadcasts {
        round.make(Move::Campaign(a.leader))?;
        round.continues(a.group(), stage)?;
        if stage == broadcasts {
            round.write(a.leader)?;
        }
        round.crash(a.leader)?;
        round.talk(a.leader, a.peers(), Until::Silence)?;
    }
    round.audit_successor(b.nodes, 1)
}

/// `b` raises its term without any node hearing of that, and misses a write. Then it has to serve with the pivot.
pub(super) fn outcast(round: &mut Round<'_>) -> Played {
    let Some((a, b, _)) = round.begin_with_all_nodes()? else {
        return Ok(());
    };
    if let Some(broadcasts @ 2..) = round.profile.broadcasts() {
        let methods = round.profile.methods(&round.player.pace, round.rng);
        round.make(Move::Elect(round.election(
            b.group(),
            methods,
            Some(broadcasts - 1),
        )))?;
    }
    for _ in 0..round.rng.random_range(2..=5) {
        round.make(Move::Campaign(b.leader))?;
    }
    round.lose_backlog(b.leader, b.peers())?;
    round.commit(&a)?;
    if round.chance(0.6) {
        round.crash(b.leader)?;
    }
    round.check_majority(&b.nodes)
}

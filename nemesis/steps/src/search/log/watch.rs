//! Finds the background messages of a program. A watch takes a long round, so a short test comes first.

use std::collections::BTreeSet;

use super::execute::Move;
use super::recognise::{Background, Pace, Profile};
use super::round::{Round, others};
use crate::content;
use crate::search::Played;

/// The timeouts of the short test. If the survey has seen no victory, many probes may precede each campaign.
const TIMEOUTS: usize = 6;
const TIMEOUTS_WITHOUT_VICTORY: usize = 40;

/// Lets a follower time out alone. Without background, it sends only one kind of message to each peer.
pub(super) fn look_for_background(round: &mut Round<'_>) -> Played {
    let node = (0..round.profile.nodes)
        .find(|&node| !round.is_leading(node))
        .unwrap_or(0);
    let timeouts = if round.profile.broadcasts().is_some() {
        TIMEOUTS
    } else {
        TIMEOUTS_WITHOUT_VICTORY
    };
    round.player.steps_max = round.player.steps_max.max(round.player.now() + timeouts + 1);
    let mut kinds = BTreeSet::new();
    let mut is_mixed = false;
    for _ in 0..timeouts {
        round.make(Move::Wait(node, round.player.pace.timeout_limit_ms()))?;
        let sent = round
            .player
            .sent_in(round.player.now() - 1)
            .filter(|it| it.from == node);
        kinds.extend(sent.map(|it| (it.to, content::kind(it))));
        is_mixed = kinds.len() > BTreeSet::from_iter(kinds.iter().map(|(peer, _)| peer)).len();
        if is_mixed || !round.player.has_output() {
            break;
        }
    }
    round.profile.suspects_background = Some(is_mixed && round.options.uses("background"));
    Ok(())
}

/// Watches a steady cluster. If that shows background messages, the earlier surveys were misled, and are forgotten.
pub(super) fn learn_background(round: &mut Round<'_>) -> Played {
    round.profile.suspects_background = Some(false);
    let Some(leader) = round.form()? else {
        return Ok(());
    };
    let mut group = [vec![leader], others(&round.shuffled_nodes(), leader)].concat();
    group.truncate(round.majority().max(3));
    let start = round.player.now();
    round.player.steps_max *= 2;
    round.make(Move::Watch(group.clone()))?;
    let background = Background::learn(round.player.trace(), start, &group);
    if background.is_empty() {
        return Ok(());
    }
    // In some protocols, the heartbeats of all nodes are the election. A follower then has nothing else to send.
    round.player.set_background(background.clone());
    let played = round.make(Move::Campaign(group[1]));
    if played.is_err() || !round.player.has_output() {
        round.player.set_background(Background::default());
        return played;
    }
    round.player.pace = Pace::default();
    round.player.pace.record_timeout(round.player.waited_ms);
    round.player.set_background(background);
    *round.profile = Profile::after_watch(round.profile.nodes);
    Ok(())
}

//! Gives the parties of a sequence to nodes, and plays its moves.

use super::{PartyMove, Sequence};
use crate::search::Played;
use crate::search::log::execute::Move;
use crate::search::log::plans::verbs::Verb::*;
use crate::search::log::plans::verbs::make;
use crate::search::log::round::{Round, others};

impl Sequence {
    pub(in crate::search) fn play(&self, round: &mut Round<'_>) -> Played {
        let nodes = self.cast(round);
        self.play_moves(round, nodes)?;
        conclude(round)
    }

    /// Plays the moves in a cluster with a history. A leader may take the part that wins the first election.
    pub(in crate::search::log::plans) fn play_after(
        &self,
        round: &mut Round<'_>,
        leader: Option<usize>,
    ) -> Played {
        let mut nodes = self.cast(round);
        let mut rest = self.clone();
        if let Some(position) = nodes.iter().position(|&node| Some(node) == leader)
            && self.moves[0].verb == Elect
        {
            nodes.swap(
                position,
                usize::from(rest.moves.remove(0).actor) % round.profile.nodes,
            );
        }
        rest.play_moves(round, nodes)
    }

    /// The node of each party, and then the further nodes.
    fn cast(&self, round: &mut Round<'_>) -> Vec<usize> {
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
        if let Some(incumbent) = nodes.iter().position(|&node| round.is_leading(node)) {
            let campaign = |&party: &usize| {
                let is_own = |it: &PartyMove| {
                    usize::from(it.actor) == party && matches!(it.verb, Timer | Campaign | Elect | Succeed)
                };
                self.moves.iter().position(is_own).unwrap_or(usize::MAX)
            };
            let last = (0..nodes.len()).max_by_key(campaign).unwrap_or(incumbent);
            nodes.swap(incumbent, last);
        }
        nodes
    }

    fn play_moves(&self, round: &mut Round<'_>, mut nodes: Vec<usize>) -> Played {
        for next in &self.moves {
            let group = self.group(next, &nodes, round);
            let start = round.player.now();
            make(round, next.verb, &group)?;
            // Where any member can win, the winner takes over the actor's part.
            if let (Elect, Some((_, winner))) =
                (next.verb, round.elected.clone().filter(|it| it.0.start >= start))
            {
                for node in nodes.iter_mut().filter(|node| [winner, group[0]].contains(node)) {
                    *node = winner + group[0] - *node;
                }
            }
        }
        Ok(())
    }

    /// The actor and its peers. In a larger cluster, further nodes side with `a` or with `b`, so that a majority of the
    /// parties is a bare majority of the members.
    fn group(&self, next: &PartyMove, nodes: &[usize], round: &Round<'_>) -> Vec<usize> {
        let parties = usize::from(self.parties());
        let node = |party: &u8| nodes[usize::from(*party) % nodes.len()];
        let mut further = nodes.get(parties..).unwrap_or_default().to_vec();
        if next.actor != 0 && !next.peers.contains(&0) || next.actor == 1 {
            further.reverse();
        }
        further.retain(|&node| !round.is_out(node));
        let missing = next.peers.iter().filter(|&peer| round.is_out(node(peer))).count();
        further.truncate((round.majority() - 1 + missing).saturating_sub(parties / 2));
        let peers = Vec::from_iter(next.peers.iter().map(node).chain(further));
        [vec![node(&next.actor)], others(&peers, node(&next.actor))].concat()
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

//! Exposes a term that a node forgets in a crash during a save.
//!
//! A majority elects a successor and commits a write, while the former leader hears nothing. One voter crashes during a later
//! save. If that voter has forgotten its term, the former leader can use it for a write and a stale read.

use super::Tour;
use super::activities::{Activity, Occasion};
use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::round::others;
use crate::search::saves::Trial;

/// A place that only elections pass gets this script first. At any other place, a forgotten entry is more likely.
pub(super) fn suits(trial: &Trial) -> bool {
    let has = |activity| {
        let mut occasions = trial.occasions.iter();
        occasions.any(|&it| Occasion::from_number(it).activity == activity)
    };
    let is_turn = |turn| {
        if has(Activity::Write) {
            turn % 3 == 2
        } else {
            turn % 2 == 0
        }
    };
    (has(Activity::Vote) || has(Activity::Campaign)) && trial.exposure.is_some_and(is_turn)
}

impl Tour<'_, '_> {
    pub(super) fn try_behind_former_leader(&mut self, trial: &Trial) -> Played {
        if self.leader().is_none() {
            self.round.elect_any(self.order(&[]))?;
        }
        let Some(former) = self.leader() else {
            return Ok(());
        };
        let nodes = others(&self.round.shuffled_nodes(), former);
        let Some((group, outsiders)) = nodes.split_at_checked(self.round.majority()) else {
            return Ok(());
        };
        self.round.update_all(former, &nodes)?;
        let Some(successor) = self.round.elect_within(group)? else {
            return Ok(());
        };
        let voters = others(group, successor);
        let Some(&node) = voters.iter().find(|it| self.round.options.crashable.contains(it)) else {
            return Ok(());
        };
        let key = self.round.commit_with(successor, &voters)?;
        self.round.make(Move::Hold(node, trial.place.clone()))?;
        // The node campaigns, and then votes.
        for candidate in [node, successor] {
            if !self.is_held(node) {
                self.round
                    .elect_within(&[vec![candidate], others(group, candidate)].concat())?;
            }
        }
        if !self.is_held(node) {
            return self.round.make(Move::Complete(node));
        }
        if !self.end_hold(node, trial)? || self.round.player.trace().has_lost_node_in_save() {
            return Ok(());
        }
        let peers = [outsiders, &[node]].concat();
        self.round.commit_with(former, &peers)?;
        self.round.read(former, key)?;
        self.round.talk(former, &peers, Until::Responses)?;
        let nodes = [&[former], &peers[..], &others(group, node)].concat();
        self.round.audit_successor(nodes, super::READS)
    }
}

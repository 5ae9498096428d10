//! A round of saves in a replicated log.
//!
//! The round first explores some `activities`, to see their saves. Each trial then repeats an activity until one node is
//! held. That node has just been part of a bare majority, so other nodes depend on what it keeps. After the trial, it has to
//! vote, to follow and to lead. A forgotten term shows only to a `former_leader`.

mod activities;
mod former_leader;

use std::cmp::Reverse;

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::execute::{Move, Until};
use super::round::{Round, others};
use crate::search::Played;
use crate::search::saves::{Places, Risk, Trial};
use crate::trace::Call;
use activities::{Activity, Occasion};

/// The activities that a round explores while some are new. Later rounds explore one.
const EXPLORATIONS_MAX: usize = 3;
const TRIALS_MAX: usize = 4;
const AIMED_TURNS: usize = 3;
/// The explorations end after this many steps, and so do the trials. Fills count only as messages.
const STEPS_MAX: usize = 400;
const MESSAGES_MAX: usize = 900;
/// The keys that a new leader is asked for.
const READS: usize = 4;
/// The latest keys before a save that changes two files. A compaction has probably moved them to its snapshot.
const COMPACTED_KEYS: usize = 6;

struct Tour<'a, 'b> {
    round: &'b mut Round<'a>,
    places: &'b mut Places,
    may_crash: bool,
}

pub(super) fn play(round: &mut Round<'_>, places: &mut Places) -> Played {
    // A held node fails elections and responds late, which says nothing about the program.
    let (profile, pace) = (round.profile.clone(), round.player.pace.clone());
    let played = Tour {
        round,
        places,
        may_crash: true,
    }
    .play();
    (*round.profile, round.player.pace) = (profile, pace);
    played
}

impl Tour<'_, '_> {
    fn play(&mut self) -> Played {
        self.round.begin()?;
        self.round.faults.resets = self.round.options.may_reset && self.round.chance(0.5);
        let nodes = self.round.shuffled_nodes();
        let Some((leader, peers)) = self.round.elect_any(nodes)? else {
            return Ok(());
        };
        self.round.commit_with(leader, &peers)?;
        self.round.update_all(leader, &peers)?;
        let occasions = Occasion::to_explore(self.round.options);
        for _ in 0..EXPLORATIONS_MAX {
            let (occasion, earlier_turns) = self.places.explore(&occasions);
            let occasion = Occasion::from_number(occasion);
            if let Some(node) = self.prepare(occasion, false)? {
                self.perform(occasion.activity, node)?;
            }
            if earlier_turns > 0 || self.round.player.now() > STEPS_MAX {
                break;
            }
        }
        let (first_step, first_message) = (self.round.player.now(), self.round.player.trace().messages.len());
        self.round.player.steps_max += first_step.min(STEPS_MAX);
        for _ in 0..TRIALS_MAX {
            let trace = self.round.player.trace();
            if trace.steps.len() > first_step + STEPS_MAX
                || trace.messages.len() > first_message + MESSAGES_MAX
            {
                break;
            }
            if let Some(trial) = self
                .places
                .choose(self.round.options, self.may_crash, true, self.round.rng)
            {
                self.try_place(&trial)?;
            }
            if self.round.player.trace().has_lost_node_in_save() {
                return Ok(());
            }
        }
        self.round.audit_last_writes()?;
        let mut nodes = 0..self.round.profile.nodes;
        if nodes.any(|node| self.round.player.stepper().needs_liveness_check(node)) {
            self.round.check_majorities(1)?;
        }
        Ok(())
    }

    fn try_place(&mut self, trial: &Trial) -> Played {
        if former_leader::suits(trial) {
            return self.try_behind_former_leader(trial);
        }
        let occasion = Occasion::from_number(trial.occasion);
        // The first crashes at a risky place leave nothing to chance.
        let is_aimed = trial.risk.is_some() && trial.exposure.is_some_and(|turn| turn < AIMED_TURNS);
        let Some(node) = self.prepare(occasion, is_aimed)? else {
            return Ok(());
        };
        self.round.make(Move::Hold(node, trial.place.clone()))?;
        self.perform(occasion.activity, node)?;
        if !self.is_held(node) {
            return self.round.make(Move::Complete(node));
        }
        let has_input = trial.has_input && (trial.is_background || self.goes_on(node)?);
        if has_input {
            self.give_input(node, trial.is_rare)?;
        }
        let mut keys = self.round.ledger.promised_since(self.round.player.trace(), 0);
        keys.truncate(COMPACTED_KEYS);
        let has_crashed = self.end_hold(node, trial)?;
        if self.round.player.trace().has_lost_node_in_save() || !has_input && !has_crashed {
            return Ok(());
        }
        let elects_laggard = is_aimed || self.round.chance(if has_crashed { 0.6 } else { 0.15 });
        self.examine(node, elects_laggard)?;
        if has_crashed && trial.risk == Some(Risk::TwoFiles) {
            self.read_as_leader(node, &keys)?;
        }
        Ok(())
    }

    /// The state that a node has restored from its snapshot shows only while that node leads.
    fn read_as_leader(&mut self, node: usize, keys: &[u64]) -> Played {
        if let Some(leader) = self.leader().filter(|&leader| leader != node) {
            self.round.update_all(leader, &[node])?;
            self.perform(Activity::Campaign, node)?;
        }
        // A new leader may serve no read before its first commit.
        if self.leader() == Some(node) && self.commit_with(node)? {
            for &key in keys {
                self.round.read(node, key)?;
            }
            self.round
                .talk(node, &self.majority(&[node])[1..], Until::Responses)?;
        }
        Ok(())
    }

    /// Crashes a held node if the trial and the round allow that, and otherwise completes its call. Returns whether it crashed.
    fn end_hold(&mut self, node: usize, trial: &Trial) -> Played<bool> {
        let crash = trial.crash.filter(|_| {
            self.may_crash = self.round.take_crash(node);
            self.may_crash
        });
        let next = crash.map_or(Move::Complete(node), |kind| Move::Crash(node, kind));
        self.round.make(next).map(|()| crash.is_some())
    }

    fn is_held(&self, node: usize) -> bool {
        self.round.player.trace().held_call(node).is_some()
    }

    /// Whether a held node still takes part in a heartbeat.
    fn goes_on(&mut self, node: usize) -> Played<bool> {
        if let Some(leader) = self.leader() {
            self.round
                .update_all(leader, &self.majority(&[leader, node])[1..])?;
        }
        let trace = self.round.player.trace();
        let has_gone_on = trace.open_hold(node).is_some_and(|hold| trace.has_gone_on(hold));
        // It may be waiting for its save only in this exchange.
        Ok(has_gone_on || self.round.chance(0.15))
    }

    /// A rare save is probably a snapshot, which another snapshot can overtake.
    fn give_input(&mut self, node: usize, is_rare: bool) -> Played {
        for _ in 0..self.round.rng.random_range(1..=2) {
            if is_rare && self.round.chance(0.5) {
                return self.perform(Activity::CatchUp, node);
            }
            let activity = *Activity::ALL
                .choose(self.round.rng)
                .expect("there are activities");
            self.perform(activity, node)?;
        }
        Ok(())
    }

    /// The nodes that have heard least elect a leader with the node's vote. Then the node follows, and then it leads.
    fn examine(&mut self, node: usize, elects_laggard: bool) -> Played {
        if elects_laggard {
            let mut nodes = others(&self.order(&Vec::from_iter(self.leader())), node);
            nodes.reverse();
            nodes.insert(self.round.majority() - 1, node);
            self.round.audit_successor(nodes, READS)?;
        }
        let leader = self.leader();
        if !self.commit_with(node)?
            && let Some(leader) = leader
        {
            // The next election could cure the stall.
            self.round.check_group(&self.majority(&[leader, node]))?;
        }
        match self.leader() {
            Some(leader) if leader != node && self.round.chance(0.6) => {
                self.round.update_all(leader, &[node])?;
                let nodes = [others(&self.order(&[node]), leader), vec![leader]].concat();
                self.round.audit_successor(nodes, READS)
            }
            _ => Ok(()),
        }
    }

    /// Chooses a node for an occasion, and lets it help with a write. `None` without a leader that serves.
    fn prepare(&mut self, occasion: Occasion, needs_laggard: bool) -> Played<Option<usize>> {
        for _ in 0..2 {
            let mut nodes = self.round.shuffled_nodes();
            if let Some(leader) = self.leader() {
                let crashable = &self.round.options.crashable;
                nodes.sort_by_key(|node| ((*node == leader) != occasion.leads, !crashable.contains(node)));
                // A candidate that lags would get no vote.
                if occasion.activity == Activity::Vote && !needs_laggard && self.round.chance(0.6) {
                    self.round.update_all(leader, &others(&nodes, leader))?;
                    return Ok(Some(nodes[0]));
                } else if self.commit_with(nodes[0])? {
                    return Ok(Some(nodes[0]));
                }
            }
            self.round.elect_any(self.order(&[]))?;
        }
        Ok(None)
    }

    /// Whether the leader completes a write with a bare majority that includes a node.
    fn commit_with(&mut self, node: usize) -> Played<bool> {
        let Some(leader) = self.leader() else {
            return Ok(false);
        };
        self.round
            .commit_with(leader, &self.majority(&[leader, node])[1..])?;
        Ok(self.round.player.trace().calls.last().is_some_and(Call::is_ok))
    }

    /// The winner of the last election, or else the node that has passed the last liveness check.
    fn leader(&self) -> Option<usize> {
        let calls = self.round.player.trace().calls.iter().rev();
        let server = calls.filter(|call| call.is_ok()).map(|call| call.node).take(1);
        let mut candidates = self.round.leader().into_iter().chain(server);
        candidates.find(|&node| self.round.is_leading(node))
    }

    /// All nodes: the `first`, and then the nodes that have heard something most recently.
    fn order(&self, first: &[usize]) -> Vec<usize> {
        let mut nodes = Vec::from_iter(0..self.round.profile.nodes);
        nodes.sort_by_key(|&node| {
            let position = first.iter().position(|&it| it == node);
            (
                position.unwrap_or(first.len()),
                Reverse(self.round.last_news(node)),
            )
        });
        nodes
    }

    fn majority(&self, first: &[usize]) -> Vec<usize> {
        self.order(first)[..self.round.majority()].to_vec()
    }
}

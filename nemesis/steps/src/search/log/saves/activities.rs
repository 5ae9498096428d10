//! The activities that make a node of a replicated log save. They also serve as the input during a held save.

use rand::RngExt;

use super::Tour;
use crate::search::Played;
use crate::search::log::execute::{Move, Until};
use crate::search::log::round::others;
use crate::stepper::Options;
use crate::trace::SavePlace;

/// The writes of successive fills. The first three pass small thresholds for snapshots, and all pass a threshold of 100.
const FILLS: [usize; 6] = [5, 5, 10, 20, 35, 40];
const SHORT_FILLS: usize = 3;
/// The most writes that a follower may miss without needing a snapshot, if the threshold is small.
const TRAILING_WRITES: usize = 10;
/// The time for a save that waits for a timer. It is shorter than usual election timeouts.
const BACKGROUND_MS: u64 = 40;

/// An activity of a node. The search explores the activities in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Activity {
    Write,
    /// Another node campaigns.
    Vote,
    /// Writes until the node compacts its log.
    Fill,
    /// A follower misses a compaction, and gets a snapshot.
    CatchUp,
    /// A new leader replaces entries that the node has.
    Overwrite,
    Campaign,
    /// The requests of the operator that name no other node.
    Request,
}

impl Activity {
    pub(super) const ALL: [Activity; 7] = {
        use Activity::*;
        [Write, Vote, Fill, CatchUp, Overwrite, Campaign, Request]
    };
}

/// An activity, and whether the node leads at its beginning.
#[derive(Debug, Clone, Copy)]
pub(super) struct Occasion {
    pub(super) activity: Activity,
    pub(super) leads: bool,
}

impl Occasion {
    fn number(activity: Activity, leads: bool) -> usize {
        2 * activity as usize + usize::from(leads)
    }

    pub(super) fn from_number(number: usize) -> Occasion {
        Occasion {
            activity: Activity::ALL[number / 2],
            leads: number % 2 == 1,
        }
    }

    /// Each activity once. The saves of the leader show beside the saves of a follower.
    pub(super) fn to_explore(options: &Options) -> Vec<usize> {
        let possible = Activity::ALL
            .into_iter()
            .filter(|&it| it != Activity::Request || can_ask(options));
        Vec::from_iter(possible.map(|it| Occasion::number(it, it == Activity::Overwrite)))
    }
}

fn can_ask(options: &Options) -> bool {
    options.requests.iter().any(|it| !it.names_member)
}

impl Tour<'_, '_> {
    /// Plays an activity around a node, and learns its places.
    pub(super) fn perform(&mut self, activity: Activity, node: usize) -> Played {
        let Some(leader) = self.leader() else {
            return self.round.elect_any(self.order(&[node])).map(drop);
        };
        let (known, was_held) = (self.save_count(), self.is_held(node));
        let group = self.majority(&[leader, node]);
        match activity {
            Activity::Write => drop(self.round.commit_with(leader, &group[1..])?),
            Activity::Vote => self.vote(leader, node)?,
            Activity::Fill => drop(self.fill(&group, node)?),
            Activity::CatchUp => self.catch_up(leader, node)?,
            Activity::Overwrite => self.overwrite(leader, node)?,
            Activity::Campaign if node == leader => self.round.update_all(leader, &group[1..])?,
            Activity::Campaign => {
                let nodes = [others(&self.order(&[node]), leader), vec![leader]].concat();
                self.round.elect(&nodes)?;
            }
            Activity::Request => self.round.maintain(node)?,
        }
        if !self.is_held(node) && matches!(activity, Activity::Write | Activity::Request) {
            self.let_save(&group, node)?;
        }
        // A held node saves in other ways than usual.
        if !was_held && let Some(saves) = self.round.player.stepper().saves() {
            let shows_leader = matches!(activity, Activity::Write | Activity::Fill);
            self.places.observe(saves, known, |save| {
                let leads = save.node == leader;
                (save.node == node || leads && shows_leader).then(|| Occasion::number(activity, leads))
            });
        }
        Ok(())
    }

    /// The saves of the round so far.
    fn save_count(&self) -> usize {
        self.round.player.stepper().saves().map_or(0, |it| it.steps.len())
    }

    /// The places that a node has passed, from the save with the index `first` on.
    fn places_since(&mut self, first: usize, node: usize) -> Vec<SavePlace> {
        let saves = self.round.player.stepper().saves();
        let sightings = saves.map_or_else(Vec::new, |saves| self.places.sightings(saves, first));
        let own = sightings
            .into_iter()
            .filter(|(save, sighting)| save.node == node && !sighting.is_potential);
        own.map(|(_, sighting)| sighting.place).collect()
    }

    /// A group hears of its commits, and the timers of one of its nodes run for a moment.
    fn let_save(&mut self, group: &[usize], node: usize) -> Played {
        self.round.update_all(group[0], &group[1..])?;
        self.round.make(Move::Wait(node, BACKGROUND_MS))
    }

    fn vote(&mut self, leader: usize, node: usize) -> Played {
        let mut nodes = others(&self.order(&[]), node);
        nodes.sort_by_key(|&it| it == leader);
        nodes.insert((self.round.majority() - 1).min(nodes.len()), node);
        self.round.elect(&nodes).map(drop)
    }

    /// Writes until a node is held, or else saves in a way that few writes cause. Returns the number of writes.
    fn fill(&mut self, group: &[usize], node: usize) -> Played<usize> {
        let (known, mut written) = (self.save_count(), 0);
        let hold = self.round.player.trace().open_hold(node);
        let is_awaited = hold.is_some() && !self.is_held(node);
        let may_compact = self.round.profile.has_sent_snapshot
            || self.places.await_compaction()
            || is_awaited && hold.is_some_and(|it| it.place.after.is_some());
        let fills = if may_compact {
            &FILLS[..]
        } else {
            &FILLS[..SHORT_FILLS]
        };
        for &count in fills {
            if !self.round.fill(group, count)? || is_awaited && self.is_held(node) {
                break;
            }
            written += count;
            self.let_save(group, node)?;
            let seen = self.places_since(known, node);
            let is_rare = |place: &SavePlace| 3 * seen.iter().filter(|it| *it == place).count() < written;
            let has_compacted = seen.iter().any(is_rare);
            // The awaited place may need another compaction.
            if is_awaited && self.is_held(node) || has_compacted && (!is_awaited || written > TRAILING_WRITES)
            {
                break;
            }
        }
        if written > TRAILING_WRITES {
            // Delivering the backlog would take the rest of the round.
            self.round
                .lose_backlog(group[0], &self.order(group)[group.len()..])?;
        }
        Ok(written)
    }

    /// If the node leads, another node catches up. The exchange often stops right after the snapshot.
    fn catch_up(&mut self, leader: usize, node: usize) -> Played {
        let mut nodes = self.order(&[leader]);
        nodes.sort_by_key(|&it| it == node && it != leader);
        let (group, follower) = (&nodes[..self.round.majority()], nodes[nodes.len() - 1]);
        if can_ask(self.round.options) && self.round.chance(0.5) {
            self.round.fill(group, TRAILING_WRITES)?;
            self.round.maintain(leader)?;
            self.let_save(group, leader)?;
        } else if self.fill(group, leader)? <= TRAILING_WRITES {
            self.fill(group, leader)?;
        }
        self.round.lose_backlog(leader, &[follower])?;
        if self.is_held(node) && self.round.chance(0.5) {
            self.round.approach_snapshot(leader, follower)?;
            let steps = self.round.rng.random_range(1..=3);
            return self.round.talk(leader, &[follower], Until::Steps(steps));
        }
        self.round.update_all(leader, &[follower])?;
        self.round.update_all(leader, &[follower])
    }

    fn overwrite(&mut self, leader: usize, node: usize) -> Played {
        self.round.write_some(leader, &[1, 2])?;
        if node != leader {
            self.round.make(Move::Withhold { leader, peer: node })?;
        }
        self.round
            .lose_backlog(leader, &others(&self.order(&[]), leader))?;
        let mut nodes = self.order(&[]);
        nodes.sort_by_key(|&it| (it == node, it == leader));
        if let Some((successor, peers)) = self.round.elect_any(nodes)? {
            self.round
                .commit_with(successor, &peers[..self.round.majority() - 1])?;
            self.round.update_all(successor, &others(&[node], successor))?;
        }
        Ok(())
    }
}

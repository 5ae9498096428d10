//! The state of the search during one round, the order of its parts, and the elections that they share.

use std::panic::Location;

use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use rand_chacha::ChaCha8Rng;

use super::agenda::{Plan, Theme};
use super::ledger::Ledger;
use super::moves::{Election, Method, Move, Sign, Talk, Until};
use super::player::{Player, Standing};
use super::profile::Profile;
use crate::search::majorities::Majorities;
use crate::search::{End, Played};
use crate::stepper::Options;
use crate::trace::{Call, Crash};

/// The number of elections in a round that only watches them.
const SURVEY_ELECTIONS: usize = 4;
/// The most crashes in a round. A restart takes as long as dozens of other steps.
const CRASHES_MAX: usize = 4;

pub(super) struct Round<'a> {
    pub(super) player: Player<'a>,
    pub(super) ledger: Ledger<'a>,
    pub(super) options: &'a Options,
    pub(super) profile: &'a mut Profile,
    pub(super) majorities: &'a mut Majorities,
    /// Whether the situation of the round's plan has happened.
    pub(super) is_reached: bool,
    /// Whether the plan aims at stalls, so that progress checks follow it at once.
    pub(super) needs_checks: bool,
    pub(super) rng: &'a mut ChaCha8Rng,
    pub(super) faults: Faults,
    /// The step before which all acknowledged writes have been read again.
    pub(super) audited: usize,
    /// The name of the plan. Empty in a survey.
    plan: &'static str,
    crashes: usize,
}

/// The faults of a round. Few faults at a time give short stories, and leave room for each fault to matter.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Faults {
    pub(super) late_messages: bool,
    pub(super) crashes: bool,
    pub(super) duplicates: bool,
    /// Whether connections with a backlog are reset, which costs fewer steps than delivering the backlog.
    pub(super) resets: bool,
    /// Whether some reigns have so many writes that the nodes may take snapshots.
    pub(super) long_logs: bool,
    /// Whether the operator may act before any move.
    pub(super) operator: bool,
    /// Whether some responses are lost, and clients retry at later leaders.
    pub(super) retries: bool,
}

impl<'a> Round<'a> {
    pub(super) fn new(
        player: Player<'a>,
        options: &'a Options,
        profile: &'a mut Profile,
        majorities: &'a mut Majorities,
        rng: &'a mut ChaCha8Rng,
    ) -> Round<'a> {
        Round {
            ledger: Ledger::new(options.store.as_ref().expect("a log has a store")),
            faults: Faults::default(),
            audited: 0,
            crashes: 0,
            plan: "",
            is_reached: false,
            needs_checks: false,
            majorities,
            player,
            options,
            profile,
            rng,
        }
    }

    pub(super) fn play(&mut self, theme: Theme) -> Played {
        let played = match theme {
            Theme::Plan(plan) => self.play_plan(plan),
            Theme::Survey {
                checks_progress: true,
            } => self.survey(),
            Theme::Survey {
                checks_progress: false,
            } => return self.survey(),
            Theme::Service { writes } => return self.check_majorities(writes),
            Theme::SignTrial(sign) => return self.try_sign(sign),
        };
        match played {
            // Nodes that are stuck may use up the steps of the round.
            Err(End::Over) if !self.player.trace().has_finding() => self.player.steps_max *= 2,
            played => played?,
        }
        self.faults.operator = false;
        if self.needs_checks || self.majorities.are_due() {
            self.check_majorities(1)
        } else {
            Ok(())
        }
    }

    fn play_plan(&mut self, plan: &Plan) -> Played {
        self.plan = plan.name;
        self.faults = Faults {
            late_messages: self.chance(0.5),
            crashes: self.options.may_crash() && self.chance(0.5),
            duplicates: self.options.may_duplicate && self.chance(0.25),
            resets: self.options.may_reset && self.chance(self.profile.reset_share()),
            long_logs: self.chance(0.3),
            operator: !(self.options.requests.is_empty() && self.options.removable.is_empty())
                && self.chance(0.3),
            retries: self.options.may_retry && self.chance(0.5),
        };
        (plan.play)(self)?;
        if self.needs_checks {
            return Ok(());
        }
        let reigns = usize::from(self.chance(0.15));
        self.play_reigns(reigns)
    }

    /// Hands the lead from node to node while all nodes are up to date, to learn how the system elects.
    fn survey(&mut self) -> Played {
        for _ in 0..SURVEY_ELECTIONS {
            let mut nodes = self.shuffled_nodes();
            nodes.sort_by_cached_key(|&node| Some(node) == self.ledger.leader());
            let group = &nodes[..self.majority()];
            let had_leader = self.ledger.leader().is_some();
            let (methods, start) = (
                Profile::all_methods(self.player.pace.loyalty_ms()),
                self.player.now(),
            );
            let Some(victory) = self
                .player
                .play(Move::Elect(self.election(group, methods, None)))?
            else {
                break;
            };
            self.profile.record(victory, had_leader);

            self.ledger.reigns.push((start, victory.leader));
            let peers = others(&nodes, victory.leader);
            self.audit(victory.leader, &others(group, victory.leader), 3)?;
            if self.profile.is_known() {
                break;
            }
            self.update_all(victory.leader, &peers)?;
        }
        Ok(())
    }

    /// Finds out whether a sign shows the victory in the first election, which nothing disturbs.
    fn try_sign(&mut self, sign: Sign) -> Played {
        let mut group = self.shuffled_nodes();
        group.truncate(self.majority());
        let leader = self.hold(Election::new(group.clone(), vec![Method::Timeout], sign.clone()))?;
        if let Some(leader) = leader {
            self.write(leader)?;
            self.talk(leader, &group[1..], Until::Responses)?;
        }
        let has_served = self.player.trace().calls.iter().any(Call::is_ok);
        self.profile.record_sign_trial(has_served.then_some(sign));
        Ok(())
    }

    /// Draws a choice. A plan gets only a few turns, so each place in the code makes up for its earlier draws: after
    /// one variant of a situation, the other variant becomes more likely.
    #[track_caller]
    pub(super) fn chance(&mut self, probability: f64) -> bool {
        let owed = self
            .profile
            .owed
            .entry((self.plan, Location::caller()))
            .or_default();
        let is_drawn = self.rng.random_bool((probability + *owed).clamp(0.0, 1.0));
        *owed += probability - f64::from(is_drawn);
        is_drawn
    }

    /// The size of a bare majority.
    pub(super) fn majority(&self) -> usize {
        self.player.trace().nodes.len() / 2 + 1
    }

    pub(super) fn shuffled_nodes(&mut self) -> Vec<usize> {
        let mut nodes: Vec<usize> = (0..self.player.trace().nodes.len()).collect();
        nodes.shuffle(self.rng);
        if self.player.now() == 0 && self.chance(0.8) {
            // The first majority shows whether the cluster forms without the other nodes.
            nodes.sort_by_cached_key(|&node| !self.majorities.is_dispensable(node));
        }
        nodes
    }

    pub(super) fn make(&mut self, next: Move) -> Played {
        self.interfere()?;
        self.player.play(next).map(drop)
    }

    pub(super) fn new_talk(&self, leader: usize, peers: &[usize], until: Until) -> Talk {
        Talk {
            is_open: self.profile.is_open() || !self.profile.is_known() && until == Until::Responses,
            ..Talk::new(leader, peers, until)
        }
    }

    pub(super) fn talk(&mut self, leader: usize, peers: &[usize], until: Until) -> Played {
        self.make(Move::Talk(self.new_talk(leader, peers, until)))
    }

    /// Lets all nodes get the leader's entries, and hear that they are committed.
    pub(super) fn update_all(&mut self, leader: usize, peers: &[usize]) -> Played {
        self.talk(leader, peers, Until::Silence)?;
        self.make(Move::Heartbeat(leader))?;
        self.make(Move::Talk(Talk {
            is_open: true,
            ..Talk::new(leader, peers, Until::Silence)
        }))
    }

    /// An election that ends after this many broadcasts, or else with a write.
    pub(super) fn election(
        &self,
        group: &[usize],
        methods: Vec<Method>,
        broadcasts: Option<usize>,
    ) -> Election {
        let probe = || Sign::Completes(self.ledger.new_write(self.player.trace()));
        Election {
            servers: Vec::from_iter(
                group
                    .iter()
                    .copied()
                    .filter(|node| self.options.proposers.contains(node)),
            ),
            ..Election::new(
                group.to_vec(),
                methods,
                broadcasts.map_or_else(probe, |count| self.profile.sign(count)),
            )
        }
    }

    /// Tries to elect the first of `nodes`, with the votes of the next. Returns the winner, who in some systems is
    /// another member of that majority.
    pub(super) fn elect(&mut self, nodes: &[usize]) -> Played<Option<usize>> {
        let (group, outsiders) = nodes.split_at(self.majority());
        self.elect_within(group, outsiders)
    }

    /// Tries to elect the first of a group of any size.
    pub(super) fn elect_within(&mut self, group: &[usize], outsiders: &[usize]) -> Played<Option<usize>> {
        if self.faults.resets && self.chance(0.9) {
            self.make(Move::Disconnect(group.to_vec()))?;
        }
        if self.faults.duplicates {
            let duplicates = self.chance(0.6);
            self.make(Move::Duplicates(duplicates))?;
        }
        let (methods, is_late) = (
            self.profile.methods(&self.player.pace, self.rng),
            self.faults.late_messages,
        );
        let election = Election {
            has_old_votes: is_late && self.chance(0.5),
            bystander: outsiders
                .choose(self.rng)
                .copied()
                .filter(|_| is_late && self.chance(0.2)),
            ..self.election(group, methods, self.profile.broadcasts())
        };
        match self.hold(election)? {
            None if self.ledger.reigns.is_empty() => self.repeat_first_election(group),
            leader => Ok(leader),
        }
    }

    /// No log lags in the first election of a round. If that election fails, then either the candidate has led since the
    /// start of the nodes, or elections fail by chance, for example because the voters time out too.
    fn repeat_first_election(&mut self, group: &[usize]) -> Played<Option<usize>> {
        if let Some(leader) = self.hold(self.election(group, vec![Method::Held], None))? {
            return Ok(Some(leader));
        }
        self.profile.has_unreliable_elections = true;
        let methods = self.profile.methods(&self.player.pace, self.rng);
        self.hold(self.election(group, methods, self.profile.broadcasts()))
    }

    /// Holds an election, and returns the winner.
    pub(super) fn hold(&mut self, election: Election) -> Played<Option<usize>> {
        let start = self.player.now();
        let leader = self
            .player
            .play(Move::Elect(election))?
            .map(|victory| victory.leader);
        self.ledger.reigns.extend(leader.map(|leader| (start, leader)));
        Ok(leader)
    }

    pub(super) fn is_leading(&self, node: usize) -> bool {
        self.player.standings[node] == Standing::Leading
    }

    pub(super) fn crash(&mut self, node: usize) -> Played {
        if self.take_crash(node) {
            let kind = if self.options.may_cut_power {
                Crash::PowerFailure
            } else {
                Crash::Kill
            };
            self.make(Move::Crash(node, kind))?;
        }
        Ok(())
    }

    /// Uses up a crash, and returns whether the node may have it.
    pub(super) fn take_crash(&mut self, node: usize) -> bool {
        let is_allowed =
            self.options.may_crash() && self.crashes < CRASHES_MAX && self.options.crashable.contains(&node);
        self.crashes += usize::from(is_allowed);
        is_allowed
    }
}

/// The nodes except one, in their order.
pub(super) fn others(nodes: &[usize], node: usize) -> Vec<usize> {
    nodes.iter().copied().filter(|&other| other != node).collect()
}

//! The search for a lost write or a stale read in a replicated log, such as Raft or Multi-Paxos.
//!
//! A round is a series of short *reigns*: a bare majority elects a leader, which gets a few calls, and whose messages
//! reach only some nodes. The search reads no message. It sees who sends to whom, and how calls end.
//!
//! - A `round` plays a plan of the `agenda`: random `reigns`, `disorder`, or one of the `situations` that these seldom
//!   reach. It ends with the progress checks of `service`.
//! - Further plans are about `snapshots`, and, if the descriptor allows them, about the requests of an `operator`, the
//!   `membership` and `retries`. Most plans divide the nodes into two `sides`.
//! - `duties` are the work of one leader, and the `ledger` chooses the keys to write and to read.
//! - The `player` carries out the `moves`, with the help of `delivery` and `election`. It draws nothing, so `simplify`
//!   can play a round again with fewer moves.
//! - The `profile` learns how this system elects a leader, and `pace` how long it takes. `polling` and `blocking` cope
//!   with nodes that react late, or that wait for every peer.

mod agenda;
mod blocking;
mod delivery;
mod disorder;
mod duties;
mod election;
mod ledger;
mod membership;
mod moves;
mod operator;
mod pace;
mod player;
mod polling;
mod profile;
mod reigns;
mod retries;
mod round;
mod service;
mod sides;
mod simplify;
mod situations;
mod snapshots;

use rand_chacha::ChaCha8Rng;

use super::majorities::Majorities;
use super::{End, LogReport, Played, SearchReport};
use crate::stepper::{Options, Stepper, Stopped, Store};
use crate::trace::Trace;
use agenda::{Agenda, Theme};
use ledger::Ledger;
use moves::{Election, Method, Move, Sign, Talk, Until};
use pace::Pace;
use player::Player;
use profile::Profile;
use round::Round;

/// The most times that a conclusion lets all nodes time out, until one serves a write.
const CONCLUSION_ATTEMPTS: usize = 12;

#[derive(Debug, Default)]
pub(super) struct LogSearch {
    profile: Profile,
    pace: Pace,
    report: LogReport,
    agenda: Agenda,
    /// The moves of the last round with a finding.
    moves: Vec<simplify::PlayedMove>,
}

impl LogSearch {
    pub(super) fn play_round(
        &mut self,
        stepper: &mut impl Stepper,
        options: &Options,
        majorities: &mut Majorities,
        rng: &mut ChaCha8Rng,
    ) -> Result<(), Stopped> {
        self.profile.nodes = stepper.trace().nodes.len();
        self.pace.is_known = self.profile.is_known();
        let theme = self.agenda.next(options, &self.profile);
        let mut round = Round::new(
            Player::new(stepper, self.pace.clone()),
            options,
            &mut self.profile,
            majorities,
            rng,
        );
        let played = round.play(theme.clone());
        if let Theme::Plan(plan) = theme
            && (round.is_reached || !matches!(played, Err(End::Stopped)))
        {
            self.agenda.record(plan, round.is_reached);
        }
        self.pace = round.player.pace.clone();
        round.ledger.count(round.player.trace(), &mut self.report);
        if round.player.trace().has_finding() {
            self.moves = round.player.into_moves();
        }
        stop_only(played)
    }

    pub(super) fn simplify(
        &self,
        trace: Trace,
        stepper: &mut impl Stepper,
        report: impl Fn(&Trace),
    ) -> Trace {
        simplify::simplify(self.moves.clone(), trace, &self.pace, stepper, report)
    }

    pub(super) fn fill(&self, report: &mut SearchReport, options: &Options) {
        report.log = Some(LogReport {
            election_timeout_ms: self.pace.longest_timeout_ms().unwrap_or(0),
            response_time_ms: self.pace.response_ms(),
            ..self.report
        });
        self.agenda.fill(report, options, &self.profile);
    }
}

/// Connects all nodes, finds the leader with a write to a new key, and reads every key there.
pub(super) fn conclude(stepper: &mut impl Stepper, options: &Options, store: &Store) -> Result<(), Stopped> {
    let ledger = Ledger::new(store);
    let mut player = Player::new(stepper, Pace::default());
    let group: Vec<usize> = (0..player.trace().nodes.len()).collect();
    let mut play = || -> Played {
        let election = Election {
            servers: options.proposers.clone(),
            ..Election::new(
                group.clone(),
                vec![Method::Open; CONCLUSION_ATTEMPTS],
                Sign::Completes(ledger.new_write(player.trace())),
            )
        };
        player.deliver_within(&group)?;
        let Some(victory) = player.play(Move::Elect(election))? else {
            return Ok(());
        };
        let leader = victory.leader;
        let reader = options.readers.iter().min_by_key(|&&node| node != leader);
        let node = reader.copied().unwrap_or(leader);
        for key in ledger::keys(player.trace()) {
            player.play(Move::Call(node, ledger.read(key)))?;
            let peers = Vec::from_iter(group.iter().copied().filter(|&peer| peer != node));
            player.play(Move::Talk(Talk {
                is_open: true,
                ..Talk::new(node, &peers, Until::Responses)
            }))?;
        }
        Ok(())
    };
    stop_only(play())
}

fn stop_only(played: Played) -> Result<(), Stopped> {
    match played {
        Err(End::Stopped) => Err(Stopped),
        Ok(()) | Err(End::Over) => Ok(()),
    }
}

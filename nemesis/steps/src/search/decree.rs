//! The search for a disagreement in single-decree Paxos.
//!
//! Random steps rarely reveal a bug of a quorum protocol, and a run may have time for only thirty rounds. So the
//! search aims. It sees who sends to whom, in which step, and which messages look alike.
//!
//! - `recognise` finds the phases, the acceptors and the quorum by experiment.
//! - `plans` are fixed situations that depend on one rule of Paxos, and a `contest` draws new such situations.
//! - `execute` carries out their moves with any style of proposer, and says whether each move happened.
//! - `unstructured` rounds need no recognition, and `leases` disturbs the renewal of a lease.
//! - The `agenda` chooses among these. Between them, the rounds of `service` check progress.

mod agenda;
mod conclusion;
mod contest;
mod execute;
mod leases;
mod plans;
mod recognise;
mod round;
mod service;
mod unstructured;

pub(super) use conclusion::conclude;

use rand_chacha::ChaCha8Rng;

use super::majorities::Majorities;
use super::{End, SearchReport};
use crate::stepper::{Options, Stepper, Stopped};
use agenda::{Agenda, Theme};
use recognise::{Profile, Recognition};
use round::Round;

/// The first round that checks progress follows the survey and the experiment. Further such rounds begin when the plans
/// have had their first turn.
const FIRST_CHECK: usize = 3;
const SECOND_CHECK: usize = 20;
const ROUNDS_PER_CHECK: usize = 5;

#[derive(Debug, Default)]
pub(super) struct DecreeSearch {
    profile: Profile,
    recognition: Recognition,
    agenda: Agenda,
    rounds: usize,
}

impl DecreeSearch {
    pub(super) fn play_round(
        &mut self,
        stepper: &mut impl Stepper,
        options: &Options,
        majorities: &mut Majorities,
        rng: &mut ChaCha8Rng,
    ) -> Result<(), Stopped> {
        self.rounds += 1;
        if let Some(quorums) = &options.quorums
            && (self.rounds == FIRST_CHECK
                || self.rounds >= SECOND_CHECK && self.rounds.is_multiple_of(ROUNDS_PER_CHECK))
            && majorities.are_due()
        {
            let may_go_on = self.check_progress(stepper, (options, quorums), majorities, rng)?;
            return if may_go_on {
                conclude(stepper, options)
            } else {
                Ok(())
            };
        }
        let theme = self.agenda.next(options, &self.profile, &self.recognition);
        let mut round = Round::new(stepper, options, &mut self.profile, rng);
        let played = match theme {
            Theme::Survey => self.recognition.survey(&mut round),
            Theme::Experiment => self.recognition.experiment(&mut round),
            Theme::Plan(plan) => round.play_plan(plan),
            Theme::Contest => round.play_contest(),
            Theme::Series => round.play_series(),
            Theme::Leases(turn) => round.play_leases(turn),
            Theme::Unstructured => round.play_unstructured(),
        };
        let (ended, is_reached) = (played.and_then(|()| round.reveal()), round.is_reached);
        if matches!(ended, Err(End::Stopped)) {
            return Err(Stopped);
        }
        self.agenda
            .record(theme, is_reached || stepper.trace().has_finding());
        conclude(stepper, options)
    }

    /// Whether the search has recognised the protocol, or has failed to at least once.
    pub(super) fn has_examined_protocol(&self) -> bool {
        self.recognition.is_settled()
    }

    pub(super) fn fill(&self, report: &mut SearchReport, options: &Options) {
        report.protocol = self.recognition.protocol(&self.profile);
        self.agenda.fill(report, options, &self.profile);
    }
}

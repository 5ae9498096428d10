//! A contest without duels: one ballot after another gets the votes of a minority, and the last chooses a value.
//!
//! The series is drawn so that a voter of the last ballot has voted before, and another acceptor holds a later vote than
//! that for another value. The choice then lasts only if the voter has replaced its whole vote each time.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::ledger::Ledger;
use crate::search::Played;
use crate::search::decree::execute::Move::{Accept, Crash, Exchange, Lose, Prepare};
use crate::search::decree::recognise::ACCEPT;
use crate::search::decree::round::Round;

const BALLOTS_MAX: usize = 5;
const DRAWS_MAX: usize = 400;

struct Ballot {
    proposer: usize,
    quorum: Vec<usize>,
    voters: Vec<usize>,
}

impl Round<'_> {
    pub(crate) fn play_series(&mut self) -> Played {
        let ballots = self.rng.random_range(3..=BALLOTS_MAX);
        let Some((series, pivot)) = (0..DRAWS_MAX).find_map(|_| self.draw_series(ballots)) else {
            return self.play_contest();
        };
        for (
            number,
            Ballot {
                proposer,
                quorum,
                voters,
            },
        ) in series.into_iter().enumerate()
        {
            if number == ballots && self.rng.random_bool(0.4) {
                self.attempt(&Crash(vec![pivot]))?;
            }
            self.abandon_attempt(proposer)?;
            self.is_reached |= self.attempt(&Prepare(proposer, quorum))? && number == ballots;
            if number + 1 < ballots {
                self.attempt(&Exchange(proposer, ACCEPT, voters))?;
                // On TCP, the other requests would arrive before the next ballot.
                self.attempt(&Lose(proposer, self.profile.acceptors.clone()))?;
            } else {
                self.attempt(&Accept(proposer, voters))?;
            }
        }
        Ok(())
    }

    /// The ballots up to the choice, then a ballot that meets only one of its voters, and that voter.
    fn draw_series(&mut self, ballots: usize) -> Option<(Vec<Ballot>, usize)> {
        let (mut ledger, mut series, mut votes) =
            (Ledger::new(self.trace().nodes.len()), Vec::new(), Vec::new());
        for number in 1..=ballots {
            let proposer = *self.options.proposers.choose(self.rng)?;
            let (quorum, mut voters) = (
                self.quorum_for(proposer, |_| false),
                self.quorum_for(proposer, |_| false),
            );
            if number < ballots {
                voters.truncate(self.profile.majority() - 1);
            }
            votes.push(ledger.prepare(proposer, &quorum));
            ledger.ask(votes[number - 1], &voters);
            series.push(Ballot {
                proposer,
                quorum,
                voters,
            });
        }
        let (last, chosen) = (series.last()?, *votes.last()?);
        let proposer = *self
            .options
            .proposers
            .choose(self.rng)
            .filter(|&&node| node != last.proposer)?;
        let quorum = self.quorum_for(proposer, |node| last.voters.contains(&node));
        let pivot = *quorum
            .iter()
            .find(|node| last.voters.contains(node))
            .filter(|&&node| node != last.proposer)?;
        let earlier =
            Vec::from_iter((0..ballots - 1).filter(|&number| series[number].voters.contains(&pivot)));
        let is_rival = |vote: &super::Vote| {
            vote.value != chosen.value && quorum.iter().any(|&node| ledger.has_cast(node, *vote))
        };
        let is_tight = earlier.len() >= ballots / 2 && votes[*earlier.last()?..].iter().any(is_rival);

        series.push(Ballot {
            proposer,
            voters: quorum.clone(),
            quorum,
        });
        is_tight.then_some((series, pivot))
    }
}

//! What the search has learned about the elections of a system.

use std::collections::HashMap;
use std::mem::discriminant;
use std::panic::Location;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::election::Victory;
use super::moves::Method;
use super::player::ELECTION_MS;
use super::polling::Polling;
use crate::trace::{Action, Trace};

/// The number of observations from which the search draws a conclusion.
const SAMPLES_MIN: usize = 3;

#[derive(Debug, Default)]
pub(super) struct Profile {
    /// The elections of surveys in which the voters had a leader.
    victories: Vec<Victory>,
    /// How long nodes took to time out after they had heard a leader.
    pub(super) timeouts_ms: Vec<u64>,
    pub(super) polling: Polling,
    /// For each plan and choice, how much less often the choice was drawn than its probability says.
    pub(super) owed: HashMap<(&'static str, &'static Location<'static>), f64>,
    /// How many calls at a follower were not refused, and how many were.
    calls_at_followers: [usize; 2],
    /// How many changes of leader failed after the reset of a connection, and how many succeeded.
    changes_after_resets: [usize; 2],
}

impl Profile {
    /// The attempts of a survey, from the cheapest method to the most general.
    pub(super) fn all_methods(&self) -> Vec<Method> {
        let simple = [Method::Timeout, Method::Timeout, Method::TwoTimeouts];
        let loyal = [Method::VotersFirst(self.loyalty_ms()); 2];
        [
            &simple[..],
            &loyal,
            &[Method::VotersFirst(ELECTION_MS); 2],
            &[Method::Open; 6],
        ]
        .concat()
    }

    /// Whether enough elections have been watched to aim the next.
    pub(super) fn is_known(&self) -> bool {
        self.victories.len() >= SAMPLES_MIN
    }

    fn median(&self, number: fn(&Victory) -> usize) -> Option<usize> {
        let mut numbers = Vec::from_iter(self.victories.iter().map(number));
        numbers.sort_unstable();
        numbers
            .get(numbers.len() / 2)
            .copied()
            .filter(|_| self.is_known())
    }

    /// The method that usually wins, and the number of attempts with it.
    fn usual_method(&self) -> Option<(Method, usize)> {
        let attempt = self.median(|victory| victory.attempt)?;
        let methods = self.all_methods();
        let method = methods[attempt];
        let attempts = methods[..=attempt]
            .iter()
            .filter(|&other| discriminant(other) == discriminant(&method));
        Some((method, attempts.count()))
    }

    /// How often a candidate broadcasts until it leads. `None` if only a write shows a victory.
    pub(super) fn broadcasts(&self) -> Option<usize> {
        self.median(|victory| victory.broadcasts)
            .filter(|&count| count > 0 && !self.is_open())
    }

    /// Whether an election needs the timers and messages of all members.
    pub(super) fn is_open(&self) -> bool {
        matches!(self.usual_method(), Some((Method::Open, _)))
    }

    /// Whether a voter refuses to vote until its own timers have told it that its leader is gone.
    pub(super) fn has_loyal_voters(&self) -> bool {
        matches!(
            self.usual_method(),
            Some((Method::VotersFirst(_) | Method::Open, _))
        )
    }

    pub(super) fn followers_refuse(&self) -> bool {
        let [accepted, refused] = self.calls_at_followers;
        refused >= SAMPLES_MIN + 4 * accepted
    }

    /// The share of the rounds that reset connections. Some programs reconnect only after their timers.
    pub(super) fn reset_share(&self) -> f64 {
        let [failures, successes] = self.changes_after_resets;
        if failures >= SAMPLES_MIN + successes / 2 {
            0.1
        } else {
            0.75
        }
    }

    /// The methods of the attempts of an election. A candidate with an old term needs one attempt to learn that.
    pub(super) fn methods(&self, rng: &mut ChaCha8Rng) -> Vec<Method> {
        match self.usual_method().unwrap_or((Method::Timeout, 1)) {
            (Method::Open, attempts) => vec![Method::Open; attempts + 2],
            (Method::VotersFirst(_), 2..) => vec![Method::VotersFirst(self.loyalty_ms()); 3],
            (Method::VotersFirst(_), _) if rng.random_bool(0.95) => {
                vec![Method::VotersFirst(self.loyalty_ms()), Method::Timeout]
            }
            (Method::Timeout, 1) => vec![Method::Timeout, Method::TwoTimeouts],
            _ => vec![Method::Timeout, Method::Timeout, Method::TwoTimeouts],
        }
    }

    /// A time after which a voter has given up its leader, but has seldom begun a campaign.
    pub(super) fn loyalty_ms(&self) -> u64 {
        let mut timeouts = self.timeouts_ms.clone();
        timeouts.retain(|&ms| ms < ELECTION_MS);
        // Election timeouts usually vary by a factor of two. Shorter waits have ended with other messages.
        let longest = timeouts.iter().copied().max().unwrap_or(0);
        timeouts.retain(|&ms| 5 * ms >= 2 * longest);
        timeouts.sort_unstable();
        timeouts
            .get(timeouts.len() / 5)
            .map_or(ELECTION_MS, |&ms| ms.max(1))
    }

    /// A long election timeout of this system.
    pub(super) fn election_ms(&self) -> u64 {
        let mut timeouts = Vec::from_iter(self.timeouts_ms.iter().copied().filter(|&ms| ms < ELECTION_MS));
        timeouts.sort_unstable();
        timeouts
            .get(timeouts.len() * 3 / 4)
            .copied()
            .unwrap_or(ELECTION_MS)
    }

    /// Learns from an election of a survey. Only the first election of a round is easier than others.
    pub(super) fn record(&mut self, victory: Victory, had_leader: bool) {
        self.victories.extend(had_leader.then_some(victory));
    }

    /// Notes whether a follower has refused a call, and returns that.
    pub(super) fn record_call_at_follower(&mut self, is_refused: bool) -> bool {
        self.calls_at_followers[usize::from(is_refused)] += 1;
        is_refused
    }

    /// Learns from the attempt to change the leader that began in the step `start`.
    pub(super) fn record_change(&mut self, trace: &Trace, start: usize, has_succeeded: bool) {
        if trace.steps[start..]
            .iter()
            .any(|step| matches!(step.action, Action::Drop { .. }))
        {
            self.changes_after_resets[usize::from(has_succeeded)] += 1;
        }
    }
}

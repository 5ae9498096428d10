//! The survey of nodes that propose unasked. No proposal is undisturbed there, so the messages of its rivals stay held.

use super::profile::Profile;
use super::survey::{SLEEP_MS_MAX, WATCH_MS};
use crate::content::Content;
use crate::search::Played;
use crate::search::decree::round::Round;
use crate::trace::{Action, Fate, Message};

/// The most attempts of the proposer. Heartbeats before its proposal use up attempts too.
const ATTEMPTS_MAX: usize = 20;

impl Round<'_> {
    /// With `wakes_rivals`, their overdue timers fire before each attempt, and so not in the midst of it. That does not
    /// suit nodes that are deaf while they propose.
    pub(super) fn survey_unasked(&mut self, proposer: usize, wakes_rivals: bool) -> Played {
        let mut rivals = self.options.proposers.clone();
        rivals.retain(|&node| wakes_rivals && node != proposer);
        self.propose(proposer)?;
        for attempt in 0..ATTEMPTS_MAX {
            *self.profile = Profile::default();
            // A failed attempt has ended with a timeout. One more gets the proposer ahead of its rivals.
            if attempt > 0 || self.first_message(proposer, self.last_step).is_none() {
                self.wait(proposer, SLEEP_MS_MAX)?;
            }
            let start = self.last_step;
            if self.first_message(proposer, start).is_none() {
                break;
            }
            self.fire_overdue_timers(&rivals)?;
            self.complete_proposal(proposer, start)?;
            if self.successes(proposer) > 0 {
                return self.learn_unasked(proposer, start);
            }
        }
        Ok(())
    }

    /// A node that knows the decision sends only heartbeats, unless it proposes for ever.
    fn learn_unasked(&mut self, proposer: usize, start: usize) -> Played {
        self.profile.own_value = self.seen_value();
        self.wait(proposer, WATCH_MS)?;
        self.profile.background = self.trace().sent_in(self.last_step).map(Content::of).collect();
        self.learn_requests(proposer, start);
        if self.profile.stages.candidates().is_empty() {
            self.profile.background.clear();
            self.learn_requests(proposer, start);
        }
        Ok(())
    }

    fn first_message(&self, node: usize, step: usize) -> Option<&Message> {
        self.trace()
            .sent_in(step)
            .find(|it| it.from == node && it.to != node)
    }

    /// Whether the timers of a node would start a proposal.
    pub(super) fn is_rival(&self, node: usize) -> bool {
        self.options.nodes_propose_unasked && self.options.proposers.contains(&node)
    }

    /// Whether the last step has sent the request of the step `start` again, with another ballot.
    pub(super) fn has_begun_again(&self, proposer: usize, start: usize) -> bool {
        let [first, last] =
            [start, self.last_step].map(|step| self.first_message(proposer, step).map(Content::of));
        self.is_rival(proposer)
            && first
                .zip(last)
                .is_some_and(|(first, last)| first != last && first.has_shape_of(&last))
    }

    /// Whether a message goes back to the proposer, in or after the step `start`. Without rivals, all messages count.
    pub(super) fn is_of_proposal(&self, index: usize, proposer: usize, start: usize) -> bool {
        let trace = self.trace();
        let mut root = &trace.messages[index];
        while let Action::Deliver { message } = trace.steps[root.sent].action {
            root = &trace.messages[message];
        }
        !self.is_rival(proposer) || root.from == proposer && root.sent >= start
    }

    /// Whether a message belongs to the proposal, or is ahead of such a message on its connection.
    pub(super) fn serves_proposal(&self, index: usize, proposer: usize, start: usize) -> bool {
        let messages = &self.trace().messages;
        (index..messages.len()).any(|later| {
            messages[later].fate == Fate::Held
                && self.is_of_proposal(later, proposer, start)
                && self.next_on_connection(later) == Some(index)
        })
    }
}

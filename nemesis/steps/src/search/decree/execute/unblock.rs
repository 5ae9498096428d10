//! Applies the remedies of the round to a proposer that is stuck, within the allowance of one move.

use super::remedy::Remedy;
use crate::search::Played;
use crate::search::decree::recognise::{Broadcast, POLL_MS_MAX, Role};
use crate::search::decree::round::{Round, TIMEOUT_MS};
use crate::trace::Action;

/// The most waits in a row that may end with nothing but a heartbeat.
const HEARTBEATS_MAX: usize = 25;

/// The number of waits after which a proposer seems to retransmit for a long time.
const RETRANSMISSIONS_MAX: usize = 3;

/// A reset ends one request, while a timeout can end a whole broadcast.
const RESETS_PER_WAIT: usize = 4;

/// What is left of the waits, resets and new proposals that one move may use.
pub(crate) struct Allowance {
    waits: usize,
    time_ms: u64,
    proposals: usize,
    /// A proposer without a back-off responds to each reset with another request.
    resets: usize,
    /// Whether the proposer sent nothing in the last wait.
    is_silent: bool,
    /// The broadcast of the last wait, and the number of waits in that broadcast.
    stay: (Option<Broadcast>, usize),
}

impl Allowance {
    pub(crate) fn new(waits: usize, proposals: usize) -> Allowance {
        Allowance {
            waits,
            time_ms: 4 * TIMEOUT_MS,
            proposals,
            resets: RESETS_PER_WAIT * waits,
            is_silent: false,
            stay: (None, 0),
        }
    }

    /// Whether many waits have brought nothing but retransmissions of the broadcast.
    pub(crate) fn is_stuck_in(&self, broadcast: Broadcast) -> bool {
        self.stay.0 == Some(broadcast) && self.stay.1 >= RETRANSMISSIONS_MAX
    }
}

impl Round<'_> {
    /// Helps a proposer that has got all it can get from `nodes`: with a reset of its other connections, a timer
    /// or a new proposal. Returns false if the allowance is used up.
    pub(crate) fn unblock(
        &mut self,
        proposer: usize,
        nodes: &[usize],
        allowance: &mut Allowance,
    ) -> Played<bool> {
        let is_silent = std::mem::take(&mut allowance.is_silent);
        if !self.has_pending_call(proposer)
            || is_silent && allowance.proposals > 0 && self.consider(Remedy::CallAgain)
        {
            let is_allowed = allowance.proposals > 0;
            allowance.proposals = allowance.proposals.saturating_sub(1);
            return Ok(is_allowed && self.propose(proposer)?);
        }
        // A reset would lose the late responses, although the proposer may only have to notice its quorum.
        if self.let_poll(proposer)? {
            return Ok(true);
        }
        let current = Role::Request(self.broadcast(proposer));
        if self.options.may_reset
            && allowance.resets > 0
            && let Some(request) = self.find_held(|_, message, role| {
                role == current && message.connection.is_some() && !nodes.contains(&message.to)
            })
            && self.consider(Remedy::ResetOthers)
        {
            allowance.resets -= 1;
            return self.lose(request).map(|()| true);
        }
        // A learner that knows a value would end the call, although the move aims at another attempt.
        let informs_learners = allowance.proposals == 0 || is_silent;
        if self.deliver_relays(proposer, informs_learners)? || self.wake(proposer, allowance)? {
            return Ok(true);
        }
        // The move would fail now, so another call can spoil nothing.
        let is_last_resort = is_silent && std::mem::take(&mut allowance.proposals) > 0;
        Ok(is_last_resort && self.call_again(proposer)?)
    }

    /// Lets a proposer that polls notice the message of the last step. Returns whether there was such a message.
    pub(super) fn let_poll(&mut self, proposer: usize) -> Played<bool> {
        let trace = self.trace();
        let arrival = trace
            .steps
            .get(self.last_step)
            .and_then(|_| trace.delivered(self.last_step));
        let has_news = self.profile.polls && arrival.is_some_and(|it| trace.messages[it].to == proposer);
        if has_news {
            self.wait(proposer, POLL_MS_MAX)?;
        }
        Ok(has_news)
    }

    /// Starts another proposal, and gives it time. Returns whether the proposer has begun a new attempt.
    pub(super) fn call_again(&mut self, proposer: usize) -> Played<bool> {
        let attempt = self.broadcast(proposer).attempt;
        if self.propose(proposer)?
            && self.has_pending_call(proposer)
            && self.broadcast(proposer).attempt == attempt
        {
            self.wake(proposer, &mut Allowance::new(1, 0))?;
        }
        Ok(self.broadcast(proposer).attempt > attempt)
    }

    /// Fires the proposer's timers until more than a heartbeat happens. Returns false if the allowance is used up.
    pub(super) fn wake(&mut self, proposer: usize, allowance: &mut Allowance) -> Played<bool> {
        if allowance.waits == 0 || allowance.time_ms == 0 {
            return Ok(false);
        }
        allowance.waits -= 1;
        let broadcast = Some(self.broadcast(proposer));
        allowance.stay = (
            broadcast,
            if allowance.stay.0 == broadcast {
                allowance.stay.1 + 1
            } else {
                1
            },
        );
        for _ in 0..HEARTBEATS_MAX {
            let known = self.traffic.roles.len();
            allowance.time_ms = allowance.time_ms.saturating_sub(self.wait(proposer, TIMEOUT_MS)?);
            let sent = &self.traffic.roles[known..];
            allowance.is_silent = sent.iter().all(|role| *role == Role::Background);
            if sent.is_empty()
                || sent.iter().any(|role| *role != Role::Background)
                || !self.has_pending_call(proposer)
            {
                break;
            }
        }
        Ok(true)
    }

    /// Delivers messages between third nodes, except to rival proposers. Returns whether any has arrived.
    pub(super) fn deliver_relays(&mut self, proposer: usize, informs_learners: bool) -> Played<bool> {
        let options = self.options;
        let is_rival =
            |node| node != proposer && options.proposers.contains(&node) && !options.learners.contains(&node);
        let is_relay = |to, role| role == Role::Relay && !is_rival(to);
        if self.find_held(|_, m, role| is_relay(m.to, role)).is_none()
            || !self.consider(Remedy::DeliverRelays)
        {
            return Ok(false);
        }
        if let Some(relay) = self.find_held(|index, m, role| {
            is_relay(m.to, role) && !options.learners.contains(&m.to) && self.trace().is_ready(index)
        }) {
            return self.deliver(relay).map(|()| true);
        }
        let own = options.learner_of(proposer);
        Ok(informs_learners
            && (self.relay_to(own.as_slice(), proposer)? || self.relay_to(&options.learners, proposer)?))
    }

    /// Delivers to `learners` all relays that a proposer has caused, so that the votes for another proposer cannot
    /// decide first. Returns false if there are none.
    fn relay_to(&mut self, learners: &[usize], proposer: usize) -> Played<bool> {
        let steps = self.trace().steps.len();
        while let Some(relay) = self.find_held(|message, sent, role| {
            role == Role::Relay
                && learners.contains(&sent.to)
                && self.trace().origin(&Action::Deliver { message }) == proposer
        }) {
            self.deliver(relay)?;
        }
        Ok(self.trace().steps.len() > steps)
    }
}

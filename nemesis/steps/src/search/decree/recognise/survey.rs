//! The survey: a round with one undisturbed proposal, which shows its stages and the habits of the nodes.

use std::collections::BTreeSet;

use super::profile::{POLL_MS_MAX, Profile};
use super::stages::Stages;
use crate::content::Content;
use crate::handshake;
use crate::search::Played;
use crate::search::decree::round::Round;
use crate::trace::{Action, Fate, Message};

/// The time for which each node is watched for heartbeats.
pub(super) const WATCH_MS: u64 = 1100;
/// The most steps that the proposal may take.
const PROPOSAL_STEPS_MAX: usize = 300;
/// The longest sleep within a proposal.
pub(super) const SLEEP_MS_MAX: u64 = 30_000;

impl Round<'_> {
    /// Replaces the profile. Each `number` asks another proposer.
    pub(super) fn survey(&mut self, number: usize) -> Played {
        *self.profile = Profile::default();

        let proposers = &self.options.proposers;
        let proposer = proposers[proposers.len() - 1 - number % proposers.len()];
        if self.options.nodes_propose_unasked {
            return self.survey_unasked(proposer, number.is_multiple_of(2));
        }
        self.watch_background()?;
        if !self.propose(proposer)? {
            return Ok(());
        }
        let start = self.last_step;
        self.complete_proposal(proposer, start)?;
        if self.successes(proposer) > 0 {
            self.learn_requests(proposer, start);
            self.measure_reconnection(proposer)?;
        }
        Ok(())
    }

    fn watch_background(&mut self) -> Played {
        for node in 0..self.trace().nodes.len() {
            let start = self.trace().steps.len();
            self.wait(node, WATCH_MS)?;
            if !self.options.proposals_start_nodes {
                self.deliver_background(start)?;
            }
        }
        let trace = self.trace();
        self.profile.has_heartbeat_responses = (0..trace.messages.len()).any(|it| trace.is_reply(it));
        let contents: Vec<Content> = self.trace().messages.iter().map(Content::of).collect();
        contents
            .into_iter()
            .for_each(|content| self.profile.add_background(content));
        Ok(())
    }

    /// Gives the proposal as little help as possible, and notes which help it needs.
    pub(super) fn complete_proposal(&mut self, proposer: usize, start: usize) -> Played {
        let mut has_silent_node = false;
        while self.has_pending_call(proposer) && self.trace().steps.len() < start + PROPOSAL_STEPS_MAX {
            let straggler = self.straggler(proposer, start);
            let ready = |test: &dyn Fn(&Message) -> bool| {
                self.find_held(|index, message, _| {
                    test(message)
                        && self.trace().is_ready(index)
                        && self.serves_proposal(index, proposer, start)
                })
            };
            let is_direct = |m: &Message| m.from == proposer || m.to == proposer;
            // Each step takes a millisecond, and a phase may have only a few. So no response waits for further requests.
            let next = ready(&|m| m.to == proposer).or(ready(&|m| is_direct(m) && Some(m.to) != straggler));
            let relay = ready(&|m| !is_direct(m) && Some(m.to) != straggler);
            let Some(message) = next.or(relay).or(ready(&|_| true)) else {
                if self.wait_for_proposal(proposer, start)? && !self.has_begun_again(proposer, start) {
                    continue;
                }
                break;
            };
            self.profile.needs_relays |= next.is_none() && relay.is_some();
            self.profile.outwaits_quorum |= next.or(relay).is_none() && !has_silent_node;
            let to = self.trace().messages[message].to;
            self.perform(Action::Deliver { message })?;
            has_silent_node |= to != proposer && self.trace().sent_in(self.last_step).next().is_none();
        }
        Ok(())
    }

    /// The receiver of the proposer's first broadcast that gets its messages last. `None` if it asks one node after another.
    fn straggler(&self, proposer: usize, start: usize) -> Option<usize> {
        let is_request = |it: &&Message| {
            it.from == proposer
                && it.to != proposer
                && it.sent >= start
                && (it.sent == start || !self.profile.is_heartbeat(&Content::of(it)))
        };
        let first = self.trace().messages.iter().find(is_request)?.sent;
        let receivers = Vec::from_iter(self.trace().sent_in(first).filter(is_request).map(|it| it.to));
        receivers.iter().max().copied().filter(|_| receivers.len() > 1)
    }

    /// Lets time pass for the nodes of the proposal, and notes who has needed it. Returns false if nothing happens.
    fn wait_for_proposal(&mut self, proposer: usize, start: usize) -> Played<bool> {
        let arrivals = (start..self.trace().steps.len()).filter_map(|step| self.trace().delivered(step));
        let receivers = BTreeSet::from_iter(arrivals.map(|index| self.trace().messages[index].to));
        let nodes = Vec::from_iter(
            receivers
                .iter()
                .copied()
                .filter(|&node| node != proposer && !self.is_rival(node))
                .chain([proposer]),
        );
        self.perform(Action::wait_among(&nodes, SLEEP_MS_MAX))?;
        let (trace, step) = (self.trace(), self.last_step);
        let actor = trace.actor(step);
        let has_sent = trace
            .sent_in(step)
            .any(|it| !self.profile.is_heartbeat(&Content::of(it)));
        let earlier = (start..step).rev().take_while(|&it| trace.actor(it) != actor);
        let delay_ms: u64 = earlier.chain([step]).map(|it| trace.steps[it].elapsed_ms).sum();
        let is_silent = trace.sent_in(step).next().is_none() && trace.steps[step].elapsed_ms >= SLEEP_MS_MAX;
        if actor != Some(proposer) && has_sent {
            self.profile.response_ms = self.profile.response_ms.max(Some(delay_ms));
        } else if actor == Some(proposer)
            && receivers.contains(&proposer)
            && (has_sent || !self.has_pending_call(proposer))
        {
            self.profile.outwaits_quorum = true;
            self.profile.polls |= delay_ms <= POLL_MS_MAX;
        }
        Ok(!is_silent)
    }

    pub(super) fn learn_requests(&mut self, proposer: usize, start: usize) {
        let trace = self.trace().clone();
        let is_heartbeat = |message: &Message| {
            matches!(trace.steps[message.sent].action, Action::Wait { .. })
                && self.profile.is_heartbeat(&Content::of(message))
        };
        let own = trace
            .messages
            .iter()
            .enumerate()
            .filter(|&(index, m)| {
                m.from == proposer && m.sent >= start && self.is_of_proposal(index, proposer, start)
            })
            .map(|(_, m)| m);
        let (to_itself, requests): (Vec<&Message>, Vec<&Message>) = own
            .filter(|m| !is_heartbeat(m) && !handshake::is_tls_control(m))
            .partition(|m| m.to == proposer);
        let value = self
            .profile
            .own_value
            .or(trace.calls.iter().find_map(|call| call.value()));
        let are_handshakes = handshake::find(&requests);
        self.profile.stages = Stages::new(&trace, &requests, &are_handshakes, value.unwrap_or_default());
        self.profile.asks_itself = !to_itself.is_empty();
        let welcomes =
            Option::<Vec<_>>::from_iter(requests.iter().map(|it| handshake::welcome_before(&trace, it)));
        self.profile.welcome = welcomes.and_then(|all| all.first().map(|it| Content::of(it)));
        let flagged = requests.into_iter().zip(are_handshakes);
        let requests = Vec::from_iter(
            flagged
                .filter(|(_, is_handshake)| !is_handshake)
                .map(|(it, _)| it),
        );
        for (position, request) in requests.iter().enumerate() {
            let is_reused = requests[..position]
                .iter()
                .any(|m| m.connection == request.connection);
            self.profile.reuses_connections |= request.connection.is_some() && is_reused;
            let is_response = |m: &Message| m.connection == request.connection && m.from == request.to;
            self.profile.responds_in_place |=
                request.connection.is_some() && trace.messages.iter().any(is_response);
            self.profile.uses_datagrams |= request.connection.is_none();
        }
    }

    fn measure_reconnection(&mut self, proposer: usize) -> Played {
        let held = self.find_held(|_, message, _| message.from == proposer);
        let Some(message) = held.filter(|_| self.profile.reuses_connections && self.options.may_reset) else {
            return Ok(());
        };
        let peer = self.trace().messages[message].to;
        self.perform(Action::Drop { message })?;
        let (known, mut elapsed_ms) = (self.trace().messages.len(), 0);
        for _ in 0..8 {
            elapsed_ms += self.wait(proposer, WATCH_MS - elapsed_ms)?;
            let (old, new) = self.trace().messages.split_at(known);
            let is_reconnected = |message: &Message| {
                (message.to, message.fate) == (peer, Fate::Held)
                    && old.iter().all(|m| m.connection != message.connection)
            };
            let has_reconnected = new.iter().any(is_reconnected);
            let is_greeting = |message: &Message| {
                let content = Content::of(message);
                is_reconnected(message)
                    && !self
                        .profile
                        .background
                        .iter()
                        .any(|known| known.has_shape_of(&content))
            };
            if let Some(greeting) = new.iter().find(|message| is_greeting(message)).map(Content::of) {
                let is_distinct = !old
                    .iter()
                    .any(|message| Content::of(message).has_shape_of(&greeting));
                self.profile.greeting = is_distinct.then_some(greeting);
            }
            // Without a greeting, a node may need a heartbeat to notice that its connection is broken.
            if has_reconnected {
                self.profile.reconnect_ms = Some(elapsed_ms + elapsed_ms / 4 + 1);
            }
            if self.profile.reconnect_ms.is_some() || elapsed_ms >= WATCH_MS {
                break;
            }
        }
        Ok(())
    }
}

//! The state machine of one node for one decree: acceptor, proposer, learner and waiting clients.
//!
//! Pure: one [`Input`] in, a list of [`Output`]s out, without clock, network, disk or randomness.
//! The order of the outputs matters: **no effect of an output after an [`Output::Persist`] may leave
//! the node before that state is durable**.
//!
//! [`crate::node`] runs this code in production; the model checker in `model/` explores it
//! exhaustively.

use crate::acceptor::{Acceptor, Refusal};
use crate::ballot::{Ballot, NodeId};
use crate::bug::{Bug, PlantedBug};
use crate::config::Config;
use crate::learner::Learner;
use crate::message::{Message, Proposal};
use crate::proposer::{Attempt, Phase1Result};
use crate::value::Value;
use serde::{Deserialize, Serialize};

/// The ID that a node assigns to a client request.
pub type RequestId = u64;

/// A client request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Request {
    /// Propose this value. The outcome is the chosen value, which may be a different value.
    Propose(Value),
    /// Return the chosen value, if any.
    Read,
}

/// The outcome of a client request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// This value was chosen.
    Decided(Value),
    /// For reads: no value had been chosen at some moment after the request arrived.
    Undecided,
    /// The request has no effect and never will: no `accept` with its value was ever sent.
    Failed,
    /// The proposed value may be chosen, now or later, or never.
    Unknown,
}

/// An event that an instance handles.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// A client request arrives.
    Request(RequestId, Request),
    /// The deadline of a client request has passed.
    Expire(RequestId),
    /// A message arrives from a node, possibly this one.
    Message(NodeId, Message),
    /// The timer set with [`Output::SetTimer`] fires.
    TimerFired,
}

/// An effect that an instance requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Make this state durable before the effects of any later output leave the node.
    Persist(DurableState),
    /// Make this state durable eventually; nothing waits for it.
    PersistLater(DurableState),
    /// Send a message to one node, possibly this one.
    Send(NodeId, Message),
    /// Send a message to every node, including this one.
    Broadcast(Message),
    /// Respond to a client.
    Reply(RequestId, Outcome),
    /// Set the timer of this instance, replacing any earlier timer.
    SetTimer(Delay),
}

/// The duration of a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Delay {
    /// The resend timeout: after this time, missing responses count as lost.
    Resend,
    /// A random backoff that grows with the number of retries, so that competing proposers stop colliding.
    BackOff {
        /// The number of attempts that have not succeeded so far.
        retries: u32,
    },
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DurableState {
    /// The acceptor's promise and accepted proposal.
    #[serde(flatten)]
    pub acceptor: Acceptor,
    /// The learned value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learned: Option<Value>,
}

/// One node's state for one decree.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Instance {
    acceptor: Acceptor,
    learner: Learner,
    attempt: Option<Attempt>,
    /// The highest round used by this instance or reported in a refusal, since the node started.
    highest_round: u64,
    /// Attempts that have not succeeded since the first waiting client arrived.
    retries: u32,
    clients: Vec<Client>,
}

/// A waiting client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Client {
    id: RequestId,
    request: Request,
    /// An `accept` with this client's value has been sent, so the value may be chosen regardless of how the
    /// attempt ends.
    is_sent: bool,
    /// The request arrived before the current attempt began.
    precedes_attempt: bool,
}

impl Instance {
    /// Restores an instance from its durable state.
    pub fn restore(state: DurableState) -> Instance {
        let mut instance = Instance {
            acceptor: state.acceptor,
            ..Instance::default()
        };
        if let Some(value) = state.learned {
            instance.learner.learn(&value);
        }
        instance
    }

    /// The state that has to survive a crash.
    pub fn durable(&self, planted: PlantedBug) -> DurableState {
        DurableState {
            acceptor: self.acceptor.durable(planted),
            learned: self.learner.chosen().cloned(),
        }
    }

    /// The chosen value, if this node has learned it.
    pub fn chosen(&self) -> Option<&Value> {
        self.learner.chosen()
    }

    /// Whether the instance can be rebuilt from its durable state: no client is waiting, and no attempt is in
    /// progress.
    pub fn is_idle(&self) -> bool {
        self.clients.is_empty() && self.attempt.is_none()
    }

    /// Handles an input and appends the resulting outputs to `out`.
    pub fn step(&mut self, config: &Config, input: Input, out: &mut Vec<Output>) {
        match input {
            Input::Request(id, request) => self.on_request(config, id, request, out),
            Input::Expire(id) => self.on_expire(config, id, out),
            Input::TimerFired => self.on_timer(config, out),
            Input::Message(from, message) => match message {
                Message::Prepare { ballot } => self.on_prepare(config, from, ballot, out),
                Message::Accept { proposal } => self.on_accept(config, from, &proposal, out),
                Message::Promised { ballot, accepted } => {
                    self.on_promised(config, &from, &ballot, accepted, out)
                }
                Message::Accepted { ballot } => self.on_accepted(config, &from, &ballot, out),
                Message::Refused { ballot, promised } => {
                    self.on_refused(config, &from, &ballot, &promised, out)
                }
                Message::Query => self.on_query(config, from, out),
                Message::Learn { value } => self.learn(config, &value, out),
            },
        }
    }

    // Clients -------------------------------------------------------------------------------------

    fn on_request(&mut self, config: &Config, id: RequestId, request: Request, out: &mut Vec<Output>) {
        // Rule *learn*: a learned value is final, so no quorum is necessary.
        if let Some(value) = self.learner.chosen() {
            return out.push(Output::Reply(id, Outcome::Decided(value.clone())));
        }
        if request == Request::Read && config.planted.is(Bug::ReadLocalState) {
            return out.push(Output::Reply(id, Outcome::Undecided));
        }
        let was_idle = self.is_idle();
        self.clients.push(Client {
            id,
            request,
            is_sent: false,
            precedes_attempt: config.planted.is(Bug::LateReadJoins),
        });
        if was_idle {
            self.retries = 0;
            self.start_attempt(config, out);
        }
    }

    /// Rule *outcome*: a proposal has failed only if its value was never sent. The value cannot be sent
    /// later, because the client is removed.
    fn on_expire(&mut self, config: &Config, id: RequestId, out: &mut Vec<Output>) {
        let Some(index) = self.clients.iter().position(|client| client.id == id) else {
            return;
        };
        let client = self.clients.remove(index);
        let outcome = if client.is_sent && !config.planted.is(Bug::TimedOutReportedFailed) {
            Outcome::Unknown
        } else {
            Outcome::Failed
        };
        out.push(Output::Reply(id, outcome));
    }

    // Proposer ------------------------------------------------------------------------------------

    /// Rule 1a: starts an attempt with a ballot above every ballot that this node has used or seen.
    ///
    /// `highest_round` and the node's own acceptor, which receives every `prepare`, cover the ballots since
    /// the last restart. Ballots from before the restart differ in [`Ballot::start`].
    fn start_attempt(&mut self, config: &Config, out: &mut Vec<Output>) {
        let promised_round = self.acceptor.promised.as_ref().map_or(0, |ballot| ballot.round);
        let mut ballot = Ballot {
            round: promised_round.max(self.highest_round) + 1,
            node: config.id.clone(),
            start: config.start,
        };
        if config.planted.is(Bug::BallotWithoutNode) {
            (ballot.node, ballot.start) = (NodeId::new(""), 0);
        }
        if config.planted.is(Bug::RoundForgottenOnRestart) {
            (ballot.round, ballot.start) = (self.highest_round + 1, 0);
        }
        self.highest_round = ballot.round;
        self.attempt = Some(match &self.attempt {
            Some(last) => last.retry(config, ballot.clone()),
            None => Attempt::new(ballot.clone()),
        });
        for client in &mut self.clients {
            client.precedes_attempt = true;
        }
        if config.planted.is(Bug::SkipPhase1) && promised_round == 0 && self.client_value(config).is_some() {
            return self.start_phase_2(config, Phase1Result::Empty, out);
        }
        out.push(Output::Broadcast(Message::Prepare { ballot }));
        out.push(Output::SetTimer(Delay::Resend));
    }

    fn on_promised(
        &mut self,
        config: &Config,
        from: &NodeId,
        ballot: &Ballot,
        accepted: Option<Proposal>,
        out: &mut Vec<Output>,
    ) {
        let is_read = self.client_value(config).is_none();
        let Some(attempt) = self.attempt_with(ballot) else {
            return;
        };
        match attempt.on_promise(config, from, accepted, is_read) {
            None => {}
            Some(Phase1Result::Accepted { value, .. })
                if is_read && config.planted.is(Bug::ReportHalfFinished) =>
            {
                self.attempt = None;
                self.reply_to_all(config, &Outcome::Decided(value), out);
            }
            // Rule *read*: even a read must complete the proposal before any client gets the value.
            Some(result @ Phase1Result::Accepted { .. }) => self.start_phase_2(config, result, out),
            Some(Phase1Result::Empty) => {
                self.reply_undecided(out);
                if !is_read {
                    return self.start_phase_2(config, Phase1Result::Empty, out);
                }
                self.attempt = None;
                // Reads that arrived after this attempt began need a new attempt.
                if !self.clients.is_empty() {
                    self.start_attempt(config, out);
                }
            }
        }
    }

    /// Rule *read*: no acceptor in a majority had accepted a proposal, so no value had been chosen when this
    /// attempt began.
    ///
    /// Responds to the reads that had arrived by then. Later reads have to wait, because a higher ballot may
    /// have succeeded in between.
    fn reply_undecided(&mut self, out: &mut Vec<Output>) {
        self.clients.retain(|client| {
            let is_answered = client.precedes_attempt && client.request == Request::Read;
            if is_answered {
                out.push(Output::Reply(client.id, Outcome::Undecided));
            }
            !is_answered
        });
    }

    /// Rule 2a, second half: proposes the value that phase 1 found, or else the value of the first
    /// waiting client.
    fn start_phase_2(&mut self, config: &Config, result: Phase1Result, out: &mut Vec<Output>) {
        let value = match (result, self.client_value(config)) {
            (Phase1Result::Accepted { .. }, Some(own)) if config.planted.is(Bug::OwnValueAlways) => own,
            (Phase1Result::Accepted { by_all: false, .. }, Some(own))
                if config.planted.is(Bug::OwnValueUnlessAll) =>
            {
                own
            }
            (Phase1Result::Accepted { value, .. }, _) | (Phase1Result::Empty, Some(value)) => value,
            // The client that wanted to propose has timed out.
            (Phase1Result::Empty, None) => {
                self.attempt = None;
                return;
            }
        };
        for client in &mut self.clients {
            client.is_sent |= matches!(&client.request, Request::Propose(own) if *own == value);
        }
        let Some(attempt) = &mut self.attempt else { return };
        let proposal = attempt.propose(config, value);
        self.learner.track(proposal.clone());
        out.push(Output::Broadcast(Message::Accept { proposal }));
        out.push(Output::SetTimer(Delay::Resend));
    }

    /// The value of the first waiting client that made a proposal.
    fn client_value(&self, config: &Config) -> Option<Value> {
        let value = self.clients.iter().find_map(|client| match &client.request {
            Request::Propose(value) => Some(value.clone()),
            Request::Read => None,
        })?;
        if config.planted.is(Bug::RetryUnderNewValue) && self.retries > 0 {
            return Some(Value::from_number(1_000_000_000 + u64::from(self.retries)));
        }
        Some(value)
    }

    /// Rule *chosen*: counts an acceptance. Once a majority has accepted, sends the value to the clients and
    /// all other nodes. A node that knows the value serves reads locally.
    fn on_accepted(&mut self, config: &Config, from: &NodeId, ballot: &Ballot, out: &mut Vec<Output>) {
        let resends = self.attempt.as_ref().map_or(0, |attempt| attempt.resends);
        let quorum = |responses| config.quorum(responses, resends);
        let Some(value) = self.learner.on_accepted(from, ballot, quorum, config.planted) else {
            return;
        };
        for node in config.acceptors.iter().filter(|node| **node != config.id) {
            let value = value.clone();
            out.push(Output::Send(node.clone(), Message::Learn { value }));
        }
        self.learn(config, &value, out);
    }

    /// Counts a refusal. If too many acceptors have promised higher ballots, the attempt cannot succeed, and
    /// a new attempt starts after a backoff.
    fn on_refused(
        &mut self,
        config: &Config,
        from: &NodeId,
        ballot: &Ballot,
        promised: &Ballot,
        out: &mut Vec<Output>,
    ) {
        let Some(attempt) = self.attempt_with(ballot) else {
            return;
        };
        if config.planted.is(Bug::RefusalsCounted) {
            return match attempt.proposal() {
                Some(_) => self.on_accepted(config, from, ballot, out),
                None => self.on_promised(config, from, ballot, None, out),
            };
        }
        let is_overtaken = attempt.on_refusal(config, from);
        self.highest_round = self.highest_round.max(promised.round);
        if !is_overtaken {
            return;
        }
        if config.planted.is(Bug::OvertakenReportedFailed) {
            self.clients.retain(|client| {
                if client.is_sent {
                    out.push(Output::Reply(client.id, Outcome::Failed));
                }
                !client.is_sent
            });
        }
        if !config.planted.is(Bug::RetryKeepsPromises) {
            self.attempt = None;
        }
        self.retries += 1;
        let retries = self.retries;
        out.push(Output::SetTimer(Delay::BackOff { retries }));
    }

    /// Resends the requests of the current attempt, or starts the next attempt.
    fn on_timer(&mut self, config: &Config, out: &mut Vec<Output>) {
        if self.learner.chosen().is_some() || self.clients.is_empty() {
            // No client waits for a result. A proposal that was sent may still be chosen by a later
            // proposer.
            self.attempt = None;
            return;
        }
        match &mut self.attempt {
            Some(attempt) if attempt.resends < config.resends_max => {
                attempt.resends += 1;
                out.push(Output::Broadcast(match attempt.proposal() {
                    Some(proposal) => Message::Accept {
                        proposal: proposal.clone(),
                    },
                    None => Message::Prepare {
                        ballot: attempt.ballot().clone(),
                    },
                }));
                out.push(Output::SetTimer(Delay::Resend));
            }
            Some(_) => {
                self.retries += 1;
                self.start_attempt(config, out);
            }
            None => self.start_attempt(config, out),
        }
    }

    /// The current attempt, if it has this ballot. Responses to earlier attempts are ignored.
    fn attempt_with(&mut self, ballot: &Ballot) -> Option<&mut Attempt> {
        self.attempt.as_mut().filter(|attempt| attempt.ballot() == ballot)
    }

    // Acceptor ------------------------------------------------------------------------------------

    /// Rule 1b: the promise is durable before the response leaves the node.
    fn on_prepare(&mut self, config: &Config, from: NodeId, ballot: Ballot, out: &mut Vec<Output>) {
        match self.acceptor.prepare(&ballot, config.planted) {
            Ok(accepted) => {
                self.persist_and_send(config, from, Message::Promised { ballot, accepted }, out);
            }
            Err(Refusal { promised }) => out.push(Output::Send(from, Message::Refused { ballot, promised })),
        }
    }

    /// Rule 2b: the acceptance is durable before the response leaves the node.
    fn on_accept(&mut self, config: &Config, from: NodeId, proposal: &Proposal, out: &mut Vec<Output>) {
        let ballot = proposal.ballot.clone();
        if self.learner.chosen().is_some() {
            self.learner.on_late_proposal(proposal, config.planted);
        }
        match self.acceptor.accept(proposal, config.planted) {
            Ok(()) => {
                self.persist_and_send(config, from, Message::Accepted { ballot }, out);
                if config.planted.is(Bug::LearnFromOneAccept) {
                    self.learn(config, &proposal.value, out);
                }
            }
            Err(Refusal { promised }) => out.push(Output::Send(from, Message::Refused { ballot, promised })),
        }
    }

    fn persist_and_send(&self, config: &Config, to: NodeId, response: Message, out: &mut Vec<Output>) {
        let state = self.durable(config.planted);
        out.extend([Output::Persist(state), Output::Send(to, response)]);
    }

    // Learner -------------------------------------------------------------------------------------

    /// Rule *learn*: sends another node the learned value, but never a value that was only
    /// accepted.
    fn on_query(&self, config: &Config, from: NodeId, out: &mut Vec<Output>) {
        let mut value = self.learner.chosen();
        if config.planted.is(Bug::TellAcceptedAsLearned) {
            value = value.or(self.acceptor.accepted.as_ref().map(|proposal| &proposal.value));
        }
        if let Some(value) = value.cloned() {
            out.push(Output::Send(from, Message::Learn { value }));
        }
    }

    /// Rule *learn*: records the chosen value, whether this node counted the acceptances or another node
    /// reported it, and responds to all waiting clients.
    fn learn(&mut self, config: &Config, value: &Value, out: &mut Vec<Output>) {
        if self.learner.learn(value) {
            self.attempt = None;
            self.reply_to_all(config, &Outcome::Decided(value.clone()), out);
            out.push(Output::PersistLater(self.durable(config.planted)));
        }
    }

    fn reply_to_all(&mut self, config: &Config, outcome: &Outcome, out: &mut Vec<Output>) {
        for client in self.clients.drain(..) {
            let outcome = match client.request {
                Request::Propose(own) if config.planted.is(Bug::AnswerOwnValue) => Outcome::Decided(own),
                _ => outcome.clone(),
            };
            out.push(Output::Reply(client.id, outcome));
        }
    }
}

#[cfg(test)]
mod tests;

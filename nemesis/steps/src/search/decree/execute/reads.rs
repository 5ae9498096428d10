//! Leads a read through chosen acceptors, whichever messages it uses.
//!
//! A read may have its own request, run both phases, or pass through another node. So these moves assume no phases: they
//! deliver the messages that the read has caused, within the group of the reader and its acceptors.

use super::network::spreads_value;
use super::remedy::Remedy;
use super::unblock::Allowance;
use crate::search::Played;
use crate::search::decree::recognise::Role;
use crate::search::decree::round::Round;
use crate::trace::{Action, Call, Message, Outcome};

/// The most deliveries of a read, for each of its acceptors. A read may ask, and then need several ballots.
const DELIVERIES_PER_ACCEPTOR: usize = 24;
/// The most timeouts of a reader that has a quorum, and of a reader that has none.
const WAITS_MAX: usize = 4;
const STARVED_WAITS_MAX: usize = 3;

impl Round<'_> {
    /// Starts a read. Returns false if the node serves no reads.
    pub(crate) fn read(&mut self, node: usize) -> Played<bool> {
        if !self.options.readers.contains(&node) {
            return Ok(false);
        }
        self.perform(Action::Read { node })?;
        // A node needs no quorum in any design if it knows the decision, or has got a lease in an earlier call. So one
        // read that waits outweighs all reads that do not.
        if self.trace().calls.iter().filter(|call| call.node == node).count() == 1 {
            let asks = self.has_pending_call(node);
            self.profile.reads_ask = self.profile.reads_ask.max(Some(asks));
        }
        Ok(true)
    }

    /// The step in which the node's oldest open read began.
    pub(crate) fn open_read(&self, node: usize) -> Option<usize> {
        let open = self.reads_at(node).find(|call| call.outcome == Outcome::Pending);
        open.map(|call| call.started)
    }

    fn reads_at(&self, node: usize) -> impl Iterator<Item = &Call> {
        let calls = self.trace().calls.iter();
        calls.filter(move |call| call.node == node && call.argument.is_none())
    }

    /// Starts a read at a node that has to ask `quorum`, and returns that node. Other nodes may respond at once before.
    pub(crate) fn start_read_through(&mut self, quorum: &[usize]) -> Played<Option<usize>> {
        let mut readers = self.members(&self.options.readers, quorum);
        // A node's own response arrives before all others, and a node may serve one call at a time. A learner keeps
        // its value, so the idle proposers are needed for another value.
        readers.sort_by_key(|&node| {
            let position = quorum.iter().position(|&member| member == node);
            (position, self.has_pending_call(node) != self.profile.learners_ask)
        });
        for reader in readers {
            self.start_read(reader, quorum)?;
            if self.open_read(reader).is_some() {
                return Ok(Some(reader));
            } else if self.profile.learners_ask && self.knows_result(reader) {
                break;
            }
        }
        Ok(None)
    }

    /// Completes a read with the responses of `quorum`, in that order.
    pub(crate) fn read_through(&mut self, quorum: &[usize]) -> Played {
        let Some(reader) = self.start_read_through(quorum)? else {
            return Ok(());
        };
        self.finish_reads(reader, quorum)
    }

    /// Like [`Round::read_through`], but if the read asks for votes, only a minority hears that for a long time.
    pub(super) fn read_without_votes(&mut self, quorum: &[usize], minority: &[usize]) -> Played {
        let Some(reader) = self.start_read_through(quorum)? else {
            return Ok(());
        };
        let known = self.ledger.polls.len();
        for _ in 0..DELIVERIES_PER_ACCEPTOR {
            let steps = self.trace().steps.len();
            self.advance_reads(reader, quorum, 1, 2)?;
            if self.ledger.polls.len() > known {
                self.starve_reads(reader, minority)?;
            }
            if self.ledger.polls.len() > known || self.trace().steps.len() == steps {
                break;
            }
        }
        self.finish_reads(reader, quorum)
    }

    /// Starts a read, after a reset of the lasting connections on which a vote or a decision would be ahead of it.
    pub(super) fn start_read(&mut self, reader: usize, nodes: &[usize]) -> Played {
        while self.profile.reuses_connections
            && self.options.may_reset
            && let Some(obstacle) = self.find_held(|_, it, role| {
                spreads_value(role)
                    && (it.from == reader && nodes.contains(&it.to)
                        || it.to == reader && nodes.contains(&it.from) && self.carries_responses(it))
                    && !self.has_crashed_since(it.from, it.sent)
            })
        {
            self.lose(obstacle)?;
        }
        if self.profile.learners_ask {
            self.let_ask(reader, nodes)?;
        }
        self.read(reader).map(drop)
    }

    /// Starts a read, whose first requests arrive at `nodes`. The responses stay held.
    pub(crate) fn begin_read(&mut self, reader: usize, nodes: &[usize]) -> Played {
        let start = self.trace().steps.len();
        self.start_read(reader, nodes)?;
        let is_request = |it: &Message| it.from == reader && it.sent >= start;
        if self.open_read(reader).is_some() && !self.trace().messages.iter().any(is_request) {
            self.wake(reader, &mut Allowance::new(1, 0))?;
        }
        let end = self.trace().steps.len();
        while let Some(request) =
            self.find_held(|_, it, _| is_request(it) && it.sent < end && nodes.contains(&it.to))
        {
            self.deliver(request)?;
        }
        Ok(())
    }

    /// Ends the open reads of a node through `quorum`. A reader that cannot do without the other acceptors gets them too.
    pub(crate) fn finish_reads(&mut self, reader: usize, quorum: &[usize]) -> Played {
        self.advance_reads(reader, quorum, usize::MAX, WAITS_MAX)?;
        let mut all = quorum.to_vec();
        all.extend(self.profile.acceptors.iter().filter(|it| !quorum.contains(it)));
        self.advance_reads(reader, &all, usize::MAX, 1)
    }

    /// The open reads of a node reach only a minority, while timeouts and retransmissions go by.
    pub(crate) fn starve_reads(&mut self, reader: usize, minority: &[usize]) -> Played {
        self.advance_reads(reader, minority, usize::MAX, STARVED_WAITS_MAX)
    }

    /// Lets the open reads of a node go on with `nodes`, for at most this many deliveries and timeouts.
    pub(crate) fn advance_reads(
        &mut self,
        reader: usize,
        nodes: &[usize],
        deliveries: usize,
        waits: usize,
    ) -> Played {
        let Some(start) = self.open_read(reader) else {
            return Ok(());
        };
        let mut deliveries = 0..deliveries.min(DELIVERIES_PER_ACCEPTOR * nodes.len().max(1));
        let (mut allowance, mut resets) = (Allowance::new(waits, 0), 0..waits * self.trace().nodes.len());
        let mut is_silent = false;
        while self.open_read(reader).is_some() {
            if let Some(message) = self.next_of_read(reader, nodes, start) {
                if deliveries.next().is_none() {
                    break;
                }
                self.deliver_to_read(reader, message)?;
            } else if self.let_poll(reader)? || self.release_requests(reader, nodes)? {
                if deliveries.next().is_none() {
                    break;
                }
            } else if let Some(request) = self.awaited_request(reader, nodes, start)
                && (is_silent || self.consider(Remedy::ResetOthers))
                && resets.next().is_some()
            {
                self.lose(request)?;
            } else {
                let known = self.trace().messages.len();
                if !self.wake(reader, &mut allowance)? {
                    break;
                }
                is_silent = self.trace().messages.len() == known;
            }
        }
        Ok(())
    }

    /// Delivers the messages that a node has caused since a step, within `nodes`, as far as they pass a test.
    pub(crate) fn exchange_since(
        &mut self,
        (node, start): (usize, usize),
        nodes: &[usize],
        test: impl Fn(Role) -> bool,
    ) -> Played {
        for _ in 0..DELIVERIES_PER_ACCEPTOR * nodes.len() {
            let is_next = |index, it: &Message, role, peer| {
                let is_on_link = [(node, peer), (peer, node)].contains(&(it.from, it.to));
                is_on_link && it.sent >= start && test(role) && self.is_caused_by(node, index)
            };
            let mut peers = nodes.iter();
            let Some(message) =
                peers.find_map(|&peer| self.find_held(|index, it, role| is_next(index, it, role, peer)))
            else {
                break;
            };
            self.deliver(message)?;
        }
        Ok(())
    }

    fn deliver_to_read(&mut self, reader: usize, message: usize) -> Played {
        let sent = &self.trace().messages[message];
        if self.duplicates && sent.to == reader && sent.connection.is_none() && sent.copy_of.is_none() {
            self.perform(Action::Duplicate { message })?;
        }
        self.deliver(message)
    }

    /// The oldest message between the reader and the first of `nodes` that has one, or else between other nodes.
    fn next_of_read(&self, reader: usize, nodes: &[usize], start: usize) -> Option<usize> {
        let first_read = self.reads_at(reader).next()?.started;
        let belongs = |index, it: &Message, role| {
            // A reader may take the responses to its earlier reads for new responses.
            let is_response = it.to == reader && !spreads_value(role);
            let is_heartbeat = role == Role::Background
                && self.profile.is_heartbeat(&self.traffic.contents[index])
                && self.trace().lineage(it.sent).last() != Some(start);
            it.sent >= if is_response { first_read } else { start }
                && !is_heartbeat
                && self.is_caused_by(reader, index)
        };
        let direct = nodes.iter().find_map(|&node| {
            self.find_held(|index, it, role| {
                [(reader, node), (node, reader)].contains(&(it.from, it.to)) && belongs(index, it, role)
            })
        });
        let is_inside =
            |node| node == reader || nodes.contains(&node) || !self.profile.acceptors.contains(&node);
        direct.or_else(|| {
            self.find_held(|index, it, role| {
                is_inside(it.from) && is_inside(it.to) && belongs(index, it, role)
            })
        })
    }

    fn is_caused_by(&self, node: usize, message: usize) -> bool {
        let owner = match self.traffic.roles[message] {
            Role::Request(broadcast) | Role::Response(broadcast) => Some(broadcast.proposer),
            Role::Auxiliary(owner) | Role::Query(owner) => Some(owner),
            Role::Relay | Role::Background => None,
        };
        owner == Some(node) || self.trace().origin(&Action::Deliver { message }) == node
    }

    /// A request to an acceptor outside `nodes`, for whose connection the reader may be waiting.
    fn awaited_request(&self, reader: usize, nodes: &[usize], start: usize) -> Option<usize> {
        self.find_held(|_, it, _| {
            self.options.may_reset
                && it.from == reader
                && it.sent >= start
                && it.connection.is_some()
                && !nodes.contains(&it.to)
        })
    }
}

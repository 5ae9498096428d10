//! The moves that deliver messages.

use super::moves::{Talk, Until};
use super::player::{Player, Standing};
use crate::content::Content;
use crate::search::Played;
use crate::trace::{Action, Call, Fate, Message};

/// The most deliveries of a move, for each peer.
const DELIVERIES_MAX: usize = 60;
/// A leader's timers fire this often for the sake of its calls, and then until its patience ends.
const WAITS_MIN: usize = 2;
const WAITS_MAX: usize = 60;
/// The most old messages that an open exchange delivers.
const BACKLOG_MAX: usize = 40;
/// The most messages that arrive late in one move.
const LATE_MAX: usize = 4;

impl Player<'_> {
    /// The held messages of the protocol that pass a test, oldest first.
    pub(crate) fn held(&self, test: impl Fn(usize, &Message) -> bool) -> Vec<usize> {
        self.held_with_background(|index, message| !self.background[index] && test(index, message))
    }

    fn held_with_background(&self, test: impl Fn(usize, &Message) -> bool) -> Vec<usize> {
        let messages = self.trace().messages.iter().enumerate();
        let held = messages.filter(|(index, message)| message.fate == Fate::Held && test(*index, message));
        held.map(|(index, _)| index).collect()
    }

    /// Delivers the messages that TCP has to deliver first. Returns whether the message is still held.
    fn clear_way(&mut self, index: usize) -> Played<bool> {
        let Message { from, connection, .. } = self.trace().messages[index];
        let is_ahead = |other, m: &Message| {
            other < index && connection.is_some() && (m.from, m.connection) == (from, connection)
        };
        for message in self.held_with_background(is_ahead) {
            if self.trace().is_ready(message) {
                self.step(Action::Deliver { message })?;
            }
        }
        Ok(self.trace().is_ready(index))
    }

    pub(crate) fn deliver(&mut self, message: usize) -> Played {
        let Message {
            connection, copy_of, ..
        } = self.trace().messages[message];
        if !self.clear_way(message)? {
            return Ok(());
        }
        if self.duplicates && connection.is_none() && copy_of.is_none() {
            self.step(Action::Duplicate { message })?;
        }
        self.step(Action::Deliver { message })
    }

    /// Delivers a message of an exchange within a group.
    pub(crate) fn deliver_fresh(&mut self, message: usize, group: &[usize]) -> Played {
        self.end_outside_calls(group)?;
        self.deliver(message)
    }

    /// The fresh messages of a link, oldest first.
    pub(crate) fn requests(&self, leader: usize, peer: usize) -> Vec<usize> {
        self.held(|_, message| {
            (message.from, message.to) == (leader, peer) && message.sent >= self.began[leader]
        })
    }

    /// The oldest message to a leader that a fresh message or a call has caused at a peer.
    pub(crate) fn response(&self, leader: usize, peer: usize) -> Option<usize> {
        let (trace, began) = (self.trace(), self.began[leader]);
        let is_fresh = |index: usize| {
            let sent = trace.input_step(trace.first_sent(index));
            match trace.delivered(sent) {
                Some(cause) => trace.is_reply(index) && trace.messages[cause].sent >= began,
                None => sent >= began && matches!(trace.steps[sent].action, Action::Call { .. }),
            }
        };
        let responses =
            self.held(|index, message| (message.from, message.to) == (peer, leader) && is_fresh(index));
        responses.first().copied()
    }

    /// The next fresh message between a leader and the first peer that has one. Responses come first.
    pub(crate) fn next_fresh(&self, leader: usize, peers: &[usize], is_reversed: bool) -> Option<usize> {
        peers.iter().find_map(|&peer| {
            let requests = self.requests(leader, peer);
            let request = if is_reversed {
                requests.last()
            } else {
                requests.first()
            };
            self.response(leader, peer).or(request.copied())
        })
    }

    fn next_within(&self, group: &[usize]) -> Option<usize> {
        let within = self.held(|_, message| group.contains(&message.from) && group.contains(&message.to));
        within.first().copied()
    }

    /// Like [`Player::next_within`], but a long backlog of old messages stays held. It would bring a node up to date that
    /// is meant to need a snapshot.
    fn next_beside_backlog(&self, group: &[usize]) -> Option<usize> {
        let is_within = |message: &Message| group.contains(&message.from) && group.contains(&message.to);
        let backlog = self.held(|_, it| is_within(it) && it.sent < self.began[it.from]);
        let is_skipped = |index| backlog.len() > BACKLOG_MAX && backlog.binary_search(&index).is_ok();
        self.held(|index, it| is_within(it) && !is_skipped(index))
            .first()
            .copied()
    }

    /// Delivers all messages among these nodes, old or fresh.
    pub(crate) fn deliver_within(&mut self, group: &[usize]) -> Played {
        for _ in 0..DELIVERIES_MAX * group.len() {
            match self.next_within(group) {
                Some(message) => self.deliver(message)?,
                None if self.unblock(group)? => {}
                None => break,
            }
        }
        self.pass_background(group)
    }

    pub(crate) fn talk(&mut self, talk: &Talk) -> Played {
        let (leader, start) = (talk.leader, self.now());
        let group = [&[leader], &talk.peers[..]].concat();
        let (mut waits, mut waited_ms, mut cuts_power) = (0, 0, talk.cuts_power);
        let (turns, mut is_beating) = (if talk.is_open { 2 * group.len() } else { 1 }, true);
        for step in 0.. {
            if self.is_done(talk, &group, start) || step >= (DELIVERIES_MAX + 3 * waits) * talk.peers.len() {
                break;
            }
            let next = self.next_fresh(leader, &talk.peers, talk.is_reversed);
            if let Some(message) = next.or_else(|| {
                if talk.is_open {
                    self.next_beside_backlog(&group)
                } else {
                    None
                }
            }) {
                let receiver = self.trace().messages[message].to;
                if receiver != leader && self.standings[leader] == Standing::Leading {
                    self.standings[receiver] = Standing::Following;
                }
                if receiver != leader && std::mem::take(&mut cuts_power) && self.clear_way(message)? {
                    self.standings[receiver] = Standing::WithoutLeader;
                    self.step(Action::DeliverAndCutPower { message })?;
                } else {
                    self.deliver_fresh(message, &group)?;
                }
            } else if !self.unblock(&group)? {
                let is_patient = is_beating && waited_ms < self.pace.patience_ms() && waits < WAITS_MAX;
                let has_turn = waits < WAITS_MIN * turns;
                if talk.until != Until::Responses {
                    break;
                } else if !(has_turn || is_patient) {
                    if self.probe_outside_calls(leader, &group)? {
                        continue;
                    }
                    break;
                }
                let node = group[if talk.is_open && has_turn {
                    waits % group.len()
                } else {
                    0
                }];
                self.wait_within(
                    node,
                    if node == leader {
                        self.pace.heartbeat_limit_ms()
                    } else {
                        self.pace.flush_ms()
                    },
                    &group,
                )?;
                // A node that waits for a whole election timeout is no leader.
                is_beating &= self.waited_ms <= self.pace.pulse_ms();
                (waits, waited_ms) = (waits + 1, waited_ms + self.waited_ms);
            }
        }
        if self
            .trace()
            .calls
            .iter()
            .any(|call| call.is_ok() && call.ended >= Some(start))
        {
            self.pace.record_response(waited_ms);
        }
        Ok(())
    }

    fn is_done(&self, talk: &Talk, group: &[usize], start: usize) -> bool {
        let mut calls = self.trace().calls.iter();
        let is_awaited = |call: &Call| {
            call.ended.is_none() && call.started >= self.began[talk.leader] && group.contains(&call.node)
        };
        match talk.until {
            Until::Silence => false,
            Until::Steps(count) => self.now() >= start + count,
            Until::FirstResponse => {
                (start..self.now()).any(|step| self.trace().actor(step) == Some(talk.leader))
            }
            Until::NewRequest => self
                .next_fresh(talk.leader, &talk.peers, false)
                .is_some_and(|next| self.is_new_request(next, talk.leader)),
            Until::Campaign => talk
                .peers
                .iter()
                .any(|&peer| self.has_addressed_others(peer, talk.leader, start)),
            Until::FirstSuccess => calls.any(|call| call.is_ok() && call.ended >= Some(start)),
            Until::Responses => !calls.any(is_awaited),
        }
    }

    pub(crate) fn is_new_request(&self, index: usize, leader: usize) -> bool {
        let messages = &self.trace().messages;
        let kind = Content::of(&messages[index]).type_hash();
        let is_like = |other: &Message| {
            matches!(other.fate, Fate::Delivered(_)) && Content::of(other).type_hash() == kind
        };
        messages[index].from == leader && !messages.iter().any(is_like)
    }

    /// Whether a node has sent something to another peer than its leader, from a step on.
    pub(crate) fn has_addressed_others(&self, node: usize, leader: usize, step: usize) -> bool {
        !self
            .held(|_, it| it.sent >= step && it.from == node && it.to != leader)
            .is_empty()
    }

    pub(crate) fn exchange(&mut self, mut from: usize, mut to: usize, age: usize, hops: usize) -> Played {
        if self.held(|_, it| (it.from, it.to) == (from, to)).is_empty() {
            self.unblock(&[from, to])?;
        }
        if self.standings[from] == Standing::Leading && self.standings[to] == Standing::WithoutLeader {
            self.standings[to] = Standing::Following;
        }
        let held = self.held(|_, it| (it.from, it.to) == (from, to));
        let mut next = Vec::from_iter(
            held.get(held.len().saturating_sub(age).saturating_sub(1))
                .copied(),
        );
        for _ in 0..hops {
            let known = self.trace().messages.len();
            next.into_iter().try_for_each(|message| self.deliver(message))?;
            (from, to) = (to, from);
            next = self.held(|index, it| index >= known && (it.from, it.to) == (from, to));
        }
        Ok(())
    }

    pub(crate) fn withhold(&mut self, leader: usize, peer: usize) -> Played {
        if self.requests(leader, peer).is_empty() {
            self.unblock(&[leader, peer])?;
        }
        for message in self.requests(leader, peer) {
            if self.standings[leader] == Standing::Leading {
                self.standings[peer] = Standing::Following;
            }
            self.deliver(message)?;
        }
        Ok(())
    }

    /// Delivers the latest responses that were sent to a node, oldest first.
    pub(crate) fn deliver_late_responses(&mut self, node: usize) -> Played {
        let late = self.held(|index, message| message.to == node && self.trace().is_reply(index));
        for &message in &late[late.len().saturating_sub(LATE_MAX)..] {
            self.deliver(message)?;
        }
        Ok(())
    }

    pub(crate) fn disconnect(&mut self, nodes: &[usize]) -> Played {
        let is_within = |message: &Message| nodes.contains(&message.from) && nodes.contains(&message.to);
        for message in
            self.held_with_background(|_, message| message.connection.is_some() && is_within(message))
        {
            let connection = self.trace().messages[message].connection;
            if self.trace().is_ready(message)
                && self.held(|_, other| other.connection == connection).len() > 1
            {
                self.step(Action::Drop { message })?;
            }
        }
        Ok(())
    }
}

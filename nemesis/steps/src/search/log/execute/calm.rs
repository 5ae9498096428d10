//! Stretches without faults, in which timers fire in the order of their deadlines and all messages arrive.

use std::collections::BTreeSet;

use super::player::{Player, Standing};
use crate::content;
use crate::search::Played;
use crate::trace::{Action, Fate, Operation};

/// The most steps of a calm stretch, for each node.
const STEPS_PER_NODE: usize = 200;
const FIRST_WAIT_MS: u64 = 1000;
/// A watch covers usual intervals of health probes.
const WATCH_MS: u64 = 8000;
/// The most writes that are offered to a cluster that forms.
const OFFERS_MAX: usize = 12;

impl Player<'_> {
    /// Lets some nodes run until one of them has been in touch with the others, and completes a write. That node then leads.
    pub(crate) fn form(&mut self, nodes: &[usize], write: &Operation) -> Played<Option<usize>> {
        let end = self.now() + STEPS_PER_NODE * nodes.len();
        let mut since = self.now();
        let mut offers = 0;
        let mut limit_ms = FIRST_WAIT_MS;
        while self.now() < end && offers < OFFERS_MAX && limit_ms <= self.pace.timeout_limit_ms() {
            let node = self.wait_together(nodes, limit_ms)?;
            let has_sent = self.has_output();
            if self.trace().sent_in(self.now() - 1).next().is_none() {
                limit_ms *= 2;
            }
            self.deliver_within(nodes)?;
            // One exchange may be only an election.
            let is_in_touch = |&peer: &usize| peer == node || self.arrivals(node, peer, since) >= 2 + offers;
            if has_sent && nodes.iter().all(is_in_touch) {
                let mut servers = self.stepper().options().proposers.clone();
                servers.retain(|server| nodes.contains(server));
                servers.sort_by_key(|&server| server != node);
                if let Some(leader) = self.find_server(&servers, nodes, write)? {
                    for &member in nodes {
                        self.standings[member] = Standing::Following;
                    }
                    self.standings[leader] = Standing::Leading;
                    return Ok(Some(leader));
                }
                since = self.now();
                offers += 1;
            }
        }
        Ok(None)
    }

    fn arrivals(&self, from: usize, to: usize, since: usize) -> usize {
        let sent = (since..self.now()).flat_map(|step| self.sent_in(step));
        sent.filter(|it| (it.from, it.to) == (from, to) && matches!(it.fate, Fate::Delivered(_)))
            .count()
    }

    /// Lets a leader and the rest of its group run without calls. The first connections on which a follower's
    /// timers send are reset, to show how the nodes replace a connection.
    pub(crate) fn watch(&mut self, group: &[usize]) -> Played {
        let start = self.now();
        let mut reset = BTreeSet::new();
        let mut elapsed_ms = 0;
        while elapsed_ms < WATCH_MS && self.now() < start + STEPS_PER_NODE * group.len() {
            let node = self.wait_together(group, FIRST_WAIT_MS)?;
            elapsed_ms += self.trace().steps[self.now() - 1].elapsed_ms;
            let sent =
                self.held(|_, it| it.from == node && group.contains(&it.to) && it.connection.is_some());
            if node != group[0] && self.stepper().options().may_reset {
                for message in sent {
                    let it = &self.trace().messages[message];
                    if self.trace().is_ready(message) && reset.insert((it.from, it.to, content::kind(it))) {
                        self.step(Action::Drop { message })?;
                    }
                }
            }
            self.deliver_within(group)?;
        }
        Ok(())
    }

    /// Fires the timers of a leader that hears nothing, until it gives up or two election timeouts have passed.
    pub(crate) fn isolate(&mut self, leader: usize) -> Played {
        let end = self.now() + STEPS_PER_NODE / 4;
        let mut elapsed_ms = 0;
        while elapsed_ms < 2 * self.pace.election_ms() && self.now() < end {
            if !self.has_pulse(leader, 0)? {
                self.standings[leader] = Standing::WithoutLeader;
                break;
            }
            elapsed_ms += self.waited_ms;
        }
        Ok(())
    }
}

//! Transfers, snapshots on request, and changes of one member at a time.
//!
//! The membership is a register with a bit for each node. A node uses the latest value in its log, committed or not.

use serde_json::Value;
use steps::Outcome;

use super::{Body, Command, ELECTION_TICKS, Machine, Peer, Raft, Role, TICK_MS};

pub const MEMBERS: u64 = u64::MAX;

/// A transfer ends with its term, or at its deadline.
#[derive(Default)]
pub struct Transfer {
    term: u64,
    end_ms: u64,
    /// The successor, until the leader has asked it to campaign.
    heir: Option<usize>,
}

impl Raft {
    pub(super) fn committed_members(&self) -> i64 {
        self.data
            .get(MEMBERS)
            .unwrap_or(if self.state.has_joined { 0 } else { !0 })
    }

    pub(super) fn pending_members(&self) -> Option<i64> {
        let log = &self.state.log;
        let pending = log.entries.iter().skip(self.applied - log.start.1);
        pending.rev().find_map(|(_, command)| match *command {
            Command::Write(MEMBERS, members) => Some(members),
            _ => None,
        })
    }

    pub(super) fn update_members(&self, m: &mut Machine) {
        m.members = self.pending_members().unwrap_or(self.committed_members());
    }

    /// Until its removal is committed, a node may have the only log that can win an election.
    pub(super) fn may_lead(&self, m: &Machine) -> bool {
        let retires_early = m.has("retires-early") || m.has("shuts-down-early");
        m.is_member(m.id) || self.pending_members().is_some() && (self.role == Role::Leader || !retires_early)
    }

    pub(super) fn serve_operator(&mut self, call: usize, request: &str, member: usize, m: &mut Machine) {
        let may_change = self.pending_members().is_none() && self.commit >= self.term_start;
        match request {
            "snapshot" => self.take_snapshot(m),
            _ if self.role != Role::Leader || self.is_transferring(m) => {
                return m.respond(call, Outcome::Info);
            }
            "transfer" if m.peers().contains(&member) => {
                self.transfer = Transfer {
                    term: self.state.term,
                    end_ms: m.now_ms + 2 * ELECTION_TICKS * TICK_MS,
                    heir: Some(member),
                };
            }
            "remove" if may_change && !m.peers().is_empty() => {
                return self.accept_call(call, Command::Write(MEMBERS, m.members & !(1 << member)), m);
            }
            "add" if may_change => {
                self.peers[member] = Peer {
                    next: self.state.log.end() + 1,
                    ..Peer::default()
                };
                return self.accept_call(call, Command::Write(MEMBERS, m.members | 1 << member), m);
            }
            _ => return m.respond(call, Outcome::Info),
        }
        m.respond(call, Outcome::Ok(Value::Null));
    }

    pub(super) fn is_transferring(&self, m: &Machine) -> bool {
        let is_endless = m.has("failed-transfer") && self.transfer.heir.is_none();
        self.role == Role::Leader
            && self.transfer.term == self.state.term
            && (m.now_ms < self.transfer.end_ms || is_endless)
    }

    pub(super) fn continue_transfer(&mut self, m: &mut Machine) {
        if let Some(heir) = self.transfer.heir
            && self.is_transferring(m)
            && (self.peers[heir].matched == self.state.log.end() || m.has("early-heir"))
        {
            self.transfer.heir = None;
            self.send(heir, Body::TakeOver, m);
        }
    }

    pub(super) fn take_over(&mut self, m: &mut Machine) {
        if m.is_member(m.id) {
            self.campaign(false, m);
        } else {
            m.has_exited = m.has("early-heir");
        }
    }
}

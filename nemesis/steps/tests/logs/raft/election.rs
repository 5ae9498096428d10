//! Campaigns and votes.

use std::collections::BTreeSet;

use super::{Body, Command, ELECTION_TICKS, ENTRIES_MAX, Habit, Machine, Packet, Peer, Raft, Role, TICK_MS};

impl Raft {
    pub(super) fn has_embargo(&self, m: &Machine) -> bool {
        m.setup.has_leases() && (self.role == Role::Leader || m.now_ms < self.embargo_ms)
    }

    fn last(&self, m: &Machine) -> (u64, usize) {
        let log = &self.state.log;
        let is_forgotten = m.has("snapshot-without-term") && log.entries.is_empty();
        (if is_forgotten { 0 } else { log.term(log.end()) }, log.end())
    }

    pub(super) fn campaign(&mut self, is_trial: bool, m: &mut Machine) {
        (self.role, self.has_leader) = (
            if is_trial {
                Role::PreCandidate
            } else {
                Role::Candidate
            },
            false,
        );
        if !is_trial {
            (self.state.term, self.state.vote) = (self.state.term + 1, Some(m.id));
            self.save_state(m);
        }
        self.reset_timer(m);
        self.votes = BTreeSet::from([m.id]);
        let (term, last) = (self.state.term + u64::from(is_trial), self.last(m));
        for peer in m.peers() {
            m.send(peer, Packet(term, Body::Ask { is_trial, last }));
        }
        self.count_vote(m.id, m);
    }

    pub(super) fn vote(
        &mut self,
        from: usize,
        term: u64,
        is_trial: bool,
        last: (u64, usize),
        m: &mut Machine,
    ) {
        let is_up_to_date = match m.setup.bug {
            "no-log-check" => true,
            "longest-log" => last.1 >= self.last(m).1,
            "last-term-only" => last.0 >= self.last(m).0,
            _ => last >= self.last(m),
        };
        let is_free = if is_trial {
            let ticks = self.ticks
                + if m.setup.counts_ticks {
                    0
                } else {
                    (m.now_ms - self.ticked_ms) / TICK_MS
                };
            let trusts_leader = ticks < ELECTION_TICKS || m.setup.habit == Habit::SinglePreVote;
            let is_loyal = self.role == Role::Leader || self.has_leader && trusts_leader;
            term > self.state.term && !is_loyal && !self.has_embargo(m)
        } else {
            self.state.vote.is_none_or(|vote| vote == from)
                || m.has("vote-twice") && self.role == Role::Follower
        };
        let is_outranked = m.setup.habit == Habit::Ranked && last.1 == 0 && from < m.id;
        let ok = is_free && is_up_to_date && !is_outranked;
        if ok && !is_trial {
            self.state.vote = Some(from);
            self.save_state(m);
            self.reset_timer(m);
        }
        m.send(
            from,
            Packet(
                if ok { term } else { self.state.term },
                Body::Vote { is_trial, ok },
            ),
        );
    }

    pub(super) fn count_vote(&mut self, from: usize, m: &mut Machine) {
        self.votes.insert(from);
        self.votes.retain(|&node| m.is_member(node));
        if !m.is_majority(self.votes.len()) || m.setup.habit == Habit::CountsAtTimeout && from != m.id {
            return;
        } else if self.role == Role::PreCandidate {
            return self.campaign(false, m);
        }
        self.role = Role::Leader;
        m.print("leader");
        self.reset_timer(m);
        for peer in &mut self.peers {
            let matched = if m.has("stale-match") { peer.matched } else { 0 };
            *peer = Peer {
                next: self.state.log.end() + 1,
                matched,
                echo: (0, 0),
            };
        }
        if !m.has("figure-8") && !m.setup.logs_reads {
            self.propose(Command::Nothing, m);
        } else if m.setup.habit != Habit::Lazy {
            self.broadcast(ENTRIES_MAX, m);
        }
        self.term_start = self.state.log.end();
    }
}

//! Log replication, commits and snapshots.

use steps::Outcome;

use super::{Body, Command, ENTRIES_MAX, Echo, Entry, LEASE_MS, Log, MEMBERS, Machine, Peer, Raft};

impl Raft {
    pub(super) fn accept_call(&mut self, call: usize, command: Command, m: &mut Machine) {
        if let Some((earlier, _)) = self
            .writes
            .insert(self.state.log.end() + 1, (call, self.state.term))
        {
            m.respond(earlier, Outcome::Info);
        }
        self.propose(command, m);
    }

    pub(super) fn propose(&mut self, command: Command, m: &mut Machine) {
        let (index, entry) = (self.state.log.end() + 1, (self.state.term, command));
        self.state.log.put(index, entry);
        self.update_members(m);
        self.broadcast(ENTRIES_MAX, m);
        self.advance_commit(m);
        if !m.has("leader-log-not-stored") {
            self.save_entry(index, entry, m);
        }
    }

    pub(super) fn broadcast(&self, limit: usize, m: &mut Machine) {
        m.peers()
            .into_iter()
            .for_each(|peer| self.replicate(peer, limit, m));
    }

    fn replicate(&self, peer: usize, limit: usize, m: &mut Machine) {
        let index = self.peers[peer].next - 1;
        let (log, data) = match (m.setup.bug, &self.old_log) {
            ("stale-prefix", Some(old)) if (old.start.1..old.end()).contains(&index) => (old, &old.data),
            ("relayed-snapshot", Some(old)) => (&self.state.log, &old.data),
            _ => (&self.state.log, &self.state.log.data),
        };
        let echo = (self.read_number, m.now_ms + LEASE_MS);
        let body = match index.checked_sub(log.start.1) {
            None => Body::Install {
                log: Log {
                    entries: Vec::new(),
                    start: log.start,
                    data: data.clone(),
                },
                echo,
            },
            Some(skipped) => Body::Append {
                after: (log.term(index), index),
                entries: log.entries.iter().skip(skipped).take(limit).copied().collect(),
                commit: self.commit,
                echo,
            },
        };
        self.send(peer, body, m);
    }

    pub(super) fn appended(
        &mut self,
        from: usize,
        mut index: usize,
        retry_after: Option<usize>,
        mut echo: Echo,
        m: &mut Machine,
    ) {
        let (end, peer) = (self.state.log.end(), &mut self.peers[from]);
        match m.setup.bug {
            "stale-confirmation" => echo.0 = self.read_number,
            "lease-from-response" => echo.1 = m.now_ms + LEASE_MS,
            "match-whole-log" if retry_after.is_none() => index = end,
            _ => {}
        }
        peer.echo = (peer.echo.0.max(echo.0), peer.echo.1.max(echo.1));
        let sends = match retry_after {
            None if index >= peer.next => {
                (peer.matched, peer.next) = (peer.matched.max(index), index.min(end) + 1);
                peer.next <= end
            }
            None => {
                peer.matched = peer.matched.max(index);
                false
            }
            Some(after) if index + 1 == peer.next => {
                peer.next = after + 1;
                peer.next > peer.matched
            }
            Some(_) => false,
        };
        self.advance_commit(m);
        if sends {
            self.replicate(from, ENTRIES_MAX, m);
        }
    }

    pub(super) fn count_nodes(&self, m: &Machine, test: impl Fn(&Peer) -> bool) -> usize {
        usize::from(m.is_member(m.id))
            + m.peers()
                .into_iter()
                .filter(|&peer| test(&self.peers[peer]))
                .count()
    }

    fn advance_commit(&mut self, m: &Machine) {
        let is_committed = |&index: &usize| {
            let copies =
                self.count_nodes(m, |peer| peer.matched >= index) + usize::from(m.has("minority-commit"));
            m.is_majority(copies)
                && (self.state.log.term(index) == self.state.term
                    || m.has("figure-8")
                    || m.has("commit-old-term"))
        };
        self.commit = (self.commit + 1..=self.state.log.end())
            .rfind(is_committed)
            .unwrap_or(self.commit);
    }

    /// Returns the index of the response, and for a rejection the index after which the leader should retry.
    pub(super) fn append(
        &mut self,
        (term, after): (u64, usize),
        entries: &[Entry],
        commit: usize,
        m: &Machine,
    ) -> (usize, Option<usize>) {
        let log = &mut self.state.log;
        if after > log.end() {
            return (after, Some(log.end()));
        } else if after > log.start.1 && log.term(after) != term && !m.has("no-previous-term") {
            let older = (self.commit..after).rfind(|&index| log.term(index) != log.term(after));
            return (after, Some(older.unwrap_or(self.commit.min(after - 1))));
        } else if after < log.start.1 && m.has("skipped-entries-count") {
            return (after + entries.len(), None);
        } else if m.has("always-truncate") {
            log.entries.truncate(after.saturating_sub(log.start.1));
        }
        for (index, &entry) in (after + 1..).zip(entries) {
            let log = &mut self.state.log;
            if log.term(index) != entry.0 && !(m.has("keep-conflicts") && index <= log.end()) {
                log.put(index, entry);
                self.save_entry(index, entry, m);
            }
        }
        let limit = if m.has("commit-past-append") {
            self.state.log.end()
        } else {
            after + entries.len()
        };
        if !(m.has("install-stops-commits") && self.installs > 0) {
            self.commit = self.commit.max(commit.min(limit));
        }
        (after + entries.len(), None)
    }

    pub(super) fn install(&mut self, mut snapshot: Log, m: &mut Machine) {
        if snapshot.start.1 <= self.commit {
            return;
        }
        if m.has("install-keeps-pending-members")
            && let Some(members) = self.pending_members()
        {
            snapshot.data.execute(Command::Write(MEMBERS, members));
        }
        let old_log = self.old_log.insert(self.state.log.clone());
        old_log.entries.truncate(snapshot.start.1 - old_log.start.1);
        self.installs += 1;
        if m.has("snapshot-clears-log") {
            self.state.log.entries.clear();
        }
        (self.commit, self.applied) = (snapshot.start.1, snapshot.start.1);
        if !(m.has("snapshot-not-applied") || m.has("second-snapshot") && self.installs > 1) {
            self.data = snapshot.data.clone();
        }
        self.state.log.compact(snapshot.start, snapshot.data);
        let later = self.writes.split_off(&(self.commit + 1));
        let earlier = std::mem::replace(&mut self.writes, later).into_values();
        earlier.for_each(|(call, _)| m.respond(call, Outcome::Info));
        if !m.has("snapshot-not-stored") {
            self.save_all(m);
        }
    }

    pub(super) fn take_snapshot(&mut self, m: &mut Machine) {
        if self.applied == self.state.log.start.1 {
            return;
        }
        let mut data = self.data.clone();
        if m.has("pending-members-in-snapshot") {
            data.execute(Command::Write(MEMBERS, m.members));
        }
        self.state
            .log
            .compact((self.state.log.term(self.applied), self.applied), data);
        self.old_log = None;
        self.save_all(m);
        m.print("took a snapshot");
    }
}

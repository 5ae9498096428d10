//! A simulated Raft. It has the bugs of `harness/tests/subjects/raft`, whose README describes them, and the deep bugs
//! that `styles` lists.

mod operator;

use std::collections::{BTreeMap, BTreeSet};

use steps::Outcome;

use super::cluster::Replica;
use super::registers::{Command, Registers};
use super::styles::Habit;
use operator::{MEMBERS, Transfer};

const TICK_MS: u64 = 20;
const ELECTION_TICKS: u64 = 10;
const LEASE_MS: u64 = 180;
const SNAPSHOT_GAP: usize = 8;
const ENTRIES_MAX: usize = 4;

type Machine = super::cluster::Machine<Packet>;
type Entry = (u64, Command);

#[derive(Debug, Clone)]
pub struct Packet(u64, Body);

#[derive(Debug, Clone)]
enum Body {
    Ask {
        is_trial: bool,
        last: (u64, usize),
    },
    Vote {
        is_trial: bool,
        ok: bool,
    },
    Append {
        after: (u64, usize),
        entries: Vec<Entry>,
        commit: usize,
        echo: Echo,
    },
    Install {
        log: Log,
        echo: Echo,
    },
    Appended {
        index: usize,
        retry_after: Option<usize>,
        echo: Echo,
    },
    Stale,
    TakeOver,
}

/// The number of a read, and the end of a lease.
type Echo = (usize, u64);

/// A snapshot, and the entries after it.
#[derive(Debug, Clone, Default)]
struct Log {
    start: (u64, usize),
    data: Registers,
    entries: Vec<Entry>,
}

impl Log {
    fn end(&self) -> usize {
        self.start.1 + self.entries.len()
    }

    fn term(&self, index: usize) -> u64 {
        match index.checked_sub(self.start.1) {
            None => 0,
            Some(0) => self.start.0,
            Some(offset) => self.entries.get(offset - 1).map_or(0, |entry| entry.0),
        }
    }

    fn put(&mut self, index: usize, entry: Entry) {
        if index > self.start.1 && index <= self.end() + 1 {
            self.entries.truncate(index - self.start.1 - 1);
            self.entries.push(entry);
        }
    }

    fn compact(&mut self, start: (u64, usize), data: Registers) {
        let skipped = if self.term(start.1) == start.0 {
            start.1 - self.start.1
        } else {
            self.entries.len()
        };
        self.entries.drain(..skipped);
        (self.start, self.data) = (start, data);
    }
}

#[derive(Clone, Default)]
pub struct Disk {
    term: u64,
    vote: Option<usize>,
    log: Log,
    has_joined: bool,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Role {
    #[default]
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

#[derive(Clone, Copy, Default)]
struct Peer {
    next: usize,
    matched: usize,
    echo: Echo,
}

#[derive(Default)]
pub struct Raft {
    state: Disk,
    written: Disk,
    synced: Disk,
    role: Role,
    has_leader: bool,
    /// The ticks since the timer was reset, the ticks of its timeout, and the time of the last tick.
    ticks: u64,
    timeout: u64,
    ticked_ms: u64,
    next_timer_ms: u64,
    embargo_ms: u64,
    votes: BTreeSet<usize>,
    peers: [Peer; 5],
    commit: usize,
    applied: usize,
    data: Registers,
    term_start: usize,
    read_number: usize,
    /// By index: the call, and the term of its entry.
    writes: BTreeMap<usize, (usize, u64)>,
    /// The call, its command, the index that it waits for, and its number.
    reads: Vec<(usize, Command, usize, usize)>,
    /// The calls that wait for the next heartbeat.
    queue: Vec<(usize, Command)>,
    transfer: Transfer,
    /// For bugs: the log that the current snapshot has replaced, if a leader sent it, and the number of such snapshots.
    old_log: Option<Log>,
    installs: usize,
}

impl Raft {
    fn send(&self, to: usize, body: Body, m: &mut Machine) {
        m.send(to, Packet(self.state.term, body));
    }

    fn save_state(&mut self, m: &Machine) {
        (self.written.term, self.written.vote) = (self.state.term, self.state.vote);
        if !m.has("no-vote-sync") {
            self.sync(m);
        }
    }

    fn save_entry(&mut self, index: usize, entry: Entry, m: &Machine) {
        if !m.has("replay-keeps-conflicts") || index > self.written.log.end() {
            self.written.log.put(index, entry);
        }
        if !m.has("no-sync") {
            self.sync(m);
        }
    }

    fn sync(&mut self, m: &Machine) {
        if !m.has("no-directory-sync") || self.synced.log.start == self.written.log.start {
            self.synced = self.written.clone();
        }
    }

    fn save_all(&mut self, m: &Machine) {
        self.written = self.state.clone();
        if m.has("compaction-loses-tail") {
            self.written.log.entries.clear();
        }
        self.sync(m);
        if m.has("no-snapshot-sync") {
            self.synced = Disk::default();
        }
    }

    fn reset_timer(&mut self, m: &mut Machine) {
        (self.ticks, self.timeout) = (0, m.draw(ELECTION_TICKS));
        if !m.setup.counts_ticks {
            self.ticked_ms = m.now_ms;
        }
    }

    fn follow(&mut self, term: u64, has_leader: bool, m: &mut Machine) {
        if term > self.state.term || m.has("append-clears-vote") {
            (self.state.term, self.state.vote) = (term, None);
            self.save_state(m);
        }
        if m.has("fail-on-step-down") {
            let writes = std::mem::take(&mut self.writes).into_values();
            writes.for_each(|(call, _)| m.respond(call, Outcome::Fail));
        }
        if has_leader || self.role == Role::Leader {
            self.reset_timer(m);
        }
        if has_leader {
            self.embargo_ms = m.now_ms + ELECTION_TICKS * TICK_MS;
        }
        (self.role, self.has_leader) = (Role::Follower, has_leader);
        self.reads
            .drain(..)
            .for_each(|read| m.respond(read.0, Outcome::Fail));
        self.queue
            .drain(..)
            .for_each(|(call, _)| m.respond(call, Outcome::Fail));
    }

    fn has_embargo(&self, m: &Machine) -> bool {
        m.setup.has_leases() && (self.role == Role::Leader || m.now_ms < self.embargo_ms)
    }

    fn last(&self, m: &Machine) -> (u64, usize) {
        let log = &self.state.log;
        let is_forgotten = m.has("snapshot-without-term") && log.entries.is_empty();
        (if is_forgotten { 0 } else { log.term(log.end()) }, log.end())
    }

    fn campaign(&mut self, is_trial: bool, m: &mut Machine) {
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

    fn vote(&mut self, from: usize, term: u64, is_trial: bool, last: (u64, usize), m: &mut Machine) {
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

    fn count_vote(&mut self, from: usize, m: &mut Machine) {
        self.votes.insert(from);
        self.votes.retain(|&node| m.is_member(node));
        if !m.is_majority(self.votes.len()) || m.setup.habit == Habit::CountsAtTimeout && from != m.id {
            return;
        } else if self.role == Role::PreCandidate {
            return self.campaign(false, m);
        }
        self.role = Role::Leader;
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

    fn accept_call(&mut self, call: usize, command: Command, m: &mut Machine) {
        if let Some((earlier, _)) = self
            .writes
            .insert(self.state.log.end() + 1, (call, self.state.term))
        {
            m.respond(earlier, Outcome::Info);
        }
        self.propose(command, m);
    }

    fn propose(&mut self, command: Command, m: &mut Machine) {
        let (index, entry) = (self.state.log.end() + 1, (self.state.term, command));
        self.state.log.put(index, entry);
        self.update_members(m);
        self.broadcast(ENTRIES_MAX, m);
        self.advance_commit(m);
        if !m.has("leader-log-not-stored") {
            self.save_entry(index, entry, m);
        }
    }

    fn broadcast(&self, limit: usize, m: &mut Machine) {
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

    fn appended(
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

    fn count_nodes(&self, m: &Machine, test: impl Fn(&Peer) -> bool) -> usize {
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
    fn append(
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
        self.commit = self.commit.max(commit.min(limit));
        (after + entries.len(), None)
    }

    fn install(&mut self, mut snapshot: Log, m: &mut Machine) {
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

    fn take_snapshot(&mut self, m: &Machine) {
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
    }

    /// Applies entries, serves reads, and sets the timer.
    fn finish_event(&mut self, m: &mut Machine) {
        while self.applied < self.commit.min(self.state.log.end()) {
            let (term, command) = self.state.log.entries[self.applied - self.state.log.start.1];
            let outcome = self.data.execute(command);
            self.applied += 1;
            if let Some((call, own_term)) = self.writes.remove(&self.applied) {
                let is_own = own_term == term || m.has("index-without-term");
                m.respond(call, if is_own { outcome } else { Outcome::Fail });
            }
            // This bug needs a follower that compacts before its leader.
            let is_postponed = m.has("skipped-entries-count") && self.role == Role::Leader;
            if self.applied - self.state.log.start.1 >= SNAPSHOT_GAP && !m.setup.logs_reads && !is_postponed {
                self.take_snapshot(m);
            }
        }
        self.update_members(m);
        self.continue_transfer(m);
        if self.role == Role::Leader && !self.may_lead(m) {
            self.broadcast(ENTRIES_MAX, m);
            self.follow(self.state.term, false, m);
        }
        for read @ (call, command, index, number) in std::mem::take(&mut self.reads) {
            if self.applied >= index && m.is_majority(self.count_nodes(m, |peer| peer.echo.0 >= number)) {
                m.respond(call, self.data.execute(command));
            } else {
                self.reads.push(read);
            }
        }
        let ticks = if m.setup.counts_ticks {
            1
        } else {
            self.ticks_left().max(1)
        };
        self.next_timer_ms = self.ticked_ms + ticks * TICK_MS;
    }

    fn ticks_left(&self) -> u64 {
        (if self.role == Role::Leader {
            2
        } else {
            self.timeout
        })
        .saturating_sub(self.ticks)
    }
}

impl Replica for Raft {
    type Packet = Packet;
    type Disk = Disk;

    fn start(mut disk: Disk, m: &mut Machine) -> Raft {
        if m.has("term-not-stored") {
            disk.term = disk.log.term(disk.log.end());
        }
        disk.vote
            .take_if(|_| m.has("vote-not-stored") || m.has("term-not-stored"));
        let mut raft = Raft {
            commit: disk.log.start.1,
            applied: disk.log.start.1,
            data: disk.log.data.clone(),
            embargo_ms: if m.has("lease-forgotten") {
                0
            } else {
                m.now_ms + ELECTION_TICKS * TICK_MS
            },
            ticked_ms: m.now_ms,
            written: disk.clone(),
            synced: disk.clone(),
            state: disk,
            ..Raft::default()
        };
        raft.reset_timer(m);
        raft.finish_event(m);
        raft
    }

    fn disks(&self) -> [&Disk; 2] {
        [&self.written, &self.synced]
    }

    fn receive(&mut self, from: usize, Packet(mut term, mut body): Packet, m: &mut Machine) {
        if m.has("shuts-down-early") && !self.state.has_joined && !self.may_lead(m) {
            return;
        }
        let is_proposed = matches!(
            body,
            Body::Ask { is_trial: true, .. }
                | Body::Vote {
                    is_trial: true,
                    ok: true
                }
        );
        if matches!(body, Body::Ask { is_trial: false, .. }) && self.has_embargo(m) {
            return;
        } else if term > self.state.term && !is_proposed {
            let is_rival = self.role == Role::Candidate && matches!(body, Body::Ask { .. });
            self.follow(term, false, m);
            if is_rival && m.setup.habit == Habit::SilentRivals {
                return;
            }
        }
        match (m.setup.bug, &mut body) {
            ("stale-vote", Body::Vote { is_trial: false, .. })
            | ("stale-append-response", Body::Appended { .. })
            | ("accept-old-leader", Body::Append { .. }) => term = self.state.term,
            (
                "vote-at-follower",
                Body::Vote {
                    is_trial: false,
                    ok: true,
                },
            ) if self.role == Role::Follower && self.votes.len() == 1 => {
                (self.role, term) = (Role::Candidate, self.state.term);
            }
            ("count-pre-votes", Body::Vote { is_trial, .. })
                if self.role == Role::Candidate && term == self.state.term =>
            {
                *is_trial = false;
            }
            _ => {}
        }
        match body {
            Body::Ask { .. } | Body::Append { .. } | Body::Install { .. } if term < self.state.term => {
                self.send(from, Body::Stale, m);
            }
            Body::Ask { is_trial, last } => self.vote(from, term, is_trial, last, m),
            Body::Vote { is_trial, ok: true } if term == self.state.term + u64::from(is_trial) => {
                if self.role
                    == if is_trial {
                        Role::PreCandidate
                    } else {
                        Role::Candidate
                    }
                {
                    self.count_vote(from, m);
                }
            }
            Body::Append {
                after,
                entries,
                commit,
                echo,
            } => {
                self.follow(term, true, m);
                let (index, retry_after) = self.append(after, &entries, commit, m);
                self.send(
                    from,
                    Body::Appended {
                        index,
                        retry_after,
                        echo,
                    },
                    m,
                );
            }
            Body::Install { log, echo } => {
                self.follow(term, true, m);
                self.send(
                    from,
                    Body::Appended {
                        index: log.start.1,
                        retry_after: None,
                        echo,
                    },
                    m,
                );
                self.install(log, m);
            }
            Body::Appended {
                index,
                retry_after,
                echo,
            } if term == self.state.term && self.role == Role::Leader => {
                self.appended(from, index, retry_after, echo, m);
            }
            Body::TakeOver if term == self.state.term => self.take_over(m),
            Body::Vote { .. } | Body::Appended { .. } | Body::Stale | Body::TakeOver => {}
        }
        self.finish_event(m);
    }

    fn request(&mut self, call: usize, command: Command, m: &mut Machine) {
        let (is_read, is_leader) = (matches!(command, Command::Read(_)), self.role == Role::Leader);
        let is_starting =
            m.setup.habit == Habit::ServesLate && self.commit < self.term_start && !m.has("figure-8");
        if is_read && (m.has("follower-reads") && self.has_leader || m.has("local-reads") && is_leader) {
            m.respond(call, self.data.execute(command));
        } else if !is_leader || !is_read && (is_starting || self.is_transferring(m)) {
            m.respond(call, Outcome::Fail);
        } else if is_read && !m.setup.logs_reads {
            let has_lease =
                m.setup.has_leases() && m.is_majority(self.count_nodes(m, |peer| m.now_ms < peer.echo.1));
            let index = self
                .commit
                .max(if m.has("early-reads") { 0 } else { self.term_start });
            if has_lease || m.has("unconfirmed-reads") {
                self.reads.push((call, command, index, 0));
            } else {
                self.read_number += 1;
                self.reads.push((call, command, index, self.read_number));
                self.broadcast(0, m);
            }
        } else if m.setup.habit == Habit::QueuesCalls {
            self.queue.push((call, command));
        } else {
            self.accept_call(call, command, m);
        }
        self.finish_event(m);
    }

    fn operate(&mut self, call: usize, request: &str, member: usize, m: &mut Machine) {
        self.serve_operator(call, request, member, m);
        self.finish_event(m);
    }

    fn lists(&self, member: usize) -> bool {
        self.committed_members() & 1 << member != 0
    }

    fn disk_of_new_member() -> Disk {
        Disk {
            has_joined: true,
            ..Disk::default()
        }
    }

    fn next_timer_ms(&self) -> u64 {
        self.next_timer_ms
    }

    fn fire_timers(&mut self, m: &mut Machine) {
        self.ticks += if m.setup.counts_ticks {
            1
        } else {
            (m.now_ms - self.ticked_ms) / TICK_MS
        };
        self.ticked_ms = m.now_ms;
        if self.ticks_left() == 0 && self.role == Role::Leader {
            self.ticks = 0;
            if self.queue.is_empty() {
                self.broadcast(ENTRIES_MAX, m);
            }
            for (call, command) in std::mem::take(&mut self.queue) {
                self.accept_call(call, command, m);
            }
        } else if self.ticks_left() == 0 && self.role == Role::Candidate && m.is_majority(self.votes.len()) {
            self.count_vote(m.id, m);
        } else if self.ticks_left() == 0 && !self.has_embargo(m) && self.may_lead(m) {
            let is_retry = self.role == Role::Candidate && m.setup.habit == Habit::SinglePreVote;
            self.campaign(m.setup.has_pre_vote && !is_retry, m);
        }
        self.finish_event(m);
    }
}

//! A simulated Raft. It has the bugs of `harness/tests/subjects/raft`, whose README describes them, and the deep bugs
//! that `styles` lists.

mod election;
mod operator;
mod replication;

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

    /// These names plant no bug, but other habits of printing.
    fn print_position(&self, m: &mut Machine) {
        let is_silent = m.has("only-leader-prints") && self.role != Role::Leader
            || m.has("buffered-lines") && !(self.applied + 3 * m.id).is_multiple_of(10)
            || m.has("third-is-silent") && m.id == 2;
        if !is_silent {
            m.position = Some(self.applied as u64);
        }
    }

    /// Applies entries, serves reads, and sets the timer.
    fn finish_event(&mut self, m: &mut Machine) {
        while self.applied < self.commit.min(self.state.log.end()) {
            let (term, command) = self.state.log.entries[self.applied - self.state.log.start.1];
            let outcome = self.data.execute(command);
            self.applied += 1;
            self.print_position(m);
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

//! The reads of a simulated node, and its polls as a learner.

use super::node::{Node, Output, Timer};
use super::style::{Bug, Gathering, Habit, Reading};
use super::wire::{Kind, Packet};

pub const POLL_MS: u64 = 400;
/// The numbers of polls begin above the numbers of reads.
const FIRST_POLL: u32 = 1000;

#[derive(Default)]
pub struct Reader {
    queries: Vec<Query>,
    polls: u32,
    /// Until this time, a buggy reader repeats that it has found no value.
    empty_until_ms: u64,
}

/// A request for the votes of the acceptors.
struct Query {
    number: u32,
    /// Empty for a poll.
    calls: Vec<usize>,
    unasked: Vec<usize>,
    /// The acceptors that have responded or failed.
    done: Vec<usize>,
    reports: Vec<(usize, Packet)>,
}

impl Node {
    pub fn on_read(&mut self, call: usize) {
        let (voted, value) = self.own_vote();
        let is_acceptor = self.id < self.style.acceptors;
        match self.style.reading {
            _ if self.style.has(Habit::Leases) => self.on_proposal(call, 0),
            _ if self.decision.is_some() => self.emit(Output::Return(call, self.decision)),
            _ if self.has(Bug::ReadsOwnVote) && voted != 0 => self.emit(Output::Return(call, Some(value))),
            Reading::Local | Reading::Polls => self.emit(Output::Return(call, Some(0))),
            _ if self.has(Bug::EmptyAfterOwnPromise)
                && is_acceptor
                && voted == 0
                && self.state.promised != 0
                || self.now_ms < self.reader.empty_until_ms =>
            {
                self.emit(Output::Return(call, Some(0)))
            }
            Reading::Prepares => self.on_proposal(call, 0),
            Reading::Queries => match self.reader.queries.first_mut() {
                Some(open) if self.bug == Some(Bug::ReadsShareQuery) => open.calls.push(call),
                _ => self.begin_query(call as u32 + 1, vec![call]),
            },
        }
    }

    pub fn poll_acceptors(&mut self) {
        if self.decision.is_none() {
            self.reader.queries.clear();
            self.reader.polls += 1;
            self.begin_query(FIRST_POLL + self.reader.polls, Vec::new());
            self.set_timer(POLL_MS, Timer::Learn);
        }
    }

    fn begin_query(&mut self, number: u32, calls: Vec<usize>) {
        self.reader.queries.push(Query {
            number,
            calls,
            unasked: (0..self.style.acceptors).collect(),
            done: Vec::new(),
            reports: Vec::new(),
        });
        self.ask_further(self.reader.queries.len() - 1);
    }

    fn ask_further(&mut self, position: usize) {
        let query = &mut self.reader.queries[position];
        let count = match self.style.gathering {
            Gathering::Sequential => 1,
            _ => query.unasked.len(),
        };
        let number = query.number;
        for to in Vec::from_iter(query.unasked.drain(..count)) {
            self.emit(Output::Send(to, Packet::new(Kind::Query, number, 0), None));
        }
        self.set_timer(self.style.timeout_ms, Timer::Query(number));
    }

    pub fn on_report(&mut self, from: usize, report: Packet) {
        let (is_lax, counts_copies) = (self.has(Bug::StaleReports), self.has(Bug::DuplicateReports));
        let mut queries = self.reader.queries.iter();
        let Some(position) = queries.rposition(|it| it.number == report.ballot || is_lax) else {
            return;
        };
        let query = &mut self.reader.queries[position];
        query.reports.retain(|it| it.0 != from || counts_copies);
        query.reports.push((from, report));
        query.done.push(from);
        self.review_query(position, false);
    }

    /// `peer` is `None` after a timeout.
    pub fn on_failed_query(&mut self, number: u32, peer: Option<usize>) {
        if let Some(position) = self.reader.queries.iter().position(|it| it.number == number) {
            self.reader.queries[position].done.extend(peer);
            self.review_query(position, peer.is_none());
        }
    }

    fn review_query(&mut self, position: usize, is_late: bool) {
        let query = &self.reader.queries[position];
        let is_over = query.unasked.is_empty()
            && (is_late || (0..self.style.acceptors).all(|it| query.done.contains(&it)));
        let needed = self.quorum(Kind::Prepare) - usize::from(self.has(Bug::FewReports));
        let has_quorum = query.reports.len() >= needed
            || self.has(Bug::TimeoutEndsRead) && is_over && !query.reports.is_empty();
        if has_quorum && (is_over || self.style.gathering != Gathering::All) {
            let Query { calls, reports, .. } = self.reader.queries.remove(position);
            self.conclude(&calls, &Vec::from_iter(reports.into_iter().map(|it| it.1)));
        } else if is_over {
            for call in self.reader.queries.remove(position).calls {
                self.emit(Output::Return(call, None));
            }
        } else if !query.unasked.is_empty() {
            self.ask_further(position);
        }
    }

    fn conclude(&mut self, calls: &[usize], reports: &[Packet]) {
        let result = self.result_of(reports);
        if let Some(value @ 1..) = result.filter(|_| calls.is_empty()) {
            self.learn(value);
        }
        if result == Some(0) && self.has(Bug::EmptyReadCached) {
            self.reader.empty_until_ms = self.now_ms + 60_000;
        }
        for &call in calls {
            match result {
                Some(_) => self.emit(Output::Return(call, result)),
                None => self.on_proposal(call, 0),
            }
        }
    }

    /// 0 if no value is chosen. `None` if only a ballot can tell.
    fn result_of(&self, reports: &[Packet]) -> Option<u32> {
        let count = |test: &dyn Fn(&Packet) -> bool| reports.iter().filter(|it| test(it)).count();
        let quorum = self.quorum(Kind::Accept).min(reports.len());
        let votes = || reports.iter().filter(|it| it.other != 0);
        let highest = votes().max_by_key(|it| it.other).map_or(0, |it| it.value);
        let chosen = votes().find(|vote| count(&|it| it.other == vote.other) >= quorum);
        let common = votes().find(|vote| count(&|it| it.value == vote.value) >= quorum);
        match self.bug {
            _ if highest == 0 => Some(0),
            _ if chosen.is_some() => chosen.map(|it| it.value),
            Some(Bug::MixedVotesAreNoValue) => Some(common.map_or(0, |it| it.value)),
            Some(Bug::ReadsHighestVote) => Some(highest),
            Some(Bug::ReadsCommonValue) => common.map(|it| it.value),
            Some(Bug::FirstReportIsEmpty) if reports[0].other == 0 => Some(0),
            Some(Bug::LastReportIsEmpty) if reports[reports.len() - 1].other == 0 => Some(0),
            Some(Bug::ReadsUncontestedVote) if votes().all(|it| it.value == highest) => Some(highest),
            Some(Bug::ConflictIsNoValue) if votes().any(|it| it.value != highest) => Some(0),
            Some(Bug::ReadsHighestOfFullQuorum) if votes().count() == reports.len() => Some(highest),
            _ => None,
        }
    }
}

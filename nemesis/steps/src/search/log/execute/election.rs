//! Makes a chosen node the leader, with the votes of a chosen group.

use super::moves::{Election, Talk, Until};
use super::player::{Player, Standing};
use crate::search::Played;
use crate::search::log::recognise::{Method, Sign, Victory};
use crate::trace::{Message, Operation, Outcome};

/// The most deliveries of one attempt, for each member.
const DELIVERIES_MAX: usize = 20;
/// The most further attempts of an election after split votes.
const SPLIT_VOTES_MAX: usize = 4;

/// The most waits of a voter before an attempt.
const LOYALTY_WAITS_MAX: usize = 4;
/// The most waits for a timeout. A wait has a limited number of ticks, which a program may count.
const TIMEOUT_WAITS_MAX: usize = 3;

impl Player<'_> {
    pub(crate) fn elect(&mut self, election: &Election) -> Played<Option<Victory>> {
        let mut split_votes = 0;
        for (attempt, &method) in election.methods.iter().enumerate() {
            let start = self.now();
            let mut won = match method {
                Method::Open => self.run_freely(election)?,
                Method::Together => self.run_together(election)?,
                _ => {
                    self.begin_attempt(&election.group, method)?;
                    self.collect_votes(election)?
                }
            };
            while won.is_none()
                && !(method.is_open() || method == Method::Held)
                && split_votes < SPLIT_VOTES_MAX
                && self.uses("split-votes")
                && self.has_won_only_pre_vote(election)
            {
                split_votes += 1;
                self.time_out(election.group[0])?;
                won = self.collect_votes(election)?;
            }
            if won.is_some() && election.is_unfinished {
                break;
            }
            if let Some((leader, announced)) = won {
                let is_late =
                    announced == 0 && !method.is_open() && matches!(election.sign, Sign::Completes(_));
                let broadcasts = if is_late {
                    self.broadcasts_before_call(leader)
                } else {
                    announced
                };
                for &voter in election
                    .group
                    .iter()
                    .filter(|_| !method.is_open() && announced > 0)
                {
                    self.standings[voter] = Standing::WithoutLeader;
                }
                self.standings[leader] = Standing::Leading;
                return Ok(Some(Victory {
                    leader,
                    attempt,
                    start,
                    broadcasts,
                    is_late,
                    follows_split_vote: split_votes > 0,
                }));
            }
        }
        Ok(None)
    }

    /// Whether a failed attempt has passed its first phase. The candidate's log is then good enough, and only a voter that
    /// has timed out too can have stopped the candidate.
    fn has_won_only_pre_vote(&self, election: &Election) -> bool {
        self.broadcasts(election.group[0]) > 0
            && match election.sign {
                Sign::Broadcasts(_) | Sign::Claim => true,
                Sign::Completes(_) => self
                    .trace()
                    .calls
                    .last()
                    .is_some_and(|call| call.outcome == Outcome::Fail),
                Sign::Heartbeat { .. } => false,
            }
    }

    /// Fires the election timer of a node. A node that believes that it leads sends a heartbeat instead.
    pub(crate) fn time_out(&mut self, node: usize) -> Played {
        self.time_out_within(node, &[])
    }

    fn time_out_within(&mut self, node: usize, group: &[usize]) -> Played {
        self.unblock(&[node])?;
        self.began[node] = self.now();
        let is_first = self.now() == 0;
        let mut first_wait_ms = None;
        for _ in 0..TIMEOUT_WAITS_MAX {
            self.wait_within(node, self.pace.timeout_limit_ms(), group)?;
            if self.now() == 1 && self.waited_ms <= 1 {
                // These messages are from the start of the node, when some peers did not listen yet.
                self.began[node] = self.now();
                continue;
            }
            first_wait_ms.get_or_insert(self.waited_ms);
            // The timeout of a call is no campaign.
            if self.has_output()
                && (!self.has_background() || self.sent_in(self.now() - 1).any(|it| it.from == node))
            {
                break;
            }
        }
        let standing = std::mem::replace(&mut self.standings[node], Standing::WithoutLeader);
        let elapsed_ms = first_wait_ms.unwrap_or_default();
        if self.has_output() && standing == Standing::Following {
            self.pace.record_timeout(elapsed_ms);
        } else if self.has_output() && is_first {
            self.pace.record_first_timeout(elapsed_ms);
        }
        Ok(())
    }

    fn begin_attempt(&mut self, group: &[usize], method: Method) -> Played {
        let (candidate, voters) = (group[0], &group[1..]);
        if method == Method::Held {
            return Ok(());
        }
        if self.standings[candidate] == Standing::Leading {
            self.depose(candidate, voters)?;
        }
        if let Method::VotersFirst(limit_ms) = method {
            for &voter in voters {
                if self.standings[voter] == Standing::Leading {
                    let others = Vec::from_iter(group.iter().copied().filter(|&node| node != voter));
                    self.depose(voter, &others)?;
                }
                if self.standings[voter] == Standing::Following {
                    self.outlast_loyalty(voter, limit_ms, group)?;
                }
            }
            // A message would wake the overdue election timer of any other voter.
            return self.time_out_within(candidate, group);
        }
        if method == Method::TwoTimeouts {
            self.time_out(candidate)?;
        }
        self.time_out(candidate)
    }

    /// Runs the timers of a voter for a time, or else until it sends something.
    fn outlast_loyalty(&mut self, voter: usize, limit_ms: Option<u64>, group: &[usize]) -> Played {
        let mut left_ms = limit_ms.unwrap_or(self.pace.timeout_limit_ms());
        for _ in 0..LOYALTY_WAITS_MAX {
            self.wait_within(voter, left_ms, group)?;
            left_ms = left_ms.saturating_sub(self.waited_ms);
            // An early message is no campaign, but perhaps a check of a connection.
            let is_campaign = limit_ms.is_none_or(|limit_ms| 4 * self.silence_ms(voter) >= 3 * limit_ms);
            if self.sent_in(self.now() - 1).next().is_some() && is_campaign {
                self.standings[voter] = Standing::WithoutLeader;
            }
            if left_ms == 0 || is_campaign {
                break;
            }
        }
        Ok(())
    }

    /// How long the timers of a node have run since it last got a message from a leader.
    fn silence_ms(&self, node: usize) -> u64 {
        let trace = self.trace();
        let is_from_leader = |step: usize| {
            trace.delivered(step).is_some_and(|index| {
                !self.background[index] && self.standings[trace.messages[index].from] == Standing::Leading
            })
        };
        let own = (0..self.now())
            .rev()
            .filter(|&step| trace.actor(step) == Some(node));
        own.take_while(|&step| !is_from_leader(step))
            .map(|step| trace.steps[step].elapsed_ms)
            .sum()
    }

    /// Lets a former leader find out from its peers that its term is over.
    fn depose(&mut self, node: usize, peers: &[usize]) -> Played {
        if self.next_fresh(node, peers, false).is_none() {
            self.time_out(node)?;
        }
        self.standings[node] = Standing::WithoutLeader;
        self.talk(&Talk::new(node, peers, Until::Silence))
    }

    /// Returns the winner and the number of its broadcasts.
    fn collect_votes(&mut self, election: &Election) -> Played<Option<(usize, usize)>> {
        let (candidate, voters) = (election.group[0], &election.group[1..]);
        let (mut probed, start) = (0, self.now());
        for _ in 0..DELIVERIES_MAX * election.group.len() {
            if self.next_fresh(candidate, voters, false).is_none() {
                self.unblock(&election.group)?;
            }
            let (broadcasts, next) = (
                self.broadcasts(candidate),
                self.next_fresh(candidate, voters, false),
            );
            // An election that has to end with a write ignores claims.
            if !matches!(election.sign, Sign::Completes(_))
                && let Some(leader) = self.claimant(&election.group, start)
            {
                self.began[leader] = self.began[leader].max(self.began[candidate]);
                return Ok(Some((leader, self.broadcasts(leader).max(1))));
            }
            // The requests of a voter's own campaign may have been ahead of its response.
            let has_won = |&&voter: &&usize| matches!(election.sign, Sign::Broadcasts(needed @ 2..) if self.broadcasts_since(voter, start) >= needed);
            if let Some(&voter) = voters.iter().find(has_won) {
                self.began[voter] = start;
                return Ok(Some((voter, self.broadcasts(voter))));
            }
            match &election.sign {
                Sign::Broadcasts(needed) if broadcasts >= *needed => {
                    return Ok(Some((candidate, broadcasts)));
                }
                Sign::Heartbeat { timeouts }
                    if next.is_none() || self.has_asked_in_turn(candidate, voters) =>
                {
                    let has_won = next.is_some() || self.has_pulse(candidate, *timeouts)?;
                    return Ok(has_won.then_some((candidate, broadcasts + 1)));
                }
                Sign::Completes(_)
                    if next.is_none()
                        && broadcasts == 0
                        && self.has_background()
                        && self.has_lost(candidate, start)? =>
                {
                    return Ok(None);
                }
                Sign::Completes(write) if broadcasts > probed || next.is_none() => {
                    let is_announced = std::mem::replace(&mut probed, broadcasts) < broadcasts;
                    self.call(candidate, write)?;
                    if !self.is_refused() {
                        let has_won = self.complete(candidate, &election.group)?;
                        return Ok(has_won.then_some((candidate, if is_announced { broadcasts } else { 0 })));
                    }
                }
                _ => {}
            }
            if let Some(message) = next {
                self.deliver_fresh(message, &election.group)?;
            } else if !self.probe_outside_calls(candidate, &election.group)? {
                break;
            }
        }
        // After a split vote, a candidate may skip its pre-vote, and then leads with fewer broadcasts. After a removal,
        // there may be no third node to address.
        let broadcasts = self.broadcasts(candidate);
        let may_lead =
            matches!(election.sign, Sign::Broadcasts(_)) && (broadcasts > 0 || self.trace().has_removals());
        Ok((may_lead && self.has_pulse(candidate, 0)?).then_some((candidate, broadcasts)))
    }

    /// The first member that has printed that it leads, from a step on.
    fn claimant(&self, group: &[usize], start: usize) -> Option<usize> {
        let mut lines = self.trace().steps[start..].iter().flat_map(|step| &step.log);
        Some(
            lines
                .find(|line| line.claims_lead && group.contains(&line.node))?
                .node,
        )
    }

    /// Tells without a write that a candidate has lost. The write might wait for a leader, while probes wake the voters
    /// and wear down their loyalty. A later campaign would then win unseen.
    fn has_lost(&mut self, candidate: usize, start: usize) -> Played<bool> {
        let mut arrived = (start..self.now()).filter_map(|step| self.trace().delivered(step));
        let is_answered =
            arrived.any(|index| self.trace().messages[index].to == candidate && !self.background[index]);
        Ok(!is_answered || !self.has_pulse(candidate, 0)?)
    }

    /// Whether a candidate that calls one peer after another has got the responses of its voters.
    fn has_asked_in_turn(&self, candidate: usize, voters: &[usize]) -> bool {
        let trace = self.trace();
        let has_responded = |&voter: &usize| {
            let mut arrived = (self.began[candidate]..self.now()).filter_map(|step| trace.delivered(step));
            self.response(candidate, voter).is_none()
                && arrived
                    .any(|index| (trace.messages[index].from, trace.messages[index].to) == (voter, candidate))
        };
        self.pace.blocking.calls_in_turn && voters.iter().all(has_responded)
    }

    /// Lets a node time out this often, and returns whether it then sends as soon as a leader would.
    pub(crate) fn has_pulse(&mut self, node: usize, timeouts: usize) -> Played<bool> {
        for _ in 0..timeouts {
            self.time_out(node)?;
        }
        self.unblock(&[node])?;
        self.wait(node, self.pace.pulse_ms())?;
        Ok(self.has_output())
    }

    /// How often a message has made a node address a third node, since its campaign began.
    fn broadcasts(&self, node: usize) -> usize {
        self.broadcasts_since(node, self.began[node])
    }

    fn broadcasts_before_call(&self, node: usize) -> usize {
        let call = self.trace().calls.last().map_or(self.now(), |call| call.started);
        self.broadcasts(node) - self.broadcasts_since(node, call)
    }

    fn broadcasts_since(&self, node: usize, start: usize) -> usize {
        let trace = self.trace();
        // A node that calls its peers in turn addresses a third node after every response.
        let steps = (start..self.now()).filter(|_| !self.pace.blocking.calls_in_turn);
        steps
            .filter(|&step| trace.actor(step) == Some(node) && self.is_relay(step))
            .filter(|&step| !self.follows_broadcast(step))
            .count()
    }

    /// Like [`crate::Trace::is_relay`], without background messages.
    fn is_relay(&self, step: usize) -> bool {
        let trace = self.trace();
        trace.delivered(trace.input_step(step)).is_some_and(|cause| {
            let Message { from, to, .. } = trace.messages[cause];
            !self.background[cause]
                && self
                    .sent_in(step)
                    .any(|it| it.from == to && ![from, to].contains(&it.to))
        })
    }

    /// Whether the input of a step is another node's request to all peers. Such a request is no vote, but it can wake an
    /// overdue election timer.
    fn follows_broadcast(&self, step: usize) -> bool {
        let trace = self.trace();
        trace.delivered(trace.input_step(step)).is_some_and(|index| {
            let Message { from, to, .. } = trace.messages[index];
            let mut siblings = self.sent_in(trace.first_sent(index));
            !trace.is_reply(index) && siblings.any(|it| it.from == from && ![from, to].contains(&it.to))
        })
    }

    /// Works on the last call, and returns whether it has succeeded.
    fn complete(&mut self, node: usize, group: &[usize]) -> Played<bool> {
        let peers = Vec::from_iter(group.iter().copied().filter(|&peer| peer != node));
        let call = self.trace().calls.len() - 1;
        self.talk(&Talk::new(node, &peers, Until::Responses))?;
        Ok(self.trace().calls[call].is_ok())
    }

    /// Lets every member time out, and then offers the write to one after another.
    fn run_freely(&mut self, election: &Election) -> Played<Option<(usize, usize)>> {
        let (group, Sign::Completes(write)) = (&election.group, &election.sign) else {
            return Ok(None);
        };
        for &node in group {
            self.time_out(node)?;
            self.deliver_within(group)?;
            let mut servers = election.servers.clone();
            servers.sort_by_key(|&server| server != node);
            if let Some(leader) = self.find_server(&servers, group, write)? {
                group
                    .iter()
                    .for_each(|&node| self.standings[node] = Standing::Following);
                return Ok(Some((leader, 0)));
            }
        }
        Ok(None)
    }

    fn run_together(&mut self, election: &Election) -> Played<Option<(usize, usize)>> {
        let (start, Sign::Completes(write)) = (self.now(), &election.sign) else {
            return Ok(None);
        };
        let Some(server) = self.form(&election.group, write)? else {
            return Ok(None);
        };
        // A follower may have forwarded the write.
        self.standings[server] = Standing::Following;
        Ok(Some((self.claimant(&election.group, start).unwrap_or(server), 0)))
    }

    /// The first server that does not refuse the write, if it completes the write.
    pub(super) fn find_server(
        &mut self,
        servers: &[usize],
        group: &[usize],
        write: &Operation,
    ) -> Played<Option<usize>> {
        for &node in servers {
            self.began[node] = self.now();
            self.call(node, write)?;
            if !self.is_refused() {
                let call = self.trace().calls.len() - 1;
                let peers = Vec::from_iter(group.iter().copied().filter(|&peer| peer != node));
                self.talk(&Talk {
                    is_open: true,
                    ..Talk::new(node, &peers, Until::Responses)
                })?;
                return Ok(self.trace().calls[call].is_ok().then_some(node));
            }
        }
        Ok(None)
    }
}

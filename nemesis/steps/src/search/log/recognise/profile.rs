//! What the search has learned about the elections of a system.

use std::mem::discriminant;

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use serde::{Deserialize, Serialize};

use super::elections::{Method, Sign, Victory};
use super::pace::Pace;
use super::snapshots::SnapshotSigns;
use crate::reigns::Reign;
use crate::search::coverage::Need;
use crate::search::merge::{Merge, merge_fields};
use crate::stepper::Options;
use crate::trace::{Action, Call, Trace};

/// The number of observations from which the search draws a conclusion.
const SAMPLES_MIN: usize = 3;
/// The further attempts of each election, in a system whose elections also fail by chance.
const EXTRA_ATTEMPTS: usize = 5;
const BROADCASTS_WITH_PRE_VOTE: usize = 2;
/// The surveys are repeated after this many rounds that could not be aimed, and then after this many times as many.
const REVISION_FACTOR: usize = 4;

#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(crate) struct Profile {
    pub(crate) nodes: usize,
    /// Whether every node completes writes without a timer, as in a quorum register or with one Paxos for each key.
    pub(crate) is_leaderless: bool,
    /// The elections of surveys in which the voters had a leader.
    victories: Vec<Victory>,
    /// The number of such elections that were ignored.
    accidents: usize,
    /// If the surveys have shown no sign of victory: the sign that has worked, and the number of trials.
    tried_sign: Option<Sign>,
    sign_trials: usize,
    /// The rounds of plans since the last survey that lacked a working sign, and those that had one.
    aimed_rounds: [usize; 2],
    /// How often the surveys have been repeated, and the result of [`Profile::broadcasts`] before the last time.
    revisions: u32,
    former_broadcasts: Option<usize>,
    /// Whether a node has printed that it leads.
    has_claims: bool,
    /// Whether a read has succeeded without any message.
    has_local_reads: bool,
    /// Whether a round has written enough for a late snapshot, and whether a few writes have led to a snapshot.
    pub(crate) has_had_long_fill: bool,
    pub(crate) has_early_snapshots: bool,
    /// Whether a trace has shown that a node got a snapshot.
    pub(crate) has_sent_snapshot: bool,
    /// Whether an election has failed that nothing should have prevented.
    pub(crate) has_unreliable_elections: bool,
    /// How many changes of leader failed after the reset of a connection, and how many succeeded.
    changes_after_resets: [usize; 2],
    /// Whether new nodes cannot simply elect any candidate: they have to join first, differ in rank, or already have a leader.
    pub(crate) needs_forming: bool,
    /// Whether the timers of a follower seem to send more than its campaigns. `None` before the first survey.
    pub(crate) suspects_background: Option<bool>,
}

impl Profile {
    /// The profile with which the surveys begin again, once the background messages are known.
    pub(crate) fn after_watch(nodes: usize) -> Profile {
        Profile {
            nodes,
            suspects_background: Some(false),
            // The nodes may need these messages to open their connections.
            needs_forming: true,
            ..Profile::default()
        }
    }

    pub(crate) fn lacks(&self, need: Need, options: &Options) -> bool {
        match need {
            Need::FiveNodes => self.nodes < 5,
            Need::VisibleVictory => {
                self.is_known() && self.broadcasts().is_none() && self.untried_sign().is_none()
            }
            Need::Leases => !self.has_local_reads,
            Need::Snapshots => !self.has_sent_snapshot,
            need => need.is_denied_by(options),
        }
    }

    /// The attempts of a survey, from the cheapest method to the most general.
    pub(crate) fn all_methods(loyalty_ms: u64) -> Vec<Method> {
        let simple = [Method::Timeout, Method::Timeout, Method::TwoTimeouts];
        let loyal = [Method::VotersFirst(Some(loyalty_ms)); 2];
        [
            &simple[..],
            &loyal,
            &[Method::VotersFirst(None); 2],
            &[Method::Open; 6],
            &[Method::Together],
        ]
        .concat()
    }

    /// Forgets the facts that the benchmark leaves out.
    pub(crate) fn leave_out(&mut self, options: &Options) {
        self.has_unreliable_elections &= options.uses("extra-attempts");
    }

    /// Whether enough elections have been watched to aim the next.
    pub(crate) fn is_known(&self) -> bool {
        let facts = |it: Victory| (it.attempt, it.broadcasts, it.is_late);
        let agree = matches!(self.victories[..], [a, b] if facts(a) == facts(b));
        agree || self.victories.len() >= SAMPLES_MIN
    }

    fn median(&self, number: fn(&Victory) -> usize) -> Option<usize> {
        let mut numbers = Vec::from_iter(self.victories.iter().map(number));
        numbers.sort_unstable();
        numbers
            .get(numbers.len() / 2)
            .copied()
            .filter(|_| self.is_known())
    }

    /// The method that usually wins, and the number of attempts with it.
    fn usual_method(&self) -> Option<(Method, usize)> {
        let attempt = self.median(|victory| victory.attempt)?;
        let methods = Profile::all_methods(0);
        let method = methods[attempt];
        let attempts = methods[..=attempt]
            .iter()
            .filter(|&other| discriminant(other) == discriminant(&method));
        Some((method, attempts.count()))
    }

    /// How often a candidate broadcasts until it leads. `None` if only a write shows a victory.
    pub(crate) fn broadcasts(&self) -> Option<usize> {
        match self.tried_sign {
            Some(Sign::Broadcasts(count)) => Some(count),
            Some(Sign::Claim) => self.median(|victory| victory.broadcasts).max(Some(1)),
            Some(_) => Some(1),
            None => self
                .median(|victory| if victory.is_late { 0 } else { victory.broadcasts })
                .filter(|&count| count > 0 && !self.is_open()),
        }
    }

    /// The sign that a candidate has broadcast this often.
    pub(crate) fn sign(&self, broadcasts: usize) -> Sign {
        match &self.tried_sign {
            Some(sign @ Sign::Heartbeat { .. }) if broadcasts > 0 => sign.clone(),
            Some(Sign::Claim) if Some(broadcasts) == self.broadcasts() => Sign::Claim,
            _ => Sign::Broadcasts(broadcasts),
        }
    }

    /// The next sign to try, if so far only a write shows a victory.
    pub(crate) fn untried_sign(&self) -> Option<Sign> {
        let is_due = self.is_known() && !self.is_leaderless && !self.is_open() && self.broadcasts().is_none();
        if !is_due {
            return None;
        }
        let broadcasts = self
            .median(|victory| victory.broadcasts)
            .filter(|&count| count > 0);
        let heartbeats = [0, 1, 0].map(|timeouts| Sign::Heartbeat { timeouts });
        // The trial of broadcasts also finds out whether a leader serves late.
        broadcasts
            .map(Sign::Broadcasts)
            .into_iter()
            .chain(self.has_claims.then_some(Sign::Claim))
            .chain(heartbeats)
            .nth(self.sign_trials)
    }

    pub(crate) fn record_sign_trial(&mut self, working: Option<Sign>) {
        (self.tried_sign, self.sign_trials) = (working, self.sign_trials + 1);
    }

    /// Learns from any finished round.
    pub(crate) fn observe(&mut self, trace: &Trace, options: &Options) {
        let is_local_read = |call: &Call| {
            let is_prompt = call
                .ended
                .is_some_and(|end| trace.input_step(end) == call.started);
            call.is_ok() && is_prompt && !options.is_update(call)
        };
        self.has_local_reads |= trace.calls.iter().any(is_local_read);
        self.has_claims |= trace
            .steps
            .iter()
            .flat_map(|step| &step.log)
            .any(|it| it.claims_lead);
        if !self.has_sent_snapshot {
            let signs = SnapshotSigns::new(trace);
            self.has_sent_snapshot = (0..trace.steps.len()).any(|step| signs.receiver(step).is_some());
        }
    }

    /// Learns from a round of a plan whether its last election has had the apparent winner.
    pub(crate) fn record_aim(&mut self, is_confirmed: bool) {
        self.aimed_rounds[usize::from(is_confirmed && self.broadcasts().is_some())] += 1;
    }

    /// Whether the surveys may have been unlucky, because most rounds since then could not be aimed.
    pub(crate) fn needs_revision(&self) -> bool {
        let [misses, hits] = self.aimed_rounds;
        !self.is_leaderless && misses >= REVISION_FACTOR.pow(self.revisions + 1) && misses > 2 * hits
    }

    /// Forgets the results of the surveys and trials, so that the agenda plays them again.
    pub(crate) fn revise(&mut self) {
        self.former_broadcasts = self.broadcasts();
        self.victories.clear();
        self.accidents = 0;
        self.tried_sign = None;
        self.sign_trials = 0;
        self.aimed_rounds = [0; 2];
        self.revisions += 1;
    }

    /// Whether a revision has just found a sign, with which the earlier plans are worth another turn.
    pub(crate) fn has_new_sign(&self) -> bool {
        let is_new = self.broadcasts().is_some() && self.broadcasts() != self.former_broadcasts;
        self.revisions > 0 && self.aimed_rounds == [0; 2] && is_new
    }

    /// Whether an election needs the timers and messages of all members.
    pub(crate) fn is_open(&self) -> bool {
        self.usual_method().is_some_and(|(method, _)| method.is_open())
    }

    /// Whether a voter refuses to vote until its own timers have told it that its leader is gone.
    pub(crate) fn has_loyal_voters(&self) -> bool {
        matches!(
            self.usual_method(),
            Some((Method::VotersFirst(_) | Method::Open | Method::Together, _))
        )
    }

    /// The share of the rounds that reset connections. Some programs reconnect only after their timers.
    pub(crate) fn reset_share(&self) -> f64 {
        let [failures, successes] = self.changes_after_resets;
        if failures >= SAMPLES_MIN + successes / 2 {
            0.1
        } else {
            0.75
        }
    }

    /// The methods of the attempts of an election. A candidate with an old term needs one attempt to learn that.
    pub(crate) fn methods(&self, pace: &Pace, rng: &mut ChaCha8Rng) -> Vec<Method> {
        let mut methods = match self.usual_method().unwrap_or((Method::Timeout, 1)) {
            (Method::Together, _) => return vec![Method::Together],
            (Method::Open, attempts) => vec![Method::Open; attempts + 2],
            (Method::VotersFirst(_), attempts) if attempts > 1 || !pace.background.is_empty() => {
                vec![Method::VotersFirst(Some(pace.loyalty_ms())); 3]
            }
            (Method::VotersFirst(_), _) if rng.random_bool(0.95) => {
                vec![Method::VotersFirst(Some(pace.loyalty_ms())), Method::Timeout]
            }
            (Method::Timeout, 1) => vec![Method::Timeout, Method::TwoTimeouts],
            _ => vec![Method::Timeout, Method::Timeout, Method::TwoTimeouts],
        };
        if self.has_unreliable_elections {
            methods.extend([Method::Timeout; EXTRA_ATTEMPTS]);
        }
        methods
    }

    /// Learns from an election of a survey. Only the first election of a round is easier than others.
    pub(crate) fn record(&mut self, mut victory: Victory, had_leader: bool, reigns: &[Reign]) {
        // A voter may have won an earlier attempt by accident. The method that has found that leader says nothing then.
        let is_accident =
            |it: &Reign| it.is_exact() && it.leader == victory.leader && it.step < victory.start;
        if had_leader && reigns.last().is_some_and(is_accident) && self.accidents < SAMPLES_MIN {
            self.accidents += 1;
            return;
        }
        if victory.follows_split_vote {
            victory.is_late &= victory.broadcasts >= BROADCASTS_WITH_PRE_VOTE;
            victory.broadcasts = victory.broadcasts.max(BROADCASTS_WITH_PRE_VOTE);
        }
        self.victories.extend(had_leader.then_some(victory));
    }

    /// Learns from the attempt to change the leader that began in the step `start`.
    pub(crate) fn record_change(&mut self, trace: &Trace, start: usize, has_succeeded: bool) {
        if trace.steps[start..]
            .iter()
            .any(|step| matches!(step.action, Action::Drop { .. }))
        {
            self.changes_after_resets[usize::from(has_succeeded)] += 1;
        }
    }
}

/// Surveys and trials of signs are played alone, so their results need no merging.
impl Merge for Profile {
    fn merge(&mut self, before: &Profile, after: &Profile) {
        merge_fields!(self, before, after: has_had_long_fill, has_early_snapshots, has_unreliable_elections,
            changes_after_resets, needs_forming, has_sent_snapshot, aimed_rounds, has_claims, has_local_reads;
            except suspects_background, nodes, is_leaderless, victories, accidents, tried_sign, sign_trials, revisions, former_broadcasts);
    }
}

//! The large cuts for the trace of a store: whole reigns, the end of the round, and classes of steps.

use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::causes::Causes;
use super::cuts::{Cut, Kind};
use crate::reigns::Campaign;
use crate::trace::{Action, Fate, Trace};

/// A longer reign is divided at its next call, timer or fault.
const PART_STEPS: usize = 20;
const BACKLOG_MIN: usize = 3;

/// Steps that are often needless together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) enum Class {
    Reads,
    Updates,
    /// Waits without any output, after which the same node waits again.
    RepeatedWaits,
    /// Waits none of whose messages arrive.
    IdleWaits,
    /// Other waits that neither pass on a call nor bring a response to a client.
    Heartbeats,
    /// All remaining waits, such as the ticks that send a batch.
    Timers,
    /// Deliveries without any output.
    LastReplies,
    /// Deliveries to this node.
    Arrivals(usize),
    Crashes,
    Losses,
    Operator,
    Holds,
}

impl Class {
    /// The chances for the whole trace, and for one reign.
    fn chances(self) -> [f64; 2] {
        match self {
            Class::Reads => [0.8, 0.9],
            Class::Updates => [0.25, 0.4],
            Class::RepeatedWaits => [0.85, 0.9],
            Class::IdleWaits => [0.6, 0.75],
            Class::Heartbeats => [0.4, 0.6],
            Class::Timers => [0.15, 0.4],
            Class::LastReplies => [0.3, 0.6],
            Class::Arrivals(_) => [0.0, 0.15],
            Class::Crashes | Class::Operator | Class::Holds => [0.3, 0.4],
            Class::Losses => [0.1, 0.2],
        }
    }
}

struct Themes<'a> {
    trace: &'a Trace,
    causes: &'a Causes<'a>,
    campaigns: &'a [Campaign],
    /// The steps that only the removal of the round's end may include.
    core: Vec<usize>,
    cuts: Vec<Cut>,
}

pub(super) fn propose(trace: &Trace, causes: &Causes<'_>, campaigns: &[Campaign]) -> Vec<Cut> {
    let mut themes = Themes {
        trace,
        causes,
        campaigns,
        core: causes.core(),
        cuts: Vec::new(),
    };
    let bounds = themes.bounds();
    themes.add_parts(&bounds);
    themes.add_resets();
    themes.add_tails(&bounds);
    themes.add_classes(0..trace.steps.len());
    for reign in bounds.windows(2) {
        themes.add_classes(reign[0]..reign[1]);
    }
    themes.add_keys();
    let is_shared = |&step: &usize| trace.steps[step].action.among().len() > 1 && !trace.is_fill(step);
    let shared = Vec::from_iter((0..trace.steps.len()).filter(is_shared));
    themes.add(Kind::SingleWaits, 0, shared, 0.8);
    themes.cuts
}

impl Themes<'_> {
    fn add(&mut self, kind: Kind, subject: usize, steps: Vec<usize>, chance: f64) {
        if steps.len() > 1
            && !self
                .cuts
                .iter()
                .any(|it| it.steps == steps && it.kind != Kind::Tail)
        {
            self.cuts.push(Cut {
                kind,
                subject,
                steps,
                chance,
            });
        }
    }

    /// The first step of each reign, with the start and the end of the trace. A reign includes the waits of its voters.
    fn bounds(&self) -> Vec<usize> {
        let trace = self.trace;
        let start = |campaign: &Campaign| {
            let is_voters = |&step: &usize| matches!(trace.steps[step].action, Action::Wait { node, .. } if campaign.voters.contains(&node));
            let first = campaign.steps[0];
            first
                - (0..first)
                    .rev()
                    .take(campaign.voters.len())
                    .take_while(is_voters)
                    .count()
        };
        let mut bounds = Vec::from_iter(self.campaigns.iter().map(start).chain([0, trace.steps.len()]));
        // A silent victory is no campaign here.
        let is_known = |step: &usize| self.campaigns.iter().any(|it| it.steps.contains(step));
        bounds.extend(
            crate::reigns(trace)
                .iter()
                .map(|it| it.campaign)
                .filter(|it| !is_known(it)),
        );
        bounds.sort_unstable();
        bounds.dedup();
        bounds
    }

    /// The bounds of the reigns, of the core, and of pieces of long reigns.
    fn parts(&self, reigns: &[usize]) -> Vec<usize> {
        let begins_part = |step: usize, start: usize| {
            let is_root = self.causes.lineage(step).nth(1).is_none();
            let follows_core = self.core.iter().any(|it| (start..step).contains(it));
            reigns.contains(&step)
                || is_root && (step >= start + PART_STEPS || follows_core != self.core.contains(&step))
        };
        let mut parts = vec![0];
        for step in 1..=self.trace.steps.len() {
            if step == self.trace.steps.len() || begins_part(step, parts[parts.len() - 1]) {
                parts.push(step);
            }
        }
        parts
    }

    fn add_parts(&mut self, reigns: &[usize]) {
        let parts = self.parts(reigns);
        let has_core = |part: &[usize]| self.core.iter().any(|step| (part[0]..part[1]).contains(step));
        let is_free = Vec::from_iter(parts.windows(2).map(|part| !has_core(part)));
        let length = self.trace.steps.len();
        let first_witness = self.core.iter().copied().min().filter(|it| it + 4 < length);
        for (first, &start) in parts.iter().enumerate() {
            let free = is_free[first..].iter().take_while(|it| **it).count();
            for count in (1..=free).filter(|&count| count <= 4 || count % 3 == 0 || count == free) {
                let end = parts[first + count];
                // The rest of a reign needs its election.
                let election = self
                    .campaigns
                    .iter()
                    .rfind(|it| it.steps[0] < end && !reigns.contains(&end));
                let is_kept = |step: &usize| election.is_some_and(|it| it.steps.contains(step));
                let share = |of: usize| 1.0 - (end - start) as f64 / of as f64;
                let chance = match first_witness {
                    // A bug seldom needs much of what happens before its first witness, and then needs the latest events.
                    Some(witness) if end <= witness => 0.6 - 0.3 * (-((witness - end) as f64) / 30.0).exp(),
                    Some(witness) => 0.1 + 0.35 * share(length - witness),
                    None => 0.1 + 0.4 * share(length),
                };
                self.add(
                    Kind::Parts(count),
                    start,
                    (start..end).filter(|it| !is_kept(it)).collect(),
                    chance,
                );
            }
        }
    }

    /// A backlog is a series of messages that are all held on one connection when the first of them arrives.
    fn add_resets(&mut self) {
        let (trace, mut covered) = (self.trace, Vec::new());
        for step in 0..trace.steps.len() {
            let Action::Deliver { message } = trace.steps[step].action else {
                continue;
            };
            let connection = trace.messages[message].connection;
            let held = trace
                .messages
                .iter()
                .filter(|it| connection.is_some() && it.connection == connection && it.sent < step);
            let arrivals = held.filter_map(|it| match it.fate {
                Fate::Delivered(at) if at >= step && at < trace.steps.len() => Some(at),
                _ => None,
            });
            let backlog = Vec::from_iter(arrivals);
            if backlog.len() >= BACKLOG_MIN
                && !covered.contains(&step)
                && !backlog.iter().any(|&it| self.is_protected(it))
            {
                self.add(Kind::Reset, step, self.with_effects(&backlog), 0.35);
                covered.extend(backlog);
            }
        }
    }

    /// The damage may be done at any point after the first witness, so later ends have better chances.
    fn add_tails(&mut self, bounds: &[usize]) {
        let (trace, end) = (self.trace, self.trace.steps.len());
        let first = self
            .core
            .iter()
            .copied()
            .min()
            .filter(|it| it + 4 < end)
            .unwrap_or(0);
        let victories = self.campaigns.iter().map(|it| it.victory() + 1);
        let eighths = (0..8).map(|it| first + (end - first) * it / 8);
        let mut starts = Vec::from_iter(bounds.iter().copied().chain(victories).chain(eighths));
        starts.retain(|&start| start < end && (start > first || trace.liveness_check.is_some()));
        starts.sort_unstable();
        starts.dedup();
        for start in starts {
            let share = start.saturating_sub(first) as f64 / (end - first) as f64;
            let best = if trace.liveness_check.is_some() { 0.7 } else { 0.5 };
            self.add(Kind::Tail, start, Vec::from_iter(start..end), 0.05 + best * share);
        }
    }

    fn add_classes(&mut self, steps: Range<usize>) {
        let is_reign = steps.len() < self.trace.steps.len();
        let mut classes: BTreeMap<Class, Vec<usize>> = BTreeMap::new();
        for step in steps.clone().filter(|&step| !self.is_protected(step)) {
            for class in self.classes_of(step) {
                classes.entry(class).or_default().push(step);
            }
        }
        for (class, roots) in classes {
            let chance = class.chances()[usize::from(is_reign)];
            if chance > 0.0 {
                let subject = if is_reign { steps.end - 1 } else { 0 };
                self.add(Kind::Class(class), subject, self.with_effects(&roots), chance);
            }
        }
    }

    fn add_keys(&mut self) {
        let mut keys: BTreeMap<u64, Vec<usize>> = BTreeMap::new();
        for call in &self.trace.calls {
            if !self.trace.is_fill(call.started) && !self.is_protected(call.started) {
                keys.entry(call.key).or_default().push(call.started);
            }
        }
        for calls in keys.into_values().filter(|calls| calls.len() > 1) {
            self.add(Kind::Key, calls[0], self.with_effects(&calls), 0.5);
        }
    }

    fn is_protected(&self, step: usize) -> bool {
        self.core.contains(&step) || self.campaigns.iter().any(|it| it.steps.contains(&step))
    }

    fn is_heartbeat(&self, step: usize) -> bool {
        let trace = self.trace;
        let since = (0..step).rev().filter(|&it| trace.actor(it) == trace.actor(step));
        let mut silent = since.take_while(|&it| trace.sent_in(it).next().is_none());
        let sends_batch = silent.any(|it| {
            matches!(
                trace.steps[it].action,
                Action::Call { .. } | Action::Operate { .. }
            )
        });
        let effects = self.causes.with_effects(&[step]);
        !sends_batch
            && !trace
                .calls
                .iter()
                .any(|it| it.ended.is_some_and(|end| effects.contains(&end)))
    }

    fn classes_of(&self, step: usize) -> Vec<Class> {
        let trace = self.trace;
        let is_heard = || {
            trace
                .sent_in(step)
                .any(|it| matches!(it.fate, Fate::Delivered(_)))
        };
        let is_read = || {
            trace
                .calls
                .iter()
                .any(|it| it.started == step && it.argument.is_none())
        };
        let waits_again = |node: usize| {
            let next = trace.steps.get(step + 1).map(|it| &it.action);
            matches!(next, Some(&Action::Wait { node: own, .. }) if own == node)
        };
        match trace.steps[step].action {
            Action::Call { .. } if is_read() => vec![Class::Reads],
            Action::Call { .. } | Action::Fill { .. } => vec![Class::Updates],
            Action::Wait { .. } if trace.polled_input(step).is_some() => Vec::new(),
            Action::Wait { node, .. } if !self.causes.has_output(step) && waits_again(node) => {
                vec![Class::RepeatedWaits, Class::IdleWaits]
            }
            Action::Wait { .. } if is_heard() && self.is_heartbeat(step) => vec![Class::Heartbeats],
            Action::Wait { .. } if is_heard() => vec![Class::Timers],
            Action::Wait { .. } => vec![Class::IdleWaits],
            Action::Deliver { message } => {
                let is_polled = step + 1 < trace.steps.len() && trace.polled_input(step + 1).is_some();
                let is_last = !self.causes.has_output(step + usize::from(is_polled))
                    && !self.causes.is_forced(step, &[]);
                let arrival = Class::Arrivals(trace.messages[message].to);
                Vec::from_iter(is_last.then_some(Class::LastReplies).into_iter().chain([arrival]))
            }
            Action::Crash { .. } => vec![Class::Crashes],
            Action::Drop { .. } => vec![Class::Losses],
            Action::Operate { .. } => vec![Class::Operator],
            Action::Hold { .. } | Action::Complete { .. } => vec![Class::Holds],
            Action::Propose { .. }
            | Action::Read { .. }
            | Action::Duplicate { .. }
            | Action::DeliverAndCutPower { .. } => Vec::new(),
        }
    }

    /// The steps, and the steps that handle a message which they have caused, unless those are protected.
    fn with_effects(&self, roots: &[usize]) -> Vec<usize> {
        let mut is_included = vec![false; self.trace.steps.len()];
        roots.iter().for_each(|&root| is_included[root] = true);
        for step in 0..is_included.len() {
            let cause = self.causes.lineage(step).nth(1);
            is_included[step] |= cause.is_some_and(|it| is_included[it]) && !self.is_protected(step);
        }
        (0..is_included.len()).filter(|&step| is_included[step]).collect()
    }
}

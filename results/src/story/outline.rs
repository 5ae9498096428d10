//! The main events in the story of a replicated log, and the steps between them that can be folded.

use super::values::{Span, Style};
use super::{Story, keys, wording};
use crate::text::{counted, listed};
use std::collections::BTreeSet;
use steps::{Action, Call, Outcome, Reign};

/// The most lines of an outline. The last lines are kept.
const LINES_MAX: usize = 12;

impl Story<'_> {
    /// The reign that begins in a step.
    pub fn reign(&self, step: usize) -> Option<&Reign> {
        self.reigns.iter().find(|reign| reign.step == step)
    }

    /// One line for each election, restart, and response about the key of the violation. Empty for a decree.
    pub fn outline(&self) -> Vec<Vec<Span>> {
        let trace = self.trace;
        if !(trace.has_keys() && trace.is_violation) {
            return Vec::new();
        }
        let key = trace.violated_key;
        // A write that was refused at once says nothing, unless it has an effect after all.
        let matters = |call: &&Call| {
            let is_seen =
                |read: &Call| call.argument.clone().map(Outcome::Ok).as_ref() == Some(&read.outcome);
            call.key == key && (call.is_ok() || trace.calls.iter().any(is_seen))
        };
        let mut events: Vec<(usize, Vec<Span>)> = Vec::new();
        for step in 0..trace.steps.len() {
            if let Some(reign) = self.reign(step) {
                let voters = Vec::from_iter(reign.voters.iter().map(|&voter| self.node(voter)));
                let text = format!(
                    "{} becomes the leader, with {}",
                    self.node(reign.leader),
                    listed(&voters, "and")
                );
                events.push((step, vec![Span::plain(text)]));
            }
            for call in trace.calls.iter().filter(matters) {
                let place = Span::plain(format!(" on {}", self.node(call.node)));
                if call.ended == Some(step) {
                    events.push((step, [self.response(call), vec![place]].concat()));
                } else if call.started == step && !call.is_ok() {
                    events.push((
                        step,
                        [self.request(step), vec![Span::plain(" begins"), place]].concat(),
                    ));
                }
            }
            if let Some(node) = trace.actor(step).filter(|_| trace.is_restart(step)) {
                events.push((
                    step,
                    vec![Span::new(format!("{} restarts", self.node(node)), Style::Fault)],
                ));
            }
        }
        if let Some((_, last)) = events.last_mut() {
            last.extend(keys::of_violation(trace).map(|text| Span::new(text, Style::Quiet)));
        }
        let digits = trace.steps.len().to_string().len();
        let line = |(step, event): (usize, Vec<Span>)| {
            [
                vec![Span::new(format!("step {:>digits$}  ", step + 1), Style::Quiet)],
                event,
            ]
            .concat()
        };
        events
            .drain(events.len().saturating_sub(LINES_MAX)..)
            .map(line)
            .collect()
    }

    /// For each step, whether it is part of a series of routine steps, which is shown as one line.
    pub(super) fn find_folds(&self) -> Vec<bool> {
        let trace = self.trace;
        // Without readable values, any message may be the one that matters.
        // A bug can act in any step, even in a heartbeat, so the story of a finding is whole.
        let can_tell = trace.has_keys()
            && !trace.has_finding()
            && (0..trace.messages.len()).any(|message| self.has_value(message));
        let votes = self.reigns.iter().flat_map(|reign| trace.lineage(reign.step));
        let votes = BTreeSet::from_iter(votes);
        let is_routine = |step: usize| {
            let is_plain = match trace.steps[step].action {
                Action::Deliver { message } => !self.has_value(message) && self.mark(step).is_none(),
                Action::Wait { node, .. } => self
                    .reigns
                    .iter()
                    .rfind(|it| it.step < step)
                    .is_some_and(|it| it.leader == node),
                Action::Drop { .. } => true,
                _ => false,
            };
            let has_news = trace.steps[step]
                .log
                .iter()
                .any(|line| self.log_wordings[&wording(&line.text)] == 1);
            can_tell
                && is_plain
                && !has_news
                && !votes.contains(&step)
                && self.ended_calls(step).next().is_none()
        };
        let routine = Vec::from_iter((0..trace.steps.len()).map(is_routine));
        let series = routine.chunk_by(|a, b| a == b);
        series
            .flat_map(|steps| vec![steps[0] && steps.len() > 1; steps.len()])
            .collect()
    }

    /// Whether a message shows a value that has a colour.
    fn has_value(&self, message: usize) -> bool {
        let spans = self
            .values
            .mark(&self.labels.texts[message], self.origin(message), Style::Message);
        spans.iter().any(|span| span.style != Style::Message)
    }

    /// The folded steps from this step on. Empty if the step is not folded.
    pub fn fold(&self, step: usize) -> std::ops::Range<usize> {
        step..step
            + self.folds[step..]
                .iter()
                .take_while(|is_folded| **is_folded)
                .count()
    }

    /// `4 routine steps of n1 and n2`
    pub fn fold_summary(&self, steps: &[usize]) -> String {
        let trace = self.trace;
        let messages = steps
            .iter()
            .filter_map(|&step| trace.steps[step].action.message());
        let ends = messages.flat_map(|message| [trace.messages[message].from, trace.messages[message].to]);
        let nodes = BTreeSet::from_iter(ends.chain(steps.iter().filter_map(|&step| trace.actor(step))));
        let names = Vec::from_iter(nodes.into_iter().map(|node| self.node(node)));
        format!(
            "{} of {}",
            counted(steps.len(), "routine step"),
            listed(&names, "and")
        )
    }
}

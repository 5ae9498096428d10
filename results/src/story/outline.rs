//! The main events in the story of a replicated log or of a Paxos.

use super::Story;
use super::values::{Span, Style};
use super::votes;
use crate::text::{counted, listed};
use std::collections::{BTreeMap, HashSet};
use steps::{Action, Attempt, Call, Outcome, Reign, Vote};

/// The most lines of an outline. The last lines are kept.
const LINES_MAX: usize = 12;
const LOG_COLUMNS_MAX: usize = 80;

impl Story<'_> {
    /// The reign that begins in a step.
    pub fn reign(&self, step: usize) -> Option<&Reign> {
        self.reigns.iter().find(|reign| reign.step == step)
    }

    /// The events that introduce the story of a violation. Empty for any other story.
    pub fn outline(&self) -> Vec<Vec<Span>> {
        if self.trace.is_violation {
            self.event_lines()
        } else {
            Vec::new()
        }
    }

    /// The outline of any story, as plain text.
    pub fn main_events(&self) -> Vec<String> {
        let text = |line: Vec<Span>| line.into_iter().map(|span| span.text).collect();
        self.event_lines().into_iter().map(text).collect()
    }

    /// One line for each election, vote, fill, restart, held save, step of the operator, disagreeing line, and response about the key of the
    /// violation. A stall or an exit is the last line.
    fn event_lines(&self) -> Vec<Vec<Span>> {
        let trace = self.trace;
        let key = trace.violated_key;
        // A write that was refused at once says nothing, unless it has an effect after all.
        let matters = |call: &&Call| {
            let is_seen =
                |read: &Call| call.argument.clone().map(Outcome::Ok).as_ref() == Some(&read.outcome);
            (call.key == key || !trace.is_violation || trace.disagreement.is_some())
                && !trace.is_fill(call.started)
                && (call.is_ok() || trace.calls.iter().any(is_seen))
        };
        let mut events: Vec<(usize, Vec<Span>)> = Vec::new();
        let mut printed = HashSet::new();
        // By the position of an event, the votes that share its line.
        let mut lines_of_votes: BTreeMap<usize, Vec<Vote>> = BTreeMap::new();
        let all_votes = self.votes();
        for step in 0..trace.steps.len() {
            for vote in all_votes.iter().filter(|it| it.step == step) {
                let last = lines_of_votes.get(&events.len().wrapping_sub(1));
                if !last.is_some_and(|line| votes::continues(line, vote)) {
                    events.push((step, Vec::new()));
                }
                let position = events.len() - 1;
                let line = lines_of_votes.entry(position).or_default();
                line.push(*vote);
                events[position].1 = self.vote_event(line);
            }
            if let Some(reign) = self.reign(step) {
                let voters = Vec::from_iter(reign.voters.iter().map(|&voter| self.node(voter)));
                let support = match voters.len() {
                    0 => String::new(),
                    // Some of these responses may have been refusals.
                    many if many > trace.nodes.len() / 2 => {
                        format!(", after responses from {}", listed(&voters, "and"))
                    }
                    _ => format!(", with {}", listed(&voters, "and")),
                };
                let text = format!("{} becomes the leader{support}", self.node(reign.leader));
                events.push((step, vec![Span::plain(text)]));
            }
            events.extend(
                self.operator_event(step)
                    .map(|text| (step, vec![Span::plain(text)])),
            );
            if let Action::Fill { node, count, .. } = trace.steps[step].action {
                let text = format!("{} acknowledges {}", self.node(node), counted(count, "write"));
                let mut line = vec![Span::plain(text)];
                let mut own = trace
                    .calls
                    .iter()
                    .filter(|call| call.started == step && call.key == key);
                if let Some(call) = own.rfind(|_| trace.is_violation && trace.disagreement.is_none()) {
                    line.push(Span::plain(", among them "));
                    line.extend(self.invocation_of(call));
                }
                events.push((step, line));
            }
            for call in trace.calls.iter().filter(matters) {
                let place = Span::plain(format!(" on {}", self.node(call.node)));
                if call.ended == Some(step) {
                    events.push((step, [self.response(call), vec![place]].concat()));
                } else if call.started == step
                    && (trace.has_keys() || all_votes.is_empty())
                    && (!call.is_ok() || call.attempt == Attempt::Retry)
                {
                    let verb = if call.attempt == Attempt::Retry {
                        " is retried"
                    } else {
                        " begins"
                    };
                    events.push((
                        step,
                        [self.invocation_of(call), vec![Span::plain(verb), place]].concat(),
                    ));
                }
            }
            if let Some(node) = trace.actor(step).filter(|_| trace.is_restart(step)) {
                events.push((step, vec![Span::new(self.crash_event(step, node), Style::Fault)]));
            }
            let completion = match trace.steps[step].action {
                Action::Complete { node } if self.changes_save(step) => Some((node, self.save_event(step))),
                _ => None,
            };
            for (node, text) in completion.into_iter().chain(self.delays(step)) {
                events.push((
                    step,
                    vec![Span::new(format!("{} {text}", self.node(node)), Style::Fault)],
                ));
            }
            for line in &trace.steps[step].log {
                if trace.disagrees(line) && printed.insert((line.node, &line.text)) {
                    let subject = Span::plain(format!("{} prints: ", self.node(line.node)));
                    events.push((
                        step,
                        [vec![subject], self.log_line(&line.text, step, LOG_COLUMNS_MAX)].concat(),
                    ));
                }
            }
        }
        if let Some(exit) = &trace.exit {
            let text = format!("{} exits", self.node(exit.node));
            events.push((trace.steps.len().saturating_sub(1), vec![Span::plain(text)]));
        } else if let Some(check) = trace.progress_check.as_ref().filter(|check| check.is_stall) {
            let failure = match (self.lagging(), &check.awaited_read) {
                (Some((node, _)), _) => format!("{} never catches up", self.node(node)),
                (None, Some(_)) => "no read succeeds".to_owned(),
                (None, None) => "no call succeeds".to_owned(),
            };
            let nodes = self.names(check.nodes.iter().copied());
            let text = format!("from here on, {nodes} are connected, but {failure}");
            events.retain(|(step, _)| *step < check.first_step);
            lines_of_votes.retain(|&position, _| position < events.len());
            events.push((check.first_step, vec![Span::plain(text)]));
        }
        let digits = trace.steps.len().to_string().len();
        let label = |position: usize| match lines_of_votes.get(&position) {
            Some(votes) if votes.len() > 1 => {
                let steps = Vec::from_iter(votes.iter().map(|it| (it.step + 1).to_string()));
                format!("steps {}", steps.join(", "))
            }
            _ => format!("step {:>digits$}", events[position].0 + 1),
        };
        let kept = events.len().saturating_sub(LINES_MAX)..events.len();
        let width = kept.clone().map(|it| label(it).len()).max().unwrap_or(0);
        let line = |position: usize| {
            let label = Span::new(format!("{:width$}  ", label(position)), Style::Quiet);
            [vec![label], events[position].1.clone()].concat()
        };
        kept.map(line).collect()
    }
}

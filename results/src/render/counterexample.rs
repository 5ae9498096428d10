//! The layout of a counterexample: its operations, the proof, the faults during it, and its steps.
//!
//! The terminal and Markdown show all [`blocks`](Counterexample::blocks). The bug report and the HTML report
//! have their own timelines, and take the operations and the proof from here.

use super::layout::{Block, OperationLine};
use crate::document::{ChangeRow, CoreRow, Results, ViolationRow, shown_changes};
use crate::text::operation::returns_nothing;
use crate::text::{beside, count, counted, line, listed, transaction, visible};

/// Maximum number of listed reasons.
const REASONS_MAX: usize = 40;

/// A violation, and the results that it belongs to.
#[derive(Clone, Copy)]
pub struct Counterexample<'a> {
    pub results: &'a Results,
    pub violation: &'a ViolationRow,
}

impl<'a> Counterexample<'a> {
    /// The first violation of a run, which summaries explain.
    pub fn first(results: &'a Results) -> Option<Counterexample<'a>> {
        let violation = results.violations.first()?;
        Some(Counterexample { results, violation })
    }

    pub fn blocks(self) -> Vec<Block<'a>> {
        let violation = self.violation;
        // With several violations, the headline only counts them.
        let sentence = Some(&violation.sentence).filter(|it| **it != self.results.reason.sentence);
        let operations = violation.shown_with_failed_sources().into_iter();
        let mut blocks = vec![
            Block::text(sentence.cloned().into_iter().chain(violation.hidden())),
            Block::Operations(operations.map(|member| self.operation(member)).collect()),
        ];
        blocks.extend(self.proof());
        blocks.extend([
            Block::text(violation.expectation()),
            Block::list("Judging by the results for this object:", "", &violation.still),
        ]);
        blocks.extend(self.faults());
        blocks.extend(self.steps());
        blocks
    }

    pub fn operation(self, member: &CoreRow) -> OperationLine {
        OperationLine {
            label: visible(&member.label, 10),
            client: member.client,
            node: member.node.as_ref().map(|node| visible(node, 40)),
            when: self.violation.interval(member.start_ns, member.end_ns),
            call: call(member, self.violation),
        }
    }

    /// Why the results contradict each other, and what that proves.
    pub fn proof(self) -> Vec<Block<'a>> {
        let edges = &self.violation.edges;
        let mut blocks = Vec::new();
        if let Some(stream) = &self.violation.stream {
            let about = format!("The changes while {}:", stream.about);
            blocks.extend([Block::text([about]), Block::Stream(stream)]);
        }
        let reasons = edges.iter().take(REASONS_MAX).map(|edge| line(&edge.sentence));
        let more = edges.len().checked_sub(REASONS_MAX).filter(|more| *more > 0);
        let more = more.map(|more| format!("The report has {}.", counted(more, "more reason")));
        let conclusion = more.into_iter().chain(self.conclusion());
        blocks.extend([Block::Reasons(reasons.collect()), Block::text(conclusion)]);
        blocks
    }

    /// What the counterexample proves, and a warning if it may not be the smallest.
    pub fn conclusion(self) -> Vec<String> {
        [self.claim()]
            .into_iter()
            .chain(self.violation.caveat())
            .collect()
    }

    fn claim(self) -> String {
        let Counterexample { results, violation } = self;
        if let Some(possible) = &violation.possible_states {
            return line(&possible.sentence);
        }
        match violation.labels().as_slice() {
            _ if violation.is_about_events() => {
                "The revisions order all changes, so nothing else can explain it.".to_owned()
            }
            _ if violation.is_about_lasting_state() => {
                "All updates had ended before the last reads, so nothing else can explain them.".to_owned()
            }
            [label] => format!("No other operation can explain {label}."),
            labels if violation.is_about_isolation() => format!(
                "No order of {} satisfies {}, whatever the others did.",
                listed(labels, "and"),
                results.isolation_level()
            ),
            labels if labels.len() > violation.shown().len() => format!(
                "No order of these {} operations is legal, whatever the others did.",
                count(labels.len())
            ),
            labels => format!(
                "No order of {} is legal, whatever the other operations did.",
                listed(labels, "and")
            ),
        }
    }

    /// The faults that were active at the first operation, and the starts and ends of faults after it.
    fn faults(self) -> [Block<'a>; 3] {
        let (changes, others) = shown_changes(self.results, self.violation);
        let first = visible(self.violation.labels().first().unwrap_or(&""), 10);
        let list = |title: String, is_earlier: bool| {
            let changes = changes.iter().filter(|change| change.is_earlier() == is_earlier);
            let item = |change: &ChangeRow| (change.after(), visible(&change.what, 200));
            Block::List(title, changes.map(item).collect())
        };
        [
            list(format!("Faults active when {first} began:"), true),
            list(format!("After {first} began:"), false),
            Block::text(
                (others > 0).then(|| format!("The report has {}.", counted(others, "more fault event"))),
            ),
        ]
    }

    /// The story of a stepped round that ends in a violation.
    pub fn steps(self) -> Vec<Block<'a>> {
        let Some(story) = self.results.story().filter(|story| story.trace.is_violation) else {
            return Vec::new();
        };
        let title = format!("{} ({}):", self.results.story_title(&story), story.size());
        let notes = Block::text(story.notes());
        vec![Block::text([title]), Block::Story(Box::new(story)), notes]
    }
}

/// Formats an operation of a violation: `propose(42) → 42`. Long values are shortened so that they still
/// differ from the other operations' values.
pub fn call(member: &CoreRow, violation: &ViolationRow) -> String {
    if let Some(call) = transaction_call(member) {
        return call;
    }
    let value = |json: &serde_json::Value| {
        // Allow more room for objects: a reader needs all account balances to see the total.
        let chars_max = if json.is_object() { 80 } else { 40 };
        let text = json.to_string();
        if text.len() <= chars_max {
            return visible(&text, chars_max);
        }
        let members = violation.shown().iter();
        let others = members.flat_map(|member| [member.input.to_string(), member.output.to_string()]);
        let others: Vec<String> = others.collect();
        beside(&text, others.iter().map(String::as_str), chars_max)
    };
    let function = visible(&member.f, 20);
    let invocation = match member.input.is_null() {
        true => function,
        false => format!("{function}({})", value(&member.input)),
    };
    let invocation = match &member.key {
        Some(key) => format!("{invocation} on {}", value(key)),
        None => invocation,
    };
    let result = match member.kind.as_str() {
        _ if !member.answer_counts => "(any result)".to_owned(),
        "ok" if member.output.is_null() && returns_nothing(&member.f) => return invocation,
        "ok" if member.output.is_null() => visible(&violation.nothing, 20),
        "ok" => value(&member.output),
        "fail" => match &member.error {
            Some(error) => format!("failed: {}", visible(error, 140)),
            None => "failed".to_owned(),
        },
        _ => "?".to_owned(),
    };
    format!("{invocation} → {result}")
}

/// Formats a transaction: `append x 5, r y [1,2]`. `None` for other operations.
fn transaction_call(member: &CoreRow) -> Option<String> {
    let (steps, end) = match member.kind.as_str() {
        "ok" => (&member.output, ""),
        "fail" => (&member.input, " → failed"),
        _ => (&member.input, " → ?"),
    };
    let steps = transaction(steps, 80).filter(|_| member.f == "txn")?;
    Some(format!("{}{end}", visible(&steps, 80)))
}

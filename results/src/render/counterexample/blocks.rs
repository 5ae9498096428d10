//! The layout of a counterexample as blocks of text, for the terminal, Markdown and the bug report.

use super::{Counterexample, FaultEvent, Timing};
use crate::render::block::Block;
use crate::text::{line, visible};

impl<'a> Counterexample<'a> {
    /// The whole layout.
    pub fn blocks(&self) -> Vec<Block<'a>> {
        let mut blocks = vec![
            Block::text(self.sentence),
            Block::Operations(self.operations.clone()),
            Block::text(self.operation_notes()),
        ];
        blocks.extend(self.proof());
        blocks.extend([Block::text(&self.rule), self.weaker_models()]);
        blocks.extend(self.fault_lists());
        blocks
    }

    /// Why the results contradict each other, and what that proves.
    pub fn proof(&self) -> Vec<Block<'a>> {
        let mut blocks = Vec::new();
        if let Some(stream) = &self.violation.stream {
            let about = format!("The changes while {}:", stream.about);
            blocks.extend([Block::text([about]), Block::Stream(stream)]);
        }
        let reasons = self.reasons.iter().map(|reason| line(&reason.edge.sentence));
        blocks.extend([
            Block::Reasons(reasons.collect()),
            self.states(),
            Block::text(&self.conclusion),
            Block::text(&self.cause),
        ]);
        blocks
    }

    /// The states that lead to the possible states of a violation.
    fn states(&self) -> Block<'a> {
        let frontier = self.violation.frontier.iter();
        let frontier = frontier.filter(|_| self.violation.possible_states.is_some());
        let steps = frontier.flat_map(|frontier| frontier.order.iter().zip(&frontier.states));
        let item = |(label, state): (&String, &Option<String>)| {
            Some((format!("after {}", visible(label, 10)), line(state.as_ref()?)))
        };
        let title = "The last states of the longest legal order:".to_owned();
        Block::List(title, steps.filter_map(item).collect())
    }

    pub fn weaker_models(&self) -> Block<'a> {
        Block::list(
            "Judging by the results for this object:",
            "",
            &self.violation.still,
        )
    }

    /// The faults that were active at the first operation, and the starts and ends of faults after it.
    fn fault_lists(&self) -> [Block<'a>; 4] {
        let faults = &self.faults;
        let first = visible(self.violation.labels().first().unwrap_or(&""), 10);
        let list = |title: String, is_during: bool| {
            let events = faults
                .during
                .iter()
                .filter(|it| (it.timing == Timing::During) == is_during);
            let item = |event: &FaultEvent<'_>| (self.offset(event.at), event.text());
            Block::List(title, events.map(item).collect())
        };
        let actions = faults
            .actions
            .iter()
            .map(|(at, action)| (self.offset(*at), action.summary()));
        [
            list(format!("Faults active when {first} began:"), false),
            list(format!("After {first} began:"), true),
            Block::List(
                "The last actions of the nemesis, not interpreted:".to_owned(),
                actions.collect(),
            ),
            Block::text(faults.omitted_note().into_iter().chain(faults.earlier_note())),
        ]
    }
}

//! The words for held saves, and for crashes during them.

use super::Story;
use history::text::visible;
use steps::Crash;

const PHRASE_CHARS_MAX: usize = 160;

impl Story<'_> {
    /// What a step that holds or completes a save does to its node, without the node's name.
    pub fn save_event(&self, step: usize) -> String {
        let text = match (self.trace.hold_begun_in(step), self.trace.call_ended_in(step)) {
            (Some(hold), _) => format!("will be slow in {}", hold.place.phrase()),
            (None, Some(held)) => format!("finishes {}", held.call.phrase()),
            (None, None) => "will save without delay".to_owned(),
        };
        visible(&text, PHRASE_CHARS_MAX)
    }

    /// The nodes whose calls are held from a step on, each with `is delayed in syncing wal`.
    pub fn delays(&self, step: usize) -> impl Iterator<Item = (usize, String)> {
        self.trace.holds.iter().filter_map(move |hold| {
            let call = &hold.held.as_ref().filter(|it| it.step == step)?.call;
            Some((
                hold.node,
                format!("is delayed in {}", visible(&call.phrase(), PHRASE_CHARS_MAX)),
            ))
        })
    }

    /// Whether a save is held or completed in a step.
    pub(super) fn changes_save(&self, step: usize) -> bool {
        self.delays(step).next().is_some() || self.trace.call_ended_in(step).is_some()
    }

    /// ` after truncating state.json, before writing it`, or nothing for a crash of an idle node.
    pub fn crash_moment(&self, step: usize) -> String {
        let held = self.trace.call_ended_in(step);
        held.map_or_default(|it| format!(" {}", visible(&it.moment(), PHRASE_CHARS_MAX)))
    }

    /// `n2 is killed, and restarts`
    pub(super) fn crash_event(&self, step: usize, node: usize) -> String {
        if step + 1 == self.trace.steps.len() && self.trace.exit.as_ref().is_some_and(|it| it.in_shutdown) {
            return format!("{} is stopped", self.node(node));
        }
        let crash = match self.trace.steps[step].action.crash() {
            Some(Crash::Stop) => "is stopped",
            Some(Crash::Kill) => "is killed",
            _ => "loses power",
        };
        format!(
            "{} {crash}{}, and {}",
            self.node(node),
            self.crash_moment(step),
            self.restart_event(step)
        )
    }

    /// `restarts without the unsynced writes to wal`
    pub(super) fn restart_event(&self, step: usize) -> String {
        match self.trace.lost_changes(step) {
            Some(changes) => format!("restarts without {}", visible(&changes, PHRASE_CHARS_MAX)),
            None => "restarts".to_owned(),
        }
    }
}

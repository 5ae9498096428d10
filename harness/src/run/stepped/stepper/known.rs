//! Lets a round go on after a crash that the search already knows, and keeps the steps up to each known finding.

use super::ClusterStepper;
use crate::run::stepped::round::Found;
use steps::{Finding, ProgressCheck};

impl ClusterStepper<'_> {
    pub(super) fn passed_crashes(&self) -> impl Iterator<Item = &Found> {
        self.round.similar.iter().filter(|it| it.trace().exit.is_some())
    }

    /// Takes a known exit out of the trace. An exit still ends a progress check, which could prove nothing without the node.
    pub(super) fn pass_known_crash(&mut self) {
        let (Some(exit), Some(Finding::Crash), None) =
            (&self.trace.exit, self.trace.finding(), &self.trace.progress_check)
        else {
            return;
        };
        // A node that has crashed often does so again at its restart, and the other nodes on the same message.
        let is_repetition = self
            .passed_crashes()
            .filter_map(|earlier| earlier.trace().exit.as_ref())
            .any(|earlier| (&earlier.status, &earlier.signature) == (&exit.status, &exit.signature));
        if !is_repetition {
            let found = self.found();
            if !self.setup.known_crashes.contains(&found.signature()) {
                return;
            }
            self.round.similar.push(found);
        }
        self.trace.exit = None;
    }

    /// Keeps the round as a stall, so that a replay of its steps ends with the whole check.
    pub(super) fn keep_known_stall(&mut self, check: &ProgressCheck) {
        let mut found = self.found();
        found.round.0.progress_check = Some(ProgressCheck {
            is_stall: true,
            ..check.clone()
        });
        self.round.similar.push(found);
    }
}

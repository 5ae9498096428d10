//! Sentences about the search of stepped rounds: what it has tested, and how to test more.

use super::Results;
use super::advice::run_command;
use crate::text::{line, listed, visible};

impl Results {
    /// `3 acceptors; phases PREPARE, ACCEPT; 11 of 12 plans reached`
    pub(crate) fn search_summary(&self) -> Option<String> {
        let search = self.search.as_ref()?;
        // A violation in the first rounds leaves nothing to say.
        let is_early = search.protocol.is_none() && search.log.is_none() && self.has_violating_steps();
        (!is_early).then(|| line(&search.summary()))
    }

    /// Says that the violation has the restart of a node that stores nothing, and how to look for other bugs.
    pub(super) fn lost_memory_sentence(&self) -> Option<String> {
        let nodes = &self.search.as_ref()?.restarts_without_data;
        let run = self.run.as_ref().filter(|_| !nodes.is_empty())?.redacted();
        let names: Vec<String> = nodes.iter().map(|node| visible(node, 40)).collect();
        let kept = run
            .nemesis
            .iter()
            .filter(|kind| !["kill", "disk"].contains(&kind.as_str()));
        let kept: Vec<&str> = kept.map(String::as_str).collect();
        let faults = if kept.is_empty() {
            "partition".to_owned()
        } else {
            kept.join(",")
        };
        Some(line(&format!(
            "The steps restart {}, which had stored nothing in the data directory. If the program keeps its state \
             in memory, search for other bugs without kills: harness test {} --nemesis {faults}",
            listed(&names, "and"),
            run_command(&run),
        )))
    }
}

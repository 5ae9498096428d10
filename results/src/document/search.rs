//! Sentences about the search of stepped rounds: what it has tested, and how to test more.

use super::Results;
use super::advice::run_command;
use crate::text::{counted, line, listed, visible};
use steps::Shortfall;

impl Results {
    /// `16 stepped rounds with 37 leader changes`
    pub(crate) fn search_summary(&self) -> Option<String> {
        let search = self.search.as_ref()?;
        let rounds = counted(self.stepped_rounds.unwrap_or(search.rounds), "stepped round");
        let summary = match (search.log, &search.protocol) {
            _ if search.sufficiency().shortfall() == Some(Shortfall::NoMessages) => {
                format!("{rounds}; no message between the nodes was seen")
            }
            (Some(log), _) if log.is_leaderless => format!("{rounds} of a store with no leader"),
            (Some(log), _) => format!("{rounds} with {}", counted(log.leader_changes, "leader change")),
            (None, Some(protocol)) => line(&format!("{rounds} of Paxos ({})", protocol.summary())),
            // A violation in the first rounds leaves nothing to say.
            (None, None) if self.has_violating_steps() => return None,
            (None, None) => format!("{rounds}; the phases of Paxos were not recognised"),
        };
        Some(match search.spin_advice() {
            Some(advice) => line(&format!("{summary}; {advice}")),
            None => summary,
        })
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
        // Without partitions, a key-value store gets no stepped rounds by default.
        let others = kept.map(String::as_str).filter(|kind| *kind != "partition");
        let faults = Vec::from_iter(["partition"].into_iter().chain(others)).join(",");
        Some(line(&format!(
            "The steps restart {}, which had stored nothing in the data directory. If the program keeps its state \
             in memory, search for other bugs without kills: harness test {} --nemesis {faults}",
            listed(&names, "and"),
            run_command(&run),
        )))
    }
}

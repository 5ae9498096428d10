//! Nodes of a single decree that exit with status 0. After its decision, a node has finished; before, it has crashed.

use crate::client::DecreeResults;
use crate::recorder::Recorder;
use cluster::Cluster;
use evidence::table;
use history::Note;
use nemesis::Journal;

/// Says in the summary that a node's exit does not count.
pub fn note(recorder: &Recorder, node: &str) {
    let text = format!(
        "a node, first {node}, exited with status 0 after its decision, and stayed down for that round"
    );
    recorder.note(Note::SetAside(table::set_aside(table::FINISHED_NODE, text)));
}

/// Judges the exits of timed rounds. A client may get the decision after a node has exited, so an exit waits for the end of its round.
#[derive(Default)]
pub struct TimedExits {
    /// Whether a node has finished in this run. Under faults, a round may then have a decision that no client hears of.
    is_usual: bool,
}

impl TimedExits {
    /// Records the deferred exits as crashes, unless their nodes have decided.
    pub fn judge(&mut self, cluster: &Cluster, recorder: &Recorder, decrees: &DecreeResults) {
        for (at_ns, exit) in recorder.take_deferred_exits() {
            // An exit during the reset belongs to a round whose decisions are forgotten.
            if at_ns < cluster.reset_ns(&exit.node) {
                continue;
            }
            if decrees.has_decided(cluster, &exit.node, false) {
                self.is_usual = true;
                note(recorder, &exit.node);
            } else if decrees.has_decided(cluster, &exit.node, self.is_usual) {
                let text = format!(
                    "{} exited with status 0 in a round whose decision no client got",
                    exit.node
                );
                let entry = table::set_aside(table::FINISHED_NODE, text).about("unknown decision");
                recorder.note(Note::SetAside(entry));
            } else {
                recorder.note_exit(exit);
            }
        }
    }
}

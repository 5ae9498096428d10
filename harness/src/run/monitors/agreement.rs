//! Compares the lines of `[[node.agreement]]` while the nodes print them.
//!
//! Each position of a pattern is a single decree: the first line decides its value, and all later lines must repeat that
//! value. Neither order nor time matters, so late output and the replay of a log are harmless. A reset of the cluster
//! begins new decrees. The threads that read the output do the work, so a step only asks for the result.
//!
//! Read next: [`evidence::agreement`] for the verdict.

use crate::plan::Plan;
use crate::process::mutex::lock;
use crate::recorder::Recorder;
use cluster::{Cluster, LineFollower};
use descriptor::AgreementPattern;
use evidence::agreement::{Comparison, PatternCount};
use history::text::without_terminal_codes;
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use steps::{Disagreement, PrintedLine};

/// The approximate memory of each of the two maps of positions.
const REMEMBERED_BYTES: usize = 64 << 20;
/// The memory of a position, without its texts.
const POSITION_BYTES: usize = 200;
const CONFLICTS_MAX: usize = 64;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub struct AgreementMonitor {
    patterns: Vec<AgreementPattern>,
    nodes: Vec<String>,
    is_only_check: bool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The first line for each pattern and position. A full map replaces `older`.
    decided: HashMap<(usize, String), PrintedLine>,
    older: HashMap<(usize, String), PrintedLine>,
    decided_bytes: usize,
    /// The time of each node's latest empty line.
    empty_line_us: HashMap<String, u64>,
    counts: Vec<PatternCount>,
    /// An empty line may still excuse some of these.
    conflicts: Vec<Disagreement>,
}

impl AgreementMonitor {
    /// Follows the output from now on. `None` if the descriptor has no patterns.
    pub fn start(cluster: &Cluster, is_only_check: bool) -> Option<Arc<AgreementMonitor>> {
        let patterns = &cluster.system().node.agreement;
        if patterns.is_empty() {
            return None;
        }
        let monitor = Arc::new(AgreementMonitor::new(patterns, cluster.nodes(), is_only_check));
        cluster.follow_whole_lines(&monitor);
        Some(monitor)
    }

    pub fn of_run(plan: &Plan, cluster: &Cluster) -> Option<Arc<AgreementMonitor>> {
        AgreementMonitor::start(cluster, plan.kind.is_write_only(&plan.operations))
    }

    fn new(patterns: &[AgreementPattern], nodes: &[String], is_only_check: bool) -> AgreementMonitor {
        AgreementMonitor {
            patterns: patterns.to_vec(),
            nodes: nodes.to_vec(),
            is_only_check,
            state: Mutex::new(State {
                counts: zero_counts(patterns),
                ..State::default()
            }),
        }
    }

    /// The disagreements since the last [`AgreementMonitor::take`].
    pub fn disagreements(&self) -> Vec<Disagreement> {
        lock(&self.state).conflicts.clone()
    }

    /// The result since the last call. The positions keep their values.
    pub fn take(&self) -> Comparison {
        let mut state = lock(&self.state);
        Comparison {
            patterns: std::mem::replace(&mut state.counts, zero_counts(&self.patterns)),
            disagreements: state.conflicts.drain(..).take(1).collect(),
            is_only_check: self.is_only_check,
        }
    }

    /// Records the first disagreement under timed faults at once, for `--fail-fast` and for a run that is cut off.
    pub async fn record_first(self: Arc<Self>, recorder: Arc<Recorder>) {
        loop {
            let earlier = self.disagreements();
            tokio::time::sleep(POLL_INTERVAL).await;
            if !earlier.is_empty() && earlier.first() == self.disagreements().first() {
                return recorder.note_extension(Comparison::NOTE, &self.take());
            }
        }
    }
}

impl LineFollower for AgreementMonitor {
    fn line(&self, node: usize, line: &[u8], at: Duration) {
        let node = &self.nodes[node];
        let time_us = at.as_micros() as u64;
        // A pattern may contain the tabs that `without_terminal_codes` expands.
        let line = String::from_utf8_lossy(line);
        let line = Vec::from_iter(
            line.trim_end_matches('\r')
                .split('\t')
                .map(without_terminal_codes),
        )
        .join("\t");
        if line.is_empty() {
            let mut state = lock(&self.state);
            state.empty_line_us.insert(node.clone(), time_us);
            return state.excuse_merged_lines();
        }
        let line = protocols::secret::mask(&line);
        for (index, pattern) in self.patterns.iter().enumerate() {
            if let Some((position, value)) = pattern.find(&line) {
                let printed = PrintedLine {
                    node: node.clone(),
                    text: without_terminal_codes(&line),
                    value: value.map(without_terminal_codes),
                    time_us,
                };
                lock(&self.state).add(index, without_terminal_codes(position), printed);
            }
        }
    }

    fn reset(&self) {
        let mut state = lock(&self.state);
        state.decided.clear();
        state.older.clear();
        state.decided_bytes = 0;
    }
}

impl State {
    fn add(&mut self, pattern: usize, position: String, line: PrintedLine) {
        let key = (pattern, position);
        let first = self.decided.get(&key).or_else(|| self.older.get(&key));
        let is_other_node = first.is_some_and(|first| first.node != line.node);
        let count = &mut self.counts[pattern];
        count.matched += 1;
        count.compared += usize::from(is_other_node || line.value.is_none());
        let Some(first) = first else {
            self.decided_bytes += POSITION_BYTES + 2 * line.text.len();
            self.decided.insert(key, line);
            if self.decided_bytes > REMEMBERED_BYTES {
                self.older = std::mem::take(&mut self.decided);
                self.decided_bytes = 0;
            }
            return;
        };
        let differs = first.value != line.value || line.value.is_none() && is_other_node;
        if differs && self.conflicts.len() < CONFLICTS_MAX {
            self.conflicts.push(Disagreement {
                pattern: count.pattern.clone(),
                position: key.1,
                lines: [first.clone(), line],
            });
            self.excuse_merged_lines();
        }
    }

    /// Python's `print` and C++'s `endl` write the newline separately. The text of another thread can come first and
    /// extend the value, and the newline then makes an empty line.
    fn excuse_merged_lines(&mut self) {
        let is_merged = |long: &PrintedLine, short: &PrintedLine| {
            let values = long.value.as_ref().zip(short.value.as_ref());
            values.is_some_and(|(long, short)| long.starts_with(short))
                && self.empty_line_us.get(&long.node) >= Some(&long.time_us)
        };
        self.conflicts
            .retain(|Disagreement { lines: [a, b], .. }| !is_merged(a, b) && !is_merged(b, a));
    }
}

fn zero_counts(patterns: &[AgreementPattern]) -> Vec<PatternCount> {
    let count = |pattern: &AgreementPattern| PatternCount {
        pattern: pattern.source().to_owned(),
        matched: 0,
        compared: 0,
    };
    patterns.iter().map(count).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each line of `output` begins with the index of its node, or is a reset.
    fn compare(output: &str) -> Comparison {
        let patterns =
            serde_json::json!([{"log": r"state\s(?<at>\d+) (?<value>.*)"}, {"log": r"^leader (?<at>\d+)$"}]);
        let patterns: Vec<AgreementPattern> = serde_json::from_value(patterns).unwrap();
        let monitor = AgreementMonitor::new(&patterns, &["n1".to_owned(), "n2".to_owned()], false);
        for (time, line) in (0..).zip(output.split('|')) {
            match line.split_once(':') {
                Some((node, text)) => {
                    monitor.line(node.parse().unwrap(), text.as_bytes(), Duration::from_secs(time))
                }
                None => monitor.reset(),
            }
        }
        monitor.take()
    }

    #[test]
    fn two_values_for_one_position_disagree() {
        for output in [
            "0:state 1 a|1:state 1 b",
            "0:state 1 a|0:state 1 b",
            "0:state 1 a|1:state\t1 b|0:|1:|reset",
            "1:|0:state 1 1|1:state 1 12|0:",
            "0:state 1 |1:state 1 b",
            "0:leader 1\r|1:\x1b[1mleader\x1b[0m 1",
        ] {
            assert_eq!(compare(output).disagreements.len(), 1, "{output}");
        }
    }

    #[test]
    fn replays_resets_colours_and_merged_lines_accuse_no_node() {
        for output in [
            "0:state 1 a|0:state 2 b|1:state 2 b|1:state 1 a|0:state 1 a",
            "0:leader 1|0:leader 1|1:leader 2|1:state 1 a",
            "0:state 1 a|0:leader 1|reset|1:state 1 b|1:leader 1",
            "0:n1 state 1 \x1b[31ma\x1b[0m|1:n2 state 1 \x1b[32ma \r",
            "0:state 2 abc|1:state 2 astate 1 x",
            "0:state 1 a|1:state 1 atimeout|1:",
            "1:state 1 atimeout|1:|0:state 1 a",
        ] {
            assert_eq!(compare(output).disagreements, [], "{output}");
        }
    }

    #[test]
    fn a_value_is_compared_only_if_another_node_prints_its_position() {
        let gaps = compare("0:state 1 a|0:state 1 a|1:state 2 b").gaps();
        assert!(
            gaps[0].contains("no two nodes") && gaps[1].contains("matched no line"),
            "{gaps:?}"
        );
        assert!(compare("0:state 1 a|1:state 1 a|0:leader 1").gaps().is_empty());
    }
}

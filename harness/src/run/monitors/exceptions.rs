//! Collects the exceptions whose stack traces the nodes print and survive. An exception that ends its process is a crash.
//!
//! Read next: `traces` for the formats, [`evidence::exceptions`] for the output and the liveness check.

mod traces;

use crate::process::mutex::lock;
use cluster::log::Line;
use cluster::{Cluster, LineFollower, LogStream};
use evidence::exceptions::Exception;
use history::text::without_terminal_codes;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use traces::{Event, GAP_LINES_MAX, StackTrace, TraceReader};

/// A process that exits within this time after a trace has not survived the exception.
const DYING_TIME: Duration = Duration::from_secs(1);
const LATEST_MAX: usize = 16;
/// Further exceptions of a node share one entry.
const DISTINCT_MAX: usize = 20;
/// What a trace contains if a logger has put it into a JSON string.
const ESCAPED_TRACES: [&str; 5] = [
    r"locked to thread]:\n",
    r"call last):\n",
    r"\n\tat ",
    r"\n    at ",
    r"[running]:\n",
];

pub struct ExceptionMonitor {
    nodes: Vec<Mutex<NodeOutput>>,
}

#[derive(Default)]
struct NodeOutput {
    name: String,
    /// For each stream, with the time of the reader's last line.
    readers: [(TraceReader, Duration); 2],
    /// For each stream, the latest lines that its reader has not read, because no trace needed them.
    skipped: [VecDeque<Vec<u8>>; 2],
    /// The traces that may still turn out to be fatal.
    latest: VecDeque<(StackTrace, Duration)>,
    survived: Vec<Exception>,
}

impl ExceptionMonitor {
    /// Follows the output from now on.
    pub fn start(cluster: &Cluster) -> Arc<ExceptionMonitor> {
        let monitor = Arc::new(ExceptionMonitor::new(cluster.nodes()));
        cluster.follow_lines(&monitor);
        monitor
    }

    fn new(names: &[String]) -> ExceptionMonitor {
        let node = |name: &String| NodeOutput {
            name: name.clone(),
            ..NodeOutput::default()
        };
        ExceptionMonitor {
            nodes: names.iter().map(node).map(Mutex::new).collect(),
        }
    }

    /// The exceptions of each node since the last call, in the order of their first traces.
    pub fn take(&self) -> Vec<Exception> {
        let mut all = Vec::new();
        for node in &self.nodes {
            let mut node = lock(node);
            node.end_traces();
            node.survive_until(Duration::MAX);
            all.append(&mut node.survived);
        }
        all.sort_by_key(|it| it.first_us);
        all
    }
}

impl LineFollower for ExceptionMonitor {
    fn line(&self, node: usize, stream: LogStream, line: Line<'_>) {
        let (node, index) = (&mut *lock(&self.nodes[node]), stream as usize);
        if node.readers[index].0.has_open_trace() || may_begin_trace(line.start()) {
            for earlier in std::mem::take(&mut node.skipped[index]) {
                node.decode(stream, &earlier, line.at);
            }
            return node.decode(stream, line.start(), line.at);
        }
        let skipped = &mut node.skipped[index];
        if skipped.len() == GAP_LINES_MAX {
            skipped.pop_front();
        }
        skipped.push_back(line.start().to_vec());
    }

    fn exited(&self, node: usize, was_killed: bool, at: Duration) {
        let mut node = lock(&self.nodes[node]);
        node.end_traces();
        node.survive_until(if was_killed {
            Duration::MAX
        } else {
            at.saturating_sub(DYING_TIME)
        });
        node.latest.clear();
        (node.readers, node.skipped) = Default::default();
    }

    fn reset(&self) {}
}

/// True at least for every line at which a [`TraceReader`] begins a trace. This test is all that an ordinary line costs.
fn may_begin_trace(line: &[u8]) -> bool {
    matches!(line, [b' ' | b'\t' | b'#', ..] | [.., b':' | b']' | b')' | b'\r'])
        || line.starts_with(b"thread '")
        || ["╮", "┐"]
            .iter()
            .any(|corner| line.trim_ascii_end().ends_with(corner.as_bytes()))
        || line.contains(&b'\\')
        || line.contains(&0x1b)
}

impl NodeOutput {
    fn decode(&mut self, stream: LogStream, line: &[u8], at: Duration) {
        let text = without_terminal_codes(&String::from_utf8_lossy(line));
        if text.contains('\\') && ESCAPED_TRACES.iter().any(|it| text.contains(it)) {
            let text = text.replace(r"\t", "    ").replace(r#"\""#, "\"");
            let parts = text.split(r"\n").flat_map(|it| it.split("\":\""));
            for part in parts {
                let end = part.find("\",\"").or(part.rfind("\"}")).unwrap_or(part.len());
                self.read(stream, &part[..end], at);
            }
        } else {
            self.read(stream, &text, at);
        }
    }

    fn read(&mut self, stream: LogStream, text: &str, at: Duration) {
        let (reader, last_at) = &mut self.readers[stream as usize];
        let event = reader.read(&protocols::secret::mask(text));
        let ended_at = if reader.is_at_end_of_trace() { at } else { *last_at };
        if reader.is_in_trace() {
            *last_at = at;
        }
        match event {
            Some(Event::Trace(trace)) => self.latest.push_back((trace, ended_at)),
            Some(Event::Superseded) => drop(self.latest.pop_back()),
            None => {}
        }
        if self.latest.len() > LATEST_MAX
            && let Some((trace, at)) = self.latest.pop_front()
        {
            self.count(trace, at);
        }
    }

    fn end_traces(&mut self) {
        for (reader, at) in &mut self.readers {
            self.latest.extend(reader.end().map(|trace| (trace, *at)));
        }
    }

    fn survive_until(&mut self, time: Duration) {
        for (trace, at) in std::mem::take(&mut self.latest) {
            if at <= time {
                self.count(trace, at);
            }
        }
    }

    fn count(&mut self, trace: StackTrace, at: Duration) {
        let mut signature = format!("{} at {}", trace.class, trace.frame);
        let is_new = self.survived.iter().all(|it| it.signature != signature);
        let mut text = format!("{} at {}", trace.text, trace.frame);
        if is_new && self.survived.len() >= DISTINCT_MAX {
            signature = "others".to_owned();
            text = format!("further exceptions, such as {text}");
        }
        let time_us = at.as_micros() as u64;
        match self.survived.iter_mut().find(|it| it.signature == signature) {
            Some(known) => {
                known.count += 1;
                known.last_us = known.last_us.max(time_us);
            }
            None => self.survived.push(Exception {
                signature,
                text,
                node: self.name.clone(),
                count: 1,
                first_us: time_us,
                last_us: time_us,
                step: None,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn print(monitor: &ExceptionMonitor, text: &str, at_s: u64) {
        for line in text.lines() {
            let line = Line::whole(line.as_bytes(), Duration::from_secs(at_s));
            monitor.line(0, LogStream::Stderr, line);
        }
    }

    fn counts(monitor: &ExceptionMonitor) -> Vec<(String, usize)> {
        Vec::from_iter(monitor.take().into_iter().map(|it| (it.text, it.count)))
    }

    #[test]
    fn an_exception_counts_unless_its_process_dies_of_it() {
        let monitor = ExceptionMonitor::new(&["n1".to_owned()]);
        print(&monitor, "TypeError: 1\n    at f (a.js:1:2)", 1);
        print(&monitor, "TypeError: 2\n    at f (a.js:1:2)", 2);
        print(&monitor, "RangeError: 3\n    at g (a.js:5:2)", 9);
        monitor.exited(0, false, Duration::from_secs(9));
        print(&monitor, "TypeError: 4\n    at h (a.js:7:2)", 10);
        monitor.exited(0, true, Duration::from_secs(10));
        let expected = [
            ("TypeError: 1 at f (a.js:1:2)", 2),
            ("TypeError: 4 at h (a.js:7:2)", 1),
        ];
        assert_eq!(
            counts(&monitor),
            expected.map(|(text, count)| (text.to_owned(), count))
        );
        assert_eq!(counts(&monitor), []);
    }

    #[test]
    fn no_trace_is_skipped_as_ordinary_output() {
        for case in include_str!("exceptions/traces.txt").split("\n\n\n") {
            let (expected, output) = case.split_once('\n').unwrap();
            let monitor = ExceptionMonitor::new(&["n1".to_owned()]);
            print(&monitor, output, 1);
            let expected = expected
                .strip_prefix("=> ")
                .map(|it| (it.replace(" @ ", " at "), 1));
            assert_eq!(counts(&monitor), Vec::from_iter(expected));
        }
    }

    #[test]
    fn a_trace_inside_a_json_line_is_read() {
        let monitor = ExceptionMonitor::new(&["n1".to_owned()]);
        let line = r#"{"msg":"x","exc":"Traceback (most recent call last):\n  File \"a.py\", line 3, in f\nKeyError: 3","n":1}"#;
        print(&monitor, line, 1);
        assert_eq!(counts(&monitor), [("KeyError: 3 at a.py:3 in f".to_owned(), 1)]);
    }

    #[test]
    fn the_number_of_distinct_exceptions_is_bounded() {
        let monitor = ExceptionMonitor::new(&["n1".to_owned()]);
        for number in 0..100 {
            print(&monitor, &format!("Error: x\n    at f (a.js:{number}:1)"), 1);
        }
        let counts = counts(&monitor);
        assert_eq!(counts.len(), DISTINCT_MAX + 1);
        assert_eq!(counts.iter().map(|it| it.1).sum::<usize>(), 100);
    }
}

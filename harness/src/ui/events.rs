//! `--format ndjson`: events of a command on stdout as they happen, one JSON document per line.
//!
//! Every line has `v` (the format version), `t_ns` (nanoseconds on the run's clock, never decreasing) and
//! `type`; [`Event`] defines the other fields. Version 1 only ever gains fields and types. A stream without
//! `run_finished` was cut off.
//!
//! A separate thread writes the lines: a slow reader delays the end of the command but never the run, and a
//! closed pipe is not an error. Read next: `follow` for the events during a run.

mod follow;

use crate::process::mutex::lock;
use crate::recorder::OperationCount;
use crate::ui::Format;
use crate::ui::heartbeat::with_heartbeat;
use checker::Watch;
use follow::Follower;
use history::{FaultStep, StopReason};
use results::{FindingKind, Outcome, Results, RunInfo};
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::Write;
use std::sync::{Arc, Mutex, MutexGuard, mpsc};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

const VERSION: u32 = 1;

/// Interval between two events about the progress of a check.
const CHECK_PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

pub fn schema() -> serde_json::Value {
    schemars::schema_for!(Line).to_value()
}

/// One line of the stream.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Line {
    /// Version of the format: 1.
    #[schemars(extend("const" = VERSION))]
    v: u32,
    /// Time of the event in nanoseconds on the run's clock; without a run, since the command began.
    t_ns: u64,
    /// The event.
    #[serde(flatten)]
    event: Event,
}

/// An event of a command.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Event {
    /// A run began.
    RunStarted {
        /// Contents of `options.json`, without secrets.
        run: Box<RunInfo>,
        /// Directory of the run.
        directory: String,
    },
    /// A phase of the run began.
    Phase {
        /// `set up`, `run`, `heal`, `recover`, `final`, `tear down`.
        name: String,
    },
    /// The main phase ends early.
    Stopping {
        /// The reason.
        why: StopReason,
    },
    /// State of the run, every second.
    Progress {
        /// Operations so far.
        ops: OperationCount,
        /// Invocations per second since the last event of this type.
        rate_per_s: f64,
        /// State of each node: `up`, `starting`, …
        nodes: BTreeMap<String, String>,
        /// Ids of the active faults.
        faults: Vec<u32>,
    },
    /// A fault reached its next step.
    Fault {
        /// The fault's ID in the schedule.
        id: u32,
        /// `partition`, `kill`, …
        kind: String,
        /// The step.
        step: FaultStep,
        /// Description of the fault.
        what: String,
        /// Whether the fault took effect, if known.
        #[serde(skip_serializing_if = "Option::is_none")]
        felt: Option<bool>,
        /// Description of the fault's observed effect.
        #[serde(skip_serializing_if = "Option::is_none")]
        evidence: Option<String>,
    },
    /// A node exited unexpectedly.
    Exit {
        /// Name of the node.
        node: String,
        /// Exit status, in words.
        status: String,
    },
    /// The set of nodes that claim to be the primary has changed.
    Primary {
        /// The nodes that claim the role now; none during an election.
        nodes: Vec<String>,
    },
    /// A violation was found.
    Violation {
        /// The reason code of the violation.
        code: String,
        /// Explanation in one sentence.
        sentence: String,
        /// Whether the whole history was checked. If not, `--fail-fast` found it during the run.
        whole: bool,
    },
    /// Progress of the check.
    CheckProgress {
        /// Number of checked operations.
        done: usize,
        /// Number of all operations, if known.
        of: Option<usize>,
    },
    /// The verdict, which is always the last line.
    RunFinished {
        /// The verdict.
        verdict: Outcome,
        /// Exit code of the command.
        exit_code: u8,
        /// The reason in one sentence.
        sentence: String,
        /// Directory with all other results, starting with `results.json`.
        directory: Option<String>,
    },
}

/// Sends events to stdout, or drops them if another format was requested.
#[derive(Clone)]
pub struct Events {
    epoch: Instant,
    stream: Option<Arc<Mutex<Stream>>>,
}

struct Stream {
    lines: mpsc::Sender<String>,
    writer: Option<JoinHandle<()>>,
    latest_ns: u64,
    follower: Option<Follower>,
}

impl Events {
    /// Starts the clock, and the stream if `format` asks for it.
    pub fn begin(format: Format) -> Events {
        let epoch = Instant::now();
        let stream = (format == Format::Ndjson).then(|| {
            let (lines, receiver) = mpsc::channel();
            Arc::new(Mutex::new(Stream {
                lines,
                writer: Some(std::thread::spawn(move || write_lines(&receiver))),
                latest_ns: 0,
                follower: None,
            }))
        });
        Events { epoch, stream }
    }

    /// The origin of the clock.
    pub fn epoch(&self) -> Instant {
        self.epoch
    }

    /// Sends an event with the current time. During a run, the event is ordered after all earlier events of
    /// the run.
    pub fn emit(&self, event: Event) {
        let Some(mut stream) = self.stream() else { return };
        match &stream.follower {
            Some(follower) => follower.emit(event),
            None => {
                let now = self.epoch.elapsed().as_nanos();
                stream.put(u64::try_from(now).unwrap_or(u64::MAX), event);
            }
        }
    }

    /// Runs a check, and sends its progress every second.
    pub fn with_check_progress<T>(&self, watch: &Watch, check: impl FnOnce() -> T) -> T {
        if self.stream.is_none() {
            return check();
        }
        let report = || {
            let progress = watch.progress();
            self.emit(Event::CheckProgress {
                done: progress.operations_done,
                of: (progress.objects > 0).then_some(progress.operations),
            });
        };
        with_heartbeat(CHECK_PROGRESS_INTERVAL, report, check)
    }

    /// Sends the violations of the whole history, and the end of the check.
    pub fn emit_check_results(&self, results: &Results) {
        let findings = results.conclusion.findings.iter();
        let violations =
            findings.filter(|it| matches!(it.kind, FindingKind::Violation | FindingKind::Disagreement));
        let bugs = results.crashes.iter().filter(|crash| crash.is_bug());
        for (code, sentence) in violations
            .map(|it| (&it.code, &it.sentence))
            .chain(bugs.map(|it| (&it.code, &it.sentence)))
        {
            self.emit(Event::Violation {
                code: code.clone(),
                sentence: sentence.clone(),
                whole: true,
            });
        }
        self.emit(Event::CheckProgress {
            done: results.ops.total,
            of: Some(results.ops.total),
        });
    }

    /// Sends the verdict, and waits until everything is written.
    pub fn finish(&self, results: &Results, directory: Option<&str>) {
        self.emit(Event::RunFinished {
            verdict: results.verdict,
            exit_code: results.exit_code,
            sentence: results.reason.sentence.clone(),
            directory: directory.map(str::to_owned),
        });
        let writer = self.stream().and_then(|mut stream| {
            // Dropping the only sender ends the writer once it has written all lines.
            stream.lines = mpsc::channel().0;
            stream.writer.take()
        });
        if let Some(writer) = writer {
            // The writer cannot panic.
            let _ = writer.join();
        }
    }

    fn stream(&self) -> Option<MutexGuard<'_, Stream>> {
        self.stream.as_deref().map(lock)
    }

    fn put(&self, t_ns: u64, event: Event) {
        if let Some(mut stream) = self.stream() {
            stream.put(t_ns, event);
        }
    }
}

impl Stream {
    fn put(&mut self, t_ns: u64, event: Event) {
        self.latest_ns = self.latest_ns.max(t_ns);
        let line = Line {
            v: VERSION,
            t_ns: self.latest_ns,
            event,
        };
        let mut text = serde_json::to_string(&line).expect("an event is plain JSON");
        text.push('\n');
        // If stdout is closed, the writer has ended.
        let _ = self.lines.send(text);
    }
}

fn write_lines(lines: &mpsc::Receiver<String>) {
    while let Ok(line) = lines.recv() {
        let line = crate::process::ci_commands::escape(&line);
        let mut out = std::io::stdout().lock();
        if let Err(error) = out.write_all(line.as_bytes()).and_then(|()| out.flush()) {
            return crate::process::stdout::report(&error);
        }
    }
}

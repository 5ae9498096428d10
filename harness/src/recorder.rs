//! Records every event of a run in its history file, with timestamps from the run's single clock.
//!
//! Events are timestamped and written under one lock, so lines are in time order. Clients call
//! [`Recorder::invoke`] before sending the first byte, and [`Recorder::complete`] after the last byte of the
//! response has arrived.
//!
//! After a failed write, for example on a full disk, nothing more is written: the file stays a valid prefix
//! of the history, and [`Recorder::failed`] ends the run.
//!
//! Read next: `lines` for stepped rounds, which hold their events; `subscriptions` for the events that subscribers receive; `extra_responses` for systems that
//! respond twice; `excerpt` for checks of the latest operations.

mod excerpt;
mod extra_responses;
mod lines;
mod subscriptions;

use crate::plan::Plan;
use crate::process::mutex::lock;
use evidence::coverage::LiveProgress;
pub use excerpt::Excerpt;
use extra_responses::ExtraResponses;
use history::exit::ExitRecord;
use history::timeline::FaultSpan;
use history::{
    Cause, Event, EventType, Fault, FaultStep, Header, History, Note, Phase, Promises, Setup, Writer,
};
pub use lines::Line;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};
pub use subscriptions::{PendingSubscription, Revisions};
use tokio::sync::{mpsc, watch};

/// Number of operations by outcome.
#[derive(Clone, Copy, Debug, Default, Serialize, JsonSchema)]
pub struct OperationCount {
    /// Invoked operations.
    pub invoked: u64,
    /// Operations that took effect.
    pub ok: u64,
    /// Operations that had no effect.
    pub fail: u64,
    /// Operations with an unknown outcome.
    pub info: u64,
}

/// Timestamps and writes the events of a run.
#[derive(Debug)]
pub struct Recorder {
    epoch: Instant,
    /// The roles and rounds of the run.
    pub setup: Setup,
    state: Mutex<State>,
    failed: watch::Sender<bool>,
    notes: mpsc::UnboundedSender<(u64, Note)>,
    /// Number of completed upgrades, which ended with the nodes ready again.
    upgrades: watch::Sender<u64>,
}

#[derive(Debug)]
struct State {
    writer: Writer<File>,
    /// The first write error.
    failure: Option<io::Error>,
    /// Whether the history is complete. Clients may still finish after that.
    is_finished: bool,
    /// The lines of a stepped round, which are in neither the history nor the counters yet.
    held_lines: Option<Vec<Line>>,
    last_line_ns: u64,
    /// The latest operations, even if the history leaves them out, and whether further operations are added.
    excerpt: Excerpt,
    keeps_excerpt: bool,
    /// During stepped rounds: the exits that wait for [`Recorder::take_exits`].
    held_exits: Option<Vec<ExitRecord>>,
    /// During timed rounds: the exits with status 0 that wait for the end of their round, each with its time.
    deferred_exits: Vec<(u64, ExitRecord)>,
    phase: Phase,
    tally: Tally,
    /// The node that most recently became the primary.
    primary: Option<String>,
    /// The steps of all disk faults, with their times.
    disk_faults: Vec<(u64, Note)>,
    /// The revisions that clients have seen, if the system has any.
    revisions: Revisions,
    extra_responses: ExtraResponses,
    /// From [`Recorder::follow_progress`] on.
    progress: Option<LiveProgress>,
}

/// Counters for the live display. The report counts the events of the file instead.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    pub operations: OperationCount,
    /// Latencies of successful operations since the last [`Recorder::take_tally`].
    pub latencies: Vec<Duration>,
    /// Active faults: id in the schedule, fault, and start in nanoseconds on the run's clock.
    pub faults: Vec<(u32, Fault, u64)>,
}

/// An invoked operation that has not completed.
#[derive(Debug)]
pub struct PendingOperation {
    invocation: Event,
    /// Whether the broker marked this message as redelivered.
    pub is_redelivery: bool,
    /// The revision that the operation created or saw.
    pub revision: Option<u64>,
    /// Why the operation did not succeed. Ignored for a success.
    pub cause: Option<Cause>,
}

impl Recorder {
    /// Creates the history file and writes its header. Every note, with its time in nanoseconds, is
    /// also sent to `notes`.
    pub fn create(
        path: &Path,
        header: &Header,
        (promises, setup): (Promises, Setup),
        epoch: Instant,
        notes: mpsc::UnboundedSender<(u64, Note)>,
    ) -> io::Result<Recorder> {
        let file = File::options().write(true).create_new(true).open(path)?;
        let state = State {
            excerpt: Excerpt::new(header.clone(), promises.clone(), setup.clone()),
            keeps_excerpt: false,
            held_exits: None,
            deferred_exits: Vec::new(),
            writer: Writer::with_setup(file, header, promises, setup.clone())?,
            failure: None,
            is_finished: false,
            held_lines: None,
            last_line_ns: 0,
            phase: Phase::Run,
            tally: Tally::default(),
            primary: None,
            disk_faults: Vec::new(),
            revisions: Revisions::default(),
            extra_responses: ExtraResponses::default(),
            progress: None,
        };
        Ok(Recorder {
            epoch,
            setup,
            state: Mutex::new(state),
            failed: watch::Sender::new(false),
            notes,
            upgrades: watch::Sender::default(),
        })
    }

    /// A recorder for stepped rounds outside the run's history: in `doctor`, on a further cluster, or in doubt.
    pub fn of_side_run(plan: &Plan, file: &Path, epoch: Instant) -> io::Result<Recorder> {
        let header = plan.header(&plan.run_info(None, jiff::Timestamp::now()));
        let promises = (plan.history_promises(), plan.history_setup());
        let recorder = Recorder::create(file, &header, promises, epoch, mpsc::unbounded_channel().0)?;
        recorder.enter(Phase::SetUp);
        Ok(recorder)
    }

    /// The origin of the run's clock.
    pub fn epoch(&self) -> Instant {
        self.epoch
    }

    /// Becomes true when the history can no longer be written.
    pub fn failed(&self) -> watch::Receiver<bool> {
        self.failed.subscribe()
    }

    /// The number of completed upgrades, which ended with the nodes ready again.
    pub fn upgrades(&self) -> watch::Receiver<u64> {
        self.upgrades.subscribe()
    }

    /// Records an invocation. Must be called before the first byte of the request is sent.
    pub fn invoke(&self, process: u64, f: &str, key: u64, value: &Value, node: &str) -> PendingOperation {
        let mut event = invocation(process, f, Some(key), value.clone(), node);
        let mut state = lock(&self.state);
        event.time = self.now_ns();
        self.add(&mut state, Line::Invocation(event.clone()));
        if state.keeps_excerpt {
            state.excerpt.push(&event, None);
        }
        PendingOperation {
            invocation: event,
            is_redelivery: false,
            revision: None,
            cause: None,
        }
    }

    /// Records a completion. Must be called after the last byte of the response has arrived.
    pub fn complete(
        &self,
        operation: PendingOperation,
        kind: EventType,
        value: Value,
        error: Option<String>,
    ) {
        let mut event = operation.invocation;
        let start_ns = event.time;
        (event.kind, event.value, event.error) = (kind, value, error.map(masked));
        let mut state = lock(&self.state);
        event.time = self.now_ns();
        if state.keeps_excerpt {
            state.excerpt.push(&event, operation.cause);
        }
        let line = Line::Completion {
            latency_ns: event.time - start_ns,
            event,
            revision: operation.revision,
            cause: operation.cause,
            is_redelivery: operation.is_redelivery,
        };
        self.add(&mut state, line);
    }

    pub fn enter(&self, phase: Phase) {
        lock(&self.state).phase = phase;
        nemesis::Journal::note(self, Note::Phase(phase));
    }

    /// The current phase; the main phase if none was entered.
    pub fn phase(&self) -> Phase {
        lock(&self.state).phase
    }

    /// Lets the nemesis ask whether the system has failed over. `failover` is the measured time, if there is one.
    pub fn follow_progress(&self, failover: Duration) -> anyhow::Result<()> {
        let mut state = lock(&self.state);
        let history = state.excerpt.with_events(Vec::new()).history()?;
        state.progress = LiveProgress::new(history, failover.as_nanos() as u64);
        Ok(())
    }

    /// The disk faults so far, in request order.
    pub fn disk_faults(&self) -> Vec<FaultSpan> {
        let notes = lock(&self.state).disk_faults.clone();
        history::timeline::faults(&History {
            notes,
            ..History::default()
        })
    }

    /// Returns the counters and clears their latencies.
    pub fn take_tally(&self) -> Tally {
        let mut state = lock(&self.state);
        let latencies = std::mem::take(&mut state.tally.latencies);
        Tally {
            latencies,
            ..state.tally.clone()
        }
    }

    /// Returns the current time in nanoseconds, and the counters at that time without latencies.
    pub fn snapshot(&self) -> (u64, Tally) {
        let state = lock(&self.state);
        let now_ns = self.now_ns();
        let tally = Tally {
            latencies: Vec::new(),
            faults: state.tally.faults.clone(),
            ..state.tally
        };
        (now_ns, tally)
    }

    /// Ends the history and makes the file durable. Nothing more is written.
    ///
    /// # Errors
    /// The first failed write, or a failed sync.
    pub fn finish(&self) -> io::Result<()> {
        let mut state = lock(&self.state);
        state.is_finished = true;
        match state.failure.take() {
            Some(failure) => Err(failure),
            None => state.writer.get_ref().sync_all(),
        }
    }

    fn now_ns(&self) -> u64 {
        u64::try_from(self.epoch.elapsed().as_nanos()).expect("a run is shorter than 500 years")
    }

    fn write_now(&self, state: &mut State, event: &mut Event) {
        event.time = self.now_ns();
        self.write(state, |writer| writer.event(event));
    }

    fn write(&self, state: &mut State, write: impl FnOnce(&mut Writer<File>) -> io::Result<()>) {
        if state.failure.is_some() || state.is_finished {
            return;
        }
        if let Err(failure) = write(&mut state.writer) {
            state.failure = Some(failure);
            self.failed.send_replace(true);
        }
    }
}

/// A text from a node or a client, without secrets.
fn masked(text: String) -> String {
    protocols::secret::mask(&text).into_owned()
}

fn exit_note(exit: &ExitRecord) -> Note {
    Note::Exit {
        node: exit.node.clone(),
        status: exit.status.clone().unwrap_or_else(|| "".into()),
    }
}

/// An invocation that has neither its index nor its time yet.
fn invocation(process: u64, f: &str, key: Option<u64>, value: Value, node: &str) -> Event {
    Event {
        index: 0,
        time: 0,
        process,
        kind: EventType::Invoke,
        f: f.to_owned(),
        key: key.map(Value::from),
        value,
        node: Some(node.to_owned()),
        error: None,
    }
}

impl Recorder {
    /// Forgets the operations in memory. With `keeps`, the operations from now on stay there for [`Recorder::excerpt`].
    pub fn restart_excerpt(&self, keeps: bool) {
        let mut state = lock(&self.state);
        state.excerpt.clear();
        state.keeps_excerpt = keeps;
    }

    /// The operations on some keys since [`Recorder::restart_excerpt`].
    pub fn excerpt(&self, keys: &[u64]) -> Excerpt {
        let all = &lock(&self.state).excerpt;
        let has_key = |event: &&Event| {
            event
                .key
                .as_ref()
                .and_then(Value::as_u64)
                .is_some_and(|key| keys.contains(&key))
        };
        all.with_events(all.events.iter().filter(has_key).cloned().collect())
    }

    /// While exits are held, only [`Recorder::record_exit`] puts one into the history. Stepping itself can make a
    /// correct node exit.
    pub fn hold_exits(&self, holds: bool) {
        lock(&self.state).held_exits = holds.then(Vec::new);
    }

    /// The exits since the last call.
    pub fn take_exits(&self) -> Vec<ExitRecord> {
        lock(&self.state)
            .held_exits
            .as_mut()
            .map_or_default(std::mem::take)
    }

    /// Holds or records an unexpected exit.
    pub fn note_exit(&self, exit: ExitRecord) {
        if let Some(held) = &mut lock(&self.state).held_exits {
            return held.push(exit);
        }
        nemesis::Journal::note(self, exit_note(&exit));
        self.write_exit(exit);
    }

    /// Holds an exit that is no crash if its node has decided. The stepper or the timed round judges that.
    pub fn defer_exit(&self, at_ns: u64, exit: ExitRecord) {
        let state = &mut *lock(&self.state);
        match &mut state.held_exits {
            Some(held) => held.push(exit),
            None => state.deferred_exits.push((at_ns, exit)),
        }
    }

    pub fn take_deferred_exits(&self) -> Vec<(u64, ExitRecord)> {
        std::mem::take(&mut lock(&self.state).deferred_exits)
    }

    /// Records a failed restart under timed faults. A stepper judges its restarts itself.
    pub fn note_failed_restart(&self, exit: ExitRecord) {
        if lock(&self.state).held_exits.is_none() {
            self.write_exit(exit);
        }
    }

    pub fn record_exit(&self, exit: ExitRecord) {
        self.add(
            &mut lock(&self.state),
            Line::Note(self.now_ns(), exit_note(&exit)),
        );
        self.write_exit(exit);
    }

    fn write_exit(&self, mut exit: ExitRecord) {
        exit.fatal_lines = exit.fatal_lines.into_iter().map(masked).collect();
        nemesis::Journal::note(self, Note::ExitRecord(exit));
    }
}

impl nemesis::Journal for Recorder {
    fn operations(&self) -> u64 {
        lock(&self.state).tally.operations.invoked
    }

    fn primary(&self) -> Option<String> {
        lock(&self.state).primary.clone()
    }

    fn awaits_failover(&self) -> bool {
        let progress = &mut lock(&self.state).progress;
        progress
            .as_mut()
            .is_some_and(|it| it.awaits_failover(self.now_ns()))
    }

    fn may_keep(&self, fault: &Fault) -> bool {
        lock(&self.state)
            .progress
            .as_ref()
            .is_some_and(|it| it.may_keep(fault))
    }

    fn note(&self, mut note: Note) {
        match &mut note {
            Note::Fault(fault) => fault.evidence = fault.evidence.take().map(masked),
            Note::PrimaryLog { line: text, .. } | Note::InvalidOutput { problem: text, .. } => {
                *text = masked(std::mem::take(text));
            }
            _ => {}
        }
        let mut state = lock(&self.state);
        let time_ns = self.now_ns();
        if let Note::Fault(fault) = &note {
            match fault.step {
                FaultStep::Installed => state.tally.faults.push((fault.id, fault.fault.clone(), time_ns)),
                FaultStep::Healed | FaultStep::Failed => {
                    state.tally.faults.retain(|(id, ..)| *id != fault.id)
                }
                FaultStep::Requested | FaultStep::Healing | FaultStep::Skipped => {}
            }
            if let (Fault::Upgrade { .. }, FaultStep::Healed) = (&fault.fault, fault.step) {
                self.upgrades.send_modify(|upgrades| *upgrades += 1);
            }
            if let Fault::Disk { .. } = fault.fault {
                state.disk_faults.push((time_ns, note.clone()));
            }
        }
        if let Note::Primary { primary, .. } = &note {
            state.primary.clone_from(primary);
        }
        self.add(&mut state, Line::Note(time_ns, note.clone()));
        // Sent under the lock, so that a caller of `snapshot` can rely on having all notes up to the returned
        // time. The send fails if the display is gone, which is harmless because the file has the note.
        let _ = self.notes.send((time_ns, note));
    }
}

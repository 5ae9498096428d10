//! The page for a run in progress, built from its growing history: operations per second, the round and the findings
//! of a search, active faults and node states.
//!
//! [`Live`] consumes the bytes appended to the file and can produce a [`Snapshot`] at any time. It accepts
//! any input: it skips invalid lines, drops overlong lines, and bounds all lists.

use crate::document::phases::round_of;
use crate::text::{self, seconds, visible};
use askama::Template;
use history::search::{FindingGroup, InterimFindings, Signature, stall_phrase};
use history::{FaultNote, FaultStep, Header, Phase, Setup};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// Length of the throughput chart, in seconds.
const SECONDS_MAX: usize = 120;
/// Maximum number of listed events.
const EVENTS_MAX: usize = 14;
/// Maximum length of a parsed line.
const LINE_BYTES_MAX: usize = 1 << 20;
/// Maximum number of nodes, and of faults, on the page.
const SHOWN_MAX: usize = 99;

/// State of a run in progress.
#[derive(Debug, Default)]
pub struct Live {
    /// The start of a line that is not complete yet.
    partial_line: Vec<u8>,
    /// Whether the current line is too long, so that the rest of it is dropped.
    is_too_long: bool,
    header: Option<Header>,
    setup: Setup,
    phase: Option<Phase>,
    /// The latest stepped round. The history gets the calls of a round only at its end.
    round: Option<u64>,
    /// Whether the stepped rounds have ended with findings, of which the run shrinks the worst.
    is_shrinking: bool,
    findings: Vec<String>,
    now_ns: u64,
    /// The time since the history last grew.
    silence: Duration,
    counts: Counts,
    /// Operations invoked in each of the last seconds that had any.
    per_second: BTreeMap<u64, u32>,
    /// Active faults and their start times.
    faults: BTreeMap<u32, (history::Fault, u64)>,
    events: VecDeque<LiveEvent>,
    exited: BTreeSet<String>,
}

/// Operations, counted by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// Operations that began.
    pub begun: u64,
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that certainly had no effect.
    pub failed: u64,
    /// Operations with an unknown outcome.
    pub unknown: u64,
}

/// An event of the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LiveEvent {
    /// Time of the event: `31.418 s`. For an active fault, its duration so far.
    pub at: String,
    /// Description.
    pub what: String,
}

/// State of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NodeState {
    /// Name of the node.
    pub name: String,
    /// `●`, `✕`, `‖`.
    pub glyph: &'static str,
    /// `up`, `killed`, `paused`, `exited by itself`, and so on.
    pub state: &'static str,
}

/// The content of the page at one moment.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Snapshot {
    /// Name of the current phase, or `12 stepped rounds played`.
    pub phase: String,
    /// The latest stepped round; null if there has been none.
    pub round: Option<u64>,
    /// Whether the nodes are being stepped. Their faults and states then change too quickly to be shown.
    pub is_stepping: bool,
    /// The groups of findings of the stepped rounds, the worst first.
    pub findings: Vec<String>,
    /// Time since the start of the run.
    pub at: String,
    /// Operations so far.
    pub counts: Counts,
    /// Operations that began in each of the last seconds.
    pub per_second: Vec<u32>,
    /// Operations that began in the last complete second.
    pub rate: u32,
    /// Active faults and their durations.
    pub faults: Vec<LiveEvent>,
    /// Nodes of the system.
    pub nodes: Vec<NodeState>,
    /// Last events, newest first.
    pub events: Vec<LiveEvent>,
}

#[derive(Deserialize)]
struct Line<'a> {
    time: u64,
    #[serde(borrow)]
    process: &'a RawValue,
    #[serde(rename = "type", borrow)]
    kind: Cow<'a, str>,
    #[serde(default, borrow)]
    f: Cow<'a, str>,
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct FirstLine {
    #[serde(default)]
    setup: Setup,
}

#[derive(Deserialize)]
struct Exit {
    node: String,
    status: String,
}

impl Live {
    /// Processes bytes appended to the history. The bytes may end in the middle of a line.
    pub fn feed(&mut self, bytes: &[u8]) {
        let mut line = std::mem::take(&mut self.partial_line);
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.is_too_long |= line.len() + piece.len() > LINE_BYTES_MAX;
            if !self.is_too_long {
                line.extend_from_slice(piece);
            }
            if piece.ends_with(b"\n") {
                if !std::mem::take(&mut self.is_too_long) {
                    self.line(&line);
                }
                line.clear();
            }
        }
        self.partial_line = line;
    }

    /// Sets the time since the history last grew. It keeps the clock going while a run shrinks, or confirms a stall.
    pub fn set_silence(&mut self, silence: Duration) {
        self.silence = silence;
    }

    fn line(&mut self, bytes: &[u8]) {
        let Ok(line) = serde_json::from_slice::<Line<'_>>(bytes) else {
            if self.header.is_none() {
                self.header = serde_json::from_slice(bytes).ok();
                self.setup = serde_json::from_slice::<FirstLine>(bytes).map_or_default(|it| it.setup);
            }
            return;
        };
        self.now_ns = self.now_ns.max(line.time);
        let value = || line.value.map_or("null", RawValue::get);
        match line.process.get() {
            "\"harness\"" => self.note(line.time, &line.f, value()),
            "\"nemesis\"" => {
                if let Ok(note) = serde_json::from_str::<FaultNote>(value()) {
                    self.fault(line.time, note);
                }
            }
            "\"cluster\"" => {
                if let Ok(exit) = serde_json::from_str::<Exit>(value()) {
                    let (node, status) = (visible(&exit.node, 40), visible(&exit.status, 80));
                    self.event(line.time, format!("{node} exited by itself: {status}"));
                    if self.exited.len() < SHOWN_MAX {
                        self.exited.insert(exit.node);
                    }
                }
            }
            _ => {
                let key = line.key.and_then(|key| key.get().parse().ok());
                let round = key
                    .zip(self.header.as_ref())
                    .and_then(|(key, header)| round_of(&self.setup, &header.model, key));
                self.round = self.round.max(round);
                self.operation(line.time, &line.kind);
            }
        }
    }

    fn note(&mut self, time_ns: u64, name: &str, value: &str) {
        match name {
            "phase" if let Ok(phase) = serde_json::from_str::<Phase>(value) => {
                // The timed faults begin with new nodes.
                if self.is_stepping() {
                    self.exited.clear();
                }
                self.phase = Some(phase);
                self.event(time_ns, phase.name().to_owned());
            }
            "interim-findings" if let Ok(found) = serde_json::from_str::<InterimFindings>(value) => {
                self.findings = found.groups.iter().take(SHOWN_MAX).map(describe).collect();
            }
            "shrink" => {
                self.is_shrinking = true;
                // Only a search lists its findings.
                if self.findings.is_empty() {
                    self.findings.push("the step file fails".to_owned());
                }
            }
            _ => {}
        }
    }

    fn is_stepping(&self) -> bool {
        self.round.is_some() && self.phase == Some(Phase::SetUp)
    }

    fn operation(&mut self, time_ns: u64, kind: &str) {
        match kind {
            "invoke" => {
                self.counts.begun += 1;
                self.count_second(time_ns / 1_000_000_000);
            }
            "ok" => self.counts.ok += 1,
            "fail" => self.counts.failed += 1,
            _ => self.counts.unknown += 1,
        }
    }

    fn count_second(&mut self, second: u64) {
        *self.per_second.entry(second).or_default() += 1;
        let last = self.per_second.keys().next_back().copied().unwrap_or(second);
        while let Some(first) = self.per_second.first_entry()
            && last - *first.key() >= SECONDS_MAX as u64
        {
            first.remove();
        }
    }

    fn fault(&mut self, time_ns: u64, note: FaultNote) {
        let description = match note.step {
            FaultStep::Installed => text::fault::beginning(&note.fault),
            FaultStep::Healed => text::fault::ending(&note.fault),
            FaultStep::Skipped => format!("skipped: {}", text::fault(&note.fault)),
            FaultStep::Failed => format!("failed: {}", text::fault(&note.fault)),
            FaultStep::Requested | FaultStep::Healing => return,
        };
        self.event(time_ns, description);
        if note.step != FaultStep::Installed {
            self.faults.remove(&note.id);
        } else if self.faults.len() < SHOWN_MAX {
            self.faults.insert(note.id, (note.fault, time_ns));
        }
    }

    fn event(&mut self, time_ns: u64, what: String) {
        let what = visible(&what, 200);
        self.events.push_front(LiveEvent {
            at: text::moment(time_ns),
            what,
        });
        self.events.truncate(EVENTS_MAX);
    }

    /// Returns the current content of the page.
    pub fn snapshot(&self) -> Snapshot {
        let fault = |(fault, since_ns): &(history::Fault, u64)| LiveEvent {
            at: format!("{:.1} s", seconds(self.now_ns.saturating_sub(*since_ns))),
            what: visible(&text::fault(fault), 200),
        };
        let nodes = self.header.iter().flat_map(|header| header.nodes.iter());
        let ends = self
            .per_second
            .keys()
            .next()
            .zip(self.per_second.keys().next_back());
        let chart = ends.into_iter().flat_map(|(first, last)| *first..=*last);
        let per_second =
            Vec::from_iter(chart.map(|second| self.per_second.get(&second).copied().unwrap_or(0)));
        let last_complete = per_second.len().saturating_sub(2);
        Snapshot {
            phase: match self.round.filter(|_| self.is_stepping()) {
                Some(_) if self.is_shrinking => "shrinking".to_owned(),
                Some(round) => format!("{} played", text::counted(round as usize, "stepped round")),
                None => self.phase.map_or("starting", Phase::name).to_owned(),
            },
            round: self.round,
            is_stepping: self.is_stepping(),
            findings: self.findings.clone(),
            at: format!("{:.1} s", seconds(self.now_ns) + self.silence.as_secs_f64()),
            counts: self.counts,
            rate: per_second.get(last_complete).copied().unwrap_or(0),
            per_second,
            faults: self.faults.values().map(fault).collect(),
            nodes: nodes.take(SHOWN_MAX).map(|name| self.node(name)).collect(),
            events: self.events.iter().cloned().collect(),
        }
    }

    fn node(&self, name: &str) -> NodeState {
        let (mut glyph, mut state) = if self.exited.contains(name) {
            ("✕", "exited by itself")
        } else {
            ("●", "up")
        };
        for (fault, _) in self.faults.values() {
            if !fault.stopped().iter().any(|stopped| stopped == name) {
                continue;
            }
            (glyph, state) = match fault {
                history::Fault::Kill { .. } => ("✕", "killed"),
                history::Fault::Terminate { .. } => ("✕", "stopped"),
                history::Fault::Member { .. } => ("✕", "removed from the membership"),
                history::Fault::Upgrade { .. } => ("✕", "stopped for its upgrade"),
                history::Fault::Pause { .. } => ("‖", "paused"),
                _ => continue,
            };
        }
        NodeState {
            name: visible(name, 40),
            glyph,
            state,
        }
    }
}

/// `a violation (stale read) in round 6`
fn describe(group: &FindingGroup) -> String {
    let finding = match &group.signature {
        Signature::Violation { code, .. } => format!("a violation ({})", checker::kind_name(code)),
        Signature::Crash { .. } => format!("a crash of {}", text::listed(&group.nodes, "and")),
        Signature::Stall { .. } => stall_phrase(&group.nodes, None),
    };
    let round = group.examples.first().map_or(0, |it| it.round);
    format!("{} in round {}", visible(&finding, 200), text::count(round))
}

#[derive(Template)]
#[template(path = "live.html")]
struct Page<'a> {
    title: String,
    events: String,
    snapshot: &'a Snapshot,
    bars: Vec<(usize, u32)>,
    most: u32,
    /// Width of the chart in seconds.
    span: usize,
}

/// Renders the page for a run in progress. The page's script gets its updates from the URL `events`.
pub fn page(title: &str, events: &str, snapshot: &Snapshot) -> Result<String, askama::Error> {
    let most = snapshot.per_second.iter().copied().max().unwrap_or(0);
    let height = |count: &u32| (u64::from(*count) * 100 / u64::from(most.max(1))) as u32;
    Page {
        title: visible(title, 200),
        events: events.to_owned(),
        snapshot,
        bars: snapshot.per_second.iter().map(height).enumerate().collect(),
        most,
        span: snapshot.per_second.len().max(30),
    }
    .render()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn invoke(time_ns: u64) -> String {
        format!(
            "{{\"index\":0,\"time\":{time_ns},\"process\":1,\"type\":\"invoke\",\"f\":\"read\",\"key\":1,\"value\":null}}\n"
        )
    }

    const KILL: &str = r#"{"index":1,"time":2000000000,"process":"nemesis","type":"info","f":"kill","value":{"id":3,"step":"STEP","fault":{"kind":"kill","nodes":["n1"]}}}"#;
    const HEADER: &str = r#"{"schema":"harness.history/v1","run":"r","system":"s","workload":"w","model":"m","seed":1,"nodes":["n1","n2"],"clients":1,"nemesis":[],"client_timeout_ns":1,"started_at":"t"}"#;

    fn kill(step: &str) -> String {
        KILL.replace("STEP", step) + "\n"
    }

    #[test]
    fn lines_may_arrive_in_pieces() {
        let text = invoke(500_000_000) + &invoke(900_000_000) + &invoke(2_100_000_000);
        let mut whole = Live::default();
        whole.feed(text.as_bytes());
        let mut pieces = Live::default();
        text.as_bytes().chunks(7).for_each(|chunk| pieces.feed(chunk));
        assert_eq!(whole.snapshot(), pieces.snapshot());
        assert_eq!(whole.snapshot().per_second, [2, 0, 1]);
        assert_eq!(whole.snapshot().counts.begun, 3);
    }

    #[test]
    fn the_clock_goes_on_while_the_history_is_silent() {
        let mut live = Live::default();
        live.feed(invoke(2_000_000_000).as_bytes());
        live.set_silence(Duration::from_secs(30));
        assert_eq!(live.snapshot().at, "32.0 s");
    }

    #[test]
    fn a_node_is_down_while_its_fault_is_active() {
        let mut live = Live::default();
        live.feed(format!("{HEADER}\n{}", kill("installed")).as_bytes());
        let states = |live: &Live| {
            live.snapshot()
                .nodes
                .into_iter()
                .map(|it| it.state)
                .collect::<Vec<_>>()
        };
        assert_eq!(states(&live), ["killed", "up"]);
        assert_eq!(live.snapshot().faults[0].what, "kill n1");
        live.feed(kill("healed").as_bytes());
        assert_eq!(states(&live), ["up", "up"]);
        assert_eq!(live.snapshot().events[0].what, "start n1");
    }

    #[test]
    fn the_failure_of_a_step_file_is_listed_while_it_is_shrunk() {
        let mut live = Live::default();
        live.feed(invoke(1).as_bytes());
        assert_eq!(live.snapshot().findings, [""; 0]);
        live.feed(br#"{"time":2,"process":"harness","type":"info","f":"shrink","value":1}"#);
        live.feed(b"\n");
        assert_eq!(live.snapshot().findings, ["the step file fails"]);
    }

    #[test]
    fn a_search_has_its_round_and_its_findings_and_the_timed_faults_have_new_nodes() {
        let note = |source: &str, f: &str, value: &str| {
            format!(r#"{{"time":1,"process":"{source}","type":"info","f":"{f}","value":{value}}}"#) + "\n"
        };
        let header = HEADER.replace(r#""seed""#, r#""setup":{"first_stepped_key":1000},"seed""#);
        let group = r#"{"signature":{"kind":"crash","text":"","last_step":"wait"},"count":1,"nodes":["n1"],"trace_file":"",
            "examples":[{"round":6,"file":"","is_unconfirmed":false}]}"#.replace('\n', "");
        let mut live = Live::default();
        let mut after = |text: String| {
            live.feed(text.as_bytes());
            live.snapshot()
        };
        assert_eq!(
            after(format!("{header}\n") + &note("harness", "phase", r#""set-up""#)).phase,
            "set up"
        );
        assert_eq!(
            after(invoke(1).replace(r#""key":1,"#, r#""key":1503,"#)).phase,
            "6 stepped rounds played"
        );
        after(note(
            "cluster",
            "exit",
            r#"{"node":"n1","status":"exit status 1"}"#,
        ));
        let found = after(note(
            "harness",
            "interim-findings",
            &format!(r#"{{"groups":[{group}]}}"#),
        ));
        assert_eq!(found.findings, ["a crash of n1 in round 6"]);
        assert_eq!(after(note("harness", "shrink", "1503")).phase, "shrinking");
        let timed = after(note("harness", "phase", r#""run""#));
        assert_eq!(
            (&*timed.phase, timed.nodes[0].state, timed.findings.len()),
            ("run", "up", 1)
        );
    }

    #[test]
    fn invalid_lines_jumping_times_and_endless_lines_are_tolerated() {
        let mut live = Live::default();
        live.feed(b"\xff\xfe\n{}\n[1,2]\n\"x\"\n");
        live.feed(invoke(1).as_bytes());
        live.feed(invoke(u64::MAX).as_bytes());
        live.feed(invoke(5).as_bytes());
        assert!(live.snapshot().per_second.len() <= SECONDS_MAX);
        let long = vec![b'x'; LINE_BYTES_MAX + 10];
        live.feed(&long);
        assert!(live.partial_line.len() <= LINE_BYTES_MAX, "it is dropped");
        live.feed(b"\n");
        live.feed(invoke(6).as_bytes());
        assert_eq!(live.snapshot().counts.begun, 4);
    }

    #[test]
    fn text_of_a_system_is_escaped_on_the_page() {
        let hostile = "<script>alert(1)</script>";
        let mut live = Live::default();
        let exit = format!(
            "{{\"index\":0,\"time\":1,\"process\":\"cluster\",\"type\":\"info\",\"f\":\"exit\",\"value\":{{\"node\":\"{hostile}\",\"status\":\"\\u001b[31m\"}}}}\n"
        );
        live.feed(exit.as_bytes());
        let html = page(hostile, "/events", &live.snapshot()).unwrap();
        assert!(
            !html.contains("<script>alert") && !html.contains('\u{1b}'),
            "{html}"
        );
        assert!(html.contains("alert(1)"));
    }
}

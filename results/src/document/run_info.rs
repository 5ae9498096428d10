//! The identity, options and machine of a run: the content of `options.json`.
//!
//! Most fields are known before the run starts. The machine's load and the nodes' program file are added at
//! the end.

use crate::document::crash_points::CrashPoints;
use crate::document::observations::Observations;
use crate::redaction::{REDACTED, Redaction, expression_index};
use crate::text::{command, visible};
use evidence::Strictness;
use indexmap::IndexSet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// Identity and options of a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RunInfo {
    /// Start time in UTC and seed, such as `20261123T064512Z-8412907`.
    pub id: String,
    /// Name of the system under test.
    pub system: String,
    /// Name of the workload.
    pub workload: String,
    /// Requested fault kinds; empty for none.
    pub nemesis: Vec<String>,
    /// Scenario that defines the faults. Absent if they were random or came from a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scenario: Option<Scenario>,
    /// Seed of the operations and faults.
    pub seed: u64,
    /// Identifier of the run that this run replays. Absent if it is not a replay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay_of: Option<String>,
    /// Arguments of `harness` that repeat the run.
    pub argv: Vec<String>,
    /// Values of all options, including defaults.
    pub options: serde_json::Map<String, serde_json::Value>,
    /// Start time in UTC, as in RFC 3339.
    pub started_at: String,
    /// Names of the nodes.
    pub nodes: Vec<String>,
    /// Number of clients.
    pub clients: u64,
    /// File name of the descriptor's copy in the run's directory. Absent if no copy was stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub descriptor: Option<String>,
    /// The text of that copy. Its literal secrets are part of [`RunInfo::redaction`].
    #[serde(skip)]
    pub descriptor_text: String,
    /// The node command from the descriptor, with placeholders.
    pub command: Vec<String>,
    /// Arguments that this run added to the node command.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub node_args: Vec<String>,
    /// Program that this run used instead of the descriptor's program. Absent if there was no override.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The nodes' program file, as it was when the run began. Absent while the run is in progress, if the
    /// file was not found, and in runs from early versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program_file: Option<ProgramFile>,
    /// Number of messages between nodes. Only present for finished runs of Maelstrom nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_messages: Option<u64>,
    /// Gaps in the descriptor that prevented faults from taking effect. Absent if none were observed.
    #[serde(default, skip_serializing_if = "Observations::is_empty")]
    pub observations: Observations,
    /// The disk steps, and the power failures at them. Only present in the `options.json` of finished runs
    /// with crash points.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash_points: Option<CrashPoints>,
    /// The machine and the version of the harness.
    pub environment: Environment,
}

/// A program file, identified by its hash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProgramFile {
    /// Path with symbolic links resolved, or the exact name of the container image.
    pub path: String,
    /// Size of the file. 0 for an image.
    pub bytes: u64,
    /// SHA-256 in hexadecimal.
    pub sha256: String,
    /// Version that the program reports, or the image name as the user gave it; null if the descriptor has no
    /// version command.
    pub version: Option<String>,
    /// SHA-256 of each file beside the descriptor that the node command names, such as a script. Private files are left out.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
}

/// The system under test.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SystemRow {
    /// Name of the system, from its descriptor.
    pub name: String,
    /// Version that the program reports; null if the descriptor has no version command.
    pub version: Option<String>,
    /// Path of the program that the nodes run, or the name of their container image; null if it was not found.
    pub program: Option<String>,
    /// Size of the program; null if it was not found.
    #[serde(default)]
    pub bytes: Option<u64>,
    /// SHA-256 of the program or the image in hexadecimal; null if it could not be read. The program of a script is its
    /// interpreter.
    pub sha256: Option<String>,
    /// SHA-256 of each file beside the descriptor that the node command names, such as a script. Private files are left out.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
    /// The node command, with placeholders and this run's flags.
    pub command: Vec<String>,
}

impl SystemRow {
    pub(super) fn new(info: &RunInfo) -> SystemRow {
        let program = info.program_file.as_ref();
        SystemRow {
            name: info.system.clone(),
            version: program.and_then(|program| program.version.clone()),
            program: program.map(|program| program.path.clone()),
            bytes: program.map(|program| program.bytes).filter(|bytes| *bytes > 0),
            sha256: program.map(|program| program.sha256.clone()),
            files: program.map(|program| program.files.clone()).unwrap_or_default(),
            command: info.command.clone(),
        }
    }

    /// The checksums of the named files and of the executable, cut to `digits`: `node.py, SHA-256 9f41…; /usr/bin/python3, …`.
    pub(crate) fn checksums(&self, digits: usize) -> String {
        let files = self
            .files
            .iter()
            .chain(self.program.as_ref().zip(self.sha256.as_ref()));
        let text = |(path, sum): (&String, &String)| {
            format!("{}, SHA-256 {}", visible(path, 200), visible(sum, digits))
        };
        Vec::from_iter(files.map(text)).join("; ")
    }
}

/// A named fault schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Scenario {
    /// Name on the command line.
    pub name: String,
    /// Description in one sentence.
    pub about: String,
}

impl Scenario {
    /// `The faults follow scenario q1-missed: A proposal is accepted …`
    pub fn sentence(&self) -> String {
        let (name, about) = (visible(&self.name, 60), visible(&self.about, 300));
        format!("The faults follow scenario {name}: {about}")
    }
}

impl RunInfo {
    /// Strictness that the run requested with `--evidence`.
    pub fn strictness(&self) -> Strictness {
        let is_requested = |level: &Strictness| Some(level.name()) == self.text("evidence");
        Strictness::ALL.into_iter().find(is_requested).unwrap_or_default()
    }

    /// The literal secrets of the run, and the expression of its `--redact`.
    pub fn redaction(&self) -> Redaction {
        let words = [&self.argv[..], &self.command].concat();
        Redaction::requested(self.text("redact")).with_secrets_of(&self.descriptor_text, &words)
    }

    /// The run's redaction, or the default redaction if there is no run.
    pub fn redaction_of(run: Option<&RunInfo>) -> Redaction {
        run.map(RunInfo::redaction).unwrap_or_default()
    }

    /// A copy for display, without secrets and without the `--redact` expression, which may contain a secret.
    /// The copy cannot be used to repeat the run.
    #[must_use]
    pub fn redacted(&self) -> RunInfo {
        let mut info = self.clone();
        info.redact(&self.redaction());
        info
    }

    pub(crate) fn redact(&mut self, redaction: &Redaction) {
        self.descriptor_text.clear();
        self.argv = redaction.arguments(&self.argv);
        self.command = redaction.words(&self.command);
        self.node_args = redaction.words(&self.node_args);
        self.program.iter_mut().for_each(|path| redaction.text(path));
        if let Some(program) = &mut self.program_file {
            redaction.text(&mut program.path);
            program.files.clear();
            program.version.iter_mut().for_each(|text| redaction.text(text));
        }
        if let Some(points) = &mut self.crash_points {
            let steps = points.steps.iter_mut().map(|it| &mut it.step);
            let crashes = points.crashes.iter_mut().map(|it| &mut it.sentence);
            steps.chain(crashes).for_each(|text| redaction.text(text));
        }
        if let Some(probe) = &mut self.observations.primary_probe {
            redaction.text(&mut probe.reason);
        }
        for (name, value) in &mut self.options {
            match value {
                Value::String(text) if name == "redact" => REDACTED.clone_into(text),
                Value::String(text) => redaction.text(text),
                Value::Array(_) if let Ok(words) = Vec::<String>::deserialize(&*value) => {
                    *value = redaction.words(&words).into();
                }
                _ => {}
            }
        }
    }

    /// Arguments that repeat the run, for the report. `--redact` is left out, since its expression
    /// may contain the secret.
    pub fn argv_without_redact(&self) -> Vec<String> {
        let mut argv = self.argv.clone();
        if let Some(index) = expression_index(&argv) {
            argv.drain(index - 1..=index);
        }
        argv
    }

    /// Maximum number of operations in the report (`--report-max-ops`).
    pub fn report_max_ops(&self) -> Option<usize> {
        let operations = self.options.get("report_max_ops")?.as_u64()?;
        Some(usize::try_from(operations).unwrap_or(usize::MAX))
    }

    /// Planned length of the main phase.
    pub fn time_limit_s(&self) -> Option<f64> {
        self.number("time_limit_s")
    }

    /// Describes how this run changed the node command. `None` if it did not.
    ///
    /// `The nodes were started from /tmp/n with -v.`
    pub fn changed_command(&self) -> Option<String> {
        let quoted = |words: &[String]| visible(&command(words), 200);
        let program = self.program.as_ref();
        let program = program.map(|program| format!("from {}", quoted(std::slice::from_ref(program))));
        let args = (!self.node_args.is_empty()).then(|| format!("with {}", quoted(&self.node_args)));
        let changes: Vec<String> = program.into_iter().chain(args).collect();
        (!changes.is_empty()).then(|| format!("The nodes were started {}.", changes.join(" ")))
    }

    /// Value of a numeric option.
    pub(crate) fn number(&self, name: &str) -> Option<f64> {
        self.options.get(name)?.as_f64()
    }

    /// Value of an option with a text.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.options.get(name)?.as_str()
    }

    /// Whether a switch is on.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.options.get(name) == Some(&Value::Bool(true))
    }

    /// Whether the faults or steps came from `--schedule`.
    pub(crate) fn has_schedule(&self) -> bool {
        self.options.get("schedule").is_some_and(|file| !file.is_null())
    }

    /// The kinds of fault that a search of this run may use. A step file has its own faults.
    pub(crate) fn stepped_faults(&self) -> Vec<String> {
        let items = self
            .text("nemesis")
            .filter(|_| !self.has_schedule())
            .into_iter()
            .flat_map(|it| it.split(','));
        let kinds = items.map(|item| visible(item.split_once([':', '@']).map_or(item, |(kind, _)| kind), 40));
        IndexSet::<String>::from_iter(kinds).into_iter().collect()
    }

    /// Whether stdout may contain log output. A Maelstrom node uses stdout for protocol messages.
    pub(crate) fn logs_to_stdout(&self) -> bool {
        self.environment.network != "messages"
    }
}

/// The machine of a run, and the version of the harness.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Environment {
    /// Version of the harness.
    pub harness: String,
    /// Commit of the harness, with `-dirty` if it was built from modified sources; null if unknown.
    #[serde(default)]
    pub commit: Option<String>,
    /// Operating system and kernel.
    pub os: String,
    /// Number of available processors.
    pub cpus: usize,
    /// Memory of the machine.
    pub memory_bytes: u64,
    /// Network backend: `switch`, `proxy`, `messages` or `hosts`.
    pub network: String,
    /// Highest one-minute load average during the run; null while the run is in progress.
    #[serde(default)]
    pub load_max: Option<f64>,
    /// Maximum error in the timestamps of log lines from remote hosts. Absent if all nodes ran locally.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock_error_ms: Option<f64>,
}

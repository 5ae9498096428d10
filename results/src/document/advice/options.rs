//! The options of a run, and whether changing them would have an effect.

use super::EditRow;
use super::suggestion::table;
use crate::document::run_info::RunInfo;
use crate::text::{command, listed, visible};
use history::History;

/// Flags of `harness test` that `harness doctor` needs to check the same system.
const DOCTOR_FLAGS: [&str; 6] = [
    "--workload",
    "--node-count",
    "--program",
    "--image",
    "--set",
    "--network",
];

/// A flag of `harness test` that advice can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Flag {
    name: &'static str,
    /// The key in `options.json`. It ends with `_s` for a duration.
    key: &'static str,
}

impl Flag {
    pub(super) const CONCURRENCY: Flag = Flag::new("concurrency", "concurrency");
    pub(super) const RATE: Flag = Flag::new("rate", "rate");
    pub(super) const KEY_COUNT: Flag = Flag::new("key-count", "key_count");
    pub(super) const CLIENT_TIMEOUT: Flag = Flag::new("client-timeout", "client_timeout_s");
    pub(super) const TIME_LIMIT: Flag = Flag::new("time-limit", "time_limit_s");
    pub(super) const OP_LIMIT: Flag = Flag::new("op-limit", "op_limit");
    pub(super) const NEMESIS: Flag = Flag::new("nemesis", "nemesis");
    pub(super) const NEMESIS_INTERVAL: Flag = Flag::new("nemesis-interval", "nemesis_interval_s");
    pub(super) const RECOVERY_TIME: Flag = Flag::new("recovery-time", "recovery_time_s");

    /// All of them.
    pub const ALL: [Flag; 9] = [
        Flag::CONCURRENCY,
        Flag::RATE,
        Flag::KEY_COUNT,
        Flag::CLIENT_TIMEOUT,
        Flag::TIME_LIMIT,
        Flag::OP_LIMIT,
        Flag::NEMESIS,
        Flag::NEMESIS_INTERVAL,
        Flag::RECOVERY_TIME,
    ];

    const fn new(name: &'static str, key: &'static str) -> Flag {
        Flag { name, key }
    }

    /// The flag without its dashes.
    pub fn name(self) -> &'static str {
        self.name
    }
}

pub struct Options<'a> {
    pub info: &'a RunInfo,
    pub history: &'a History,
}

impl Options<'_> {
    /// The value of a numeric flag in this run.
    pub fn value(&self, flag: Flag) -> Option<f64> {
        self.info.number(flag.key)
    }

    pub fn has_effect(&self, flag: Flag) -> bool {
        let (has_schedule, has_rounds) = (self.info.has_schedule(), self.history.setup.rounds);
        let operations = self.history.operations.len() as f64;
        let is_at_op_limit = self
            .value(Flag::OP_LIMIT)
            .is_some_and(|limit| operations >= limit);
        match flag {
            // In rounds, the rate only delays the next round.
            Flag::RATE | Flag::RECOVERY_TIME => !has_rounds,
            Flag::KEY_COUNT => !has_rounds && self.history.keys.len() > 1,
            Flag::TIME_LIMIT => !is_at_op_limit,
            Flag::OP_LIMIT => is_at_op_limit,
            Flag::NEMESIS => !has_schedule,
            Flag::NEMESIS_INTERVAL => !has_schedule && !has_rounds && !self.info.nemesis.is_empty(),
            _ => true,
        }
    }

    /// `--rate 40 --client-timeout 2s`, without the flags that have no effect or have this value already.
    /// `None` if no flag remains.
    pub fn set(&self, values: &[(Flag, f64)]) -> Option<String> {
        let changes =
            |(flag, value): &&(Flag, f64)| self.has_effect(*flag) && self.value(*flag) != Some(*value);
        let typed = |(flag, value): &(Flag, f64)| {
            let unit = if flag.key.ends_with("_s") { "s" } else { "" };
            format!("--{} {value}{unit}", flag.name)
        };
        let flags: Vec<String> = values.iter().filter(changes).map(typed).collect();
        (!flags.is_empty()).then(|| flags.join(" "))
    }

    /// The limits of a run that is at least `seconds` long, and three times as long as this one.
    pub fn longer_run(&self, seconds: f64) -> Option<String> {
        let time_s = self.value(Flag::TIME_LIMIT).unwrap_or_default();
        self.set(&[
            (Flag::TIME_LIMIT, round_up(seconds.max(3.0 * time_s))),
            // The limit may have ended the run after any share of its time.
            (
                Flag::OP_LIMIT,
                round_up(100.0 * self.value(Flag::OP_LIMIT).unwrap_or_default()),
            ),
        ])
    }

    /// `--nemesis` with the kinds of this run that `is_kept` accepts, in their forms, and what that run no longer tests.
    /// `None` if nothing changes.
    pub fn nemesis(&self, is_kept: impl Fn(&str) -> bool) -> Option<String> {
        let kinds = &self.info.nemesis;
        if !self.has_effect(Flag::NEMESIS) || kinds.iter().all(|kind| is_kept(kind)) {
            return None;
        }
        let typed = self
            .info
            .text("nemesis")
            .unwrap_or_default()
            .split(',')
            .map(str::trim);
        let with_forms = |kind: &String| {
            let mut typed = typed.clone();
            let package = typed.find(|package| package.split(':').next() == Some(kind));
            visible(package.unwrap_or(kind), 100)
        };
        let kept = Vec::from_iter(kinds.iter().filter(|kind| is_kept(kind)).map(with_forms)).join(",");
        let dropped = kinds.iter().filter(|kind| !is_kept(kind));
        let mut lost = Vec::from_iter(dropped.map(|kind| format!("`{}`", visible(kind, 40))));
        // By default, stepped rounds need random faults, and with keys they need partitions.
        let loses_partitions = kinds.iter().any(|kind| kind == "partition" && !is_kept(kind));
        let is_default = self.info.text("steps").is_none_or(|it| it == "auto");
        if self.history.setup.first_stepped_key.is_some()
            && is_default
            && (kept.is_empty() || loses_partitions && !self.history.setup.rounds)
        {
            lost.push("stepped rounds".to_owned());
        }
        Some(format!(
            "--nemesis {} (the run then lacks {})",
            if kept.is_empty() { "none" } else { &kept },
            listed(&lost, "and")
        ))
    }

    /// A line for the descriptor. `None` for a Maelstrom program, which has no descriptor.
    pub fn edit(&self, place: String, text: String, condition: &str) -> Option<EditRow> {
        self.info.text("maelstrom").is_none().then(|| EditRow {
            place,
            text,
            condition: condition.to_owned(),
        })
    }

    /// The table of the workload, or of one of its functions.
    pub fn table(&self, function: Option<&str>) -> String {
        table(&self.info.workload, function)
    }

    /// The best way to see requests and responses.
    pub fn inspection(&self) -> String {
        match doctor_arguments(self.info) {
            Some(words) => format!(
                "`harness {}`, which shows the requests and responses",
                visible(&command(&words), 300)
            ),
            None => "the errors in history.jsonl and the logs in nodes/ of the run".to_owned(),
        }
    }
}

/// The system of a run, with the options that choose its program and its nodes.
pub fn run_command(info: &RunInfo) -> String {
    visible(&command(&system_arguments(info)), 300)
}

/// `None` if the doctor cannot check the system: it starts local nodes from a descriptor.
pub fn doctor_arguments(info: &RunInfo) -> Option<Vec<String>> {
    let is_local = info.text("maelstrom").or(info.text("hosts")).is_none();
    is_local.then(|| [vec!["doctor".to_owned()], system_arguments(info)].concat())
}

fn system_arguments(info: &RunInfo) -> Vec<String> {
    let mut words = vec![info.text("system").unwrap_or(&info.system).to_owned()];
    let flags = info.argv.windows(2);
    words.extend(
        flags
            .filter(|pair| DOCTOR_FLAGS.contains(&pair[0].as_str()))
            .flatten()
            .cloned(),
    );
    words
}

/// Rounds up to one significant digit, and to at least 1.
pub fn round_up(value: f64) -> f64 {
    let unit = 10_f64.powf(value.max(1.0).log10().floor());
    (value.max(1.0) / unit).ceil() * unit
}

/// Rounds down to one significant digit, but not below 1.
pub fn round_down(value: f64) -> f64 {
    let unit = 10_f64.powf(value.max(1.0).log10().floor());
    (value.max(1.0) / unit).floor() * unit
}

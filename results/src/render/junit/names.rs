//! Names of suites and cases: a test has the same name in every pipeline, and no two tests share a name.
//!
//! CI servers identify a test only by its names. GitLab drops a case whose suite, class and name it has seen
//! before, so a violation under a repeated name would disappear. Jenkins and GitLab compare pipelines by
//! name, so a seed or date in a name would make every run a new test.

use crate::document::Results;
use crate::document::RunInfo;
use crate::text::visible;
use std::path::Path;

/// Maximum length of the option list in a name.
const CHARS_MAX: usize = 400;

/// Flags that do not change the tested behaviour, or that are already part of the class name. Every other
/// flag distinguishes a test.
const NOT_IN_NAMES: [&str; 12] = [
    "seed",
    "workload",
    "checker-timeout",
    "checker-memory",
    "shrink-budget",
    "no-shrink",
    "evidence",
    "redact",
    "report-max-ops",
    "capture",
    "fail-fast",
    "network",
];

/// The names of one run's suite and cases.
pub struct Names {
    /// `system.workload.nemesis`.
    pub class: String,
    /// Options that distinguish this test from others in its class, such as `[rate=100, time-limit=20s]`. May
    /// be empty.
    options: String,
    /// Position in a series, from 1.
    number: usize,
}

impl Names {
    /// Derives the names of a run. `number` is its position in a series, from 1.
    ///
    /// A run that failed before it stored its options takes its names from another run in the series.
    pub fn new(results: &Results, series: &[(&Results, Option<&str>)], number: usize) -> Names {
        let any_run = || series.iter().find_map(|(results, _)| results.run.as_ref());
        let run = results.run.as_ref().or_else(any_run);
        // The runs of a regression suite differ in their options, and a new file must not rename the others.
        let is_alike =
            |(other, _): &&(&Results, _)| other.run.as_ref().or(any_run()).map(schedule) == run.map(schedule);
        let number = series.iter().take(number).filter(is_alike).count();
        Names {
            class: run.map_or("history".to_owned(), class),
            options: run.map(options).unwrap_or_default(),
            number,
        }
    }

    pub fn suite(&self) -> String {
        self.complete(&self.class)
    }

    pub fn case(&self, check: &str) -> String {
        self.complete(&visible(check, 80))
    }

    /// Appends the options and the position. The first run of a series is named like a single run, so that
    /// series of different lengths can be compared.
    fn complete(&self, name: &str) -> String {
        match self.number {
            0 | 1 => format!("{name}{}", self.options),
            number => format!("{name}{} #{number}", self.options),
        }
    }
}

fn schedule(run: &RunInfo) -> Option<&serde_json::Value> {
    run.options.get("schedule")
}

/// `system.workload.nemesis`, the class name that CI servers use to group cases.
fn class(run: &RunInfo) -> String {
    let nemesis = match run.nemesis.as_slice() {
        [] => "none".to_owned(),
        kinds => kinds.join("+"),
    };
    let part = |text: &str| visible(text, 60).replace('.', "_");
    [&run.system, &run.workload, &nemesis]
        .map(|text| part(text))
        .join(".")
}

/// Formats the options like the parameters of a parameterised test.
///
/// They come from the command that repeats the run, which has every option that was given or differs from its
/// default.
fn options(run: &RunInfo) -> String {
    let separator = run.argv.iter().position(|word| word == "--");
    let (flags, node_args) = run.argv.split_at(separator.unwrap_or(run.argv.len()));
    let mut shown = Vec::new();
    let mut words = flags.iter().skip(1).peekable();
    while let Some(word) = words.next() {
        let Some(name) = word.strip_prefix("--") else {
            shown.extend((!names_system(word, run)).then(|| relative_path(word)));
            continue;
        };
        let value = words.next_if(|it| !it.starts_with("--"));
        let is_given = |name: &str| {
            let origins = run.options.get("origins");
            origins.is_some_and(|origins| origins.get(name).is_some())
        };
        match value {
            // Without an explicit `--network`, the backend depends on the machine, but the name must not.
            Some(value) if name == "network" && is_given(name) => shown.push(format!("{name}={value}")),
            _ if NOT_IN_NAMES.contains(&name) => {}
            Some(value) if name == "maelstrom" && (!value.contains('/') || names_system(value, run)) => {}
            Some(value) if name == "nemesis" && *value == run.nemesis.join(",") => {}
            Some(value) => shown.push(format!("{name}={}", relative_path(value))),
            None => shown.push(name.to_owned()),
        }
    }
    let node_args = node_args.iter().skip(1).filter(|word| !names_system(word, run));
    shown.extend(node_args.map(|word| relative_path(word)));
    if shown.is_empty() {
        String::new()
    } else {
        format!("[{}]", visible(&shown.join(", "), CHARS_MAX))
    }
}

/// Whether an argument only repeats the name of the system: `mydb`, `./mydb.toml`.
fn names_system(word: &str, run: &RunInfo) -> bool {
    let path = Path::new(word.strip_prefix("./").unwrap_or(word));
    path.file_stem() == Some(run.system.as_ref()) && path.components().count() == 1
}

/// Makes a path below the working directory relative, because CI servers build in varying directories.
fn relative_path(word: &str) -> String {
    let directory = std::env::current_dir().unwrap_or_default();
    let below = Path::new(word).strip_prefix(directory).ok();
    below.map_or_else(|| word.to_owned(), |it| it.display().to_string())
}

//! `measure checker`: time from a history file to its verdict, compared with a plain scan.
//!
//! Each case is a generated history ([`histories`]). A separate process reads and checks it
//! ([`measure`]), so that its peak memory can be measured. The correct verdict is known: a wrong
//! one is a defect of the checker, and the benchmark fails.
//!
//! Read next: [`cases`] for the list of cases, [`document`] for the results, [`table`] for their
//! format.

pub mod cases;
pub mod command;
pub mod document;
pub mod histories;
pub mod measure;
mod object;
pub mod options;
pub mod table;

use crate::checker::options::CheckerBenchOptions;
use crate::child;
use crate::stop::Stop;
use anyhow::{Context, Result, anyhow};
use cases::Case;
use document::{Document, Failure, Row};
use results::Store;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Duration;

/// Time that a case may take in addition to the limit of the check: for the scan, for reading the
/// file, and for the explanation of a violation.
const EXTRA_TIME: Duration = Duration::from_secs(600);
/// Number of events of each case with `--quick`.
const QUICK_EVENTS: u64 = 20_000;
const DEFAULT_EVENTS: u64 = 1_000_000;
const SEED: u64 = 1;

pub fn select_cases(options: &CheckerBenchOptions) -> Result<Vec<Case>> {
    let default = if options.quick {
        QUICK_EVENTS
    } else {
        DEFAULT_EVENTS
    };
    let cases = cases::all(options.events.unwrap_or(default), SEED);
    let Some(part) = &options.only else {
        return Ok(cases);
    };
    let selected: Vec<Case> = cases
        .iter()
        .filter(|case| case.name.contains(part))
        .cloned()
        .collect();
    if selected.is_empty() {
        Err(anyhow!(
            "--only {part}: no matching case; names such as {} consist of a model ({}), the number of \
             clients (5p, 20p, 50p), the percentage of unknown outcomes (0u, 1u, 10u, 50u), and perhaps \
             wrong or streamed",
            cases[0].name,
            model_names(&cases).join(", ")
        ))
    } else {
        Ok(selected)
    }
}

/// The distinct prefixes of the case names, up to the number of clients.
fn model_names(cases: &[Case]) -> Vec<String> {
    let is_clients = |part: &str| {
        part.strip_suffix('p')
            .is_some_and(|count| count.parse::<u32>().is_ok())
    };
    let model_name = |case: &Case| {
        let parts = case.name.split('-').take_while(|part| !is_clients(part));
        parts.collect::<Vec<_>>().join("-")
    };
    let mut names: Vec<String> = cases.iter().map(model_name).collect();
    names.dedup();
    names
}

/// Measures the cases one after another. Returns `None` if the user stops it. Must be called from
/// the main thread; see [`child::command`].
pub async fn run(options: &CheckerBenchOptions, cases: &[Case], stop: &Stop) -> Result<Option<Document>> {
    let scratch = Store::at(&options.store).create_scratch("bench")?;
    let parent = scratch.path();
    let mut document = Document::new(options);
    for case in cases {
        let directory = tempfile::tempdir_in(parent)
            .with_context(|| format!("cannot create a directory in {}", parent.display()))?;
        let result = measure_case(options, case, directory.path(), stop.clone()).await;
        match result.with_context(|| format!("cannot measure {}", case.name))? {
            CaseResult::Stopped => return Ok(None),
            CaseResult::Measured(row) => {
                eprintln!("{}", table::line(&row));
                document.cases.push(*row);
            }
            CaseResult::Failed(problem) => {
                let name = case.name.clone();
                eprintln!("{name}: {problem}");
                document.failures.push(Failure { name, problem });
            }
        }
    }
    Ok(Some(document))
}

enum CaseResult {
    Measured(Box<Row>),
    /// The checker process failed. The failure is recorded as a result, and the other cases still run.
    Failed(String),
    Stopped,
}

/// A file that rejects writes once the user stops the benchmark, because writing a large history takes a
/// while.
struct StoppableFile {
    file: File,
    stop: Stop,
}

impl Write for StoppableFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.stop.requested() {
            Some(_) => Err(io::Error::other("stopped by the user")),
            None => self.file.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// Writes the history of a case and checks it in a separate process.
async fn measure_case(
    options: &CheckerBenchOptions,
    case: &Case,
    directory: &Path,
    stop: Stop,
) -> Result<CaseResult> {
    let path = directory.join("history.jsonl");
    let cannot_write = || format!("cannot write {}", path.display());
    let file = StoppableFile {
        file: File::create(&path).with_context(cannot_write)?,
        stop: stop.clone(),
    };
    let mut file = BufWriter::with_capacity(1 << 20, file);
    let written = case.plan.write(&mut file).and_then(|()| file.flush());
    if stop.requested().is_some() {
        return Ok(CaseResult::Stopped);
    }
    written.with_context(cannot_write)?;
    drop(file);
    let mut arguments = [
        "check-measured",
        path.to_str().context("the path of --store must be UTF-8")?,
        "--model",
        case.plan.kind.model().name(),
        "--checker-timeout",
        &format!("{}ms", options.checker_timeout.as_millis()),
        "--checker-memory",
        &options.checker_memory.as_u64().to_string(),
    ]
    .map(str::to_owned)
    .to_vec();
    arguments.extend(case.streamed.then(|| "--stream".to_owned()));
    let time_max = options
        .checker_timeout
        .saturating_mul(3)
        .saturating_add(EXTRA_TIME);
    let Some(output) = child::run(&std::env::current_exe()?, &arguments, time_max, stop).await? else {
        return Ok(CaseResult::Stopped);
    };
    if !output.status.success() {
        return Ok(CaseResult::Failed(format!(
            "no verdict ({})",
            child::failure(&output)
        )));
    }
    let measured =
        serde_json::from_slice(&output.stdout).context("the checking process printed invalid results")?;
    Ok(CaseResult::Measured(Box::new(Row::new(case, measured))))
}

//! Models that the user writes as a program; `docs/how-to/own-model.md` has the protocol.
//!
//! Only the command line and a descriptor can name a program. A stored run names none: it keeps the responses
//! of its model, and later checks of the run use those. A program starts at its first request.
//!
//! Read next: `machine` for the protocol and the remembered responses, `process` for the child process.

mod machine;
mod process;

pub use machine::Gaps;

use crate::process::mutex::lock;
use anyhow::{Context, Result, anyhow, ensure};
use checker::AnyModel;
use machine::Machine;
use results::text::visible;
use std::fs::File;
use std::io::{BufReader, BufWriter};
use std::path::Path;
use std::sync::Mutex;

/// The model of a user's workload has this prefix, followed by the name of the workload.
const PREFIX: &str = "custom:";
/// The file of a run with the requests to its model, and the responses.
pub const RESPONSES_FILE: &str = "model.jsonl";
/// How to check a history whose model is not available.
pub const REMEDY: &str = "if you trust the model program, name it: harness check RUN --model ./PROGRAM";

static MODELS: Mutex<Vec<(AnyModel, Machine)>> = Mutex::new(Vec::new());

fn register(name: &str, machine: Machine) -> AnyModel {
    let mut models = lock(&MODELS);
    let is_same = |known: &&(AnyModel, Machine)| known.0.name() == name && known.1.has_program_of(&machine);
    if let Some((model, _)) = models.iter().find(is_same) {
        return *model;
    }
    let model = AnyModel::custom(name, machine.clone());
    models.push((model, machine));
    model
}

fn machine(model: AnyModel) -> Option<Machine> {
    let models = lock(&MODELS);
    let found = models.iter().find(|(known, _)| *known == model);
    found.map(|(_, machine)| machine.clone())
}

/// The model of `--model ./model.py` or `--model 'python3 ./model.py'`.
pub fn of_option(text: &str) -> Result<AnyModel> {
    // A configuration file is found without being named, perhaps in the directory of someone else's run.
    let joined = format!("--model={text}");
    ensure!(
        std::env::args_os().any(|word| word == text || word == joined.as_str()),
        "a model program must be named on the command line"
    );
    let command = if Path::new(text).exists() {
        vec![text.to_owned()]
    } else {
        let words = shlex::split(text).filter(|words| !words.is_empty());
        words.context("expected a program and its arguments, with matching quotes")?
    };
    Ok(register(&visible(text, 200), Machine::of_program(command)))
}

/// The model of a workload in a descriptor.
pub fn of_workload(workload: &str, command: Vec<String>) -> AnyModel {
    register(&format!("{PREFIX}{workload}"), Machine::of_program(command))
}

/// The model of a stored run, which knows only the recorded responses and executes nothing.
pub fn recorded(name: &str, file: &Path, gaps: Gaps) -> Result<AnyModel> {
    let read = || Machine::of_record(BufReader::new(File::open(file)?), gaps);
    let machine = read().map_err(|error| anyhow!("cannot read {}: {error}; {REMEDY}", file.display()))?;
    Ok(register(&visible(name, 200), machine))
}

/// Whether a check has sent a [`recorded`] model a request that the run has not recorded.
pub fn has_met_gap(model: AnyModel) -> bool {
    machine(model).is_some_and(|machine| machine.has_met_gap())
}

pub fn missing_response() -> String {
    format!("the run has not recorded a response that this check needs; {REMEDY}")
}

/// Whether the model in the header of a history was a program.
pub fn is_custom_name(name: &str) -> bool {
    name.starts_with(PREFIX)
}

pub fn is_custom(model: AnyModel) -> bool {
    machine(model).is_some()
}

/// Starts the program of a model if necessary, and repeats every request that it has answered only once.
/// Call this before showing a verdict. Does nothing for a built-in model.
pub fn confirm(model: AnyModel) -> Result<()> {
    let confirmed = machine(model).map_or(Ok(()), |machine| machine.confirm());
    confirmed.map_err(|problem| anyhow!("the model `{}` failed: {problem}", model.name()))
}

/// Writes the responses of a model's program for [`recorded`]. Does nothing for other models.
pub fn save_responses(model: AnyModel, file: &Path) -> Result<()> {
    let Some(machine) = machine(model).filter(Machine::has_program) else {
        return Ok(());
    };
    let write = || machine.write_record(BufWriter::new(File::create(file)?));
    write().with_context(|| format!("cannot write {}", file.display()))
}

/// Ends all model programs, and waits for them.
pub fn stop_all() {
    lock(&MODELS).iter().for_each(|(_, machine)| machine.stop());
}

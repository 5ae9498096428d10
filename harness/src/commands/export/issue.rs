//! `harness export issue`: collects the configuration of a run and the steps to reproduce its violation.
//!
//! If `harness shrink` has reduced the run, the report describes the reduced case.

mod files;

pub use files::LocalPaths;

use crate::batch::replay;
use crate::cli::Part;
use crate::client;
use crate::plan::config::RunConfig;
use crate::plan::recorded_test::{RecordedTest, SCHEDULE_FILE};
use crate::plan::systems::{self, DESCRIPTOR};
use crate::plan::workload;
use anyhow::Result;
use descriptor::{NodeInfo, Operations, RequestVariables, System};
use files::Files;
use results::document::CoreRow;
use results::export::Repetition;
use results::store::STEPS_FILE;
use results::{Redaction, Results, RunDir, RunInfo, Store};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use steps::StepFile;

/// The smallest case that `harness shrink` has found for a run.
pub struct Smallest {
    /// A run with the failure.
    pub run: RunDir,
    /// How often it fails.
    rate: Option<String>,
}

impl Smallest {
    /// Finds the newest result for a run or for one of its further step files, or for the run that such a result names.
    pub fn find(run: &RunDir, step_file: Option<&str>, store: &Store) -> Option<Smallest> {
        let info = run.info()?;
        let real = run.path().canonicalize().ok()?;
        let beside = std::fs::read_dir(real.parent()?).ok()?;
        let mut found: Vec<PathBuf> = beside
            .flatten()
            .map(|entry| entry.path().join("shrink.json"))
            .collect();
        found.sort();
        found.into_iter().rev().find_map(|file| {
            let text = std::fs::read_to_string(file).ok()?;
            let document: Value = serde_json::from_str(&text).ok()?;
            let smallest = &document["smallest"];
            let directory = smallest["directory"].as_str()?;
            // The path was relative to the directory in which the search ran.
            let name = Path::new(directory).file_name()?;
            let smallest_run = [
                PathBuf::from(directory),
                real.with_file_name(name),
                store.root().join(name),
            ]
            .into_iter()
            .find(|path| path.join("history.jsonl").is_file())?;
            let is_meant = document["run"] == info.id && document["file"].as_str() == step_file
                || step_file.is_none() && smallest_run.canonicalize().is_ok_and(|path| path == real);
            let rate = &smallest["rate"];
            let rate = rate["runs"]
                .as_u64()
                .filter(|runs| *runs > 0)
                .map(|runs| format!("{} of {runs} tries with these faults", rate["failed"]));
            is_meant.then(|| Smallest {
                run: RunDir::at(&smallest_run),
                rate,
            })
        })
    }
}

pub fn repetition(
    run: &RunDir,
    results: &Results,
    smallest: Option<&Smallest>,
    paths: &mut LocalPaths,
) -> Result<Repetition> {
    let Some(info) = run.info() else {
        return Ok(Repetition::default());
    };
    let mut config = replay::config(run, &info, Part::All)?;
    // The pattern may contain the secret.
    config.redact = None;
    let redaction = info.redaction();
    let schedule = match std::fs::read_to_string(run.file(STEPS_FILE)) {
        Ok(steps) if results.stepped_finding().is_some() => Some((STEPS_FILE, steps)),
        _ => schedule(run, results).map(|faults| (SCHEDULE_FILE, faults)),
    };
    let about = schedule
        .as_ref()
        .and_then(|(_, text)| StepFile::from_json(text).ok()?.about);
    let system = system(run, &config);
    let mut files = Files::default();
    if let Some((name, text)) = schedule {
        config.schedule = Some(Path::new(".").join(name));
        files.quoted.push((format!("./{name}"), text));
    }
    files.add_system(run, &info, system.as_ref(), &mut config, paths);
    let node_files = system
        .as_ref()
        .map(|system| node_files(system, &config, &redaction));
    let requests = system.as_ref().map(|system| requests(system, &info, results));
    let client_program = match system.as_ref().and_then(|system| operations(system, &info)) {
        Some(Operations::Program(program)) => program.words(),
        _ => Vec::new(),
    };
    let mut settings = system.as_ref().map_or_default(|system| system.settings.clone());
    for (name, value) in config.set.iter().filter_map(|pair| pair.split_once('=')) {
        settings.insert(name.to_owned(), value.to_owned());
    }
    let settings = Vec::from_iter(settings.iter().map(|(name, value)| format!("{name}={value}")));
    let replays = || results.replays.as_ref().map(|replays| replays.sentence());
    Ok(Repetition {
        about,
        rate: smallest
            .and_then(|smallest| smallest.rate.clone())
            .or_else(replays),
        description: system
            .as_ref()
            .map_or_default(|system| system.description.clone()),
        workload_comment: workload_comment(&info.descriptor_text, &info.workload),
        settings: redaction.words(&settings),
        fault_purposes: fault_purposes(run).unwrap_or_default(),
        client_program,
        requests: requests.unwrap_or_default(),
        node_files: node_files.unwrap_or_default(),
        argv: config.arguments()?,
        files: files.quoted,
        other_files: files.remarks,
    })
}

/// The templates of a node's files, and the built-in programs in its command, which a maintainer cannot see otherwise.
fn node_files(system: &System, config: &RunConfig, redaction: &Redaction) -> Vec<(String, String)> {
    let programs = systems::BUILT_IN
        .iter()
        .filter(|it| it.name == config.system)
        .flat_map(|it| it.programs);
    let command = system.node.command_words();
    let started = programs.filter(|(path, _)| command.iter().any(|word| word.ends_with(path)));
    let mut files = system.node.file_templates();
    for (_, text) in &mut files {
        *text = redaction.configuration(text);
    }
    files.extend(started.map(|&(path, text)| (path.to_owned(), text.to_owned())));
    files
}

/// The comment lines directly above the table of a workload, which say what the workload tests.
fn workload_comment(descriptor: &str, workload: &str) -> String {
    let table = format!("[workload.{workload}]");
    let is_table = |line: &str| line.replace(['"', '\''], "").starts_with(&table);
    let lines: Vec<&str> = descriptor.lines().collect();
    let position = lines.iter().position(|line| is_table(line)).unwrap_or(0);
    let comment = lines[..position]
        .iter()
        .rev()
        .map_while(|line| line.strip_prefix('#'));
    let mut comment: Vec<&str> = comment.map(str::trim).collect();
    comment.reverse();
    comment.join(" ")
}

/// The `about` of each fault in the run's schedule, by the id of the fault.
fn fault_purposes(run: &RunDir) -> Option<BTreeMap<u32, String>> {
    let text = std::fs::read_to_string(run.file(SCHEDULE_FILE)).ok()?;
    let schedule: Value = serde_json::from_str(&text).ok()?;
    let purpose = |fault: &Value| {
        let id = u32::try_from(fault["id"].as_u64()?).ok()?;
        Some((id, fault["about"].as_str()?.to_owned()))
    };
    Some(
        schedule["faults"]
            .as_array()?
            .iter()
            .filter_map(purpose)
            .collect(),
    )
}

/// A schedule with the faults that began before the violation was complete, one per line.
fn schedule(run: &RunDir, results: &Results) -> Option<String> {
    let text = std::fs::read_to_string(run.file(SCHEDULE_FILE)).ok()?;
    let mut schedule: Value = serde_json::from_str(&text).ok()?;
    let end_s = results
        .violations
        .first()
        .map_or(f64::INFINITY, |violation| violation.window_s[1]);
    let is_needed = |fault: &&Value| {
        let row = results.faults.iter().find(|row| fault["id"] == row.id);
        row.is_some_and(|row| row.started_s.is_some_and(|started_s| started_s < end_s))
    };
    let faults = schedule["faults"].take();
    let faults: Vec<String> = faults
        .as_array()?
        .iter()
        .filter(is_needed)
        .map(|fault| format!("  {fault}"))
        .collect();
    let schema = &schedule["schema"];
    let text = format!(
        "{{\"schema\": {schema}, \"faults\": [\n{}\n]}}\n",
        faults.join(",\n")
    );
    match RecordedTest::read(&run.file(SCHEDULE_FILE)) {
        Ok(Some(test)) => test.add_to(&text).ok(),
        _ => Some(text),
    }
}

/// The requests of the listed operations as shell commands. Empty if a client program sent them.
fn requests(system: &System, info: &RunInfo, results: &Results) -> Vec<(String, String)> {
    let Some(violation) = results.violations.first() else {
        return Vec::new();
    };
    let Some(operations) = operations(system, info) else {
        return Vec::new();
    };
    let request = |member: &CoreRow| {
        let key = match member.key.as_ref().unwrap_or(&violation.key) {
            Value::String(text) => text.clone(),
            key => key.to_string(),
        };
        let title = match member.label.as_str() {
            "" => format!("the {} of client {}", member.f, member.client_text()),
            label => label.to_owned(),
        };
        Some((title, shell_command(system, info, &operations, member, &key)?))
    };
    violation
        .shown_with_sources()
        .into_iter()
        .filter_map(request)
        .collect()
}

/// The run's copy of the descriptor, with the settings of the run.
fn system(run: &RunDir, config: &RunConfig) -> Option<System> {
    let descriptor = run.file(DESCRIPTOR).display().to_string();
    systems::find_configured(&descriptor, None, &config.set).ok()
}

fn operations(system: &System, info: &RunInfo) -> Option<Operations> {
    let of = |workload: &str| system.operations(workload).ok().flatten();
    of(&info.workload).or_else(|| of(&workload::section(&info.workload)))
}

fn node_info(system: &System, run: &RunInfo, node: &str) -> NodeInfo {
    let mut layout = system.layout(&run.nodes).into_iter().flatten();
    layout
        .find(|info| info.name == node)
        .unwrap_or_else(|| NodeInfo::new(node, 1))
}

/// A request as a command, with the name of the node as its address.
fn shell_command(
    system: &System,
    run: &RunInfo,
    operations: &Operations,
    member: &CoreRow,
    key: &str,
) -> Option<String> {
    let node = member.node.as_deref()?;
    let layout = system.layout(&run.nodes).unwrap_or_default();
    let is_custom = system
        .workloads
        .get(&run.workload)
        .is_some_and(|it| it.custom.is_some());
    let variables = RequestVariables {
        addresses: &system.addresses(&run.workload, &layout, str::to_owned, "harness"),
        node: &node_info(system, run, node),
        has_bare_strings: member.f == "propose" || is_custom,
        ip: node,
        key,
        value: &member.input,
        client: member.client,
        request: u64::from(member.index),
    };
    client::shell_command(operations, &member.f, &variables)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_comment_above_the_table_of_the_workload_describes_it() {
        let descriptor = "# one\n# two\n[workload.\"queue/a\"]\n\n# other\n[workload.set.add]\n";
        assert_eq!(workload_comment(descriptor, "queue/a"), "one two");
        assert_eq!(workload_comment(descriptor, "set"), "");
    }
}

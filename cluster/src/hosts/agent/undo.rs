//! The undo record: a file that lists an agent's effects on a host, and the code that reverts them.
//!
//! Every lasting effect is recorded before it begins. The file has three readers: the agent at the end of a
//! run, the [`crate::process::reaper`] if the agent dies, and `harness heal` if both were killed. Undoing is
//! idempotent.

use super::{firewall, service};
use crate::hosts::protocol::{Healed, Service};
use crate::process::{ProcessId, ProcessScope, ProcessTree, pause, reaper};
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

const DIRECTORY_PREFIX: &str = "harness-run-";
const FILE: &str = "undo.json";
/// How long to wait for the reaper of a killed agent to clean up.
const REAPER_MAX: Duration = Duration::from_secs(3);

/// The effects of an agent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Record {
    /// See [`crate::hosts::protocol::Greeting::machine`].
    pub machine: String,
    pub agent: ProcessId,
    /// Marker in the environment of all processes that the agent started.
    pub mark: String,
    pub table: String,
    pub has_table: bool,
    /// The processes of a service that are, or may be, stopped.
    pub paused: Vec<ProcessId>,
    /// The service that was killed and must be restarted.
    pub killed: Option<Service>,
}

impl Record {
    /// Atomically replaces the file. The effect may begin once this returns.
    ///
    /// # Errors
    /// If the file cannot be written. The effect must not begin then.
    pub fn save(&self, directory: &Path) -> io::Result<()> {
        let new = directory.join("undo.new");
        fs::write(&new, serde_json::to_vec(self).expect("it is plain JSON"))?;
        fs::rename(new, directory.join(FILE))
    }
}

pub fn create_directory(parent: &Path) -> io::Result<PathBuf> {
    let since_epoch = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    let name = format!(
        "{DIRECTORY_PREFIX}{}-{}",
        std::process::id(),
        since_epoch.as_nanos()
    );
    let directory = parent.join(name);
    fs::create_dir(&directory)?;
    Ok(directory)
}

/// Undoes the effects recorded in a run's directory and removes the directory. Returns the undone and the
/// remaining effects.
pub fn undo(directory: &Path) -> Healed {
    let mut healed = Healed::default();
    if let Some(record) = read(directory) {
        undo_effects(&record, &mut healed);
    }
    // Keep the directory, and with it the record, while anything is left to undo.
    if healed.left.is_empty()
        && let Err(error) = fs::remove_dir_all(directory)
        && error.kind() != io::ErrorKind::NotFound
    {
        healed
            .left
            .push(format!("the directory {}: {error}", directory.display()));
    }
    healed
}

fn read(directory: &Path) -> Option<Record> {
    serde_json::from_slice(&fs::read(directory.join(FILE)).ok()?).ok()
}

fn undo_effects(record: &Record, healed: &mut Healed) {
    if record.has_table {
        firewall::delete(&record.table);
        match firewall::tables() {
            Ok(tables) if tables.contains(&record.table) => {
                healed.left.push(format!("the nftables table {}", record.table));
            }
            Ok(_) => healed
                .removed
                .push(format!("the nftables table {}", record.table)),
            Err(reason) => healed.left.push(format!("the table {}: {reason}", record.table)),
        }
    }
    let stopped: Vec<ProcessId> = record
        .paused
        .iter()
        .copied()
        .filter(|process| process.exists())
        .collect();
    if let Some(main) = stopped.first() {
        let tree = ProcessTree {
            leader: Pid::from_raw(main.pid),
            scope: ProcessScope::Service(stopped.clone().into()),
        };
        match pause::resume(&tree) {
            Ok(_) => healed.removed.push(format!("the pause of process {}", main.pid)),
            Err(reason) => healed
                .left
                .push(format!("the pause of process {}: {reason}", main.pid)),
        }
    }
    if let Some(killed) = &record.killed {
        match service::start(killed) {
            Ok(tree) => healed
                .removed
                .push(format!("the kill of the service, now process {}", tree.leader)),
            Err(reason) => healed.left.push(format!("the service: {reason}")),
        }
    }
    let processes = reaper::kill_run(&record.mark);
    if processes > 0 {
        healed.removed.push(format!("{processes} processes of nodes"));
    }
}

/// Whether this is the name of a run's directory. The parent directory is chosen by the user and may contain
/// unrelated files.
fn is_run(name: &str) -> bool {
    let numbers = name
        .strip_prefix(DIRECTORY_PREFIX)
        .and_then(|rest| rest.split_once('-'));
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    numbers.is_some_and(|(pid, time)| is_number(pid) && is_number(time))
}

/// Whether this is the name of a copy of the harness: its SHA-256, followed by a number if the upload was
/// incomplete.
fn is_program(name: &str) -> bool {
    let name = name.split('.').next().unwrap_or_default();
    name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Undoes the effects of all other agents on this machine, and kills agents that are still running.
pub fn undo_all(parent: &Path, machine: &str, own: &Path) -> Healed {
    let mut healed = Healed::default();
    let entries = fs::read_dir(parent).into_iter().flatten().flatten();
    for directory in entries.map(|entry| entry.path()) {
        let name = directory.file_name().unwrap_or_default().to_string_lossy();
        if !is_run(&name) || directory == own {
            continue;
        }
        let record = read(&directory);
        // The directory may be shared with other hosts. Their processes and rules cannot be cleaned up from
        // here.
        if record.as_ref().is_some_and(|record| record.machine != machine) {
            continue;
        }
        if let Some(record) = record
            && record.agent.exists()
        {
            record.agent.signal(Signal::SIGKILL);
            healed
                .removed
                .push(format!("the agent with process ID {}", record.agent.pid));
            let deadline = Instant::now() + REAPER_MAX;
            while directory.exists() && Instant::now() < deadline {
                std::thread::sleep(Duration::from_millis(5));
            }
        }
        if directory.exists() {
            let of_directory = undo(&directory);
            healed.removed.extend(of_directory.removed);
            healed.left.extend(of_directory.left);
        }
    }
    // Remove all copies of the harness, including the running one.
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if is_program(&entry.file_name().to_string_lossy()) {
            let _ = fs::remove_file(entry.path());
        }
    }
    // Remove orphaned tables, which no longer have a run directory.
    for table in firewall::tables().unwrap_or_default() {
        firewall::delete(&table);
        healed.removed.push(format!("the nftables table {table}"));
    }
    for table in firewall::tables().unwrap_or_default() {
        healed.left.push(format!("the nftables table {table}"));
    }
    healed
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cleanup_keeps_unrelated_files_in_a_shared_directory() {
        let parent = tempfile::tempdir().unwrap();
        let path = |name: &str| parent.path().join(name);
        let others = ["harness-run-of-mine", "harness-run-1-x", "run-1-2", "data"];
        others.iter().for_each(|name| fs::create_dir(path(name)).unwrap());
        fs::write(path("notes"), "mine").unwrap();
        let program = "0123456789abcdef".repeat(4);
        fs::write(path(&program), "").unwrap();
        let run = create_directory(parent.path()).unwrap();
        undo_all(parent.path(), "another machine", &path("own"));
        assert!(!run.exists() && !path(&program).exists());
        assert!(others.iter().chain(&["notes"]).all(|name| path(name).exists()));
    }

    #[test]
    fn cleanup_skips_the_records_of_other_machines() {
        let parent = tempfile::tempdir().unwrap();
        let run = create_directory(parent.path()).unwrap();
        let record = Record {
            machine: "another".to_owned(),
            agent: ProcessId::of(Pid::this()).unwrap(),
            mark: "none".to_owned(),
            table: "harness_none".to_owned(),
            has_table: false,
            paused: Vec::new(),
            killed: None,
        };
        record.save(&run).unwrap();
        let healed = undo_all(parent.path(), "this", &parent.path().join("own"));
        assert!(run.exists() && healed.removed.is_empty(), "{healed:?}");
    }
}

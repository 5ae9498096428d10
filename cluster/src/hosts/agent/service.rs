//! Finds, monitors and restarts a service that was running before the test.

use crate::error::{Context, Error, failure};
use crate::hosts::protocol::{FoundBy, Service};
use crate::listening;
use crate::process::{ProcessId, ProcessScope, ProcessTree, marked};
use crate::procfs::Stat;
use history::text::visible;
use nix::unistd::Pid;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// Timeout for a restarted service to have a process.
const START_MAX: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Finds the processes of a running service.
///
/// # Errors
/// If no process is found, or if the harness's own connection depends on the service.
pub fn find(service: &Service) -> Result<ProcessTree, Error> {
    let place = &service.found_by;
    let roots = match place {
        FoundBy::Unit(unit) => main_process(unit)?,
        FoundBy::PidFile(file) => read_pid_file(file)?,
        FoundBy::Port(port) => listeners(*port)?,
    };
    let roots: Vec<ProcessId> = roots.into_iter().filter_map(ProcessId::of).collect();
    let Some(main) = roots.first() else {
        return Err(failure!("{place} does not run"));
    };
    let tree = ProcessTree {
        leader: Pid::from_raw(main.pid),
        scope: ProcessScope::Service(roots.into()),
    };
    let members = tree.members()?;
    if own_ancestors().iter().any(|pid| members.contains_key(pid)) {
        return Err(failure!(
            "{place} carries the harness's own connection, so faults would disconnect the harness"
        ));
    }
    Ok(tree)
}

/// The reason why signals cannot reach a service, if there is one.
pub fn is_protected(tree: &ProcessTree) -> Option<String> {
    (tree.leader.as_raw() == 1).then(|| {
        "it is PID 1 of its container and cannot be signalled from inside; let the harness start the \
         node in a container that only sleeps"
            .to_owned()
    })
}

/// Starts a service unless it is running, and waits until it has a process.
///
/// # Errors
/// If there is no start command, or no process appears in time.
pub fn start(service: &Service) -> Result<ProcessTree, Error> {
    if let Ok(tree) = find(service) {
        return Ok(tree);
    }
    let command = service
        .start
        .as_ref()
        .ok_or_else(|| failure!("there is no command to start the service; add `start` to `attach`"))?;
    // The service may keep running as a child of the shell, and must not hold the agent's pipes open.
    let child = Command::new(&command[0])
        .args(&command[1..])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
    let mut child = child.map_err(|error| failure!("{}: {error}", command[0]))?;
    // Reap the start command in the background, because it may run as long as the service does.
    std::thread::spawn(move || child.wait());
    let deadline = Instant::now() + START_MAX;
    loop {
        match find(service) {
            Ok(tree) => return Ok(tree),
            Err(reason) if Instant::now() > deadline => {
                let command = visible(&command.join(" "), 200);
                return Err(failure!("{reason} {} s after `{command}`", START_MAX.as_secs()));
            }
            Err(_) => std::thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Blocks until all these processes have exited.
pub fn wait_until_gone(processes: &[ProcessId]) {
    while processes.iter().any(|process| process.exists()) {
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn main_process(unit: &str) -> Result<Vec<Pid>, Error> {
    let output = Command::new("systemctl")
        .args(["show", "--property=MainPID", "--value", "--", unit])
        .output()
        .context("cannot run systemctl")?;
    let text = String::from_utf8_lossy(&output.stdout);
    match text.trim().parse() {
        Ok(pid @ 1..) => Ok(vec![Pid::from_raw(pid)]),
        Ok(_) => Ok(Vec::new()),
        Err(_) => {
            let error = String::from_utf8_lossy(&output.stderr);
            Err(failure!(
                "systemctl reports no process for {unit}: {}",
                visible(error.trim(), 200)
            ))
        }
    }
}

fn read_pid_file(file: &str) -> Result<Vec<Pid>, Error> {
    let text = match std::fs::read_to_string(file) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(failure!("cannot read {file}: {error}")),
    };
    match text.split_whitespace().next().unwrap_or_default().parse() {
        Ok(pid @ 1..) => Ok(vec![Pid::from_raw(pid)]),
        _ => Err(failure!("{file} does not begin with a process ID")),
    }
}

/// The processes in this network namespace that listen on a port, except children of another listener.
fn listeners(port: u16) -> Result<Vec<Pid>, Error> {
    let network = std::fs::read_link("/proc/self/ns/net")?;
    let all = marked::with_descendants(|_, _, entry| {
        std::fs::read_link(entry.join("ns/net")).is_ok_and(|other| other == network)
    });
    let all: BTreeMap<Pid, PathBuf> = all?;
    let listens = |entry: &PathBuf| {
        let addresses = listening::addresses(std::iter::once(entry.clone()), listening::TCP);
        addresses.iter().any(|address| address.port() == port)
    };
    let found: BTreeMap<Pid, PathBuf> = all.into_iter().filter(|(_, entry)| listens(entry)).collect();
    let has_other_parent = |pid: &Pid| parent(*pid).is_none_or(|parent| !found.contains_key(&parent));
    Ok(found.keys().copied().filter(has_other_parent).collect())
}

fn parent(pid: Pid) -> Option<Pid> {
    let stat = Stat::new(std::fs::read(format!("/proc/{pid}/stat")).ok()?);
    stat.number(4).map(Pid::from_raw)
}

/// This process and its ancestors, except PID 1.
fn own_ancestors() -> BTreeSet<Pid> {
    let mut found = BTreeSet::new();
    let mut next = Some(Pid::this());
    while let Some(pid) = next.filter(|pid| pid.as_raw() > 1)
        && found.insert(pid)
    {
        next = parent(pid);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn by(found_by: FoundBy) -> Service {
        Service {
            found_by,
            start: None,
        }
    }

    #[test]
    fn a_service_is_found_by_its_pid_file_until_it_exits() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("pid");
        let service = by(FoundBy::PidFile(file.to_str().unwrap().to_owned()));
        assert!(find(&service).unwrap_err().to_string().ends_with("does not run"));
        let mut sleep = Command::new("sleep").arg("1000").spawn().unwrap();
        std::fs::write(&file, format!("{}\n", sleep.id())).unwrap();
        let tree = find(&service).unwrap();
        assert_eq!(tree.members().unwrap().len(), 1);
        assert_eq!(start(&service).unwrap().leader, tree.leader, "it runs already");
        sleep.kill().unwrap();
        sleep.wait().unwrap();
        assert!(find(&service).unwrap_err().to_string().ends_with("does not run"));
        assert!(start(&service).unwrap_err().to_string().contains("add `start`"));
        std::fs::write(&file, "none").unwrap();
        assert!(
            find(&service)
                .unwrap_err()
                .to_string()
                .contains("does not begin with a process ID")
        );
    }

    #[test]
    fn a_service_that_carries_the_harness_connection_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("pid");
        std::fs::write(&file, Pid::parent().to_string()).unwrap();
        let refused = find(&by(FoundBy::PidFile(file.to_str().unwrap().to_owned()))).unwrap_err();
        assert!(
            refused.to_string().contains("would disconnect the harness"),
            "{refused}"
        );
    }
}

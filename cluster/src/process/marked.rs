//! Finds processes by a marker in their environment, by session and by parent. Used for nodes without
//! namespaces.

use crate::procfs::Stat;
use crate::threads::lock;
use nix::unistd::Pid;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::DirEntryExt;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// The environment variable that holds a node's marker.
pub const MARK_VARIABLE: &str = "HARNESS_NODE";

/// Maximum number of environment bytes read per process: Linux's default limit for arguments and environment.
const ENVIRONMENT_BYTES_MAX: u64 = 2 << 20;

/// The processes that can never belong to a node of this process, each with the inode of its directory in `/proc`, which
/// changes when a pid is used again. Most processes of a machine are among them.
type Strangers = BTreeMap<Pid, u64>;

struct ProcessInfo {
    entry: PathBuf,
    parent: Pid,
    is_ours: bool,
}

/// Returns the processes with a [`MARK_VARIABLE`] that satisfies `is_ours`, the processes in the given
/// sessions, and all their descendants. Excludes zombies and the caller.
pub fn find(is_ours: impl Fn(&[u8]) -> bool, sessions: &BTreeSet<Pid>) -> io::Result<BTreeMap<Pid, PathBuf>> {
    with_descendants(|_, session, entry| {
        sessions.contains(&session) || read_mark(entry).is_some_and(|mark| is_ours(&mark))
    })
}

/// Like [`find`] for a node of this process, but examines unrelated processes only once.
pub fn find_own(mark: &str, session: Pid) -> io::Result<BTreeMap<Pid, PathBuf>> {
    static STRANGERS: Mutex<Strangers> = Mutex::new(BTreeMap::new());
    let mut strangers = lock(&STRANGERS).clone();
    let is_root =
        |_, own, entry: &Path| own == session || read_mark(entry).is_some_and(|it| it == mark.as_bytes());
    let found = scan(is_root, Some(&mut strangers));
    *lock(&STRANGERS) = strangers;
    found
}

/// Whether a process without a marker is no descendant of this process, or is one of its tracers and workers.
fn is_stranger(entry: &Path, parent: Pid, strangers: &Strangers) -> bool {
    let is_helper = || {
        fs::read(entry.join("comm"))
            .is_ok_and(|name| name == b"harness-clock\n" || name == b"harness-worker\n")
    };
    let is_unrelated =
        parent.as_raw() == 0 || strangers.contains_key(&parent) || parent == Pid::this() && is_helper();
    is_unrelated && read_mark(entry).is_none()
}

/// Returns the processes that `is_root` selects by their ID, session and directory in `/proc`, and all
/// their descendants. Excludes zombies and the caller.
pub fn with_descendants(is_root: impl Fn(Pid, Pid, &Path) -> bool) -> io::Result<BTreeMap<Pid, PathBuf>> {
    scan(is_root, None)
}

fn scan(
    is_root: impl Fn(Pid, Pid, &Path) -> bool,
    mut strangers: Option<&mut Strangers>,
) -> io::Result<BTreeMap<Pid, PathBuf>> {
    let (own, known) = (
        Pid::this(),
        strangers.as_deref_mut().map(std::mem::take).unwrap_or_default(),
    );
    let mut all = BTreeMap::new();
    for entry in fs::read_dir("/proc")? {
        let entry = entry?;
        let pid = entry.file_name().to_str().and_then(|name| name.parse().ok());
        let Some(pid) = pid.map(Pid::from_raw).filter(|pid| *pid != own) else {
            continue;
        };
        let inode = entry.ino();
        if let Some(strangers) = strangers.as_mut().filter(|_| known.get(&pid) == Some(&inode)) {
            strangers.insert(pid, inode);
            continue;
        }
        let entry = entry.path();
        // A process that is gone or not readable is not ours.
        let Some((parent, session)) = fs::read(entry.join("stat"))
            .ok()
            .and_then(|stat| parent_and_session(&Stat::new(stat)))
        else {
            continue;
        };
        let is_ours = is_root(pid, session, &entry);
        if let Some(strangers) = strangers
            .as_mut()
            .filter(|it| !is_ours && is_stranger(&entry, parent, it))
        {
            strangers.insert(pid, inode);
        }
        all.insert(
            pid,
            ProcessInfo {
                entry,
                parent,
                is_ours,
            },
        );
    }
    // Each pass adds one more generation of children.
    while let Some(more) = next_generation(&all) {
        for pid in more {
            all.entry(pid).and_modify(|info| info.is_ours = true);
        }
    }
    let ours = all.into_iter().filter(|(_, info)| info.is_ours);
    Ok(ours.map(|(pid, info)| (pid, info.entry)).collect())
}

fn next_generation(all: &BTreeMap<Pid, ProcessInfo>) -> Option<Vec<Pid>> {
    let is_new =
        |info: &ProcessInfo| !info.is_ours && all.get(&info.parent).is_some_and(|parent| parent.is_ours);
    let more: Vec<_> = all
        .iter()
        .filter(|(_, info)| is_new(info))
        .map(|(pid, _)| *pid)
        .collect();
    (!more.is_empty()).then_some(more)
}

/// Parent and session of a process. `None` for a zombie.
fn parent_and_session(stat: &Stat) -> Option<(Pid, Pid)> {
    if matches!(stat.state()?, 'Z' | 'X') {
        return None;
    }
    Some((Pid::from_raw(stat.number(4)?), Pid::from_raw(stat.number(6)?)))
}

fn read_mark(entry: &Path) -> Option<Vec<u8>> {
    let mut environment = Vec::new();
    let file = File::open(entry.join("environ")).ok()?;
    file.take(ENVIRONMENT_BYTES_MAX)
        .read_to_end(&mut environment)
        .ok()?;
    let mut variables = environment.split(|byte| *byte == 0);
    let mark = variables.find_map(|variable| {
        variable
            .strip_prefix(MARK_VARIABLE.as_bytes())?
            .strip_prefix(b"=")
    });
    mark.map(<[u8]>::to_vec)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zombie_has_no_parent() {
        let of = |line: &str| parent_and_session(&Stat::new(line.into()));
        assert_eq!(
            of("7 (sleep) S 1 7 9 0"),
            Some((Pid::from_raw(1), Pid::from_raw(9)))
        );
        assert_eq!(of("7 (sleep) Z 1 7 9 0"), None);
    }

    #[test]
    fn a_marked_process_is_found_with_its_children() {
        let mut marked = std::process::Command::new("sh")
            .args(["-c", "env -u HARNESS_NODE sleep 1000 & echo $!; wait"])
            .env(MARK_VARIABLE, "a test.n1")
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        let mut child = String::new();
        let stdout = marked.stdout.take().unwrap();
        io::BufRead::read_line(&mut io::BufReader::new(stdout), &mut child).unwrap();
        let child = Pid::from_raw(child.trim().parse().unwrap());
        let leader = Pid::from_raw(marked.id().try_into().unwrap());
        let found = find(|mark| mark == b"a test.n1", &BTreeSet::new()).unwrap();
        let none = find(|mark| mark == b"a test.n2", &BTreeSet::new()).unwrap();
        nix::sys::signal::kill(child, nix::sys::signal::Signal::SIGKILL).unwrap();
        marked.wait().unwrap();
        assert_eq!(
            found.keys().copied().collect::<BTreeSet<_>>(),
            [leader, child].into()
        );
        assert!(none.is_empty());
    }
}

//! User and group IDs inside the sandbox.
//!
//! An unprivileged user may map only their own ID. It becomes 0 in the sandbox, which allows the harness to
//! configure its network. Root maps every ID to itself and so keeps access to all files. If root may not do
//! that, as in a container without the capability, it maps only its own ID.
//!
//! An image whose programs change to other users needs more IDs. Unprivileged users get them through
//! `newuidmap`, if `/etc/subuid` lists a range for them.
//!
//! Some servers refuse to run as root. A node's programs can appear as another user in a nested user
//! namespace, which needs no privileges either. For the file system, they remain the user who runs the
//! harness.

use crate::kernel::{self, UserMaps};
use nix::sched::{CloneFlags, setns};
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, getegid, geteuid};
use std::fs;
use std::io::{self, Read};
use std::process::Command;

/// The user and group of this process, and the IDs that it can map.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    user: u32,
    group: u32,
    all_users: String,
    all_groups: String,
}

impl Identity {
    /// Reads the identity of this process.
    ///
    /// # Errors
    /// When the kernel's id maps cannot be read.
    pub fn current() -> io::Result<Identity> {
        Ok(Identity {
            user: geteuid().as_raw(),
            group: getegid().as_raw(),
            all_users: identity_map(&fs::read_to_string("/proc/self/uid_map")?),
            all_groups: identity_map(&fs::read_to_string("/proc/self/gid_map")?),
        })
    }

    /// Moves this process into a new user namespace. A child creates it, because only a process outside can map several IDs.
    ///
    /// # Errors
    /// If the machine refuses the namespace. This process is then unchanged.
    pub fn enter_new_namespace(&self) -> io::Result<()> {
        let (mut end, lifeline) = io::pipe()?;
        let Some(child) = kernel::clone_process(CloneFlags::CLONE_NEWUSER)? else {
            drop(lifeline);
            let _ = end.read_exact(&mut [0]);
            kernel::exit_now(0)
        };
        let namespace = self
            .map_into(child, Ids::Own)
            .and_then(|()| fs::File::open(format!("/proc/{child}/ns/user")));
        drop(lifeline);
        waitpid(child, None)?;
        Ok(setns(namespace?, CloneFlags::CLONE_NEWUSER)?)
    }

    /// Writes the ID maps of a process that was just cloned into a new user namespace.
    ///
    /// # Errors
    /// If the kernel rejects both the full map and the single-ID map.
    pub fn map_into(&self, process: Pid, ids: Ids) -> io::Result<()> {
        if ids == Ids::Subordinate && self.user != 0 && self.map_range(process).is_some() {
            return Ok(());
        }
        let write = |file: &str, text: &str| fs::write(format!("/proc/{process}/{file}"), text);
        if self.user == 0 {
            let all = write("gid_map", &self.all_groups).and_then(|()| write("uid_map", &self.all_users));
            if all.is_ok() {
                return Ok(());
            }
        }
        // Required of unprivileged users, who could otherwise leave a group that denies them
        // access.
        write("setgroups", "deny")?;
        match write("gid_map", &format!("0 {} 1", self.group)) {
            // A map can be written only once, and root's first attempt may already have written it.
            Err(_) if self.user == 0 => {}
            other => other?,
        }
        write("uid_map", &format!("0 {} 1", self.user))
    }
}

/// Which user IDs are available to programs in the sandbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ids {
    /// Only the user who runs the harness. If that is root, all IDs are available.
    Own,
    /// Also the user's subordinate IDs from `/etc/subuid`, if there are any.
    Subordinate,
}

impl Identity {
    /// Maps the user's ID and subordinate ID range. Returns `None` if that is not possible.
    fn map_range(&self, process: Pid) -> Option<()> {
        let name = user_name(self.user);
        let range = |file: &str| find_range(&fs::read_to_string(file).ok()?, &name, self.user);
        let (users, groups) = (range("/etc/subuid")?, range("/etc/subgid")?);
        let map = |program: &str, own: u32, (first, count): (u32, u32)| {
            let words = [0, own, 1, 1, first, count].map(|number| number.to_string());
            let output = Command::new(program)
                .arg(process.to_string())
                .args(words)
                .output();
            output.is_ok_and(|output| output.status.success()).then_some(())
        };
        map("newgidmap", self.group, groups)?;
        map("newuidmap", self.user, users).or_else(|| {
            // The group map is already written and cannot be redone, so map just the single user.
            fs::write(format!("/proc/{process}/uid_map"), format!("0 {} 1", self.user)).ok()
        })
    }
}

/// Finds a user's first subordinate ID and the ID count in subuid(5) text, such as `name:100000:65536`.
fn find_range(text: &str, name: &str, id: u32) -> Option<(u32, u32)> {
    text.lines().find_map(|line| {
        let mut fields = line.trim().split(':');
        let owner = fields.next()?;
        let is_own = !name.is_empty() && owner == name || owner == id.to_string();
        let range = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
        is_own.then_some(range)
    })
}

/// The name of a user. Empty if it has none.
fn user_name(id: u32) -> String {
    let output = Command::new("getent").args(["passwd", &id.to_string()]).output();
    let line = output.map_or(Vec::new(), |output| output.stdout);
    let line = String::from_utf8_lossy(&line);
    line.split(':').next().unwrap_or_default().trim().to_owned()
}

/// Whether programs here can change to other users.
pub fn has_other_users() -> bool {
    let map = fs::read_to_string("/proc/self/uid_map").unwrap_or_default();
    let counts = map
        .lines()
        .filter_map(|line| line.split_ascii_whitespace().nth(2));
    counts.filter_map(|count| count.parse::<u64>().ok()).sum::<u64>() > 1
}

/// The ID maps that make a child process appear as the named user. `None` if this machine has no such
/// user.
///
/// # Errors
/// When the user database cannot be read.
pub fn maps_of_user(name: &str) -> io::Result<Option<UserMaps>> {
    // Not getpwnam(3): it loads the libraries that /etc/nsswitch.conf names, which crashes static
    // builds of the harness.
    let output = Command::new("getent").args(["passwd", name]).output();
    let output = output.map_err(|error| io::Error::other(format!("cannot run getent: {error}")))?;
    let ids = parse_ids(&String::from_utf8_lossy(&output.stdout));
    Ok(ids.map(UserMaps::new))
}

impl UserMaps {
    /// Maps the current user and group to these IDs.
    pub fn new((user, group): (u32, u32)) -> UserMaps {
        UserMaps {
            users: format!("{user} {} 1\n", geteuid()),
            groups: format!("{group} {} 1\n", getegid()),
        }
    }
}

/// Reads the ids of a user and its group from a line in the format of passwd(5).
fn parse_ids(line: &str) -> Option<(u32, u32)> {
    let mut ids = line.split(':').skip(2).map(|id| id.parse::<u32>().ok());
    Some((ids.next()??, ids.next()??))
}

/// Builds a map from each ID of this namespace to itself. The fields of a line are the first ID inside, the
/// first ID outside, and the count (user_namespaces(7)).
fn identity_map(map: &str) -> String {
    let mut text = String::new();
    for line in map.lines() {
        let mut fields = line.split_ascii_whitespace();
        if let (Some(first), Some(count)) = (fields.next(), fields.nth(1)) {
            text.push_str(&format!("{first} {first} {count}\n"));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ids_of_a_user_are_found_by_name() {
        let line = "postgres:x:104:112:PostgreSQL administrator,,,:/var/lib/postgresql:/bin/bash\n";
        assert_eq!(parse_ids(line), Some((104, 112)));
        assert!(maps_of_user("root").unwrap().is_some());
        assert!(maps_of_user("no-such-user").unwrap().is_none());
    }

    #[test]
    fn the_range_of_a_user_is_found_by_name_or_id() {
        let text = "ann:100000:65536\n1001:200000:1000\n";
        assert_eq!(find_range(text, "ann", 1000), Some((100_000, 65_536)));
        assert_eq!(find_range(text, "bob", 1001), Some((200_000, 1_000)));
        assert_eq!(find_range(text, "", 7), None);
    }

    #[test]
    fn the_full_map_of_the_machine_is_kept() {
        assert_eq!(
            identity_map("         0          0 4294967295\n"),
            "0 0 4294967295\n"
        );
    }

    #[test]
    fn inside_a_namespace_only_its_mapped_ids_are_kept() {
        let rootless_container = "         0       1000          1\n         1     100000      65536\n";
        assert_eq!(identity_map(rootless_container), "0 0 1\n1 1 65536\n");
    }
}

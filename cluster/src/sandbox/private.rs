//! Private `/tmp` and `/dev/shm`: fresh in-memory file systems that hide the machine's directories.
//!
//! Each contains only the entries that the run needs from the hidden directory, such as the run's directory
//! or a program. Directories are bind-mounted. Small files are copied, because programs may want to remove or
//! replace them, which a bind mount does not allow.
//!
//! All functions change the mounts of the calling thread. Callers are `namespaces`, for each node, and
//! [`crate::clock`], for the sandbox as a whole.

use super::{HostName, NONE, has_own_mounts};
use crate::threads::lock;
use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::stat::Mode;
use nix::unistd::{getegid, geteuid};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

const TEMPORARY: &str = "/tmp";

/// Directory for POSIX shared memory.
pub const SHARED_MEMORY: &str = "/dev/shm";

/// Parent of the service directories, which hold sockets and lock files.
const SERVICES: &str = "/run";

/// Files up to this size are copied, unless they are programs.
const COPY_BYTES_MAX: u64 = 1 << 20;

const FLAGS: MsFlags = MsFlags::MS_NOSUID.union(MsFlags::MS_NODEV);

/// The entries of the machine's `/tmp` and `/dev/shm` that a node needs in its private copies, and its name.
#[derive(Debug, Clone, Default)]
pub struct Needs {
    /// Paths, and texts that contain paths: the run's directory, commands, values of environment variables.
    pub texts: Vec<String>,
    /// The descriptor's directory. If that is `/tmp` itself, all files directly in it are needed.
    pub directory: PathBuf,
    /// Whether the node's programs run as another user, who must then own the service directories.
    pub has_user: bool,
    /// The node's name. Without it, the node has the name of the machine.
    pub host_name: Option<HostName>,
    /// The mount namespace of a private view, whose files the node sees in place of the machine's.
    pub view: Option<Arc<OwnedFd>>,
}

/// Mounts a fresh `/tmp`, `/dev/shm` and service directories for the calling thread. Returns a handle
/// to the new `/dev/shm`.
///
/// # Errors
/// When a file system cannot be mounted, or a needed entry cannot be copied or bind-mounted.
pub fn mount_private(needs: &Needs) -> io::Result<OwnedFd> {
    let temporary = fs::canonicalize(TEMPORARY)?;
    let shared = fs::canonicalize(SHARED_MEMORY)?;
    // Fill each file system at a temporary mount point, where it does not hide its sources, and then move it
    // into place.
    mount_private_at(&temporary, TEMPORARY, &shared, needs)?;
    let aside = temporary.join(".harness-shared-memory");
    fs::create_dir(&aside)?;
    mount_private_at(&shared, SHARED_MEMORY, &aside, needs)?;
    fs::remove_dir(&aside)?;
    for directory in service_directories(needs) {
        let Ok(found) = fs::metadata(&directory) else {
            continue;
        };
        let mode = found.mode() & 0o7777;
        let (user, group) = if needs.has_user {
            (geteuid().as_raw(), getegid().as_raw())
        } else {
            (found.uid(), found.gid())
        };
        mount_memory(&directory, &format!("mode={mode:o},uid={user},gid={group}"))?;
    }
    let flags = OFlag::O_PATH | OFlag::O_DIRECTORY | OFlag::O_CLOEXEC;
    Ok(open(&shared, flags, Mode::empty())?)
}

/// The directories that [`mount_private`] would hide, each with its needed entries.
pub fn private_directories(needs: &Needs) -> Vec<(PathBuf, BTreeSet<OsString>)> {
    let temporary = [TEMPORARY, SHARED_MEMORY].into_iter().filter_map(|name| {
        let path = fs::canonicalize(name).ok()?;
        let entries = needed_entries(&path, name, needs);
        Some((path, entries))
    });
    let services = if geteuid().is_root() {
        service_directories(needs)
    } else {
        Vec::new()
    };
    temporary
        .chain(services.into_iter().map(|path| (path, BTreeSet::new())))
        .collect()
}

/// Unmounts everything that [`mount_private`] mounted, discarding its contents.
///
/// # Errors
/// If `/tmp` or `/dev/shm` cannot be unmounted.
pub fn unmount_private() -> io::Result<()> {
    let temporary = fs::canonicalize(TEMPORARY)?;
    let shared = fs::canonicalize(SHARED_MEMORY)?;
    for directory in service_directories(&Needs::default()) {
        // Fails for directories that were needed and therefore not hidden.
        let _ = umount2(&directory, MntFlags::MNT_DETACH);
    }
    umount2(&shared, MntFlags::MNT_DETACH)?;
    Ok(umount2(&temporary, MntFlags::MNT_DETACH)?)
}

/// Finds a file or directory that `texts` mention and that exists on the machine, but is hidden from a node
/// with these `needs`.
pub fn hidden_path(texts: &[String], needs: &Needs) -> Option<PathBuf> {
    let mentioned = Needs {
        texts: texts.to_vec(),
        ..Needs::default()
    };
    [TEMPORARY, SHARED_MEMORY].into_iter().find_map(|name| {
        let path = fs::canonicalize(name).ok()?;
        let visible = needed_entries(&path, name, needs);
        let mut mentioned = needed_entries(&path, name, &mentioned).into_iter();
        let entry = mentioned.find(|entry| !visible.contains(entry))?;
        Some(Path::new(name).join(entry))
    })
}

fn mount_private_at(path: &Path, name: &str, aside: &Path, needs: &Needs) -> io::Result<()> {
    mount_memory(aside, "mode=1777,size=50%")?;
    for entry in needed_entries(path, name, needs) {
        match copy_or_bind(&path.join(&entry), &aside.join(&entry)) {
            // The entry has disappeared meanwhile, or is not readable.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied
                ) => {}
            carried => carried?,
        }
    }
    Ok(mount(Some(aside), path, NONE, MsFlags::MS_MOVE, NONE)?)
}

pub fn mount_memory(path: &Path, options: &str) -> Result<(), Errno> {
    mount(Some("tmpfs"), path, Some("tmpfs"), FLAGS, Some(options))
}

/// Makes a file or directory of the machine available at another path.
fn copy_or_bind(from: &Path, to: &Path) -> io::Result<()> {
    let found = fs::symlink_metadata(from)?;
    let kind = found.file_type();
    if kind.is_symlink() {
        return symlink(fs::read_link(from)?, to);
    }
    if kind.is_dir() {
        fs::create_dir(to)?;
        return bind(from, to);
    }
    if !kind.is_file() {
        // Sockets and pipes belong to processes outside the node.
        return Ok(());
    }
    if !is_copied(&found) {
        File::create(to)?;
        return bind(from, to);
    }
    fs::copy(from, to)?;
    // Fails for ordinary users, who own their copies already.
    let _ = chown(to, Some(found.uid()), Some(found.gid()));
    Ok(())
}

/// Whether a node gets its own copy of a needed entry.
pub fn is_copied(found: &Metadata) -> bool {
    found.is_file() && found.permissions().mode() & 0o111 == 0 && found.len() <= COPY_BYTES_MAX
}

pub fn bind(from: &Path, to: &Path) -> io::Result<()> {
    let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
    Ok(mount(Some(from), to, NONE, flags, NONE)?)
}

/// Returns the needed entries of a directory. `name` is its usual name in texts.
fn needed_entries(path: &Path, name: &str, needs: &Needs) -> BTreeSet<OsString> {
    let mut entries = BTreeSet::new();
    if fs::canonicalize(&needs.directory).is_ok_and(|directory| directory == path) {
        let files = fs::read_dir(path).into_iter().flatten().flatten();
        let files = files.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
        entries.extend(files.map(|entry| entry.file_name()));
    }
    let mut texts = needs.texts.clone();
    while let Some(text) = texts.pop() {
        if let Some(entry) = entry_on_path(path, Path::new(&text)) {
            entries.insert(entry);
        }
        for name in [name, &path.to_string_lossy()] {
            for entry in mentioned_entries(path, name, &text) {
                let full = path.join(&entry);
                // The target of a symbolic link is needed as well.
                if entries.insert(entry.into()) && full.is_symlink() {
                    texts.push(full.to_string_lossy().into_owned());
                }
            }
        }
    }
    entries
}

/// The entry of a directory that a path passes through, after resolving symbolic links.
fn entry_on_path(directory: &Path, path: &Path) -> Option<OsString> {
    if !path.is_absolute() {
        return None;
    }
    let real = fs::canonicalize(path).ok()?;
    let first = real.strip_prefix(directory).ok()?.components().next()?;
    Some(first.as_os_str().to_owned())
}

/// The entries of a directory that a text mentions, as in `--config=/tmp/a/b.toml` or `exec
/// /tmp/a/server &`.
fn mentioned_entries(path: &Path, name: &str, text: &str) -> Vec<String> {
    let is_name_char = |c: char| c.is_alphanumeric() || "._-".contains(c);
    let mut entries = Vec::new();
    for (at, _) in text.match_indices(name) {
        let Some(rest) = text[at + name.len()..].strip_prefix('/') else {
            continue;
        };
        if text[..at].ends_with(is_name_char) {
            continue;
        }
        let rest = rest.trim_start_matches('/');
        let whole = rest.split('/').next().unwrap_or_default();
        let word = whole
            .split(|c: char| c.is_whitespace() || ":;,'\"=()&|<>".contains(c))
            .next();
        let exists =
            |entry: &&str| !["", ".", ".."].contains(entry) && fs::symlink_metadata(path.join(entry)).is_ok();
        entries.extend(
            [Some(whole), word]
                .into_iter()
                .flatten()
                .find(exists)
                .map(str::to_owned),
        );
    }
    entries
}

/// The directories in `/run` that are owned by a service user. Root's directories stay shared. An
/// unprivileged user sees all other owners as the overflow uid, but cannot use those directories anyway.
fn service_directories(needs: &Needs) -> Vec<PathBuf> {
    let overflow = fs::read_to_string("/proc/sys/kernel/overflowuid").unwrap_or_default();
    let overflow_uid = overflow.trim().parse().unwrap_or(65_534);
    let is_needed = |path: &Path| {
        let is_inside = |text: &String| Path::new(text).starts_with(path);
        needs.texts.iter().any(is_inside) || needs.directory.starts_with(path)
    };
    let entries = fs::read_dir(SERVICES).into_iter().flatten().flatten();
    entries
        .filter(|entry| {
            entry
                .metadata()
                .is_ok_and(|found| found.is_dir() && ![0, overflow_uid].contains(&found.uid()))
        })
        .map(|entry| entry.path())
        .filter(|path| !is_needed(path))
        .collect()
}

/// Mounts a private `/dev/shm` for the sandbox, once, so that leftover files disappear with the sandbox. Like
/// the machine's `/dev/shm`, it is limited to half of the memory. Existing directories stay available,
/// because they may contain the store or a program.
pub fn mount_own_shared_memory() -> io::Result<()> {
    static MOUNTED: Mutex<bool> = Mutex::new(false);
    let mut mounted = lock(&MOUNTED);
    if *mounted {
        return Ok(());
    }
    if !has_own_mounts() {
        return Err(io::Error::other("the harness is not inside the sandbox"));
    }
    let path = Path::new(SHARED_MEMORY);
    let directories = directories_in(path)?;
    mount_memory(path, "mode=1777,size=50%")?;
    *mounted = true;
    for (name, directory) in directories {
        let target = path.join(name);
        fs::create_dir(&target)?;
        bind(
            Path::new(&format!("/proc/self/fd/{}", directory.as_raw_fd())),
            &target,
        )?;
    }
    Ok(())
}

/// Opens each directory in a directory.
fn directories_in(path: &Path) -> io::Result<Vec<(OsString, OwnedFd)>> {
    let mut directories = Vec::new();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        // Fails for symbolic links, for other files, and for entries that are gone meanwhile.
        let flags = OFlag::O_PATH | OFlag::O_DIRECTORY | OFlag::O_NOFOLLOW | OFlag::O_CLOEXEC;
        if let Ok(directory) = open(&entry.path(), flags, Mode::empty()) {
            directories.push((entry.file_name(), directory));
        }
    }
    Ok(directories)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Names the entries that these texts need in a sample directory; `{}` in a text stands for
    /// that directory.
    fn needed_by(texts: &[&str], directory: &str) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        let path = fs::canonicalize(dir.path()).unwrap();
        let name = path.to_str().unwrap();
        for directory in ["build", "my files", "other", "run"] {
            fs::create_dir(path.join(directory)).unwrap();
        }
        for file in ["node.py", "helper.py"] {
            fs::write(path.join(file), "").unwrap();
        }
        symlink("build", path.join("current")).unwrap();
        let needs = Needs {
            texts: texts.iter().map(|text| text.replace("{}", name)).collect(),
            directory: directory.replace("{}", name).into(),
            ..Needs::default()
        };
        let entries = needed_entries(&path, name, &needs);
        entries
            .into_iter()
            .map(|entry| entry.into_string().unwrap())
            .collect()
    }

    #[test]
    fn only_entries_that_a_command_names_are_needed() {
        for (text, entries) in [
            ("{}/build/bin/server", &["build"][..]),
            ("--config={}/build/a.toml", &["build"]),
            ("file://{}/build", &["build"]),
            ("cd {}/run && exec {}/node.py; true", &["node.py", "run"]),
            ("{}/build:{}/other:/usr/bin", &["build", "other"]),
            ("{}/my files/server", &["my files"]),
            ("{}/current/server", &["build", "current"]),
            ("exec {}/current/server", &["build", "current"]),
            ("{}", &[]),
            ("{}/", &[]),
            ("{}/..", &[]),
            ("{}/not-there.sock", &[]),
            ("/home{}/build", &[]),
        ] {
            assert_eq!(needed_by(&[text], ""), entries, "{text}");
        }
    }

    #[test]
    fn files_next_to_a_descriptor_are_needed_if_it_is_directly_in_the_directory() {
        assert_eq!(needed_by(&[], "{}"), ["helper.py", "node.py"]);
        assert!(needed_by(&[], "{}/build").is_empty());
    }
}

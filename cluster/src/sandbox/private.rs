//! Private `/tmp` and `/dev/shm`: fresh in-memory file systems that hide the machine's directories.
//!
//! Each contains only the entries that the node [needs](super::needs). Directories and large files are bind-mounted from
//! the cluster's private view, so the nodes share them. Each node gets its own copy of a small file.
//!
//! All functions change the mounts of the calling thread. Callers are `namespaces`, for each node, and
//! [`crate::clock`], for the sandbox as a whole.

use super::needs::{Needs, SHARED_MEMORY, TEMPORARY, is_shared};
use super::{NONE, has_own_mounts};
use crate::threads::lock;
use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::stat::Mode;
use nix::unistd::{getegid, geteuid};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

/// Parent of the service directories, which hold sockets and lock files.
const SERVICES: &str = "/run";

const FLAGS: MsFlags = MsFlags::MS_NOSUID.union(MsFlags::MS_NODEV);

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
    mount_private_at(&temporary, &shared, needs)?;
    let aside = temporary.join(".harness-shared-memory");
    fs::create_dir(&aside)?;
    mount_private_at(&shared, &aside, needs)?;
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

/// The directories that [`mount_private`] would hide.
pub fn private_directories(needs: &Needs) -> Vec<PathBuf> {
    let temporary = [TEMPORARY, SHARED_MEMORY].into_iter().flat_map(fs::canonicalize);
    let services = if geteuid().is_root() {
        service_directories(needs)
    } else {
        Vec::new()
    };
    temporary.chain(services).collect()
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

fn mount_private_at(path: &Path, aside: &Path, needs: &Needs) -> io::Result<()> {
    mount_memory(aside, "mode=1777,size=50%")?;
    for (entry, place) in needs.entries_in(path, aside) {
        if !is_shared(entry) {
            copy_entry(entry, &place)?;
        } else if entry.is_dir() {
            fs::create_dir(&place).and_then(|()| bind(entry, &place))?;
        } else {
            File::create(&place).and_then(|_| bind(entry, &place))?;
        }
    }
    Ok(mount(Some(aside), path, NONE, MsFlags::MS_MOVE, NONE)?)
}

pub fn mount_memory(path: &Path, options: &str) -> Result<(), Errno> {
    mount(Some("tmpfs"), path, Some("tmpfs"), FLAGS, Some(options))
}

/// Gives a node its own copy of a file or a symbolic link. Sockets and pipes belong to processes outside the node.
///
/// # Errors
/// If the copy cannot be written. An entry that has disappeared, or is not readable, is left out.
pub fn copy_entry(from: &Path, to: &Path) -> io::Result<()> {
    let copied = fs::symlink_metadata(from).and_then(|found| {
        if found.is_symlink() {
            symlink(fs::read_link(from)?, to)?;
        } else if found.is_file() {
            fs::copy(from, to)?;
            // Fails for ordinary users, who own their copies already.
            let _ = chown(to, Some(found.uid()), Some(found.gid()));
        }
        Ok(())
    });
    copied.or_else(|error| match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied => Ok(()),
        _ => Err(error),
    })
}

pub fn bind(from: &Path, to: &Path) -> io::Result<()> {
    let flags = MsFlags::MS_BIND | MsFlags::MS_REC;
    Ok(mount(Some(from), to, NONE, flags, NONE)?)
}

/// The directories in `/run` that are owned by a service user. Root's directories stay shared. An
/// unprivileged user sees all other owners as the overflow uid, but cannot use those directories anyway.
fn service_directories(needs: &Needs) -> Vec<PathBuf> {
    let overflow = fs::read_to_string("/proc/sys/kernel/overflowuid").unwrap_or_default();
    let overflow_uid = overflow.trim().parse().unwrap_or(65_534);
    let is_needed = |path: &Path| needs.texts.iter().any(|text| Path::new(text).starts_with(path));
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

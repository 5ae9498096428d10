//! The root file system of a node that runs in a container image: an overlay of the node's changes on the
//! image's files.
//!
//! The image is not trusted. Its symbolic links are resolved inside the image, so that no mount or file ends
//! up outside of it.

use super::NONE;
use super::needs::SHARED_MEMORY;
use super::private::mount_memory;
use crate::kernel;
use descriptor::SharedDirectory;
use nix::errno::Errno;
use nix::fcntl::{OFlag, OpenHow, ResolveFlag, open, openat, openat2};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::stat::{Mode, mkdirat};
use nix::unistd::{UnlinkatFlags, chdir, fchdir, pivot_root, unlinkat};
use std::ffi::{CStr, CString};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

/// Pseudo-devices that every program may expect.
const DEVICES: [&str; 6] = ["null", "zero", "full", "random", "urandom", "tty"];
const LINKS: [(&str, &str); 5] = [
    ("/proc/self/fd", "fd"),
    ("/proc/self/fd/0", "stdin"),
    ("/proc/self/fd/1", "stdout"),
    ("/proc/self/fd/2", "stderr"),
    ("pts/ptmx", "ptmx"),
];

/// The root file system of a node.
#[derive(Debug, Clone)]
pub struct Root {
    /// Directory of the unpacked image.
    pub image: PathBuf,
    /// Directory for the node's changes to the image.
    pub changes: PathBuf,
    /// Directories of the machine that are mounted into the container.
    pub directories: Vec<SharedDirectory>,
    /// Additional files to write into the container.
    pub files: Vec<(PathBuf, String)>,
    /// The working directory of the node's programs.
    pub working_dir: PathBuf,
    /// The node's hostname.
    pub host_name: String,
}

impl Root {
    /// Makes this file system the root of the calling thread, and of processes that enter its mount
    /// namespace later.
    ///
    /// # Errors
    /// If a mount or another system call fails.
    pub fn enter(&self) -> io::Result<()> {
        self.mount_overlay()?;
        let root = open("root", DIRECTORY, Mode::empty())?;
        share_kernel(&root)?;
        mount_devices(&root)?;
        for shared in &self.directories {
            share(&root, shared)?;
        }
        for (path, text) in &self.files {
            write(&root, path, text)?;
        }
        // Images with a single program may lack both.
        for needed in [&self.working_dir, Path::new("/tmp")] {
            directory(&root, needed)?;
        }
        // This stacks the old root on top of the new root, from where it is then unmounted.
        fchdir(&root)?;
        pivot_root(".", ".")?;
        umount2(".", MntFlags::MNT_DETACH)?;
        Ok(chdir("/")?)
    }

    /// Clones the current mounts of the writable shared directories, each with its path in the image, to
    /// replace the node's stale mounts.
    pub fn copy_directories(&self) -> io::Result<Vec<(CString, OwnedFd)>> {
        let own = self.directories.iter().filter(|directory| !directory.read_only);
        let copies = own.map(|directory| {
            let path = |path: &Path| CString::new(path.as_os_str().as_bytes());
            Ok((
                path(&directory.image)?,
                kernel::copy_mount(&path(&directory.machine)?)?,
            ))
        });
        copies.collect()
    }

    /// Changes into the directory for changes, and mounts the overlay at `root` inside it.
    fn mount_overlay(&self) -> io::Result<()> {
        fs::create_dir_all(&self.changes)?;
        chdir(&self.changes)?;
        let on_disk = self.mount_overlay_here();
        let Err(Errno::EINVAL | Errno::EOPNOTSUPP) = on_disk else {
            return Ok(on_disk?);
        };
        // Some file systems, such as overlayfs itself, cannot be the upper layer. Fall back to tmpfs.
        mount_memory(Path::new("."), "mode=700")?;
        chdir(&self.changes)?;
        Ok(self.mount_overlay_here()?)
    }

    fn mount_overlay_here(&self) -> nix::Result<()> {
        let mode = Mode::from_bits_truncate(0o755);
        for name in ["image", "changed", "work", "root"] {
            match nix::unistd::mkdir(name, mode) {
                Err(Errno::EEXIST) => {}
                created => created?,
            }
        }
        // Bind-mount the image first, because its path may contain a comma, which would end the mount option.
        mount(Some(&self.image), "image", NONE, MsFlags::MS_BIND, NONE)?;
        let options = "lowerdir=image,upperdir=changed,workdir=work,userxattr";
        mount(
            Some("overlay"),
            "root",
            Some("overlay"),
            MsFlags::empty(),
            Some(options),
        )
    }
}

/// Resolves a path inside an unpacked image to a path on the machine. Symbolic links cannot leave the image.
/// `None` if the file does not exist.
pub fn path_in_image(image: &Path, file: &Path) -> Option<PathBuf> {
    let root = open(image, DIRECTORY, Mode::empty()).ok()?;
    let found = open_inside(&root, file, OFlag::O_PATH).ok()?;
    fs::read_link(format!("/proc/self/fd/{}", found.as_raw_fd())).ok()
}

/// Mounts fresh shared memory for the calling thread, which is in a [`Root`]. Returns its directory.
pub fn mount_shared_memory() -> io::Result<OwnedFd> {
    mount_memory(Path::new(SHARED_MEMORY), "mode=1777,size=50%")?;
    Ok(open(SHARED_MEMORY, DIRECTORY, Mode::empty())?)
}

/// Replaces a mounted directory of the calling thread's node; see [`Root::copy_directories`].
pub fn replace_directory(path: &CStr, copy: &OwnedFd) -> io::Result<()> {
    umount2(path, MntFlags::MNT_DETACH)?;
    Ok(kernel::attach_mount(copy, path)?)
}

/// Unmounts the file system from [`mount_shared_memory`], discarding its contents.
pub fn unmount_shared_memory() -> io::Result<()> {
    Ok(umount2(SHARED_MEMORY, MntFlags::MNT_DETACH)?)
}

const DIRECTORY: OFlag = OFlag::O_PATH.union(OFlag::O_DIRECTORY).union(OFlag::O_CLOEXEC);

/// Opens a file below a root. Absolute links and `..` stay inside.
fn open_inside(root: &OwnedFd, path: &Path, flags: OFlag) -> nix::Result<OwnedFd> {
    let inside = OpenHow::new()
        .flags(flags | OFlag::O_CLOEXEC)
        .resolve(ResolveFlag::RESOLVE_IN_ROOT);
    loop {
        match openat2(root, path, inside) {
            // A concurrent rename, anywhere on the system, raced with the resolution of `..`. Retry.
            Err(Errno::EAGAIN | Errno::EINTR) => {}
            opened => return opened,
        }
    }
}

/// Opens a directory below a root, creating it and its parents if necessary.
fn directory(root: &OwnedFd, path: &Path) -> io::Result<OwnedFd> {
    let mut opened = open_inside(root, Path::new("."), DIRECTORY)?;
    let mut so_far = PathBuf::from("/");
    for part in path.components().skip_while(|part| part.as_os_str() == "/") {
        so_far.push(part);
        match open_inside(root, &so_far, DIRECTORY) {
            Err(Errno::ENOENT) => {
                let mode = Mode::from_bits_truncate(0o755);
                if let Err(Errno::EEXIST) = mkdirat(&opened, part.as_os_str(), mode) {
                    // A dangling symbolic link.
                    unlinkat(&opened, part.as_os_str(), UnlinkatFlags::NoRemoveDir)?;
                    mkdirat(&opened, part.as_os_str(), mode)?;
                }
                opened = open_inside(root, &so_far, DIRECTORY)?;
            }
            found => opened = found?,
        }
    }
    Ok(opened)
}

fn mount_devices(root: &OwnedFd) -> io::Result<()> {
    let devices = Path::new("/dev");
    fchdir(directory(root, devices)?)?;
    mount_memory(Path::new("."), "mode=755")?;
    // A mount on the working directory becomes visible only after changing into it again.
    fchdir(directory(root, devices)?)?;
    for name in DEVICES {
        let device = format!("/dev/{name}");
        if Path::new(&device).exists() {
            File::create(name)?;
            mount(Some(device.as_str()), name, NONE, MsFlags::MS_BIND, NONE)?;
        }
    }
    for (target, name) in LINKS {
        symlink(target, name)?;
    }
    fs::create_dir("shm")?;
    fs::create_dir("pts")?;
    let terminals = mount(
        Some("devpts"),
        "pts",
        Some("devpts"),
        MsFlags::MS_NOSUID | MsFlags::MS_NOEXEC,
        Some("newinstance,ptmxmode=0666,mode=0620"),
    );
    // Databases need no terminals.
    terminals.unwrap_or_else(|error| tracing::debug!("no terminals in the image: {error}"));
    Ok(())
}

fn share(root: &OwnedFd, shared: &SharedDirectory) -> io::Result<()> {
    fchdir(directory(root, &shared.image)?)?;
    let bind = MsFlags::MS_BIND | MsFlags::MS_REC;
    mount(Some(&shared.machine), ".", NONE, bind, NONE)?;
    if shared.read_only {
        fchdir(directory(root, &shared.image)?)?;
        kernel::make_read_only(c".")?;
    }
    Ok(())
}

/// Mounts `/proc` and `/sys`. The sandbox's root may be the machine's root, so the parts that could change
/// the machine are read-only.
fn share_kernel(root: &OwnedFd) -> io::Result<()> {
    let bind = MsFlags::MS_BIND | MsFlags::MS_REC;
    fchdir(directory(root, Path::new("/proc"))?)?;
    mount(Some("/proc"), ".", NONE, bind, NONE)?;
    for part in ["/proc/sys", "/proc/irq", "/proc/bus", "/proc/fs"] {
        if Path::new(part).is_dir() {
            share(root, &SharedDirectory::read_only(part, part))?;
        }
    }
    fchdir(directory(root, Path::new("/proc"))?)?;
    if Path::new("sysrq-trigger").exists() {
        mount(Some("/dev/null"), "sysrq-trigger", NONE, MsFlags::MS_BIND, NONE)?;
    }
    share(root, &SharedDirectory::read_only("/sys", "/sys"))
}

/// Writes and syncs a file in a directory with untrusted content. `path` begins with a slash.
pub fn write_in(directory: &Path, path: &Path, text: &str) -> io::Result<()> {
    write(&open(directory, DIRECTORY, Mode::empty())?, path, text)
}

/// Writes a file below a root, replacing any existing file or symbolic link. Scripts are made executable.
fn write(root: &OwnedFd, path: &Path, text: &str) -> io::Result<()> {
    let parent = directory(root, path.parent().unwrap_or(Path::new("/")))?;
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
    match unlinkat(&parent, name, UnlinkatFlags::NoRemoveDir) {
        Err(Errno::ENOENT) => {}
        removed => removed?,
    }
    let flags = OFlag::O_WRONLY | OFlag::O_CREAT | OFlag::O_EXCL | OFlag::O_CLOEXEC;
    let mode = if text.starts_with("#!") { 0o755 } else { 0o644 };
    let mut file = File::from(openat(
        parent.as_fd(),
        name,
        flags,
        Mode::from_bits_truncate(mode),
    )?);
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

//! The root file system of a node that runs in a container image: an overlay, in which the changes of the
//! node lie above the files of the image.
//!
//! The image is not trusted. Its symbolic links are resolved inside of it, so no mount and no file ends up
//! elsewhere.

use super::NONE;
use super::private::{SHARED_MEMORY, mount_memory};
use crate::kernel;
use descriptor::SharedFolder;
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

/// Devices without hardware, which every program may expect.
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
    /// Folder with the unpacked image.
    pub image: PathBuf,
    /// Folder for what the node changes.
    pub changes: PathBuf,
    /// Folders of the machine that the node sees.
    pub folders: Vec<SharedFolder>,
    /// Files that the node has in addition to those of the image.
    pub files: Vec<(PathBuf, String)>,
    /// Where its programs start.
    pub working_dir: PathBuf,
    /// The name that the node has for itself.
    pub host_name: String,
}

impl Root {
    /// Makes this the root of the calling thread, and of whatever enters its mount namespace later.
    ///
    /// # Errors
    /// Those of the kernel.
    pub fn enter(&self) -> io::Result<()> {
        self.mount_overlay()?;
        let root = open("root", FOLDER, Mode::empty())?;
        share_kernel(&root)?;
        mount_devices(&root)?;
        for shared in &self.folders {
            share(&root, shared)?;
        }
        for (path, text) in &self.files {
            write(&root, path, text)?;
        }
        // Images with a single program may lack both.
        for needed in [&self.working_dir, Path::new("/tmp")] {
            folder(&root, needed)?;
        }
        // The old root ends up above the new one, from where it is removed.
        fchdir(&root)?;
        pivot_root(".", ".")?;
        umount2(".", MntFlags::MNT_DETACH)?;
        Ok(chdir("/")?)
    }

    /// Copies the mounts of the node's own folders, with their paths in the image, to replace those that the
    /// node has.
    pub fn copy_folders(&self) -> io::Result<Vec<(CString, OwnedFd)>> {
        let own = self.folders.iter().filter(|folder| !folder.read_only);
        let copies = own.map(|folder| {
            let path = |path: &Path| CString::new(path.as_os_str().as_bytes());
            Ok((path(&folder.image)?, kernel::copy_mount(&path(&folder.machine)?)?))
        });
        copies.collect()
    }

    /// Mounts the overlay at `root` below the working directory, which becomes the folder for changes.
    fn mount_overlay(&self) -> io::Result<()> {
        fs::create_dir_all(&self.changes)?;
        chdir(&self.changes)?;
        let on_disk = self.mount_overlay_here();
        let Err(Errno::EINVAL | Errno::EOPNOTSUPP) = on_disk else {
            return Ok(on_disk?);
        };
        // Some file systems cannot hold the changes, such as an overlay itself.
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
        // Options end at a comma, which the path of the image may contain.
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

/// The path on the machine of a file in an unpacked image. Links lead nowhere else. `None` if there is none.
pub fn path_in_image(image: &Path, file: &Path) -> Option<PathBuf> {
    let root = open(image, FOLDER, Mode::empty()).ok()?;
    let found = open_inside(&root, file, OFlag::O_PATH).ok()?;
    fs::read_link(format!("/proc/self/fd/{}", found.as_raw_fd())).ok()
}

/// Mounts fresh shared memory for the calling thread, which is in a [`Root`]. Returns its directory.
pub fn mount_shared_memory() -> io::Result<OwnedFd> {
    mount_memory(Path::new(SHARED_MEMORY), "mode=1777,size=50%")?;
    Ok(open(SHARED_MEMORY, FOLDER, Mode::empty())?)
}

/// Replaces a folder that the calling thread's node has; see [`Root::copy_folders`].
pub fn replace_folder(path: &CStr, copy: &OwnedFd) -> io::Result<()> {
    umount2(path, MntFlags::MNT_DETACH)?;
    Ok(kernel::attach_mount(copy, path)?)
}

/// Unmounts what [`mount_shared_memory`] has mounted, with its contents.
pub fn unmount_shared_memory() -> io::Result<()> {
    Ok(umount2(SHARED_MEMORY, MntFlags::MNT_DETACH)?)
}

const FOLDER: OFlag = OFlag::O_PATH.union(OFlag::O_DIRECTORY).union(OFlag::O_CLOEXEC);

/// Opens a file below a root. Absolute links and `..` stay inside.
fn open_inside(root: &OwnedFd, path: &Path, flags: OFlag) -> nix::Result<OwnedFd> {
    let inside = OpenHow::new()
        .flags(flags | OFlag::O_CLOEXEC)
        .resolve(ResolveFlag::RESOLVE_IN_ROOT);
    loop {
        match openat2(root, path, inside) {
            // Somebody renamed a file, anywhere, while the kernel resolved `..`.
            Err(Errno::EAGAIN | Errno::EINTR) => {}
            opened => return opened,
        }
    }
}

/// Opens a folder below a root, and creates those that are missing on the way.
fn folder(root: &OwnedFd, path: &Path) -> io::Result<OwnedFd> {
    let mut opened = open_inside(root, Path::new("."), FOLDER)?;
    let mut so_far = PathBuf::from("/");
    for part in path.components().skip_while(|part| part.as_os_str() == "/") {
        so_far.push(part);
        match open_inside(root, &so_far, FOLDER) {
            Err(Errno::ENOENT) => {
                let mode = Mode::from_bits_truncate(0o755);
                if let Err(Errno::EEXIST) = mkdirat(&opened, part.as_os_str(), mode) {
                    // A symbolic link that leads nowhere.
                    unlinkat(&opened, part.as_os_str(), UnlinkatFlags::NoRemoveDir)?;
                    mkdirat(&opened, part.as_os_str(), mode)?;
                }
                opened = open_inside(root, &so_far, FOLDER)?;
            }
            found => opened = found?,
        }
    }
    Ok(opened)
}

fn mount_devices(root: &OwnedFd) -> io::Result<()> {
    let devices = Path::new("/dev");
    fchdir(folder(root, devices)?)?;
    mount_memory(Path::new("."), "mode=755")?;
    // What is mounted at the working directory is only seen by entering it anew.
    fchdir(folder(root, devices)?)?;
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

fn share(root: &OwnedFd, shared: &SharedFolder) -> io::Result<()> {
    fchdir(folder(root, &shared.image)?)?;
    let bind = MsFlags::MS_BIND | MsFlags::MS_REC;
    mount(Some(&shared.machine), ".", NONE, bind, NONE)?;
    if shared.read_only {
        fchdir(folder(root, &shared.image)?)?;
        kernel::make_read_only()?;
    }
    Ok(())
}

/// Shows the kernel's file systems. Root of the sandbox may be that of the machine, so what changes the machine
/// is read-only.
fn share_kernel(root: &OwnedFd) -> io::Result<()> {
    let bind = MsFlags::MS_BIND | MsFlags::MS_REC;
    fchdir(folder(root, Path::new("/proc"))?)?;
    mount(Some("/proc"), ".", NONE, bind, NONE)?;
    for part in ["/proc/sys", "/proc/irq", "/proc/bus", "/proc/fs"] {
        if Path::new(part).is_dir() {
            share(root, &SharedFolder::read_only(part, part))?;
        }
    }
    fchdir(folder(root, Path::new("/proc"))?)?;
    if Path::new("sysrq-trigger").exists() {
        mount(Some("/dev/null"), "sysrq-trigger", NONE, MsFlags::MS_BIND, NONE)?;
    }
    share(root, &SharedFolder::read_only("/sys", "/sys"))
}

/// Writes a file into a folder whose content is not trusted, and syncs it. `path` begins with a slash.
pub fn write_in(folder: &Path, path: &Path, text: &str) -> io::Result<()> {
    write(&open(folder, FOLDER, Mode::empty())?, path, text)
}

/// Writes a file below a root. One that exists is replaced, also if it is a symbolic link. A script becomes
/// executable.
fn write(root: &OwnedFd, path: &Path, text: &str) -> io::Result<()> {
    let parent = folder(root, path.parent().unwrap_or(Path::new("/")))?;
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

//! Mounts and unmounts FUSE file systems from inside the sandbox, with /dev/fuse and mount(2) and
//! without a setuid helper.

use crate::Unsupported;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::unistd::{getegid, geteuid};
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::Path;

const FUSE_DEVICE: &str = "/dev/fuse";

/// Opens the FUSE connection for a file system that is not mounted yet. The descriptor is close-on-exec, so
/// no node inherits it. If the harness dies, the connection closes and all requests fail immediately.
pub fn open_device() -> Result<OwnedFd, Unsupported> {
    let device = File::options().read(true).write(true).open(FUSE_DEVICE);
    device.map(OwnedFd::from).map_err(|error| diagnose_device(&error))
}

/// Mounts the file system over a directory. The kernel checks permissions according to `stat`;
/// setuid programs and devices have no effect.
pub fn mount_over(device: &OwnedFd, dir: &Path) -> Result<(), Unsupported> {
    let options = format!(
        "fd={},rootmode=40000,user_id={},group_id={},default_permissions,allow_other",
        device.as_raw_fd(),
        geteuid(),
        getegid()
    );
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(
        Some("disk"),
        dir,
        Some("fuse.disk"),
        flags,
        Some(options.as_str()),
    )
    .map_err(|error| diagnose_mount(error.into()))
}

/// Detaches the mount and aborts the file system. The mount becomes unreachable, pending requests and open
/// files fail, and the server threads exit.
pub fn unmount(dir: &Path) -> io::Result<()> {
    let flags = MntFlags::MNT_FORCE | MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW;
    Ok(umount2(dir, flags)?)
}

fn diagnose_device(error: &io::Error) -> Unsupported {
    let (reason, fix) = match error.kind() {
        io::ErrorKind::NotFound => (
            "/dev/fuse is missing",
            "`sudo modprobe fuse`; in a container, start it with `--device /dev/fuse`",
        ),
        // 0666 is udev's default mode for the device. Mounting also requires a private namespace.
        io::ErrorKind::PermissionDenied => (
            "this user may not open /dev/fuse",
            "`sudo chmod 0666 /dev/fuse` (the mode that udev gives it), or run as root; \
             in a container, start it with `--device /dev/fuse`",
        ),
        _ => (
            "cannot open /dev/fuse",
            "`sudo modprobe fuse`, or use a kernel built with CONFIG_FUSE_FS",
        ),
    };
    Unsupported {
        reason: format!("{reason} ({error})"),
        fix,
    }
}

fn diagnose_mount(error: io::Error) -> Unsupported {
    let (reason, fix) = match error.raw_os_error() {
        Some(nix::libc::EPERM | nix::libc::EACCES) => (
            "this machine forbids FUSE mounts in user namespaces",
            "use Linux 4.18 or later, or run outside the container that forbids it",
        ),
        Some(nix::libc::ENODEV) => (
            "this kernel has no FUSE",
            "`sudo modprobe fuse`, or use a kernel built with CONFIG_FUSE_FS",
        ),
        _ => ("cannot mount FUSE", "check the kernel log"),
    };
    Unsupported {
        reason: format!("{reason} ({error})"),
        fix,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_or_inaccessible_device_is_reported_with_a_fix() {
        let missing = diagnose_device(&io::Error::from(io::ErrorKind::NotFound));
        assert!(missing.fix.contains("--device /dev/fuse"), "{missing}");
        let missing = diagnose_device(&io::Error::from(io::ErrorKind::PermissionDenied));
        assert!(missing.fix.contains("sudo chmod 0666 /dev/fuse"), "{missing}");
    }

    #[test]
    fn an_old_kernel_and_one_without_fuse_are_distinguished() {
        let missing = diagnose_mount(io::Error::from_raw_os_error(nix::libc::EPERM));
        assert!(missing.fix.contains("4.18"), "{missing}");
        let missing = diagnose_mount(io::Error::from_raw_os_error(nix::libc::ENODEV));
        assert!(missing.reason.contains("no FUSE"), "{missing}");
    }
}

//! Explains why a machine refuses the sandbox, and how to fix it.
//!
//! The kernel uses few error codes for many causes. This module reads the settings that may be responsible,
//! and names the first setting that explains the error.

use crate::error::Missing;
use crate::pod::privileged_fix_or;
use nix::errno::Errno;
use std::io;
use std::sync::OnceLock;

/// Why the sandbox could not be entered, or the reaper could not be started.
#[derive(Debug, thiserror::Error)]
pub enum SandboxError {
    /// The process has more than its main thread.
    #[error("cannot enter the sandbox with {threads} threads running; enter it first thing in main")]
    Threads {
        /// Number of threads.
        threads: usize,
    },
    /// The machine refuses namespaces or virtual network interfaces.
    #[error("cannot enter the sandbox: {0}")]
    Refused(#[source] Missing),
    /// A step failed that works on every supported machine.
    #[error("cannot {what}: {source}")]
    Io {
        /// The failed step.
        what: &'static str,
        /// The kernel's error.
        source: io::Error,
    },
}

impl SandboxError {
    pub(crate) fn io<E: Into<io::Error>>(what: &'static str) -> impl Fn(E) -> SandboxError {
        move |error| SandboxError::Io {
            what,
            source: error.into(),
        }
    }
}

/// The privilege level of the user who runs the harness.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Privilege {
    /// An ordinary user.
    User,
    /// Root in a container, without CAP_SYS_ADMIN on the machine.
    ContainerRoot,
    /// Root with CAP_SYS_ADMIN, which is exempt from the `kernel.` settings.
    Root,
}

static PRIVILEGE: OnceLock<Privilege> = OnceLock::new();

/// Reads the privilege of this process. Call it before entering a user namespace, where every process
/// seems to be root.
pub(crate) fn remember_privilege() {
    PRIVILEGE.get_or_init(|| {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let namespace = std::fs::read_link("/proc/self/ns/user").unwrap_or_default();
        let is_first = namespace.as_os_str() == FIRST_USER_NAMESPACE;
        privilege(nix::unistd::geteuid().is_root(), is_first, &status)
    });
}

/// The initial user namespace. Its inode number is fixed in the kernel (`PROC_USER_INIT_INO`).
const FIRST_USER_NAMESPACE: &str = "user:[4026531837]";
/// Number of the capability in the kernel's sets.
const CAP_SYS_ADMIN: u32 = 21;

/// `status` is the text of `/proc/self/status`.
fn privilege(is_root: bool, is_in_first_namespace: bool, status: &str) -> Privilege {
    let effective = status.lines().find_map(|line| line.strip_prefix("CapEff:"));
    let effective = effective.and_then(|set| u64::from_str_radix(set.trim(), 16).ok());
    let is_admin = effective.is_some_and(|set| set & (1 << CAP_SYS_ADMIN) != 0);
    match (is_admin && is_in_first_namespace, is_root) {
        (true, _) => Privilege::Root,
        (false, true) => Privilege::ContainerRoot,
        (false, false) => Privilege::User,
    }
}

/// Explains an error from creating namespaces, or from the first steps in them, with the settings of
/// this machine.
pub(crate) fn diagnose_namespaces(error: Errno) -> Missing {
    let missing = disabled_by_setting().unwrap_or_else(|| explain(error));
    adapted_to_pod(missing, USER_NAMESPACES)
}

/// The requirement on the machine of a pod that creates namespaces.
const USER_NAMESPACES: &str = "to allow user namespaces";

fn adapted_to_pod(missing: Missing, on_node: &str) -> Missing {
    Missing::new(missing.reason, privileged_fix_or(&missing.fix, on_node))
}

/// Explains why the ids of the user could not be mapped into a user namespace.
pub(crate) fn diagnose_mapping(error: &io::Error) -> Missing {
    let missing = disabled_by_setting().unwrap_or_else(|| Missing {
        reason: format!("cannot map the user's id into a namespace ({error})"),
        fix: "run as another user, or outside the container".to_owned(),
    });
    adapted_to_pod(missing, USER_NAMESPACES)
}

/// Sysctls that can disable namespaces: name, disabling value, recommended value. The `kernel.` settings do
/// not apply to [`Privilege::Root`].
const DISABLING_SYSCTLS: [(&str, i64, i64); 7] = [
    ("kernel.unprivileged_userns_clone", 0, 1),
    ("kernel.apparmor_restrict_unprivileged_userns", 1, 0),
    ("user.max_user_namespaces", 0, 15_000),
    ("user.max_pid_namespaces", 0, 15_000),
    ("user.max_mnt_namespaces", 0, 15_000),
    ("user.max_net_namespaces", 0, 15_000),
    ("user.max_ipc_namespaces", 0, 15_000),
];

fn disabled_by_setting() -> Option<Missing> {
    remember_privilege();
    find_disabling_sysctl(*PRIVILEGE.get()?, |setting| {
        let text = std::fs::read_to_string(format!("/proc/sys/{}", setting.replace('.', "/"))).ok()?;
        text.trim().parse().ok()
    })
}

/// Finds the first setting that disables namespaces for this user.
fn find_disabling_sysctl(privilege: Privilege, setting: impl Fn(&str) -> Option<i64>) -> Option<Missing> {
    let applies = |name: &str| privilege != Privilege::Root || !name.starts_with("kernel.");
    let mut sysctls = DISABLING_SYSCTLS.iter();
    let (name, off, on) = sysctls.find(|(name, off, _)| applies(name) && setting(name) == Some(*off))?;
    let place = match privilege {
        Privilege::User if name.starts_with("kernel.") => ", or run as root",
        Privilege::ContainerRoot => " on the host of this container",
        Privilege::User | Privilege::Root => "",
    };
    Some(Missing {
        reason: format!("namespaces are disabled on this machine ({name} = {off})"),
        fix: format!("`sudo sysctl -w {name}={on}`{place}"),
    })
}

fn explain(error: Errno) -> Missing {
    let (reason, fix) = match error {
        Errno::ENOSPC | Errno::EUSERS => (
            "the limit on namespaces is reached, or they are nested too deeply",
            "raise user.max_{user,pid,mnt,net,ipc}_namespaces with sysctl, or end the processes that hold them (see lsns)",
        ),
        Errno::EPERM | Errno::EACCES => (
            "user namespaces are forbidden here, as in a locked-down container (seccomp, or no new namespaces)",
            "run outside the container, or start it with `--security-opt seccomp=unconfined --security-opt \
             apparmor=unconfined --device /dev/net/tun`",
        ),
        Errno::EINVAL | Errno::ENOSYS => (
            "this kernel has no user namespaces",
            "use a kernel built with CONFIG_USER_NS, CONFIG_PID_NS and CONFIG_NET_NS",
        ),
        _ => ("cannot create namespaces", "see namespaces(7)"),
    };
    Missing::new(format!("{reason} ({error})"), fix)
}

/// Explains an error from opening `/dev/net/tun`.
pub(crate) fn diagnose_tun(error: &io::Error) -> Missing {
    let (reason, fix) = match error.kind() {
        io::ErrorKind::NotFound => (
            "/dev/net/tun is missing",
            "`sudo modprobe tun`; in a container, start it with `--device /dev/net/tun`",
        ),
        // 0666 is Debian's default mode for the device. It is harmless, because creating an interface also
        // requires privileges in the network namespace.
        io::ErrorKind::PermissionDenied => (
            "this user may not open /dev/net/tun",
            "`sudo chmod 0666 /dev/net/tun` (the mode that udev gives it), or run as root; \
             in a container, start it with `--device /dev/net/tun`",
        ),
        _ => (
            "cannot open /dev/net/tun",
            "`sudo modprobe tun`, or use a kernel built with CONFIG_TUN",
        ),
    };
    adapted_to_pod(
        Missing::new(format!("{reason} ({error})"), fix),
        "/dev/net/tun with mode 0666",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(name: &'static str, value: i64) -> impl Fn(&str) -> Option<i64> {
        move |setting| (setting == name).then_some(value)
    }

    #[test]
    fn a_disabling_setting_is_named_with_the_command_that_changes_it() {
        for (name, off, on) in DISABLING_SYSCTLS {
            for user in [Privilege::User, Privilege::ContainerRoot] {
                let missing = find_disabling_sysctl(user, with(name, off)).unwrap();
                assert!(missing.reason.contains(&format!("{name} = {off}")), "{missing}");
                let command = format!("sudo sysctl -w {name}={on}");
                assert!(missing.fix.contains(&command), "{missing}");
                assert_eq!(find_disabling_sysctl(user, with(name, on)), None);
            }
            let of_root = find_disabling_sysctl(Privilege::Root, with(name, off));
            assert_eq!(of_root.is_some(), name.starts_with("user."), "{name}");
        }
    }

    #[test]
    fn root_is_exempt_only_with_the_capability_on_the_machine() {
        let all = "Uid:\t0\t0\t0\t0\nCapEff:\t000001ffffffffff\n";
        let docker = "CapEff:\t00000000a80425fb\n";
        assert_eq!(privilege(true, true, all), Privilege::Root);
        assert_eq!(privilege(true, true, docker), Privilege::ContainerRoot);
        assert_eq!(privilege(true, false, all), Privilege::ContainerRoot, "rootless");
        assert_eq!(
            privilege(false, true, "CapEff:\t0000000000000000\n"),
            Privilege::User
        );
    }

    #[test]
    fn a_locked_down_container_and_an_exhausted_limit_are_distinguished() {
        assert!(explain(Errno::EPERM).reason.contains("container"));
        assert!(explain(Errno::ENOSPC).reason.contains("limit"));
        assert!(explain(Errno::EINVAL).reason.contains("kernel"));
    }

    #[test]
    fn an_inaccessible_tun_device_is_reported_with_the_mode_it_needs() {
        let missing = diagnose_tun(&io::Error::from(io::ErrorKind::PermissionDenied));
        assert!(missing.fix.contains("sudo chmod 0666 /dev/net/tun"), "{missing}");
        let missing = diagnose_tun(&io::Error::from(io::ErrorKind::NotFound));
        assert!(missing.reason.contains("is missing"), "{missing}");
    }
}

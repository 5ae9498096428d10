//! Detects what this machine supports by trying each capability in a child process. Everything that the child
//! creates disappears with its namespaces.
//!
//! `harness doctor` reports the results. A test run probes in advance only the capabilities that certain
//! faults need; other missing capabilities fail on first use, with the same reasons and remedies.

use crate::error::{Error, Missing};
use crate::kernel;
use crate::network::{Addressing, Network};
use crate::sandbox::{
    Files, HostName, Identity, Ids, NAMESPACES, Namespaces, Needs, SandboxError, bring_up_loopback,
    diagnose_mapping, diagnose_namespaces, mark_inside, refuse_threads, remember_privilege, set_up_mounts,
};
use disk::{Disk, DiskSpec};
use history::fault::DirectorySync;
use nix::sys::signal::Signal;
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, geteuid};
use std::fs::File;
use std::io::{PipeReader, PipeWriter, Read, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::sync::{Arc, LazyLock};

/// The nodes of the trial network.
const NODES: [&str; 2] = ["n1", "n2"];

/// A capability that runs need, and whether this machine has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Capability {
    /// Display name.
    pub name: &'static str,
    /// Whether every run in the sandbox needs it.
    pub required: bool,
    /// Details if the capability is available, or else the missing prerequisite and its fix.
    pub ok: Result<String, Missing>,
}

/// One check to run inside the namespaces.
#[derive(Clone, Copy)]
struct ProbeStep<'a> {
    name: &'static str,
    required: bool,
    /// Returns a detail about the capability.
    run: &'a dyn Fn() -> Result<String, Missing>,
}

impl ProbeStep<'_> {
    fn capability(&self, ok: Result<String, Missing>) -> Capability {
        Capability {
            name: self.name,
            required: self.required,
            ok,
        }
    }
}

/// All checks to run inside the namespaces. Each step depends on the previous steps.
const STEPS: [ProbeStep; 5] = [
    ProbeStep {
        name: "private mounts",
        required: true,
        run: &|| {
            set_up_mounts().map_err(diagnose_namespaces)?;
            Ok("detached from the machine's".to_owned())
        },
    },
    ProbeStep {
        name: "private network",
        required: true,
        run: &|| {
            bring_up_loopback().map_err(diagnose_namespaces)?;
            Ok("empty, with loopback enabled".to_owned())
        },
    },
    ProbeStep {
        name: "virtual network",
        required: true,
        run: &|| {
            let network = Network::start(&NODES.map(str::to_owned), 0).map_err(diagnose)?;
            Ok(format!("{}, through /dev/net/tun", describe_nodes(&network)))
        },
    },
    ProbeStep {
        name: "isolated nodes",
        required: true,
        run: &|| {
            let network = File::open("/proc/thread-self/ns/net").map_err(no_namespaces)?;
            let host_name = Some(HostName {
                name: NODES[0].to_owned(),
                files: vec![("/etc/hosts".into(), String::new())],
            });
            let files = Files::Machine(Needs {
                host_name,
                ..Needs::default()
            });
            Namespaces::new(1, 1, Arc::new(network.into()), &files, None)?;
            Ok("each with its own processes, shared memory and /tmp".to_owned())
        },
    },
    ProbeStep {
        name: "private disks",
        required: false,
        run: &try_disk,
    },
];

/// Steps for disk faults only.
const DISK_STEPS: [ProbeStep; 2] = [STEPS[0], STEPS[4]];

/// Probes the prerequisites of clock faults. Like [`capabilities`], this must be called before any other
/// thread exists. If namespaces are unavailable, that is reported as the missing prerequisite.
///
/// # Errors
/// When the probe itself cannot run.
pub fn clocks() -> Result<Capability, SandboxError> {
    let step = ProbeStep {
        name: "clock faults",
        required: false,
        run: &|| crate::clock::prepare().map(|_| "through the vDSO, for every program".to_owned()),
    };
    last_of(&[STEPS[0], step])
}

/// Probes the prerequisites of disk faults. Like [`capabilities`], this must be called before any other
/// thread exists.
///
/// # Errors
/// When the probe itself cannot run.
pub fn disks() -> Result<Capability, SandboxError> {
    last_of(&DISK_STEPS)
}

/// Probes whether the switch can serve `localhost = true`. Like [`capabilities`], this must be called before any other
/// thread exists.
///
/// # Errors
/// When the probe itself cannot run.
pub fn localhost() -> Result<Capability, SandboxError> {
    let step = ProbeStep {
        name: "fixed ports on the switch",
        required: false,
        run: &|| {
            let started =
                Network::start_on_localhost(&NODES.map(str::to_owned), &[vec![5001], vec![5002]], 0);
            started
                .map(|_| "for `localhost = true`".to_owned())
                .map_err(diagnose)
        },
    };
    last_of(&[STEPS[1], step])
}

/// Probes the tracer, which stepped rounds and translated addresses need. A process does that only once.
pub fn tracer() -> Capability {
    static TRACER: LazyLock<Capability> = LazyLock::new(|| Capability {
        name: "stepped rounds",
        required: false,
        ok: crate::clock::virtual_time::prepare().map(|_| {
            let limit = if crate::tracer::can_copy_descriptors() {
                ""
            } else {
                ", except for programs with a timerfd"
            };
            format!("through ptrace and seccomp{limit}")
        }),
    });
    TRACER.clone()
}

/// Whether the files in `/tmp` can be protected from nodes that have neither namespaces nor a tracer.
pub fn has_guard() -> bool {
    kernel::notification::is_available()
}

/// Runs two steps and reports the last result under the name of the second step.
fn last_of(steps: &[ProbeStep; 2]) -> Result<Capability, SandboxError> {
    let last = try_all(steps)?
        .pop()
        .expect("the namespaces are always in the list");
    Ok(steps[1].capability(last.ok))
}

/// Probes the network backend that works without namespaces: proxies on loopback addresses. The proxies
/// are stopped before this returns.
pub fn proxies() -> Capability {
    let start = || -> Result<Network, Box<dyn std::error::Error>> {
        let free_port = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?.port();
        Ok(Network::start_proxies(
            &NODES.map(str::to_owned),
            &[vec![free_port], vec![free_port]],
            Addressing::Real,
            0,
        )?)
    };
    let fix = "enable the loopback interface: `sudo ip link set lo up`";
    let ok = match start() {
        Ok(network) => Ok(describe_nodes(&network)),
        Err(error) => Err(Missing::new(error.to_string(), fix)),
    };
    Capability {
        name: "proxy network",
        required: false,
        ok,
    }
}

/// Mounts a disk in a directory that only this process sees.
fn try_disk() -> Result<String, Missing> {
    let failed = |error: std::io::Error| Missing {
        reason: format!("cannot mount a temporary file system for the disk probe ({error})"),
        fix: "set TMPDIR to an existing directory".to_owned(),
    };
    // Any existing directory will do, because a run keeps its disks in the run directory, not in TMPDIR.
    let candidates = [std::env::temp_dir(), "/tmp".into(), "/mnt".into()];
    let dir = candidates
        .iter()
        .find(|dir| dir.is_dir())
        .unwrap_or(&candidates[0]);
    let none: Option<&str> = None;
    nix::mount::mount(
        Some("none"),
        dir,
        Some("tmpfs"),
        nix::mount::MsFlags::empty(),
        none,
    )
    .map_err(|error| failed(error.into()))?;
    let data = dir.join("data");
    std::fs::create_dir(&data).map_err(failed)?;
    let spec = DiskSpec {
        seed: 0,
        sync_backing: false,
        directories: DirectorySync::Posix,
    };
    match Disk::mount(&data, &dir.join("removed"), spec) {
        Ok(_) => Ok("can lose power and fail, through /dev/fuse".to_owned()),
        Err(error) => Err(diagnose(error.into())),
    }
}

/// Probes only the capabilities that every run in the sandbox needs. Like [`capabilities`], this must be
/// called before any other thread exists.
///
/// # Errors
/// When the probe itself cannot run.
pub fn required() -> Result<Vec<Capability>, SandboxError> {
    let steps: Vec<ProbeStep> = STEPS.into_iter().filter(|step| step.required).collect();
    try_all(&steps)
}

/// Probes all capabilities that runs in the sandbox need, and disk faults. Like
/// [`crate::sandbox::enter`], this must be called before any other thread exists.
///
/// # Errors
/// When the probe itself cannot run. A missing capability is part of the result, not an error.
pub fn capabilities() -> Result<Vec<Capability>, SandboxError> {
    try_all(&STEPS)
}

fn try_all(steps: &[ProbeStep]) -> Result<Vec<Capability>, SandboxError> {
    refuse_threads()?;
    let identity = Identity::current().map_err(SandboxError::io("read /proc/self/uid_map"))?;
    let (may_proceed, proceed) = std::io::pipe().map_err(SandboxError::io("create a pipe"))?;
    let (results, results_writer) = std::io::pipe().map_err(SandboxError::io("create a pipe"))?;
    remember_privilege();
    let name = "user, PID, mount and network namespaces";
    match kernel::clone_process(NAMESPACES) {
        Err(error) => Ok(vec![Capability {
            name,
            required: true,
            ok: Err(diagnose_namespaces(error)),
        }]),
        Ok(None) => {
            drop((proceed, results));
            try_steps(steps, may_proceed, results_writer);
            kernel::exit_now(0)
        }
        Ok(Some(child)) => {
            drop((may_proceed, results_writer));
            collect(name, steps, child, &identity, proceed, results)
        }
    }
}

/// In the child: runs the steps until one fails, and writes each result as a line of JSON.
fn try_steps(steps: &[ProbeStep], mut may_proceed: PipeReader, mut results: PipeWriter) {
    if nix::sys::prctl::set_pdeathsig(Signal::SIGKILL).is_err() || may_proceed.read_exact(&mut [0]).is_err() {
        return;
    }
    mark_inside();
    for step in steps {
        let result = (step.run)();
        let line = serde_json::json!(result);
        // Fails only if the parent is gone, and then the kernel kills us.
        let _ = writeln!(results, "{line}");
        if result.is_err() {
            return;
        }
    }
}

/// In the parent: lets the child proceed, and collects its results.
fn collect(
    name: &'static str,
    steps: &[ProbeStep],
    child: Pid,
    identity: &Identity,
    mut proceed: PipeWriter,
    mut results: PipeReader,
) -> Result<Vec<Capability>, SandboxError> {
    let mapped = identity
        .map_into(child, Ids::Own)
        .and_then(|()| proceed.write_all(&[1]));
    // If the child was not allowed to proceed, it reads the end of the pipe and exits.
    drop(proceed);
    let mut text = String::new();
    let read = results.read_to_string(&mut text);
    waitpid(child, None).map_err(SandboxError::io("wait for the probe process"))?;
    let ok = mapped
        .map(|()| describe_user())
        .map_err(|error| diagnose_mapping(&error));
    let mut capabilities = vec![Capability {
        name,
        required: true,
        ok,
    }];
    read.map_err(SandboxError::io("read the results of the probe process"))?;
    for (step, line) in steps.iter().zip(text.lines()) {
        // The last line may be incomplete.
        let Ok(ok) = serde_json::from_str(line) else { break };
        capabilities.push(step.capability(ok));
    }
    let all_ok = capabilities.iter().all(|capability| capability.ok.is_ok());
    if all_ok && capabilities.len() <= steps.len() {
        // The child died during a step, for example because seccomp kills processes that make a
        // forbidden system call.
        let killed = Missing::new("the probe process was killed", "check the kernel log");
        capabilities.push(steps[capabilities.len() - 1].capability(Err(killed)));
    }
    Ok(capabilities)
}

fn describe_nodes(network: &Network) -> String {
    let [first, second] = NODES.map(|node| network.ip(node));
    format!("two nodes, {first} and {second}")
}

fn describe_user() -> String {
    let user = geteuid();
    if user.is_root() {
        "as root".to_owned()
    } else {
        format!("as user {user}, without privileges")
    }
}

fn no_namespaces(error: std::io::Error) -> Missing {
    Missing::new(
        format!("cannot open the namespaces in /proc ({error})"),
        "mount /proc",
    )
}

fn diagnose(error: Error) -> Missing {
    let missing = error.missing().cloned();
    missing.unwrap_or_else(|| Missing::new(error.to_string(), "check the kernel log"))
}

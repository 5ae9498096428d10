//! Chooses how a cluster keeps its programs from the user's files.

use crate::error::{Context, Error, failure};
use crate::network::{Backend, CLIENT, Network};
use crate::sandbox::has_own_mounts;
use crate::tracer::paths::Copies;
use descriptor::System;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The end of each error about a change that the view cannot take.
pub const REMEDY: &str = "let the program write to {data}, or put `real_files = true` at the top of the descriptor, which \
     lets it change your files";

/// The texts of `EXDEV`, `EOVERFLOW`, `EBUSY` and `EROFS` in glibc, musl and Go, with which mounts refuse a change.
const MOUNT_ERRORS: [&str; 4] = [
    "cross-device",
    "too large for",
    "resource busy",
    "read-only file system",
];

/// The best protection that the machine and the network allow.
#[derive(Debug, Clone)]
pub enum Method {
    /// Overlays take the changes, and all other mounts are read-only. This needs no tracer.
    Mounts,
    /// Tracers redirect the changes.
    Copies(Arc<Copies>),
    /// Nothing can redirect a change, so a [guard](crate::machine::local::guard) stops it.
    Guard,
    /// The descriptor allows the real files, or the nodes are on other machines.
    RealFiles,
}

impl Method {
    /// `run` is the run's directory, without symbolic links.
    pub fn choose(system: &System, network: &Network, run: &Path) -> Result<Method, Error> {
        let copies = || {
            let copies = Copies::create(run).context("cannot create the private view of the files")?;
            Ok(Method::Copies(Arc::new(copies)))
        };
        let has_tracer = || crate::procfs::has_own_numbers() && crate::probe::tracer().ok.is_ok();
        match network.backend() {
            _ if system.real_files => Ok(Method::RealFiles),
            Backend::Hosts => Ok(Method::RealFiles),
            Backend::Switch => Ok(Method::Mounts),
            // The tracer translates all paths already, and would resolve their links outside any mounts.
            Backend::Proxy if network.router(CLIENT).is_some() => copies(),
            Backend::Messages if has_own_mounts() => Ok(Method::Mounts),
            Backend::Messages if has_tracer() => copies(),
            // These nodes have no descriptor that could allow the real files.
            Backend::Messages if !crate::probe::has_guard() => Err(failure!(
                "the nodes could change your files, because this machine has no namespaces, ptrace or seccomp notifications; \
                 use a machine or a container that has one of them"
            )),
            Backend::Proxy | Backend::Messages => Ok(Method::Guard),
        }
    }

    pub fn copies(&self) -> Option<&Arc<Copies>> {
        match self {
            Method::Copies(copies) => Some(copies),
            _ => None,
        }
    }

    /// The path that programs know for a real path, which may lead to a copy.
    pub fn original(&self, path: &Path) -> PathBuf {
        self.copies()
            .map_or_else(|| path.to_owned(), |it| it.original(path))
    }

    /// A hint for a program that has failed with this output. Without a tracer, only the program sees what a mount refuses.
    pub fn explain_failure(&self, output: &[String]) -> Option<String> {
        let is_refusal = |line: &String| MOUNT_ERRORS.iter().any(|it| line.to_lowercase().contains(it));
        (matches!(self, Method::Mounts) && output.iter().any(is_refusal))
            .then(|| format!("the private view of the files may have refused this change; {REMEDY}"))
    }
}

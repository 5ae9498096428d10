//! Keeps the programs of a cluster from changing the user's entries in `/tmp` and `/dev/shm` that a descriptor names.
//!
//! Nodes, hooks and client programs read those entries, and share one copy of what they change. A reset discards that copy.
//! [`crate::sandbox::Needs`] decides which entries are named.

mod spelling;

use super::node::Node;
use super::{Cluster, ClusterSpec};
use crate::error::{Context, Error, failure};
use crate::kernel::trace::Tracing;
use crate::listening;
use crate::machine::local::guard::{Guard, Protected};
use crate::network::{CLIENT, Network};
use crate::process::reaper;
use crate::sandbox::{Needs, TEMPORARY, is_shared};
use crate::threads::lock;
use crate::tracer::paths::{Copies, PathMap};
use crate::view::{NamedOverlays, View};
use descriptor::{NodeInfo, Operations, System};
use history::text::visible;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

/// The best protection that the network's machine allows.
#[derive(Debug)]
pub enum NamedPaths {
    /// The nodes name nothing that needs protection.
    Unneeded,
    /// In the sandbox.
    Overlays(Mutex<NamedOverlays>),
    /// With a tracer. The map is for the clients.
    Copies(PathMap),
    /// Without both, a change ends the run. This guard is for the clients; each node has its own.
    Guard(Guard),
}

/// The place for the changes, if tracers translate the paths of the nodes.
pub fn create_copies(network: &Network) -> Result<Option<Arc<Copies>>, Error> {
    if network.router(CLIENT).is_none() {
        return Ok(None);
    }
    let directory = reaper::require()?.temporary_directory("c");
    let copies = directory.and_then(Copies::new);
    Ok(Some(Arc::new(
        copies.context("cannot create a temporary directory")?,
    )))
}

/// The entries that a descriptor names anywhere, also for hooks and client programs.
fn named_in(system: &System, nodes: &[&NodeInfo]) -> Needs {
    let mut needs = Needs::default();
    needs.keep(Path::new(&system.dir));
    needs.name(system.settings.values().chain([&system.text]).cloned());
    needs.name(spelling::spelt_out(&system.strings, &system.dir, nodes));
    needs
}

/// Makes the named entries read-only for a program that runs outside any cluster, as long as the result lives.
pub fn protect_named_paths(system: &System, command: &mut std::process::Command) -> impl Send + use<> {
    let mut needs = named_in(system, &[]);
    needs.name([command.get_program().to_string_lossy().into_owned()]);
    let entries = Vec::from_iter(needs.protected_entries().cloned());
    let start = || {
        Guard::start(
            "a program",
            Protected::Entries(entries.clone()),
            needs.kept.clone(),
        )
        .ok()?
    };
    let guard = if entries.is_empty() { None } else { start() };
    guard.inspect(|guard| guard.tracing.apply_to(command))
}

impl NamedPaths {
    pub fn new(
        spec: &ClusterSpec,
        run: &Path,
        nodes: &[Node],
        copies: Option<Arc<Copies>>,
    ) -> Result<NamedPaths, Error> {
        let needs = || nodes.iter().filter_map(|node| node.machine.needs());
        let sorted = |paths: BTreeSet<&PathBuf>| Vec::from_iter(paths.into_iter().cloned());
        let kept = sorted(needs().flat_map(|it| &it.kept).collect());
        let infos = Vec::from_iter(nodes.iter().map(|node| &node.info));
        let of_clients = needs()
            .next()
            .map(|_| named_in(&spec.system, &infos))
            .unwrap_or_default();
        // Only a node would replace a socket or a pipe, so a hook keeps those that no node names.
        let of_clients = of_clients
            .protected_entries()
            .filter(|it| (it.is_dir() || it.is_file()) && !kept.contains(it));
        let mut entries = sorted(
            needs()
                .flat_map(|it| it.protected_entries())
                .chain(of_clients)
                .collect(),
        );
        // A small file beside a descriptor in `/tmp` follows the rule of the descriptor's directory.
        let descriptor_dir = Path::new(&spec.system.dir).canonicalize().ok();
        entries.retain(|entry| {
            entry.parent() != descriptor_dir.as_deref() || is_shared(entry) || !entry.is_file()
        });
        let context = "cannot protect your files in /tmp and /dev/shm";
        Ok(if entries.is_empty() {
            NamedPaths::Unneeded
        } else if let Some(copies) = copies {
            copies.begin(entries.clone(), kept.clone()).context(context)?;
            NamedPaths::Copies(PathMap {
                kept,
                copied: entries,
                copies: Some(copies),
                ..PathMap::default()
            })
        } else if spec.site.backend().info().needs_sandbox {
            // A mount would cover the target of a link, which is a named entry itself.
            entries.retain(|entry| !entry.is_symlink());
            let run = run.canonicalize().map_err(Error::directory(run))?;
            NamedPaths::Overlays(Mutex::new(NamedOverlays::new(&run, entries, kept)))
        } else {
            let guard = Guard::start("a hook or a client", Protected::Entries(entries), kept);
            guard
                .context(context)?
                .map_or(NamedPaths::Unneeded, NamedPaths::Guard)
        })
    }

    pub fn needs_mounts(&self) -> bool {
        matches!(self, NamedPaths::Overlays(_))
    }

    /// The mount namespace for all later programs, if they need one. Overlays begin without changes.
    pub fn mount(&self, view: Option<&View>) -> Result<Option<Arc<OwnedFd>>, Error> {
        let NamedPaths::Overlays(overlays) = self else {
            return Ok(view.and_then(View::mounts));
        };
        let mounts = lock(overlays).mount(view);
        mounts
            .map(Some)
            .context("cannot protect your files in /tmp and /dev/shm")
    }

    /// Discards the changes. Returns true if only a new [`NamedPaths::mount`] can do that. No node may be running.
    pub fn reset(&self) -> Result<bool, Error> {
        if let Some(copies) = self.copies() {
            copies.reset().map_err(Error::directory(copies.root()))?;
        }
        Ok(matches!(self, NamedPaths::Overlays(overlays) if lock(overlays).has_changes()))
    }

    pub fn copies(&self) -> Option<&Copies> {
        self.client_paths()?.copies.as_deref()
    }

    pub fn client_paths(&self) -> Option<&PathMap> {
        match self {
            NamedPaths::Copies(map) => Some(map),
            _ => None,
        }
    }

    /// How to start a client program that has no tracer.
    pub fn untraced_clients(&self) -> Option<Tracing> {
        match self {
            NamedPaths::Overlays(_) => Some(Tracing::unwatched()),
            NamedPaths::Guard(guard) => Some(guard.tracing.clone()),
            NamedPaths::Unneeded | NamedPaths::Copies(_) => None,
        }
    }

    /// Fails if a program was stopped before a change.
    pub fn check(&self) -> Result<(), Error> {
        match self {
            NamedPaths::Guard(guard) => guard.check(),
            _ => self.copies().map_or(Ok(()), Copies::check),
        }
    }

    /// Deletes the changes from the run's directory. No program may run afterwards.
    pub fn close(&self) {
        if let NamedPaths::Overlays(overlays) = self {
            lock(overlays).close();
        }
    }
}

impl Cluster {
    /// Fails if client programs use a Unix socket in a shared directory on which several nodes listen. Only the last of
    /// those nodes would get any request.
    pub(super) fn check_client_sockets(&self, operations: &Operations) -> Result<(), Error> {
        let words = operations.program_words();
        if words.is_empty() {
            return Ok(());
        }
        let addresses_node = |word: &String| {
            ["{ip", "{port", "{node", "{index"]
                .iter()
                .any(|it| word.contains(it))
        };
        let has_only_sockets = operations.are_commands() && !words.iter().any(addresses_node);
        let copies = self.shared.named_paths.copies().map(Copies::root);
        let mut owners = BTreeMap::new();
        for node in &self.shared.nodes {
            let (Some(needs), Some(process)) = (node.machine.needs(), node.lock().process.clone()) else {
                continue;
            };
            for real in process
                .members()
                .iter()
                .flat_map(|entry| listening::unix_paths(entry))
            {
                let path = Path::new("/").join(
                    copies
                        .and_then(|root| real.strip_prefix(root).ok())
                        .unwrap_or(&real),
                );
                let is_used =
                    has_only_sockets || words.iter().any(|word| word.contains(&*path.to_string_lossy()));
                let is_in_named = needs
                    .entries
                    .iter()
                    .any(|entry| path.parent().is_some_and(|it| it.starts_with(entry)));
                let first = *owners.entry(path.clone()).or_insert(&node.name);
                if is_used && is_in_named && *first != node.name {
                    return Err(failure!(
                        "{first} and {} both listen on {}, in a directory that they share, so all clients would reach the \
                         same node; put {{node}} into the name of the socket",
                        node.name,
                        visible(&path.to_string_lossy(), 160)
                    ));
                }
            }
        }
        Ok(())
    }

    /// A Unix socket directly in the private `/tmp` of a running node in the sandbox. Client programs cannot reach it there.
    pub fn private_socket(&self) -> Option<PathBuf> {
        let mut nodes = self
            .shared
            .nodes
            .iter()
            .filter(|node| node.machine.init().is_some());
        nodes.find_map(|node| {
            let mut entries = own_copy(node, Path::new(TEMPORARY))?.read_dir().ok()?.flatten();
            let socket = entries.find(|entry| entry.file_type().is_ok_and(|kind| kind.is_socket()))?;
            Some(Path::new(TEMPORARY).join(socket.file_name()))
        })
    }

    /// A small named file of which several running nodes have changed their own copies. They may have wanted to share it.
    pub fn separately_changed_file(&self) -> Option<PathBuf> {
        let mut changed = self.shared.nodes.iter().flat_map(|node| {
            let entries = node.machine.needs().into_iter().flat_map(|it| &it.entries);
            let own = entries.filter(|entry| entry.is_file() && !entry.is_symlink() && !is_shared(entry));
            own.filter(move |entry| {
                let copy = own_copy(node, entry).filter(|copy| copy.is_file());
                copy.is_some_and(|copy| first_bytes(&copy) != first_bytes(entry))
            })
        });
        let mut seen = BTreeSet::new();
        changed.find(|entry| !seen.insert(*entry)).cloned()
    }
}

/// The path by which the harness reaches an entry of a node's private directory.
fn own_copy(node: &Node, entry: &Path) -> Option<PathBuf> {
    let replacements = &node.machine.devices()?.translation.paths.replacements;
    let translated = replacements
        .iter()
        .find_map(|it| Some(it.real.join(entry.strip_prefix(&it.shown).ok()?)));
    translated.or_else(|| {
        let process = node.lock().process.clone()?;
        Some(
            process
                .members()
                .first()?
                .join("root")
                .join(entry.strip_prefix("/").ok()?),
        )
    })
}

/// Enough bytes to compare a file with a small one.
fn first_bytes(file: &Path) -> Vec<u8> {
    let mut bytes = Vec::new();
    // An unreadable file counts as empty.
    let _ = File::open(file).and_then(|file| file.take(2 << 20).read_to_end(&mut bytes));
    bytes
}

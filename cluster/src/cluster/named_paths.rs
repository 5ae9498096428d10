//! Notices when the nodes' private `/tmp`, or the entries that they share there, keep a system from working.
//!
//! [`crate::sandbox::Needs`] decides which entries a node sees.

use super::Cluster;
use super::node::Node;
use crate::error::{Error, failure};
use crate::listening;
use crate::sandbox::{TEMPORARY, is_shared};
use descriptor::Operations;
use history::text::visible;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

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
                let path = self.shared.view.method().original(&real);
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

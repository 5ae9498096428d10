//! The real files that untraced nodes keep open. Another run of the same system would use them too.

use super::Cluster;
use crate::file_kinds::is_runtime_file;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

impl Cluster {
    /// A file outside the run's directory that a node on this machine has open for reading and writing.
    pub fn open_real_file(&self) -> Option<PathBuf> {
        self.shared.nodes.iter().find_map(|node| {
            let own = [
                Some(self.directory()),
                node.machine.temporary_dir().and_then(Path::parent),
            ];
            let own = Vec::from_iter(own.into_iter().filter_map(|dir| dir?.canonicalize().ok()));
            let process = node.lock().process.clone()?;
            let tables = process
                .members()
                .into_iter()
                .filter_map(|entry| fs::read_dir(entry.join("fd")).ok());
            tables
                .flatten()
                .flatten()
                .find_map(|descriptor| real_file(&descriptor.path(), &own))
        })
    }
}

fn real_file(descriptor: &Path, own: &[PathBuf]) -> Option<PathBuf> {
    const READ_WRITE: u32 = 0o600;
    let path = fs::read_link(descriptor).ok()?;
    // The permissions of the link are the access mode of the descriptor.
    let is_read_write = descriptor.symlink_metadata().ok()?.mode() & READ_WRITE == READ_WRITE;
    if !is_read_write || is_runtime_file(&path) || own.iter().any(|dir| path.starts_with(dir)) {
        return None;
    }
    // The node has other files in /tmp, or in its image.
    let (real, open) = (path.metadata().ok()?, descriptor.metadata().ok()?);
    (real.is_file() && (real.dev(), real.ino()) == (open.dev(), open.ino())).then_some(path)
}

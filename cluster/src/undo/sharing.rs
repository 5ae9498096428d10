//! Finds a file in which several nodes keep their state: each of them writes it, and reads it or tries to.

use super::calls::Effect;
use nix::libc;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

#[derive(Debug, Default)]
pub struct Sharing {
    writers: BTreeMap<PathBuf, BTreeSet<String>>,
    /// The files that were opened for both reading and writing.
    updated: BTreeSet<PathBuf>,
}

impl Sharing {
    pub fn note(&mut self, node: &str, path: &Path, effect: Effect) {
        // Caches of compiled code, and lock files, are meant to be shared.
        let is_harmless = path
            .extension()
            .is_some_and(|extension| extension == "pyc" || extension == "lock")
            || path.iter().any(|part| {
                part.to_string_lossy().contains("cache") || part.to_string_lossy().starts_with("hsperfdata")
            });
        if matches!(effect, Effect::Open(_) | Effect::Replace) && !is_harmless {
            self.writers
                .entry(path.to_owned())
                .or_default()
                .insert(node.to_owned());
            self.updated.extend(
                (effect.opens_with(libc::O_RDWR) && !effect.opens_with(libc::O_APPEND))
                    .then(|| path.to_owned()),
            );
        }
    }

    /// The first such file. A common log is written, but never read.
    pub fn shared_file(&self, is_read: impl Fn(&Path) -> bool) -> Option<PathBuf> {
        let mut shared = self
            .writers
            .iter()
            .filter(|(_, nodes)| nodes.len() > 1)
            .map(|(path, _)| path);
        shared
            .find(|path| is_read(path) || self.updated.contains(*path))
            .cloned()
    }
}

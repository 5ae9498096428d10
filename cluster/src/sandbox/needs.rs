//! Which entries of the machine's `/tmp` and `/dev/shm` a node sees: those that its commands and its environment name.
//!
//! Naming a path only shows it to a node. The cluster's private view takes the changes.
//!
//! Read next: `private` for the mounts of a node.

use super::HostName;
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub const TEMPORARY: &str = "/tmp";

/// Directory for POSIX shared memory.
pub const SHARED_MEMORY: &str = "/dev/shm";

/// Each node has its own copy of a file up to this size, unless the file is a program.
const OWN_COPY_BYTES_MAX: u64 = 1 << 20;

/// What a node needs in its private `/tmp` and `/dev/shm`, and its name.
#[derive(Debug, Clone, Default)]
pub struct Needs {
    /// Paths, and texts that contain paths: directories of the run, commands, values of environment variables.
    pub texts: Vec<String>,
    /// The entries directly in `/tmp` and `/dev/shm` that existed before the first start, and that `texts` name.
    pub entries: BTreeSet<PathBuf>,
    /// Whether the node's programs run as another user, who must then own the service directories.
    pub has_user: bool,
    /// The node's name. Without it, the node has the name of the machine.
    pub host_name: Option<HostName>,
    /// The mount namespace whose files the node sees in place of the machine's.
    pub view: Option<Arc<OwnedFd>>,
}

impl Needs {
    /// Lets the node read the paths in these texts.
    pub fn name(&mut self, texts: impl IntoIterator<Item = String>) {
        let texts = Vec::from_iter(texts);
        self.entries.extend(entries_named_by(&texts));
        self.texts.extend(texts);
    }

    /// Lets the node read a directory. If that is `/tmp` itself, the node sees only the files directly in it.
    pub fn show(&mut self, directory: &Path) {
        let Ok(real) = fs::canonicalize(directory) else {
            return;
        };
        self.name([directory.to_string_lossy().into_owned()]);
        for (top, _) in tops() {
            let files = files_beside_descriptor(&top, &real);
            self.entries.extend(files.iter().map(|name| top.join(name)));
        }
    }

    /// The entries of one directory, each with its place in the node's `private` directory.
    pub fn entries_in(&self, directory: &Path, private: &Path) -> impl Iterator<Item = (&Path, PathBuf)> {
        self.entries.iter().filter_map(move |entry| {
            Some((entry.as_path(), private.join(entry.strip_prefix(directory).ok()?)))
        })
    }

    /// Finds an entry that `texts` mention and that exists on the machine, but is hidden from the node.
    pub fn hidden_entry(&self, texts: &[String]) -> Option<PathBuf> {
        entries_named_by(texts).find(|entry| !self.entries.contains(entry))
    }
}

/// Whether the nodes of a cluster have one copy of a needed entry. Otherwise each node has its own.
pub fn is_shared(entry: &Path) -> bool {
    entry.symlink_metadata().is_ok_and(|found| {
        let is_program = found.permissions().mode() & 0o111 != 0;
        found.is_dir() || found.is_file() && (is_program || found.len() > OWN_COPY_BYTES_MAX)
    })
}

/// The real paths of `/tmp` and `/dev/shm`, with their usual names.
fn tops() -> impl Iterator<Item = (PathBuf, &'static str)> {
    let names = [TEMPORARY, SHARED_MEMORY].into_iter();
    names.filter_map(|name| Some((fs::canonicalize(name).ok()?, name)))
}

fn entries_named_by(texts: &[String]) -> impl Iterator<Item = PathBuf> {
    tops().flat_map(move |(top, name)| {
        let entries = named_entries(&top, name, texts).into_iter();
        entries.map(move |entry| top.join(entry))
    })
}

fn files_beside_descriptor(top: &Path, descriptor_dir: &Path) -> Vec<OsString> {
    if descriptor_dir != top {
        return Vec::new();
    }
    let entries = fs::read_dir(top).into_iter().flatten().flatten();
    let files = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()));
    files.map(|entry| entry.file_name()).collect()
}

/// The entries of a directory that texts name. `name` is the directory's usual name.
fn named_entries(path: &Path, name: &str, texts: &[String]) -> BTreeSet<OsString> {
    let mut entries = BTreeSet::new();
    let mut texts = texts.to_vec();
    while let Some(text) = texts.pop() {
        if let Some(entry) = entry_on_path(path, Path::new(&text)) {
            entries.insert(entry);
        }
        for name in [name, &path.to_string_lossy()] {
            for entry in mentioned_entries(path, name, &text) {
                let full = path.join(&entry);
                // The target of a symbolic link is needed as well.
                if entries.insert(entry.into()) && full.is_symlink() {
                    texts.push(full.to_string_lossy().into_owned());
                }
            }
        }
    }
    entries
}

/// The entry of a directory that a path passes through, after resolving symbolic links.
fn entry_on_path(directory: &Path, path: &Path) -> Option<OsString> {
    if !path.is_absolute() {
        return None;
    }
    let real = fs::canonicalize(path).ok()?;
    let first = real.strip_prefix(directory).ok()?.components().next()?;
    Some(first.as_os_str().to_owned())
}

/// The entries of a directory that a text mentions, as in `--config=/tmp/a/b.toml` or `exec
/// /tmp/a/server &`.
fn mentioned_entries(path: &Path, name: &str, text: &str) -> Vec<String> {
    let is_name_char = |c: char| c.is_alphanumeric() || "._-".contains(c);
    let mut entries = Vec::new();
    for (at, _) in text.match_indices(name) {
        let Some(rest) = text[at + name.len()..].strip_prefix('/') else {
            continue;
        };
        if text[..at].ends_with(is_name_char) {
            continue;
        }
        let rest = rest.trim_start_matches('/');
        let whole = rest.split('/').next().unwrap_or_default();
        let word = whole
            .split(|c: char| c.is_whitespace() || ":;,'\"=()&|<>".contains(c))
            .next();
        let exists =
            |entry: &&str| !["", ".", ".."].contains(entry) && fs::symlink_metadata(path.join(entry)).is_ok();
        entries.extend(
            [Some(whole), word]
                .into_iter()
                .flatten()
                .find(exists)
                .map(str::to_owned),
        );
    }
    entries
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::symlink;

    /// Names the entries that these texts need in a sample directory; `{}` in a text stands for
    /// that directory.
    fn needed_by(texts: &[&str], directory: &str) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        let path = fs::canonicalize(dir.path()).unwrap();
        let name = path.to_str().unwrap();
        for directory in ["build", "my files", "other", "run"] {
            fs::create_dir(path.join(directory)).unwrap();
        }
        for file in ["node.py", "helper.py"] {
            fs::write(path.join(file), "").unwrap();
        }
        symlink("build", path.join("current")).unwrap();
        let texts = Vec::from_iter(texts.iter().map(|text| text.replace("{}", name)));
        let mut entries = named_entries(&path, name, &texts);
        entries.extend(files_beside_descriptor(
            &path,
            Path::new(&directory.replace("{}", name)),
        ));
        entries
            .into_iter()
            .map(|entry| entry.into_string().unwrap())
            .collect()
    }

    #[test]
    fn only_entries_that_a_command_names_are_needed() {
        for (text, entries) in [
            ("{}/build/bin/server", &["build"][..]),
            ("--config={}/build/a.toml", &["build"]),
            ("file://{}/build", &["build"]),
            ("cd {}/run && exec {}/node.py; true", &["node.py", "run"]),
            ("{}/build:{}/other:/usr/bin", &["build", "other"]),
            ("{}/my files/server", &["my files"]),
            ("{}/current/server", &["build", "current"]),
            ("exec {}/current/server", &["build", "current"]),
            ("{}", &[]),
            ("{}/", &[]),
            ("{}/..", &[]),
            ("{}/not-there.sock", &[]),
            ("/home{}/build", &[]),
        ] {
            assert_eq!(needed_by(&[text], ""), entries, "{text}");
        }
    }

    #[test]
    fn files_next_to_a_descriptor_are_needed_if_it_is_directly_in_the_directory() {
        assert_eq!(needed_by(&[], "{}"), ["helper.py", "node.py"]);
        assert!(needed_by(&[], "{}/build").is_empty());
    }
}

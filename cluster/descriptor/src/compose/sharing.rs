//! Rejects services that rely on file system features that nodes lack: shared volumes and file modes.

use super::file::at;
use super::known::has_word;
use super::remarks::Remarks;
use super::service::{Mount, Service};
use anyhow::Result;
use std::collections::{BTreeMap, BTreeSet};

/// Nodes cannot share volumes. That is harmless for logs, or if each service uses a separate subdirectory.
///
/// # Errors
/// If services may exchange files through a volume.
pub fn check_volumes<'a>(services: impl Iterator<Item = &'a Service>, remarks: &mut Remarks) -> Result<()> {
    let mut users: BTreeMap<&String, Vec<(&Service, &Mount)>> = BTreeMap::new();
    for service in services {
        for mount in &service.mounts {
            let users = users.entry(&mount.source).or_default();
            if users.last().is_none_or(|(last, _)| !std::ptr::eq(*last, service)) {
                users.push((service, mount));
            }
        }
    }
    for (source, users) in users {
        let [(one, mount), (other, _), ..] = users.as_slice() else {
            continue;
        };
        let mut seen = BTreeSet::new();
        let is_separate = |(service, mount): &(&Service, &Mount)| {
            let own = entries_in_use(service, &mount.target);
            has_word(&mount.target, "log logs")
                || !own.is_empty() && own.into_iter().all(|entry| seen.insert(entry))
        };
        if !users.iter().all(is_separate) {
            let reason = format!(
                "{} and {} share {source}, but nodes cannot share files; give each service its own volume, and mount \
                 the files that all of them need",
                one.name, other.name
            );
            return Err(at(mount.line, reason));
        }
        remarks.add(
            mount.line,
            format!("{source} is not shared: each node has its own {}", mount.target),
        );
    }
    Ok(())
}

/// The entries of `directory` that the service's configuration mentions.
fn entries_in_use(service: &Service, directory: &str) -> BTreeSet<String> {
    let is_part = |c: char| c.is_alphanumeric() || "-_./".contains(c);
    let paths = service.texts().flat_map(|text| text.split(move |c| !is_part(c)));
    let below = paths.filter_map(|path| path.strip_prefix(directory)?.strip_prefix('/')?.split('/').next());
    below.map(str::to_owned).collect()
}

/// Checks that the files named in a node's configuration will exist, with permissions that the server
/// accepts.
pub fn check_files(node: &Service) -> Result<()> {
    if let Some(path) = node
        .data_files
        .iter()
        .find(|path| node.texts().any(|text| text.contains(*path)))
    {
        let reason =
            format!("{path} is in a data directory, which starts empty; mount the file itself, or delete it");
        return Err(at(node.line_of("volumes"), reason));
    }
    // Copied files are world-readable, and MongoDB and Erlang reject world-readable keys.
    let is_key = |path: &&String| path.ends_with(".erlang.cookie") || node.option("--keyFile") == Some(path);
    match node.files.keys().find(is_key) {
        Some(path) if !node.texts().any(|text| text.contains("chmod")) => {
            let reason = format!(
                "{path} must be private, but copied files lose their mode; run `chmod 400` in the entrypoint"
            );
            Err(at(node.line_of("volumes"), reason))
        }
        _ => Ok(()),
    }
}

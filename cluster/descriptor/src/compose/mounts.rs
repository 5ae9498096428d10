//! `volumes`, `configs` and `secrets` of a service. Volumes and data directories start empty, and small text files
//! are copied into the descriptor. It only refers to a file with secrets.

use super::file::{Yaml, at};
use super::quote::template;
use super::references::{Place, Use, path_from};
use super::service::{Mount, Reader, Service};
use crate::outside::Outside;
use crate::text_file::read_text;
use crate::{FILES_MAX, check_directory, check_not_reserved};
use anyhow::{Result, anyhow, bail};
use std::path::{Path, PathBuf};

/// The maximum size of a file in bytes.
const FILE_BYTES_MAX: u64 = 64 << 10;
/// The maximum depth of a mounted directory. The limit also stops symbolic link loops.
const DEPTH_MAX: usize = 8;
/// File extensions that indicate a configuration file, even in a data directory.
const CONFIGURATION: [&str; 9] = [
    "cfg",
    "cnf",
    "conf",
    "ini",
    "properties",
    "sh",
    "toml",
    "yaml",
    "yml",
];

impl Reader<'_> {
    /// # Errors
    /// If a mounted file would be missing on the node.
    pub fn volumes(&self, service: &mut Service, yaml: &Yaml) -> Result<()> {
        for mount in yaml.elements() {
            self.volume(service, mount)
                .map_err(|reason| at(mount.line, reason))?;
        }
        Ok(())
    }

    fn volume(&self, service: &mut Service, mount: &Yaml) -> Result<()> {
        let (line, kind) = (mount.line, mount.get_text("type"));
        let parts = mount.text().map(|text| text.split(':').collect::<Vec<_>>());
        let (source, target, is_read_only) = match parts.as_deref() {
            Some([target]) => (None, *target, false),
            Some([source, target, mode @ ..]) => (
                Some(*source),
                *target,
                mode.iter().any(|mode| mode.contains("ro")),
            ),
            _ => (
                mount.get_text("source"),
                mount.get_text("target").unwrap_or_default(),
                mount.get_text("read_only") == Some("true"),
            ),
        };
        let target = target.trim_end_matches('/');
        if kind == Some("tmpfs") || ["/etc/localtime", "/etc/timezone"].contains(&target) {
            service.remark(line, format!("the mount of {target} is left out"));
            return Ok(());
        }
        check_directory(target)?;
        check_not_reserved(target).map_err(|reason| anyhow!("{reason}; remove the mount"))?;
        let mut shared_as = source.map(str::to_owned);
        if let Some(source) =
            source.filter(|source| source.starts_with(['.', '/', '~']) || kind == Some("bind"))
        {
            let path = self.path(source);
            let is_data = !is_read_only && is_data(target) && (path.is_dir() || !path.exists());
            if is_data {
                keep_configuration(self, service, &path, target, line)?;
            } else if path.exists() {
                let count = service.files.len();
                copy(self, service, &path, target, 0)?;
                if service.files.len() > count {
                    return Ok(());
                }
            } else if is_read_only || is_configuration(target) {
                bail!(
                    "{source} does not exist, so the node would lack {target}; create it, or remove the mount"
                );
            }
            shared_as = Some(path.display().to_string());
        }
        let target = target.to_owned();
        service.volumes.push(target.clone());
        service
            .mounts
            .extend(shared_as.map(|source| Mount { source, target, line }));
        Ok(())
    }

    /// Reads `configs` or `secrets`, depending on `kind`.
    ///
    /// # Errors
    /// If the Compose file does not provide the content.
    pub fn configs(&self, service: &mut Service, kind: &str, yaml: &Yaml) -> Result<()> {
        for entry in yaml.elements() {
            let name = entry.text().or(entry.get_text("source")).unwrap_or_default();
            let base = Path::new(if kind == "secrets" { "/run/secrets" } else { "/" });
            let target = base
                .join(entry.get_text("target").unwrap_or(name))
                .display()
                .to_string();
            let value = |key: &str| self.file.get(kind)?.get(name)?.get_text(key);
            let variable = value("environment").and_then(|name| self.variable(name));
            let (content, uses) = match (value("content"), variable) {
                (Some(text), _) => {
                    let marked = self
                        .marked
                        .get(kind)
                        .and_then(|all| all.get(name)?.get_text("content"));
                    (Some(text.to_owned()), self.uses(marked.as_slice()))
                }
                (None, variable) => (
                    variable.as_ref().map(|it| it.value.clone()),
                    Vec::from_iter(variable),
                ),
            };
            service.uses.insert(Place::File(target.clone()), uses);
            let added = match (value("file"), content) {
                (Some(file), _) if kind == "secrets" => {
                    let path = self.path(file);
                    copy(self, service, &path, &target, 0)
                        .and_then(|()| self.refer_to_all(service, &path, &target))
                }
                (Some(file), _) => copy(self, service, &self.path(file), &target, 0),
                (None, Some(text)) => add_file(service, &target, text),
                (None, None) => Err(anyhow!(
                    "the content of {name} is unknown; give it a `file` in the top-level `{kind}`"
                )),
            };
            added.map_err(|reason| at(entry.line, reason))?;
        }
        Ok(())
    }

    /// Keeps a secret out of the descriptor: one file, or all files below a directory.
    fn refer_to_all(&self, service: &mut Service, path: &Path, target: &str) -> Result<()> {
        for file in Vec::from_iter(service.files.keys().cloned()) {
            if let Ok(below) = Path::new(&file).strip_prefix(target) {
                let source = PathBuf::from_iter(path.components().chain(below.components()));
                self.refer(service, &source, &file, true)?;
            }
        }
        Ok(())
    }

    /// Makes the descriptor refer to `path` for the text of a service's file. See [`Use::is_secret`].
    fn refer(&self, service: &mut Service, path: &Path, target: &str, is_secret: bool) -> Result<()> {
        let content = Use {
            source: Outside::Content(path_from(self.descriptor_directory, path)?),
            value: service.files[target].clone(),
            before: String::new(),
            is_secret,
        };
        service.uses.insert(Place::File(target.to_owned()), vec![content]);
        Ok(())
    }

    fn path(&self, source: &str) -> PathBuf {
        let path = match source.strip_prefix("~/") {
            Some(below) => std::env::home_dir().unwrap_or_default().join(below),
            None => self.directory.join(source),
        };
        path.components().collect()
    }
}

/// Whether a path in a container looks like a place for data or logs.
fn is_data(target: &str) -> bool {
    let parts = [
        "data",
        "/var/lib/",
        "log",
        "/db",
        "stor",
        "state",
        "/wal",
        "/bitnami",
    ];
    parts.iter().any(|part| target.contains(part)) && !is_configuration(target)
}

fn is_configuration(target: &str) -> bool {
    let parts = ["/etc", "conf", "cert", "script", "secret", "/bin"];
    let is_data_of_mongo = target == "/data/configdb";
    (Path::new(target).extension().is_some() || parts.iter().any(|part| target.contains(part)))
        && !is_data_of_mongo
}

/// Copies only the configuration files from a data directory, because the other files are left over from
/// earlier runs.
fn keep_configuration(
    reader: &Reader<'_>,
    service: &mut Service,
    directory: &Path,
    target: &str,
    line: usize,
) -> Result<()> {
    if !directory.exists() {
        return Ok(());
    }
    let entries = entries(directory).ok();
    let mut has_data = entries.is_none();
    for name in entries.unwrap_or_default() {
        let extension = name.rsplit_once('.').map_or("", |(_, extension)| extension);
        let is_named = || name.contains("conf") || extension == "pem" || extension == "key";
        let path = directory.join(&name);
        if CONFIGURATION.contains(&extension) || is_named() {
            copy(reader, service, &path, &format!("{target}/{name}"), 0)?;
        } else {
            has_data = true;
            service
                .data_files
                .extend(path.is_file().then(|| format!("{target}/{name}")));
        }
    }
    if has_data {
        let remark = format!(
            "the data in {} is left out: {target} starts without data",
            directory.display()
        );
        service.remark(line, remark);
    }
    Ok(())
}

/// Copies a file, or all files below a directory.
fn copy(reader: &Reader<'_>, service: &mut Service, path: &Path, target: &str, depth: usize) -> Result<()> {
    if path.is_dir() && depth < DEPTH_MAX {
        let mut names = entries(path)?.into_iter();
        return names.try_for_each(|name| {
            copy(
                reader,
                service,
                &path.join(&name),
                &format!("{target}/{name}"),
                depth + 1,
            )
        });
    }
    // Read only regular files: a pipe would block, and a device may never reach end of file.
    let text = path.is_file().then(|| read_text(path, FILE_BYTES_MAX).ok());
    match text.flatten().filter(|text| !text.contains('\0')) {
        Some(text) => {
            let is_private = secrets::is_private(path, reader.directory, text.as_bytes());
            let has_secrets = is_private || secrets::has_password(path, text.as_bytes());
            add_file(service, target, text)?;
            if has_secrets {
                reader.refer(service, path, target, is_private)?;
            }
            Ok(())
        }
        None => bail!(
            "{} is not a readable text file of at most 64 KiB; build an image that contains {target}, or \
             remove the mount",
            path.display()
        ),
    }
}

/// The sorted entry names of a directory, excluding Git's files.
fn entries(directory: &Path) -> Result<Vec<String>> {
    let entries = std::fs::read_dir(directory).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(|error| anyhow!("cannot read {}: {error}", directory.display()))?;
    let names = entries
        .iter()
        .map(|entry| entry.file_name().to_string_lossy().into_owned());
    let mut names: Vec<String> = names
        .filter(|name| !name.starts_with(".git") && name != ".keep")
        .collect();
    names.sort();
    Ok(names)
}

pub fn add_file(service: &mut Service, path: &str, text: String) -> Result<()> {
    if template(path) != path {
        bail!("{path} looks like a variable of the descriptor; rename the file");
    }
    service.files.insert(path.to_owned(), text);
    if service.files.len() > FILES_MAX {
        bail!("a node can have at most {FILES_MAX} mounted files; build an image that contains them");
    }
    Ok(())
}

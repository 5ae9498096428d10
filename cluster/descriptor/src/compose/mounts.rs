//! `volumes` of a service. Volumes, and folders of the machine that are empty or hold data, become empty
//! folders for data. Small text files become files of the nodes.

use super::file::{Yaml, at};
use super::service::{Reader, Service};
use super::template::literal;
use crate::text_file::read_text;
use crate::{FILES_MAX, check_folder, check_not_reserved};
use anyhow::Result;
use std::path::{Path, PathBuf};

/// The maximum size of a file in bytes.
const FILE_BYTES_MAX: u64 = 64 << 10;
/// Maximum number of files in a mounted folder. One with more holds data.
const FOLDER_FILES_MAX: usize = 10;

/// Reads the volumes of a service.
///
/// # Errors
/// When one of them has no absolute path in the container.
pub fn read(reader: &mut Reader<'_>, service: &mut Service, yaml: &Yaml) -> Result<()> {
    for mount in yaml.elements() {
        let (source, target) = match mount.text() {
            Some(text) => short_form(text),
            None if mount.get_text("type") == Some("tmpfs") => {
                reader
                    .remarks
                    .add(mount.line, "tmpfs is left out: the folder is one of the image");
                continue;
            }
            None => (
                mount.get_text("source"),
                mount.get_text("target").unwrap_or_default(),
            ),
        };
        let target = target.trim_end_matches('/');
        if !target.starts_with('/') {
            return Err(at(
                mount.line,
                format!("a volume needs an absolute path in the container, not {target:?}"),
            ));
        }
        if let Err(reason) = check_folder(target).and_then(|()| check_not_reserved(target)) {
            reader
                .remarks
                .add(mount.line, format!("a volume is left out: {reason}"));
            continue;
        }
        let is_path =
            |source: &&str| source.starts_with(['.', '/', '~']) || mount.get_text("type") == Some("bind");
        match source.filter(is_path) {
            None => {
                let name = source.map(|name| (name.to_owned(), mount.line));
                service.named_volumes.extend(name);
                service.volumes.push(target.to_owned());
            }
            Some(source) => of_machine(reader, service, source, target, mount.line),
        }
    }
    Ok(())
}

/// Splits `source:target:mode`. An anonymous volume has no source.
fn short_form(text: &str) -> (Option<&str>, &str) {
    let mut parts = text.split(':');
    match (parts.next(), parts.next()) {
        (Some(source), Some(target)) => (Some(source), target),
        _ => (None, text),
    }
}

/// Takes over a file or folder of the machine.
fn of_machine(reader: &mut Reader<'_>, service: &mut Service, source: &str, target: &str, line: usize) {
    let home = || std::env::home_dir().unwrap_or_default();
    let path = match source.strip_prefix("~/") {
        Some(below) => home().join(below),
        None => reader.folder.join(source),
    };
    if !path.exists() && Path::new(target).extension().is_some() {
        reader.remarks.add(
            line,
            format!("{source} does not exist, so the nodes lack {target}"),
        );
    } else if path.is_dir() || !path.exists() {
        match files_in(&path) {
            Some(files) if !files.is_empty() => {
                for (name, text) in files {
                    add_file(reader, service, format!("{target}/{name}"), text, line);
                }
            }
            is_empty => {
                service.volumes.push(target.to_owned());
                if is_empty.is_none() {
                    let remark = format!(
                        "the files in {source} are left out: {target} is a folder for data, empty at first"
                    );
                    reader.remarks.add(line, remark);
                }
            }
        }
    } else {
        match read_file(&path) {
            Some(text) => add_file(reader, service, target.to_owned(), text, line),
            None => reader.remarks.add(
                line,
                format!("{source} is no text file of at most 64 KiB, so the nodes lack {target}; build an image with it"),
            ),
        }
    }
}

/// Adds a file, if a descriptor can have it.
fn add_file(reader: &mut Reader<'_>, service: &mut Service, path: String, text: String, line: usize) {
    let reason = if service.files.len() == FILES_MAX {
        format!("a descriptor has at most {FILES_MAX} files")
    } else if literal(&path) != path {
        "its path looks like a variable of the descriptor".to_owned()
    } else {
        service.files.insert(path, text);
        return;
    };
    let remark = format!("the nodes lack {path}, since {reason}; build an image with it");
    reader.remarks.add(line, remark);
}

/// The files of a folder, if it has nothing else than a few small ones with text.
fn files_in(folder: &Path) -> Option<Vec<(String, String)>> {
    let Ok(entries) = std::fs::read_dir(folder) else {
        return (!folder.exists()).then(Vec::new);
    };
    let mut paths: Vec<PathBuf> = entries
        .take(FOLDER_FILES_MAX + 1)
        .map(|entry| Some(entry.ok()?.path()))
        .collect::<Option<_>>()?;
    paths.sort();
    if paths.len() > FOLDER_FILES_MAX {
        return None;
    }
    let file = |path: &PathBuf| Some((path.file_name()?.to_str()?.to_owned(), read_file(path)?));
    paths.iter().map(file).collect()
}

/// The text of a regular file. A pipe would be waited for, and a device has no end.
fn read_file(path: &Path) -> Option<String> {
    let text = path.is_file().then(|| read_text(path, FILE_BYTES_MAX).ok())??;
    (!text.contains('\0')).then_some(text)
}

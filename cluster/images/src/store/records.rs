//! The small JSON files of the store.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::digest::Digest;
use crate::error::Problem;
use crate::{Config, Platform, Source};

/// Maps a name or a path to an image.
#[derive(Serialize, Deserialize)]
pub struct NameRecord {
    pub name: String,
    pub pinned: String,
    pub id: Digest,
    /// For an archive: its [`state`] when it was read.
    pub state: Option<String>,
}

/// Metadata of an unpacked image.
#[derive(Serialize, Deserialize)]
pub struct ImageRecord {
    pub platform: Platform,
    pub config: Config,
    /// Size of the unpacked files.
    pub bytes: u64,
    /// Layers in `blobs/` that a later image may share.
    pub blobs: Vec<Digest>,
}

/// A lookup key that is the same for all spellings of a source.
pub fn key(source: &Source) -> String {
    match source {
        Source::Name(name) => name.canonical(),
        Source::Path(path) => {
            let whole = fs::canonicalize(&path.path).unwrap_or_else(|_| path.path.clone());
            let id = path.id.as_ref().map(Digest::to_string).unwrap_or_default();
            format!("{}@{id}", whole.display())
        }
    }
}

/// A fingerprint that changes whenever the archive changes. `None` for image names, because only a fetch
/// detects that a name points to a new image.
pub fn state(source: &Source) -> Option<String> {
    let Source::Path(source) = source else { return None };
    let index = source.path.join("index.json");
    let file = fs::metadata(&index)
        .or_else(|_| fs::metadata(&source.path))
        .ok()?;
    Some(format!(
        "{} {} {}.{}",
        file.ino(),
        file.len(),
        file.mtime(),
        file.mtime_nsec()
    ))
}

/// Reads a record. Returns `None` if the record is missing or has the format of another version.
pub fn read<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, Problem> {
    match fs::read(path) {
        Ok(text) => Ok(serde_json::from_slice(&text).ok()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Problem::at(path)(error)),
    }
}

/// Replaces a record atomically, so that no reader sees a partial record.
pub fn write(path: &Path, record: &impl Serialize) -> Result<(), Problem> {
    let directory = path.parent().unwrap_or(path);
    let write = || {
        let file = tempfile::NamedTempFile::new_in(directory)?;
        serde_json::to_writer(&file, record)?;
        file.persist(path)?;
        Ok(())
    };
    write().map_err(|error: io::Error| Problem::at(path)(error))
}

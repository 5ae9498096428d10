//! The directory that caches a user's images.
//!
//! ```text
//! images/HASH/root/        the unpacked image with the ID sha256:HASH
//! images/HASH/image.json   the image's config; present only if the image is complete
//! images/HASH.lock         locked while the image is in use; its mtime is the last use
//! names/…                  maps a name or path to an image
//! blobs/HASH               compressed layers from registries; `.partial` while incomplete
//! unfinished/              temporary files of running fetches, left behind if they are killed
//! fetches.lock             locked by running fetches
//! ```

mod clean_up;
mod fetch;
pub mod lock;
mod records;
pub(crate) mod registry;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

pub use clean_up::Stored;
use records::{ImageRecord, NameRecord};
use registry::RegistryFiles;

use crate::digest::Digest;
use crate::error::Problem;
use crate::unpack::Limits;
use crate::{Image, ImageError, Source};

/// The cache of a user's images. Any number of processes may use it at once.
#[derive(Debug, Clone)]
pub struct Store {
    directory: PathBuf,
    options: Options,
}

/// How a [`Store`] fetches images.
#[derive(Debug, Clone)]
pub struct Options {
    /// Limits on the unpacked size of an image.
    pub limits: Limits,
    /// Delay before the first retry of a request. Each further delay is three times as long.
    pub first_pause: Duration,
    /// Container engines to search for an image before trying its registry.
    pub engines: Vec<PathBuf>,
    /// Files with registry credentials, in the format of Docker's `config.json`.
    pub logins: Vec<PathBuf>,
    /// Files that configure mirrors, insecure registries and CAs.
    pub registries: RegistryFiles,
}

impl Default for Options {
    /// Uses Docker and Podman, with their stored credentials and their configuration.
    fn default() -> Options {
        Options {
            limits: Limits::default(),
            first_pause: Duration::from_secs(1),
            engines: vec!["docker".into(), "podman".into()],
            logins: registry::logins::default_files(),
            registries: RegistryFiles::of_user(),
        }
    }
}

impl Store {
    /// The store in this directory, which is created on demand.
    pub fn at(directory: &Path) -> Store {
        Store {
            directory: directory.to_owned(),
            options: Options::default(),
        }
    }

    /// The store in `$XDG_CACHE_HOME/harness/images`, by default `~/.cache/harness/images`.
    pub fn of_user() -> Result<Store, ImageError> {
        let cache = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
        let cache = cache.filter(|directory| directory.is_absolute());
        let cache = cache.or_else(|| Some(std::env::home_dir()?.join(".cache")));
        let cache = cache.ok_or_else(|| {
            Problem::other("no home directory is known; set HOME or XDG_CACHE_HOME").of("the image cache")
        })?;
        Ok(Store::at(&cache.join("harness/images")))
    }

    /// The same store with other options.
    pub fn with(self, options: Options) -> Store {
        Store { options, ..self }
    }

    /// Returns the image if it is stored, without contacting the network or an engine. An archive that has
    /// changed since it was fetched counts as not stored.
    pub fn find(&self, source: &Source) -> Result<Option<Image>, ImageError> {
        self.stored(source).map_err(|problem| problem.of(source))
    }

    fn stored(&self, source: &Source) -> Result<Option<Image>, Problem> {
        let known: Option<NameRecord> = records::read(&self.name_file(&records::key(source)))?;
        if let Some(known) = known.filter(|known| known.state == records::state(source))
            && let Some(image) = self.open(&known.id, source, known.pinned)?
        {
            return Ok(Some(image));
        }
        // The digest may be the config digest, which is the image ID.
        match source.digest() {
            Some(id) => self.open(id, source, source.pinned(id)),
            None => Ok(None),
        }
    }

    /// Opens a complete image and marks it as used.
    fn open(&self, id: &Digest, source: &Source, pinned: String) -> Result<Option<Image>, Problem> {
        let directory = self.image_directory(id);
        let file = directory.join("image.json");
        if !file.exists() {
            return Ok(None);
        }
        let lock_file = directory.with_extension("lock");
        let lock = lock::shared(&lock_file).map_err(Problem::at(&lock_file))?;
        // A concurrent `remove` may have deleted the image in the meantime.
        let Some(record): Option<ImageRecord> = records::read(&file)? else {
            return Ok(None);
        };
        lock.set_modified(SystemTime::now())
            .map_err(Problem::at(&lock_file))?;
        Ok(Some(Image {
            name: source.to_string(),
            id: id.to_string(),
            pinned,
            root: directory.join("root"),
            platform: record.platform,
            config: record.config,
            _in_use: Arc::new(lock),
        }))
    }

    fn image_directory(&self, id: &Digest) -> PathBuf {
        self.directory.join("images").join(id.hex())
    }

    fn name_file(&self, key: &str) -> PathBuf {
        self.directory
            .join("names")
            .join(Digest::of(key.as_bytes()).hex())
    }

    /// Creates the directories and deletes the leftovers of killed processes. Returns a lock that the caller
    /// must hold until the fetch ends.
    fn begin_fetch(&self) -> Result<File, Problem> {
        let unfinished = self.directory.join("unfinished");
        let lock_file = self.directory.join("fetches.lock");
        let begin = || {
            fs::create_dir_all(&self.directory)?;
            if let Some(_alone) = lock::try_exclusive(&lock_file)?
                && unfinished.exists()
            {
                fs::remove_dir_all(&unfinished)?;
            }
            let lock = lock::shared(&lock_file)?;
            for directory in ["images", "names", "blobs", "unfinished"] {
                fs::create_dir_all(self.directory.join(directory))?;
            }
            Ok(lock)
        };
        begin().map_err(|error: std::io::Error| Problem::at(&self.directory)(error))
    }
}

//! Reads archives from `docker save` and `podman save`, and directories in OCI layout.
//!
//! Both index formats are supported: Docker's `manifest.json`, and the `index.json` of the [OCI
//! layout](https://github.com/opencontainers/image-spec/blob/main/image-layout.md).

use std::collections::{HashMap, HashSet};
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use tar::EntryType;
use tempfile::TempDir;

use crate::Platform;
use crate::config::ConfigFile;
use crate::digest::Digest;
use crate::error::Problem;
use crate::manifest::{self, Descriptor, Document};
use crate::progress::{FetchStep, Progress};
use crate::unpack::{Limits, clean, copy, decompress, each_entry};
use history::text::visible;

/// The files of an archive.
pub struct Archive {
    place: Place,
}

enum Place {
    /// A directory that contains the files under their original names.
    Directory(PathBuf),
    /// Temporary copies of the files, by name. A tar stream can hold its files in any order, so they are
    /// extracted first.
    Copies {
        files: HashMap<PathBuf, PathBuf>,
        _directory: TempDir,
    },
}

/// An image in an archive.
pub struct Found {
    pub id: Digest,
    pub file: ConfigFile,
    /// Paths of the layers, the lowest first.
    pub layers: Vec<PathBuf>,
    tags: Vec<String>,
}

/// An image in Docker's `manifest.json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Listed {
    config: String,
    layers: Vec<String>,
    repo_tags: Option<Vec<String>>,
}

impl Archive {
    /// Opens an archive or a directory. The files of an archive are copied to `temporary`.
    pub fn open(
        path: &Path,
        temporary: TempDir,
        limits: Limits,
        progress: &dyn Progress,
    ) -> Result<Archive, Problem> {
        if path.is_dir() {
            let place = Place::Directory(path.to_owned());
            return Ok(Archive { place });
        }
        let file = File::open(path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => Problem::other("there is no such file; check the path"),
            _ => Problem::at(path)(error),
        })?;
        Archive::read(&mut &file, temporary, limits, progress)
    }

    /// Reads an archive, which may be compressed.
    pub fn read(
        content: &mut dyn Read,
        temporary: TempDir,
        limits: Limits,
        progress: &dyn Progress,
    ) -> Result<Archive, Problem> {
        progress.begin(FetchStep::Reading, None);
        let mut files = HashMap::new();
        let mut links = Vec::new();
        let mut copied = Limits { bytes: 0, files: 0 };
        let content = decompress(content).map_err(Problem::damaged)?;
        let read = each_entry(content, |mut entry| {
            let name = clean(&entry.path().map_err(Problem::damaged)?)?;
            copied.add_file(entry.size(), limits)?;
            match (
                entry.header().entry_type(),
                entry.link_name().map_err(Problem::damaged)?,
            ) {
                (EntryType::Regular, _) => {
                    let place = temporary.path().join(copied.files.to_string());
                    let mut file = File::create(&place).map_err(Problem::at(&place))?;
                    copy(&mut entry, &mut file, temporary.path())?;
                    progress.advance(entry.size());
                    files.insert(name, place);
                }
                // Identical layers are stored once, with symbolic links for the duplicates.
                (EntryType::Symlink, Some(target)) => {
                    links.push((clean(&name.parent().unwrap_or(&name).join(target))?, name));
                }
                (EntryType::Link, Some(target)) => links.push((clean(&target)?, name)),
                _ => {}
            }
            Ok(())
        });
        read.map_err(|problem| match problem {
            Problem::Damaged { reason } => no_image(&reason),
            problem => problem,
        })?;
        for (target, name) in links {
            if let Some(place) = files.get(&target).cloned() {
                files.insert(name, place);
            }
        }
        let place = Place::Copies {
            files,
            _directory: temporary,
        };
        Ok(Archive { place })
    }

    /// Finds the image with this ID or, without an ID, the image for this platform.
    pub fn image(&self, id: Option<&Digest>, wanted: &Platform) -> Result<Found, Problem> {
        let mut images = self.images()?;
        if let Some(id) = id {
            let actual = images.first().map_or_default(|image| image.id.to_string());
            return images
                .into_iter()
                .find(|image| image.id == *id)
                .ok_or_else(|| Problem::WrongDigest {
                    part: "the image in it".to_owned(),
                    expected: id.to_string(),
                    actual,
                });
        }
        let first = images.first().map(|image| image.file.platform.clone());
        images.retain(|image| wanted.accepts(&image.file.platform));
        match (images.len(), first) {
            (0, None) => Err(no_image("it has no complete image")),
            (0, Some(actual)) => Err(wanted.mismatch(&actual)),
            (1, _) => Ok(images.remove(0)),
            _ => {
                let text = |image: &Found| format!("{} {}", image.tags.join(" "), image.id).trim().to_owned();
                let images: Vec<String> = images.iter().map(text).collect();
                Err(Problem::Other(format!(
                    "the archive has several images; add the ID of one to the path, as `@sha256:…`: {}",
                    visible(&images.join(", "), 1000)
                )))
            }
        }
    }

    fn images(&self) -> Result<Vec<Found>, Problem> {
        let mut images: Vec<Found> = Vec::new();
        let mut add = |image: Found| {
            if image.file.platform.os != "unknown" && images.iter().all(|other| other.id != image.id) {
                images.push(image);
            }
        };
        if let Some(list) = self.read_document("manifest.json")? {
            let list: Vec<Listed> =
                serde_json::from_slice(&list).map_err(|error| no_image(&error.to_string()))?;
            for listed in list {
                let config = self
                    .read_document(&listed.config)?
                    .ok_or_else(|| no_image("it lacks the config"))?;
                add(self.found(&config, listed.layers, listed.repo_tags.unwrap_or_default())?);
            }
        } else if let Some(index) = self.read_document("index.json")? {
            let mut documents = vec![Document::parse(&index)?];
            let mut listed = Vec::new();
            // Read each manifest lazily and only once, however often it is listed.
            let mut seen = HashSet::new();
            loop {
                let Some(document) = documents.pop() else {
                    let Some(next): Option<Descriptor> = listed.pop() else {
                        break;
                    };
                    // Manifests for other platforms may be listed but absent.
                    if seen.insert(next.digest.clone())
                        && let Some(content) = self.blob(&next)?
                    {
                        documents.push(Document::parse(&content)?);
                    }
                    continue;
                };
                match document {
                    Document::Index(manifests) => listed.extend(manifests),
                    Document::Manifest { config, layers } => {
                        let layers: Vec<String> =
                            layers.iter().map(|layer| blob_name(&layer.digest)).collect();
                        let complete = layers.iter().all(|layer| self.path(layer).is_some());
                        if complete && let Some(config) = self.blob(&config)? {
                            add(self.found(&config, layers, Vec::new())?);
                        }
                    }
                }
            }
        } else {
            return Err(no_image("it has neither `manifest.json` nor `index.json`"));
        }
        Ok(images)
    }

    fn found(&self, config: &[u8], layers: Vec<String>, tags: Vec<String>) -> Result<Found, Problem> {
        let layer = |name: &String| self.path(name).ok_or_else(|| no_image("it lacks a layer"));
        Ok(Found {
            id: Digest::of(config),
            file: ConfigFile::parse(config)?,
            layers: layers.iter().map(layer).collect::<Result<_, _>>()?,
            tags,
        })
    }

    /// Reads a manifest or config. The digest is verified, so an index cannot contain itself.
    fn blob(&self, wanted: &Descriptor) -> Result<Option<Vec<u8>>, Problem> {
        let Some(content) = self.read_document(&blob_name(&wanted.digest))? else {
            return Ok(None);
        };
        wanted
            .digest
            .check(&Digest::of(&content), "a part of the archive")?;
        Ok(Some(content))
    }

    fn read_document(&self, name: &str) -> Result<Option<Vec<u8>>, Problem> {
        let Some(path) = self.path(name) else {
            return Ok(None);
        };
        let content = File::open(&path).and_then(manifest::read);
        manifest::check_size(content.map_err(Problem::at(&path))?).map(Some)
    }

    fn path(&self, name: &str) -> Option<PathBuf> {
        let name = clean(Path::new(name)).ok()?;
        match &self.place {
            Place::Directory(directory) => {
                Some(directory.join(name)).filter(|path| fs::metadata(path).is_ok_and(|file| file.is_file()))
            }
            Place::Copies { files, .. } => files.get(&name).cloned(),
        }
    }
}

fn blob_name(digest: &Digest) -> String {
    format!("blobs/sha256/{}", digest.hex())
}

fn no_image(reason: &str) -> Problem {
    Problem::NotAnImage {
        reason: format!("this is not an image archive: {}", visible(reason, 200)),
    }
}

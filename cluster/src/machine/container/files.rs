//! The files of a node in a container image: its volumes, and its changes to the image.

use crate::sandbox;
use descriptor::Image;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};
use walkdir::WalkDir;

/// The node's directory for its changes to the image.
const CHANGES: &str = "image";

/// The files of a container node. On drop, its changes to the image are deleted, and its data is chowned to
/// the user who runs the harness.
#[derive(Debug)]
pub struct NodeFiles {
    dir: PathBuf,
    data: PathBuf,
    /// Number of containers that the node has had. Each has a separate directory for its changes.
    containers: usize,
}

impl NodeFiles {
    pub fn new(dir: &Path, data: &Path) -> NodeFiles {
        NodeFiles {
            dir: dir.to_owned(),
            data: data.to_owned(),
            containers: 0,
        }
    }

    /// Returns the directory for the next container's changes. As with `docker run`, only volumes outlive a
    /// container.
    pub fn next_changes(&mut self) -> PathBuf {
        if self.containers > 1 {
            // The latest container is still mounted. After an error, the drop tries again.
            let _ = fs::remove_dir_all(self.changes(self.containers - 1));
        }
        self.containers += 1;
        self.changes(self.containers)
    }

    fn changes(&self, container: usize) -> PathBuf {
        match container {
            1 => self.dir.join(CHANGES),
            number => self.dir.join(format!("{CHANGES}-{number}")),
        }
    }
}

impl Drop for NodeFiles {
    fn drop(&mut self) {
        let warn = |directory: &Path, cleaned: io::Result<()>| match cleaned {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                tracing::warn!("cannot clean up {}: {error}", directory.display());
            }
            _ => {}
        };
        for directory in (1..=self.containers).map(|number| self.changes(number)) {
            warn(&directory, fs::remove_dir_all(&directory));
        }
        warn(&self.data, chown_to_harness_user(&self.data));
    }
}

/// Recursively chowns files to the harness's user. Files have other owners only if a program changed its
/// user.
fn chown_to_harness_user(directory: &Path) -> io::Result<()> {
    let own = fs::metadata(directory.parent().unwrap_or(directory))?.uid();
    let mut directories = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        if fs::symlink_metadata(&directory)?.uid() != own {
            lchown(&directory, Some(own), Some(own))?;
        }
        for entry in fs::read_dir(&directory)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                directories.push(entry.path());
            } else if entry.metadata()?.uid() != own {
                lchown(entry.path(), Some(own), Some(own))?;
            }
        }
    }
    Ok(())
}

/// Copies the image's content of each volume into the node's data directory, as Docker does. Call this before
/// the disk is mounted, so that a power failure cannot lose the content.
pub fn fill_volumes(image: &Image, data: &Path) -> io::Result<()> {
    for volume in image.volumes(data) {
        fs::create_dir_all(&volume.machine)?;
        let of_image = sandbox::path_in_image(&image.root, &volume.image);
        if let Some(of_image) = of_image.filter(|found| found.is_dir()) {
            fs::set_permissions(&volume.machine, fs::metadata(&of_image)?.permissions())?;
            copy_directory(&of_image, &volume.machine)?;
        }
    }
    Ok(())
}

fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    for entry in WalkDir::new(from).min_depth(1) {
        let entry = entry?;
        let kind = entry.file_type();
        let copy = to.join(entry.path().strip_prefix(from).expect("the walk begins there"));
        if kind.is_dir() {
            fs::create_dir(&copy)?;
            fs::set_permissions(&copy, fs::metadata(entry.path())?.permissions())?;
        } else if kind.is_symlink() {
            symlink(fs::read_link(entry.path())?, &copy)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), &copy)?;
        }
    }
    Ok(())
}

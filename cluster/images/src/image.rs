//! An image that is ready to be run.

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;

use crate::{Config, ImageError, Platform, User, user};

/// An unpacked image. No process deletes the image while this value exists.
#[derive(Debug, Clone)]
pub struct Image {
    /// The name or path as given by the user.
    pub name: String,
    /// Digest of the config, `sha256:…`, which Docker calls the image ID.
    pub id: String,
    /// A reference that pins exactly this image: `docker.io/library/redis@sha256:…` with the manifest digest,
    /// or `./redis.tar@sha256:…` with the image ID.
    pub pinned: String,
    /// The unpacked root file system. It is shared with other runs, so it must not be modified.
    pub root: PathBuf,
    /// The platform that the image's programs are compiled for.
    pub platform: Platform,
    /// How the image's program is started.
    pub config: Config,
    pub(crate) _in_use: Arc<File>,
}

impl Image {
    /// Finds a user of the image, in one of the forms of [`Config::user`]: `redis`, `999`, `999:999`,
    /// `redis:redis`. An empty name is root.
    pub fn user(&self, name: &str) -> Result<User, ImageError> {
        user::find(&self.root, name).map_err(|problem| problem.of(&self.name))
    }
}

//! The source of an image: a registry name or a path.

mod name;

use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

pub use name::Name;
pub(crate) use name::{DEFAULT_REGISTRY, is_local, without_port};

use crate::digest::Digest;
use crate::{ImageError, error::Problem};

/// The source of an image, as given by the user.
///
/// A string is a path if it begins with `./`, `../`, `/` or `~`, or names an existing file that ends in
/// `.tar`, `.tar.gz` or `.tgz`. Everything else is an image name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// An image in a registry or a local engine: `redis:7`, `quay.io/coreos/etcd@sha256:…`.
    Name(Name),
    /// A `docker save` archive, or a directory in OCI layout.
    Path(ImagePath),
}

/// The path of an archive or a directory, with an image ID if the user gave one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImagePath {
    typed: String,
    pub(crate) path: PathBuf,
    pub(crate) id: Option<Digest>,
}

impl Source {
    /// Parses a source, and makes a relative path absolute by resolving it against the given directory.
    pub fn in_directory(text: &str, directory: &Path) -> Result<Source, ImageError> {
        let typed = text.rsplit_once("@sha256:").map_or(text, |(typed, _)| typed);
        if typed.starts_with('~') || !is_path(typed, directory) {
            return text.parse();
        }
        let path = std::path::absolute(directory.join(text))
            .map_err(|error| Problem::at(directory)(error).of(text))?;
        path.display().to_string().parse()
    }

    /// The manifest or config digest that the user specified.
    pub(crate) fn digest(&self) -> Option<&Digest> {
        match self {
            Source::Name(name) => name.digest.as_ref(),
            Source::Path(path) => path.id.as_ref(),
        }
    }

    /// A reference that pins the image to this digest.
    pub(crate) fn pinned(&self, digest: &Digest) -> String {
        match self {
            Source::Name(name) => name.pinned(digest),
            Source::Path(path) => path.pinned(digest),
        }
    }
}

impl ImagePath {
    /// A reference that pins the image to this ID.
    pub(crate) fn pinned(&self, id: &Digest) -> String {
        format!("{}@{id}", self.typed)
    }
}

impl FromStr for Source {
    type Err = ImageError;

    fn from_str(text: &str) -> Result<Source, ImageError> {
        let (typed, id) = match text.rsplit_once("@sha256:") {
            Some((typed, digits)) => (typed, Some(format!("sha256:{digits}"))),
            None => (text, None),
        };
        let invalid = |reason: &str| Problem::other(reason).of(text);
        if !is_path(typed, Path::new("")) {
            return text.parse().map(Source::Name).map_err(invalid);
        }
        let id = id.map(Digest::try_from).transpose().map_err(invalid)?;
        let path = match (typed.strip_prefix("~/"), std::env::home_dir()) {
            (Some(rest), Some(home)) => home.join(rest),
            _ => PathBuf::from(typed),
        };
        let typed = typed.to_owned();
        Ok(Source::Path(ImagePath { typed, path, id }))
    }
}

fn is_path(text: &str, directory: &Path) -> bool {
    ["./", "../", "/", "~"]
        .iter()
        .any(|start| text.starts_with(start))
        || matches!(text, "." | "..")
        || [".tar", ".tar.gz", ".tgz"].iter().any(|end| text.ends_with(end)) && directory.join(text).is_file()
}

impl fmt::Display for Source {
    /// Writes the source as given by the user.
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Source::Name(name) => name.fmt(f),
            Source::Path(ImagePath { typed, id: None, .. }) => f.write_str(typed),
            Source::Path(path @ ImagePath { id: Some(id), .. }) => f.write_str(&path.pinned(id)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prefix_distinguishes_paths_from_names() {
        for text in ["./redis.tar", "../redis", "/tmp/redis", "~/redis.tar"] {
            let source: Source = text.parse().unwrap();
            assert!(matches!(source, Source::Path(_)), "{text}");
            assert_eq!(source.to_string(), text);
        }
        for text in ["redis", "redis.tar", "quay.io/a/b:c"] {
            assert!(matches!(text.parse(), Ok(Source::Name(_))), "{text}");
        }
    }

    #[test]
    fn relative_paths_resolve_against_the_given_directory() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("redis.tar"), "").unwrap();
        let read = |text| Source::in_directory(text, directory.path()).unwrap().to_string();
        let archive = directory.path().join("redis.tar").display().to_string();
        assert_eq!(
            (read("./redis.tar"), read("redis.tar")),
            (archive.clone(), archive)
        );
        assert_eq!(
            (read("redis:7"), read("other.tar")),
            ("redis:7".to_owned(), "other.tar".to_owned())
        );
    }

    #[test]
    fn a_path_may_have_the_id_of_its_image() {
        let id = Digest::of(b"");
        let text = format!("./redis.tar@{id}");
        let source: Source = text.parse().unwrap();
        assert_eq!(source.digest(), Some(&id));
        assert_eq!(source.to_string(), text);
        assert!("./redis.tar@sha256:12".parse::<Source>().is_err());
    }
}

//! Errors of this crate. Each names the image, the problem and a remedy.

use history::text::{file_size, visible};
use std::io;
use std::path::{Path, PathBuf};

/// An image that could not be found, fetched or unpacked.
#[derive(Debug, thiserror::Error)]
#[error("{image}: {problem}")]
pub struct ImageError {
    /// The image as given by the user.
    pub image: String,
    /// The problem, for callers to match on.
    pub problem: Problem,
}

/// A problem with an image. Only the problems that callers need to distinguish have a separate variant.
///
/// Text from servers and archives is escaped and truncated.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum Problem {
    #[error(
        "{registry} has no such image, or it is private; check name and tag, or run `docker login {registry}`"
    )]
    NotFound { registry: String },
    #[error("{registry} requires a login; run `docker login {registry}`, or check the name")]
    LoginNeeded { registry: String },
    #[error("no connection to {registry}: {reason}; check the network and the proxy")]
    Unreachable { registry: String, reason: String },
    #[error("no secure connection to {registry}: {reason}; {remedy}")]
    Tls {
        registry: String,
        reason: String,
        remedy: String,
    },
    #[error("{registry}; the mirrors failed too: {}", .mirrors.join("; "))]
    WithMirrors {
        registry: Box<Problem>,
        mirrors: Vec<String>,
    },
    #[error("{part} has the digest {actual} instead of {expected}; fetch the image again")]
    WrongDigest {
        part: String,
        expected: String,
        actual: String,
    },
    #[error("{reason}; create the archive with `docker save`")]
    NotAnImage { reason: String },
    #[error("the image is damaged, or this is not an image: {reason}")]
    Damaged { reason: String },
    #[error(
        "the disk of {} is full{}; free some space, for example with `harness gc --images`",
        .directory.display(),
        size(.needed)
    )]
    DiskFull { directory: PathBuf, needed: Option<u64> },
    #[error("{0}")]
    Other(String),
}

impl Problem {
    /// Whether the registry has no such image for this user, or cannot be reached.
    pub fn is_missing(&self) -> bool {
        match self {
            Problem::NotFound { .. } | Problem::LoginNeeded { .. } => true,
            Problem::WithMirrors { registry, .. } => registry.is_missing(),
            other => other.is_unreachable(),
        }
    }

    /// Whether the server sent no response.
    pub(crate) fn is_unreachable(&self) -> bool {
        matches!(self, Problem::Unreachable { .. } | Problem::Tls { .. })
    }

    /// Adds the image's name.
    pub(crate) fn of(self, image: impl ToString) -> ImageError {
        ImageError {
            image: visible(&image.to_string(), 300),
            problem: self,
        }
    }

    /// An image that violates its format.
    pub(crate) fn damaged(reason: impl ToString) -> Problem {
        Problem::Damaged {
            reason: visible(&reason.to_string(), 200),
        }
    }

    pub(crate) fn other(text: impl Into<String>) -> Problem {
        Problem::Other(text.into())
    }

    pub(crate) fn too_large(limit: u64, what: &str) -> Problem {
        Problem::Other(format!(
            "the image has more than {limit} {what}, so it is not unpacked"
        ))
    }

    /// For `map_err`: converts the error of an I/O operation on `path`.
    pub(crate) fn at<E: Into<io::Error>>(path: &Path) -> impl FnOnce(E) -> Problem {
        move |source| {
            let source = source.into();
            match source.kind() {
                io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Problem::DiskFull {
                    directory: path.to_owned(),
                    needed: None,
                },
                _ => Problem::Other(format!("cannot use {}: {source}", path.display())),
            }
        }
    }

    /// Adds the number of bytes that the step needs, if the disk is full.
    pub(crate) fn needing(self, bytes: u64) -> Problem {
        match self {
            Problem::DiskFull { directory, .. } => Problem::DiskFull {
                directory,
                needed: Some(bytes),
            },
            other => other,
        }
    }
}

fn size(bytes: &Option<u64>) -> String {
    match bytes {
        None => String::new(),
        Some(bytes) => format!(" ({} needed)", file_size(*bytes)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn untrusted_text_is_escaped_and_truncated() {
        assert_eq!(visible("\u{1b}[2Jhi\n", 100), "\\u{1b}[2Jhi\\u{a}");
        assert_eq!(visible("äöüß", 3), "äöü…");
    }

    #[test]
    fn messages_name_the_image_and_a_remedy() {
        let registry = "quay.io".to_owned();
        assert_eq!(
            Problem::LoginNeeded { registry }.of("etcd").to_string(),
            "etcd: quay.io requires a login; run `docker login quay.io`, or check the name"
        );
        let full = Problem::at(Path::new("/cache"))(io::Error::from(io::ErrorKind::StorageFull));
        assert_eq!(
            full.needing(2_500_000).to_string(),
            "the disk of /cache is full (2.5 MB needed); free some space, for example with `harness gc --images`"
        );
    }
}

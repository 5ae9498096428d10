//! The error of operations whose callers only report it. Where a caller decides by the cause, there is an
//! enum instead, such as [`crate::StartError`].

use crate::sandbox::Missing;
use std::fmt::Display;
use std::io;
use std::path::Path;

/// Why something did not work, as a whole phrase: what, where, and the way out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct Error {
    text: String,
    missing: Option<Box<Missing>>,
}

/// An [`Error`] from the arguments of `format!`.
macro_rules! failure {
    ($($arguments:tt)+) => {
        $crate::Error::new(format!($($arguments)+))
    };
}
pub(crate) use failure;

impl Error {
    pub(crate) fn new(text: String) -> Error {
        Error { text, missing: None }
    }

    /// The error of a machine that lacks something. `what` is the step that needs it.
    pub(crate) fn lacking(what: impl Display, missing: Missing) -> Error {
        Error {
            text: format!("cannot {what}: {missing}"),
            missing: Some(Box::new(missing)),
        }
    }

    /// Wraps the error of a directory or file of the run.
    pub(crate) fn directory(path: &Path) -> impl FnOnce(io::Error) -> Error {
        move |source| failure!("cannot create {}: {source}", path.display())
    }

    /// What this machine lacks, if that is the cause.
    pub fn missing(&self) -> Option<&Missing> {
        self.missing.as_deref()
    }
}

/// An agent reports its errors as texts.
impl From<Error> for String {
    fn from(error: Error) -> String {
        error.text
    }
}

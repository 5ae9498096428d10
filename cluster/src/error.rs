//! The error of operations whose callers only report it. Where a caller decides by the cause, there is an
//! enum instead, such as `StartError`.

use std::fmt::{self, Display};
use std::io;
use std::path::Path;
use std::sync::Arc;

type Source = dyn std::error::Error + Send + Sync;

/// What failed, where, and how to fix it. The message includes that of its source.
#[derive(Debug, Clone)]
pub struct Error {
    message: String,
    source: Option<Arc<Source>>,
}

/// An [`Error`] without a source, from the arguments of `format!`.
macro_rules! failure {
    ($($arguments:tt)+) => {
        $crate::error::Error::new(format!($($arguments)+))
    };
}
pub(crate) use failure;

impl Error {
    pub(crate) fn new(message: String) -> Error {
        Error {
            message,
            source: None,
        }
    }

    /// The error `{context}: {source}`.
    pub(crate) fn caused_by(context: impl Display, source: impl Into<Box<Source>>) -> Error {
        let source = source.into();
        Error {
            message: format!("{context}: {source}"),
            source: Some(source.into()),
        }
    }

    /// The error of a machine that lacks something. `step` is what needs it.
    pub(crate) fn lacking(step: impl Display, missing: Missing) -> Error {
        Error::caused_by(format_args!("cannot {step}"), missing)
    }

    /// Wraps the error of a directory or file of the run.
    pub(crate) fn directory(path: &Path) -> impl FnOnce(io::Error) -> Error {
        move |source| Error::caused_by(format_args!("cannot create {}", path.display()), source)
    }

    /// What this machine lacks, if that is the cause.
    pub fn missing(&self) -> Option<&Missing> {
        self.source.as_deref()?.downcast_ref()
    }
}

impl Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(self.source.as_deref()?)
    }
}

/// Conversions of errors whose message needs no context.
macro_rules! transparent {
    ($($source:ty),+) => {$(
        impl From<$source> for Error {
            fn from(source: $source) -> Error {
                Error {
                    message: source.to_string(),
                    source: Some(Arc::new(source)),
                }
            }
        }
    )+};
}
transparent!(io::Error, Missing, descriptor::Invalid);

impl From<disk::Error> for Error {
    fn from(error: disk::Error) -> Error {
        let message = error.to_string();
        let source: Arc<Source> = match error {
            disk::Error::Unsupported { source, .. } => Arc::new(Missing::new(source.reason, source.fix)),
            other => Arc::new(other),
        };
        Error {
            message,
            source: Some(source),
        }
    }
}

/// Adds the failed step to an error.
pub(crate) trait Context<T> {
    fn context(self, context: impl Display) -> Result<T, Error>;
}

impl<T, E: Into<Box<Source>>> Context<T> for Result<T, E> {
    fn context(self, context: impl Display) -> Result<T, Error> {
        self.map_err(|source| Error::caused_by(context, source))
    }
}

/// What is missing, and how to get it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
#[error("{reason}; {fix}")]
pub struct Missing {
    /// What this machine lacks or refuses.
    pub reason: String,
    /// The remedy, as a command where possible.
    pub fix: String,
}

impl Missing {
    pub(crate) fn new(reason: impl Into<String>, fix: impl Into<String>) -> Missing {
        let (reason, fix) = (reason.into(), fix.into());
        Missing { reason, fix }
    }
}

//! The validation error type. [`crate::DescriptorError`] adds the position in the file.

/// A validation error: the problem, and the allowed values.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Invalid(pub(crate) String);

/// Builds an [`Invalid`] from `format!` arguments.
macro_rules! invalid {
    ($($arguments:tt)+) => {
        $crate::Invalid(format!($($arguments)+))
    };
}
pub(crate) use invalid;

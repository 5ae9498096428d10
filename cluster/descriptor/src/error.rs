//! The error of validation. [`crate::DescriptorError`] adds the position in the file.

/// Why a value is invalid, and what is allowed instead.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Invalid(pub(crate) String);

/// An [`Invalid`] from the arguments of `format!`.
macro_rules! invalid {
    ($($arguments:tt)+) => {
        $crate::Invalid(format!($($arguments)+))
    };
}
pub(crate) use invalid;

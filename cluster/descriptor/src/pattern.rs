//! Regular expressions in descriptors and schedules.

use crate::Invalid;
use crate::error::invalid;
use regex::bytes::{Regex, RegexBuilder};

/// Maximum size of a compiled pattern.
const PATTERN_BYTES_MAX: usize = 1 << 20;

/// Compiles a regular expression from a descriptor or a schedule.
///
/// # Errors
/// If it is invalid or too large. The message quotes it.
pub fn compile_pattern(expression: &str) -> Result<Regex, Invalid> {
    let compiled = RegexBuilder::new(expression)
        .size_limit(PATTERN_BYTES_MAX)
        .build();
    compiled.map_err(|error| invalid!("invalid regular expression {expression:?}: {error}"))
}

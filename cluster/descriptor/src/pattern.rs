//! Regular expressions in descriptors and schedules.

use crate::Invalid;
use crate::error::invalid;
use crate::placeholders::RequestVariable;
use crate::plain_text;
use crate::template::Variable;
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

/// A regular expression whose placeholders match their values literally.
#[derive(Debug, Clone)]
pub(crate) struct Pattern {
    source: String,
    /// Has a sample value for each placeholder, until the pattern is [filled](Pattern::filled).
    pub regex: Regex,
}

impl Pattern {
    pub fn new<V: Variable>(source: &str) -> Result<Pattern, Invalid> {
        Ok(Pattern {
            regex: compile_pattern(&plain_text::fill(source, |_: V| "1".to_owned()))?,
            source: source.to_owned(),
        })
    }

    pub fn source(&self) -> &str {
        &self.source
    }

    pub fn filled<V: Variable>(&self, value_of: impl Fn(V) -> String) -> Pattern {
        let source = plain_text::fill(&self.source, |variable| regex::escape(&value_of(variable)));
        if source == self.source {
            return self.clone();
        }
        // A value can make the expression too large. It then matches nothing, so the outcome is unknown.
        let regex = compile_pattern(&source).or_else(|_| compile_pattern(r"[^\s\S]"));
        Pattern {
            regex: regex.expect("the last expression is valid"),
            source,
        }
    }
}

/// Whether the `match` of a response rule has a capture group.
pub(crate) fn has_group(source: &str) -> bool {
    Pattern::new::<RequestVariable>(source).is_ok_and(|pattern| pattern.regex.captures_len() > 1)
}

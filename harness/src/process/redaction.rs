//! Redacts secrets from this process's output: stderr, the display, `harness.log` and events.
//!
//! The crate `results` redacts the documents of a run.

use results::Redaction;
use std::borrow::Cow;
use std::sync::{LazyLock, PoisonError, RwLock};

static REDACTION: LazyLock<RwLock<Redaction>> = LazyLock::new(RwLock::default);

/// Also applies this redaction from now on.
pub fn configure(redaction: Redaction) {
    REDACTION
        .write()
        .unwrap_or_else(PoisonError::into_inner)
        .extend(redaction);
}

/// Returns the text without its redacted parts, and without the descriptor's secrets.
pub fn apply(text: &str) -> Cow<'_, str> {
    let redaction = REDACTION.read().unwrap_or_else(PoisonError::into_inner);
    match protocols::secret::mask(text) {
        Cow::Borrowed(text) => redaction.apply(text),
        Cow::Owned(masked) => Cow::Owned(redaction.apply(&masked).into_owned()),
    }
}

/// Returns a stored command line with its secrets redacted.
pub fn arguments(argv: &[String]) -> Vec<String> {
    let mut redaction = Redaction::of_arguments(argv);
    redaction.extend(REDACTION.read().unwrap_or_else(PoisonError::into_inner).clone());
    redaction.arguments(argv)
}

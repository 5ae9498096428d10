//! Redacts secrets from this process's output: stderr, the display, `harness.log` and events.
//!
//! The crate `results` redacts the documents of a run. A process works on one run or campaign, so one regular
//! expression is enough.

use results::Redaction;
use std::borrow::Cow;
use std::sync::OnceLock;

static REDACTION: OnceLock<Redaction> = OnceLock::new();

/// Applies this redaction from now on. Until then, only the passwords of URLs are hidden.
pub fn configure(redaction: Redaction) {
    // Later calls, for another system of a campaign or for `--confirm`, have the same expression.
    let _ = REDACTION.set(redaction);
}

/// Returns the text without its redacted parts.
pub fn apply(text: &str) -> Cow<'_, str> {
    REDACTION.get().unwrap_or(&Redaction::default()).apply(text)
}

/// Returns a stored command line with its secrets redacted.
pub fn arguments(argv: &[String]) -> Vec<String> {
    Redaction::of_arguments(argv).arguments(argv)
}

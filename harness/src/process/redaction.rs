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

/// Returns the text without its redacted parts, and without the descriptor's secrets.
pub fn apply(text: &str) -> Cow<'_, str> {
    let default = Redaction::default();
    let redaction = REDACTION.get().unwrap_or(&default);
    match protocols::secret::mask(text) {
        Cow::Borrowed(text) => redaction.apply(text),
        Cow::Owned(masked) => Cow::Owned(redaction.apply(&masked).into_owned()),
    }
}

/// Returns a stored command line with its secrets redacted.
pub fn arguments(argv: &[String]) -> Vec<String> {
    Redaction::of_arguments(argv).arguments(argv)
}

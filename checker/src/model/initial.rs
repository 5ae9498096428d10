//! The initial value of registers: null, unless the history or the user sets another value.
//!
//! The value is stored in the history ([`history::Values::initial`]), so that the check, the legal orders and
//! the counterexamples all start from the same state.

use crate::verdict::sentence;
use crate::{Capability, Model, Violation};
use history::History;
use std::str::FromStr;

/// Initial value of every register, as in Jepsen's `(cas-register 0)`.
///
/// ```
/// use checker::{Initial, Model, Verdict, check};
///
/// let read = br#"{"process":0,"type":"invoke","f":"read","value":null}
/// {"process":0,"type":"ok","f":"read","value":0}
/// "#;
/// let mut history = history::read_bytes(read)?;
/// assert_eq!(check(&history, Model::CasRegister)?.verdict, Verdict::Invalid);
/// Model::CasRegister.set_initial(&mut history, &"0".parse::<Initial>()?)?;
/// assert_eq!(check(&history, Model::CasRegister)?.verdict, Verdict::Valid);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Initial(serde_json::Value);

/// Reason why an initial value cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InitialError {
    /// The text is neither JSON nor a bare word.
    #[error("invalid JSON `{0}`: put a string with such characters in quotes, '\"...\"'")]
    NotJson(String),
    /// The model has a fixed initial state.
    #[error(
        "the initial state of `{0}` is fixed; only registers, and transactions on registers, take an initial value"
    )]
    NotARegister(&'static str),
}

impl From<serde_json::Value> for Initial {
    fn from(value: serde_json::Value) -> Initial {
        Initial(value)
    }
}

impl FromStr for Initial {
    type Err = InitialError;

    /// Parses JSON; a bare word is a string.
    fn from_str(text: &str) -> Result<Initial, InitialError> {
        match serde_json::from_str(text) {
            Ok(value) => Ok(Initial(value)),
            Err(_) if is_word(text) => Ok(Initial(text.into())),
            Err(_) => Err(InitialError::NotJson(text.to_owned())),
        }
    }
}

impl Model {
    /// Sets the initial value of all registers in a history.
    ///
    /// # Errors
    /// Fails if the model has no registers.
    pub fn set_initial(self, history: &mut History, initial: &Initial) -> Result<(), InitialError> {
        if !self.has(Capability::InitialValue) {
            return Err(InitialError::NotARegister(self.name()));
        }
        history.values.set_initial(&initial.0);
        Ok(())
    }
}

/// Whether a string can be written without quotes, both in a shell and as an alternative to JSON.
fn is_word(text: &str) -> bool {
    let is_plain = |c: char| c.is_alphanumeric() || "_-.:/".contains(c);
    text.starts_with(|c: char| c.is_alphabetic() || c == '_') && text.chars().all(is_plain)
}

/// The value as an argument of `--initial`; `None` if it is long or has to be escaped in a shell.
pub(crate) fn as_argument(json: &str) -> Option<String> {
    const CHARS_MAX: usize = 40;
    let text = serde_json::from_str::<String>(json).ok();
    let is_short = json.chars().count() <= CHARS_MAX;
    let is_number = json.parse::<f64>().is_ok();
    match text {
        // The string `true` would be parsed as JSON.
        Some(text) if is_word(&text) && serde_json::from_str::<serde_json::Value>(&text).is_err() => {
            is_short.then_some(text)
        }
        _ => (is_short && is_number).then(|| json.to_owned()),
    }
}

pub(crate) fn valid_hint(json: &str, argument: &str) -> String {
    let value = sentence::value(json);
    format!("The history is valid if registers initially hold {value}: pass `--initial {argument}`.")
}

pub(crate) fn add_hint<'a>(violations: impl Iterator<Item = &'a mut Violation>, hint: &str) {
    let (hint, spans) = sentence::split(&format!(" {hint}"));
    for violation in violations {
        if let Some(reason) = violation.reasons.first_mut() {
            reason.sentence.push_str(&hint);
            reason.spans.extend_from_slice(&spans);
        }
        match violation.rule.as_mut().or(violation.detail.last_mut()) {
            // A summary shows only the reasons and the rule.
            Some(last) if violation.reasons.is_empty() => last.push_str(&hint),
            _ => violation.detail.push(hint.trim_start().to_owned()),
        }
    }
}

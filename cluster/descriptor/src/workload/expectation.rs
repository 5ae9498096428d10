//! The response that a request in a sequence needs, and the values that it gives to later requests: the keys
//! `status`, `match`, `where` and `capture`.
//!
//! The `before` requests of an operation and the hooks of a node are such sequences. Read next: `capture`.

use crate::error::invalid;
use crate::secret::Captured;
use crate::template::{Template, Variable};
use crate::workload::capture::{Capture, CaptureName};
use crate::workload::condition::{Body, Conditions, Pointer};
use crate::workload::status::StatusSet;
use crate::workload::values::plain;
use crate::{Invalid, compile_pattern};
use history::text::visible;
use protocols::connector::HttpResponse;
use protocols::{json, secret};
use regex::bytes::Regex;
use serde_json::Value;
use std::collections::BTreeMap;

/// Length limit of a quotation from a response, in characters.
const EXCERPT_CHARS_MAX: usize = 120;

/// Why a sequence of requests cannot continue after a response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UnexpectedResponse {
    /// The status, `match` or `where` does not hold.
    #[error("{0}")]
    Condition(String),
    /// The request has succeeded, but a value of `capture` is missing or unusable.
    #[error("{0}")]
    Capture(String),
}

#[derive(Debug, Clone)]
pub(crate) struct Expectation<V> {
    status: Option<StatusSet>,
    pattern: Option<Regex>,
    /// Pointers, with their conditions.
    conditions: Vec<(Template<V>, Expected<V>)>,
    pub captures: BTreeMap<CaptureName, Capture>,
}

#[derive(Debug, Clone)]
enum Expected<V> {
    /// A string with placeholders. It is compared as text, so that `"{old}"` also matches a number.
    Text(Template<V>),
    /// The number of elements of a list or an object.
    Length(Template<V>),
    /// Any condition of a rule in `answers`.
    Fixed(Value),
}

impl<V: Variable> Expected<V> {
    fn parse(raw: Value) -> Result<Expected<V>, Invalid> {
        let length = raw
            .get("length")
            .filter(|_| raw.as_object().is_some_and(|table| table.len() == 1));
        match (length, raw.as_str()) {
            (Some(length), _) if length.is_u64() || length.is_string() => {
                Template::parse(&plain(length)).map(Expected::Length)
            }
            (Some(_), _) => Err(invalid!(
                "`length` needs a number, or a placeholder such as \"{{count}}\""
            )),
            (None, Some(text)) if text.contains('{') => Template::parse(text).map(Expected::Text),
            (None, _) => Ok(Expected::Fixed(raw)),
        }
    }
}

impl<V> Default for Expectation<V> {
    /// Accepts every successful response.
    fn default() -> Self {
        Expectation {
            status: None,
            pattern: None,
            conditions: Vec::new(),
            captures: BTreeMap::new(),
        }
    }
}

fn fixed(pointer: String, condition: &Value) -> Result<Conditions, Invalid> {
    Conditions::try_from(BTreeMap::from([(Pointer::try_from(pointer)?, condition.clone())]))
}

impl<V: Variable> Expectation<V> {
    pub fn new(
        status: Option<StatusSet>,
        pattern: Option<String>,
        raw_conditions: BTreeMap<String, Value>,
        captures: BTreeMap<CaptureName, Capture>,
    ) -> Result<Expectation<V>, Invalid> {
        let mut conditions = Vec::new();
        for (pointer, raw) in raw_conditions {
            let at = |reason| invalid!("where {pointer:?}: {reason}");
            let (template, expected) = (
                Template::parse(&pointer).map_err(at)?,
                Expected::parse(raw).map_err(at)?,
            );
            let example = template.fill(|_| "1".to_owned());
            match &expected {
                Expected::Fixed(condition) => drop(fixed(example, condition)?),
                _ => drop(Pointer::try_from(example)?),
            }
            conditions.push((template, expected));
        }
        Ok(Expectation {
            status,
            pattern: pattern.as_deref().map(compile_pattern).transpose()?,
            conditions,
            captures,
        })
    }

    pub fn templates(&self) -> impl Iterator<Item = &Template<V>> {
        self.conditions.iter().flat_map(|(pointer, expected)| {
            let text = match expected {
                Expected::Text(text) | Expected::Length(text) => Some(text),
                Expected::Fixed(_) => None,
            };
            std::iter::once(pointer).chain(text)
        })
    }

    /// Whether anything depends on the text of the response.
    pub fn reads_body(&self) -> bool {
        self.pattern.is_some() || !self.conditions.is_empty() || !self.captures.is_empty()
    }

    /// Checks a response, and returns the values that it captures.
    pub fn check(
        &self,
        response: &HttpResponse,
        fill: &dyn Fn(&Template<V>) -> String,
    ) -> Result<Captured, UnexpectedResponse> {
        let reader = json::Reader::default();
        let body = Body::read(&response.body, &reader);
        let unmet = |reason: Invalid| UnexpectedResponse::Condition(reason.to_string());
        self.check_status(response).map_err(unmet)?;
        if let Some(name) = reader.repeated().filter(|_| self.reads_body()) {
            let name = excerpt(&name);
            return Err(unmet(invalid!(
                "the response has the key \"{name}\" twice, with different values"
            )));
        }
        if let Some(pattern) = self
            .pattern
            .as_ref()
            .filter(|it| !it.is_match(response.body.trim_ascii()))
        {
            return Err(unmet(invalid!("the response has no match of '{pattern}'")));
        }
        for (pointer, expected) in &self.conditions {
            let pointer = fill(&pointer.with_secrets(&|text| text.replace('~', "~0").replace('/', "~1")));
            check_condition(body.document(), pointer, expected, fill).map_err(unmet)?;
        }
        let read = |(name, capture): (&CaptureName, &Capture)| match capture.read(response, &body) {
            Ok(text) => Ok((name.0.clone(), text)),
            Err(reason) => Err(UnexpectedResponse::Capture(format!(
                "cannot capture {}: {reason}",
                name.0
            ))),
        };
        self.captures.iter().map(read).collect()
    }

    fn check_status(&self, response: &HttpResponse) -> Result<(), Invalid> {
        let status = response.status;
        let is_success = protocols::status::is_success(status);
        let expected = match &self.status {
            Some(set) if !set.contains(status) => set.to_string(),
            None if !is_success => "2xx".to_owned(),
            _ => return Ok(()),
        };
        let text = excerpt(String::from_utf8_lossy(&response.body).trim());
        let status = protocols::status::name(status);
        // A successful response may contain a secret that is not yet known.
        if text.is_empty() || is_success {
            Err(invalid!("status {status}, not {expected}"))
        } else {
            Err(invalid!("status {status}, not {expected}: {text}"))
        }
    }
}

fn check_condition<V: Variable>(
    document: &Value,
    pointer: String,
    expected: &Expected<V>,
    fill: &dyn Fn(&Template<V>) -> String,
) -> Result<(), Invalid> {
    let actual = document.pointer(&pointer);
    let length = actual.and_then(|it| {
        it.as_array()
            .map(Vec::len)
            .or(it.as_object().map(serde_json::Map::len))
    });
    let (holds, wanted) = match expected {
        Expected::Text(text) => {
            let text = fill(text);
            (actual.is_some_and(|actual| plain(actual) == text), excerpt(&text))
        }
        Expected::Length(text) => {
            let text = fill(text);
            (
                length.is_some_and(|length| length.to_string() == text),
                format!("length {}", excerpt(&text)),
            )
        }
        Expected::Fixed(condition) => (
            fixed(pointer.clone(), condition)?.hold(document),
            condition.to_string(),
        ),
    };
    if holds {
        return Ok(());
    }
    let found = match (actual, length) {
        (_, Some(length)) => format!("length {length}"),
        (Some(actual), _) => excerpt(&actual.to_string()),
        (None, _) => "nothing".to_owned(),
    };
    Err(invalid!(
        "expected {wanted} at \"{}\", but found {found}",
        excerpt(&pointer)
    ))
}

fn excerpt(text: &str) -> String {
    visible(&secret::mask(text), EXCERPT_CHARS_MAX)
}

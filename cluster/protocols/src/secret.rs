//! The secrets that this process knows, and their removal from text and bytes.
//!
//! The list belongs to the process, because a node may echo a secret into any log, error or packet, and a
//! process executes one run. Code that stores or prints such data calls [`mask`] or [`overwrite`] first. The
//! `descriptor` crate reads the secrets.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use memchr::memmem;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use std::borrow::Cow;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{PoisonError, RwLock, RwLockReadGuard};

/// Minimum length of a secret. A shorter text occurs everywhere.
pub const BYTES_MIN: usize = 4;
/// Maximum length of a secret in any encoding.
pub const ENCODED_BYTES_MAX: usize = 64 << 10;
/// Number of temporary secrets that stay hidden. The system under test determines how many there are.
const TEMPORARY_MAX: usize = 256;
const MASK: &str = "███";
/// The mark at which `history::text::visible` has truncated a text.
const ELLIPSIS: &str = "…";

static KNOWN: RwLock<Secrets> = RwLock::new(Secrets::new());

#[derive(Debug)]
struct Secrets {
    permanent: Vec<String>,
    temporary: VecDeque<String>,
}

fn known() -> RwLockReadGuard<'static, Secrets> {
    KNOWN.read().unwrap_or_else(PoisonError::into_inner)
}

/// Hides a secret from now on, also in the encodings of URLs, JSON and base64.
pub fn hide(secret: &str) {
    KNOWN.write().unwrap_or_else(PoisonError::into_inner).add(secret);
}

/// Hides a text that was derived from a secret during the run, such as a session token.
pub fn hide_temporary(text: &str) {
    let mut known = KNOWN.write().unwrap_or_else(PoisonError::into_inner);
    if (BYTES_MIN..=ENCODED_BYTES_MAX).contains(&text.len()) && known.all().all(|other| other != text) {
        known.temporary.truncate(TEMPORARY_MAX - 1);
        known.temporary.push_front(text.to_owned());
    }
}

/// Whether this process knows any secret.
pub fn exist() -> bool {
    known().all().next().is_some()
}

/// Whether the bytes contain a secret.
pub fn is_in(bytes: &[u8]) -> bool {
    known()
        .all()
        .any(|secret| memmem::find(bytes, secret.as_bytes()).is_some())
}

/// Whether a string or a field name in the value contains a secret.
pub fn is_in_json(value: &Value) -> bool {
    let mut values = Vec::from_iter(exist().then_some(value));
    while let Some(value) = values.pop() {
        match value {
            Value::String(text) if is_in(text.as_bytes()) => return true,
            Value::Object(fields) if fields.keys().any(|name| is_in(name.as_bytes())) => return true,
            Value::Object(fields) => values.extend(fields.values()),
            Value::Array(elements) => values.extend(elements),
            _ => {}
        }
    }
    false
}

/// Replaces each secret with `███`.
pub fn mask(text: &str) -> Cow<'_, str> {
    match mask_bytes(text.as_bytes()) {
        Cow::Borrowed(_) => Cow::Borrowed(text),
        Cow::Owned(bytes) => Cow::Owned(String::from_utf8_lossy(&bytes).into_owned()),
    }
}

/// Like [`mask`], for text that may not be UTF-8.
pub fn mask_bytes(bytes: &[u8]) -> Cow<'_, [u8]> {
    known().mask(bytes)
}

/// Replaces each byte of a secret with `*`, for binary formats that need their lengths. Returns whether there
/// was a secret.
pub fn overwrite(bytes: &mut [u8]) -> bool {
    let ranges = known().ranges(bytes);
    ranges.iter().for_each(|range| bytes[range.clone()].fill(b'*'));
    !ranges.is_empty()
}

/// Encodes everything except the unreserved characters of RFC 3986, section 2.3.
pub fn percent_encode(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

impl Secrets {
    const fn new() -> Secrets {
        Secrets {
            permanent: Vec::new(),
            temporary: VecDeque::new(),
        }
    }

    fn add(&mut self, secret: &str) {
        let quoted = Value::from(secret).to_string();
        let in_json = quoted[1..quoted.len() - 1].to_owned();
        let in_sql = secret.replace('\'', "''");
        for form in [
            secret.to_owned(),
            in_json,
            in_sql,
            percent_encode(secret),
            BASE64.encode(secret),
        ] {
            if form.len() >= BYTES_MIN && !self.permanent.contains(&form) {
                self.permanent.push(form);
            }
        }
    }

    fn all(&self) -> impl Iterator<Item = &String> {
        self.permanent.iter().chain(&self.temporary)
    }

    /// The positions of the secrets, ordered by their starts. They may overlap.
    fn ranges(&self, bytes: &[u8]) -> Vec<Range<usize>> {
        let mut ranges = Vec::new();
        for secret in self.all().map(String::as_bytes) {
            ranges.extend(memmem::find_iter(bytes, secret).map(|start| start..start + secret.len()));
            // A message may have been truncated in the middle of the secret.
            for end in memmem::find_iter(bytes, ELLIPSIS) {
                let mut lengths = (BYTES_MIN..secret.len()).rev();
                let length = lengths.find(|length| bytes[..end].ends_with(&secret[..*length]));
                ranges.extend(length.map(|length| end - length..end));
            }
        }
        ranges.sort_by_key(|range| range.start);
        ranges
    }

    fn mask<'a>(&self, bytes: &'a [u8]) -> Cow<'a, [u8]> {
        let ranges = self.ranges(bytes);
        if ranges.is_empty() {
            return Cow::Borrowed(bytes);
        }
        let (mut masked, mut position) = (Vec::new(), 0);
        for range in ranges {
            if range.start >= position {
                masked.extend_from_slice(&bytes[position..range.start]);
                masked.extend_from_slice(MASK.as_bytes());
            }
            position = position.max(range.end);
        }
        masked.extend_from_slice(&bytes[position..]);
        Cow::Owned(masked)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_secret_is_masked_when_encoded_truncated_or_overlapping() {
        let mut secrets = Secrets::new();
        secrets.add("open \"sesame\"");
        secrets.add("sesame\" street");
        for (text, masked) in [
            ("password open \"sesame\".", "password ███."),
            (r#"{"password":"open \"sesame\""}"#, r#"{"password":"███"}"#),
            ("app:open%20%22sesame%22@db", "app:███@db"),
            ("b3BlbiAic2VzYW1lIg== ok", "███ ok"),
            ("wrong password open \"se…", "wrong password ███…"),
            ("open \"sesame\" street!", "███!"),
            ("open the door…", "open the door…"),
        ] {
            assert_eq!(secrets.mask(text.as_bytes()), masked.as_bytes(), "{text}");
        }
    }

    #[test]
    fn secrets_are_found_in_binary_data_and_in_values() {
        hide("hunter-in-a-unit-test");
        let mut bytes = *b"\xff\0hunter-in-a-unit-test\0";
        assert!(overwrite(&mut bytes) && !overwrite(&mut bytes));
        assert_eq!(&bytes, b"\xff\0*********************\0");
        assert!(is_in_json(&json!([1, {"a": "is hunter-in-a-unit-test"}])));
        assert!(is_in_json(&json!({"hunter-in-a-unit-test": 1})));
        assert!(!is_in_json(&json!([1, {"a": "hunter"}])));
    }
}

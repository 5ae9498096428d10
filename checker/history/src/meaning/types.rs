//! Numbers that come back as strings: a client writes 7, and the database returns `"7"`.

use crate::functions::{self, Effect};
use crate::json_text::string_length;
use crate::value::normal;
use crate::{History, ReadError, Value};
use indexmap::IndexSet;
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

/// Whether a string that contains a number equals that number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Types {
    /// Reject a history that has the same number in both forms.
    #[default]
    Ask,
    /// `"7"` equals 7.
    Numbers,
    /// `"7"` and 7 are different values.
    Distinct,
}

/// Converts strings to numbers if `types` requires it.
///
/// # Errors
/// When the history has the same number in both forms and `types` does not decide what that means.
pub fn unify(history: &mut History, types: Types) -> Result<(), ReadError> {
    match types {
        Types::Distinct => {}
        Types::Numbers => to_numbers(history, |token| token.quoted_number()),
        Types::Ask => refuse_ambiguous(history)?,
    }
    Ok(())
}

/// What a number stands for. Models compare only numbers with the same role.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    Key,
    Value,
    Version,
    Offset,
    /// The argument of an `assign` or `subscribe`: the names of logs, each perhaps with an offset.
    Logs,
    /// Never compared by the reader. A log has the same name as a number and as a string, and the user's model
    /// compares values itself.
    Other,
    /// The steps of a transaction, whose parts have the other roles.
    Steps,
}

/// Rejects a history with a number that also occurs as a string in the same role.
fn refuse_ambiguous(history: &History) -> Result<(), ReadError> {
    // Most histories have no such strings at all.
    let has_none =
        |text: &str| !may_quote_number(text) || tokens(text).all(|it| it.quoted_number().is_none());
    if history.values.texts().all(has_none) {
        return Ok(());
    }
    let of_operations = history.operations.iter().flat_map(|operation| {
        let role = match history.function_name(operation) {
            _ if history.has_own_model => Role::Other,
            f if functions::effect(f) == Some(Effect::Steps) => Role::Steps,
            "transfer" => Role::Key,
            "assign" | "subscribe" => Role::Logs,
            _ => Role::Value,
        };
        [
            (Role::Key, history.keys[operation.key as usize], operation.invoke),
            (role, operation.input, operation.invoke),
            (role, operation.output, operation.complete),
        ]
    });
    let of_events = history.watch_events.iter().flat_map(|event| {
        [
            (Role::Key, event.key, event.event),
            (Role::Value, event.value, event.event),
            (Role::Value, event.previous, event.event),
        ]
    });
    let mut seen: FxHashSet<(Role, Value)> = FxHashSet::default();
    let all = of_operations.chain(of_events);
    let distinct: Vec<_> = all
        .filter(|(role, value, _)| seen.insert((*role, *value)))
        .collect();
    let mut quoted: FxHashMap<Role, FxHashSet<String>> = FxHashMap::default();
    for (role, value, _) in &distinct {
        for (role, token) in with_roles(&history.values.json(*value), *role) {
            quoted.entry(role).or_default().extend(token.quoted_number());
        }
    }
    for (role, value, event) in distinct {
        for (role, token) in with_roles(&history.values.json(value), role) {
            let Some(number) = token.number().filter(|number| quoted[&role].contains(*number)) else {
                continue;
            };
            let role = match role {
                Role::Logs | Role::Other => continue,
                Role::Key => "key",
                Role::Version => "version",
                Role::Offset => "offset",
                Role::Value | Role::Steps => "value",
            };
            let problem = format!(
                "the {role} {number} is a number here, but the string \"{number}\" elsewhere; pass --coerce \
                 numbers if they are equal, or --coerce no if not"
            );
            return Err(ReadError::at(event as usize + 1, problem));
        }
    }
    Ok(())
}

/// The tokens of a JSON text, each with its role. `whole` is the role of the text.
fn with_roles(json: &str, whole: Role) -> impl Iterator<Item = (Role, Token<'_>)> {
    // The position of the token in each enclosing array or object.
    let mut positions: Vec<usize> = Vec::new();
    let (mut field, mut step) = ("", "");
    tokens(json).map(move |token| {
        match (token.text, positions.as_mut_slice()) {
            ("[" | "{", _) => positions.push(0),
            ("]" | "}", _) => positions.truncate(positions.len().saturating_sub(1)),
            (",", [.., last]) => *last += 1,
            (name, [_, 0]) if whole == Role::Steps => step = name,
            _ => {}
        }
        let role = match (whole, positions.as_slice()) {
            (Role::Value, [_]) if field == "\"version\"" => Role::Version,
            (Role::Key, [_]) if field == "\"amount\"" => Role::Value,
            (Role::Logs, _) if json.starts_with('{') => Role::Offset,
            (Role::Steps, [_, 1]) if step == "\"send\"" => Role::Other,
            (Role::Steps, [_, 1]) => Role::Key,
            (Role::Steps, [_, _, .., 0]) if matches!(step, "\"send\"" | "\"poll\"") => Role::Offset,
            (Role::Steps, _) => Role::Value,
            _ => whole,
        };
        if token.is_field_name {
            field = token.text;
        }
        (role, token)
    })
}

/// Whether any quote is followed by a digit or minus sign. This pre-check is much faster than tokenising a
/// long list.
fn may_quote_number(json: &str) -> bool {
    let bytes = json.as_bytes();
    memchr::memchr_iter(b'"', bytes).any(|quote| matches!(bytes.get(quote + 1), Some(b'-' | b'0'..=b'9')))
}

/// Restores the integers of more than 64 bits, which the EDN reader has converted to strings with the suffix `N`.
pub fn restore_big_integers(history: &mut History) {
    to_numbers(history, |token| {
        let digits = token.text.strip_prefix('"')?.strip_suffix("N\"")?;
        let is_big = digits.parse::<i64>().is_err() && digits.parse::<u64>().is_err();
        let is_integer =
            !digits.contains(['.', 'e', 'E']) && serde_json::from_str::<serde_json::Number>(digits).is_ok();
        (is_big && is_integer && !token.is_field_name).then(|| digits.to_owned())
    });
}

/// Replaces the strings for which `number` returns a number, and merges keys that become equal.
fn to_numbers(history: &mut History, number: fn(&Token<'_>) -> Option<String>) {
    let values = &mut history.values;
    let mut converted: FxHashMap<Value, Value> = FxHashMap::default();
    let mut convert = |value: Value| {
        if value.is_null() || value.as_integer().is_some() {
            return value;
        }
        *converted.entry(value).or_insert_with(|| {
            let old = values.json(value).into_owned();
            let new: String = tokens(&old)
                .map(|token| number(&token).unwrap_or_else(|| token.text.to_owned()))
                .collect();
            values
                .parse(&new)
                .expect("JSON stays valid when a number replaces a string")
        })
    };
    let mut keys: IndexSet<Value, FxBuildHasher> = IndexSet::default();
    let new_index = |key: &Value| keys.insert_full(convert(*key)).0 as u32;
    let new_indices: Vec<u32> = history.keys.iter().map(new_index).collect();
    history.keys = keys.into_iter().collect();
    for operation in &mut history.operations {
        operation.key = new_indices[operation.key as usize];
        operation.input = convert(operation.input);
        operation.output = convert(operation.output);
    }
    for subscription in &mut history.subscriptions {
        subscription.key = subscription.key.map(&mut convert);
    }
    for event in &mut history.watch_events {
        event.key = convert(event.key);
        event.value = convert(event.value);
        event.previous = convert(event.previous);
    }
}

/// A token of normalised JSON text: a string, a number, a word, or one other character.
struct Token<'a> {
    text: &'a str,
    /// Whether the token is a field name, which must stay a string.
    is_field_name: bool,
}

impl<'a> Token<'a> {
    fn number(&self) -> Option<&'a str> {
        starts_like_number(self.text).then_some(self.text)
    }

    fn quoted_number(&self) -> Option<String> {
        let inner = self.text.strip_prefix('"')?.strip_suffix('"')?;
        let is_number = starts_like_number(inner)
            && !self.is_field_name
            && serde_json::from_str::<serde_json::Number>(inner).is_ok();
        is_number.then(|| normal::number(inner))
    }
}

fn starts_like_number(text: &str) -> bool {
    text.starts_with(|first: char| first == '-' || first.is_ascii_digit())
}

/// Splits a JSON text into tokens. Concatenating the tokens gives the original text.
fn tokens(json: &str) -> impl Iterator<Item = Token<'_>> {
    let mut rest = json;
    std::iter::from_fn(move || {
        let first = *rest.as_bytes().first()?;
        let in_word = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.');
        let length = match first {
            b'"' => string_length(rest.as_bytes()).unwrap_or(rest.len()),
            _ if in_word(first) => rest.bytes().position(|byte| !in_word(byte)).unwrap_or(rest.len()),
            _ => 1,
        };
        let (text, after) = rest.split_at(length);
        rest = after;
        Some(Token {
            text,
            is_field_name: after.starts_with(':'),
        })
    })
}

//! Text with `{variables}`.
//!
//! A variable is a name in braces, made of lower-case letters, digits and _. All other braces are
//! plain text, so JSON needs no escaping: `{"value": {value}}`. Every field of a descriptor has its
//! own set of variables in `placeholders`, and parsing refuses unknown ones. `{base64(some/{variable})}` encodes the
//! text in parentheses after its variables are replaced. Every field also accepts secrets; see `secret`.
//! In a request, `{value.PATH}` is a part of the argument.

use super::validated::validated;
use crate::Invalid;
use crate::error::invalid;
use crate::secret::{Captured, Secret};
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use protocols::secret::{hide_temporary, is_in};
use protocols::sql::Dialect;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Placeholder for a variable while a template is validated.
pub const MARK: char = '\0';

/// The beginning of the name in `{value.PATH}`.
pub const FIELD_PREFIX: &str = "value.";

/// The set of variables that a field supports.
pub trait Variable: Copy + PartialEq + 'static {
    /// All variables, with their names.
    const ALL: &'static [(&'static str, Self)];
    /// Whether the field is a command-line word, which cannot contain a NUL byte.
    const IS_WORD: bool = false;

    /// Whether the field supports `{role.NAME}`.
    const HAS_ROLES: bool = false;

    /// Makes the variable with a name such as `value.seat`, if the field supports such names.
    const FIELD: Option<fn(&'static str) -> Self> = None;

    fn name(self) -> &'static str;

    fn named(name: &str) -> Option<Self> {
        if name.starts_with(FIELD_PREFIX) {
            return Self::FIELD.map(|field| field(interned(name)));
        }
        let found = Self::ALL.iter().find(|(known, _)| *known == name);
        found.map(|(_, variable)| *variable)
    }

    fn names() -> impl Iterator<Item = &'static str> {
        Self::ALL.iter().map(|(name, _)| *name)
    }
}

/// Keeps one copy of each name for the rest of the process, so that variables are `Copy`. All names come from
/// descriptors.
fn interned(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(&known) = names.get(name) {
        return known;
    }
    let name: &'static str = name.to_owned().leak();
    names.insert(name);
    name
}

/// The error for a name that is not among the valid ones of its place.
pub fn unknown_variable(name: &str, valid: impl IntoIterator<Item = &'static str>) -> Invalid {
    let valid: Vec<_> = valid.into_iter().map(|name| format!("{{{name}}}")).collect();
    if valid.is_empty() {
        invalid!("{{{name}}} is not replaced in this key, which has no variables")
    } else {
        invalid!("unknown variable {{{name}}}; expected one of {}", valid.join(" "))
    }
}

/// A parsed text: literal parts and variables, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Template<V>(Vec<Part<V>>);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Part<V> {
    Text(String),
    Variable(V),
    /// `{role.NAME}`.
    Role(String),
    Secret(Secret),
    /// The base64 encoding of another template. Base64 parts cannot be nested, because the first closing
    /// delimiter ends the outer part.
    Base64(Template<V>),
}

/// The opening and closing delimiters of a base64 part.
const BASE64_MARKS: [&str; 2] = ["{base64(", ")}"];

validated!(Template<V: Variable> from String, "a string");

impl<V: Variable> TryFrom<String> for Template<V> {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        if V::IS_WORD && text.contains('\0') {
            return Err(invalid!("a command argument cannot contain a zero byte"));
        }
        Template::parse(&text)
    }
}

impl<V: Variable> std::fmt::Display for Template<V> {
    /// Writes the source of the template.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.iter().try_for_each(|part| match part {
            Part::Text(text) => f.write_str(text),
            Part::Variable(variable) => write!(f, "{{{}}}", variable.name()),
            Part::Role(name) => write!(f, "{{role.{name}}}"),
            Part::Secret(secret) => write!(f, "{secret}"),
            Part::Base64(inner) => write!(f, "{}{inner}{}", BASE64_MARKS[0], BASE64_MARKS[1]),
        })
    }
}

impl<V: Variable> Template<V> {
    /// Parses a template.
    ///
    /// # Errors
    /// If the field does not support one of the variables.
    pub fn parse(text: &str) -> Result<Template<V>, Invalid> {
        let mut parts = Vec::new();
        let mut literal = String::new();
        let mut rest = text;
        while let Some(brace) = rest.find('{') {
            let (before, from_brace) = rest.split_at(brace);
            literal.push_str(before);
            // After a `$`, the text may be a variable of the program.
            let follows_dollar = before.ends_with('$');
            let is_foreign = |name: &str| name.contains('.') && V::FIELD.is_none() && follows_dollar;
            let (part, after) = if let Some((inner, after)) = split_base64(from_brace) {
                (Part::Base64(Template::parse(inner)?), after)
            } else if let Some((role, after)) = split_role(from_brace)
                && (V::HAS_ROLES || !follows_dollar)
            {
                if !V::HAS_ROLES {
                    return Err(unknown_variable(&format!("role.{role}"), V::names()));
                }
                (Part::Role(role.to_owned()), after)
            } else if let Some((secret, after)) = Secret::split(from_brace) {
                (Part::Secret(secret), after)
            } else if let Some(name) = variable_name(from_brace).filter(|name| !is_foreign(name)) {
                let variable = V::named(name).ok_or_else(|| unknown_variable(name, V::names()))?;
                (Part::Variable(variable), &from_brace[name.len() + 2..])
            } else {
                literal.push('{');
                rest = &from_brace[1..];
                continue;
            };
            if !literal.is_empty() {
                parts.push(Part::Text(std::mem::take(&mut literal)));
            }
            parts.push(part);
            rest = after;
        }
        literal.push_str(rest);
        if !literal.is_empty() {
            parts.push(Part::Text(literal));
        }
        Ok(Template(parts))
    }

    /// The same template for a place that has all these variables, and more.
    pub fn widened<W: Variable>(&self) -> Template<W> {
        Template::parse(&self.to_string()).expect("the wider place has each variable")
    }

    /// A template without variables. Braces in `text` are literal.
    pub fn literal(text: &str) -> Template<V> {
        Template(vec![Part::Text(text.to_owned())])
    }

    /// Replaces every variable.
    pub fn fill(&self, value_of: impl Fn(V) -> String) -> String {
        self.fill_as(&value_of, &value_of, &|base64| base64)
    }

    /// Replaces every variable, with different values inside and outside base64 parts. `escape` is applied to
    /// the base64 output, which must be percent-encoded in a URL.
    pub fn fill_as(
        &self,
        value_of: &dyn Fn(V) -> String,
        value_in_base64: &dyn Fn(V) -> String,
        escape: &dyn Fn(String) -> String,
    ) -> String {
        let parts = self.0.iter().map(|part| match part {
            Part::Text(text) => text.clone(),
            Part::Variable(variable) => value_of(*variable),
            Part::Role(name) => format!("{{role.{name}}}"),
            Part::Secret(secret) => secret.value(),
            Part::Base64(inner) => {
                let plain = inner.fill(value_in_base64);
                let encoded = BASE64.encode(&plain);
                if is_in(plain.as_bytes()) {
                    hide_temporary(&encoded);
                }
                escape(encoded)
            }
        });
        parts.collect()
    }

    /// Replaces every variable in JSON text. The second argument of `value_of` is true if the variable is
    /// inside a JSON string.
    pub fn fill_json(
        &self,
        value_of: &dyn Fn(V, bool) -> String,
        value_in_base64: &dyn Fn(V) -> String,
    ) -> String {
        let mut json = String::new();
        for part in &self.0 {
            let is_in_string = ends_in_string(&json);
            let part = match part {
                Part::Secret(secret) if is_in_string => Template::literal(&json_escaped(&secret.value())),
                part => Template(vec![part.clone()]),
            };
            json += &part.fill_as(
                &|variable| value_of(variable, is_in_string),
                value_in_base64,
                &|base64| base64,
            );
        }
        json
    }

    /// Replaces each `{role.NAME}` with the result of `text_of`. If the role does not exist, the reference
    /// remains as plain text.
    pub fn with_roles(&self, text_of: &dyn Fn(&str) -> Option<String>) -> Template<V> {
        let parts = self.0.iter().map(|part| match part {
            Part::Role(name) => text_of(name).map_or(part.clone(), Part::Text),
            Part::Base64(inner) => Part::Base64(inner.with_roles(text_of)),
            other => other.clone(),
        });
        Template(parts.collect())
    }

    /// Replaces one variable outside base64 parts.
    pub fn with_value(mut self, variable: V, value: &str) -> Template<V> {
        let uses = self
            .0
            .iter_mut()
            .filter(|part| **part == Part::Variable(variable));
        uses.for_each(|part| *part = Part::Text(value.to_owned()));
        self
    }

    /// Replaces each secret outside base64 parts with its escaped value.
    pub fn with_secrets(&self, escape: &dyn Fn(&str) -> String) -> Cow<'_, Template<V>> {
        if !self.0.iter().any(|part| matches!(part, Part::Secret(_))) {
            return Cow::Borrowed(self);
        }
        let parts = self.0.iter().map(|part| match part {
            Part::Secret(secret) => Part::Text(escape(&secret.value())),
            other => other.clone(),
        });
        Cow::Owned(Template(parts.collect()))
    }

    /// Replaces each secret inside a JSON string with its escaped value.
    pub fn with_secrets_for_json(&self) -> Template<V> {
        let mut json = String::new();
        let parts = self.0.iter().map(|part| match part {
            Part::Secret(secret) if ends_in_string(&json) => Part::Text(json_escaped(&secret.value())),
            Part::Text(text) => {
                json += text;
                part.clone()
            }
            other => other.clone(),
        });
        Template(parts.collect())
    }

    /// Gives these values to their `{captured.NAME}`. They are escaped like secrets when the template is filled.
    pub fn with_captured(&self, captured: &Captured) -> Template<V> {
        let parts = self.0.iter().map(|part| match part {
            Part::Secret(secret) => Part::Secret(secret.bind(captured)),
            Part::Base64(inner) => Part::Base64(inner.with_captured(captured)),
            other => other.clone(),
        });
        Template(parts.collect())
    }

    /// The names in `{role.NAME}`.
    pub fn roles(&self) -> Vec<&str> {
        let roles = self.0.iter().flat_map(|part| match part {
            Part::Role(name) => vec![name.as_str()],
            Part::Base64(inner) => inner.roles(),
            Part::Text(_) | Part::Variable(_) | Part::Secret(_) => Vec::new(),
        });
        roles.collect()
    }

    /// Whether the template consists of a single variable.
    pub fn is_one_variable(&self) -> bool {
        matches!(self.0[..], [Part::Variable(_) | Part::Role(_)])
    }

    /// Replaces every variable with its value as an SQL literal.
    pub fn fill_sql(&self, dialect: Dialect, value_of: impl Fn(V) -> String) -> String {
        let quoted = |variable| dialect.quote(&value_of(variable));
        self.with_secrets(&|secret| dialect.quote(secret))
            .fill_as(&quoted, &value_of, &|base64| dialect.quote(&base64))
    }

    /// Ends the text with this line ending, in place of a final newline.
    pub fn end_line_with(&mut self, ending: &str) {
        if let Some(Part::Text(last)) = self.0.last_mut()
            && last.ends_with('\n')
        {
            last.pop();
        }
        self.0.push(Part::Text(ending.to_owned()));
    }

    /// The text with a [`MARK`] in place of every variable.
    pub fn marked(&self) -> String {
        let mark = |_| MARK.to_string();
        self.fill_as(&mark, &mark, &|_| MARK.to_string())
    }

    /// The variables of the template, in order.
    pub fn variables(&self) -> Vec<V> {
        let variables = self.0.iter().flat_map(|part| match part {
            Part::Text(_) | Part::Role(_) | Part::Secret(_) => Vec::new(),
            Part::Variable(variable) => vec![*variable],
            Part::Base64(inner) => inner.variables(),
        });
        variables.collect()
    }

    pub fn uses(&self, variable: V) -> bool {
        self.variables().contains(&variable)
    }
}

/// Splits `{base64(inner)}rest` into the inner text and the rest.
pub fn split_base64(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix(BASE64_MARKS[0])?.split_once(BASE64_MARKS[1])
}

/// Splits `{role.NAME}rest` into the name and the rest.
pub fn split_role(text: &str) -> Option<(&str, &str)> {
    let (name, rest) = text.strip_prefix("{role.")?.split_once('}')?;
    let is_name = name
        .bytes()
        .all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b));
    is_name.then_some((name, rest))
}

/// Whether `json` ends inside a string literal.
pub fn ends_in_string(json: &str) -> bool {
    let (mut is_open, mut bytes) = (false, json.bytes());
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_open = !is_open,
            b'\\' => _ = bytes.next(),
            _ => {}
        }
    }
    is_open
}

/// Escapes text for use inside a JSON string, without adding quotes.
pub fn json_escaped(text: &str) -> String {
    let quoted = serde_json::Value::from(text).to_string();
    quoted[1..quoted.len() - 1].to_owned()
}

/// The name of the variable at the start of a text, as in `{name}...` or `{value.PATH}...`.
pub fn variable_name(text: &str) -> Option<&str> {
    let inside = text.strip_prefix('{')?;
    let name = &inside[..inside.find('}')?];
    if let Some(path) = name.strip_prefix(FIELD_PREFIX) {
        let is_allowed = |b: u8| b.is_ascii_alphanumeric() || b"-_.".contains(&b);
        return path.bytes().all(is_allowed).then_some(name);
    }
    let is_allowed = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_';
    let is_name = name.bytes().all(is_allowed) && name.starts_with(|c: char| c.is_ascii_lowercase());
    is_name.then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Clone, Copy, PartialEq)]
    enum Letter {
        A,
        B,
    }

    impl Variable for Letter {
        const ALL: &'static [(&'static str, Self)] = &[("a", Letter::A), ("b", Letter::B)];

        fn name(self) -> &'static str {
            Self::ALL[self as usize].0
        }
    }

    fn fill(text: &str) -> String {
        Template::<Letter>::parse(text)
            .unwrap()
            .fill(|letter| format!("<{letter:?}>"))
    }

    #[test]
    fn variables_are_replaced_and_other_braces_kept() {
        assert_eq!(fill("x{a}y{b}{a}"), "x<A>y<B><A>");
        assert_eq!(
            fill(r#"{"value": {a}, "o": {"p": [{b}]}}"#),
            r#"{"value": <A>, "o": {"p": [<B>]}}"#
        );
        assert_eq!(fill("{}{ a }{A}{"), "{}{ a }{A}{");
        assert_eq!(fill("{{a}}{1}"), "{<A>}{1}");
        assert_eq!(fill(""), "");
    }

    #[test]
    fn base64_applies_after_variables_are_replaced() {
        // "cy88QT4v" is the output of `printf 's/<A>/' | base64`.
        assert_eq!(fill("{a}:{base64(s/{a}/)}."), "<A>:cy88QT4v.");
        assert_eq!(fill("{base64()}{base64(x)"), "{base64(x)");
        let template = Template::<Letter>::parse("{base64({a}-{b})}{b}").unwrap();
        assert_eq!(template.to_string(), "{base64({a}-{b})}{b}");
        assert_eq!(template.variables(), [Letter::A, Letter::B, Letter::B]);
        let filled = template.fill_as(&|_| "q".to_owned(), &|_| "p".to_owned(), &|base64| {
            format!("[{base64}]")
        });
        assert_eq!(filled, "[cC1w]q");
        assert!(Template::<Letter>::parse("{base64({peer})}").is_err());
    }

    #[test]
    fn the_error_for_an_unknown_variable_lists_the_known_ones() {
        let error = Template::<Letter>::parse("{a}{peer}").unwrap_err();
        assert_eq!(
            error.to_string(),
            "unknown variable {peer}; expected one of {a} {b}"
        );
    }
}

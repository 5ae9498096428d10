//! `[settings]` in a descriptor: values that any string can refer to as `{settings.name}`, and that `--set
//! name=value` overrides.
//!
//! Settings are substituted in the text before it is parsed. That is safe because a value cannot terminate
//! the enclosing string, and errors keep their positions.
//!
//! `--set tls.KEY=value` and `--set login.KEY=value` set keys of `[node.tls]` and `[node.login]` in any descriptor.

use crate::Invalid;
use crate::error::invalid;
use crate::secret::Secret;
use std::borrow::Cow;
use std::collections::BTreeMap;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The prefix of a reference to a setting.
const PREFIX: &str = "{settings.";

/// Values that override a descriptor's settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Settings {
    values: BTreeMap<String, String>,
    /// The keys of `[node.tls]` and `[node.login]`, by table and key.
    node_keys: BTreeMap<(String, String), String>,
}

impl Settings {
    /// Parses `name=value` pairs. If a name is repeated, the last value wins.
    ///
    /// # Errors
    /// If a pair is malformed. The error names the first such pair.
    pub fn parse(given: &[String]) -> Result<Settings, Invalid> {
        let mut settings = Settings::default();
        for text in given {
            let malformed = || invalid!("{text:?} is not a setting; write name=value");
            let (name, value) = text.split_once('=').ok_or_else(malformed)?;
            match name.split_once('.') {
                Some((table @ ("tls" | "login"), key)) if is_name(key) => {
                    let is_reference = Secret::split(value).is_some_and(|(_, rest)| rest.is_empty());
                    if matches!(key, "password" | "token") && !is_reference {
                        return Err(invalid!(
                            "{name}: a run stores its command line, so write {{env.NAME}} or {{file(PATH)}} instead of the secret"
                        ));
                    }
                    settings
                        .node_keys
                        .insert((table.to_owned(), key.to_owned()), value.to_owned());
                }
                None if is_name(name) => {
                    check_value(value).map_err(|reason| invalid!("{name}: {reason}"))?;
                    settings.values.insert(name.to_owned(), value.to_owned());
                }
                _ => return Err(malformed()),
            }
        }
        Ok(settings)
    }

    /// Sets the keys of `[node.tls]` and `[node.login]` in a parsed descriptor.
    pub(super) fn complete(&self, descriptor: &mut DeTable<'_>) {
        let string = |text: &str| DeValue::String(text.to_owned().into());
        for ((table, key), text) in &self.node_keys {
            let value = match (key.as_str(), text.parse()) {
                ("generate" | "verify", Ok(flag)) => DeValue::Boolean(flag),
                ("ports", _) => DeValue::Array(
                    text.split(',')
                        .map(|port| Spanned::new(0..0, string(port)))
                        .collect(),
                ),
                _ => string(text),
            };
            if let Some(table) = subtable(descriptor, "node").and_then(|node| subtable(node, table)) {
                table.insert(Spanned::new(0..0, key.clone().into()), Spanned::new(0..0, value));
            }
        }
    }

    /// Substitutes the settings in a descriptor.
    ///
    /// # Errors
    /// The byte offset of an unknown or invalid setting, and the reason.
    pub(super) fn fill<'a>(&self, text: &'a str) -> Result<Cow<'a, str>, (usize, String)> {
        if self.values.is_empty() && !text.contains(PREFIX) {
            return Ok(Cow::Borrowed(text));
        }
        let Some(mut values) = defaults(text) else {
            // The parser reports this error, with its field.
            return Ok(Cow::Borrowed(text));
        };
        let table = text.find("[settings]").unwrap_or(0);
        for (name, value) in &self.values {
            let Some(default) = values.get_mut(name) else {
                let known: Vec<&str> = values.keys().map(String::as_str).collect();
                let known = if known.is_empty() {
                    "the descriptor has none".to_owned()
                } else {
                    format!("expected one of {}", known.join(" "))
                };
                return Err((table, format!("unknown setting {name:?}; {known}")));
            };
            default.clone_from(value);
        }
        if let Some((name, reason)) = values
            .iter()
            .find_map(|(name, value)| Some((name, check_value(value).err()?)))
        {
            return Err((table, format!("settings.{name}: {reason}")));
        }
        replace(text, &values).map(Cow::Owned)
    }
}

/// The table with this name, which is created if necessary. `None` if the key has another type.
fn subtable<'a, 'i>(parent: &'a mut DeTable<'i>, name: &str) -> Option<&'a mut DeTable<'i>> {
    if !parent.contains_key(name) {
        let empty = Spanned::new(0..0, DeValue::Table(DeTable::new()));
        parent.insert(Spanned::new(0..0, name.to_owned().into()), empty);
    }
    match parent.get_mut(name)?.get_mut() {
        DeValue::Table(table) => Some(table),
        _ => None,
    }
}

/// The values in `[settings]`. `None` if the text is not TOML, or one of them is not a string.
fn defaults(text: &str) -> Option<BTreeMap<String, String>> {
    let document: toml::Table = text.parse().ok()?;
    let Some(settings) = document.get("settings") else {
        return Some(BTreeMap::new());
    };
    let string = |(name, value): (&String, &toml::Value)| Some((name.clone(), value.as_str()?.to_owned()));
    settings.as_table()?.iter().map(string).collect()
}

fn replace(text: &str, values: &BTreeMap<String, String>) -> Result<String, (usize, String)> {
    let mut filled = String::new();
    let mut rest = text;
    while let Some(begin) = rest.find(PREFIX) {
        let offset = text.len() - rest.len() + begin;
        let inside = &rest[begin + PREFIX.len()..];
        let (name, after) = inside.split_once('}').unwrap_or((inside, ""));
        let value = values.get(name).ok_or_else(|| {
            let name: String = name.chars().take_while(|c| !c.is_control()).take(40).collect();
            (
                offset,
                format!("unknown setting {{settings.{name}}}; define it in [settings]"),
            )
        })?;
        if value.contains(PREFIX) {
            return Err((
                offset,
                format!("settings.{name}: {{settings.NAME}} does not work in the value of a setting"),
            ));
        }
        filled.push_str(&rest[..begin]);
        filled.push_str(value);
        rest = after;
    }
    filled.push_str(rest);
    Ok(filled)
}

fn is_name(name: &str) -> bool {
    let is_allowed = |b: u8| b.is_ascii_alphanumeric() || b == b'_' || b == b'-';
    !name.is_empty() && name.bytes().all(is_allowed)
}

/// Checks that a value cannot terminate the enclosing TOML string.
fn check_value(value: &str) -> Result<(), Invalid> {
    if value.contains(|c: char| c.is_control() || "\"'\\".contains(c)) {
        Err(invalid!(
            "a value cannot contain quotes, backslashes or control characters"
        ))
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "command = [\"db\", \"--sync={settings.sync}\"]\n[settings]\nsync = \"off\"\n";

    fn settings(given: &[&str]) -> Settings {
        let given: Vec<String> = given.iter().map(|text| (*text).to_owned()).collect();
        Settings::parse(&given).unwrap()
    }

    #[test]
    fn a_given_value_replaces_the_default_everywhere() {
        assert!(settings(&[]).fill(TEXT).unwrap().contains("--sync=off"));
        let filled = settings(&["sync=on", "sync=2 (*)"]).fill(TEXT).unwrap();
        assert!(filled.contains("\"--sync=2 (*)\""), "{filled}");
        assert_eq!(settings(&[]).fill("a = \"{x}\"").unwrap(), "a = \"{x}\"");
    }

    #[test]
    fn unknown_settings_are_refused() {
        let (_, reason) = settings(&["snc=on"]).fill(TEXT).unwrap_err();
        assert_eq!(reason, "unknown setting \"snc\"; expected one of sync");
        let (offset, reason) = settings(&[]).fill(&TEXT.replace("gs.sync", "gs.x")).unwrap_err();
        assert_eq!(
            (offset, reason.as_str()),
            (25, "unknown setting {settings.x}; define it in [settings]")
        );
    }

    #[test]
    fn values_cannot_terminate_the_enclosing_string() {
        for bad in ["sync=\"", "sync='", "sync=\\", "sync=a\nb", "=x", "sync", "a b=c"] {
            assert!(Settings::parse(&[bad.to_owned()]).is_err(), "{bad}");
        }
        let quoted = TEXT.replace("\"off\"", "'a\"b'");
        assert!(
            settings(&[])
                .fill(&quoted)
                .unwrap_err()
                .1
                .contains("settings.sync: a value cannot")
        );
    }
}

//! Placeholders in the keys that are no templates: regular expressions, JSON pointers, expected values, names.
//!
//! Braces are common in such a text, so only the name of a real placeholder counts, and not after a backslash.
//! [`check`] refuses a placeholder that its key does not support, and [`fill`] replaces the others.

use crate::placeholders::{self, AddressVariable, RequestVariable};
use crate::secret::Secret;
use crate::suggest;
use crate::template::{Variable, split_role, unknown_variable, variable_name};
use toml::de::{DeTable, DeValue};

/// The placeholders that a key supports.
#[derive(Clone, Copy, PartialEq)]
enum Supported {
    Nothing,
    Address,
    Request,
    /// The placeholders of a request, and `{step}`.
    Result,
}

/// Keys that are no templates. An entry applies to every text whose path contains these keys in a row.
const KEYS: [(&str, Supported); 36] = [
    ("answers.value", Supported::Result),
    ("answers.match", Supported::Request),
    ("answers.where", Supported::Request),
    ("answers.error", Supported::Request),
    ("answers.revision", Supported::Request),
    ("answers.redelivered", Supported::Request),
    ("ready.send", Supported::Address),
    ("ready.contains", Supported::Address),
    ("ready.sql", Supported::Address),
    ("ready.log", Supported::Address),
    ("primary.where", Supported::Address),
    ("primary.sql", Supported::Address),
    ("answers.reply", Supported::Nothing),
    ("ready.reply", Supported::Nothing),
    ("primary.reply", Supported::Nothing),
    ("primary.log", Supported::Nothing),
    ("read.log", Supported::Nothing),
    ("watch.events", Supported::Nothing),
    ("watch-all.events", Supported::Nothing),
    ("database.setup", Supported::Nothing),
    ("request.token", Supported::Nothing),
    ("before.match", Supported::Nothing),
    ("before.capture", Supported::Nothing),
    ("hook.match", Supported::Nothing),
    ("hook.capture", Supported::Nothing),
    ("list.members", Supported::Nothing),
    ("list.id", Supported::Nothing),
    ("peers.separator", Supported::Nothing),
    ("steps.separator", Supported::Nothing),
    ("node.user", Supported::Nothing),
    ("node.image", Supported::Nothing),
    ("node.volumes", Supported::Nothing),
    ("version.image", Supported::Nothing),
    ("needs", Supported::Nothing),
    ("client_needs", Supported::Nothing),
    ("version_args", Supported::Nothing),
];

/// Top-level keys with prose, or with texts that are checked where they are used.
const UNCHECKED: [&str; 5] = ["name", "description", "install", "settings", "when"];

impl Supported {
    fn names(self) -> Vec<&'static str> {
        let of_requests = RequestVariable::names().filter(|name| *name != "steps");
        match self {
            Supported::Nothing => Vec::new(),
            Supported::Address => AddressVariable::names().collect(),
            Supported::Request => of_requests.collect(),
            Supported::Result => of_requests.chain(["step"]).collect(),
        }
    }
}

/// The names in braces, each with the offset of its opening brace.
fn names_in(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let braces = text.match_indices('{').map(|(start, _)| start);
    let unescaped = braces.filter(|start| !text[..*start].ends_with('\\'));
    unescaped.filter_map(|start| Some((start, variable_name(&text[start..])?)))
}

/// The placeholders of a place that a text contains.
pub(crate) fn variables<V: Variable>(text: &str) -> impl Iterator<Item = V> {
    names_in(text).filter_map(|(_, name)| V::named(name))
}

/// Replaces the placeholders of a place.
pub(crate) fn fill<V: Variable>(text: &str, value_of: impl Fn(V) -> String) -> String {
    let (mut filled, mut end) = (String::new(), 0);
    for (start, name) in names_in(text) {
        if let Some(variable) = V::named(name) {
            filled.push_str(&text[end..start]);
            filled.push_str(&value_of(variable));
            end = start + name.len() + 2;
        }
    }
    filled + &text[end..]
}

/// Checks that no placeholder of a descriptor would stay literal.
///
/// # Errors
/// The byte offset of the first such text, its path, and the reason.
pub(crate) fn check(descriptor: &DeTable<'_>) -> Result<(), (usize, String, String)> {
    let roles = descriptor
        .get("role")
        .and_then(|roles| roles.get_ref().as_table());
    let roles = roles.into_iter().flat_map(|roles| roles.keys());
    let roles: Vec<&str> = roles.map(|name| name.get_ref().as_ref()).collect();
    let mut values: Vec<_> = descriptor
        .iter()
        .map(|(key, value)| (key.get_ref().to_string(), value))
        .filter(|(key, _)| !UNCHECKED.contains(&key.as_str()))
        .collect();
    let mut texts = Vec::new();
    while let Some((path, value)) = values.pop() {
        match value.get_ref() {
            DeValue::String(text) => texts.push((value.span().start, path, text.as_ref())),
            DeValue::Array(elements) => values.extend(elements.iter().map(|it| (path.clone(), it))),
            DeValue::Table(table) => {
                for (key, value) in table.iter() {
                    // The keys of `where` are pointers.
                    texts.push((key.span().start, path.clone(), key.get_ref().as_ref()));
                    values.push((format!("{path}.{}", key.get_ref()), value));
                }
            }
            _ => {}
        }
    }
    texts.sort();
    texts.into_iter().try_for_each(|(offset, path, text)| {
        let checked = check_references(text, &roles).and_then(|()| check_text(&path, text));
        checked.map_err(|reason| (offset, path, reason))
    })
}

/// Checks `{role.NAME}` and `{login.KEY}`. After a `$` they may be variables of the program.
fn check_references(text: &str, roles: &[&str]) -> Result<(), String> {
    for (start, _) in text.match_indices('{') {
        let rest = &text[start..];
        if text[..start].ends_with(['$', '\\']) {
            continue;
        }
        if let Some((role, _)) = split_role(rest).filter(|(role, _)| !roles.contains(role)) {
            return Err(match roles.is_empty() {
                true => format!("{{role.{role}}} needs a table [role.{role}]"),
                false => format!("{{role.{role}}}: {}", suggest::unknown("role", role, roles)),
            });
        }
        if let Some(name) = ["{login.user}", "{login.password}"]
            .iter()
            .find(|it| rest.starts_with(**it))
        {
            return Err(format!(
                "{name} needs [node.login]; use it there or in [when.login]"
            ));
        }
    }
    Ok(())
}

fn check_text(path: &str, text: &str) -> Result<(), String> {
    let enclosed = format!(".{path}.");
    let is_key = |key: &str| match key.contains('.') {
        true => enclosed.contains(&format!(".{key}.")),
        false => path == key,
    };
    let Some((key, supported)) = KEYS.iter().find(|(key, _)| is_key(key)) else {
        return Ok(());
    };
    let names = supported.names();
    let is_sql = key.ends_with(".sql") || key.ends_with(".setup");
    let is_pointer = text.starts_with('/') && *supported != Supported::Nothing && key.starts_with("answers.");
    for (start, name) in names_in(text).filter(|(_, name)| !names.contains(name)) {
        // PostgreSQL writes arrays and JSON paths as '{value}'.
        let is_array = is_sql && text[..start].ends_with('\'') && AddressVariable::named(name).is_none();
        if (placeholders::exists(name) || is_pointer && *key != "answers.match") && !is_array {
            return Err(unknown_variable(name, names).to_string());
        }
    }
    let has_secrets = is_sql || *key == "ready.send";
    let secret = Secret::all_in(text).next().filter(|_| !has_secrets);
    let role = text
        .match_indices('{')
        .find_map(|(start, _)| split_role(&text[start..]));
    match (secret, role) {
        (Some(secret), _) => Err(format!("{secret} is not replaced in this key")),
        (_, Some((role, _))) => Err(unknown_variable(&format!("role.{role}"), names).to_string()),
        (None, None) => Ok(()),
    }
}

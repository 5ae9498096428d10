//! Quotes text from the Compose file, so that it is not interpreted as TOML syntax or as a template variable.

use history::text::is_hidden;
use std::fmt::Write;
use toml::Value;

/// A list that is longer than this many characters is split over several lines.
const LINE_MAX: usize = 100;
/// Settings are substituted throughout the descriptor, even in keys, so this prefix needs escaping
/// everywhere.
const SETTING: &str = "{settings.";

/// A marker that becomes `{ip}` in a template. Services that contain a NUL byte are rejected, so the marker
/// is unambiguous.
pub const OWN_ADDRESS: &str = "\0ip}";
/// A marker that becomes `{peers}` in a template.
pub const PEERS: &str = "\0peers}";

/// The template that expands to this text.
pub fn template(text: &str) -> String {
    let is_variable = |inside: &str| {
        let after =
            inside.trim_start_matches(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
        let is_special = [
            "base64(",
            "settings.",
            "role.",
            "env.",
            "file(",
            "var(",
            "dotenv(",
            "content(",
            "captured.",
            "login.",
            "value.",
        ]
        .iter()
        .any(|start| inside.starts_with(start));
        inside.starts_with(|c: char| c.is_ascii_lowercase()) && (after.starts_with('}') || is_special)
    };
    let mut template = String::new();
    for (position, c) in text.char_indices() {
        match c {
            '{' if is_variable(&text[position + 1..]) => template.push_str("{brace}"),
            '\0' => template.push('{'),
            _ => template.push(c),
        }
    }
    template
}

/// A list of the templates that expand to these words.
pub fn templates(words: &[String]) -> String {
    list(&words.iter().map(|word| template(word)).collect::<Vec<_>>())
}

/// A key, quoted if necessary.
pub fn key(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    if !name.is_empty() && name.chars().all(is_plain) {
        name.to_owned()
    } else {
        one_line(name)
    }
}

/// A quoted string. Multi-line text stays multi-line if that is safe.
pub fn string(text: &str) -> String {
    let is_unsafe = |c: char| is_hidden(c) && c != '\n' && c != '\t';
    if text.contains('\n') && !text.contains(is_unsafe) && !text.contains(SETTING) {
        Value::from(text).to_string()
    } else {
        one_line(text)
    }
}

/// A quoted single-line string. Escapes all invisible characters, even where TOML allows them.
fn one_line(text: &str) -> String {
    if !text.contains(is_hidden) && !text.contains(SETTING) {
        return Value::from(text).to_string();
    }
    let mut quoted = "\"".to_owned();
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            _ if is_hidden(c) => drop(write!(quoted, "\\U{:08x}", u32::from(c))),
            _ => quoted.push(c),
        }
    }
    quoted.replace(SETTING, "\\u007bsettings.") + "\""
}

/// A list of strings. A long list puts each option on a separate line, together with its value.
pub fn list(words: &[String]) -> String {
    let quoted: Vec<String> = words.iter().map(|word| string(word)).collect();
    let line = format!("[{}]", quoted.join(", "));
    if line.chars().count() <= LINE_MAX && !line.contains('\n') {
        return line;
    }
    let mut list = "[".to_owned();
    for (index, (word, quoted)) in words.iter().zip(&quoted).enumerate() {
        let is_value = index > 0 && words[index - 1].starts_with('-') && !words[index - 1].contains('=');
        list.push_str(if is_value && !word.starts_with('-') {
            " "
        } else {
            "\n  "
        });
        list.push_str(quoted);
        list.push(',');
    }
    list + "\n]"
}

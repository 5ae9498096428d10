//! Checks the `body` of a gRPC request against its message, before its placeholders have values.

use super::{Located, at, field, plain_message};
use crate::error::invalid;
use crate::template::{ends_in_string, split_base64, split_role, variable_name};
use crate::{Invalid, Secret, suggest};
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor};
use serde_json::Value;
use toml::de::DeTable;

/// Stands for a placeholder whose value is not base64.
const PLAIN: char = '\u{e000}';
/// Stands for any other placeholder.
const ANY: char = '\u{e001}';

pub fn check(request: &DeTable<'_>, input: &MessageDescriptor) -> Result<(), Located> {
    let Some((entry, body)) = request
        .get("body")
        .and_then(|it| Some((it, it.get_ref().as_str()?)))
    else {
        return Ok(());
    };
    check_template(body, input).map_err(|reason| at(entry, "body", reason))?;
    let steps = request.get("steps").and_then(|it| it.get_ref().as_table());
    for (name, entry) in steps.into_iter().flatten() {
        if let Some(step) = entry.get_ref().as_str().filter(|_| name.get_ref() != "separator") {
            check_template(&body.replace("{steps}", step), input)
                .map_err(|reason| at(entry, "steps", reason))?;
        }
    }
    Ok(())
}

fn check_template(template: &str, input: &MessageDescriptor) -> Result<(), Invalid> {
    let mut json = serde_json::from_str(&marked(template))
        .map_err(|error| invalid!("expected the fields of {} as JSON: {error}", input.full_name()))?;
    if keep_literals(&mut json, &Kind::Message(input.clone()), input.name())? {
        DynamicMessage::deserialize(input.clone(), json)
            .map_err(|error| invalid!("the body does not fit {}: {error}", input.full_name()))?;
    }
    Ok(())
}

/// The template as JSON, with a mark in a string for each placeholder.
fn marked(mut template: &str) -> String {
    let mut json = String::new();
    while let Some(brace) = template.find('{') {
        json += &template[..brace];
        let (mark, rest) = split_placeholder(&template[brace..]);
        let is_digit = |c: char| c.is_ascii_digit() || c == '-' || c == '.';
        if mark == '{' || ends_in_string(&json) {
            json.push(mark);
        } else if json.ends_with(is_digit) || rest.starts_with(is_digit) || rest.starts_with('{') {
            // A part of a number, as in `500{index}`.
            json.push('1');
        } else {
            json.extend(['"', mark, '"']);
        }
        template = rest;
    }
    json + template
}

/// For a text that begins with a brace: the mark of its placeholder or the brace itself, and the rest.
fn split_placeholder(text: &str) -> (char, &str) {
    if let Some(name) = variable_name(text) {
        let mark = match name {
            "brace" => '{',
            _ if name.ends_with("_base64") || name == "steps" || name == "id" => ANY,
            _ => PLAIN,
        };
        return (mark, &text[name.len() + 2..]);
    }
    let rest = split_base64(text)
        .or_else(|| split_role(text))
        .map(|(_, rest)| rest);
    let rest = rest.or_else(|| Some(Secret::split(text)?.1));
    rest.map_or(('{', &text[1..]), |rest| (ANY, rest))
}

/// Checks the names in the value of a field, and removes the parts that only a request can fill in. Returns whether the
/// value itself stays. `serde_json` limits the depth.
fn keep_literals(json: &mut Value, kind: &Kind, name: &str) -> Result<bool, Invalid> {
    match (&mut *json, kind, plain_message(kind)) {
        (Value::Array(items), ..) => {
            for mut item in std::mem::take(items) {
                if keep_literals(&mut item, kind, name)? {
                    items.push(item);
                }
            }
        }
        (Value::Object(members), _, Some(message)) => {
            for (key, mut value) in std::mem::take(members) {
                let field = match message.get_field_by_json_name(&key) {
                    _ if message.is_map_entry() => message.map_entry_value_field(),
                    Some(field) => field,
                    None => field(message, &key)?,
                };
                if keep_literals(&mut value, &field.kind(), field.name())? && !key.contains([PLAIN, ANY]) {
                    members.insert(key, value);
                }
            }
        }
        (Value::String(text), Kind::Bytes, _) if text.contains(PLAIN) => {
            return Err(invalid!(
                "`{name}` has the type bytes, and needs base64: write \"{{key_base64}}\", \"{{value_base64}}\" or \"{{base64(…)}}\""
            ));
        }
        (Value::String(text), ..) if text.contains([PLAIN, ANY]) => return Ok(false),
        (Value::String(text), Kind::Enum(values), _) if values.get_value_by_name(text).is_none() => {
            let known = values.values().map(|value| value.name().to_owned());
            return Err(invalid!("`{name}`: {}", suggest::unknown("value", text, known)));
        }
        // The connector adds the quotes.
        (Value::Number(_), Kind::String, _) => return Ok(false),
        _ => {}
    }
    Ok(true)
}

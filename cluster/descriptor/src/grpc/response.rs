//! Checks the statuses and pointers of a request against the response of its method. A rule with a wrong name would
//! never match, or would take every key for empty.

use super::{Entry, Located, at, elements, field, plain_message};
use crate::error::invalid;
use crate::{Invalid, suggest};
use prost_reflect::{Kind, MessageDescriptor};
use protocols::status;
use toml::de::{DeTable, DeValue};

/// The type of a value in the JSON of a response.
#[derive(Clone)]
enum Shape {
    Single(Kind),
    List(Kind),
    Unknown,
}

/// The tables that describe responses, each with the prefix of its keys: the request itself, and its `answers`.
fn rules<'a, 'i>(request: &'a DeTable<'i>) -> impl Iterator<Item = (&'static str, &'a DeTable<'i>)> {
    let answers = elements(request.get("answers"))
        .iter()
        .filter_map(|rule| rule.get_ref().as_table());
    [("", request)]
        .into_iter()
        .chain(answers.map(|rule| ("answers.", rule)))
}

/// Refuses the statuses of the other protocol.
pub fn check_statuses(request: &DeTable<'_>, is_grpc: bool) -> Result<(), Located> {
    for (prefix, rule) in rules(request) {
        for entry in elements(rule.get("status")) {
            let name = entry.get_ref().as_str();
            let reason = match name {
                _ if name.and_then(status::of_grpc).is_some() == is_grpc => continue,
                Some(name) if !is_grpc => {
                    invalid!("{name} is a status of gRPC, and needs `grpc`; HTTP has numbers such as 200")
                }
                Some(name) if status::of_grpc(&name.to_uppercase()).is_some() => {
                    invalid!(
                        "unknown gRPC status `{name}`: did you mean `{}`?",
                        name.to_uppercase()
                    )
                }
                Some(name) => suggest::unknown("gRPC status", name, status::GRPC_NAMES),
                None => invalid!("a status of gRPC is a name, such as \"OK\" or \"NOT_FOUND\""),
            };
            return Err(at(entry, &format!("{prefix}status"), reason));
        }
    }
    Ok(())
}

pub fn check_pointers(request: &DeTable<'_>, output: &MessageDescriptor) -> Result<(), Located> {
    for (prefix, rule) in rules(request) {
        let statuses = elements(rule.get("status"));
        // The text of an error has no schema.
        if statuses.is_empty() || statuses.iter().any(|it| it.get_ref().as_str() == Some("OK")) {
            check_rule(rule, Shape::Single(Kind::Message(output.clone())))
                .map_err(|(offset, key, reason)| (offset, format!("{prefix}{key}"), reason))?;
        }
    }
    Ok(())
}

fn check_rule(rule: &DeTable<'_>, mut root: Shape) -> Result<(), Located> {
    // The other pointers of a member list begin at one of its elements.
    if let Some(members) = rule.get("members") {
        root = root.locate(members, "members")?.element();
    }
    for key in ["value", "revision", "redelivered", "error", "token", "id"] {
        rule.get(key).map(|entry| root.locate(entry, key)).transpose()?;
    }
    let entries = |key: &str| {
        rule.get(key)
            .and_then(|it| it.get_ref().as_table())
            .into_iter()
            .flatten()
    };
    for (_, entry) in entries("capture") {
        root.locate(entry, "capture")?;
    }
    for (pointer, expected) in entries("where") {
        let shape = root
            .follow(pointer.get_ref())
            .map_err(|reason| at(pointer, "where", reason))?;
        shape
            .check_value(expected.get_ref())
            .map_err(|reason| at(expected, "where", reason))?;
        expected
            .get_ref()
            .get("same_as")
            .map(|other| root.locate(other, "where"))
            .transpose()?;
    }
    Ok(())
}

impl Shape {
    /// Follows a pointer, or a table with `at` and `each`.
    fn locate(&self, location: &Entry<'_>, key: &str) -> Result<Shape, Located> {
        let entry = location.get_ref().get("at").unwrap_or(location);
        let shape = self
            .follow(entry.get_ref().as_str().unwrap_or_default())
            .map_err(|reason| at(entry, key, reason))?;
        match location.get_ref().get("each") {
            Some(each) => shape.element().locate(each, key),
            None => Ok(shape),
        }
    }

    fn follow(&self, pointer: &str) -> Result<Shape, Invalid> {
        pointer
            .split('/')
            .skip(1)
            .try_fold(self.clone(), |shape, name| shape.member(name))
    }

    fn element(self) -> Shape {
        match self {
            Shape::List(kind) => Shape::Single(kind),
            _ => Shape::Unknown,
        }
    }

    fn member(self, name: &str) -> Result<Shape, Invalid> {
        let has_placeholder = name.contains('{');
        match &self {
            Shape::List(_) if !has_placeholder && name.parse::<usize>().is_err() => Err(invalid!(
                "`{name}` follows a repeated field, which needs an index: /0/{name}"
            )),
            Shape::List(_) | Shape::Unknown => Ok(self.element()),
            Shape::Single(kind @ Kind::Message(_)) => Ok(match plain_message(kind) {
                Some(map) if map.is_map_entry() => Shape::Single(map.map_entry_value_field().kind()),
                Some(message) if !has_placeholder => match field(message, name)? {
                    field if field.is_list() => Shape::List(field.kind()),
                    field => Shape::Single(field.kind()),
                },
                _ => Shape::Unknown,
            }),
            Shape::Single(kind) => Err(invalid!(
                "`{name}` follows a field of the type {kind:?}, which has no parts"
            )),
        }
    }

    /// Refuses an expected value that a field can never have.
    fn check_value(&self, expected: &DeValue<'_>) -> Result<(), Invalid> {
        let Shape::Single(kind) = self else { return Ok(()) };
        let (fits, needed) = match (kind, expected) {
            (Kind::Message(_), _) | (_, DeValue::Table(_)) => return Ok(()),
            (_, DeValue::String(text)) if text.contains('{') => return Ok(()),
            (Kind::Enum(values), DeValue::String(name)) if values.get_value_by_name(name).is_none() => {
                return Err(suggest::unknown(
                    "value",
                    name,
                    values.values().map(|it| it.name().to_owned()),
                ));
            }
            (Kind::Enum(_), _) => (expected.is_str(), "the name of a value"),
            (Kind::String | Kind::Bytes, _) => (expected.is_str(), "a string"),
            (Kind::Bool, _) => (expected.is_bool(), "true or false, without quotes"),
            (Kind::Float | Kind::Double, _) => (expected.is_float(), "a number such as 1.0"),
            _ => (expected.is_integer(), "a whole number, without quotes"),
        };
        if fits {
            Ok(())
        } else {
            Err(invalid!("the field has the type {kind:?}; expected {needed}"))
        }
    }
}

//! Protocol Buffers with their schema: field names, types, and the zero values that are not sent.

use crate::value::Value;
use crate::{body, protobuf};
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, ReflectMessage, Value as Field};

/// `None` if the bytes do not fit the schema. prost limits the depth of a message, which bounds the recursion here.
pub fn text(schema: &MessageDescriptor, bytes: &[u8]) -> Option<String> {
    Some(record(&DynamicMessage::decode(schema.clone(), bytes).ok()?).to_string())
}

fn record(message: &DynamicMessage) -> Value {
    let mut fields = Vec::new();
    for field in message.descriptor().fields() {
        if message.has_field(&field) || !field.supports_presence() {
            fields.push((
                field.name().to_owned(),
                value(&message.get_field(&field), &field.kind()),
            ));
        } else if field
            .containing_oneof()
            .is_none_or(|choice| choice.fields().len() == 1)
        {
            fields.push((field.name().to_owned(), Value::null()));
        }
    }
    // An outdated file must hide nothing.
    let mut unknown = Vec::new();
    message
        .unknown_fields()
        .for_each(|field| field.encode(&mut unknown));
    if !unknown.is_empty() {
        fields.push((
            "unknown".to_owned(),
            protobuf::message(&unknown).unwrap_or_else(|| Value::bytes(&unknown)),
        ));
    }
    Value::record(fields)
}

fn value(field: &Field, kind: &Kind) -> Value {
    match field {
        Field::Bool(flag) => Value::scalar(*flag),
        Field::I32(number) => Value::scalar(*number),
        Field::I64(number) => Value::scalar(*number),
        Field::U32(number) => Value::scalar(*number),
        Field::U64(number) => Value::scalar(*number),
        Field::F32(number) => Value::single(*number),
        Field::F64(number) => Value::scalar(*number),
        Field::String(text) => Value::scalar(text.as_str()),
        // The command in a log entry often uses a different format.
        Field::Bytes(bytes) => match body(bytes) {
            Some(text) => Value::scalar(text),
            None if bytes.is_empty() => Value::scalar(""),
            None => protobuf::message(bytes).unwrap_or_else(|| Value::bytes(bytes)),
        },
        Field::EnumNumber(number) => match kind.as_enum().and_then(|values| values.get_value(*number)) {
            Some(known) => Value::scalar(known.name()),
            None => Value::scalar(*number),
        },
        Field::Message(message) => record(message),
        Field::List(items) => Value::list(items.iter().map(|item| value(item, kind))),
        Field::Map(entries) => {
            let entry = kind.as_message().expect("the type of a map is its entry");
            let kind = entry.map_entry_value_field().kind();
            let mut entries = Vec::from_iter(entries);
            entries.sort_by_key(|(key, _)| *key);
            Value::map(
                entries
                    .into_iter()
                    .map(|(key, item)| (value(&key.clone().into(), &kind), value(item, &kind))),
            )
        }
    }
}

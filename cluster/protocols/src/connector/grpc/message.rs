//! Converts the messages of gRPC from and to JSON.

use history::text::visible;
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, SerializeOptions};
use serde_json::Value;
use std::io;

pub fn encode(input: &MessageDescriptor, json: &str) -> io::Result<Vec<u8>> {
    let misfit = |error| io::Error::other(format!("`body` does not fit {}: {error}", input.full_name()));
    let mut json = serde_json::from_str(json).map_err(misfit)?;
    quote_numbers(&Kind::Message(input.clone()), &mut json);
    Ok(DynamicMessage::deserialize(input.clone(), json)
        .map_err(misfit)?
        .encode_to_vec())
}

/// Lets `{value}` fill a string field, whether the workload's values are numbers or strings. `serde_json` limits the
/// depth.
fn quote_numbers(kind: &Kind, json: &mut Value) {
    match (kind, &mut *json) {
        (Kind::String, Value::Number(number)) => *json = number.to_string().into(),
        (_, Value::Array(items)) => items.iter_mut().for_each(|item| quote_numbers(kind, item)),
        (Kind::Message(message), Value::Object(members)) => {
            for (name, value) in members {
                let name = if message.is_map_entry() { "value" } else { name };
                if let Some(field) = message
                    .get_field_by_name(name)
                    .or_else(|| message.get_field_by_json_name(name))
                {
                    quote_numbers(&field.kind(), value);
                }
            }
        }
        _ => {}
    }
}

/// A message after its flag for compression and its length.
pub fn framed(message: &[u8]) -> io::Result<Vec<u8>> {
    let length = u32::try_from(message.len()).map_err(io::Error::other)?;
    Ok([&[0][..], &length.to_be_bytes(), message].concat())
}

/// The JSON of a response. Unlike protobuf's usual JSON, it has zero values, the field names of the file, and 64-bit
/// numbers without quotes, so that response rules can match them.
pub fn decode(output: &MessageDescriptor, data: &[u8]) -> Result<Vec<u8>, String> {
    let bytes = match data.split_first_chunk::<5>() {
        Some(([0, length @ ..], bytes)) if u32::from_be_bytes(*length) as usize == bytes.len() => bytes,
        _ => return Err("status OK, but the response is not one uncompressed message".to_owned()),
    };
    let misfit = |error: String| {
        format!(
            "status OK, but the response does not fit {} in `proto`: {}",
            output.full_name(),
            visible(&error, 200)
        )
    };
    let message = DynamicMessage::decode(output.clone(), bytes).map_err(|error| misfit(error.to_string()))?;
    let options = SerializeOptions::new()
        .skip_default_fields(false)
        .stringify_64_bit_integers(false)
        .use_proto_field_name(true);
    let mut json = serde_json::Serializer::new(Vec::new());
    message
        .serialize_with_options(&mut json, &options)
        .map_err(|error| misfit(error.to_string()))?;
    Ok(json.into_inner())
}

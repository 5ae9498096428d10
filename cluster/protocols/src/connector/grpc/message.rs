//! Converts the messages of gRPC from and to JSON.

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use history::text::visible;
use prost_reflect::prost::Message;
use prost_reflect::{DynamicMessage, Kind, MapKey, MessageDescriptor, ReflectMessage, SerializeOptions};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::io::{self, Read};

/// The longest message that gRPC's libraries accept by default. It applies before and after decompression.
pub const BYTES_MAX: usize = 4 << 20;
/// The flag for compression, and the length.
pub const PREFIX_BYTES: usize = 5;

/// Unlike protobuf's usual JSON, a response has zero values, the field names of the file, and 64-bit numbers without
/// quotes, so that response rules can match them.
const JSON_OPTIONS: SerializeOptions = SerializeOptions::new()
    .skip_default_fields(false)
    .stringify_64_bit_integers(false)
    .use_proto_field_name(true);

pub fn too_long() -> String {
    format!("the response is longer than {BYTES_MAX} bytes")
}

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

/// The only message in `data`. Some servers compress it although the request accepts only `identity`.
pub fn unframed<'a>(data: &'a [u8], encoding: &[u8]) -> Result<Cow<'a, [u8]>, String> {
    let (is_compressed, bytes) = match data.split_first_chunk::<PREFIX_BYTES>() {
        Some(([flag @ (0 | 1), length @ ..], bytes))
            if u32::from_be_bytes(*length) as usize == bytes.len() =>
        {
            (*flag == 1, bytes)
        }
        _ => return Err("the response is not one message".to_owned()),
    };
    if !is_compressed {
        return Ok(bytes.into());
    }
    let name = visible(&String::from_utf8_lossy(encoding), 40);
    let plain = match encoding {
        b"gzip" => decompress(MultiGzDecoder::new(bytes)),
        // gRPC specifies zlib's format, but the name also stands for a stream without its header.
        b"deflate" => decompress(ZlibDecoder::new(bytes)).or_else(|_| decompress(DeflateDecoder::new(bytes))),
        _ => {
            return Err(format!(
                "the response has the compression `{name}`; use gzip, deflate or none"
            ));
        }
    };
    match plain {
        Ok(plain) if plain.len() > BYTES_MAX => Err(too_long()),
        Ok(plain) => Ok(plain.into()),
        Err(error) => Err(format!("the response is not valid {name}: {error}")),
    }
}

fn decompress(decoder: impl Read) -> io::Result<Vec<u8>> {
    let mut plain = Vec::new();
    decoder.take(BYTES_MAX as u64 + 1).read_to_end(&mut plain)?;
    Ok(plain)
}

/// The JSON of a response.
pub fn decode(output: &MessageDescriptor, bytes: &[u8]) -> Result<Vec<u8>, String> {
    let misfit = |error: String| {
        format!(
            "the response does not fit {} in `proto`: {}",
            output.full_name(),
            visible(&error, 200)
        )
    };
    let message = DynamicMessage::decode(output.clone(), bytes).map_err(|error| misfit(error.to_string()))?;
    // A `Value` would not keep the order of the fields, which `match` can depend on.
    let mut json = serde_json::Serializer::new(Vec::new());
    match message.serialize_with_options(&mut json, &JSON_OPTIONS) {
        Ok(()) => Ok(json.into_inner()),
        Err(_) => Ok(with_opaque_any(&message)
            .map_err(|error| misfit(error.to_string()))?
            .to_string()
            .into()),
    }
}

/// The JSON of a message in which an `Any` of an unknown type has only its `@type`. prost limits the depth.
fn with_opaque_any(message: &DynamicMessage) -> serde_json::Result<Value> {
    use prost_reflect::Value as Field;
    let whole = |message: &DynamicMessage| {
        message.serialize_with_options(serde_json::value::Serializer, &JSON_OPTIONS)
    };
    if message.descriptor().full_name() == "google.protobuf.Any" {
        let url = message.get_field_by_name("type_url");
        return whole(message).or_else(|_| Ok(json!({"@type": url.as_deref().and_then(Field::as_str)})));
    }
    if message.descriptor().package_name() == "google.protobuf" {
        return whole(message);
    }
    let mut scalars = message.clone();
    let mut parts = Vec::new();
    for (field, value) in message.fields() {
        let part = match value {
            Field::Message(inner) => with_opaque_any(inner)?,
            Field::List(items) if field.kind().as_message().is_some() => {
                let items = items.iter().filter_map(Field::as_message);
                items.map(with_opaque_any).collect::<Result<_, _>>()?
            }
            Field::Map(entries) if entries.values().all(|it| it.as_message().is_some()) => entries
                .iter()
                .filter_map(|(key, it)| {
                    Some(with_opaque_any(it.as_message()?).map(|json| (key_text(key), json)))
                })
                .collect::<Result<_, _>>()?,
            _ => continue,
        };
        scalars.clear_field(&field);
        parts.push((field, part));
    }
    let mut json = whole(&scalars)?;
    for (field, part) in parts {
        json[field.name()] = part;
    }
    Ok(json)
}

fn key_text(key: &MapKey) -> String {
    match key {
        MapKey::Bool(key) => key.to_string(),
        MapKey::I32(key) => key.to_string(),
        MapKey::I64(key) => key.to_string(),
        MapKey::U32(key) => key.to_string(),
        MapKey::U64(key) => key.to_string(),
        MapKey::String(key) => key.clone(),
    }
}

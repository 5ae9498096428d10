//! The results of key-value stores: markers for an absent key, versions, and a flag with the value found.

use crate::error::printable;
use crate::fields::outcomes::{is_applied, is_success_word};
use crate::{History, Mapping, Operation, Outcome, ReadError, Value, Values, functions};
use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// Applies `--map FUNCTION.absent=JSON`: that result becomes null, and so does that expected value of a `cas`.
pub(super) fn replace_absent(history: &mut History, mapping: &Mapping) -> Result<(), ReadError> {
    let values = &mut history.values;
    let marker = |f: &String| {
        let text = mapping.absent_marker(f)?;
        // As with `--initial`, a bare word is a string.
        Some(values.parse(text).unwrap_or_else(|_| values.intern(&text.into())))
    };
    let markers: Vec<Option<Value>> = history.functions.iter().map(marker).collect();
    let cas = history.function("cas");
    for operation in &mut history.operations {
        let Some(marker) = markers[usize::from(operation.f)] else {
            continue;
        };
        let function = &history.functions[usize::from(operation.f)];
        let note_match = || mapping.note_match(&format!("{function}.absent"));
        if operation.outcome == Outcome::Ok && operation.output == marker {
            note_match();
            operation.output = Value::NULL;
        }
        if Some(operation.f) == cas
            && let Some([old, new]) = history.values.elements(operation.input).as_deref()
            && *old == marker
        {
            note_match();
            let pair = history
                .values
                .parse(&format!("[null,{}]", history.values.json(*new)));
            let pair =
                pair.map_err(|error| ReadError::at(operation.invoke as usize + 1, error.to_string()))?;
            if operation.output == operation.input {
                operation.output = pair;
            }
            operation.input = pair;
        }
    }
    Ok(())
}

/// Applies `--map FUNCTION.result=version` to the operation with this number. The version is its field
/// `revision`. Without that field, an update returns the version, and a read returns `[value, version]`.
pub(super) fn with_version(
    history: &mut History,
    number: u32,
    operation: Operation,
) -> Result<Operation, String> {
    let is_read = functions::is_read(history.function_name(&operation));
    let revision = history.revisions.get(&number);
    let values = &mut history.values;
    let pair = (is_read && revision.is_none())
        .then(|| values.elements(operation.output))
        .flatten();
    let read = |value, version: &str| format!(r#"{{"value":{},"version":{version}}}"#, values.json(value));
    let json = match (is_read, revision) {
        (_, None) if operation.output.is_null() => return Ok(operation),
        (true, Some(version)) => read(operation.output, &version.to_string()),
        (true, None) => match pair.as_deref() {
            Some([value, version]) => read(*value, &values.json(*version)),
            _ => return Err(no_version(values, operation.output, "[value, version]")),
        },
        (false, Some(version)) => {
            let is_plain = [Value::NULL, operation.input].contains(&operation.output)
                || is_applied(&values.to_json(operation.output)) == Some(true)
                || values.json(operation.output) == version.to_string();
            if !is_plain {
                let result = printable(&values.json(operation.output));
                return Err(format!(
                    "the update has a `revision`, but also the result {result}; record `fail` if it was refused"
                ));
            }
            format!(r#"{{"version":{version}}}"#)
        }
        (false, None) => match values.json(operation.output).trim_matches('"').parse::<u64>() {
            Ok(version) => format!(r#"{{"version":{version}}}"#),
            Err(_) => return Err(no_version(values, operation.output, "a version")),
        },
    };
    let output = values.parse(&json).map_err(|error| error.to_string())?;
    Ok(Operation { output, ..operation })
}

fn no_version(values: &Values, result: Value, expected: &str) -> String {
    format!(
        "the result {} is not {expected}; if the version is a separate field, pass --map FIELD=revision",
        printable(&values.json(result))
    )
}

/// The value that a compare-and-set found. Its result is that value, or an object such as `{"applied": false,
/// "current": 4}`. `None` if the object has only the flag.
pub(super) fn value_found(
    values: &mut Values,
    [old, new]: [Value; 2],
    result: Value,
) -> Result<Option<Value>, String> {
    let is_object = |value: Value| values.json(value).starts_with('{');
    // A register that holds objects may have found this object.
    if !is_object(result) || is_object(old) || is_object(new) {
        return Ok(Some(result));
    }
    let text = values.json(result).into_owned();
    let fields: BTreeMap<String, &RawValue> =
        serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let is_flag = |(name, content): &(&String, &&RawValue)| {
        is_success_word(name) && matches!(content.get(), "true" | "false")
    };
    let (flags, others): (Vec<_>, Vec<_>) = fields.iter().partition(is_flag);
    let (is_applied, found) = match (flags.as_slice(), others.as_slice()) {
        ([], _) => return Ok(Some(result)),
        (_, []) => return Ok(None),
        ([(_, flag)], [(_, found)]) => (flag.get() == "true", found.get()),
        _ => {
            return Err(format!(
                "the result {} has more than a flag and a value",
                printable(&text)
            ));
        }
    };
    let found = values.parse(found).map_err(|error| error.to_string())?;
    match (is_applied, found == old) {
        // Many stores return no value, or the new one, if the update took effect.
        (true, _) if [old, new, Value::NULL].contains(&found) => Ok(Some(old)),
        (false, false) => Ok(Some(found)),
        _ => Err(format!(
            "the flag in the result {} contradicts the value beside it, since the cas expected {}; that is a bug in \
             the store or in the recorder",
            printable(&text),
            printable(&values.json(old))
        )),
    }
}

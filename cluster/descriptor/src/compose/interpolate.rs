//! Replaces the variables in the values of a Compose file. Keys stay as they are.

use super::file::{Value, Yaml, at};
use super::remarks::Remarks;
use crate::env_file;
use anyhow::Result;

/// The maximum total size of all interpolated strings in a file, in bytes.
const TEXTS_BYTES_MAX: usize = 4 << 20;

/// `size` accumulates the size of the interpolated strings.
pub fn fill(
    yaml: &mut Yaml,
    value_of: &dyn Fn(&str) -> Option<String>,
    remarks: &mut Remarks,
    size: &mut usize,
) -> Result<()> {
    let line = yaml.line;
    match &mut yaml.value {
        Value::Null => {}
        Value::Text(text) if !text.contains('$') => {}
        Value::Text(text) => {
            let mut unset = Vec::new();
            *text = env_file::fill(text, value_of, &mut unset, 0).map_err(|reason| at(line, reason))?;
            *size += text.len();
            if *size > TEXTS_BYTES_MAX {
                return Err(at(line, "the interpolated strings total more than 4 MiB"));
            }
            for name in unset {
                remarks.add(line, format!("the variable {name} is not set; it becomes empty"));
            }
        }
        Value::List(elements) => elements
            .iter_mut()
            .try_for_each(|element| fill(element, value_of, remarks, size))?,
        Value::Map(entries) => entries
            .iter_mut()
            .try_for_each(|(_, value)| fill(value, value_of, remarks, size))?,
    }
    Ok(())
}

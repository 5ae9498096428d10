//! Parser of the configuration file `harness.toml`.
//!
//! A key has the name of its flag. At the top of the file it applies to every command that has the
//! flag. In a table named after a command (`[test]`) it applies to that command and takes
//! precedence.
//!
//! This module only returns keys, values and lines. Read next: `layers`, which interprets them.

use anyhow::{Result, anyhow};
use descriptor::text_file;
use std::ops::Range;
use std::path::Path;
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

const BYTES_MAX: u64 = 1 << 20;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigFile {
    /// The path, as given by the user.
    pub name: String,
    /// All keys, in no particular order.
    pub entries: Vec<Entry>,
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The table, or none for keys at the top.
    pub table: Option<String>,
    pub key: String,
    /// The value in the form of the command line; several for an array.
    pub values: Vec<String>,
    /// The line number, starting at 1.
    pub line: usize,
}

impl ConfigFile {
    /// Reads a file.
    ///
    /// # Errors
    /// When the file cannot be read, is not valid TOML, or has a value that no flag can have. The
    /// message starts with the file and the line.
    pub fn read(path: &Path) -> Result<ConfigFile> {
        let name = path.display().to_string();
        let text = text_file::read_text(path, BYTES_MAX).map_err(|error| anyhow!("{name}: {error}"))?;
        ConfigFile::parse(&text, &name)
    }

    pub fn parse(text: &str, name: &str) -> Result<ConfigFile> {
        let line_of = |span: Range<usize>| text[..span.start.min(text.len())].matches('\n').count() + 1;
        let table = DeTable::parse(text).map_err(|error| {
            let line = error.span().map_or(1, line_of);
            anyhow!("{name}:{line}: {}", error.message())
        })?;
        let entry = |table: Option<&str>, key: &Spanned<DeString<'_>>, value: &DeValue<'_>| {
            let line = line_of(key.span());
            let key = key.get_ref().to_string();
            let values = values(value).map_err(|error| anyhow!("{name}:{line}: {key}: {error}"))?;
            anyhow::Ok(Entry {
                table: table.map(str::to_owned),
                key,
                values,
                line,
            })
        };
        let mut entries = Vec::new();
        for (key, value) in table.get_ref() {
            match value.get_ref() {
                DeValue::Table(inner) => {
                    for (inner_key, value) in inner {
                        entries.push(entry(Some(&**key.get_ref()), inner_key, value.get_ref())?);
                    }
                }
                value => entries.push(entry(None, key, value)?),
            }
        }
        Ok(ConfigFile {
            name: name.to_owned(),
            entries,
        })
    }
}

/// Converts a value to the form of the command line.
fn values(value: &DeValue<'_>) -> Result<Vec<String>> {
    match value {
        DeValue::Array(items) => {
            let one = |item: &Spanned<DeValue<'_>>| match item.get_ref() {
                DeValue::Array(_) => Err(anyhow!("a flag cannot have a nested array as its value")),
                item => Ok(values(item)?.concat()),
            };
            items.iter().map(one).collect()
        }
        DeValue::String(text) => Ok(vec![text.to_string()]),
        DeValue::Integer(number) => Ok(vec![number.to_string()]),
        DeValue::Float(number) => Ok(vec![number.to_string()]),
        DeValue::Boolean(flag) => Ok(vec![flag.to_string()]),
        DeValue::Datetime(_) => Err(anyhow!(
            "a flag cannot have a date as its value; put it in quotes"
        )),
        DeValue::Table(_) => Err(anyhow!("a flag cannot have a table as its value")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_have_typed_values_and_line_numbers() {
        let text = "store = \"runs\"\n\n[test]\nrate = 100\n\"time-limit\" = \"5m\"\nnodes = [\"a\", \"b\"]\nfail-fast = true\n";
        let file = ConfigFile::parse(text, "harness.toml").unwrap();
        let mut found: Vec<(Option<&str>, &str, String, usize)> = file
            .entries
            .iter()
            .map(|entry| {
                (
                    entry.table.as_deref(),
                    entry.key.as_str(),
                    entry.values.join("|"),
                    entry.line,
                )
            })
            .collect();
        found.sort_by_key(|entry| entry.3);
        assert_eq!(
            found,
            [
                (None, "store", "runs".to_owned(), 1),
                (Some("test"), "rate", "100".to_owned(), 4),
                (Some("test"), "time-limit", "5m".to_owned(), 5),
                (Some("test"), "nodes", "a|b".to_owned(), 6),
                (Some("test"), "fail-fast", "true".to_owned(), 7),
            ]
        );
    }

    #[test]
    fn invalid_toml_and_values_are_refused_with_their_line() {
        let refused = |text| ConfigFile::parse(text, "h.toml").unwrap_err();
        assert!(
            refused("a = 1\nb = \n").to_string().starts_with("h.toml:2: "),
            "{}",
            refused("a = 1\nb = \n")
        );
        assert!(
            refused("rate = 1979-05-27\n")
                .to_string()
                .contains("h.toml:1: rate: a flag cannot have a date")
        );
        assert!(
            refused("[test]\nrate = [[1]]\n")
                .to_string()
                .contains("h.toml:2: rate: a flag cannot have a nested array")
        );
        assert!(refused("a = 1\na = 2\n").to_string().contains("h.toml:2"));
    }
}

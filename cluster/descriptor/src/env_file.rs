//! Parses files of `NAME=value` lines: `.env` next to the Compose file, and the `env_file` of a service.

mod interpolate;

pub use interpolate::fill;

use crate::text_file::read_text;
use anyhow::{Context, Result, anyhow, bail};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;

/// The maximum size of an environment file in bytes.
const FILE_BYTES_MAX: u64 = 256 << 10;
/// The maximum total size of a file's values in bytes, after expansion. A value may refer to earlier
/// variables, so the size can grow exponentially.
const VALUES_BYTES_MAX: usize = 1 << 20;

/// The values of variables in `.env`.
#[derive(Debug, Default)]
pub struct Variables {
    values: BTreeMap<String, String>,
    /// The value of `PWD`. Compose files that use it assume that Compose runs in their directory.
    directory: Option<String>,
}

/// A variable's name and value.
type Entry = (String, String);

impl Variables {
    /// Reads a file such as `.env`, if it exists. Some projects have a directory of that name, which is ignored.
    pub fn from_file(path: &Path) -> Result<Variables> {
        let mut variables = Variables::default();
        if path.is_file() {
            variables.values = variables.read_file(path)?;
        }
        let directory = std::path::absolute(path.with_file_name("."))?;
        variables.directory = Some(directory.display().to_string());
        Ok(variables)
    }

    /// The value in the environment, or else in the file.
    pub fn get(&self, name: &str) -> Option<String> {
        let directory = self.directory.clone().filter(|_| name == "PWD");
        let value = directory.or_else(|| std::env::var(name).ok());
        value.or_else(|| self.values.get(name).cloned())
    }

    pub fn read_file(&self, path: &Path) -> Result<BTreeMap<String, String>> {
        let shown = path.display();
        let text = read_text(path, FILE_BYTES_MAX).map_err(|error| match error.kind() {
            ErrorKind::NotFound => anyhow!("{shown} does not exist"),
            _ => anyhow!("cannot read {shown}: {error}"),
        })?;
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let mut found = BTreeMap::new();
        let (mut rest, mut line, mut size) = (text.as_str(), 1, 0);
        while !rest.is_empty() {
            let (entry, after) = self
                .entry(rest, &found)
                .with_context(|| format!("{shown}:{line}"))?;
            if let Some((name, value)) = entry {
                size += value.len();
                if size > VALUES_BYTES_MAX {
                    bail!("{shown}:{line}: the values total more than 1 MiB");
                }
                found.insert(name, value);
            }
            line += rest[..rest.len() - after.len()].matches('\n').count();
            rest = after;
        }
        Ok(found)
    }

    /// Parses the entry at the start of `text`, and also returns the remaining text. `earlier` holds the
    /// variables from previous lines.
    fn entry<'a>(
        &self,
        text: &'a str,
        earlier: &BTreeMap<String, String>,
    ) -> Result<(Option<Entry>, &'a str)> {
        let (line, after) = text.split_once('\n').unwrap_or((text, ""));
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            return Ok((None, after));
        }
        let line = line.strip_prefix("export ").unwrap_or(line);
        let Some((name, value)) = line.split_once('=') else {
            // A name without a value takes its value from the environment.
            return Ok((self.get(line).map(|value| (line.to_owned(), value)), after));
        };
        let name = name.trim().to_owned();
        let filled = |value: &str| {
            let of_file = |name: &str| self.get(name).or_else(|| earlier.get(name).cloned());
            fill(value, &of_file, &mut Vec::new(), 0).map_err(|reason| anyhow!(reason))
        };
        let quote = value.trim_start().chars().next();
        let Some(quote) = quote.filter(|quote| "'\"".contains(*quote)) else {
            let value = value.split(" #").next().unwrap_or_default().trim();
            return Ok((Some((name, filled(value)?)), after));
        };
        // A quoted value may span several lines.
        let (_, inside) = text.split_once(quote).unwrap_or_default();
        let end = end_of_quote(inside, quote).ok_or_else(|| anyhow!("the quotation mark is not closed"))?;
        let value = &inside[..end];
        let (_, after) = inside[end + 1..].split_once('\n').unwrap_or_default();
        let value = match quote {
            '"' => filled(&unescaped(value))?,
            _ => value.to_owned(),
        };
        Ok((Some((name, value)), after))
    }
}

/// The position of the closing quotation mark. Skips quotation marks that are escaped with a backslash.
fn end_of_quote(text: &str, quote: char) -> Option<usize> {
    let mut is_escaped = false;
    let is_end = |(_, c): &(usize, char)| {
        let was_escaped = is_escaped;
        is_escaped = *c == '\\' && !was_escaped;
        *c == quote && !was_escaped
    };
    text.char_indices().find(is_end).map(|(position, _)| position)
}

/// Resolves escape sequences such as `\n` and `\"`. An escaped dollar sign does not start a variable.
fn unescaped(text: &str) -> String {
    let mut plain = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => match chars.next() {
                Some('n') => plain.push('\n'),
                Some('r') => plain.push('\r'),
                Some('t') => plain.push('\t'),
                Some('$') => plain.push_str("$$"),
                other => plain.extend(other),
            },
            _ => plain.push(c),
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Variables> {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join(".env"), text).unwrap();
        Variables::from_file(&directory.path().join(".env"))
    }

    #[test]
    fn parses_quotes_comments_and_references_to_earlier_variables() {
        let text = "# all\nexport ONE=1 # one\nTWO='$ONE #2'\nTHREE=\"${ONE}3\" # x\n\nKEY=\"a\n b\\\"\\$c\"\r\nLAST=x";
        let variables = read(text).unwrap();
        let expected = [
            ("KEY", "a\n b\"$c"),
            ("LAST", "x"),
            ("ONE", "1"),
            ("THREE", "13"),
            ("TWO", "$ONE #2"),
        ];
        let found = variables.values.iter();
        let found: Vec<_> = found
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .collect();
        assert_eq!(found, expected);
        let error = read("A=1\nB=\"2\n").unwrap_err();
        assert!(
            format!("{error:#}").contains(".env:2: the quotation mark"),
            "{error:#}"
        );
    }

    #[test]
    fn exponential_expansion_is_rejected_and_an_env_directory_is_ignored() {
        let doubled = |n: usize| format!("A{n}=$A{}$A{}\n", n - 1, n - 1);
        let text = format!("A0=ha\n{}", (1..60).map(doubled).collect::<String>());
        let error = read(&text).unwrap_err();
        assert!(format!("{error:#}").contains("more than 1 MiB"), "{error:#}");
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir(directory.path().join(".env")).unwrap();
        assert!(
            Variables::from_file(&directory.path().join(".env"))
                .unwrap()
                .values
                .is_empty()
        );
    }
}

//! Values that the user keeps outside the descriptor, and that need not be secrets: `{var(…)}`, `{dotenv(…)}` and
//! `{content(…)}`. They may have any length and several lines. `secret` loads them together with the secrets.

use crate::env_file::Variables;
use crate::text_file::read_text;
use anyhow::{Context, Result, ensure};
use protocols::secret::{BYTES_MIN, ENCODED_BYTES_MAX};
use secrets::Literals;
use std::fmt;
use std::path::PathBuf;

/// A value of this length is hidden whatever its name. A shorter one, such as `true` or a port, would hide unrelated text.
const DISTINCTIVE_BYTES_MIN: usize = 12;

/// A reference to such a value. A path may begin with `{dir}`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outside {
    /// `{var(NAME)}` or `{var(NAME, PATH)}`: an environment variable, or else its entry in a file such as `.env`.
    Variable {
        /// The name of the variable.
        name: String,
        /// The file, which may be missing.
        file: Option<String>,
    },
    /// `{dotenv(NAME, PATH)}` or `{dotenv(NAME, PATH, PATH)}`: an entry of a file, whatever the environment has.
    Entry {
        /// The name of the entry.
        name: String,
        /// The file.
        file: String,
        /// A file with further variables that the entry may use.
        variables: Option<String>,
    },
    /// `{content(PATH)}`: a whole text file.
    Content(String),
}

impl Outside {
    /// Splits a text that begins with a reference into the reference and the rest.
    pub(crate) fn split(text: &str) -> Option<(Outside, &str)> {
        let form = ["{var(", "{dotenv(", "{content("]
            .into_iter()
            .find(|it| text.starts_with(it))?;
        let (inside, rest) = text[form.len()..].split_once(")}")?;
        let arguments = Vec::from_iter(inside.split(", "));
        let argument = |index: usize| arguments.get(index).map(|it| (*it).to_owned());
        let is_name = |name: &String| !name.is_empty() && !name.contains(char::is_whitespace);
        let name = argument(0).filter(is_name);
        let outside = match (form, arguments.len()) {
            _ if inside.contains('\n') => return None,
            ("{var(", 1 | 2) => Outside::Variable {
                name: name?,
                file: argument(1),
            },
            ("{dotenv(", 2 | 3) => Outside::Entry {
                name: name?,
                file: argument(1)?,
                variables: argument(2),
            },
            ("{content(", _) => Outside::Content(inside.to_owned()),
            _ => return None,
        };
        Some((outside, rest))
    }

    /// The files that the value comes from.
    pub(crate) fn files(&self) -> Vec<&String> {
        match self {
            Outside::Variable { file, .. } => Vec::from_iter(file),
            Outside::Entry { file, variables, .. } => [file].into_iter().chain(variables).collect(),
            Outside::Content(file) => vec![file],
        }
    }

    /// Reads the value. `dir` is the directory of the descriptor.
    pub(crate) fn read(&self, dir: &str) -> Result<String> {
        let path = |file: &String| PathBuf::from(file.replace("{dir}", dir));
        let variables = |file: &Option<String>| {
            file.as_ref().map_or_else(
                || Ok(Variables::default()),
                |file| Variables::from_file(&path(file)),
            )
        };
        let value = match self {
            Outside::Variable { name, file } => {
                variables(file)?.get(name).context("the variable is not set")?
            }
            Outside::Entry {
                name,
                file,
                variables: further,
            } => {
                let entry = variables(further)?.read_file(&path(file))?.remove(name);
                entry.context("the file has no such entry")?
            }
            Outside::Content(file) => read_text(&path(file), ENCODED_BYTES_MAX as u64)?,
        };
        ensure!(!value.contains('\0'), "the value has a zero byte");
        Ok(value)
    }

    /// The parts of the value that have to be hidden like secrets.
    pub(crate) fn secrets_in(&self, value: &str) -> Vec<String> {
        let value = value.trim();
        let is_secret = match self {
            Outside::Variable { name, .. } | Outside::Entry { name, .. } => secrets::is_secret(name, value),
            Outside::Content(_) => true,
        };
        let bytes_min = if is_secret {
            BYTES_MIN
        } else {
            DISTINCTIVE_BYTES_MIN
        };
        let mut parts = Vec::from_iter(Literals::of(value).distinctive().map(str::to_owned));
        parts.extend((value.len() >= bytes_min).then(|| value.to_owned()));
        parts
    }
}

impl fmt::Display for Outside {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (form, name) = match self {
            Outside::Variable { name, .. } => ("var", Some(name)),
            Outside::Entry { name, .. } => ("dotenv", Some(name)),
            Outside::Content(_) => ("content", None),
        };
        let arguments = Vec::from_iter(name.into_iter().chain(self.files()).map(String::as_str));
        write!(f, "{{{form}({})}}", arguments.join(", "))
    }
}

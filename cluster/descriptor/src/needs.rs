//! The entries of `needs` and `client_needs`: files and programs that must exist before a run starts.

use crate::Invalid;
use crate::one_or_list::{OneOrList, one_or_list};
use schemars::{Schema, json_schema};

/// A file or a program, with the paths or names that it has in different installations. One of them must exist.
#[derive(Debug, Clone)]
pub struct NeededFile {
    /// Paths, and names of programs on the `PATH`. Never empty.
    pub alternatives: Vec<String>,
}

one_or_list!(NeededFile);

impl OneOrList for NeededFile {
    const EXPECTED: &'static str = "a path or the name of a program, or a list of alternatives";
    type Element = String;

    fn schema_of_one() -> Schema {
        json_schema!({"type": "string"})
    }

    fn of_text(text: &str) -> Result<NeededFile, Invalid> {
        Ok(NeededFile::of_list(vec![text.to_owned()]))
    }

    fn of_list(alternatives: Vec<String>) -> NeededFile {
        NeededFile { alternatives }
    }
}

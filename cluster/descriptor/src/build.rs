//! The key `build`: the command that builds the programs of a system.

use crate::Invalid;
use crate::error::invalid;
use crate::one_or_list::{OneOrList, one_or_list};
use schemars::{Schema, json_schema};

/// A program with its arguments.
#[derive(Debug, Clone)]
pub struct BuildCommand {
    words: Vec<String>,
}

one_or_list!(BuildCommand);

impl BuildCommand {
    /// The program, then its arguments. `dir` is the descriptor's directory.
    pub fn words(&self, dir: &str) -> Vec<String> {
        self.words.iter().map(|word| word.replace("{dir}", dir)).collect()
    }
}

impl OneOrList for BuildCommand {
    const EXPECTED: &'static str = "a shell command, or a list with a program and its arguments";
    type Element = String;

    fn schema_of_one() -> Schema {
        json_schema!({"type": "string"})
    }

    fn of_text(script: &str) -> Result<BuildCommand, Invalid> {
        if script.trim().is_empty() {
            return Err(invalid!("the command is empty; expected {}", Self::EXPECTED));
        }
        Ok(BuildCommand::of_list(
            ["sh", "-ec", script].map(str::to_owned).into(),
        ))
    }

    fn of_list(words: Vec<String>) -> BuildCommand {
        BuildCommand { words }
    }
}

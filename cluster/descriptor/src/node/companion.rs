//! Companions: sidecar programs that run alongside a node's main program, `[[node.also]]` in a descriptor.

use crate::Invalid;
use crate::error::invalid;
use crate::node::CommandTemplate;
use crate::validated::validated;
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;

/// Maximum number of companions of a node.
const COMPANIONS_MAX: usize = 16;

/// A program that starts and stops with a node. If the program exits, the node exits too.
#[derive(Debug, Clone)]
pub struct CompanionRecipe {
    /// Name of the program, for its logs.
    pub name: String,
    pub(crate) command: Vec<CommandTemplate>,
    pub(crate) env: BTreeMap<String, CommandTemplate>,
}

/// A program that starts and stops with a node. If the program exits, the node exits too.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Companion")]
struct RawCompanion {
    /// Name of the program, for its logs: 1 to 32 characters of a-z, 0-9 and -.
    name: String,
    /// The program, then its arguments, with the same variables as the node's command.
    command: Vec<CommandTemplate>,
    /// Environment variables of the program.
    #[serde(default)]
    env: BTreeMap<String, CommandTemplate>,
}

validated!(CompanionRecipe from RawCompanion, "a table");

impl TryFrom<RawCompanion> for CompanionRecipe {
    type Error = Invalid;

    fn try_from(raw: RawCompanion) -> Result<Self, Invalid> {
        let RawCompanion { name, command, env } = raw;
        let is_allowed = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-';
        if name.is_empty() || name.len() > 32 || !name.bytes().all(is_allowed) {
            return Err(invalid!(
                "invalid name {name:?}; it names log files, so use 1 to 32 characters of a-z, 0-9 and -"
            ));
        }
        if command.is_empty() {
            return Err(invalid!("command is empty; list the program, then its arguments"));
        }
        Ok(CompanionRecipe { name, command, env })
    }
}

/// Checks the number of companions, and that their names are unique.
pub(crate) fn check(companions: &[CompanionRecipe]) -> Result<(), Invalid> {
    if companions.len() > COMPANIONS_MAX {
        return Err(invalid!(
            "{} [[node.also]] entries; the limit is {COMPANIONS_MAX}",
            companions.len()
        ));
    }
    for (index, companion) in companions.iter().enumerate() {
        let name = &companion.name;
        if companions[..index].iter().any(|other| other.name == *name) {
            return Err(invalid!("two [[node.also]] entries have the name {name:?}"));
        }
    }
    Ok(())
}

//! Versions of a system: `[[node.version]]` of a descriptor, and programs or images that users name.
//!
//! Nodes begin with one version, and upgrades lead them to others.

use crate::Invalid;
use crate::error::invalid;
use crate::node::file::FileRecipe;
use crate::node::{CommandTemplate, NodeRecipe, NodeVariables};
use schemars::JsonSchema;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// Maximum number of versions in a descriptor.
const VERSIONS_MAX: usize = 32;

/// Maximum length of the name of a version.
const NAME_CHARS_MAX: usize = 60;

/// A version of the programs of a node: what differs from the rest of `[node]`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Version")]
pub struct VersionRecipe {
    /// The name, as in --upgrade-to 3.5.
    pub name: String,
    /// The program, instead of the first word of `command`.
    program: Option<CommandTemplate>,
    /// The container image, instead of that of `[node]`.
    pub image: Option<String>,
    /// Further arguments of the program.
    #[serde(default)]
    args: Vec<CommandTemplate>,
    /// Further or other environment variables of the program.
    #[serde(default)]
    env: BTreeMap<String, CommandTemplate>,
    /// The versions from which a cluster can change to this one, also on the way back. Default: all.
    pub from: Option<Vec<String>>,
    /// A program and its arguments, executed in a node before the first one changes to this version, such as
    /// `etcdctl downgrade enable 3.5`. It is repeated until it exits with status 0.
    #[serde(default)]
    before: Vec<CommandTemplate>,
    /// The same, when all nodes have this version.
    #[serde(default)]
    after: Vec<CommandTemplate>,
    /// Files that a node has from this version on. They replace files with the same path.
    #[serde(default)]
    file: Vec<FileRecipe>,
}

impl VersionRecipe {
    /// The words and environment variables of all programs.
    pub(crate) fn commands(&self) -> impl Iterator<Item = &CommandTemplate> {
        let (before, after) = (&self.before, &self.after);
        let words = self.program.iter().chain(&self.args).chain(before).chain(after);
        words.chain(self.env.values())
    }

    pub(crate) fn files(&self) -> &[FileRecipe] {
        &self.file
    }
}

/// A version that nodes have for a part of the run.
#[derive(Debug, Clone)]
pub struct Version {
    /// Its name.
    pub name: String,
    /// How to start a node with it.
    pub node: NodeRecipe,
    before: Vec<CommandTemplate>,
    after: Vec<CommandTemplate>,
    files: Vec<FileRecipe>,
}

impl Version {
    /// A version that differs from others in its program or image only.
    pub fn new(name: &str, node: NodeRecipe) -> Version {
        Version {
            name: name.to_owned(),
            node,
            before: Vec::new(),
            after: Vec::new(),
            files: Vec::new(),
        }
    }

    /// The program that has to run before the first node changes to this version. Empty if there is none.
    pub fn before(&self, variables: &NodeVariables<'_>) -> Vec<String> {
        self.node.of(variables.node).program(&self.before, variables)
    }

    /// The program that has to run when all nodes have this version. Empty if there is none.
    pub fn after(&self, variables: &NodeVariables<'_>) -> Vec<String> {
        self.node.of(variables.node).program(&self.after, variables)
    }

    /// The paths and contents of the files that a node has from this version on.
    pub fn files(&self, variables: &NodeVariables<'_>) -> Vec<(PathBuf, String)> {
        self.node.of(variables.node).fill_files(&self.files, variables)
    }
}

impl NodeRecipe {
    /// This recipe in a version of its descriptor.
    pub fn in_version(&self, recipe: &VersionRecipe) -> Version {
        let mut node = self.clone();
        if let Some(program) = &recipe.program {
            node.set_program(program.clone());
        }
        if let Some(image) = &recipe.image {
            node.like_this_mut()
                .for_each(|other| other.image_name = Some(image.clone()));
            node.image_name = Some(image.clone());
        }
        node.differ(&recipe.args, &recipe.env, &recipe.file);
        Version {
            before: recipe.before.clone(),
            after: recipe.after.clone(),
            files: recipe.file.clone(),
            ..Version::new(&recipe.name, node)
        }
    }
}

/// Checks the versions of a descriptor; `in_image` tells whether its nodes run in one.
pub(crate) fn check(versions: &[VersionRecipe], in_image: bool) -> Result<(), Invalid> {
    if versions.len() > VERSIONS_MAX {
        return Err(invalid!(
            "{} [[node.version]] entries; the limit is {VERSIONS_MAX}",
            versions.len()
        ));
    }
    let names: Vec<&str> = versions.iter().map(|version| version.name.as_str()).collect();
    for (index, version) in versions.iter().enumerate() {
        let name = &version.name;
        check_name(name)?;
        if names[..index].contains(&name.as_str()) {
            return Err(invalid!("two [[node.version]] entries have the name {name:?}"));
        }
        if let Some(unknown) = version
            .from
            .iter()
            .flatten()
            .find(|from| !names.contains(&from.as_str()))
        {
            return Err(invalid!(
                "version {name:?}: `from` names the unknown version {unknown:?}; expected one of {}",
                names.join(", ")
            ));
        }
        if version.image.is_some() && !in_image {
            return Err(invalid!(
                "version {name:?}: `image` requires an `image` in [node], with which nodes run by default"
            ));
        }
        if version.program.is_some() && in_image {
            return Err(invalid!(
                "version {name:?}: `program` is for installed programs; name another `image`"
            ));
        }
        crate::node::file::check(&version.file, in_image)?;
    }
    Ok(())
}

/// Checks the name of a version.
///
/// # Errors
/// What is allowed.
pub fn check_name(name: &str) -> Result<(), Invalid> {
    let is_allowed = |c: char| !c.is_control() && !c.is_whitespace() && !"=,".contains(c);
    match !name.is_empty() && name.chars().count() <= NAME_CHARS_MAX && name.chars().all(is_allowed) {
        true => Ok(()),
        false => Err(invalid!(
            "invalid name {name:?} of a version; use 1 to {NAME_CHARS_MAX} characters without spaces, commas and ="
        )),
    }
}

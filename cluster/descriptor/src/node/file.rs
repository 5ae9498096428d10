//! Files that are created before a node first starts: `[[node.file]]` in a descriptor.

use crate::Invalid;
use crate::error::invalid;
use crate::node::{CommandTemplate, CommandVariable};
use crate::validated::validated;
use schemars::JsonSchema;
use serde::Deserialize;

/// Maximum number of files of a node.
pub const FILES_MAX: usize = 16;

/// A file that is created before a node first starts. If the node later changes the file, the changes
/// persist.
#[derive(Debug, Clone)]
pub struct FileRecipe {
    pub(crate) path: CommandTemplate,
    pub(crate) text: CommandTemplate,
    pub(crate) nodes: NodeFilter,
}

/// Selects the nodes that get a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "WhichNodes")]
pub(crate) enum NodeFilter {
    /// Every node.
    #[default]
    All,
    /// The first node.
    First,
    /// Every node but the first.
    Others,
}

impl NodeFilter {
    /// Whether the filter selects the node with this 1-based number.
    pub fn selects(self, number: usize) -> bool {
        match self {
            NodeFilter::All => true,
            NodeFilter::First => number == 1,
            NodeFilter::Others => number != 1,
        }
    }
}

/// A file that is created before a node first starts.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "File")]
struct RawFile {
    /// Path of the file, below {data}/. In an image, any absolute path.
    path: CommandTemplate,
    /// Content of the file, with the same variables as the node's command. In an image, a script that begins
    /// with #! is executable.
    text: CommandTemplate,
    /// The nodes that get the file. Default: all.
    #[serde(default)]
    nodes: NodeFilter,
}

validated!(FileRecipe from RawFile, "a table");

impl TryFrom<RawFile> for FileRecipe {
    type Error = Invalid;

    fn try_from(raw: RawFile) -> Result<Self, Invalid> {
        let RawFile { path, text, nodes } = raw;
        let template = path.to_string();
        let in_image = template.strip_prefix('/');
        let below_data = template.strip_prefix("{data}/").or(in_image).unwrap_or_default();
        let is_plain = |part: &str| !part.is_empty() && part != "." && part != "..";
        // Other variables may contain slashes.
        let has_only_names = path
            .variables()
            .iter()
            .skip(usize::from(in_image.is_none()))
            .all(|variable| {
                matches!(
                    variable,
                    CommandVariable::Node | CommandVariable::Index | CommandVariable::Index0
                )
            });
        if below_data.is_empty() || !below_data.split('/').all(is_plain) || !has_only_names {
            return Err(invalid!(
                "invalid path {template:?}; write a path below {{data}}/, such as {{data}}/node.conf, with no other \
                 variables than {{node}} and {{index}}"
            ));
        }
        Ok(FileRecipe { path, text, nodes })
    }
}

/// The paths below `{dir}/` in the text of a file.
pub(crate) fn paths(text: &str) -> Vec<String> {
    let is_end = |c: char| c.is_whitespace() || "\"'`,;:()[]{}<>|&=#".contains(c);
    let after = text.split("{dir}/").skip(1);
    let paths = after.map(|rest| rest.split(is_end).next().unwrap_or_default());
    paths.filter(|path| !path.is_empty()).map(str::to_owned).collect()
}

/// Checks the number of files, and that only nodes in an image have files outside their data directory.
pub(crate) fn check(files: &[FileRecipe], in_image: bool) -> Result<(), Invalid> {
    if files.len() > FILES_MAX {
        return Err(invalid!(
            "{} [[node.file]] entries; the limit is {FILES_MAX}",
            files.len()
        ));
    }
    let mut paths = files.iter().map(|file| file.path.to_string());
    match paths.find(|path| path.starts_with('/') && !in_image) {
        Some(path) => Err(invalid!(
            "[[node.file]] {path:?} would change this machine; write a path below {{data}}/, such as {{data}}/node.conf"
        )),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_in_text_end_at_delimiters() {
        let text = "include {dir}/conf/base.conf\nkey='{dir}/key.pem'; {dir} {dir}/ {data}/x {dir}/last";
        assert_eq!(paths(text), ["conf/base.conf", "key.pem", "last"]);
    }
}

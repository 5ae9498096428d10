//! Mistakes in the command of a node that did not start.

use cluster::{Cluster, StartError};
use descriptor::NodeRecipe;
use results::text::visible;
use std::io::ErrorKind;
use std::path::Path;

/// Words with which runtimes report an index beyond the end of a list.
const OUT_OF_RANGE: [&str; 4] = ["out of range", "out of bounds", "OutOfBounds", "out_of_range"];

/// The hint for a command that cannot work. `None` if its words show no mistake.
pub fn for_command(cluster: &Cluster, node: &str, error: &StartError) -> Option<String> {
    let (system, layout) = (cluster.system(), cluster.layout());
    let info = layout.iter().find(|info| info.name == node)?;
    let recipe = system.node.of(info);
    let words = recipe.command_words();
    let hint = match error {
        StartError::Spawn { source, .. } if source.kind() == ErrorKind::PermissionDenied => {
            "the program is not executable: run chmod +x on it, or put its interpreter first in `command` of [node]"
        }
        StartError::Spawn { .. } if words.len() == 1 && words[0].contains(' ') => {
            "no shell splits `command` of [node]: make each word an element of the list, as in [\"python3\", \"{dir}/node.py\"]"
        }
        StartError::Exited { output, .. }
            if layout.last().is_some_and(|last| last.name == node)
                && words.iter().any(|word| word.contains("{index}"))
                && output
                    .iter()
                    .any(|line| OUT_OF_RANGE.iter().any(|words| line.contains(words))) =>
        {
            "{index} counts the nodes from 1; if the program counts them from 0, write {index0} in `command` of [node]"
        }
        StartError::Spawn { .. } | StartError::Exited { .. } => {
            return for_relative_path(recipe, &system.dir);
        }
        _ => return None,
    };
    Some(hint.to_owned())
}

/// The hint for a word of the command that names a file beside the descriptor.
fn for_relative_path(recipe: &NodeRecipe, dir: &str) -> Option<String> {
    if dir.is_empty() || recipe.image.is_some() || recipe.runs_beside_descriptor() {
        return None;
    }
    let is_beside_descriptor =
        |word: &String| Path::new(word).is_relative() && names_file(word, Path::new(dir));
    let word = recipe.command_words().into_iter().find(is_beside_descriptor)?;
    let file = visible(word.trim_start_matches("./"), 100);
    Some(format!(
        "a node does not run in the directory of the descriptor: write \"{{dir}}/{file}\" in `command` of [node]"
    ))
}

/// Whether a word of a command names a file in this directory, at least for the first node.
pub fn names_file(word: &str, directory: &Path) -> bool {
    let of_first = word
        .replace("{index}", "1")
        .replace("{index0}", "0")
        .replace("{node}", "n1");
    directory.join(of_first).is_file()
}

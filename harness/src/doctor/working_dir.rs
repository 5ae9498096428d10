//! Recognises a node that exits because it seeks a file in another working directory.

use cluster::Cluster;
use results::text::visible;
use std::path::Path;

/// Words with which runtimes report a missing file, in lower case.
const MISSING_FILE: [&str; 3] = ["no such file", "filenotfound", "nosuchfile"];

fn lines_about_missing_files(output: &[String]) -> impl Iterator<Item = &String> {
    output.iter().filter(|line| {
        MISSING_FILE
            .iter()
            .any(|words| line.to_lowercase().contains(words))
    })
}

pub fn misses_file(output: &[String]) -> bool {
    lines_about_missing_files(output).next().is_some()
}

/// The hint for a node whose last output names a missing file that exists beside the descriptor.
pub fn hint(cluster: &Cluster, node: &str, output: &[String]) -> Option<String> {
    let system = cluster.system();
    let recipe = system
        .node
        .of(cluster.layout().iter().find(|info| info.name == node)?);
    if system.dir.is_empty() || recipe.image.is_some() || recipe.runs_beside_descriptor() {
        return None;
    }
    let is_separator = |it: char| it.is_whitespace() || "'\"`():,".contains(it);
    let file = lines_about_missing_files(output)
        .flat_map(|line| line.split(is_separator))
        .find(|word| Path::new(word).is_relative() && Path::new(&system.dir).join(word).is_file())?;
    Some(format!(
        "{} is beside the descriptor, but the node runs in another directory: add working_dir = \"{{dir}}\" to [node]. \
         All nodes then share that directory, so their state belongs in {{data}}",
        visible(file, 100)
    ))
}

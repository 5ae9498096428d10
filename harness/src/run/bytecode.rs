//! The remedy for Python modules that are compiled again at each start.

use cluster::Cluster;
use results::text::{command, visible};

const DIRECTORIES_MAX: usize = 4;

/// A sentence that ends with the `compileall` command, if Python has compiled modules since the last reset.
pub fn remedy(cluster: &Cluster) -> Option<String> {
    let directories = cluster.uncompiled_directories();
    let directories = directories.iter().take(DIRECTORIES_MAX);
    let words = Vec::from_iter(directories.map(|it| it.display().to_string()));
    (!words.is_empty()).then(|| {
        format!(
            "Compile them once, as their owner and with the Python of the nodes: python3 -m compileall -q {}",
            visible(&command(&words), 1000)
        )
    })
}

/// Like [`remedy`], with the cause, for a start that is slow.
pub fn for_start(cluster: &Cluster) -> Option<String> {
    remedy(cluster).map(|remedy| format!("Python compiles modules at the start, which slows it. {remedy}"))
}

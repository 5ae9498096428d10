//! The note about Python modules that are compiled again in each round.

use crate::ui::log;
use cluster::Cluster;
use results::text::{command, visible};

/// The first call precedes the first round, and the first round may leave bytecode that lasts.
const EXAMINED_CALL: usize = 3;
const DIRECTORIES_MAX: usize = 4;

#[derive(Default)]
pub struct BytecodeWatch {
    calls: usize,
}

impl BytecodeWatch {
    /// Call this before each reset.
    pub fn end_round(&mut self, cluster: &Cluster) {
        self.calls += 1;
        if self.calls != EXAMINED_CALL {
            return;
        }
        let directories = cluster.uncompiled_directories();
        let directories = directories.iter().take(DIRECTORIES_MAX);
        let words = Vec::from_iter(directories.map(|it| it.display().to_string()));
        if !words.is_empty() {
            log::println_once(&format!(
                "note: Python compiles modules again in each stepped round, which slows the search, because a reset discards \
                 new bytecode. Compile them once, with the Python of the nodes: python3 -m compileall -q {}",
                visible(&command(&words), 1000)
            ));
        }
    }
}

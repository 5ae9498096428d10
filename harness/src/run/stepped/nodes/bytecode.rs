//! The note about Python modules that are compiled again in each round.

use crate::run::bytecode;
use crate::ui::log;
use cluster::Cluster;

/// The first call precedes the first round, and the first round may leave bytecode that lasts.
const EXAMINED_CALL: usize = 3;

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
        if let Some(remedy) = bytecode::remedy(cluster) {
            log::println_once(&format!(
                "note: Python compiles modules again in each stepped round, which slows the search, because a reset discards \
                 new bytecode. {remedy}"
            ));
        }
    }
}

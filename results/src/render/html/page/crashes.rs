//! The report section for nodes that exited unexpectedly.

use crate::document::{CrashRow, Results};
use crate::text::{line, visible};

pub struct CrashView {
    pub sentence: String,
    /// The last lines of the node's log.
    pub log: Vec<String>,
    /// The path of the log, relative to the run's directory. Empty for a history file.
    pub file: String,
}

pub fn crashes(results: &Results) -> Vec<CrashView> {
    let view = |crash: &CrashRow| {
        let program = crash.program.as_ref();
        let prefix = program.map_or(String::new(), |program| format!("{program}."));
        let file = format!("nodes/{}/{prefix}stderr.log", crash.node);
        CrashView {
            sentence: line(&crash.sentence),
            log: crash.log.iter().map(|text| line(text)).collect(),
            file: match results.files.is_empty() {
                true => String::new(),
                false => visible(&file, 200),
            },
        }
    };
    results.crashes.iter().map(view).collect()
}

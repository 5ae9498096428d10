//! Completes the history of Maelstrom's `kafka` workload.
//!
//! Maelstrom's `history.edn` lacks the results of the final polls. Its `history.txt` has them, but no times.

use history::{History, Import, Imported, Operation, Outcome};
use results::text::counted;
use std::path::Path;

const WITHOUT_RESULT: &str = r#"[["poll"]]"#;

/// Copies the missing results from the `history.txt` beside `path`, if that file has the same operations.
pub fn complete(path: &Path, imported: &mut Imported) {
    let history = &mut imported.history;
    let is_edn = path.file_name().is_some_and(|name| name == "history.edn");
    let Some(missing) = history.values.find_text(WITHOUT_RESULT).filter(|_| is_edn) else {
        return;
    };
    let lacks_result = |it: &Operation| it.outcome == Outcome::Ok && it.output == missing;
    if !history.operations.iter().any(lacks_result) {
        return;
    }
    let text = Import::default().read(&path.with_file_name("history.txt"));
    let Some(text) = text
        .ok()
        .filter(|text| has_same_operations(history, &text.history))
    else {
        return;
    };
    let mut completed = 0;
    for (operation, whole) in history.operations.iter_mut().zip(&text.history.operations) {
        if lacks_result(operation)
            && let Ok(result) = history.values.parse(&text.history.values.json(whole.output))
        {
            operation.output = result;
            completed += 1;
        }
    }
    imported.remarks.push(format!(
        "The results of {} come from history.txt, because history.edn lacks them.",
        counted(completed, "poll")
    ));
}

fn has_same_operations(one: &History, other: &History) -> bool {
    let outline = |it: &Operation| (it.process, it.f, it.invoke, it.complete, it.outcome);
    let outlines = one.operations.iter().map(outline);
    one.functions == other.functions && outlines.eq(other.operations.iter().map(outline))
}

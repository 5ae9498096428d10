//! Reads the history of a decree that another program has recorded. `history::Imported` has the rules.

use super::CheckSettings;
use anyhow::{Context, Result};
use checker::{Model, ShrinkBudget, Verdict};
use history::{History, Imported};
use std::path::Path;

/// Interprets the results of a history with proposals, unless the user has chosen another model.
pub fn interpret(path: &Path, imported: &mut Imported, requested: &CheckSettings) -> Result<()> {
    let model = Model::Decree;
    let has_proposals = imported.is_log || imported.history.function("propose").is_some();
    if !has_proposals || requested.model().is_some_and(|it| it != model) {
        return Ok(());
    }
    // The check of the history reports any error again.
    let is_valid = |history: &History| {
        requested.for_history(history, model).is_ok_and(|mut settings| {
            settings.shrink = ShrinkBudget::Nothing;
            let analysis = model.check(history, &settings);
            analysis.is_ok_and(|it| it.verdict != Verdict::Invalid)
        })
    };
    let interpreted = imported.interpret_decrees(is_valid);
    interpreted.with_context(|| format!("cannot read the history {}", path.display()))
}

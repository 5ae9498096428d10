//! Reads the history of a decree that another program has recorded. `history::Imported` has the rules.

use super::{CheckSettings, RunAnalysis};
use anyhow::{Context, Result};
use checker::{Model, ShrinkBudget, Verdict};
use history::{History, Imported};
use results::Outcome;
use results::text::{all_of, counted};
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

/// Replaces the headline of a valid log, whose operations are linearizable only because they all overlap.
pub fn describe_log(run: &mut RunAnalysis) {
    // The proposals of a log have no outcomes to be known.
    run.results
        .remarks
        .retain(|remark| !remark.starts_with("The evidence is weak"));
    if run.results.verdict != Outcome::Valid {
        return;
    }
    let history = &run.history;
    let decisions = history
        .operations
        .iter()
        .filter(|it| !it.output.is_null())
        .count();
    let decrees = counted(history.keys.len(), "decree");
    run.results.reason.sentence = match (decisions, history.setup.own_values) {
        (0, _) => return,
        (1, true) => "The log has only one decision.".to_owned(),
        (1, false) => "The only decision has a proposed value.".to_owned(),
        (_, true) => format!("{} on {decrees} agree.", all_of(decisions, "decision")),
        (_, false) => format!(
            "{} on {decrees} agree, and have proposed values.",
            all_of(decisions, "decision")
        ),
    };
}

//! Checks a stored run whose model is a program, with the responses that the run recorded.

use super::{CheckSettings, RunAnalysis, read_history};
use crate::model_program::{self, Gaps};
use crate::plan::config::NamedModel;
use anyhow::{Result, bail};
use checker::Verdict;
use history::{Import, Imported};
use std::path::Path;

const REMARK: &str = "This check used the model's responses that the run recorded. To ask a model program, \
                      add --model ./PROGRAM.";
const GAP_REMARK: &str = "The run has not recorded every response that this check asked for. The violation does not \
                          depend on them, but there may be a smaller counterexample, or violations of other keys \
                          and of weaker consistency models.";

/// The name of the history's model, if that was a program and the settings name no other model.
pub(super) fn name(imported: &Imported, settings: &CheckSettings) -> Option<String> {
    let name = &imported.history.header.as_ref()?.model;
    (settings.model.is_none() && model_program::is_custom_name(name)).then(|| name.clone())
}

/// Runs `check` with the responses beside the history `file`. Gives a verdict only if it holds whatever the missing
/// responses are.
pub(super) fn check(
    name: &str,
    imported: Imported,
    file: &Path,
    settings: &CheckSettings,
    check: impl Fn(Imported, &CheckSettings) -> Result<RunAnalysis>,
) -> Result<RunAnalysis> {
    let check_with = |gaps, imported| -> Result<RunAnalysis> {
        let model = model_program::recorded(name, &file.with_file_name(model_program::RESPONSES_FILE), gaps)?;
        let settings = CheckSettings {
            model: Some(NamedModel::new(model)),
            ..settings.clone()
        };
        let mut run = check(imported, &settings)?;
        run.results.remarks.push(REMARK.to_owned());
        Ok(run)
    };
    let run = check_with(Gaps::Forbid, imported)?;
    if run.analysis.verdict != Verdict::Invalid || !model_program::has_met_gap(run.analysis.model) {
        return Ok(run);
    }
    let imported = read_history(file, &Import::default())?;
    let mut run = check_with(Gaps::Allow, imported)?;
    if run.analysis.verdict != Verdict::Invalid {
        bail!(model_program::missing_response());
    }
    run.results.remarks.push(GAP_REMARK.to_owned());
    Ok(run)
}

//! Checks a stored run whose model is a program, with the responses that the run recorded.

use super::{CheckSettings, RunAnalysis, read_history};
use crate::plan::config::NamedModel;
use crate::plan::model::{self, Gaps};
use anyhow::{Result, bail};
use checker::{Verdict, Watch};
use evidence::Writer;
use history::{Import, Imported};
use results::RunDir;

const REMARK: &str = "This check used the model's responses that the run recorded. To ask a model program, add --model ./PROGRAM.";
const GAP_REMARK: &str = "The run has not recorded every response that this check asked for. The violation does not \
                          depend on them, but there may be a smaller counterexample, or violations of other keys \
                          and of weaker consistency models.";

/// Gives a verdict only if it holds whatever the missing responses are.
pub(super) fn check(
    name: &str,
    imported: Imported,
    directory: &RunDir,
    settings: &CheckSettings,
    writer: Writer,
    watch: &Watch,
) -> Result<RunAnalysis> {
    let check_with = |gaps, imported| -> Result<RunAnalysis> {
        let model = model::recorded(name, &directory.file(model::RESPONSES_FILE), gaps)?;
        let settings = CheckSettings {
            model: Some(NamedModel::new(model)),
            ..settings.clone()
        };
        let mut run = super::check(imported, directory.info(), &settings, writer, watch)?;
        run.results.remarks.push(REMARK.to_owned());
        Ok(run)
    };
    let run = check_with(Gaps::Forbid, imported)?;
    if run.analysis.verdict != Verdict::Invalid || !model::has_met_gap(run.analysis.model) {
        return Ok(run);
    }
    let imported = read_history(&directory.file("history.jsonl"), &Import::default())?;
    let mut run = check_with(Gaps::Allow, imported)?;
    if run.analysis.verdict != Verdict::Invalid {
        bail!(model::missing_response());
    }
    run.results.remarks.push(GAP_REMARK.to_owned());
    Ok(run)
}

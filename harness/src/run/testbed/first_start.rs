//! The first start of a run's nodes, and its repetition without the tracer.

use super::Testbed;
use crate::plan::Plan;
use crate::process::{error_text, redaction};
use crate::run::RunContext;
use crate::run::files::RunFiles;
use crate::run::setup::fallback::{Start, repeat_if_failed};
use crate::ui::log;
use anyhow::{Result, bail};
use evidence::Fallback;
use history::Note;
use nemesis::Journal;
use results::RunDir;
use results::text::visible;
use tokio::task::JoinHandle;

/// The most characters of a failed start's error that a run keeps after its fallback.
const ERROR_CHARS_MAX: usize = 400;

impl Testbed {
    /// Creates the network and the clients, starts the nodes and waits until all are ready. Also returns a changed plan, if
    /// the nodes start only without translated addresses.
    pub async fn set_up(
        plan: &Plan,
        files: &RunFiles,
        context: &RunContext<'_>,
    ) -> Result<(Testbed, Option<Plan>)> {
        let mut testbed = Testbed::create(plan, files, context)?;
        let started = testbed.start(plan).await;
        let mut fallback = None;
        let untraced = async |failed: Testbed| {
            fallback = plan
                .with_real_addresses()
                .filter(|_| !context.interrupt.is_requested());
            let Some(plan) = &fallback else { return Ok(None) };
            failed.discard(&files.directory).await?;
            let Ok(mut testbed) = Testbed::create(plan, files, context) else {
                return Ok(None);
            };
            let started = testbed.start(plan).await;
            Ok(Some((testbed, started)))
        };
        let (testbed, first_error) =
            match repeat_if_failed((testbed, started), |it| &it.cluster, untraced).await? {
                Start::Traced(testbed) => return Ok((testbed?, None)),
                Start::Untraced(testbed, error) => (testbed, summary(&error)),
                Start::Refused(error, guard) => {
                    bail!(
                        "{}\nA second start, without the tracer, failed too: {guard}",
                        error_text(&error)
                    )
                }
            };
        let cause = format!(
            "the nodes started only without the tracer, so they share the machine's /tmp and host name. The first start \
             failed: {first_error}"
        );
        log::println_always(&format!("warning: {cause}"));
        let lacks = if plan.stepping.is_some() {
            "no tracer and no stepped rounds"
        } else {
            "no tracer"
        };
        testbed.recorder.note(Note::Fallback(Fallback {
            lacks: lacks.to_owned(),
            cause: Some(cause),
        }));
        Ok((testbed, fallback))
    }

    /// Removes all that a failed start has left, except for the logs.
    async fn discard(self, directory: &RunDir) -> Result<()> {
        self.tasks.iter().for_each(JoinHandle::abort);
        self.cluster.end_observation().await?;
        let capture = self.capture.is_some().then_some("capture.pcapng");
        self.finish().0.end().await;
        let mut names = capture.into_iter().chain(["history.jsonl"]);
        Ok(names.try_for_each(|name| std::fs::remove_file(directory.file(name)))?)
    }
}

/// The error of a start in one line: its beginning, and the end of the output that it quotes.
pub(super) fn summary(error: &anyhow::Error) -> String {
    let text = redaction::apply(&error_text(error)).into_owned();
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let parts = [lines.next(), lines.next_back()].into_iter().flatten();
    Vec::from_iter(parts.map(|line| visible(line, ERROR_CHARS_MAX / 2))).join(" … ")
}

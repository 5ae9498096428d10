//! `--fail-fast`: checks the history during the run, and stops the run at the first violation.
//!
//! The history so far resembles the history of a killed run: pending operations have an unknown outcome.
//! Later events can only rule out more orders, so a violation in a prefix is also a violation in the whole
//! history. This module only decides when to stop. The verdict still comes from the whole file.

use crate::analysis::complete_settings;
use crate::recorder::Recorder;
use crate::ui::events::{Event, Events};
use crate::ui::progress::Console;
use anyhow::{Context, Result};
use checker::{Model, Settings};
use evidence::agreement;
use evidence::coverage::Coverage;
use evidence::crashes;
use history::{History, Note, Phase, StopReason, timeline};
use nemesis::{FailoverWait, Journal};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::watch;

const PAUSE_MIN: Duration = Duration::from_millis(250);
/// The pause after a check, as a multiple of its duration: checks use at most a sixth of one core.
const PAUSE_FACTOR: u32 = 5;
/// Limits for one check of a weaker consistency model, whose search might otherwise outlast the run.
const WEAKER_MODEL_LIMITS: checker::Limits = checker::Limits {
    time: Some(Duration::from_secs(5)),
    memory_bytes: Some(256 << 20),
};

pub struct ViolationMonitor {
    pub history: PathBuf,
    pub model: Model,
    /// No stall is final while the run waits for a failover.
    pub failover_wait: Option<Arc<FailoverWait>>,
    /// Records why the run stopped.
    pub recorder: Arc<Recorder>,
    /// Becomes true at the first violation.
    pub violation_seen: Arc<AtomicBool>,
    /// Ends the load and the faults.
    pub stop: watch::Sender<bool>,
    pub console: Console,
    /// Sends the violation to `--format ndjson`.
    pub events: Events,
}

impl ViolationMonitor {
    /// Waits for the first violation or stall and stops the run.
    pub async fn run(self) {
        let finding = match first_finding(self.history, self.model, self.failover_wait).await {
            Ok(finding) => finding,
            // If the cause persists, the check at the end of the run reports it as an error.
            Err(error) => {
                let message = format!("--fail-fast is off for the rest of the run: {error:#}");
                self.console.println(&message);
                return;
            }
        };
        let sentence = &finding.sentence;
        self.violation_seen.store(true, Ordering::Release);
        self.recorder.note(Note::Stop(match finding.code {
            Some(_) => StopReason::Violation,
            None => StopReason::Stall,
        }));
        self.stop.send_replace(true);
        if let Some(code) = finding.code {
            self.events.emit(Event::Violation {
                code: code.to_owned(),
                sentence: results::text::line(&crate::process::redaction::apply(sentence)),
                whole: false,
            });
        }
        self.console.println(&format!(
            "stopping early after {:.1} s (--fail-fast): {sentence}",
            finding.after.as_secs_f64()
        ));
    }
}

/// A reason to stop the run.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Finding {
    /// Reason code of the violation; `None` for a stall.
    code: Option<&'static str>,
    sentence: String,
    /// Length of the checked history, from the start of the main phase.
    after: Duration,
}

/// Checks the growing file until there is a finding, possibly forever.
async fn first_finding(file: PathBuf, model: Model, wait: Option<Arc<FailoverWait>>) -> Result<Finding> {
    let mut pause = PAUSE_MIN;
    loop {
        tokio::time::sleep(pause).await;
        let file = file.clone();
        let may_yet_serve = wait.as_ref().is_some_and(|it| it.is_waiting());
        let (finding, duration) = tokio::task::spawn_blocking(move || {
            let start = Instant::now();
            (check(&file, model), start.elapsed())
        })
        .await
        .context("cannot check the history so far")?;
        if let Some(finding) = finding?.filter(|it| it.code.is_some() || !may_yet_serve) {
            return Ok(finding);
        }
        pause = pause_after(duration);
    }
}

/// The pause after a check that took this long.
fn pause_after(duration: Duration) -> Duration {
    PAUSE_MIN.max(duration * PAUSE_FACTOR)
}

fn check(file: &Path, model: Model) -> Result<Option<Finding>> {
    let history = history::read_file(file).context("cannot read the history so far")?;
    let mut settings = complete_settings(Settings::default(), &history);
    if settings.consistency != checker::Consistency::Linearizable {
        settings.limits = WEAKER_MODEL_LIMITS;
    }
    let analysis = model
        .check(&history, &settings)
        .context("cannot check the history so far")?;
    crate::model_program::confirm(model)?;
    let crashes = evidence::crashes(&history, &timeline::faults(&history));
    let (code, sentence) = if let Some(violation) = analysis.violations.into_iter().next() {
        (Some(violation.code), violation.sentence)
    } else if let Some(lines) = agreement::disagreement(&history) {
        (Some(agreement::CODE), format!("{}.", agreement::describe(&lines)))
    } else if let Some(crash) = crashes.iter().find(|crash| crash.is_bug) {
        (Some(crashes::CODE), format!("{}.", crash.sentence()))
    } else if let Some(sentence) = evidence::final_stall(&Coverage::new(&history).progress) {
        // The system makes no progress although it could. The rest of the run would test nothing.
        (None, sentence)
    } else {
        return Ok(None);
    };
    Ok(Some(Finding {
        code,
        sentence,
        after: main_phase_duration(&history),
    }))
}

fn main_phase_duration(history: &History) -> Duration {
    let phases = history::timeline::phases(history);
    let main_phase = phases.iter().find(|(phase, ..)| *phase == Phase::Run);
    let start_ns = main_phase.map_or(0, |(_, start_ns, _)| *start_ns);
    Duration::from_nanos(history.end_ns().saturating_sub(start_ns))
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::Model;
    use std::io::Write;
    use tempfile::NamedTempFile;

    /// One decree, decided as 1; the proposal of client 1 is pending.
    const SO_FAR: &str = r#"{"index":0,"time":5,"process":0,"type":"invoke","f":"propose","key":1,"value":1}
{"index":1,"time":9,"process":0,"type":"ok","f":"propose","key":1,"value":1}
{"index":2,"time":12,"process":1,"type":"invoke","f":"propose","key":1,"value":2}
"#;
    const TWO_DECISIONS: &str =
        r#"{"index":3,"time":19,"process":1,"type":"ok","f":"propose","key":1,"value":2}"#;

    fn file(text: &str) -> NamedTempFile {
        let mut file = NamedTempFile::new().unwrap();
        file.write_all(text.as_bytes()).unwrap();
        file
    }

    #[test]
    fn a_pending_operation_is_no_violation_but_its_wrong_result_is() {
        assert_eq!(check(file(SO_FAR).path(), Model::Decree).unwrap(), None);
        // The line of the completion is still being written.
        let torn = file(&format!("{SO_FAR}{}", &TWO_DECISIONS[..30]));
        assert_eq!(check(torn.path(), Model::Decree).unwrap(), None);
        let whole = file(&format!("{SO_FAR}{TWO_DECISIONS}\n"));
        let finding = check(whole.path(), Model::Decree).unwrap().unwrap();
        assert!(finding.sentence.contains("decided twice"), "{finding:?}");
        assert_eq!(finding.after, Duration::from_nanos(19));
    }

    #[test]
    fn only_a_crash_that_shows_a_bug_stops_the_run() {
        let exit = |status: &str| {
            let value = format!(r#"{{"node":"n1","status":"{status}"}}"#);
            let line = format!(
                r#"{{"index":3,"time":20,"process":"cluster","type":"info","f":"exit","value":{value}}}"#
            );
            check(file(&format!("{SO_FAR}{line}\n")).path(), Model::Decree).unwrap()
        };
        assert_eq!(exit("exit status 1"), None);
        let finding = exit("signal 11 (SIGSEGV)").unwrap();
        assert_eq!(finding.code, Some("crash"));
        assert!(finding.sentence.starts_with("n1 crashed "), "{finding:?}");
    }

    #[tokio::test]
    async fn a_violation_is_found_and_a_missing_file_is_an_error() {
        let whole = file(&format!("{SO_FAR}{TWO_DECISIONS}\n"));
        let finding = first_finding(whole.path().to_owned(), Model::Decree, None).await;
        assert!(finding.is_ok(), "{finding:?}");
        let gone = whole.path().to_owned();
        drop(whole);
        assert!(first_finding(gone, Model::Decree, None).await.is_err());
    }

    #[test]
    fn slow_checks_run_less_often() {
        assert_eq!(pause_after(Duration::from_millis(3)), PAUSE_MIN);
        assert_eq!(pause_after(Duration::from_secs(1)), Duration::from_secs(5));
    }
}

//! Messages about a check that hit a time limit. Time limits are the only way in which a check's results
//! depend on the speed of the machine.

use checker::{AnyAnalysis, ShrinkEnd, Verdict};
use evidence::Rule;

/// Warns that the violations or the isolation levels may be incomplete, and names the limit to raise.
pub(super) fn remark(analysis: &AnyAnalysis) -> Option<String> {
    let mut ends = analysis
        .violations
        .iter()
        .map(|violation| violation.shrink.ended_early);
    let remark = match (analysis.verdict, analysis.reached_time_limit()) {
        (Verdict::Invalid, true) => {
            "The check reached its time limit, so violations may be missing or counted under another kind; raise \
             --checker-timeout for all of them."
        }
        (Verdict::Valid, true) if analysis.isolation.is_some() => {
            "The check reached its time limit, so other isolation levels may be undecided; raise --checker-timeout for \
             all of them."
        }
        _ if ends.any(|end| end == Some(ShrinkEnd::Time)) => {
            "Shrinking reached its time limit, so violations may be counted under another kind; raise --shrink-budget \
             to shrink all of them."
        }
        _ => return None,
    };
    Some(remark.to_owned())
}

/// The reason for an unknown verdict when the time limit ended a check that has no undecided searches to
/// describe.
pub(super) fn unknown_sentence(analysis: &AnyAnalysis, failed: &Rule) -> Option<String> {
    let is_cause =
        failed.rule == "checker-finished" && analysis.reached_time_limit() && analysis.undecided.is_empty();
    is_cause.then(|| {
        "The check reached its time limit before it found a violation; raise --checker-timeout.".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use crate::{Outcome, Results};
    use checker::{Model, Settings, ShrinkBudget};
    use evidence::coverage::Coverage;
    use std::time::Duration;

    const WRONG_READ: &str = r#"{"process":0,"type":"invoke","f":"read","value":null}
{"process":0,"type":"ok","f":"read","value":7}
"#;

    fn results(lines: &str, model: Model, time: Option<Duration>, shrink: ShrinkBudget) -> Results {
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let mut settings = Settings::default();
        (settings.limits.time, settings.shrink) = (time, shrink);
        let analysis = checker::AnyAnalysis::from(settings.check(&history, model).unwrap());
        Results::new(None, &history, &analysis, &Coverage::new(&history))
    }

    #[test]
    fn a_remark_names_the_time_limit_that_was_reached() {
        let no_time = Duration::ZERO;
        for (time, shrink, expected) in [
            (None, ShrinkBudget::Limits, [false, false]),
            (Some(no_time), ShrinkBudget::Limits, [true, false]),
            (None, ShrinkBudget::Time(no_time), [false, true]),
        ] {
            let results = results(WRONG_READ, Model::Counter, time, shrink);
            let is_named = |flag| results.remarks.iter().any(|remark| remark.contains(flag));
            assert_eq!(results.verdict, Outcome::Invalid);
            assert_eq!(["--checker-timeout", "--shrink-budget"].map(is_named), expected);
        }
    }

    #[test]
    fn an_unfinished_check_of_subscriptions_names_the_time_limit() {
        let lines = format!(
            "{WRONG_READ}{}\n",
            r#"{"process":1,"type":"invoke","f":"watch","value":null}"#
        );
        let results = results(&lines, Model::Watch, Some(Duration::ZERO), ShrinkBudget::Limits);
        assert_eq!(results.verdict, Outcome::Unknown);
        assert!(
            results.reason.sentence.contains("--checker-timeout"),
            "{:?}",
            results.reason
        );
    }
}

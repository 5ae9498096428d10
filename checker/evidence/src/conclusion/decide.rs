//! The one place that decides a verdict: sorts what a run has shown into findings and weaknesses, and ranks them.

use super::{Certainty, Conclusion, Finding, FindingKind, Outcome};
use crate::{Crash, Failure, MACHINE_LIMIT_NOTE, Rule, SetAside, Strictness, agreement, crashes, table};
use checker::Analysis;
use history::History;
use history::exit::NodeExit;
use history::text::{capitalized, line, visible};
use steps::Trace;

/// The rules whose failure may be why later rules and all other rules failed, root causes first.
const CAUSES: [&[&str]; 10] = [
    &[table::NO_UNEXPECTED_EXIT],
    &[table::FINDINGS_CONFIRMED, table::STEPS_FIT, table::STEPS_REPEATED],
    &[
        table::UPGRADES_SUCCEEDED,
        table::CHECKER_FINISHED,
        table::SOMETHING_JUDGED,
    ],
    &[table::RUN_FINISHED],
    &[table::RECOVERED],
    &[table::PROGRESS],
    &[table::OBJECTS_ANSWERED],
    &[table::ELEMENTS_ACCOUNTED_FOR],
    &[table::NO_RECURRING_DOUBT],
    &[table::EVERY_OPERATION_WORKED, table::WORKED_UNDER_FAULTS],
];

/// The rules that fail only if the system seems to have stopped serving.
const STALL_RULES: [&str; 3] = [table::RECOVERED, table::PROGRESS, table::OBJECTS_ANSWERED];

/// Everything that a conclusion depends on.
pub struct Facts<'a> {
    /// The history of the run.
    pub history: &'a History,
    /// The check of the history.
    pub analysis: &'a Analysis,
    /// All evidence rules with their results.
    pub rules: &'a [Rule],
    /// The level of `--evidence`.
    pub strictness: Strictness,
    /// See [`crashes()`](crate::crashes()).
    pub crashes: &'a [Crash],
    /// See [`set_aside::all`](crate::set_aside::all).
    pub set_aside: Vec<SetAside>,
    /// The disagreement to describe, without secrets.
    pub disagreement: Option<&'a steps::Disagreement>,
    /// Whether the descriptor, the load or the harness explains why a correct system would stall under timed faults.
    pub is_stall_excused: bool,
    /// The run's steps. They change no verdict.
    pub trace: Option<&'a Trace>,
    /// The sentence about the violation or the crash that the steps end in.
    pub sentence_of_trace: Option<String>,
    /// A sentence for each confirmed group of stalls besides the stall of `trace`. No rule reports these.
    pub other_stalls: Vec<String>,
}

impl Conclusion {
    /// Decides what a run has shown.
    pub fn decide(facts: Facts<'_>) -> Conclusion {
        let (mut findings, mut weaknesses) = (facts.violations(), Vec::new());
        let is_counted =
            |rule: &Rule| facts.strictness.counts(&rule.rule) || is_violated(rule, facts.crashes);
        for rule in causes_first(facts.rules, is_counted) {
            match facts.finding(rule) {
                Some(finding) => findings.push(finding),
                None => weaknesses.push(rule.clone()),
            }
        }
        // The search keeps a further stall only beside a finding that is at least as grave.
        if findings.iter().any(Finding::is_conclusive) {
            findings.extend(facts.other_stalls.iter().map(|sentence| Finding {
                kind: FindingKind::Stall,
                certainty: Certainty::Observed,
                code: table::PROGRESS.to_owned(),
                sentence: sentence.clone(),
                is_stepped: false,
            }));
        }
        // A stall with steps is worth more than an exit under timed faults, which may be deliberate.
        findings.sort_by_key(|it| (it.certainty, !it.is_conclusive(), it.kind));
        let mut conclusion = Conclusion {
            findings,
            weaknesses,
            set_aside: facts.set_aside,
        };
        if let Some(limit) = crate::machine_limit(facts.history) {
            conclusion.apply_machine_limit(&limit);
        }
        conclusion
    }

    /// A node has done something that works only with namespaces. The harness has then invented a result, so every
    /// finding is only a suspicion.
    fn apply_machine_limit(&mut self, limit: &str) {
        let limit = format!("{}, which works only with namespaces", visible(limit, 200));
        let Some(suspicion) = self.suspicion() else {
            return self.set_aside.push(SetAside::new(table::MACHINE_LIMIT, limit));
        };
        let text = format!(
            "the harness may have caused this: {}",
            suspicion.trim_end_matches('.')
        );
        let doubt = SetAside {
            is_doubt: true,
            ..SetAside::new(table::MACHINE_LIMIT, text)
        };
        self.set_aside.insert(0, doubt);
        let label = Outcome::label(self.verdict(), self.failure());
        let value = format!("the verdict would be {label}, but the harness may be the cause: {limit}");
        self.weaknesses
            .insert(0, Rule::new(MACHINE_LIMIT_NOTE, false, value));
        for finding in &mut self.findings {
            finding.certainty = Certainty::Suspected;
        }
    }
}

impl Facts<'_> {
    fn violations(&self) -> Vec<Finding> {
        let stepped = self
            .trace
            .and_then(|it| crate::round::violation_of(it, self.history, self.analysis));
        let finding = |(index, violation): (usize, &checker::Violation)| {
            let is_stepped = stepped == Some(index);
            let of_trace = self.sentence_of_trace.as_ref().filter(|_| is_stepped);
            Finding {
                kind: FindingKind::Violation,
                certainty: Certainty::Proven,
                code: violation.code.to_owned(),
                sentence: line(of_trace.unwrap_or(&violation.sentence)),
                is_stepped,
            }
        };
        self.analysis.violations.iter().enumerate().map(finding).collect()
    }

    /// `None` if the failed rule shows a weakness of the test.
    fn finding(&self, rule: &Rule) -> Option<Finding> {
        let (name, is_proven) = (rule.rule.as_str(), is_violated(rule, self.crashes));
        let finding = |kind, certainty, code: &str| Finding {
            kind,
            certainty,
            code: code.to_owned(),
            sentence: line(&rule.sentence()),
            is_stepped: false,
        };
        Some(match (name, rule.failure) {
            (table::NODES_AGREED, _) => Finding {
                sentence: line(&format!("{}.", agreement::describe(self.disagreement?))),
                is_stepped: self.trace.is_some_and(|it| it.disagreement.is_some()),
                ..finding(FindingKind::Disagreement, Certainty::Proven, agreement::CODE)
            },
            (table::AVAILABILITY, _) => finding(FindingKind::UnmetRequirement, Certainty::Proven, name),
            (table::NO_UNEXPECTED_EXIT, _) => {
                let mut crash = if is_proven {
                    finding(FindingKind::Crash, Certainty::Proven, crashes::CODE)
                } else {
                    finding(FindingKind::Crash, Certainty::Observed, name)
                };
                // Crashes that only a bug explains come first, whenever they happened.
                let exit = self
                    .trace
                    .filter(|it| !it.is_violation)
                    .and_then(|it| it.exit.as_ref());
                if exit.is_some_and(|it| crashes::is_bug(&NodeExit::parse(&it.status).ending) == is_proven) {
                    crash.is_stepped = true;
                    crash.sentence = self.sentence_of_trace.clone().unwrap_or(crash.sentence);
                }
                crash
            }
            (_, Some(Failure::Crash)) => finding(FindingKind::Crash, Certainty::Observed, name),
            (table::PROGRESS, Some(Failure::Stall)) if crate::stepped_stall(self.history).is_some() => {
                Finding {
                    is_stepped: true,
                    ..finding(FindingKind::Stall, Certainty::Observed, name)
                }
            }
            (_, Some(Failure::Stall)) if self.is_stall_excused => {
                finding(FindingKind::Stall, Certainty::Suspected, name)
            }
            (_, Some(Failure::Stall)) => finding(FindingKind::Stall, Certainty::Observed, name),
            (_, Some(Failure::Suspected)) if STALL_RULES.contains(&name) => {
                finding(FindingKind::Stall, Certainty::Suspected, name)
            }
            (_, Some(Failure::Suspected) | None) => return None,
        })
    }
}

/// Whether a failed rule makes the run invalid: a crash shows a bug, nodes disagree, or the user required the rule.
pub fn is_violated(rule: &Rule, crashes: &[Crash]) -> bool {
    match rule.rule.as_str() {
        table::NO_UNEXPECTED_EXIT => crashes.iter().any(|crash| crash.is_bug),
        name => [table::AVAILABILITY, table::NODES_AGREED].contains(&name) && !rule.ok,
    }
}

/// The failed rules that count, ordered from causes to effects.
pub fn failed_rules(rules: &[Rule], strictness: Strictness) -> Vec<&Rule> {
    causes_first(rules, |rule| strictness.counts(&rule.rule))
}

/// Whether the failure of this rule may be why other rules failed.
pub fn is_root_cause(rule: &Rule) -> bool {
    cause_rank(rule) < CAUSES.len()
}

fn causes_first(rules: &[Rule], is_counted: impl Fn(&Rule) -> bool) -> Vec<&Rule> {
    let mut failed = Vec::from_iter(rules.iter().filter(|rule| !rule.ok && is_counted(rule)));
    failed.sort_by_key(|rule| cause_rank(rule));
    failed
}

fn cause_rank(rule: &Rule) -> usize {
    let rank = CAUSES
        .iter()
        .position(|names| names.contains(&rule.rule.as_str()));
    rank.unwrap_or(CAUSES.len())
}

impl Rule {
    /// The measured value, as the beginning of a sentence.
    pub fn clause(&self) -> String {
        match self.rule.as_str() {
            // These values begin with the name of a node.
            table::NO_UNEXPECTED_EXIT | table::UPGRADES_SUCCEEDED | table::NODES_AGREED if !self.ok => {
                self.value.clone()
            }
            _ => capitalized(&self.value),
        }
    }

    /// The measured value, as a sentence.
    pub fn sentence(&self) -> String {
        format!("{}.", self.clause())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Certainty::{Observed, Proven, Suspected};
    use FindingKind::{Stall, UnmetRequirement};

    fn decide(rules: &[Rule], strictness: Strictness, is_stall_excused: bool) -> Conclusion {
        let history = History::default();
        Conclusion::decide(Facts {
            history: &history,
            analysis: &checker::check(&history, checker::Model::Decree).unwrap(),
            rules,
            strictness,
            crashes: &[],
            set_aside: Vec::new(),
            disagreement: None,
            is_stall_excused,
            trace: None,
            sentence_of_trace: None,
            other_stalls: vec!["Alone, this stall decides nothing.".to_owned()],
        })
    }

    fn summary(conclusion: &Conclusion) -> (&'static str, Vec<(FindingKind, Certainty)>, usize) {
        let findings = conclusion.findings.iter().map(|it| (it.kind, it.certainty));
        let label = conclusion.verdict().label(conclusion.failure());
        (label, findings.collect(), conclusion.weaknesses.len())
    }

    #[test]
    fn each_graver_finding_takes_the_verdict_and_keeps_the_others() {
        let rules = [
            Rule::new(table::CHECKER_FINISHED, true, ""),
            Rule::new(table::OPERATIONS_OVERLAP, false, ""),
            Rule::of_system(Failure::Stall, table::RECOVERED, false, ""),
            Rule::of_system(Failure::Crash, table::NO_UNEXPECTED_EXIT, false, ""),
            Rule::new(table::AVAILABILITY, false, ""),
        ];
        let of =
            |count: usize, strictness, is_excused| summary(&decide(&rules[..count], strictness, is_excused));
        let (stall, crash, unmet) = (
            (Stall, Observed),
            (FindingKind::Crash, Observed),
            (UnmetRequirement, Proven),
        );
        assert_eq!(of(1, Strictness::Strict, false), ("VALID", vec![], 0));
        assert_eq!(of(2, Strictness::Strict, false), ("UNKNOWN", vec![], 1));
        assert_eq!(of(3, Strictness::Strict, false), ("STALL", vec![stall], 1));
        assert_eq!(
            of(3, Strictness::Strict, true),
            ("UNKNOWN", vec![(Stall, Suspected)], 1)
        );
        assert_eq!(of(4, Strictness::Strict, false), ("CRASH", vec![crash, stall], 1));
        assert_eq!(
            of(5, Strictness::Strict, false),
            ("INVALID", vec![unmet, crash, stall, stall], 1)
        );
        assert_eq!(of(4, Strictness::Off, false), ("VALID", vec![], 0));
        assert_eq!(of(5, Strictness::Off, false), ("INVALID", vec![unmet, stall], 0));
    }

    #[test]
    fn a_limit_of_the_machine_makes_a_finding_a_doubt_and_leaves_a_valid_run_valid() {
        let limited = |rules: &[Rule]| {
            let mut conclusion = decide(rules, Strictness::Strict, false);
            conclusion.apply_machine_limit("n1 used a raw socket");
            (summary(&conclusion), conclusion.set_aside[0].is_doubt)
        };
        assert_eq!(limited(&[]), (("VALID", vec![], 0), false));
        assert_eq!(
            limited(&[Rule::new(table::AVAILABILITY, false, "")]),
            (
                (
                    "UNKNOWN",
                    vec![(UnmetRequirement, Suspected), (Stall, Suspected)],
                    1
                ),
                true
            )
        );
    }
}

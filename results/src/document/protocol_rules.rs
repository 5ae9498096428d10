//! Words the coverage of the search: a few lines below a verdict, and the rows of the report's table.
//!
//! Users read of *situations*, each well tested, lightly tested or not tested. The stored fields call them rules.

use super::{Outcome, Results};
use crate::text::{count, line, visible};
use steps::{Coverage, Depth, Gap};

/// A line names this many rules.
const UNTESTED_NAMES_MAX: usize = 6;
const BRIEF_NAMES_MAX: usize = 2;

const LEFT_OPEN: &str = "Left open";
const NOT_TESTED: [Depth; 2] = [Depth::Unchecked, Depth::Untested];

/// A row of the report's table. All texts are printable.
pub(crate) struct RuleRow {
    /// The class and the character of the row's sign.
    pub sign: (&'static str, char),
    pub rule: String,
    pub rounds: String,
    pub enough: String,
    pub remark: String,
}

impl Results {
    /// How much was covered and what is missing, as labels with their sentences.
    pub(crate) fn coverage_lines(&self) -> Vec<(&'static str, String)> {
        lines(&self.protocol_rules)
    }

    /// `3 well tested, 18 lightly tested, 6 not tested`
    pub(crate) fn coverage_grades(&self) -> Option<String> {
        grades(&self.protocol_rules)
    }

    /// The first situations that were not tested, and their common cause. It is printable.
    pub(crate) fn main_gap(&self) -> Option<String> {
        let text = untested(&self.protocol_rules, BRIEF_NAMES_MAX)?;
        Some(visible(&format!("not tested: {text}"), 1000))
    }

    /// The questions that the search could not answer, as sentences.
    pub(crate) fn open_questions(&self) -> impl Iterator<Item = String> {
        open_questions(&self.protocol_rules).map(|text| format!("{LEFT_OPEN}: {text}"))
    }

    pub(crate) fn coverage_sentences(&self) -> Vec<String> {
        let explained = |it| {
            line(&format!(
                "{it} Such rounds search for bugs by ordering messages and timeouts."
            ))
        };
        let unstepped = self.no_stepped_rounds.iter().map(explained);
        let lines = self.coverage_lines().into_iter();
        match self.verdict {
            Outcome::Valid => unstepped
                .chain(lines.map(|(label, text)| format!("{label}: {text}")))
                .collect(),
            Outcome::Unknown => unstepped.collect(),
            Outcome::Invalid | Outcome::Error => Vec::new(),
        }
    }

    pub(crate) fn rule_rows(&self) -> Vec<RuleRow> {
        self.protocol_rules.iter().map(RuleRow::new).collect()
    }
}

impl RuleRow {
    fn new(rule: &Coverage) -> RuleRow {
        let missing = ("sign-unknown", '?');
        let (sign, remark) = match rule.depth() {
            Depth::Enough => (("sign-valid", '✓'), "well tested".to_owned()),
            Depth::Few => (("sign-unknown", '~'), "lightly tested".to_owned()),
            Depth::Unchecked | Depth::Untested => (missing, format!("not tested: {}", advice(rule))),
            Depth::Open => (missing, format!("left open: {}", advice(rule))),
            Depth::NotApplicable => (("sign-none", '–'), format!("not applicable: {}", advice(rule))),
        };
        let rounds = rule.rounds.filter(|_| rule.depth() != Depth::NotApplicable);
        RuleRow {
            sign,
            rule: visible(&rule.rule, 100),
            rounds: rounds.map(|it| count(it.exercised)).unwrap_or_default(),
            enough: rounds.map(|it| count(it.enough)).unwrap_or_default(),
            remark: visible(&remark, 700),
        }
    }
}

/// `it needs five nodes; use --node-count 5`
fn advice(rule: &Coverage) -> String {
    let parts = rule
        .gap
        .iter()
        .flat_map(|gap| [&gap.reason].into_iter().chain(&gap.remedy));
    Vec::from_iter(parts.map(String::as_str)).join("; ")
}

fn having<'r>(rules: &'r [Coverage], depths: &[Depth]) -> Vec<&'r Coverage> {
    rules.iter().filter(|it| depths.contains(&it.depth())).collect()
}

fn grades(rules: &[Coverage]) -> Option<String> {
    let [well, lightly, not] =
        [&[Depth::Enough][..], &[Depth::Few], &NOT_TESTED].map(|it| having(rules, it).len());
    (well + lightly + not > 0)
        .then(|| format!("{well} well tested, {lightly} lightly tested, {not} not tested"))
}

/// `snapshots, retries. Reason for these gaps: …`
fn untested(rules: &[Coverage], names_max: usize) -> Option<String> {
    let missing = having(rules, &NOT_TESTED);
    let cause = cause(&missing).unwrap_or_default();
    (!missing.is_empty()).then(|| format!("{}.{cause}", names(&missing, names_max)))
}

fn open_questions(rules: &[Coverage]) -> impl Iterator<Item = String> {
    let questions = having(rules, &[Depth::Open]).into_iter();
    questions.map(|question| format!("{} ({}).", question.rule, advice(question)))
}

fn lines(rules: &[Coverage]) -> Vec<(&'static str, String)> {
    let mut lines = Vec::from_iter(grades(rules).map(|text| ("Risky situations", format!("{text}."))));
    lines.extend(untested(rules, UNTESTED_NAMES_MAX).map(|text| ("Not tested", text)));
    lines.extend(open_questions(rules).map(|text| (LEFT_OPEN, text)));
    Vec::from_iter(
        lines
            .into_iter()
            .map(|(label, text)| (label, visible(&text, 1000))),
    )
}

/// `snapshots; two candidates in one term`. The name of a rule may contain commas.
fn names(rules: &[&Coverage], max: usize) -> String {
    // A topic stands for several rules, so the topics come first.
    let topic = |it: &&Coverage| it.gap.as_ref()?.topic.clone();
    let others = rules
        .iter()
        .filter(|it| topic(it).is_none())
        .map(|it| it.rule.clone());
    let mut names = distinct(rules.iter().filter_map(topic).chain(others));
    if names.len() > max + 1 {
        // A count of names would not match the count of rules.
        names.truncate(max);
        names.push("and others".to_owned());
    }
    let has_commas = names.iter().any(|name| name.contains(','));
    names.join(if has_commas { "; " } else { ", " })
}

/// The reason and the remedy that most missing rules share, unless they only need more rounds. A system that needs
/// every node also keeps the search from many situations, whose rules do not know that reason.
fn cause(missing: &[&Coverage]) -> Option<String> {
    let needs_every_node =
        |it: &&&Coverage| it.gap.as_ref().and_then(|gap| gap.topic.as_deref()) == Some(Gap::FAILOVER);
    let sharing = |rule: &Coverage| missing.iter().filter(|it| advice(it) == advice(rule)).count();
    let is_main = |it: &&&Coverage| {
        2 * sharing(it) > missing.len() && !it.gap.as_ref().is_some_and(Gap::needs_only_rounds)
    };
    let rule = missing
        .iter()
        .find(needs_every_node)
        .or(missing.iter().find(is_main))?;
    let label = if sharing(rule) == missing.len() {
        "Reason"
    } else {
        "Main reason"
    };
    Some(format!(" {label} for these gaps: {}.", advice(rule)))
}

fn distinct(texts: impl Iterator<Item = String>) -> Vec<String> {
    indexmap::IndexSet::<String>::from_iter(texts)
        .into_iter()
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn sentences(rules: serde_json::Value) -> Vec<String> {
        let rules: Vec<Coverage> = serde_json::from_value(rules).unwrap();
        Vec::from_iter(
            lines(&rules)
                .iter()
                .map(|(label, text)| format!("{label}: {text}")),
        )
    }

    fn row(rule: &str, occurred: usize, exercised: usize, reason: &str) -> serde_json::Value {
        let gap = (exercised < 10).then(|| json!({"reason": reason, "remedy": "how"}));
        json!({"rule": rule, "rounds": {"occurred": occurred, "exercised": exercised, "enough": 10}, "gap": gap})
    }

    #[test]
    fn coverage_is_a_count_and_the_names_of_all_missing_rules() {
        let rules = json!([
            row("a", 12, 10, ""), row("b", 9, 2, "few"), row("c", 4, 0, "unseen"), row("d", 0, 0, "why"),
            {"rule": "e", "gap": {"reason": "it needs UDP"}},
            Coverage::untested("f", "late", "wait"),
        ]);
        let expected = [
            "Risky situations: 1 well tested, 1 lightly tested, 2 not tested.",
            "Not tested: c, d.",
            "Left open: f (late; wait).",
        ];
        assert_eq!(sentences(rules), expected);
    }

    #[test]
    fn a_cause_is_named_if_it_explains_most_missing_rules() {
        let [a, b, c] =
            [("a", "why"), ("b", "why"), ("c", "other")].map(|(rule, reason)| row(rule, 0, 0, reason));
        assert_eq!(
            sentences(json!([a, b]))[1],
            "Not tested: a, b. Reason for these gaps: why; how."
        );
        assert_eq!(
            sentences(json!([c, a, b]))[1],
            "Not tested: c, a, b. Main reason for these gaps: why; how."
        );
        let mut failover = row("progress", 0, 0, "these roles need every node");
        failover["gap"]["topic"] = json!(Gap::FAILOVER);
        assert_eq!(
            sentences(json!([a, b, failover]))[1..],
            ["Not tested: failover, a, b. Main reason for these gaps: these roles need every node; how."]
        );
    }
}

//! Words the coverage of the protocol's rules: a few lines below a verdict, and the rows of the report's table.

use super::{Outcome, Results};
use crate::text::{count, counted, line, listed, visible};
use steps::{Coverage, Depth};

/// A line names this many rules, and counts the others.
const FEW_NAMES_MAX: usize = 2;
const UNTESTED_NAMES_MAX: usize = 6;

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

    pub(crate) fn coverage_sentences(&self) -> Vec<String> {
        let unstepped = self.no_stepped_rounds.iter().map(|it| line(it));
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
            Depth::Enough => (("sign-valid", '✓'), "enough rounds".to_owned()),
            Depth::Few => (("sign-unknown", '~'), "a few rounds".to_owned()),
            Depth::Unchecked => (missing, advice(rule)),
            Depth::Untested => (missing, format!("not tested: {}", advice(rule))),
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

fn lines(rules: &[Coverage]) -> Vec<(&'static str, String)> {
    let [enough, few, unchecked, untested, open] = [
        Depth::Enough,
        Depth::Few,
        Depth::Unchecked,
        Depth::Untested,
        Depth::Open,
    ]
    .map(|depth| Vec::from_iter(rules.iter().filter(|it| it.depth() == depth)));
    let all = enough.len() + few.len() + unchecked.len() + untested.len();
    let mut lines = Vec::new();
    if all > 0 {
        lines.push(("Covered", covered(enough.len(), few, unchecked.len(), all)));
    }
    if !untested.is_empty() {
        lines.push(("Not tested", missing(&untested)));
    }
    lines.extend(
        open.iter()
            .map(|it| ("Left open", format!("{} ({}).", it.rule, advice(it)))),
    );
    Vec::from_iter(
        lines
            .into_iter()
            .map(|(label, text)| (label, visible(&text, 1000))),
    )
}

/// `12 of 20 protocol rules, 9 in enough rounds and 3 in only a few, such as a restart (2 of 10 rounds).`
fn covered(enough: usize, mut few: Vec<&Coverage>, unchecked: usize, all: usize) -> String {
    let mut text = format!("{} of {}", enough + few.len(), counted(all, "protocol rule"));
    text += &match (enough, few.len()) {
        (0, 0) => String::new(),
        (_, 0) => ", each in enough rounds".to_owned(),
        (0, _) => ", each in only a few rounds".to_owned(),
        (_, few) => format!(", {enough} in enough rounds and {few} in only a few"),
    };
    few.sort_by_key(|it| {
        it.rounds
            .map(|it| it.exercised.saturating_mul(100) / it.enough.max(1))
    });
    let name = |it: &&Coverage| match it.rounds {
        Some(rounds) => format!("{} ({} of {} rounds)", it.rule, rounds.exercised, rounds.enough),
        None => it.rule.clone(),
    };
    if !few.is_empty() {
        text += if few.len() > FEW_NAMES_MAX {
            ", such as "
        } else {
            ": "
        };
        text += &listed(&Vec::from_iter(few.iter().take(FEW_NAMES_MAX).map(name)), "and");
    }
    if unchecked > 0 {
        text += &format!(
            ". For {unchecked} more, the situation occurred, but no client would have seen a mistake"
        );
    }
    text + "."
}

/// `snapshots (none was seen; lower the threshold).`
fn missing(rules: &[&Coverage]) -> String {
    // A topic stands for several rules, so the topics come first.
    let topic = |it: &&Coverage| it.gap.as_ref()?.topic.clone();
    let others = rules
        .iter()
        .filter(|it| topic(it).is_none())
        .map(|it| it.rule.clone());
    let mut names = distinct(rules.iter().filter_map(topic).chain(others));
    if names.len() > UNTESTED_NAMES_MAX + 1 {
        let more = names.split_off(UNTESTED_NAMES_MAX).len();
        names.push(format!("and {more} more"));
    }
    match &distinct(rules.iter().map(|it| advice(it)))[..] {
        [advice] => format!("{} ({advice}).", names.join(", ")),
        _ => format!("{}. The report says what each needs.", names.join(", ")),
    }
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

    #[test]
    fn only_a_rule_whose_situation_never_occurred_is_not_tested() {
        let row = |rule: &str, occurred: usize, exercised: usize| {
            let gap = (exercised < 10).then(|| json!({"reason": "why", "remedy": "how"}));
            json!({"rule": rule, "rounds": {"occurred": occurred, "exercised": exercised, "enough": 10}, "gap": gap})
        };
        let rules = json!([
            row("a", 12, 10), row("b", 9, 2), row("c", 4, 0), row("d", 0, 0),
            {"rule": "e", "gap": {"reason": "it needs UDP"}},
            Coverage::untested("f", "late", "wait"),
        ]);
        let rules: Vec<Coverage> = serde_json::from_value(rules).unwrap();
        let covered = "2 of 4 protocol rules, 1 in enough rounds and 1 in only a few: b (2 of 10 rounds). For 1 more, \
                       the situation occurred, but no client would have seen a mistake.";
        let expected = [
            ("Covered", covered),
            ("Not tested", "d (why; how)."),
            ("Left open", "f (late; wait)."),
        ];
        assert_eq!(
            lines(&rules),
            expected.map(|(label, text)| (label, text.to_owned()))
        );
    }
}

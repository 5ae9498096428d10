//! The few lines below a verdict that say which rules of the protocol were tested, and which were not.

use super::{Outcome, Results};
use crate::text::{counted, visible};
use steps::Coverage;

/// A line names this many rules, and counts the others.
const NAMES_MAX: usize = 4;

impl Results {
    /// `12 of 20 rules: two proposals at once, and 11 more`. Rules that do not apply to the system are not counted.
    pub(crate) fn tested_rules(&self, names_max: usize) -> Option<String> {
        let rules = || self.protocol_rules.iter();
        let tested = distinct(rules().filter(|it| it.gap.is_none()).map(|it| &it.rule));
        let untested = rules().filter_map(|it| it.gap.as_ref()?.remedy.as_ref()).count();
        let (number, all) = (tested.len(), counted(tested.len() + untested, "rule"));
        (number > 0).then(|| {
            visible(
                &format!("{number} of {all}: {}", first_names(&tested, names_max)),
                800,
            )
        })
    }

    /// For each remedy, the rules that were not tested, and their reasons with the remedy.
    pub(crate) fn untested_rules(&self) -> Vec<(String, String)> {
        by_remedy(&self.protocol_rules)
    }

    /// `Not tested: snapshots (none was seen; lower the threshold to 100 entries).`
    pub(crate) fn untested_sentences(&self) -> Vec<String> {
        let unstepped = self.no_stepped_rounds.iter().map(|it| crate::text::line(it));
        match self.verdict {
            Outcome::Valid => unstepped.chain(sentences(&self.protocol_rules)).collect(),
            Outcome::Unknown => unstepped.collect(),
            Outcome::Invalid | Outcome::Error => Vec::new(),
        }
    }
}

fn sentences(rules: &[Coverage]) -> Vec<String> {
    let sentence = |(names, advice)| format!("Not tested: {names} ({advice}).");
    by_remedy(rules).into_iter().map(sentence).collect()
}

fn first_names(names: &[&str], names_max: usize) -> String {
    match names.split_at(names.len().min(names_max)) {
        (all, []) => all.join(", "),
        (first, rest) => format!("{}, and {} more", first.join(", "), rest.len()),
    }
}

fn by_remedy(rules: &[Coverage]) -> Vec<(String, String)> {
    let gaps = || rules.iter().filter_map(|it| Some((&it.rule, it.gap.as_ref()?)));
    let row = |remedy: &str| {
        let group = || gaps().filter(|(_, gap)| gap.remedy.as_deref() == Some(remedy));
        let names = distinct(group().map(|(rule, gap)| gap.topic.as_ref().unwrap_or(rule)));
        let reasons = distinct(group().map(|(_, gap)| &gap.reason));
        // The report has all reasons.
        let mut parts = if reasons.len() > 2 { Vec::new() } else { reasons };
        parts.push(remedy);
        (
            visible(&first_names(&names, NAMES_MAX), 400),
            visible(&parts.join("; "), 600),
        )
    };
    distinct(gaps().filter_map(|(_, gap)| gap.remedy.as_ref()))
        .into_iter()
        .map(row)
        .collect()
}

fn distinct<'a>(texts: impl Iterator<Item = &'a String>) -> Vec<&'a str> {
    let mut seen = std::collections::BTreeSet::new();
    texts
        .map(String::as_str)
        .filter(|text| seen.insert(*text))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_with_one_remedy_share_a_line_and_rules_that_do_not_apply_have_none() {
        let mut rules =
            Vec::from(["a", "b", "c", "d", "e", "f"].map(|it| Coverage::untested(it, "late", "wait")));
        rules.insert(1, Coverage::untested("g", "small", "grow"));
        rules.extend([
            Coverage::default(),
            Coverage {
                gap: Some(steps::Gap::default()),
                ..Coverage::default()
            },
        ]);
        assert_eq!(
            sentences(&rules),
            [
                "Not tested: a, b, c, d, and 2 more (late; wait).",
                "Not tested: g (small; grow)."
            ]
        );
    }
}

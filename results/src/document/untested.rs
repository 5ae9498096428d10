//! The few lines below a verdict that say what was not tested.

use super::{Outcome, Results};
use crate::text::visible;
use steps::Coverage;

/// A line names this many rules, and counts the others.
const NAMES_MAX: usize = 4;

impl Results {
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

/// One sentence for each remedy.
fn sentences(rules: &[Coverage]) -> Vec<String> {
    let gaps = || rules.iter().filter_map(|it| Some((&it.rule, it.gap.as_ref()?)));
    let sentence = |remedy: &str| {
        let group = || gaps().filter(|(_, gap)| gap.remedy.as_deref() == Some(remedy));
        let names = distinct(group().map(|(rule, gap)| gap.topic.as_ref().unwrap_or(rule)));
        let mut list = names[..names.len().min(NAMES_MAX)].join(", ");
        if names.len() > NAMES_MAX {
            list += &format!(", and {} more", names.len() - NAMES_MAX);
        }
        let reasons = distinct(group().map(|(_, gap)| &gap.reason));
        // The report has all reasons.
        let mut parts = if reasons.len() > 2 { Vec::new() } else { reasons };
        parts.push(remedy);
        visible(&format!("Not tested: {list} ({}).", parts.join("; ")), 800)
    };
    distinct(gaps().filter_map(|(_, gap)| gap.remedy.as_ref()))
        .into_iter()
        .map(sentence)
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

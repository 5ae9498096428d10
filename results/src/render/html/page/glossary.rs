//! The glossary at the end of the page: the terms from `docs/reference/glossary.md` that the page uses.
//!
//! The first use of each term of the manual's first table links to its entry.

use crate::document::Results;
use crate::text;
use checker::{Capability, Model};
use evidence::coverage::Coverage;
use history::fault::PacketEffect;
use history::{Fault, History};
use regex::Regex;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::LazyLock;

/// A term and its meaning.
pub type Entry = (String, String);

const MANUAL: &str = include_str!("../../../../../docs/reference/glossary.md");

/// The heading in the manual that ends the table of linked terms.
const OTHER_TERMS: &str = "\n## Other terms";
/// Our sentences quote the tested system only after one of these marks.
const QUOTE_MARKS: [&str; 4] = [": ", "\"", "“", "`"];

/// The terms that link to the glossary, and a pattern with one group for each of them.
static LINKED: LazyLock<(Vec<&str>, Regex)> = LazyLock::new(|| {
    let (table, _) = MANUAL
        .split_once(OTHER_TERMS)
        .expect("the glossary has two tables");
    let mut terms = Vec::from_iter(rows(table).map(|(term, _)| term));
    // The first alternative that matches wins.
    terms.sort_by_key(|term| std::cmp::Reverse(term.len()));
    let group = |term: &&str| format!("({}s?)", regex::escape(term.trim_end_matches('s')));
    let groups = Vec::from_iter(terms.iter().map(group)).join("|");
    let pattern = Regex::new(&format!(r"(?i-u)\b(?:{groups})\b")).expect("the terms are escaped");
    (terms, pattern)
});

/// The terms and meanings in a part of the manual.
fn rows(text: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    let row = |line: &'static str| line.strip_prefix("| ")?.strip_suffix(" |")?.split_once(" | ");
    text.lines().filter_map(row).filter(|(term, _)| *term != "term")
}

/// The meaning of a term in the manual.
fn meaning(term: &str) -> &'static str {
    let row = rows(MANUAL).find(|(known, _)| *known == term);
    row.unwrap_or_else(|| panic!("docs/reference/glossary.md lacks `{term}`"))
        .1
}

/// The ID of a term's entry in the page.
pub fn anchor(term: &str) -> String {
    format!("term-{}", term.replace(", ", "-").replace(' ', "-"))
}

/// The terms that the page has used so far. The template fills it from top to bottom, and lists it last.
#[derive(Default)]
pub struct Glossary {
    /// Each term, and whether it has a link. A term that only occurs after one of the [`QUOTE_MARKS`] has none.
    used: RefCell<BTreeMap<&'static str, bool>>,
}

impl Glossary {
    /// Splits one of our sentences at the terms that have no link yet. Each of these parts has its [`anchor`].
    pub fn link(&self, text: impl AsRef<str>) -> Vec<(String, Option<String>)> {
        let text = text.as_ref();
        let (terms, pattern) = &*LINKED;
        let quote = QUOTE_MARKS.iter().filter_map(|mark| text.find(mark)).min();
        let mut parts = Vec::new();
        let mut start = 0;
        for groups in pattern.captures_iter(text) {
            let mut matches = terms.iter().zip(groups.iter().skip(1));
            let (term, found) = matches
                .find_map(|(term, found)| Some((term, found?)))
                .expect("each alternative is a group");
            if !is_whole_word(text, found.range()) {
                continue;
            }
            let mut used = self.used.borrow_mut();
            let has_link = used.entry(term).or_default();
            if !*has_link && quote.is_none_or(|quote| found.start() < quote) {
                *has_link = true;
                parts.push((text[start..found.start()].to_owned(), None));
                parts.push((found.as_str().to_owned(), Some(anchor(term))));
                start = found.end();
            }
        }
        parts.push((text[start..].to_owned(), None));
        parts
    }

    /// The terms of the sentences, the drawings and the tables, in alphabetical order.
    pub fn entries(&self, results: &Results, history: &History, coverage: &Coverage) -> Vec<Entry> {
        let mut used = BTreeSet::from_iter(self.used.borrow().keys().copied());
        used.extend(terms(results, coverage).iter().filter(|it| it.1).map(|it| it.0));
        let entry = |term: &str| (term.to_owned(), meaning(term).to_owned());
        used.into_iter()
            .map(entry)
            .chain(objects(results, history))
            .collect()
    }
}

/// Whether a match is no part of a flag, a path or a file name.
fn is_whole_word(text: &str, range: Range<usize>) -> bool {
    let (before, after) = (&text[..range.start], &text[range.end..]);
    let is_extension = after
        .strip_prefix('.')
        .is_some_and(|it| it.starts_with(char::is_alphanumeric));
    !before.ends_with(['-', '/', '.', '[', '{']) && !after.starts_with(['-', '/']) && !is_extension
}

/// The terms that a report may use outside its sentences, and whether this report uses each.
fn terms(results: &Results, coverage: &Coverage) -> [(&'static str, bool); 15] {
    let model = Model::from_name(&results.model);
    let consistency = results.consistency.as_deref();
    let has_faults = !coverage.faults.is_empty();
    let any_fault = |is_wanted: fn(&Fault) -> bool| coverage.faults.iter().any(|span| is_wanted(&span.fault));
    [
        (
            "linearizable",
            consistency.is_none() && model.is_none_or(|model| model.property() == "linearizable"),
        ),
        ("sequentially consistent", consistency == Some("sequential")),
        (
            "ordered sequentially consistent",
            consistency == Some("ordered-sequential"),
        ),
        ("regular", consistency == Some("regular")),
        (
            "seen in the end",
            model.is_some_and(|model| model.has(Capability::Eventual)),
        ),
        ("ok, failed, unknown", true),
        ("real time, value", !results.violations.is_empty()),
        ("like 1", results.violations.len() > 1),
        ("nemesis", has_faults),
        ("confirmed", has_faults),
        ("quorum", has_faults),
        (
            "flapping",
            any_fault(|fault| fault.flap().is_some() && matches!(fault, Fault::Partition { .. })),
        ),
        (
            "restart storm",
            any_fault(|fault| fault.flap().is_some() && matches!(fault, Fault::Kill { .. })),
        ),
        ("stutter", any_fault(is_stutter)),
        ("main phase", !results.phases.is_empty()),
    ]
}

/// Says which kind of object this run has.
fn objects(results: &Results, history: &History) -> Option<Entry> {
    let noun = text::noun(history);
    if noun == "object" || text::is_whole_database(history) {
        return None;
    }
    let mut models = checker::Consistency::ALL.iter();
    let checked = match models.find(|model| results.consistency.as_deref() == Some(model.name())) {
        Some(model) if !model.is_compositional() => "All are checked together. The key of each",
        _ => "Each is checked separately. Its key",
    };
    Some((
        format!("{noun}, object, key"),
        format!("The objects of this run are {noun}s. {checked} is its name; search for it as key:147."),
    ))
}

fn is_stutter(fault: &Fault) -> bool {
    matches!(fault, Fault::Packet { effect, .. } if matches!(effect, PacketEffect::Stutter { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::Model;
    use history::timeline::FaultSpan;

    fn terms(faults: Vec<FaultSpan>) -> Vec<String> {
        let history = History::default();
        let coverage = Coverage {
            faults,
            ..Coverage::new(&history)
        };
        let results = Results::error(None, &history, "no".to_owned(), Vec::new());
        let entries = Glossary::default()
            .entries(&results, &history, &coverage)
            .into_iter();
        entries.map(|(term, _)| term).collect()
    }

    #[test]
    fn transactions_are_not_called_linearizable() {
        let history = History::default();
        let mut results = Results::error(None, &history, "no".to_owned(), Vec::new());
        results.model = Model::ListAppend.name().to_owned();
        let entries = Glossary::default().entries(&results, &history, &Coverage::new(&history));
        assert_eq!(entries[0].0, "ok, failed, unknown");
    }

    #[test]
    fn only_the_first_use_of_a_term_in_our_own_words_is_linked() {
        let glossary = Glossary::default();
        let links = |text: &str| {
            let parts = glossary.link(text);
            assert_eq!(String::from_iter(parts.iter().map(|it| it.0.as_str())), text);
            Vec::from_iter(
                parts
                    .into_iter()
                    .filter_map(|(part, anchor)| Some(format!("{part}#{}", anchor?))),
            )
        };
        for foreign in [
            "n1 crashed: no decree",
            "n1 prints \"a decree\"",
            "the response `decree`",
            "--decree, decree.toml, a/decree, decreed",
        ] {
            assert_eq!(links(foreign), [""; 0], "{foreign}");
        }
        assert_eq!(
            links("Decrees of a stepped round, and a decree."),
            ["Decrees#term-decree", "stepped round#term-stepped-round"]
        );
        assert_eq!(links("A decree."), [""; 0]);
    }

    #[test]
    fn the_meanings_of_linked_terms_have_no_markup() {
        for term in &LINKED.0 {
            assert!(!meaning(term).contains(['[', '`', '*']), "{term}");
        }
    }

    #[test]
    fn the_manual_has_every_term() {
        let history = History::default();
        let results = Results::error(None, &history, "no".to_owned(), Vec::new());
        for (term, _) in super::terms(&results, &Coverage::new(&history)) {
            assert!(meaning(term).ends_with('.'), "{term}");
        }
    }

    #[test]
    fn terms_that_the_page_does_not_use_are_left_out() {
        assert_eq!(terms(Vec::new()), ["linearizable", "ok, failed, unknown"]);
        let storm = FaultSpan {
            id: 1,
            fault: Fault::Kill {
                nodes: vec!["n1".to_owned()],
                power: false,
                flap: Some(history::Flap {
                    cut_ms: 1,
                    whole_ms: 1,
                }),
                slow_start: None,
            },
            requested_ns: 0,
            installed_ns: None,
            healing_ns: None,
            healed_ns: None,
            felt: None,
            trouble: None,
            evidence: Vec::new(),
        };
        let stutter = FaultSpan {
            fault: Fault::Packet {
                links: vec![("n1".to_owned(), "n2".to_owned())],
                effect: PacketEffect::Stutter {
                    stalled_ms: 1,
                    flowing_ms: 1,
                },
                matching: None,
            },
            ..storm.clone()
        };
        let has = |terms: &[String], term: &str| terms.iter().any(|known| known == term);
        let with_storm = terms(vec![storm]);
        assert!(has(&with_storm, "restart storm"));
        assert!(!has(&with_storm, "flapping") && !has(&with_storm, "stutter"));
        assert!(has(&terms(vec![stutter]), "stutter"));
    }
}

//! The glossary at the end of the page: the terms from `docs/reference/glossary.md` that the page uses.

use crate::document::Results;
use crate::text;
use checker::{AnyModel, Capability};
use evidence::coverage::Coverage;
use history::fault::PacketEffect;
use history::{Fault, History};

/// A term and its meaning.
pub type Entry = (String, String);

const MANUAL: &str = include_str!("../../../../../docs/reference/glossary.md");

/// The meaning of a term in the manual.
fn meaning(term: &str) -> &'static str {
    let row = |line: &'static str| {
        let (known, meaning) = line.strip_prefix("| ")?.strip_suffix(" |")?.split_once(" | ")?;
        (known == term).then_some(meaning)
    };
    MANUAL
        .lines()
        .find_map(row)
        .unwrap_or_else(|| panic!("docs/reference/glossary.md lacks `{term}`"))
}

/// The glossary terms that a report may use, and whether this report uses each.
fn terms(results: &Results, coverage: &Coverage) -> [(&'static str, bool); 15] {
    let model = AnyModel::from_name(&results.model);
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

pub fn glossary(results: &Results, history: &History, coverage: &Coverage) -> Vec<Entry> {
    let used = terms(results, coverage)
        .into_iter()
        .filter(|(_, is_used)| *is_used);
    let mut entries: Vec<Entry> = used
        .map(|(term, _)| (term.to_owned(), meaning(term).to_owned()))
        .collect();
    let noun = text::noun(history);
    if noun != "object" && !text::is_whole_database(history) {
        let mut models = checker::Consistency::ALL.iter();
        let checked = match models.find(|model| results.consistency.as_deref() == Some(model.name())) {
            Some(model) if !model.is_compositional() => "All are checked together. The key of each",
            _ => "Each is checked separately. Its key",
        };
        entries.push((
            format!("{noun}, object, key"),
            format!("The objects of this run are {noun}s. {checked} is its name; search for it as key:147."),
        ));
    }
    entries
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
        let entries = glossary(&results, &history, &coverage).into_iter();
        entries.map(|(term, _)| term).collect()
    }

    #[test]
    fn transactions_are_not_called_linearizable() {
        let history = History::default();
        let mut results = Results::error(None, &history, "no".to_owned(), Vec::new());
        results.model = Model::ListAppend.name().to_owned();
        let entries = glossary(&results, &history, &Coverage::new(&history));
        assert_eq!(entries[0].0, "ok, failed, unknown");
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

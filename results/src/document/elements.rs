//! The fate of the elements of queues, sets and lists: counts, and the elements themselves.

use super::build::bounded;
use super::violation::diagnosis::reader;
use crate::text::{count, counted, listed};
use checker::elements::{ElementSummary, Named};
use checker::{Analysis, Diagnoses};
use history::History;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Elements that operations added, grouped by fate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ElementsRow {
    /// Operations that tried to add an element.
    pub attempts: usize,
    /// Additions that were acknowledged.
    pub acknowledged: usize,
    /// Additions with an unknown outcome.
    pub unknown: usize,
    /// Removals with an unknown outcome, on queues with missing elements. Each may have removed one of those
    /// elements.
    pub unknown_removals: usize,
    /// Repeated deliveries of a message, where the broker is allowed to redeliver.
    #[serde(default)]
    pub redelivered: usize,
    /// Acknowledged counter additions whose loss would be undetectable, because additions with an unknown
    /// outcome could make up for them.
    #[serde(default)]
    pub hidden: usize,
    /// Elements that were known and disappeared.
    pub lost: ElementList,
    /// Elements that some final reads return, and others do not. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diverged: Option<ElementList>,
    /// With `diverged`: the number of elements that the final reads of each node or client lack.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub missing_by_reader: BTreeMap<String, usize>,
    /// Acknowledged elements that are gone, but may have been taken by a removal with an unknown outcome.
    pub unaccounted: ElementList,
    /// Acknowledged elements that no later operation showed to be present or missing.
    pub never_read: ElementList,
    /// Elements that were missing for a while after they were known.
    pub stale: ElementList,
    /// Elements that were returned although they were never added.
    pub unexpected: ElementList,
    /// Elements that were returned more often than they were added.
    pub duplicated: ElementList,
}

/// Elements with the same fate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ElementList {
    /// Number of elements.
    pub count: usize,
    /// The first hundred elements.
    pub elements: Vec<ElementRow>,
}

/// An element.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ElementRow {
    /// Key of the element's object.
    pub key: serde_json::Value,
    /// The element as JSON, shortened if it is long.
    pub element: String,
    /// Event number of the first operation that tried to add the element; null if none did.
    pub index: Option<u32>,
}

impl ElementsRow {
    /// The summary in words.
    pub(super) fn remark(&self, analysis: &Analysis, diagnoses: &Diagnoses) -> Option<String> {
        // The summary assumes that failed updates have no effect.
        let is_in_doubt = |key: &u32| diagnoses.failed_updates(*key).is_some_and(|it| !it.is_unlikely);
        if !analysis.invalid_keys.is_empty() && analysis.invalid_keys.iter().all(is_in_doubt) {
            return None;
        }
        let Some(missing) = &diagnoses.missing else {
            return analysis.element_sentence();
        };
        let mut sentences = vec![analysis.census.as_ref()?.diagnosed_sentence(missing)];
        sentences.extend(self.readers_sentence());
        Some(sentences.join(" "))
    }

    /// `In the end, n2 lacks 7 elements and n1 lacks none.` `None` unless the final reads disagree.
    pub(crate) fn readers_sentence(&self) -> Option<String> {
        const READERS_MAX: usize = 7;
        let mut readers = Vec::from_iter(&self.missing_by_reader);
        readers.sort_by_key(|(_, missing)| std::cmp::Reverse(**missing));
        let mut clauses =
            Vec::from_iter(
                readers
                    .iter()
                    .take(READERS_MAX)
                    .map(|(reader, missing)| match missing {
                        0 => format!("{reader} lacks none"),
                        _ => format!("{reader} lacks {}", counted(**missing, "element")),
                    }),
            );
        if let Some((_, missing)) = readers.get(READERS_MAX) {
            clauses.push(format!("the others at most {}", count(**missing)));
        }
        (!clauses.is_empty()).then(|| format!("In the end, {}.", listed(&clauses, "and")))
    }

    pub(super) fn new(history: &History, summary: &ElementSummary, diagnoses: &Diagnoses) -> ElementsRow {
        let list = |named: &Named| ElementList {
            count: named.count,
            elements: named
                .some
                .iter()
                .map(|element| ElementRow {
                    key: bounded(history, history.keys[element.key as usize]),
                    element: element.element.clone(),
                    index: element
                        .operation
                        .map(|number| history.operations[number as usize].invoke),
                })
                .collect(),
        };
        let missing = diagnoses.missing.as_ref().filter(|it| it.diverged.count > 0);
        let mut missing_by_reader = BTreeMap::new();
        // A reader may have repeated its final read.
        let last_reads = BTreeMap::from_iter(missing.iter().flat_map(|it| &it.by_read).map(
            |(number, lacking)| {
                let read = &history.operations[*number as usize];
                ((reader(history, read), read.key), lacking)
            },
        ));
        for ((reader, _), lacking) in last_reads {
            *missing_by_reader.entry(reader).or_default() += lacking;
        }
        ElementsRow {
            diverged: missing.map(|it| list(&it.diverged)),
            missing_by_reader,
            attempts: summary.attempts,
            acknowledged: summary.acknowledged,
            unknown: summary.unknown,
            unknown_removals: summary.unknown_removals,
            redelivered: summary.redelivered,
            hidden: summary.hidden,
            lost: list(&summary.lost),
            unaccounted: list(&summary.unaccounted),
            never_read: list(&summary.never_read),
            stale: list(&summary.stale),
            unexpected: list(&summary.unexpected),
            duplicated: list(&summary.duplicated),
        }
    }
}

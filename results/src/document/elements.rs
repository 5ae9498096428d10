//! The fate of the elements of queues, sets and lists: counts, and the elements themselves.

use super::build::bounded;
use checker::elements::{ElementSummary, Named};
use history::History;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
    pub(super) fn new(history: &History, summary: &ElementSummary) -> ElementsRow {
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
        ElementsRow {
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

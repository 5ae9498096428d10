//! What became of the elements of queues, sets and lists: numbers, and the elements themselves.

use super::build::bounded;
use checker::elements::{ElementSummary, Named};
use history::History;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Elements that operations added, by what became of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ElementsRow {
    /// Operations that tried to add an element.
    pub attempts: usize,
    /// Additions that were acknowledged.
    pub acknowledged: usize,
    /// Additions with an unknown outcome.
    pub unknown: usize,
    /// Removals with an unknown outcome, on queues with missing elements. Each may have taken one.
    pub unknown_removals: usize,
    /// Deliveries of messages that had come out before, where the broker may repeat them.
    #[serde(default)]
    pub redelivered: usize,
    /// Acknowledged additions to counters that may be lost without showing, because additions of
    /// unknown outcome may stand in for them.
    #[serde(default)]
    pub hidden: usize,
    /// Elements that were known and disappeared.
    pub lost: ElementList,
    /// Acknowledged elements that are gone, and that a removal of unknown outcome may have taken.
    pub unaccounted: ElementList,
    /// Acknowledged elements about which no later operation tells anything.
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
    /// Their number.
    pub count: usize,
    /// The first hundred of them.
    pub elements: Vec<ElementRow>,
}

/// An element.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ElementRow {
    /// Key of its object.
    pub key: serde_json::Value,
    /// The element as JSON, shortened if it is long.
    pub element: String,
    /// Event in the history at which an operation first tried to add it; null if none did.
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

//! The events that a subscription received around a violation, alongside the changes that it covers.

use crate::text::{self, count, visible};
use checker::Stream;
use history::History;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A subscription around a violation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StreamRow {
    /// The subscription in words: `client 7 watched x through n2 from revision 41`.
    pub about: String,
    /// The changes that the subscription covers, in revision order.
    pub changes: Vec<StreamChangeRow>,
}

/// A change, and when its event arrived.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct StreamChangeRow {
    /// The revision of the change; 0 if it has none.
    pub revision: u64,
    /// The change in words: `x = 9`.
    pub change: String,
    /// Number of the client that made the change; null if unknown.
    pub client: Option<u64>,
    /// Arrival times of the change's events; empty if none arrived.
    pub received_s: Vec<f64>,
    /// Whether the violation is about this change.
    pub is_problem: bool,
}

/// Column titles for the [`cells`](StreamChangeRow::cells).
pub const TITLES: [&str; 4] = ["revision", "change", "made by", "received"];

impl StreamChangeRow {
    /// The row as table cells.
    pub fn cells(&self) -> [String; 4] {
        let times = self.received_s.iter().map(|time_s| text::clock(*time_s, 3));
        let times: Vec<String> = times.collect();
        [
            count(self.revision as usize),
            visible(&self.change, 60),
            self.client
                .map_or("?".to_owned(), |client| format!("client {client}")),
            // If there are no events, or the history has no times, show only the number of events.
            if self.received_s.iter().all(|time_s| *time_s == 0.0) {
                text::times(times.len())
            } else {
                times.join(" and ")
            },
        ]
    }
}

pub(super) fn stream_row(history: &History, stream: &Stream) -> StreamRow {
    let changes = stream.rows.iter().map(|row| {
        let writer = row.written_by.map(|number| &history.operations[number as usize]);
        StreamChangeRow {
            revision: row.revision,
            change: row.change.clone(),
            client: writer.map(|operation| crate::document::origin::client(history, operation).0),
            received_s: row
                .received_ns
                .iter()
                .map(|time_ns| text::seconds(*time_ns))
                .collect(),
            is_problem: row.is_problem,
        }
    });
    StreamRow {
        about: stream.about.clone(),
        changes: changes.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_without_times_are_counted_instead() {
        let received = |received_s: &[f64]| {
            let row = StreamChangeRow {
                revision: 3,
                change: "x = 9".to_owned(),
                client: None,
                received_s: received_s.to_vec(),
                is_problem: false,
            };
            row.cells()[3].clone()
        };
        assert_eq!(received(&[]), "never");
        assert_eq!(received(&[0.0, 0.0]), "2 times");
        assert_eq!(received(&[0.5, 2.0]), "0.500 s and 2.000 s");
    }
}

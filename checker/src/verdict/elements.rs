//! A summary of the elements that a history added to a set, list or queue, or of the additions to a counter.
//! It indicates how severe a violation is, is also computed for legal histories, and needs no search.
//!
//! The classification follows Jepsen's `set-full` and `total-queue`. An element is *known* from the time of
//! its acknowledgement, or of the first read that returned it. The summary compares the invocation times of
//! the last read that returned the element and the last read that did not. The element is:
//!
//! * **stable** if the later of the two reads returned it. It is also **stale** if a read that was invoked
//!   after the element became known missed it. The latency is the time between those two events;
//! * **lost** if it is known and the latest reads do not return it;
//! * **never read** if no read gives any information about it.
//!
//! If an object is diagnosed with a loss or a divergence, the last reads of all nodes count instead. An element that
//! only some of them return is neither stable nor lost, but [`MissingElements::diverged`].
//!
//! An element that some operation tried to remove is neither lost nor stale. A dequeued element is stable. A
//! known element that was not dequeued is lost if the queue was later found empty, and never read otherwise.
//! Each removal with an unknown outcome may have taken one element. Such an element counts as removed and
//! unaccounted for if it is certainly gone.

use super::diagnosis::MissingElements;
use history::text::counted;
use serde::{Deserialize, Serialize};

pub(crate) const LOST: &str = "lost";
pub(crate) const UNDECIDED: &str = "missing at the end";

/// Counts of elements by their fate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ElementSummary {
    /// Operations that tried to add an element.
    pub attempts: usize,
    /// Additions that were acknowledged.
    pub acknowledged: usize,
    /// Additions that failed.
    pub failed: usize,
    /// Additions with unknown outcome.
    pub unknown: usize,
    /// Elements that remained in the object, or were dequeued.
    pub stable: usize,
    /// Elements that some operation tried to remove.
    pub removed: usize,
    /// Elements that were known and disappeared.
    pub lost: Named,
    /// Acknowledged elements that are gone and that no known removal took. Removals of unknown
    /// outcome may have taken them.
    #[serde(default)]
    pub unaccounted: Named,
    /// Number of removals with an unknown outcome on the queues that have unaccounted or lost elements.
    #[serde(default)]
    pub unknown_removals: usize,
    /// Repeated deliveries of elements, where redelivery is allowed.
    #[serde(default)]
    pub redelivered: usize,
    /// Number of acknowledged counter additions that could be lost unnoticed, because additions with an
    /// unknown outcome could make up for them.
    #[serde(default)]
    pub hidden: usize,
    /// Acknowledged elements about which no read gives any information.
    pub never_read: Named,
    /// Elements that a read missed after they were known, and that reappeared later.
    pub stale: Named,
    /// Elements that were returned although they were never added, or only by failed operations.
    pub unexpected: Named,
    /// Elements that a read returned although their addition had an unknown outcome.
    pub recovered: Named,
    /// Elements that occurred in one read, or were dequeued, more often than they were added.
    pub duplicated: Named,
    /// How long stale elements were missing after they became known.
    pub stale_for: Option<Latencies>,
    /// How long lost elements were still returned after they became known; 0 if they were never returned.
    pub lost_after: Option<Latencies>,
}

/// A count of elements, with the first [`Named::SHOWN_MAX`] of them as examples.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Named {
    /// Number of elements.
    pub count: usize,
    /// The first elements.
    pub some: Vec<Element>,
}

/// An element, and the operation that added it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Element {
    /// Index of the object in `History::keys`.
    pub key: u32,
    /// The element as JSON, shortened if it is long. It comes from the system under test.
    pub element: String,
    /// Index of the first operation that added it in `History::operations`, if there is one.
    pub operation: Option<u32>,
}

/// Statistics of a set of durations, in nanoseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Latencies {
    /// The median.
    pub median_ns: u64,
    /// The 99th percentile.
    pub p99_ns: u64,
    /// The maximum.
    pub max_ns: u64,
}

impl Named {
    /// Maximum number of elements that are listed.
    pub const SHOWN_MAX: usize = 100;

    const IN_A_SENTENCE: usize = 5;

    /// Lists the first elements, separated by commas.
    fn first(&self) -> String {
        let some = self.some.iter().take(Self::IN_A_SENTENCE);
        let mut shown: Vec<&str> = some.map(|element| element.element.as_str()).collect();
        if self.some.len() > shown.len() {
            shown.push("…");
        }
        shown.join(", ")
    }

    pub(crate) fn add(&mut self, element: impl FnOnce() -> Element) {
        self.add_some(1, element);
    }

    pub(crate) fn add_some(&mut self, count: usize, element: impl FnOnce() -> Element) {
        self.count += count;
        if self.some.len() < Self::SHOWN_MAX {
            self.some.push(element());
        }
    }
}

impl Latencies {
    pub(crate) fn new(mut times: Vec<u64>) -> Option<Latencies> {
        times.sort_unstable();
        let max_ns = *times.last()?;
        Some(Latencies {
            median_ns: times[(times.len() - 1) / 2],
            p99_ns: times[(times.len() - 1) * 99 / 100],
            max_ns,
        })
    }
}

impl ElementSummary {
    /// Summarises the problems in one sentence, which also covers the case without problems.
    pub fn sentence(&self) -> String {
        self.sentence_with(&[(&self.lost, LOST)])
    }

    /// Like [`ElementSummary::sentence`], with the diagnosed fates of the missing elements.
    pub fn diagnosed_sentence(&self, missing: &MissingElements) -> String {
        self.sentence_with(&[
            (&missing.lost, LOST),
            (&missing.diverged, "in only some final reads"),
            (&missing.undecided, UNDECIDED),
        ])
    }

    /// `missing` has the elements that the last reads lack, with their descriptions.
    pub(crate) fn sentence_with(&self, missing: &[(&Named, &str)]) -> String {
        let problems = [
            (&self.unaccounted, "gone, perhaps by a removal of unknown outcome"),
            (&self.duplicated, "duplicated"),
            (&self.unexpected, "unexpected"),
            (&self.stale, "stale for a while"),
            (&self.never_read, "never read"),
        ];
        let problems: Vec<String> = missing
            .iter()
            .chain(&problems)
            .filter(|(named, _)| named.count > 0)
            .map(|(named, problem)| format!("{} {problem} ({})", named.count, named.first()))
            .collect();
        let total = format!("Of {} acknowledged elements", self.acknowledged);
        let mut sentence = match problems.as_slice() {
            [] => format!("{total} none was lost, duplicated, stale or unexpected."),
            some => format!("{total}: {}.", some.join(", ")),
        };
        if self.hidden > 0 {
            sentence += &format!(
                " Additions of unknown outcome may hide up to {}.",
                counted(self.hidden, "lost addition")
            );
        }
        if self.redelivered > 0 {
            sentence += &format!(" Delivered again: {}.", self.redelivered);
        }
        sentence
    }
}

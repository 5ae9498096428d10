//! The sizes of the nodes' data files around the restarts that matter for a violation.
//!
//! The run writes one [`Listing`] per line to [`DATA_FILES`]. Runs of earlier versions have no such file, and a
//! line that cannot be read is skipped. File names come from the tested system.

use super::{FaultRow, Results};
use crate::text::{names, seconds, visible};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The file in a run's directory with the listings.
pub const DATA_FILES: &str = "data-files.jsonl";

/// Maximum number of faults in the results.
const RESTARTS_MAX: usize = 3;
const NODES_MAX: usize = 64;
const FILES_MAX: usize = 16;
const NAME_CHARS_MAX: usize = 80;

/// When a listing was made, relative to its fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Moment {
    /// The fault was requested.
    Before,
    /// The fault had taken effect.
    During,
    /// The nodes were ready again.
    After,
    /// One second after that.
    Later,
}

/// The data files of all nodes at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// Number of the fault in the schedule.
    pub fault: u32,
    /// The occasion of the listing.
    pub moment: Moment,
    /// When the listing was complete, on the run's clock.
    pub at_ns: u64,
    /// The files of each node.
    pub nodes: Vec<NodeListing>,
}

impl Listing {
    /// The size at which a run stops adding to its file.
    pub const FILE_BYTES_MAX: u64 = 64 << 20;
}

/// The regular files in the data directory of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeListing {
    /// Name of the node.
    pub node: String,
    /// Number of files.
    pub count: usize,
    /// Total size of the files.
    pub bytes: u64,
    /// Whether files may be missing from the figures, because there were too many or they could not be read.
    pub is_partial: bool,
    /// The largest files, at most 16.
    pub files: Vec<DataFile>,
}

/// A data file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DataFile {
    /// Path within the data directory.
    pub name: String,
    /// Size of the file.
    pub bytes: u64,
}

/// The data files of all nodes around a fault that restarted nodes or affected their disks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RestartRow {
    /// Number of the fault in the schedule, as in `faults`.
    pub fault: u32,
    /// The listings, in order.
    pub listings: Vec<ListingRow>,
}

/// The data files of all nodes at one moment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ListingRow {
    /// `before` the fault, `during` it, `after` the nodes were ready again, or one second `later`.
    #[schemars(with = "String")]
    pub moment: Moment,
    /// When the listing was complete.
    pub at_s: f64,
    /// The files of each node.
    pub nodes: Vec<NodeListing>,
}

impl RestartRow {
    /// The total size of a node's files before its restart, and the smallest size afterwards, if that is less
    /// than half. Compaction can have the same effect, so this is a clue and not a proof.
    pub fn shrinkage(&self, node: &str) -> Option<(u64, u64)> {
        let bytes = |is_after: bool| {
            let listings = self.listings.iter();
            let listings = listings.filter(move |listing| (listing.moment >= Moment::After) == is_after);
            let nodes = listings.flat_map(|listing| &listing.nodes);
            nodes
                .filter(|listed| listed.node == node && !listed.is_partial)
                .map(|listed| listed.bytes)
        };
        let (before, after) = (bytes(false).max()?, bytes(true).min()?);
        (after < before / 2).then_some((before, after))
    }
}

impl Results {
    /// Adds the data files around the faults in the interval of `losses`, or else during the first violation.
    /// `directory` is the run's directory.
    pub fn add_data_files(&mut self, directory: &Path) {
        let window_s = self.losses.as_ref().map(|losses| losses.window_s);
        let Some(window_s) = window_s.or(self.violations.first().map(|row| row.window_s)) else {
            return;
        };
        let path = directory.join(DATA_FILES);
        if !path.is_file() {
            return;
        }
        let faults: Vec<&FaultRow> = self.faults.iter().filter(|it| it.overlaps(window_s)).collect();
        let mut listings: Vec<Listing> = crate::files::json_lines(&path, Listing::FILE_BYTES_MAX)
            .filter(|listing: &Listing| faults.iter().any(|fault| fault.id == listing.fault))
            .collect();
        listings.sort_by_key(|listing| (listing.fault, listing.moment));
        listings.dedup_by_key(|listing| (listing.fault, listing.moment));
        let mut rows: Vec<(bool, RestartRow)> = Vec::new();
        for fault in faults {
            let of_fault = listings.iter().filter(|listing| is_timely(listing, fault));
            let row = RestartRow {
                fault: fault.id,
                listings: of_fault.map(|listing| self.listing_row(listing)).collect(),
            };
            let has_shrunk = fault.nodes.iter().any(|node| row.shrinkage(node).is_some());
            rows.extend((!row.listings.is_empty()).then_some((has_shrunk, row)));
        }
        rows.sort_by_key(|(has_shrunk, _)| !has_shrunk);
        self.restarts = rows.into_iter().take(RESTARTS_MAX).map(|(_, row)| row).collect();
        self.mention_shrinkage();
        self.files.insert("data-files".to_owned(), DATA_FILES.to_owned());
    }

    /// Extends the sentence about lost data, if it names a single fault that left nodes with much less data.
    fn mention_shrinkage(&mut self) {
        let (Some(losses), [restart]) = (&mut self.losses, self.restarts.as_slice()) else {
            return;
        };
        let faults = self.faults.iter().filter(|fault| losses.faults == [fault.id]);
        let nodes = faults.flat_map(|fault| &fault.nodes);
        let shrunk: Vec<&String> = nodes.filter(|node| restart.shrinkage(node).is_some()).collect();
        if !shrunk.is_empty() {
            losses.sentence = format!(
                "{}, after which the data files of {} had less than half their size.",
                losses.sentence.trim_end_matches('.'),
                names(&shrunk)
            );
        }
    }

    fn listing_row(&self, listing: &Listing) -> ListingRow {
        let mut nodes: Vec<NodeListing> = listing.nodes.iter().take(NODES_MAX).cloned().collect();
        for node in &mut nodes {
            node.node = visible(&node.node, NAME_CHARS_MAX);
            node.files.truncate(FILES_MAX);
            for file in &mut node.files {
                file.name = visible(&self.redaction.apply(&file.name), NAME_CHARS_MAX);
            }
        }
        ListingRow {
            moment: listing.moment,
            at_s: seconds(listing.at_ns),
            nodes,
        }
    }
}

/// Whether a listing belongs to a fault and shows its moment. On a busy machine, a short fault can be over before
/// its first listings are made.
fn is_timely(listing: &Listing, fault: &FaultRow) -> bool {
    let is_over = fault
        .ended_s
        .is_some_and(|ended_s| seconds(listing.at_ns) > ended_s);
    listing.fault == fault.id && (listing.moment >= Moment::After || !is_over)
}

//! The report section about lost data: when each value was last seen, and the data files around the restarts.

use crate::document::restarts::{ListingRow, Moment, NodeListing, RestartRow};
use crate::document::{FaultRow, LossRow, LossesRow, Results};
use crate::text::{clock, count, counted, listed, visible};
use indexmap::IndexSet;
use std::collections::BTreeSet;

/// Number of objects that are listed.
const OBJECTS_MAX: usize = 8;
/// Number of files that are listed per node.
const FILES_MAX: usize = 6;

/// The table of the data files around one fault.
pub struct RestartView {
    pub title: String,
    /// The sizes on the nodes that came back with much less data. May be empty.
    pub shrinkage: String,
    /// The name and the time of each listing.
    pub columns: Vec<(&'static str, String)>,
    pub rows: Vec<FileRow>,
}

pub struct FileRow {
    /// Empty except in the first row of a node.
    pub node: String,
    /// Whether the fault affected the node.
    pub is_affected: bool,
    pub name: String,
    /// The size in each listing, and whether it is less than half of an earlier size.
    pub sizes: Vec<(String, bool)>,
}

/// The size of a file, or of all files, in one listing.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Size {
    Bytes(u64),
    Absent,
    /// The listing does not have all files.
    Unknown,
}

/// The title of the section. `None` if there is neither an interval of lost data nor a restart to show.
pub fn title(results: &Results) -> Option<&'static str> {
    let of_restarts = (!results.restarts.is_empty()).then_some("Data files");
    results.losses.as_ref().map(|_| "Lost data").or(of_restarts)
}

pub fn restarts(results: &Results) -> Vec<RestartView> {
    let view = |row: &RestartRow| Some(restart(row, results.faults.iter().find(|it| it.id == row.fault)?));
    results.restarts.iter().filter_map(view).collect()
}

/// For the first objects: the key, the lost value, and when it was last seen and first missed.
pub fn objects(losses: &LossesRow) -> Vec<[String; 4]> {
    losses.objects.iter().take(OBJECTS_MAX).map(object).collect()
}

fn object(row: &LossRow) -> [String; 4] {
    let on = |node: &Option<String>| {
        let node = node.as_ref();
        node.map_or_else(String::new, |node| format!(" on {}", visible(node, 40)))
    };
    let verb = if row.was_read { "read" } else { "written" };
    [
        visible(&row.key.to_string(), 40),
        visible(&row.value.to_string(), 40),
        format!("{}, {verb}{}", clock(row.seen_s, 3), on(&row.seen_on)),
        format!("{}{}", clock(row.missed_s, 3), on(&row.missed_on)),
    ]
}

fn restart(row: &RestartRow, fault: &FaultRow) -> RestartView {
    let listed_nodes = row.listings.iter().flat_map(|listing| &listing.nodes);
    let nodes: IndexSet<&str> = listed_nodes.map(|it| it.node.as_str()).collect();
    let shrunk = fault.nodes.iter().filter_map(|node| {
        let (before, after) = row.shrinkage(node)?;
        Some(format!(
            "from {} to {} bytes on {}",
            count(before),
            count(after),
            visible(node, 40)
        ))
    });
    let shrunk: Vec<String> = shrunk.collect();
    let column = |listing: &ListingRow| {
        let name = match (listing.moment, fault.kind == "disk") {
            (Moment::Before, _) => "Before",
            (Moment::During, true) => "During",
            (Moment::During, false) => "Stopped",
            (Moment::After, true) => "Healed",
            (Moment::After, false) => "Restarted",
            (Moment::Later, _) => "Later",
        };
        (name, clock(listing.at_s, 3))
    };
    let rows = |node: &&str| file_rows(row, node, fault.nodes.iter().any(|affected| affected == node));
    RestartView {
        title: format!("Data files around {}", fault.with_times()),
        shrinkage: listed(&shrunk, "and"),
        columns: row.listings.iter().map(column).collect(),
        rows: nodes.iter().flat_map(rows).collect(),
    }
}

/// The files of a node that changed most, after the total if there are several.
fn file_rows(row: &RestartRow, node: &str, is_affected: bool) -> Vec<FileRow> {
    let listings = row.listings.iter();
    let listings: Vec<Option<&NodeListing>> = listings
        .map(|listing| listing.nodes.iter().find(|listed| listed.node == node))
        .collect();
    let sizes = |size: &dyn Fn(&NodeListing) -> Size| -> Vec<Size> {
        listings.iter().map(|it| it.map_or(Size::Unknown, size)).collect()
    };
    let files = listings.iter().flatten().flat_map(|listed| &listed.files);
    let names: BTreeSet<&str> = files.map(|file| file.name.as_str()).collect();
    let of_file = |name: &&str| {
        let size = |listed: &NodeListing| match listed.files.iter().find(|file| file.name == *name) {
            Some(file) => Size::Bytes(file.bytes),
            None if listed.is_partial || listed.count > listed.files.len() => Size::Unknown,
            None => Size::Absent,
        };
        ((*name).to_owned(), sizes(&size))
    };
    let mut rows: Vec<(String, Vec<Size>)> = names.iter().map(of_file).collect();
    rows.sort_by_key(|(_, sizes)| {
        let known = || sizes.iter().filter_map(|size| size.bytes());
        std::cmp::Reverse((
            known().max().unwrap_or(0) - known().min().unwrap_or(0),
            known().max(),
        ))
    });
    rows.truncate(FILES_MAX);
    if names.len() != 1 {
        let most = listings.iter().flatten().map(|listed| listed.count).max();
        let total = |it: &NodeListing| {
            if it.is_partial {
                Size::Unknown
            } else {
                Size::Bytes(it.bytes)
            }
        };
        let name = format!("in all ({})", counted(most.unwrap_or(0), "file"));
        rows.insert(0, (name, sizes(&total)));
    }
    let file_row = |(index, (name, sizes)): (usize, (String, Vec<Size>))| FileRow {
        node: if index == 0 { node } else { "" }.to_owned(),
        is_affected,
        name,
        sizes: cells(&sizes),
    };
    rows.into_iter().enumerate().map(file_row).collect()
}

impl Size {
    fn bytes(self) -> Option<u64> {
        match self {
            Size::Bytes(bytes) => Some(bytes),
            Size::Absent => Some(0),
            Size::Unknown => None,
        }
    }
}

fn cells(sizes: &[Size]) -> Vec<(String, bool)> {
    let mut largest = 0;
    let cell = |size: &Size| {
        let has_shrunk = size.bytes().is_some_and(|bytes| bytes < largest / 2);
        largest = largest.max(size.bytes().unwrap_or(0));
        let text = match size {
            Size::Bytes(bytes) => count(*bytes),
            Size::Absent => "absent".to_owned(),
            Size::Unknown => "?".to_owned(),
        };
        (text, has_shrunk)
    };
    sizes.iter().map(cell).collect()
}

//! The paginated, filterable list of runs, newest first. The page number and the filters are part of the URL.

use super::Badge;
use super::campaign::Campaign;
use crate::document::Outcome;
use crate::store::{RunFilter, RunRow};
use crate::text::{count, counted, encoded, visible};
use askama::Template;
use std::collections::BTreeSet;

/// Number of runs on a page.
pub const RUNS_PER_PAGE: usize = 100;

/// A run in the store.
#[derive(Clone, Debug)]
pub struct RunEntry {
    /// Description of the run.
    pub row: RunRow,
    /// Whether the run is in progress.
    pub is_in_progress: bool,
}

impl RunEntry {
    pub(super) fn badge(&self) -> Badge {
        Badge::new(self.row.verdict, self.is_in_progress)
    }

    /// URL of the run on this server.
    pub(super) fn address(&self) -> String {
        format!("/runs/{}/{}/", encoded(&self.row.name), encoded(&self.row.id))
    }

    /// The requested fault kinds, or `none`.
    pub(super) fn faults(&self, chars_max: usize) -> String {
        match self.row.nemesis.as_slice() {
            [] => "none".to_owned(),
            kinds => visible(&kinds.join(", "), chars_max),
        }
    }
}

#[derive(Template)]
#[template(path = "runs.html")]
struct Page<'a> {
    store: String,
    campaigns: &'a [Campaign],
    rows: Vec<Row>,
    systems: Vec<Choice>,
    verdicts: Vec<Choice>,
    kinds: Vec<Choice>,
    seed: String,
    said: String,
    is_narrowed: bool,
    newer: Option<String>,
    older: Option<String>,
    live: Option<(String, String)>,
    remark: String,
}

struct Row {
    address: String,
    value: String,
    report: Option<String>,
    id: String,
    started: String,
    system: String,
    workload: String,
    faults: String,
    seed: String,
    badge: Badge,
    sentence: String,
    operations: String,
    duration: String,
}

struct Choice {
    value: String,
    name: String,
    is_chosen: bool,
}

/// Renders page `number` of the runs that match the filter, below `campaigns`. `remark` is shown above the
/// runs, and says which parts of the URL were ignored.
pub fn page(
    store: &str,
    campaigns: &[Campaign],
    all: &[RunEntry],
    filter: &RunFilter,
    number: usize,
    remark: &str,
) -> Result<String, askama::Error> {
    let matching: Vec<&RunEntry> = all.iter().filter(|entry| filter.matches(&entry.row)).collect();
    let last = matching.len().saturating_sub(1) / RUNS_PER_PAGE;
    let number = number.min(last);
    let shown = matching.iter().skip(number * RUNS_PER_PAGE).take(RUNS_PER_PAGE);
    let total = counted(all.len(), "run");
    let said = match matching.len() == all.len() {
        true => total,
        false => format!("{} of {total}", count(matching.len())),
    };
    let address = |page: usize| format!("/?{}page={page}", query(filter));
    let names = all.iter().flat_map(|entry| [&*entry.row.system, &entry.row.name]);
    let names: BTreeSet<&str> = names.collect();
    let verdicts = [Outcome::Invalid, Outcome::Valid, Outcome::Unknown, Outcome::Error];
    let live = all.iter().find(|entry| entry.is_in_progress);
    Page {
        store: visible(store, 200),
        campaigns,
        rows: shown.map(|entry| row(entry)).collect(),
        systems: choices(names, filter.system.as_deref()),
        verdicts: choices(verdicts.map(Outcome::name), filter.verdict.map(Outcome::name)),
        kinds: kinds(all, filter.nemesis.as_deref()),
        seed: filter.seed.map_or_else(String::new, |seed| seed.to_string()),
        said,
        is_narrowed: *filter != RunFilter::default(),
        newer: (number > 0).then(|| address(number - 1)),
        older: (number < last).then(|| address(number + 1)),
        live: live.map(|entry| (entry.address(), visible(&entry.row.id, 60))),
        remark: visible(remark, 200),
    }
    .render()
}

/// Percent-encodes each part of a path.
pub(super) fn encoded_path(path: &str) -> String {
    path.split('/').map(encoded).collect::<Vec<String>>().join("/")
}

fn row(entry: &RunEntry) -> Row {
    let row = &entry.row;
    let address = entry.address();
    let has_report = row.verdict.is_some_and(|verdict| verdict != Outcome::Error) && !entry.is_in_progress;
    let system = match row.name == row.system {
        true => row.system.clone(),
        false => format!("{} ({})", row.system, visible(&row.name, 60)),
    };
    Row {
        report: match has_report {
            true => Some(format!("{address}report.html")),
            // A run that ended in an error may have no report. Link to the run's page, which links to the
            // report if there is one.
            false => (row.verdict == Some(Outcome::Error)).then(|| address.clone()),
        },
        address,
        value: format!("{}/{}", row.name, row.id),
        id: visible(&row.id, 60),
        // Without a start time, fall back to the directory name.
        started: match row.started_at.replace('T', " ").trim_end_matches('Z') {
            "" => visible(&row.id, 60),
            started => started.to_owned(),
        },
        system,
        workload: visible(&row.workload, 60),
        faults: entry.faults(80),
        seed: row.seed.map_or_else(|| "–".to_owned(), |seed| seed.to_string()),
        badge: entry.badge(),
        sentence: visible(&row.sentence, 200),
        operations: count(row.operations),
        duration: format!("{:.0} s", row.duration_s),
    }
}

/// The options of a filter: `any`, then these values.
fn choices<'a>(values: impl IntoIterator<Item = &'a str>, chosen: Option<&str>) -> Vec<Choice> {
    let choice = |value: Option<&str>| Choice {
        value: value.unwrap_or_default().to_owned(),
        name: visible(value.unwrap_or("any"), 60),
        is_chosen: value == chosen,
    };
    let values = values.into_iter().map(Some);
    std::iter::once(None).chain(values).map(choice).collect()
}

fn kinds(all: &[RunEntry], chosen: Option<&str>) -> Vec<Choice> {
    let kinds = all.iter().flat_map(|entry| &entry.row.nemesis);
    let mut choices = choices(kinds.map(String::as_str).collect::<BTreeSet<_>>(), chosen);
    choices.push(Choice {
        value: "none".to_owned(),
        name: "without faults".to_owned(),
        is_chosen: chosen == Some("none"),
    });
    choices
}

/// Query parameters of a filter, each followed by `&`.
fn query(filter: &RunFilter) -> String {
    let seed = filter.seed.map(|seed| seed.to_string());
    let parts = [
        ("system", filter.system.as_deref()),
        ("verdict", filter.verdict.map(Outcome::name)),
        ("nemesis", filter.nemesis.as_deref()),
        ("seed", seed.as_deref()),
    ];
    let given = parts
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name}={}&", encoded(value?))));
    given.collect()
}

//! Node versions over a run with upgrades, and how many operations succeeded under each mix of versions.

use crate::text::{names, seconds, visible};
use history::timeline::FaultSpan;
use history::{Fault, History, Outcome};
use indexmap::{IndexMap, IndexSet};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Maximum length of a version name, in characters.
const NAME_CHARS_MAX: usize = 60;

/// The versions of the nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VersionsRow {
    /// The nodes' initial version.
    pub first: String,
    /// Version changes, in order.
    pub changes: Vec<VersionChangeRow>,
    /// Operations for each combination of versions, in order of first occurrence.
    pub mixes: Vec<VersionMixRow>,
}

/// A node that changed its version.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VersionChangeRow {
    /// Time when the node started with the new version.
    pub at_s: f64,
    /// Name of the node.
    pub node: String,
    /// The node's new version.
    pub to: String,
}

/// Operations that began while the nodes had certain versions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct VersionMixRow {
    /// Number of nodes by version.
    pub nodes: BTreeMap<String, usize>,
    /// Total time with this combination of versions.
    pub duration_s: f64,
    /// Operations by function.
    pub operations: BTreeMap<String, ServedRow>,
}

/// Operations, and how many of them succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ServedRow {
    /// All operations.
    pub total: usize,
    /// Operations that succeeded.
    pub ok: usize,
}

/// A version that a node ran, with its start and end in nanoseconds.
pub(crate) struct VersionSpan {
    pub version: String,
    pub start_ns: u64,
    pub end_ns: u64,
}

/// A version change of one node.
struct Change<'a> {
    at_ns: u64,
    node: &'a str,
    to: &'a str,
}

/// The initial version of all nodes, and the changes in order. `None` without upgrades.
fn changes(faults: &[FaultSpan]) -> Option<(&str, Vec<Change<'_>>)> {
    let mut first = None;
    let mut changes = Vec::new();
    for span in faults {
        let Fault::Upgrade { nodes, from, to, .. } = &span.fault else {
            continue;
        };
        first = first.or(from.as_deref().filter(|_| span.installed_ns.is_some()));
        // A failed upgrade rolled the node back to the old version.
        let Some(at_ns) = span.healing_ns.filter(|_| span.trouble.is_none()) else {
            continue;
        };
        changes.extend(nodes.iter().map(|node| Change { at_ns, node, to }));
    }
    changes.sort_by_key(|change| change.at_ns);
    Some((first?, changes))
}

/// The versions of a node from the beginning to `end_ns`. Empty if the run had no upgrades.
pub(crate) fn of_node(faults: &[FaultSpan], node: &str, end_ns: u64) -> Vec<VersionSpan> {
    let Some((first, changes)) = changes(faults) else {
        return Vec::new();
    };
    let own = changes.iter().filter(|change| change.node == node);
    let starts = std::iter::once((first, 0)).chain(own.clone().map(|change| (change.to, change.at_ns)));
    let ends_ns = own.map(|change| change.at_ns).chain([end_ns]);
    let span = |((version, start_ns), end_ns): ((&str, u64), u64)| VersionSpan {
        version: version.to_owned(),
        start_ns,
        end_ns,
    };
    starts.zip(ends_ns).map(span).collect()
}

impl VersionsRow {
    /// `None` if no node was upgraded.
    pub(super) fn new(history: &History, faults: &[FaultSpan]) -> Option<VersionsRow> {
        let (first, changes) = changes(faults)?;
        let short = |name: &str| visible(name, NAME_CHARS_MAX);
        let mut row = VersionsRow {
            first: short(first),
            changes: Vec::new(),
            mixes: Vec::new(),
        };
        let mut versions: BTreeMap<&str, &str> =
            history.nodes.iter().map(|node| (node.as_str(), first)).collect();
        let mut start_ns = history
            .operations
            .first()
            .map_or(0, |operation| operation.start_ns);
        for change in &changes {
            row.add_period(history, &versions, start_ns, change.at_ns);
            start_ns = start_ns.max(change.at_ns);
            versions.insert(change.node, change.to);
            row.changes.push(VersionChangeRow {
                at_s: seconds(change.at_ns),
                node: visible(change.node, NAME_CHARS_MAX),
                to: short(change.to),
            });
        }
        row.add_period(history, &versions, start_ns, history.end_ns());
        Some(row)
    }

    /// Counts the operations that began in a period.
    fn add_period(&mut self, history: &History, versions: &BTreeMap<&str, &str>, start_ns: u64, end_ns: u64) {
        if end_ns <= start_ns {
            return;
        }
        let mut nodes: BTreeMap<String, usize> = BTreeMap::new();
        for version in versions.values() {
            *nodes.entry(visible(version, NAME_CHARS_MAX)).or_default() += 1;
        }
        let known = self.mixes.iter().position(|mix| mix.nodes == nodes);
        let index = known.unwrap_or(self.mixes.len());
        self.mixes.extend(known.is_none().then(|| VersionMixRow {
            nodes,
            ..VersionMixRow::default()
        }));
        let mix = &mut self.mixes[index];
        mix.duration_s += seconds(end_ns - start_ns);
        let operations = &history.operations;
        let from = operations.partition_point(|operation| operation.start_ns < start_ns);
        let until = operations.partition_point(|operation| operation.start_ns < end_ns);
        for operation in &operations[from..until] {
            let function = history.function_name(operation);
            let served = mix.operations.entry(visible(function, 40)).or_default();
            served.total += 1;
            served.ok += usize::from(operation.outcome == Outcome::Ok);
        }
    }

    /// The versions at a time, as a sentence: `At the violation, n1 n3 ran 2.12, and n2 ran 2.10.`
    pub fn at(&self, nodes: &[String], at_s: f64) -> String {
        let mut by_version: IndexMap<&str, Vec<&String>> = IndexMap::new();
        for node in nodes {
            let before = self.changes.iter().rev();
            let last = before
                .filter(|change| change.at_s <= at_s)
                .find(|change| change.node == *node);
            let version = last.map_or(self.first.as_str(), |change| &change.to);
            by_version.entry(version).or_default().push(node);
        }
        let parts: Vec<String> = by_version
            .iter()
            .map(|(version, nodes)| format!("{} ran {version}", names(nodes)))
            .collect();
        format!("At the violation, {}.", parts.join(", and "))
    }

    /// The versions that the nodes ran, in order of first use: `The nodes ran 2.10, then 2.12, and 2.10
    /// again.`
    pub fn sentence(&self) -> String {
        let later = self.changes.iter().map(|change| change.to.as_str());
        let versions: IndexSet<&str> = std::iter::once(self.first.as_str()).chain(later).collect();
        match Vec::from_iter(versions).as_slice() {
            [only] => format!("All nodes ran {only}: no upgrade succeeded."),
            several => {
                let last = self.changes.last().map(|change| change.to.as_str());
                let again = last.filter(|last| several.last() != Some(last));
                let again = again.map_or_else(String::new, |last| format!(", and {last} again"));
                format!("The nodes ran {}{again}.", several.join(", then "))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn upgrade(node: &str, to: &str, at_ns: u64, trouble: Option<&str>) -> FaultSpan {
        FaultSpan {
            id: 1,
            fault: Fault::Upgrade {
                nodes: vec![node.to_owned()],
                from: Some("1".to_owned()),
                to: to.to_owned(),
                replace: false,
                killed_after_ms: None,
            },
            requested_ns: at_ns,
            installed_ns: Some(at_ns),
            healing_ns: Some(at_ns),
            healed_ns: Some(at_ns),
            felt: Some(true),
            trouble: trouble.map(str::to_owned),
            evidence: Vec::new(),
        }
    }

    #[test]
    fn a_node_has_its_old_version_until_it_starts_with_the_new_one() {
        let faults = [
            upgrade("n1", "2", 5, None),
            upgrade("n2", "2", 7, Some("refused")),
            upgrade("n1", "1", 9, None),
        ];
        let of = |node: &str| -> Vec<(String, u64, u64)> {
            let spans = of_node(&faults, node, 20).into_iter();
            spans
                .map(|span| (span.version, span.start_ns, span.end_ns))
                .collect()
        };
        let span = |version: &str, start_ns, end_ns| (version.to_owned(), start_ns, end_ns);
        assert_eq!(of("n1"), [span("1", 0, 5), span("2", 5, 9), span("1", 9, 20)]);
        assert_eq!(of("n2"), [span("1", 0, 20)], "it returned to the old version");
        assert_eq!(of_node(&[], "n1", 20).len(), 0);
    }

    #[test]
    fn a_sentence_names_the_versions_at_the_violation() {
        let change = |at_s, node: &str, to: &str| VersionChangeRow {
            at_s,
            node: node.to_owned(),
            to: to.to_owned(),
        };
        let row = VersionsRow {
            first: "1".to_owned(),
            changes: vec![change(2.0, "n1", "2"), change(4.0, "n2", "2")],
            mixes: Vec::new(),
        };
        let nodes = ["n1", "n2", "n3"].map(str::to_owned);
        assert_eq!(
            row.at(&nodes, 3.0),
            "At the violation, n1 ran 2, and n2 n3 ran 1."
        );
        assert_eq!(row.sentence(), "The nodes ran 1, then 2.");
        let mut back = row.clone();
        back.changes.push(change(6.0, "n1", "1"));
        assert_eq!(back.sentence(), "The nodes ran 1, then 2, and 1 again.");
    }
}

//! The versions of the nodes in a run with upgrades: a band under the lane of each node.

use super::{LANE, TimeScale};
use crate::document::versions::{VersionSpan, of_node};
use crate::render::html::svg::Svg;
use crate::text::visible;
use evidence::coverage::Coverage;
use history::History;
use indexmap::IndexSet;

/// The CSS classes for versions, assigned in order of first use. They repeat if there are more versions.
const CLASSES: [&str; 4] = ["version-0", "version-1", "version-2", "version-3"];
/// Height of a band, which fits between two lanes.
pub const BAND: f64 = 2.5;

pub struct Versions {
    /// The spans of each node. Empty without upgrades.
    nodes: Vec<Vec<VersionSpan>>,
    /// The version names, in order of first use.
    names: IndexSet<String>,
}

impl Versions {
    pub fn new(history: &History, coverage: &Coverage, end_ns: u64) -> Versions {
        let nodes = history.nodes.iter();
        let nodes: Vec<_> = nodes
            .map(|node| of_node(&coverage.faults, node, end_ns))
            .collect();
        let mut spans: Vec<&VersionSpan> = nodes.iter().flatten().collect();
        spans.sort_by_key(|span| span.start_ns);
        let names = spans.iter().map(|span| span.version.clone()).collect();
        Versions { nodes, names }
    }

    /// The style and the name of each version, for the legend.
    pub fn legend(&self) -> Vec<(&'static str, String)> {
        let names = self.names.iter().zip(CLASSES.into_iter().cycle());
        names
            .map(|(name, class)| (class, format!("version {}", visible(name, 30))))
            .collect()
    }

    pub fn draw(&self, svg: &mut Svg, history: &History, scale: TimeScale, top: f64) {
        for (index, (node, spans)) in history.nodes.iter().zip(&self.nodes).enumerate() {
            let y = top + (index + 1) as f64 * LANE - BAND;
            for span in spans {
                let number = self.names.get_index_of(&span.version);
                let class = CLASSES[number.unwrap_or(0) % CLASSES.len()];
                let (left, right) = (scale.x(span.start_ns), scale.x(span.end_ns));
                let title = format!("{} ran {}", visible(node, 20), visible(&span.version, 40));
                svg.rect(class, [left, y, right - left, BAND], &title);
            }
        }
    }
}

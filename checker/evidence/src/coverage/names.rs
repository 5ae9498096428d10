//! The kinds and descriptions of the faults of a history, including faults that [`Fault`] cannot express.
//!
//! The span of such a fault has the built-in fault with the same effect, which decides quorums, progress and
//! the shape in a drawing. Only its kind and its words come from its [`FaultName`].

use history::text::{self, visible};
use history::timeline::FaultSpan;
use history::{Fault, FaultName, History};
use std::collections::BTreeMap;

/// Longer kinds and actions are truncated.
const CHARS_MAX: usize = 60;

/// The names of faults by their numbers. All texts are printable.
#[derive(Clone, Debug, Default)]
pub struct FaultNames(BTreeMap<u32, FaultName>);

impl FaultNames {
    pub(crate) fn new(history: &History) -> FaultNames {
        let names = crate::notes::FAULT_NAME.all(history).map(|mut name| {
            name.kind = visible(&name.kind, CHARS_MAX);
            name.action = visible(&name.action, CHARS_MAX);
            (name.id, name)
        });
        FaultNames(names.collect())
    }

    /// The kind of a fault, as in `--nemesis`.
    pub fn kind(&self, span: &FaultSpan) -> &str {
        self.0.get(&span.id).map_or(span.fault.kind(), |name| &name.kind)
    }

    /// A fault without its nodes or links; `None` for a built-in fault.
    pub fn action(&self, span: &FaultSpan) -> Option<&str> {
        self.0.get(&span.id).map(|name| name.action.as_str())
    }

    /// A fault with its nodes or links. `built_in` describes a fault without a name.
    pub fn describe(&self, span: &FaultSpan, built_in: fn(&Fault) -> String) -> String {
        self.turns(span)
            .map_or_else(|| built_in(&span.fault), |(start, _)| start)
    }

    /// The start and the end of a fault; `None` for a built-in fault.
    pub fn turns(&self, span: &FaultSpan) -> Option<(String, String)> {
        let start = format!("{} {}", self.action(span)?, text::fault::target(&span.fault));
        let end = format!("end of {start}");
        Some((start, end))
    }
}

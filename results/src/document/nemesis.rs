//! The actions of another tool's nemesis, as its history file has them.

use super::{FaultRow, PositionRow, Results};
use crate::text::{clock, seconds, visible};
use history::{History, NemesisAction};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An action of the nemesis in a history file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NemesisRow {
    /// The function, followed by the value as JSON unless it is null.
    pub text: String,
    /// Time of the request; null if the history has no times.
    pub at_s: Option<f64>,
    /// Where the request and the completion are in the file; null if that is not known.
    pub position: Option<PositionRow>,
    /// Numbers of the faults that the action starts or ends, as in `faults`. Empty if the action is not interpreted.
    pub faults: Vec<u32>,
    /// Whether the action is interpreted, but starts and ends no fault, like a second healing. Absent if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changes_no_fault: bool,
}

impl NemesisRow {
    pub(super) fn all(history: &History) -> Vec<NemesisRow> {
        let has_times = history.has_times();
        let row = |action: &NemesisAction| NemesisRow {
            text: action.text.clone(),
            at_s: has_times.then(|| seconds(action.start_ns)),
            position: action.positions.map(|[invoke, complete]| PositionRow {
                unit: history.lines.unit().to_owned(),
                invoke,
                file: history.lines.file(invoke).cloned(),
                complete: (complete != invoke).then_some(complete),
            }),
            faults: action.faults.clone(),
            changes_no_fault: action.faults.is_empty() && action.unknown_until_ns.is_none(),
        };
        history.nemesis_actions.iter().map(row).collect()
    }

    /// `1.000 s, lines 1, 2`
    pub fn when_and_where(&self) -> String {
        let time = self.at_s.map(|at_s| clock(at_s, 3));
        let position = self.position.as_ref().map(ToString::to_string);
        Vec::from_iter(time.into_iter().chain(position)).join(", ")
    }

    /// The printable start of the text.
    pub fn summary(&self) -> String {
        visible(&self.text, 160)
    }
}

impl Results {
    /// The actions of the nemesis whose meaning is unknown.
    pub fn uninterpreted_actions(&self) -> Vec<&NemesisRow> {
        self.nemesis
            .iter()
            .filter(|it| it.faults.is_empty() && !it.changes_no_fault)
            .collect()
    }

    /// The positions in the file at which a fault starts and ends.
    pub(crate) fn fault_positions(&self, fault: &FaultRow) -> Option<(usize, Option<usize>)> {
        let actions = self.nemesis.iter().filter(|it| it.faults.contains(&fault.id));
        let mut positions = actions.filter_map(|it| it.position.as_ref());
        Some((positions.next()?.invoke, positions.next().map(PositionRow::last)))
    }
}

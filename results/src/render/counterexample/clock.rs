//! Puts operations and faults on one scale, whether or not their history has times.

use crate::document::{CoreRow, FaultRow, NemesisRow, Results, ViolationRow};
use crate::text::{clock, seconds};

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Clock<'a> {
    #[default]
    Seconds,
    /// The positions in the file, with their unit.
    Positions(&'a str),
}

impl<'a> Clock<'a> {
    pub fn new(violation: &'a ViolationRow) -> Clock<'a> {
        match violation.core.first().and_then(|it| it.position.as_ref()) {
            Some(position) if !violation.has_times() => Clock::Positions(&position.unit),
            _ => Clock::Seconds,
        }
    }

    /// The start and the end of an operation.
    pub fn operation(self, row: &CoreRow) -> (f64, Option<f64>) {
        match (self, &row.position) {
            (Clock::Positions(_), Some(position)) => {
                (position.invoke as f64, position.complete.map(|it| it as f64))
            }
            _ => (seconds(row.start_ns), row.end_ns.map(seconds)),
        }
    }

    /// From the start of the first operation to the last end.
    pub fn window(self, violation: &ViolationRow) -> [f64; 2] {
        let periods = || violation.core.iter().map(|row| self.operation(row));
        let from = periods().map(|(start, _)| start).reduce(f64::min).unwrap_or(0.0);
        [from, periods().filter_map(|(_, end)| end).fold(from, f64::max)]
    }

    /// The start and the end of a fault, as far as they precede `to`.
    pub fn fault(self, results: &Results, fault: &FaultRow, to: f64) -> Option<(f64, Option<f64>)> {
        let (start, end) = if self == Clock::Seconds {
            (fault.start_before(to)?, fault.ended_s)
        } else {
            let (start, end) = results.fault_positions(fault)?;
            (start as f64, end.map(|it| it as f64))
        };
        (start < to).then_some((start, end.filter(|end| *end < to)))
    }

    pub fn action(self, action: &NemesisRow) -> Option<f64> {
        match self {
            Clock::Seconds => action.at_s,
            Clock::Positions(_) => Some(action.position.as_ref()?.invoke as f64),
        }
    }

    /// `1.200 s`, `line 7`
    pub fn text(self, at: f64) -> String {
        match self {
            Clock::Seconds => clock(at, 3),
            Clock::Positions(unit) => format!("{unit} {at}"),
        }
    }
}

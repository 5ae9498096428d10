//! Reads the records of `harness export csv`. They have the numbers of their events, which give the exact
//! order even if times are equal or missing, and the phases, which identify final reads.

use super::super::layout::EXPORT_COLUMN;
use super::super::{advice, outcome};
use super::{Call, Records};
use crate::error::Problem;
use crate::events::Decoder;
use crate::fields::row::{Field, Row};
use crate::fields::vocabulary::Role;
use crate::subscription::WATCH;
use crate::syntax::json::parse;
use crate::time::{Clock, Unit};
use crate::{EventType, History, Mapping, Note, Phase};

const COMPLETION_COLUMN: &str = "complete_index";

#[derive(Default)]
pub struct Export {
    /// For each record, the numbers of its invocation and its completion.
    positions: Vec<(u64, u64)>,
    /// The earliest call time in each phase.
    phases: Vec<(u64, Phase)>,
}

impl Export {
    pub fn positions(&self) -> &[(u64, u64)] {
        &self.positions
    }

    pub fn finish(mut self, history: &mut History) {
        if self.positions.is_empty() {
            return;
        }
        self.phases.sort_by_key(|(start_ns, _)| *start_ns);
        let notes = self
            .phases
            .into_iter()
            .map(|(start_ns, phase)| (start_ns, Note::Phase(phase)));
        history.notes.extend(notes);
        history.remarks.push(
            "A CSV export omits faults, promises, redeliveries and ended clients, so a verdict on queues or \
             locks needs the run's history.jsonl."
                .to_owned(),
        );
    }
}

impl Records {
    pub fn exported_row(
        &mut self,
        row: &Row<'_>,
        mapping: &Mapping,
        decoder: &mut Decoder,
    ) -> Result<(), Problem> {
        let function = row.text(Role::Function).unwrap_or_default();
        let stated = outcome::stated_type(row, mapping)?.filter(|kind| *kind != EventType::Invoke);
        let kind = stated.ok_or_else(|| advice::missing(row, Role::Type))?;
        let number = |column: &str| {
            row.at(column)
                .and_then(|field| parse::<f64>(&field.json))
                .map(|it| it as u64)
        };
        let position = match (number(EXPORT_COLUMN), number(COMPLETION_COLUMN)) {
            (Some(invoke), _) if kind == EventType::Info => (invoke, u64::MAX),
            (Some(invoke), Some(complete)) if invoke < complete => (invoke, complete),
            _ => {
                let problem = format!(
                    "`{EXPORT_COLUMN}` must be a number below `{COMPLETION_COLUMN}`; export the history again"
                );
                return Err(Problem::semantic(problem));
            }
        };
        let value = |role| row.json(role).ok_or_else(|| advice::missing(row, role));
        if mapping.built_in(&function) == WATCH {
            return Err(Problem::semantic(
                "a record cannot describe the events of a subscription",
            ));
        }
        let call = Call {
            function: &function,
            kind,
            input: value(Role::Input)?,
            output: value(Role::Output)?,
        };
        self.add(row, &call, decoder)?;
        self.export.positions.push(position);
        let Some(start) = row.non_null(Role::Start) else {
            return Ok(());
        };
        // The numbers of the events give the order, so a time that is out of order is harmless.
        let time_ns =
            |field: &Field<'_>| parse::<u64>(&field.json).or_else(|| Some(parse::<f64>(&field.json)? as u64));
        let start_ns = time_ns(start).unwrap_or(0);
        if let Some(operation) = decoder.builder.history.operations.last_mut() {
            operation.start_ns = start_ns;
            operation.end_ns = row.non_null(Role::End).and_then(time_ns).unwrap_or(u64::MAX);
        }
        decoder.builder.clock = Clock::with_unit(Some(Unit::Nanoseconds));
        if let Some(phase) = row
            .at("phase")
            .and_then(|field| parse::<Phase>(&field.json.replace(' ', "-")))
        {
            match self.export.phases.iter_mut().find(|(_, known)| *known == phase) {
                Some((earliest_ns, _)) => *earliest_ns = start_ns.min(*earliest_ns),
                None => self.export.phases.push((start_ns, phase)),
            }
        }
        Ok(())
    }
}

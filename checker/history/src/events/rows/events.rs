//! Translates rows that are single events: invocations and completions.

use super::times::Notation;
use super::{advice, outcome};
use crate::error::Problem;
use crate::events::{Decoded, Decoder, notes};
use crate::fields::Fields;
use crate::fields::columns::Columns;
use crate::fields::row::Row;
use crate::fields::vocabulary::Role;
use crate::{EventType, functions};
use rustc_hash::FxHashMap;

const UNIQUE_ROLES: [Role; 6] = [
    Role::Process,
    Role::Function,
    Role::Key,
    Role::Input,
    Role::Output,
    Role::Value,
];

pub struct Events {
    notation: Notation,
    /// The function that each process has invoked, for completions that do not repeat it.
    invoked: FxHashMap<String, String>,
}

impl Events {
    pub fn new(notation: Notation) -> Events {
        Events {
            notation,
            invoked: FxHashMap::default(),
        }
    }

    pub fn row(
        &mut self,
        row: &mut Row<'_>,
        columns: &Columns<'_>,
        decoder: &mut Decoder,
    ) -> Result<(), Problem> {
        let mapping = columns.mapping;
        let Some(process) = row.non_null(Role::Process).map(|field| field.json.to_string()) else {
            return Err(advice::missing(row, Role::Process));
        };
        let source = notes::source(&process);
        if source.is_some()
            || row
                .text(Role::Type)
                .is_some_and(|name| mapping.is_watch_event(&name))
        {
            return self.decode(
                row,
                row.json(Role::Value),
                decoder,
                |decoder, fields| match source {
                    Some(source) => decoder.note(source, fields),
                    None => decoder.watch_event(&process, fields),
                },
            );
        }
        if !row.has(Role::Type) {
            return Err(advice::missing_type(row, mapping));
        }
        let is_invocation = outcome::stated_type(row, mapping)? == Some(EventType::Invoke);
        let invoked = self.invoked.remove(&process).filter(|_| !is_invocation);
        let is_transaction = || row.json(Role::Value).is_some_and(|json| json.starts_with("[[\""));
        let name = outcome::function(row, mapping).or(invoked);
        let name = name.or_else(|| {
            (row.candidate(Role::Function).is_none() && is_transaction()).then(|| "txn".to_owned())
        });
        let name = name.ok_or_else(|| advice::missing(row, Role::Function))?;
        let function = mapping.function(&name);
        columns.specialize(row, function);
        let kind = outcome::stated_type(row, mapping)?.ok_or_else(|| advice::missing_type(row, mapping))?;
        advice::refuse_conflicts(row, &UNIQUE_ROLES)?;
        advice::refuse_unused(row, function, is_invocation, kind)?;
        let value = row.get(if is_invocation { Role::Input } else { Role::Output });
        let value = value.or(row.get(Role::Value)).map(|field| {
            let is_empty = match is_invocation {
                true => functions::has_no_argument(function) && field.column.is_nested && field.is_zero(),
                false => outcome::found_nothing(row, function),
            };
            if is_empty { "null" } else { &field.json }
        });
        let number = decoder.process(&process)?;
        self.decode(row, value, decoder, |decoder, fields| {
            decoder.operation(number, kind, &name, fields)
        })?;
        outcome::report_unused(row, &name, kind, value.unwrap_or("null"), false, decoder);
        if is_invocation {
            self.invoked.insert(process, name);
        }
        Ok(())
    }

    /// Passes the fields of a row's event to `add`.
    fn decode(
        &self,
        row: &Row<'_>,
        value: Option<&str>,
        decoder: &mut Decoder,
        add: impl FnOnce(&mut Decoder, &Fields<'_>) -> Decoded,
    ) -> Result<(), Problem> {
        let time = row.non_null(Role::Time);
        let text = time
            .map(|time| self.notation.time(time, decoder.builder.clock))
            .transpose()?;
        let mut fields = outcome::last_fields(row);
        fields.set(Role::Function, row.json(Role::Function));
        fields.set(Role::Value, value);
        fields.set(Role::Time, text.as_deref());
        fields.time_unit = time.and_then(|time| time.column.unit);
        add(decoder, &fields).map(drop)
    }
}

//! Finds the function, the proposed value and the decision in the events and records of a decree.
//!
//! None of this is a guess, because `meaning::decree` tells values from outcomes.

use crate::fields::columns::Columns;
use crate::fields::decree::{self, Kind};
use crate::fields::outcomes::{is_failure_word, is_success_word};
use crate::fields::row::{Field, Row};
use crate::fields::vocabulary::Role;
use crate::fields::words::Word;
use crate::functions::{self, PROPOSE};
use crate::{EventType, Mapping};

/// Whether a field has no role, and its name suggests this role.
fn suggests(field: &Field<'_>, role: Role) -> bool {
    field.is_free() && field.column.guess == Some(role) && !field.column.is_nested
}

/// Gives a function to the record of a table that has only arguments and results. A record with an argument is a proposal.
pub fn add_function(row: &mut Row<'_>, columns: &mut Columns<'_>) {
    let has = |role| row.get(role).is_some() || row.fields.iter().any(|it| suggests(it, role));
    let names_function = |field: &Field<'_>| {
        let may_be_function = field
            .role
            .or(field.column.guess)
            .is_none_or(|role| role == Role::Type);
        let is_status = field.column.name.eq_ignore_ascii_case("status");
        may_be_function
            && !is_status
            && matches!(
                Kind::of(&field.text()),
                Kind::Proposal | Kind::Decision | Kind::Read
            )
    };
    let is_record = row.has(Role::Start) || row.has(Role::Time) && (has(Role::End) || has(Role::Duration));
    // Of two fields such as `returned` and `ret`, one is the result.
    let has_result = has(Role::Output) || row.all(Role::End).count() > 1;
    let has_sides = (has(Role::Input) || has(Role::Value)) && has_result;
    if !is_record || !has_sides || has(Role::Function) || row.fields.iter().any(names_function) {
        return;
    }
    let is_argument = |field: &Field<'_>| {
        !field.is_null() && (suggests(field, Role::Input) || suggests(field, Role::Value))
    };
    let has_argument = row.has(Role::Input) || row.has(Role::Value) || row.fields.iter().any(is_argument);
    let function = if has_argument { "\"propose\"" } else { "\"read\"" };
    row.fields.push(Field::new(columns.column("f"), function));
}

/// Gives their roles to the fields of a record with names such as `val`, `proposed`, `decided` and `result`.
pub fn adopt_sides(row: &mut Row<'_>, function: &str) {
    let has_argument = row.get(Role::Value).or(row.get(Role::Input)).is_some();
    let values = row
        .fields
        .iter_mut()
        .filter(|field| !has_argument && suggests(field, Role::Value));
    if let [field] = &mut Vec::from_iter(values)[..] {
        field.role = Some(Role::Value);
    }
    let value = row.json(Role::Value).map(str::to_owned);
    let is_argument = |field: &&mut Field<'_>| {
        let name = &field.column.name;
        suggests(field, Role::Input)
            && (decree::is_proposed_value(name) || value.is_none() && decree::side(name).is_some())
            && (value.is_none() || !field.is_null() && !decree::is_flag(&field.json, value.as_deref()))
    };
    if function == PROPOSE
        && row.get(Role::Input).is_none()
        && let Some(field) = row.fields.iter_mut().find(is_argument)
    {
        field.role = Some(Role::Input);
    }
    // A read keeps its `value`, beside which a `result` is a status.
    let is_read = functions::is_read(function);
    if row.get(Role::Output).is_some() || is_read && row.has(Role::Value) {
        return;
    }
    let argument = row.json(Role::Input).map(str::to_owned).or(value.clone());
    let has_type = row.get(Role::Type).is_some();
    let results = row
        .fields
        .iter_mut()
        .filter(|field| suggests(field, Role::Output));
    let (mut decisions, mut others): (Vec<_>, Vec<_>) = results.partition(|field| {
        decree::side(&field.column.name).is_some() && !decree::is_flag(&field.json, argument.as_deref())
    });
    match (&mut decisions[..], &mut others[..]) {
        ([decision], others) => {
            decision.role = Some(Role::Output);
            let is_status = |field: &&mut &mut Field<'_>| !has_type && is_failure_word(&field.text());
            others
                .iter_mut()
                .filter(is_status)
                .for_each(|field| field.role = Some(Role::Type));
        }
        ([], [result]) if !(is_read && value.is_some() && is_success_word(&result.text())) => {
            result.role = Some(Role::Output);
        }
        _ => {}
    }
}

/// Gives its role to the field of an event that has the proposed value or the decision.
pub fn adopt_event_value(row: &mut Row<'_>, function: &str, kind: EventType) {
    let side = if kind == EventType::Invoke {
        Role::Input
    } else {
        Role::Output
    };
    let fields = row.fields.iter().enumerate();
    let free = fields.filter(|(_, field)| field.is_free() && !field.column.is_nested);
    let free = free.map(|(index, field)| (index, field.column.name.as_str(), &*field.json));
    let value = row.non_null(Role::Value).map(|field| &*field.json);
    if let Some(index) = decree::event_value(free, function, kind, value).filter(|_| row.get(side).is_none())
    {
        row.fields[index].role = Some(side);
    }
}

/// Whether a record without a return time reports that a node has learned a value.
pub fn is_decision(row: &Row<'_>, function: &str, mapping: &Mapping) -> bool {
    let result = row.non_null(Role::Output).or(row.non_null(Role::Value));
    let is_value = |field: &Field<'_>| {
        !field.is_zero() && !field.json.starts_with('-') && Word::of_text(&field.text()).is_none()
    };
    let has_end = row.has(Role::End) || row.has(Role::Duration);
    mapping.is_for_decree && functions::is_read(function) && !has_end && result.is_some_and(is_value)
}

//! Translates the log of a decree, which has lines for proposals and decisions, but no calls and returns.
//!
//! The lines may come from nodes with different clocks, so neither their times nor their order count. Each proposal
//! becomes a `propose`, each decision becomes a `read`, and all these operations overlap. Only two different decisions,
//! or a value that no one proposed, then have no legal order.
//!
//! Read next: `columns` for the field that names the kind of a line, `reports` for the meaning of a line.

mod columns;
mod reports;

use super::advice;
use super::layout::EXPORT_COLUMN;
use crate::builder::{Builder, Log, Parsed};
use crate::error::{Problem, ReadError, printable};
use crate::events::Decoder;
use crate::fields::Fields;
use crate::fields::columns::Columns;
use crate::fields::decree::Kind;
use crate::fields::mapping::map_option;
use crate::fields::row::{Field, Row};
use crate::fields::unused::Line;
use crate::fields::vocabulary::Role;
use crate::functions::PROPOSE;
use crate::order::{self, SameTime};
use crate::text::{counted, listed};
use crate::{EventType, Mapping};
use indexmap::IndexSet;
use reports::Report;
use rustc_hash::{FxHashMap, FxHashSet};

/// Maximum number of kinds of lines that a message names.
const NAMED_MAX: usize = 8;

/// How to read a file in which no line was recognised.
pub const ADVICE: &str = "If the file is a log of proposals and decisions, write it as a table or as JSON with the fields \
                          `event` (propose or decide) and `value`, or name such fields with --map FIELD=f and --map \
                          FIELD=value";

/// The result of reading a file as a log.
pub enum Translation {
    Log(Box<Parsed>),
    /// The file has calls and returns, whose order must not be ignored.
    Calls,
    /// No line seems to report a proposal or a decision.
    Unrecognised,
}

impl Log {
    pub fn add(&mut self, row: Row<'_>, line: usize, mapping: &Mapping) {
        let is_invocation = |field: &Field<'_>| {
            let is_type = field.role.or(field.column.guess) == Some(Role::Type);
            is_type && mapping.event_type(&field.text()) == Some(EventType::Invoke)
        };
        let has_start = row.has(Role::Start) || row.has(Role::Time);
        self.has_calls |= has_start && (row.has(Role::End) || row.has(Role::Duration))
            || row.fields.iter().any(is_invocation)
            || row.at(EXPORT_COLUMN).is_some();
        if self.has_calls {
            self.rows = Vec::new();
        } else {
            self.rows.push((row.into_owned(), line));
        }
    }

    /// Unless the file `is_decree` for certain, it needs a line with a word such as `propose`.
    ///
    /// # Errors
    /// When the file is a log, but its meaning is unclear.
    pub fn translate(mut self, mapping: &Mapping, is_decree: bool) -> Result<Translation, ReadError> {
        if self.has_calls {
            return Ok(Translation::Calls);
        }
        let kind_path = columns::kind_path(&self.rows, mapping);
        let columns = Columns::new(mapping);
        let read = |(row, line)| Report::new(row, line, kind_path.as_deref(), &columns);
        let reports = Vec::from_iter(self.rows.drain(..).map(read));
        if reports.iter().any(Report::is_invocation) {
            return Ok(Translation::Calls);
        }
        let is_recognised = kind_path.is_some() || reports.iter().any(Report::has_decision);
        if !is_recognised || !is_decree && !reports.iter().any(Report::mentions_proposal) {
            return Ok(Translation::Unrecognised);
        }
        if let Some(error) = self.first_other_line.or_else(|| refusal(&reports)) {
            return Err(error);
        }
        operations(&reports, mapping).map(|parsed| Translation::Log(Box::new(parsed)))
    }
}

/// Why the lines cannot be checked as they are.
fn refusal(reports: &[Report]) -> Option<ReadError> {
    if let Some((problem, line)) = reports
        .iter()
        .find_map(|it| Some((it.problem.as_ref()?, it.line)))
    {
        return Some(ReadError::at(line, problem));
    }
    if let Some((start, end, line)) = columns::interval(reports) {
        let problem = format!(
            "`{}` and `{}` may be the times of a call and its return; pass {} {} if they are, or else {}",
            printable(&start.column.path),
            printable(&end.column.path),
            advice::option(start, "start"),
            advice::option(end, "end"),
            advice::option(end, "none")
        );
        return Some(ReadError::at(line, problem));
    }
    if reports.iter().any(Report::has_decision) {
        return None;
    }
    let lacks_value = |it: &&Report| it.kind == Some(Kind::Decision) && !it.has_value_field;
    if let Some(report) = reports.iter().find(lacks_value) {
        return Some(advice::missing(&report.row, Role::Value).at(report.line));
    }
    // The nodes of a correct program may end without a decision.
    if reports.iter().any(|it| it.kind == Some(Kind::Decision)) {
        return None;
    }
    let unknown = kinds(reports, |it| it.is_unclear);
    let options = Vec::from_iter(
        unknown
            .iter()
            .take(NAMED_MAX)
            .map(|kind| map_option(kind, "decide")),
    );
    let remedy = if options.is_empty() {
        "pass --map KIND=decide if the lines of a kind do, or --map FIELD=output if a field has the decision. A value that \
         one acceptor has accepted is no decision"
            .to_owned()
    } else {
        format!(
            "pass {} if such a line has a value that a node has learned, and --map KIND=propose for the proposals",
            listed(&options, "or")
        )
    };
    Some(ReadError::at(
        reports.first()?.line,
        format!("no line reports a decision; {remedy}"),
    ))
}

/// The names of the kinds of some lines.
fn kinds(reports: &[Report], fits: impl Fn(&Report) -> bool) -> IndexSet<&str> {
    reports
        .iter()
        .filter(|it| fits(it))
        .filter_map(|it| it.name.as_deref())
        .collect()
}

fn operations(reports: &[Report], mapping: &Mapping) -> Result<Parsed, ReadError> {
    let mut decoder = Decoder::new(Builder::new(0, mapping));
    // A request often has no instance yet. It counts for each instance that has decided its value.
    let mut instances: FxHashMap<&str, IndexSet<&str>> = FxHashMap::default();
    for report in reports {
        if let (Some(decided), Some(key)) = (&report.decided, report.row.non_null(Role::Key)) {
            instances.entry(decided).or_default().insert(&key.json);
        }
    }
    let mut placed = FxHashSet::default();
    for (index, report) in (0..).zip(reports) {
        (decoder.builder.row, decoder.builder.line) = (Some(index), report.line);
        let key = report.row.non_null(Role::Key).map(|field| &*field.json);
        let mut calls = Vec::new();
        if let Some(proposed) = report.proposed.as_deref() {
            let call = |key| Call {
                function: PROPOSE,
                key,
                input: proposed,
                output: report.result.as_deref(),
            };
            match key {
                None if !instances.is_empty() => {
                    let keys = instances.get(proposed).filter(|_| placed.insert(proposed));
                    calls.extend(keys.into_iter().flatten().map(|key| call(Some(*key))));
                }
                key => calls.push(call(key)),
            }
        }
        calls.extend(report.decided.as_deref().map(|decided| Call {
            function: "read",
            key,
            input: "null",
            output: Some(decided),
        }));
        add(&calls, &report.row, &mut decoder).map_err(|problem| problem.at(report.line))?;
    }
    let mut parsed = decoder.builder.finish()?;
    let history = &mut parsed.history;
    order::sort_by(history, SameTime::InOrder, |_, _| (0, 1));
    history.setup.own_values = reports.iter().all(|it| it.proposed.is_none());
    history
        .remarks
        .splice(0..0, remarks(reports, history.setup.own_values));
    let unknown = kinds(reports, |it| it.is_unclear).into_iter();
    parsed.unused.unknown_kinds = unknown.map(str::to_owned).collect();
    Ok(parsed)
}

/// An operation, whose parts are JSON. Its outcome is unknown unless it has an output.
struct Call<'r> {
    function: &'static str,
    key: Option<&'r str>,
    input: &'r str,
    output: Option<&'r str>,
}

/// Adds the operations of one row, each with a new process.
fn add(calls: &[Call<'_>], row: &Row<'_>, decoder: &mut Decoder) -> Result<(), Problem> {
    let kind = |call: &Call<'_>| call.output.map_or(EventType::Info, |_| EventType::Ok);
    let client = row.non_null(Role::Process).or(row.non_null(Role::Node));
    for call in calls {
        let process = decoder.builder.history.operations.len() as u32;
        for (kind, value) in [(EventType::Invoke, Some(call.input)), (kind(call), call.output)] {
            let mut fields = Fields::new(b"");
            fields.set(Role::Key, call.key);
            fields.set(Role::Value, value);
            decoder.operation(process.into(), kind, call.function, &fields)?;
        }
        let name = || client.map_or("null", |field| &*field.json).into();
        decoder.builder.history.name_client(process, name);
    }
    if let Some(last) = calls.last() {
        let line = Line {
            function: last.function,
            kind: kind(last),
            is_record: true,
            has_key: last.key.is_some(),
            has_client: true,
            value: last.output.unwrap_or("null"),
        };
        decoder.builder.other_fields(&line, &row.unused());
    }
    Ok(())
}

fn remarks(reports: &[Report], lacks_proposals: bool) -> Vec<String> {
    let mut remarks = vec![
        "The file has no calls and returns, so neither times nor the order of lines count, and each decision appears as a \
         read. Such a file cannot show that a node forgot a decision, decided before the proposal, or never decided."
            .to_owned(),
    ];
    if lacks_proposals {
        remarks.push(
            "No line has a proposed value, so the file cannot show a decision that no one proposed; pass --map \
             KIND=propose or --map FIELD=input if it has the proposals."
                .to_owned(),
        );
    }
    let is_skipped = |it: &Report| it.proposed.is_none() && it.decided.is_none();
    let skipped = reports.iter().filter(|it| is_skipped(it)).count();
    if skipped > 0 {
        let kinds = kinds(reports, is_skipped);
        let mut names = Vec::from_iter(
            kinds
                .iter()
                .take(NAMED_MAX)
                .map(|it| format!("`{}`", printable(it))),
        );
        names.extend((kinds.len() > NAMED_MAX).then(|| "others".to_owned()));
        let names = if names.is_empty() {
            String::new()
        } else {
            format!(": {}", listed(&names, "and"))
        };
        remarks.push(format!(
            "The check skipped {} without a proposed or decided value, or with an error{names}.",
            counted(skipped, "line")
        ));
    }
    remarks
}

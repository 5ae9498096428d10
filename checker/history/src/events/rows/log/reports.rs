//! The proposal and the decision that one line of a log reports.

use crate::error::printable;
use crate::events::rows::outcome;
use crate::fields::columns::Columns;
use crate::fields::decree::{self, Kind};
use crate::fields::outcomes::{self, is_success_code, likely_type};
use crate::fields::row::{Field, Row};
use crate::fields::vocabulary::{self, Certainty, Role};
use crate::fields::words::Word;
use crate::functions::PROPOSE;
use crate::syntax::json;
use crate::{EventType, Mapping};

/// A line of a log. All values are JSON.
#[derive(Default)]
pub struct Report {
    pub row: Row<'static>,
    pub line: usize,
    /// The kind of the line as the file names it.
    pub name: Option<String>,
    /// `None` in a file without kinds.
    pub kind: Option<Kind>,
    pub proposed: Option<String>,
    /// The result of the proposal, which may be a value or an outcome.
    pub result: Option<String>,
    pub decided: Option<String>,
    /// Whether the line has a field for a value, even an empty one.
    pub has_value_field: bool,
    /// Whether the line has a value, but an unknown kind.
    pub is_unclear: bool,
    pub problem: Option<String>,
}

pub fn kind(name: &str, mapping: &Mapping) -> Kind {
    let renamed = mapping
        .renamed(name)
        .or_else(|| mapping.renamed(&name.to_lowercase()));
    if mapping.skips(name) {
        Kind::Protocol
    } else {
        Kind::of(renamed.unwrap_or(name))
    }
}

/// Whether a field has a name such as `status`, as opposed to `type` or `event`.
pub fn is_status(field: &Field<'_>) -> bool {
    vocabulary::lookup(&field.column.name) == Some((Role::Type, Certainty::Alias))
}

/// The fields of a line that may have a value.
struct Values {
    value: Option<String>,
    /// A field such as `proposed`.
    input: Option<String>,
    /// A field such as `decided`, unless it is a flag.
    decision: Option<String>,
    /// A field such as `result`.
    result: Option<String>,
    /// A field such as `decided` that says yes or no.
    is_decided: Option<bool>,
    /// Whether the line has a field for a decision or a result, even an empty one.
    has_output_field: bool,
}

impl Values {
    /// Gives these fields their roles.
    fn take(row: &mut Row<'_>) -> Values {
        let has_output_field = row
            .fields
            .iter()
            .any(|it| it.role.or(it.column.guess) == Some(Role::Output));
        let value = take(row, Role::Value, |_| true);
        let input = take(row, Role::Input, |field| {
            value.is_none()
                || decree::is_proposed_value(&field.column.name)
                    && !decree::is_flag(&field.json, value.as_deref())
        });
        let is_flag = |json: &str| decree::is_flag(json, value.as_deref().or(input.as_deref()));
        let (mut decision, mut result, mut is_decided) = (None, None, None);
        for field in &mut row.fields {
            let is_output = field.role == Some(Role::Output)
                || field.is_free() && field.column.guess == Some(Role::Output);
            if !is_output || field.role.is_none() && field.json.starts_with('{') {
                continue;
            }
            field.role = Some(Role::Output);
            let content = (!field.is_null()).then(|| field.json.to_string());
            match decree::side(&field.column.name) {
                Some(_) if is_flag(&field.json) => {
                    is_decided = Some(matches!(&*field.text().to_lowercase(), "true" | "yes" | "1"))
                }
                Some(_) => decision = decision.or(content),
                None => result = result.or(content),
            }
        }
        Values {
            value,
            input,
            decision,
            result,
            is_decided,
            has_output_field,
        }
    }
}

/// The content of the field with a role. Otherwise gives the role to a field that `fits` and whose name suggests the role.
fn take(row: &mut Row<'_>, role: Role, fits: impl Fn(&Field<'_>) -> bool) -> Option<String> {
    if let Some(field) = row.non_null(role) {
        return Some(field.json.to_string());
    }
    // An object with a known member has been opened.
    let is_candidate = |field: &&mut Field<'_>| {
        field.is_free() && field.column.guess == Some(role) && !field.is_null() && fits(field)
    };
    let candidates = row.fields.iter_mut().filter(is_candidate);
    let field = candidates.min_by_key(|field| {
        let name = &field.column.name;
        let is_certain = name == role.name() || decree::is_proposed_value(name);
        (field.json.starts_with('{'), !is_certain)
    })?;
    field.role = Some(role);
    Some(field.json.to_string())
}

impl Report {
    pub fn new(mut row: Row<'static>, line: usize, kind_path: Option<&str>, columns: &Columns<'_>) -> Report {
        let mapping = columns.mapping;
        // Tables that are written for people have a dash in each empty cell.
        for field in row
            .fields
            .iter_mut()
            .filter(|it| ["\"-\"", "\"--\"", "\"–\"", "\"—\""].contains(&&*it.json))
        {
            field.json = "null".into();
        }
        let field = row
            .fields
            .iter_mut()
            .find(|it| Some(&*it.column.path) == kind_path && !it.is_null());
        let name = field.map(|field| {
            field.role = Some(Role::Function);
            field.text().into_owned()
        });
        let kind = kind_path.map(|_| name.as_ref().map_or(Kind::Unknown, |name| kind(name, mapping)));
        let is_proposal = matches!(kind, None | Some(Kind::Proposal));
        columns.specialize(&mut row, if is_proposal { PROPOSE } else { "read" });
        if !row.has(Role::Process) && !row.has(Role::Node) {
            let is_participant =
                |field: &Field<'_>| decree::Purpose::of(&field.column.name) == decree::Purpose::Label;
            take(&mut row, Role::Node, is_participant)
                .or_else(|| take(&mut row, Role::Process, is_participant));
        }
        let is_value =
            |it: &Field<'_>| matches!(it.role.or(it.column.guess), Some(Role::Value | Role::Output));
        let mut report = Report {
            has_value_field: row.fields.iter().any(is_value),
            line,
            kind,
            ..Report::default()
        };
        let values = Values::take(&mut row);
        (report.row, report.name) = (row, name);
        if !report.name.as_ref().is_some_and(|name| mapping.skips(name)) {
            report.interpret(values, mapping);
        }
        report
    }

    fn interpret(&mut self, values: Values, mapping: &Mapping) {
        let Values {
            value,
            input,
            decision,
            result,
            is_decided,
            has_output_field,
        } = values;
        let word = |json: &String| json::string(json).and_then(|text| Word::of_text(&text));
        let reports_failure = result.as_ref().and_then(word).is_some_and(Word::is_failure);
        let data = result.clone().filter(|json| word(json).is_none());
        match self.kind {
            Some(Kind::Decision | Kind::Read) => {
                self.decided = decision.or(data).or(value);
                self.proposed = input;
            }
            Some(Kind::Protocol) => self.decided = decision,
            Some(Kind::Unknown) => {
                let has_value = value.is_some() || data.is_some();
                self.decided = decision.or(value.filter(|_| is_decided == Some(true)));
                self.is_unclear = has_value && self.decided.is_none();
                self.proposed = input;
            }
            None if is_decided.is_some() => {
                self.decided = value.or(input.clone());
                self.proposed = input;
            }
            None if !has_output_field => {
                (self.decided, self.proposed) = (value.filter(|_| input.is_some()), input)
            }
            Some(Kind::Proposal) | None => {
                self.proposed = input.or(value);
                let won = self
                    .row
                    .all(Role::Type)
                    .find(|it| Word::of_text(&it.text()) == Some(Word::Won));
                let won = won
                    .map(|field| field.json.to_string())
                    .or(is_decided.map(|it| it.to_string()));
                match (decision, &self.proposed) {
                    (None, Some(_)) => {
                        self.result = result.or(won.filter(|_| !has_output_field || is_decided.is_some()))
                    }
                    (decision, _) => self.decided = decision.or(data),
                }
            }
        }
        if (self.decided.is_some() || self.result.is_some())
            && (reports_failure || is_decided == Some(false) || self.has_failed(mapping))
        {
            (self.decided, self.result) = (None, None);
        }
    }

    /// Whether an error, a status or a flag of success denies the decision. An unknown status sets `problem`.
    fn has_failed(&mut self, mapping: &Mapping) -> bool {
        let is_false =
            |field: &Field<'_>| field.is_free() && field.column.is_success_flag && field.json == "false";
        let mut has_failed = outcome::error(&self.row).is_some()
            || self.row.all(Role::Unknown).any(|field| !field.is_zero())
            || self.row.fields.iter().any(is_false);
        for field in self
            .row
            .all(Role::Type)
            .filter(|it| !it.is_null() && (is_status(it) || it.column.option.is_some()))
        {
            let text = field.text();
            match (mapping.event_type(&text), Word::of_text(&text)) {
                (Some(kind), _) => has_failed |= kind != EventType::Ok,
                _ if mapping.skips(&text) => has_failed = true,
                (None, Some(word)) => {
                    has_failed |= word.is_failure() || word == Word::Absent && !text.is_empty()
                }
                (None, None) if is_success_code(&text) || Kind::of(&text) == Kind::Decision => {}
                (None, None) => {
                    let (path, advice) = (printable(&field.column.path), outcomes::type_advice(&text));
                    self.problem = Some(format!(
                        "the field `{path}` has the unknown status `{}`; {advice}",
                        printable(&text)
                    ));
                }
            }
        }
        has_failed
    }

    pub fn has_decision(&self) -> bool {
        self.decided.is_some() || self.result.is_some()
    }

    /// Whether a word such as `propose` shows that the file is about consensus.
    pub fn mentions_proposal(&self) -> bool {
        let names = self.row.all(Role::Input).map(|field| &field.column.name);
        names
            .chain(&self.name)
            .any(|name| decree::mentions_proposal(name))
    }

    /// Whether a second field, such as `phase`, says that the line begins an operation.
    pub fn is_invocation(&self) -> bool {
        let is_invocation = |field: &Field<'_>| {
            field.role.or(field.column.guess) == Some(Role::Type)
                && likely_type(&field.text()) == Some(EventType::Invoke)
        };
        self.kind == Some(Kind::Proposal) && self.row.fields.iter().any(is_invocation)
    }

    /// Whether the line has a request together with its response.
    pub fn is_call(&self) -> bool {
        self.kind == Some(Kind::Read) || self.proposed.is_some() && self.has_decision()
    }
}

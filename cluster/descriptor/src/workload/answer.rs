//! The `answers` of an operation: rules that turn an answer of the system into an outcome.
//!
//! The first rule that matches decides. Without a match the outcome is *info*: a wrong *fail* would
//! make the checker's verdict wrong, and so would an *ok* without its value.
//!
//! Read next: `result_location` for the value of an answer, `condition` for `where`, `answer/sql.rs`
//! for SQL.

mod sql;

use crate::Invalid;
use crate::error::invalid;
use crate::validated::validated;
use crate::workload::condition::{Body, Conditions, Pointer};
use crate::workload::reply::ReplySet;
use crate::workload::result_location::ResultLocation;
use crate::workload::row_count::RowCount;
use crate::workload::sqlstate::SqlStateSet;
use crate::workload::status::StatusSet;
use history::text::visible;
use protocols::resp::Reply;
use protocols::{Completion, CompletionKind, json};
use schemars::JsonSchema;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fmt;

/// Length limit of an error text, in characters.
const ERROR_CHARS_MAX: usize = 300;

/// The rule of `answers` that matches a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MatchedRule {
    /// For users: `answers[1]: status 409, so fail`.
    pub description: String,
    /// The outcome that the rule gives.
    pub outcome: CompletionKind,
}

/// The rules of one operation, in order.
#[derive(Debug, Clone, serde::Deserialize)]
#[serde(try_from = "Vec<AnswerRule>")]
pub struct AnswerRules(Vec<AnswerRule>);

impl JsonSchema for AnswerRules {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "AnswerRules".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        <Vec<AnswerRule>>::json_schema(generator)
    }
}

impl TryFrom<Vec<AnswerRule>> for AnswerRules {
    type Error = Invalid;

    fn try_from(rules: Vec<AnswerRule>) -> Result<Self, Invalid> {
        if rules.iter().any(|rule| rule.outcome == CompletionKind::Ok) {
            Ok(Self(rules))
        } else {
            Err(invalid!(
                "no answer has outcome \"ok\", so the operation could never succeed"
            ))
        }
    }
}

#[derive(Debug, Clone)]
struct AnswerRule {
    matches: AnswerSet,
    conditions: Conditions,
    outcome: CompletionKind,
    value: Option<ResultLocation>,
    /// Whether such an answer means that there was nothing. The result is then null.
    empty: bool,
    error: Option<Pointer>,
    redelivered: Option<Pointer>,
    revision: Option<ResultLocation>,
}

/// The answers to which a rule applies.
#[derive(Debug, Clone)]
enum AnswerSet {
    Status(StatusSet),
    Reply(ReplySet),
    /// Statements that succeeded, by the number of rows of the last one.
    Rows(RowCount),
    /// Errors of an SQL server.
    SqlState(SqlStateSet),
}

impl AnswerSet {
    fn protocol(&self) -> Protocol {
        match self {
            AnswerSet::Status(_) => Protocol::Http,
            AnswerSet::Reply(_) => Protocol::Resp,
            AnswerSet::Rows(_) | AnswerSet::SqlState(_) => Protocol::Sql,
        }
    }

    /// The field of the rule.
    fn field(&self) -> &'static str {
        match self {
            AnswerSet::Status(_) => "status",
            AnswerSet::Reply(_) => "reply",
            AnswerSet::Rows(_) => "rows",
            AnswerSet::SqlState(_) => "sqlstate",
        }
    }
}

impl fmt::Display for AnswerSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let field = self.field();
        match self {
            AnswerSet::Status(set) => write!(f, "{field} {set}"),
            AnswerSet::Reply(set) => write!(f, "{field} {set}"),
            AnswerSet::Rows(set) => write!(f, "{field} {set}"),
            AnswerSet::SqlState(set) => write!(f, "{field} {set}"),
        }
    }
}

/// Protocol of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protocol {
    /// Rules match the status.
    Http,
    /// Rules match the reply.
    Resp,
    /// Rules match the number of rows, or the SQLSTATE of an error.
    Sql,
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Protocol::Http => "HTTP",
            Protocol::Resp => "RESP",
            Protocol::Sql => "SQL",
        })
    }
}

/// Outcome of an operation with this answer. The first rule that matches applies; without one, the
/// outcome is info.
#[derive(serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "AnswerRule")]
struct RawRule {
    /// HTTP: the statuses that match.
    status: Option<StatusSet>,
    /// RESP: the replies that match.
    reply: Option<ReplySet>,
    /// SQL: the statements succeeded, and the last one returned or changed this number of rows; "*" is
    /// any number.
    rows: Option<RowCount>,
    /// SQL: the errors that match. Without a rule, errors from before a commit are fail, others info.
    sqlstate: Option<SqlStateSet>,
    /// Further conditions: JSON pointers into the answer, with the expected values or
    /// { same_as = "/other" }.
    #[serde(default, rename = "where")]
    conditions: BTreeMap<Pointer, Value>,
    /// ok: the operation took effect; fail: it had no effect and never will; info: unknown; expired:
    /// a release came too late.
    outcome: CompletionKind,
    /// Location of the result: a JSON pointer, or a table.
    value: Option<ResultLocation>,
    /// Whether such an answer means that there was nothing. The result is then null.
    #[serde(default)]
    empty: bool,
    /// Location of the error message: a JSON pointer.
    error: Option<Pointer>,
    /// Where a broker announces that it had delivered this message before: a JSON pointer to true.
    redelivered: Option<Pointer>,
    /// Location of the revision that the operation created or saw: a JSON pointer, or a table. For
    /// watches.
    revision: Option<ResultLocation>,
}

validated!(AnswerRule from RawRule, "a table");

impl TryFrom<RawRule> for AnswerRule {
    type Error = Invalid;

    fn try_from(raw: RawRule) -> Result<Self, Invalid> {
        let sets = [
            raw.status.map(AnswerSet::Status),
            raw.reply.map(AnswerSet::Reply),
            raw.rows.map(AnswerSet::Rows),
            raw.sqlstate.map(AnswerSet::SqlState),
        ];
        let mut sets = sets.into_iter().flatten();
        let matches = match (sets.next(), sets.next()) {
            (Some(matches), None) => matches,
            (Some(first), Some(second)) => {
                return Err(invalid!(
                    "`{}` ({}) and `{}` ({}) exclude each other",
                    first.field(),
                    first.protocol(),
                    second.field(),
                    second.protocol()
                ));
            }
            (None, _) => {
                return Err(invalid!(
                    "missing field `status` (HTTP), `reply` (RESP), or `rows` or `sqlstate` (SQL)"
                ));
            }
        };
        let is_ok = raw.outcome == CompletionKind::Ok;
        if (raw.value.is_some() || raw.empty) && !is_ok {
            return Err(invalid!("`value` and `empty` need outcome \"ok\""));
        }
        if raw.redelivered.is_some() && !is_ok {
            return Err(invalid!("`redelivered` needs outcome \"ok\""));
        }
        if raw.revision.is_some() && !is_ok {
            return Err(invalid!("`revision` needs outcome \"ok\""));
        }
        if raw.value.is_some() && raw.empty {
            return Err(invalid!("`value` and `empty` exclude each other"));
        }
        if raw.error.is_some() && is_ok {
            return Err(invalid!("`error` needs outcome \"fail\" or \"info\""));
        }
        Ok(AnswerRule {
            matches,
            conditions: Conditions::try_from(raw.conditions)?,
            outcome: raw.outcome,
            value: raw.value,
            empty: raw.empty,
            error: raw.error,
            redelivered: raw.redelivered,
            revision: raw.revision,
        })
    }
}

impl AnswerRules {
    /// Whether every rule with outcome ok yields a value.
    pub(crate) fn return_value(&self) -> bool {
        let mut ok = self.0.iter().filter(|rule| rule.outcome == CompletionKind::Ok);
        ok.all(|rule| rule.value.is_some() || rule.empty)
    }

    /// Checks that all rules are for this protocol.
    ///
    /// # Errors
    /// Names the first rule that is not.
    pub(crate) fn check(&self, protocol: Protocol) -> Result<(), Invalid> {
        let is_other = |rule: &AnswerRule| rule.matches.protocol() != protocol;
        let Some(index) = self.0.iter().position(is_other) else {
            return Ok(());
        };
        let matches = &self.0[index].matches;
        let instead = match protocol {
            Protocol::Http => "`status`",
            Protocol::Resp => "`reply`, such as \"+OK\"",
            Protocol::Sql => "`rows` or `sqlstate`",
        };
        Err(invalid!(
            "answers[{index}] has `{}`, which is for {}; use {instead}",
            matches.field(),
            matches.protocol()
        ))
    }

    /// Describes the rule that matches an HTTP answer: `answers[1]: status 409, so fail`.
    pub(crate) fn matching_rule(&self, status: u16, body: &[u8]) -> Option<MatchedRule> {
        let matches = |set: &AnswerSet| matches!(set, AnswerSet::Status(set) if set.contains(status));
        let index = self.first_match(matches, Body::parse(body).document())?;
        Some(self.describe(index))
    }

    /// Describes the rule that matches a RESP reply.
    pub(crate) fn matching_reply_rule(&self, reply: &Reply) -> Option<MatchedRule> {
        let matches = |set: &AnswerSet| matches!(set, AnswerSet::Reply(set) if set.contains(reply));
        let index = self.first_match(matches, &reply.to_json())?;
        Some(self.describe(index))
    }

    pub(crate) fn unmet_by_response(&self, status: u16, body: &[u8]) -> Option<Vec<(String, Value)>> {
        let matches = |set: &AnswerSet| matches!(set, AnswerSet::Status(set) if set.contains(status));
        self.unmet_conditions(matches, Body::parse(body).document())
    }

    pub(crate) fn unmet_by_reply(&self, reply: &Reply) -> Option<Vec<(String, Value)>> {
        let matches = |set: &AnswerSet| matches!(set, AnswerSet::Reply(set) if set.contains(reply));
        self.unmet_conditions(matches, &reply.to_json())
    }

    /// Finds the first rule with outcome ok that only its `where` keeps from matching, and returns the
    /// values of the document that differ from it.
    fn unmet_conditions(
        &self,
        matches: impl Fn(&AnswerSet) -> bool,
        document: &Value,
    ) -> Option<Vec<(String, Value)>> {
        let is_excluded = |rule: &&AnswerRule| {
            rule.outcome == CompletionKind::Ok && matches(&rule.matches) && !rule.conditions.hold(document)
        };
        Some(self.0.iter().find(is_excluded)?.conditions.differences(document))
    }

    fn describe(&self, index: usize) -> MatchedRule {
        let rule = &self.0[index];
        let matches = &rule.matches;
        let conditions = match rule.conditions.is_empty() {
            true => String::new(),
            false => format!(" where {}", rule.conditions),
        };
        let outcome = match rule.outcome {
            CompletionKind::Ok => "ok",
            CompletionKind::Fail => "fail",
            CompletionKind::Info => "info",
            CompletionKind::Expired => "expired",
        };
        let value = match &rule.value {
            Some(location) => format!(" with the value at {:?}", location.at.0),
            None if rule.empty => " and empty".to_owned(),
            None => String::new(),
        };
        MatchedRule {
            description: format!("answers[{index}]: {matches}{conditions}, so {outcome}{value}"),
            outcome: rule.outcome,
        }
    }

    /// Index of the first rule that matches.
    fn first_match(&self, matches: impl Fn(&AnswerSet) -> bool, document: &Value) -> Option<usize> {
        self.0
            .iter()
            .position(|rule| matches(&rule.matches) && rule.conditions.hold(document))
    }

    /// Interprets the HTTP answer to an operation with this argument.
    pub(crate) fn judge(&self, status: u16, body: &[u8], argument: &Value) -> Completion {
        let matches = |set: &AnswerSet| matches!(set, AnswerSet::Status(set) if set.contains(status));
        let summary = format!("status {status}");
        unambiguous(&summary, |reader| {
            let parsed = Body::read(body, reader);
            match self.first_match(matches, parsed.document()) {
                Some(index) => self.0[index].complete(parsed.json(), &summary, argument),
                None => {
                    let excerpt = visible(String::from_utf8_lossy(&body[..body.len().min(200)]).trim(), 120);
                    Completion::unknown(format!(
                        "{summary} matches no answer in the descriptor: {excerpt}"
                    ))
                }
            }
        })
    }

    /// Interprets the RESP reply to an operation with this argument.
    pub(crate) fn judge_reply(&self, reply: &Reply, argument: &Value) -> Completion {
        let matches = |set: &AnswerSet| matches!(set, AnswerSet::Reply(set) if set.contains(reply));
        let summary = reply.printable();
        unambiguous(&summary, |reader| {
            let document = reply.read_json(reader);
            match self.first_match(matches, &document) {
                Some(index) => self.0[index].complete(Some(&document), &summary, argument),
                None => Completion::unknown(format!("{summary} matches no answer in the descriptor")),
            }
        })
    }
}

impl AnswerRule {
    /// The completion of an operation whose answer matches this rule. `summary` describes the
    /// answer.
    fn complete(&self, document: Option<&Value>, summary: &str, argument: &Value) -> Completion {
        let find = |pointer: &Option<Pointer>| document?.pointer(&pointer.as_ref()?.0);
        if self.outcome != CompletionKind::Ok {
            let error = match find(&self.error) {
                Some(Value::String(text)) => visible(text, ERROR_CHARS_MAX),
                Some(other) => visible(&other.to_string(), ERROR_CHARS_MAX),
                None => summary.to_owned(),
            };
            return Completion::not_ok(self.outcome, error);
        }
        let value = match &self.value {
            None => self.empty.then_some(Value::Null),
            Some(location) => match location.read(document, argument) {
                Ok(value) => Some(value),
                Err(reason) => return Completion::unknown(format!("{summary}, but {reason}")),
            },
        };
        let revision = match self.revision.as_ref().map(|at| at.read_revision(document)) {
            None => None,
            Some(Ok(revision)) => Some(revision),
            Some(Err(reason)) => return Completion::unknown(format!("{summary}, but {reason}")),
        };
        Completion {
            redelivered: find(&self.redelivered) == Some(&Value::Bool(true)),
            revision,
            ..Completion::ok(value)
        }
    }
}

/// Interprets an answer. If an object in it has a key twice, parsers differ on the value that counts, so
/// it must not matter.
fn unambiguous(summary: &str, judge: impl Fn(&json::Reader) -> Completion) -> Completion {
    let reader = json::Reader::default();
    let completion = judge(&reader);
    let Some(name) = reader.repeated() else {
        return completion;
    };
    let other = judge(&json::Reader::of_first());
    let is_same = (other.kind, other.redelivered) == (completion.kind, completion.redelivered)
        && (&other.value, other.revision) == (&completion.value, completion.revision);
    match is_same {
        true => completion,
        false => Completion::unknown(format!(
            "{summary}, but the answer has the key \"{}\" twice, with different values",
            visible(&name, 60)
        )),
    }
}

//! A client operation in SQL: a statement or a transaction, and the rules for its results.
//!
//! Keys and values become quoted literals, which prevents SQL injection.

use crate::error::invalid;
use crate::one_or_list::{OneOrList, one_or_list};
use crate::template::MARK;
use crate::validated::validated;
use crate::workload::answer::AnswerRules;
use crate::workload::http_operation::{KeyPlace, RequestTemplate, RequestVariable, RequestVariables};
use crate::workload::isolation::{self, Isolation};
use crate::workload::steps::{NO_WRITE, StepTemplates};
use crate::{Invalid, MatchedRule};
use protocols::Completion;
use protocols::sql::{Dialect, Request, ServerError, StatementResult};
use schemars::{Schema, json_schema};
use serde_json::Value;
use std::borrow::Cow;

/// Executes a function of a workload with SQL statements.
#[derive(Debug, Clone)]
pub struct SqlOperation {
    dialect: Dialect,
    isolation: Option<Isolation>,
    statements: Statements,
    pub(super) answers: AnswerRules,
}

#[derive(Debug, Clone)]
enum Statements {
    One(SqlTemplate),
    Several(Vec<SqlTemplate>),
    /// One statement for each step of a transaction.
    Steps(StepTemplates),
}

impl SqlOperation {
    pub(crate) fn new(
        sql: SqlText,
        isolation: Option<Isolation>,
        steps: Option<StepTemplates>,
        answers: AnswerRules,
    ) -> Result<SqlOperation, Invalid> {
        if steps.as_ref().is_some_and(|steps| !steps.has_update()) {
            return Err(invalid!("{NO_WRITE}"));
        }
        let statements = match (sql, steps) {
            (SqlText::One(template), Some(steps)) if template.is_steps() => {
                if steps.marked().iter().any(|text| quotes_variable(text)) {
                    return Err(invalid!("{QUOTED_VARIABLE}"));
                }
                Statements::Steps(steps)
            }
            (_, Some(_)) => {
                return Err(invalid!(
                    "`steps` needs sql = \"{{steps}}\", a transaction with a statement for each step"
                ));
            }
            (SqlText::One(template), None) => Statements::One(template),
            (SqlText::Several(templates), None) => Statements::Several(templates),
        };
        let uses_steps = match &statements {
            Statements::One(template) => template.has_steps(),
            Statements::Several(templates) => templates.iter().any(SqlTemplate::has_steps),
            Statements::Steps(_) => false,
        };
        if uses_steps {
            return Err(invalid!(
                "{{steps}} stands alone and needs `steps`, with a statement for `read` and one for `write`"
            ));
        }
        Ok(SqlOperation {
            dialect: Dialect::default(),
            isolation,
            statements,
            answers,
        })
    }

    /// Sets the SQL dialect of the operation.
    ///
    /// # Errors
    /// If a server of this dialect would not execute the operation atomically.
    pub(crate) fn set_dialect(&mut self, dialect: Dialect) -> Result<(), Invalid> {
        let is_call = match &self.statements {
            Statements::One(template) => first_word(&template.0.marked()) == "CALL",
            Statements::Several(_) | Statements::Steps(_) => false,
        };
        if dialect == Dialect::MySql && is_call && !self.is_transaction() {
            return Err(invalid!(
                "MySQL commits each statement of a procedure separately; set `isolation` to make it one \
                 transaction"
            ));
        }
        self.dialect = dialect;
        Ok(())
    }

    fn is_transaction(&self) -> bool {
        self.isolation.is_some() || !matches!(self.statements, Statements::One(_))
    }

    /// The statements for these variables.
    pub fn request(&self, variables: &RequestVariables<'_>) -> Request {
        let fill = |template: &SqlTemplate| template.0.sql(self.dialect, variables);
        Request {
            begin: if self.is_transaction() {
                isolation::begin(self.dialect, self.isolation)
            } else {
                &[]
            },
            statements: match &self.statements {
                Statements::One(template) => vec![fill(template)],
                Statements::Several(templates) => templates.iter().map(fill).collect(),
                Statements::Steps(steps) => steps.statements(self.dialect, variables),
            },
        }
    }

    /// Interprets the response to an operation with this argument. The response is the results of all
    /// statements, or the first error.
    pub fn judge(&self, answer: &Result<Vec<StatementResult>, ServerError>, argument: &Value) -> Completion {
        match answer {
            Ok(results) => {
                let (count, document) = self.document(results);
                self.answers.judge_rows(count, &document, argument)
            }
            Err(error) => self.answers.judge_sql_error(error, argument),
        }
    }

    /// Describes the rule in `answers` that matches a response, or the default outcome for an error.
    pub fn matching_rule(&self, answer: &Result<Vec<StatementResult>, ServerError>) -> Option<MatchedRule> {
        match answer {
            Ok(results) => {
                let (count, document) = self.document(results);
                self.answers.matching_rows_rule(count, &document)
            }
            Err(error) => Some(self.answers.matching_error_rule(error)),
        }
    }

    /// The result values that violate the `where` of an ok rule, by JSON pointer. `None` if no ok rule for
    /// this row count has an unmet condition.
    pub fn unmet_conditions(&self, results: &[StatementResult]) -> Option<Vec<(String, Value)>> {
        let (count, document) = self.document(results);
        self.answers.unmet_by_rows(count, &document)
    }

    pub(crate) fn uses(&self, variable: RequestVariable) -> bool {
        match &self.statements {
            Statements::One(template) => template.0.uses(variable),
            Statements::Several(templates) => templates.iter().any(|template| template.0.uses(variable)),
            Statements::Steps(_) => false,
        }
    }

    pub(crate) fn names_key(&self, place: KeyPlace) -> bool {
        match &self.statements {
            Statements::One(template) => template.0.names_key(place),
            Statements::Several(templates) => templates.iter().any(|template| template.0.names_key(place)),
            Statements::Steps(steps) => steps.name_key(place),
        }
    }

    /// The operation with the placeholders of its response rules replaced, for the response to one request.
    pub fn for_request(&self, variables: &RequestVariables<'_>) -> Cow<'_, SqlOperation> {
        match self.answers.for_request(variables) {
            Some(answers) => Cow::Owned(SqlOperation {
                answers,
                ..self.clone()
            }),
            None => Cow::Borrowed(self),
        }
    }

    /// Whether every successful call returns a value.
    pub fn returns_value(&self) -> bool {
        self.answers.return_value()
    }

    /// The row count of the last statement, and the JSON document that the rules' pointers refer to. The
    /// document is the list of rows, or one such list per statement if there are several.
    pub fn document(&self, results: &[StatementResult]) -> (u64, Value) {
        let count = results.last().map_or(0, |result| result.count);
        let mut rows = results.iter().map(|result| Value::from(result.rows.clone()));
        let document = match self.statements {
            Statements::One(_) => rows.next().unwrap_or_default(),
            Statements::Several(_) | Statements::Steps(_) => rows.collect(),
        };
        (count, document)
    }
}

const QUOTED_VARIABLE: &str = "a variable is inside quotes, but it becomes a quoted literal itself; write {key}, or \
                               CONCAT('prefix', {key})";

/// Whether `text` has a [`MARK`] inside quotes. Double quotes count too, because MySQL uses them for strings.
fn quotes_variable(text: &str) -> bool {
    let mut open = None;
    text.chars().any(|c| {
        open = match (open, c) {
            (None, '\'' | '"') => Some(c),
            (Some(quote), _) if quote == c => None,
            _ => open,
        };
        c == MARK && open.is_some()
    })
}

/// The text of a statement.
#[derive(Debug, Clone)]
pub(crate) struct SqlTemplate(pub RequestTemplate);

validated!(SqlTemplate from String, "a string");

impl SqlTemplate {
    fn has_steps(&self) -> bool {
        self.0.uses(RequestVariable::Steps)
    }

    /// Whether the statement is exactly `{steps}`.
    fn is_steps(&self) -> bool {
        self.has_steps() && self.0.marked().trim().chars().eq([MARK])
    }
}

impl TryFrom<String> for SqlTemplate {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        if text.contains(MARK) {
            return Err(invalid!("a statement cannot contain a zero byte"));
        }
        match first_word(&text).trim_end_matches(';') {
            "" => return Err(invalid!("the statement is empty")),
            name @ ("BEGIN" | "START" | "COMMIT" | "END" | "ROLLBACK" | "ABORT") => {
                return Err(invalid!(
                    "{name} is not needed: a list of statements is a transaction, and `isolation` sets its level"
                ));
            }
            _ => {}
        }
        let template = RequestTemplate::try_from(text)?;
        if quotes_variable(&template.marked()) {
            Err(invalid!("{QUOTED_VARIABLE}"))
        } else {
            Ok(Self(template))
        }
    }
}

/// The first word of a statement, in upper case.
fn first_word(text: &str) -> String {
    let first = text.split_whitespace().next();
    first.unwrap_or_default().to_ascii_uppercase()
}

/// `sql` in a descriptor: a statement, or a list of statements that form a transaction.
#[derive(Debug, Clone)]
pub(crate) enum SqlText {
    One(SqlTemplate),
    Several(Vec<SqlTemplate>),
}

impl SqlText {
    pub(crate) fn statements(self) -> Vec<SqlTemplate> {
        match self {
            SqlText::One(statement) => vec![statement],
            SqlText::Several(statements) => statements,
        }
    }
}

one_or_list!(SqlText);

impl OneOrList for SqlText {
    const EXPECTED: &'static str = "an SQL statement, or a list of statements that form a transaction";
    type Element = SqlTemplate;

    fn schema_of_one() -> Schema {
        json_schema!({"type": "string"})
    }

    fn of_text(text: &str) -> Result<SqlText, Invalid> {
        text.to_owned().try_into().map(SqlText::One)
    }

    fn of_list(statements: Vec<SqlTemplate>) -> SqlText {
        SqlText::Several(statements)
    }
}

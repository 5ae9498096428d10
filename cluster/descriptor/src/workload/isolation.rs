//! `isolation` of an operation in a descriptor, and the statements that begin a transaction.

use protocols::sql::Dialect;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use std::borrow::Cow;

/// Isolation level of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Isolation {
    ReadUncommitted,
    ReadCommitted,
    RepeatableRead,
    Serializable,
}

impl JsonSchema for Isolation {
    fn schema_name() -> Cow<'static, str> {
        "Isolation".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"anyOf": [
            {"enum": ["read-uncommitted", "read-committed", "repeatable-read", "serializable"]},
            // Editors see the text before settings are filled in.
            {"type": "string", "pattern": r"^\{settings\."},
        ]})
    }
}

/// The statements that begin a transaction. Without a level, the server's default applies.
pub(crate) fn begin(dialect: Dialect, isolation: Option<Isolation>) -> &'static [&'static str] {
    match (dialect, isolation) {
        (Dialect::Postgres, None) => &["BEGIN"],
        (Dialect::Postgres, Some(Isolation::ReadUncommitted)) => &["BEGIN ISOLATION LEVEL READ UNCOMMITTED"],
        (Dialect::Postgres, Some(Isolation::ReadCommitted)) => &["BEGIN ISOLATION LEVEL READ COMMITTED"],
        (Dialect::Postgres, Some(Isolation::RepeatableRead)) => &["BEGIN ISOLATION LEVEL REPEATABLE READ"],
        (Dialect::Postgres, Some(Isolation::Serializable)) => &["BEGIN ISOLATION LEVEL SERIALIZABLE"],
        (Dialect::MySql, None) => &["START TRANSACTION"],
        (Dialect::MySql, Some(Isolation::ReadUncommitted)) => &[
            "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED",
            "START TRANSACTION",
        ],
        (Dialect::MySql, Some(Isolation::ReadCommitted)) => &[
            "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
            "START TRANSACTION",
        ],
        (Dialect::MySql, Some(Isolation::RepeatableRead)) => &[
            "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
            "START TRANSACTION",
        ],
        (Dialect::MySql, Some(Isolation::Serializable)) => &[
            "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE",
            "START TRANSACTION",
        ],
    }
}

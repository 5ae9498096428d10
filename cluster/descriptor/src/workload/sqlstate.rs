//! Sets of SQLSTATE codes in a descriptor: `"40001"`, `["23", "40P01"]`, `"*"`. Also defines the codes that
//! count as definite failures unless the descriptor overrides them.

use crate::Invalid;
use crate::error::invalid;
use crate::one_or_list::{OneOrList, one_or_list};
use crate::validated::validated;
use schemars::{Schema, json_schema};
use std::fmt;

/// Error codes and classes that PostgreSQL only reports before a transaction commits.
///
/// The list omits errors that a client can also receive for a committed transaction: class 08 (lost
/// connections, reported by a proxy), 40003 (outcome unknown), 53, 57 and 58 (shutdowns and operating system
/// errors), and XX (internal errors).
const CERTAIN_FAILURES: [&str; 15] = [
    "0A",    // feature not supported
    "22",    // invalid data
    "23",    // constraint violation
    "25001", // active transaction
    "25006", // read-only transaction, as on a standby
    "25P02", // the transaction has failed before
    "28",    // invalid authorization
    "3D",    // no such database
    "3F",    // no such schema
    "40001", // serialization failure
    "40002", // constraint violation at commit
    "40P01", // deadlock
    "42",    // syntax error, no such table, insufficient privilege
    "44",    // violation of a view's check option
    "55P03", // lock not available
];

/// Whether a transaction that ended with this error had no effect and never will have one.
pub(crate) fn is_certain_failure(sqlstate: &str) -> bool {
    CERTAIN_FAILURES.iter().any(|prefix| sqlstate.starts_with(prefix))
}

/// A set of SQLSTATE codes, as prefixes of the codes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SqlStateSet(Vec<SqlStatePrefix>);

impl SqlStateSet {
    /// Whether the set contains a code.
    pub fn contains(&self, sqlstate: &str) -> bool {
        self.0.iter().any(|prefix| sqlstate.starts_with(&prefix.0))
    }
}

impl fmt::Display for SqlStateSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefixes = self.0.iter().map(|prefix| match prefix.0.as_str() {
            "" => "*",
            text => text,
        });
        f.write_str(&prefixes.collect::<Vec<_>>().join(", "))
    }
}

const EXPECTED: &str =
    "an SQLSTATE such as \"40001\", a class such as \"40\", \"*\" for any error, or a list of these";

/// A code, a class, or the empty prefix that matches all codes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SqlStatePrefix(String);

validated!(SqlStatePrefix from String, "a string");

impl TryFrom<String> for SqlStatePrefix {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        let is_allowed = |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit();
        match text.len() {
            1 if text == "*" => Ok(Self(String::new())),
            2 | 5 if text.bytes().all(is_allowed) => Ok(Self(text)),
            _ => Err(invalid!("{text:?} is not an SQLSTATE; expected {EXPECTED}")),
        }
    }
}

one_or_list!(SqlStateSet);

impl OneOrList for SqlStateSet {
    const EXPECTED: &'static str = EXPECTED;
    type Element = SqlStatePrefix;

    fn schema_of_one() -> Schema {
        json_schema!({"type": "string", "pattern": r"^(\*|[0-9A-Z]{2}|[0-9A-Z]{5})$"})
    }

    fn of_text(text: &str) -> Result<SqlStateSet, Invalid> {
        Ok(SqlStateSet(vec![text.to_owned().try_into()?]))
    }

    fn of_list(prefixes: Vec<SqlStatePrefix>) -> SqlStateSet {
        SqlStateSet(prefixes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_from_before_a_commit_are_certain_failures() {
        for certain in ["40001", "40P01", "25006", "23505", "42P01", "22003"] {
            assert!(is_certain_failure(certain), "{certain}");
        }
        for unknown in [
            "40003", "08006", "57P01", "57014", "53100", "58030", "XX000", "", "4",
        ] {
            assert!(!is_certain_failure(unknown), "{unknown}");
        }
    }
}

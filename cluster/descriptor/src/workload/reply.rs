//! Sets of RESP replies in a descriptor: `"+OK"`, `["-READONLY*", "_"]`.
//!
//! A pattern begins with the character that marks the type of a reply in the protocol. In the rest,
//! `*` matches any text.

use crate::Invalid;
use crate::error::invalid;
use crate::one_or_list::{OneOrList, one_or_list};
use protocols::resp::Reply;
use regex::Regex;
use schemars::{Schema, json_schema};
use std::fmt;

/// A set of RESP replies.
#[derive(Debug, Clone)]
pub struct ReplySet(Vec<Pattern>);

#[derive(Debug, Clone)]
struct Pattern {
    /// The pattern as written in the descriptor.
    source: String,
    kind: Kind,
    text: Regex,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Simple,
    Error,
    Integer,
    Bulk,
    Array,
    Null,
}

const KINDS: [(char, Kind); 6] = [
    ('+', Kind::Simple),
    ('-', Kind::Error),
    (':', Kind::Integer),
    ('$', Kind::Bulk),
    ('*', Kind::Array),
    ('_', Kind::Null),
];

const EXPECTED: &str = "a reply with its type: \"+OK\", \"-READONLY*\", \":1\", \"$*\" (a bulk string), \"*\" (an array), \
                        \"_\" (null), where * after the type matches any text; or a list of these";

impl ReplySet {
    /// Whether the set contains a reply.
    pub fn contains(&self, reply: &Reply) -> bool {
        let number;
        let (kind, text) = match reply {
            Reply::Simple(text) => (Kind::Simple, text.as_str()),
            Reply::Error(text) => (Kind::Error, text.as_str()),
            Reply::Integer(value) => {
                number = value.to_string();
                (Kind::Integer, number.as_str())
            }
            Reply::Bulk(text) => (Kind::Bulk, text.as_str()),
            Reply::Array(_) => (Kind::Array, ""),
            Reply::Null => (Kind::Null, ""),
        };
        self.0
            .iter()
            .any(|pattern| pattern.kind == kind && pattern.text.is_match(text))
    }
}

impl fmt::Display for ReplySet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let patterns: Vec<&str> = self.0.iter().map(|pattern| pattern.source.as_str()).collect();
        f.write_str(&patterns.join(" or "))
    }
}

impl Pattern {
    fn parse(source: &str) -> Result<Pattern, Invalid> {
        let invalid = || invalid!("{source:?} is not a reply; expected {EXPECTED}");
        let mut chars = source.chars();
        let sign = chars.next().ok_or_else(invalid)?;
        let (_, kind) = *KINDS
            .iter()
            .find(|(known, _)| *known == sign)
            .ok_or_else(invalid)?;
        let text = chars.as_str();
        if matches!(kind, Kind::Array | Kind::Null) && !text.is_empty() {
            return Err(invalid!(
                "{source:?}: \"*\" and \"_\" stand alone; use `where` to check the elements of an array"
            ));
        }
        let parts: Vec<String> = text.split('*').map(regex::escape).collect();
        let text = Regex::new(&format!("^(?s:{})$", parts.join(".*"))).map_err(|_| invalid())?;
        Ok(Pattern {
            source: source.to_owned(),
            kind,
            text,
        })
    }
}

one_or_list!(ReplySet);

impl OneOrList for ReplySet {
    const EXPECTED: &'static str = EXPECTED;
    type Element = ReplySet;

    fn schema_of_one() -> Schema {
        json_schema!({"type": "string", "pattern": "^([-+:$].*|[*_])$"})
    }

    fn of_text(source: &str) -> Result<ReplySet, Invalid> {
        Ok(ReplySet(vec![Pattern::parse(source)?]))
    }

    fn of_list(sets: Vec<ReplySet>) -> ReplySet {
        ReplySet(sets.into_iter().flat_map(|set| set.0).collect())
    }
}

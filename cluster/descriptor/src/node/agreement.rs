//! The `[[node.agreement]]` tables of a descriptor: patterns for the lines of output on which the nodes must agree.

use crate::error::invalid;
use crate::validated::validated;
use crate::{Invalid, compile_pattern};
use regex::bytes::Regex;
use schemars::JsonSchema;
use serde::Deserialize;

const EXAMPLE: &str = r"'applied (?<at>\d+): (?<value>.*)'";

/// A pattern for lines that assign a value to a position.
#[derive(Debug, Clone)]
pub struct AgreementPattern {
    regex: Regex,
    may_lag: bool,
}

/// Lines of output on which the nodes must agree. Two values for one position are a violation.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Agreement")]
struct RawAgreement {
    /// A regular expression for lines of stdout and stderr. Its group `at` is the position, such as a log index or a
    /// term. Its group `value` is the value; without that group, the value is the node that prints the line.
    log: String,
    /// Whether a follower may stay behind in these lines while other nodes go on. Its lines are still compared.
    #[serde(default)]
    may_lag: bool,
}

validated!(AgreementPattern from RawAgreement, "a table");

impl TryFrom<RawAgreement> for AgreementPattern {
    type Error = Invalid;

    fn try_from(raw: RawAgreement) -> Result<Self, Invalid> {
        let pattern = AgreementPattern {
            regex: compile_pattern(&raw.log).map_err(|error| invalid!("log: {error}"))?,
            may_lag: raw.may_lag,
        };
        let mut names = pattern.regex.capture_names().flatten();
        // With a misspelt or unnamed value, all nodes that print a position would disagree.
        if let Some(name) = names.find(|name| !["at", "value"].contains(name)) {
            return Err(invalid!(
                "log: unknown group `{name}`; use `at` and `value`, as in {EXAMPLE}"
            ));
        }
        if !pattern.has_group("at") {
            return Err(invalid!(
                "log needs a group `at` for the position, as in {EXAMPLE}"
            ));
        }
        if !pattern.has_value() && pattern.regex.captures_len() > 2 {
            return Err(invalid!(
                "log has a group without a name; write (?<value>...) if it is the value, or else (?:...)"
            ));
        }
        Ok(pattern)
    }
}

impl AgreementPattern {
    /// The regular expression.
    pub fn source(&self) -> &str {
        self.regex.as_str()
    }

    /// False if the value is the node that prints the line.
    pub fn has_value(&self) -> bool {
        self.has_group("value")
    }

    /// Whether followers need not catch up in these lines.
    pub fn may_lag(&self) -> bool {
        self.may_lag
    }

    fn has_group(&self, name: &str) -> bool {
        self.regex.capture_names().any(|it| it == Some(name))
    }

    /// The position and the value in a line, without surrounding spaces.
    pub fn find<'a>(&self, line: &'a str) -> Option<(&'a str, Option<&'a str>)> {
        let groups = self.regex.captures(line.as_bytes())?;
        let text = |name| Some(line.get(groups.name(name)?.range())?.trim());
        Some((
            text("at")?,
            if self.has_value() {
                Some(text("value")?)
            } else {
                None
            },
        ))
    }
}

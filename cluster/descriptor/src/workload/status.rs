//! Sets of HTTP or gRPC statuses in a descriptor: `200`, `"2xx"`, `[200, "3xx"]`, `"NOT_FOUND"`.

use crate::Invalid;
use crate::error::invalid;
use crate::one_or_list::{OneOrList, one_or_list};
use protocols::status;
use schemars::{Schema, json_schema};
use std::fmt;
use std::ops::RangeInclusive;

/// A set of HTTP or gRPC statuses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatusSet(Vec<RangeInclusive<u16>>);

impl StatusSet {
    fn of_range(range: RangeInclusive<u16>) -> StatusSet {
        StatusSet(vec![range])
    }

    /// The default if a descriptor lists no statuses: `"2xx"`.
    pub(crate) fn success() -> StatusSet {
        StatusSet::of_range(200..=299)
    }

    /// Checks that the set contains a status.
    ///
    /// # Errors
    /// If the status is not in the set. The error lists the expected statuses.
    pub(crate) fn check(&self, status: u16) -> Result<(), Invalid> {
        if self.contains(status) {
            Ok(())
        } else {
            Err(invalid!("status {}, not {self}", status::name(status)))
        }
    }

    /// Whether the set contains a status.
    pub fn contains(&self, status: u16) -> bool {
        self.0.iter().any(|range| range.contains(&status))
    }
}

impl fmt::Display for StatusSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, range) in self.0.iter().enumerate() {
            let comma = if index == 0 { "" } else { ", " };
            match (range.start(), range.end()) {
                (start, end) if start == end => write!(f, "{comma}{}", status::name(*start))?,
                (start, _) => write!(f, "{comma}{}xx", start / 100)?,
            }
        }
        Ok(())
    }
}

const EXPECTED: &str = "a status from 100 to 599, a class such as \"2xx\", or a list of these";

one_or_list!(StatusSet);

impl OneOrList for StatusSet {
    const EXPECTED: &'static str = EXPECTED;
    type Element = StatusSet;

    fn schema_of_one() -> Schema {
        json_schema!({"anyOf": [
            {"type": "integer", "minimum": 100, "maximum": 599},
            {"type": "string", "pattern": "^[1-5]xx$"},
            {"enum": status::GRPC_NAMES},
        ]})
    }

    fn of_text(class: &str) -> Result<StatusSet, Invalid> {
        if let Some(status) = status::of_grpc(class) {
            return Ok(StatusSet::of_range(status..=status));
        }
        match class.strip_suffix("xx").map(str::parse::<u16>) {
            Some(Ok(hundreds @ 1..=5)) => Ok(StatusSet::of_range(hundreds * 100..=hundreds * 100 + 99)),
            _ => Err(invalid!(
                "{class:?} is not a class of HTTP statuses; expected {EXPECTED}"
            )),
        }
    }

    fn of_number(status: i64) -> Option<Result<StatusSet, Invalid>> {
        Some(match u16::try_from(status) {
            Ok(status @ 100..=599) => Ok(StatusSet::of_range(status..=status)),
            _ => Err(invalid!("{status} is not an HTTP status; expected {EXPECTED}")),
        })
    }

    fn of_list(sets: Vec<StatusSet>) -> StatusSet {
        StatusSet(sets.into_iter().flat_map(|set| set.0).collect())
    }
}

//! Refuses a file whose verdict depends on the meaning of a field that the check did not use.
//!
//! `history::Alternatives` decides which fields could be the key, the client or the outcome.

use super::CheckSettings;
use anyhow::{Result, bail};
use checker::{AnyAnalysis, ShrinkBudget, Verdict};
use history::{Alternatives, Imported, Reading};
use std::collections::BTreeSet;
use std::time::Instant;

/// Maximum number of further checks of one file, and of readings in the error message.
const CHECKS_MAX: usize = 64;
const LISTED_MAX: usize = 6;

/// Checks the other readings of a file, in the time that its first check has left. Returns a remark if some
/// reading remains undecided.
///
/// # Errors
/// When a reading has the opposite verdict.
pub fn compare(
    alternatives: &Alternatives,
    first: &AnyAnalysis,
    settings: &CheckSettings,
    check: impl Fn(Imported, &CheckSettings) -> Result<AnyAnalysis>,
) -> Result<Option<String>> {
    let (is_valid, opposite) = match first.verdict {
        Verdict::Valid => (true, Verdict::Invalid),
        Verdict::Invalid => (false, Verdict::Valid),
        Verdict::Unknown => return Ok(None),
    };
    let began = Instant::now();
    let mut contradicting: Vec<Reading> = Vec::new();
    let mut undecided = None;
    for (index, reading) in alternatives.readings(is_valid).enumerate() {
        let timeout = settings
            .timeout
            .saturating_sub(first.stats.took + began.elapsed());
        if index == CHECKS_MAX
            || contradicting.len() == LISTED_MAX
            || timeout.is_zero()
            || !alternatives.are_available()
        {
            undecided.get_or_insert(reading);
            break;
        }
        if contradicting.iter().any(|simpler| reading.includes(simpler)) {
            continue;
        }
        let settings = CheckSettings {
            timeout,
            shrink: ShrinkBudget::Nothing,
            ..settings.clone()
        };
        // A reading that leads to an error is not a possible reading.
        match alternatives
            .read(&reading)
            .and_then(|imported| check(imported, &settings).ok())
        {
            Some(analysis) if analysis.verdict == opposite => contradicting.push(reading),
            Some(analysis) if analysis.verdict == Verdict::Unknown => drop(undecided.get_or_insert(reading)),
            _ => {}
        }
    }
    if !contradicting.is_empty() {
        bail!(refusal(&contradicting, is_valid));
    }
    Ok(undecided.map(|reading| {
        format!(
            "Not all meanings of the unused fields were checked within the limits; pass {} if {}.",
            reading.options(),
            reading.assumption()
        )
    }))
}

fn refusal(readings: &[Reading], is_valid: bool) -> String {
    let (first, other) = if is_valid {
        ("valid", "invalid")
    } else {
        ("invalid", "valid")
    };
    let choice = |reading: &Reading| {
        format!(
            "\n  {}  if {}: the history is {other}",
            reading.options(),
            reading.assumption()
        )
    };
    let subject = if readings.iter().all(|it| it.options().starts_with("--map")) {
        "an unused field"
    } else {
        "the pairs in the values"
    };
    let choices: String = readings.iter().map(choice).collect();
    let ignoring: BTreeSet<String> = readings.iter().flat_map(Reading::ignoring_options).collect();
    format!(
        "the verdict depends on the meaning of {subject}; choose a reading:{choices}\n  {}  to ignore that: the \
         history is {first}",
        Vec::from_iter(ignoring).join(" ")
    )
}

//! Refuses a file whose verdict depends on a choice of the reader: a dropped line, a competing field or an unused field.
//!
//! `history::Alternatives` has the other readings. Read next: `counterexample`
//! for a file that is invalid in several readings.

mod counterexample;

use super::{CheckSettings, RunAnalysis};
use anyhow::{Result, bail};
use checker::{ShrinkBudget, Verdict};
use history::{Alternatives, Imported, ReadError, Reading};
use results::Outcome;
use std::collections::BTreeSet;
use std::time::Instant;

/// Maximum number of further checks of one file, and of readings in the error message.
const CHECKS_MAX: usize = 64;
const LISTED_MAX: usize = 6;
/// Maximum number of readings whose counterexamples are compared.
const RIVALS_MAX: usize = 3;

/// Checks the other readings of a file, in the time that its `first` check has left. Returns the check to show, with a
/// remark if some reading remains undecided.
///
/// # Errors
/// When a reading has the opposite verdict.
pub fn compare(
    alternatives: &Alternatives,
    first: RunAnalysis,
    settings: &CheckSettings,
    check: &dyn Fn(Imported, &CheckSettings) -> Result<RunAnalysis>,
) -> Result<RunAnalysis> {
    let (is_valid, opposite, outcome) = match first.analysis.verdict {
        Verdict::Valid => (true, Verdict::Invalid, "the history is invalid"),
        Verdict::Invalid => (false, Verdict::Valid, "the history is valid"),
        Verdict::Unknown => return Ok(first),
    };
    let (began, taken) = (Instant::now(), first.analysis.stats.took);
    let time_left = || settings.timeout.saturating_sub(taken + began.elapsed());
    let check_reading = |reading: &Reading, shrink| {
        let settings = CheckSettings {
            timeout: time_left(),
            shrink,
            ..settings.clone()
        };
        alternatives
            .read(reading)
            .map(|imported| check(imported, &settings))
    };
    let mut contradicting: Vec<(Reading, &str)> = Vec::new();
    let mut rivals = Vec::new();
    let mut undecided = None;
    for (index, reading) in alternatives.readings(is_valid).enumerate() {
        if index == CHECKS_MAX
            || contradicting.len() == LISTED_MAX
            || time_left().is_zero()
            || !alternatives.are_available()
        {
            undecided.get_or_insert(reading);
            break;
        }
        if contradicting.iter().any(|(simpler, _)| reading.includes(simpler)) {
            continue;
        }
        match check_reading(&reading, ShrinkBudget::Nothing) {
            Some(Ok(other)) => match other.analysis.verdict {
                Verdict::Valid if !is_valid && other.results.verdict != Outcome::Valid => {
                    contradicting.push((reading, "nothing is left to check"));
                }
                verdict if verdict == opposite => contradicting.push((reading, outcome)),
                Verdict::Unknown => drop(undecided.get_or_insert(reading)),
                Verdict::Invalid
                    if reading.is_plausible() && !counterexample::is_unchanged(&first, &other) =>
                {
                    rivals.push(reading);
                }
                Verdict::Valid | Verdict::Invalid => {}
            },
            // The results of a decree are refused only if one of their meanings has no violation.
            Some(Err(error)) if !is_valid && error.is::<ReadError>() => {
                contradicting.push((reading, "no violation is certain"));
            }
            // A reading that leads to another error is not a possible reading.
            Some(Err(_)) | None => {}
        }
    }
    if !contradicting.is_empty() {
        bail!(refusal(&contradicting, is_valid));
    }
    rivals.sort_by_key(|reading| !reading.is_likely());
    let explained = rivals.into_iter().take(RIVALS_MAX).filter_map(|reading| {
        let run = check_reading(&reading, settings.shrink)?.ok()?;
        (run.analysis.verdict == Verdict::Invalid).then_some((reading, run))
    });
    let (mut run, remark) = counterexample::choose(first, explained.collect(), time_left());
    let undecided = undecided.map(|reading| {
        format!(
            "Not all readings of the file were checked within the limits; pass {} if {}.",
            reading.options(),
            reading.assumption()
        )
    });
    for remark in remark.into_iter().chain(undecided) {
        run.results.remarks.push(remark.clone());
        run.reading_remarks.push(remark);
    }
    Ok(run)
}

/// `readings` has each reading with its outcome.
fn refusal(readings: &[(Reading, &str)], is_valid: bool) -> String {
    let choice = |(reading, outcome): &(Reading, &str)| {
        format!(
            "\n  {}  if {}: {outcome}",
            reading.options(),
            reading.assumption()
        )
    };
    let ignoring: BTreeSet<String> = readings
        .iter()
        .flat_map(|(it, _)| it.ignoring_options())
        .collect();
    format!(
        "the verdict depends on the meaning of some lines or fields; choose a reading:{}\n  {}  otherwise: the history is {}",
        String::from_iter(readings.iter().map(choice)),
        Vec::from_iter(ignoring).join(" "),
        if is_valid { "valid" } else { "invalid" }
    )
}

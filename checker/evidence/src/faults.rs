//! Rules about faults: whether they took effect, and whether the nodes recovered.
//!
//! Read next: `under_faults` for the successes during faults; `progress` for periods in which the system stopped working; [`crate::coverage`] for the
//! measurements.

use crate::coverage::{Coverage, KindCoverage, Recovery, exposure};
use crate::{Failure, Rule, crashes, failed_restarts, list, table};
use history::History;
use history::text::fault::noun;
use history::text::{count, names, seconds, visible};
use history::timeline::FaultSpan;
use std::collections::BTreeSet;

/// The reason why rules about network faults do not apply if the nodes sent nothing over the affected links.
const NO_MESSAGES: &str =
    "nothing was sent over the links that network faults hit, so they could have no effect";
const NO_CLOCK_READS: &str =
    "no node read the wall clock during a clock fault, so these could have no effect";
const NO_FAULT: &str = "no fault was active";

/// Each requested kind of fault had an observable effect at least once.
pub fn took_effect(requested: &[String], coverage: &Coverage) -> Rule {
    const NAME: &str = table::FAULTS_TOOK_EFFECT;
    let kinds = coverage.kinds.iter();
    let unconfirmed = kinds.filter(|it| requested.contains(&it.kind) && it.confirmed == 0);
    let (unobservable, missing): (Vec<_>, Vec<_>) = unconfirmed.partition(|it| it.is_unobservable);
    match missing.as_slice() {
        [] if !unobservable.is_empty() => Rule::not_applicable(
            NAME,
            explain_unobservable(unobservable.iter().map(|it| it.kind.as_str())),
        ),
        [] => Rule::new(NAME, true, format!("{} took effect", list(requested))),
        missing => {
            let reasons = missing.iter().map(|kind| explain_no_effect(kind));
            Rule::new(NAME, false, reasons.collect::<Vec<String>>().join("; "))
        }
    }
}

/// Explains why nothing could observe faults of these kinds.
fn explain_unobservable<'a>(kinds: impl Iterator<Item = &'a str>) -> String {
    let reasons = kinds.map(|kind| {
        if kind == "clock" {
            NO_CLOCK_READS
        } else {
            NO_MESSAGES
        }
    });
    Vec::from_iter(reasons.collect::<BTreeSet<_>>()).join("; ")
}

/// Explains why no fault of this kind had an observable effect.
fn explain_no_effect(kind: &KindCoverage) -> String {
    let reason = match (kind.installed, &kind.trouble) {
        (0, Some(reason)) => format!("because it was skipped ({})", one_line(reason, 200)),
        (0, None) => "because none was due in time".to_owned(),
        (1, _) => "although one was active".to_owned(),
        (installed, _) => format!("although {} were active", count(installed)),
    };
    format!("no {} took effect, {reason}", noun(&kind.kind))
}

/// Makes a reason printable on one line. The reason may quote a node's output, including line breaks.
fn one_line(reason: &str, chars_max: usize) -> String {
    let words: Vec<&str> = reason.split_ascii_whitespace().collect();
    visible(&words.join(" "), chars_max)
}

/// Name of the rule that enough faults had an observable effect, and that all of them were healed.
pub const CONFIRMED: &str = table::FAULTS_CONFIRMED;

/// The first fault that could not be healed, as after a failed restart. Upgrades have a separate rule.
pub fn unhealed_fault(coverage: &Coverage) -> Option<&FaultSpan> {
    let mut faults = coverage.faults.iter();
    faults
        .find(|span| span.trouble.is_some() && span.installed_ns.is_some() && span.fault.kind() != "upgrade")
}

/// The rule [`CONFIRMED`].
pub fn confirmed(history: &History, coverage: &Coverage) -> Rule {
    const NAME: &str = CONFIRMED;
    let unobservable = || coverage.faults.iter().filter(|span| span.is_unobservable());
    let (confirmed, installed) = coverage.confirmed();
    if installed == 0 {
        return Rule::not_applicable(NAME, NO_FAULT);
    }
    let installed = installed - unobservable().count();
    if installed == 0 {
        return Rule::not_applicable(
            NAME,
            explain_unobservable(unobservable().map(|span| span.fault.kind())),
        );
    }
    if let Some(span) = unhealed_fault(coverage) {
        let failure = failed_restarts::failure(history, &coverage.faults, span);
        let mut error = span.trouble.as_deref().unwrap_or_default();
        // The further lines quote the log, which is shown with the crash.
        if failure == crate::Failure::Crash {
            error = error.lines().next().unwrap_or_default();
        }
        let value = format!(
            "{} could not be healed: {}",
            history::text::fault(&span.fault),
            one_line(error, 300)
        );
        return Rule::of_system(failure, NAME, false, value);
    }
    let value = format!("{confirmed} of {installed} faults had an observable effect");
    match unexplained_miss(coverage, installed - confirmed, installed) {
        Some(span) => {
            let fault = history::text::fault(&span.fault);
            Rule::new(NAME, false, format!("{value}; {fault} had none"))
        }
        None => Rule::new(NAME, true, value),
    }
}

/// A working system is assumed to notice a fault if a running node is exposed to it for this long.
const NOTICED_WITHIN_NS: u64 = 1_000_000_000;

/// So many long faults with an effect show that one without an effect was chance.
const HITS_PER_MISS: usize = 9;

/// Returns a fault whose lack of effect is unexplained. `missed` is the total number of faults without an
/// effect.
///
/// Short and random faults may have no effect, because no node happens to use the broken resource. Three in
/// four faults must take effect, with one extra miss allowed, because two of a handful of faults sometimes
/// miss by chance. Of the long faults of a kind, nine in ten must take effect.
fn unexplained_miss(coverage: &Coverage, missed: usize, installed: usize) -> Option<&FaultSpan> {
    let mut without_effect = coverage
        .faults
        .iter()
        .filter(|span| span.installed_ns.is_some() && !span.confirmed() && !span.is_unobservable());
    if missed.saturating_sub(1) * 4 > installed {
        return without_effect.next();
    }
    let mut no_quorum = [&coverage.no_quorum[..], &coverage.quorum_on_and_off].concat();
    no_quorum.sort_unstable();
    // All packets may pass between the phases of a flapping partition.
    let is_long = |span: &&FaultSpan| {
        let is_certain = span.fault.is_certain() && span.fault.flap().is_none();
        is_certain && exposure::longest_ns(span, &coverage.faults, &no_quorum, u64::MAX) >= NOTICED_WITHIN_NS
    };
    let misses = Vec::from_iter(without_effect.filter(is_long));
    let mut kinds = BTreeSet::new();
    misses
        .iter()
        .copied()
        .filter(|it| kinds.insert(it.fault.kind()))
        .find(|miss| {
            let is_alike = |span: &&FaultSpan| span.fault.kind() == miss.fault.kind();
            let hits = coverage
                .faults
                .iter()
                .filter(|span| span.confirmed())
                .filter(is_alike);
            let needed = HITS_PER_MISS * misses.iter().copied().filter(is_alike).count();
            hits.filter(is_long).take(needed).count() < needed
        })
}

/// Each node responded again during recovery. If only the primary serves clients, one node is enough.
///
/// `None` if the run had no recovery phase.
pub fn recovered(recovery: &Recovery) -> Option<Rule> {
    if recovery.nodes.is_empty() {
        return None;
    }
    let (last, after_ns) = recovery.last().unwrap_or_default();
    let (last, after_s) = (visible(last, 40), seconds(after_ns));
    let (ok, value) = match (recovery.served_by_primary, recovery.missing().as_slice()) {
        (true, missing) if missing.len() == recovery.nodes.len() => {
            (false, "no operation succeeded after the last fault".to_owned())
        }
        (true, _) => (
            true,
            format!("{last}, the primary, served again {after_s:.2} s after the last fault"),
        ),
        (false, []) => (
            true,
            format!(
                "every node answered again after the last fault; {last} was the last, after {after_s:.2} s"
            ),
        ),
        (false, missing) => (
            false,
            format!(
                "no operation through {} succeeded after the last fault",
                names(missing)
            ),
        ),
    };
    Some(Rule::of_system(Failure::Stall, table::RECOVERED, ok, value))
}

/// No node exited unexpectedly, except during a disk fault.
pub fn no_unexpected_exit(history: &History, faults: &[FaultSpan]) -> Rule {
    let crashes = crashes::crashes(history, faults);
    if crashes.is_empty() && history.header.is_none() {
        return Rule::not_applicable(crashes::RULE, "the file does not record the exits of nodes");
    }
    let value = crashes::sentence(&crashes).unwrap_or_else(|| "no node exited by itself".to_owned());
    Rule::of_system(Failure::Crash, crashes::RULE, crashes.is_empty(), value)
}

//! The element summary of counters that are always incremented by 1.
//!
//! If a read returned too little, the difference is the number of missing additions; if it returned too much,
//! the difference is from failed additions or was counted twice. Additions are anonymous, so the summary lists
//! counters instead of elements.

use super::{Counter, Function, argument, result};
use crate::proof::format::plain;
use crate::verdict::elements::{Element, ElementSummary, Named};
use crate::{Diagnoses, Evidence, Fate, MissingElements};
use history::{Operation, Outcome};

/// The additions to one counter, and its reads.
#[derive(Default)]
struct Sum<'h> {
    /// The completion events of acknowledged additions.
    acknowledged: Vec<u32>,
    /// The invocation events of all additions that did not fail.
    begun: Vec<u32>,
    /// The invocation events of additions with an unknown outcome.
    unknown: Vec<u32>,
    failed: usize,
    reads: Vec<(&'h Operation, i128)>,
}

impl Counter<'_> {
    /// Counts the additions; `None` if some update subtracts, or adds anything but 1.
    pub(super) fn count(&self, diagnoses: &mut Diagnoses) -> Option<ElementSummary> {
        let mut summary = ElementSummary::default();
        let mut sums: Vec<Sum<'_>> = self.history.keys.iter().map(|_| Sum::default()).collect();
        for operation in &self.history.operations {
            let sum = &mut sums[operation.key as usize];
            match (self.functions[operation.f as usize], operation.outcome) {
                (Function::Dec, _) => return None,
                (Function::Read, Outcome::Ok) => {
                    sum.reads.push((operation, result(self.history, operation)?))
                }
                (Function::Read, _) => {}
                _ if argument(self.history, operation) != Some(1) => return None,
                (Function::Add | Function::Inc, outcome) => {
                    summary.attempts += 1;
                    match outcome {
                        Outcome::Ok => sum.acknowledged.push(operation.complete),
                        Outcome::Info => sum.unknown.push(operation.invoke),
                        Outcome::Fail => sum.failed += 1,
                    }
                    sum.begun
                        .extend((outcome != Outcome::Fail).then_some(operation.invoke));
                }
            }
        }
        let mut fates = MissingElements::default();
        for (key, sum) in (0u32..).zip(sums) {
            self.summarise(key, sum, diagnoses.permanent(key), &mut summary, &mut fates);
        }
        diagnoses.missing = Some(fates);
        Some(summary)
    }

    fn summarise(
        &self,
        key: u32,
        mut sum: Sum<'_>,
        evidence: Option<&Evidence>,
        summary: &mut ElementSummary,
        fates: &mut MissingElements,
    ) {
        summary.failed += sum.failed;
        sum.acknowledged.sort_unstable();
        let acknowledged = sum.acknowledged.len();
        summary.acknowledged += acknowledged;
        summary.unknown += sum.unknown.len();
        let add_counter = |named: &mut Named, additions: i128| {
            let additions = usize::try_from(additions).unwrap_or(0);
            if additions > 0 {
                let counter = if self.history.keys[key as usize].is_null() {
                    "the counter".to_owned()
                } else {
                    format!("counter {}", plain(&self.history.key_name(key)))
                };
                named.add_some(additions, || Element {
                    key,
                    element: format!("{counter}: {additions} of {acknowledged}"),
                    operation: None,
                });
            }
        };
        let missing = |(read, value): &(&Operation, i128)| {
            let known = sum.acknowledged.partition_point(|event| *event < read.invoke);
            known as i128 - *value
        };
        let surplus = |(read, value): &(&Operation, i128)| {
            let possible = sum.begun.partition_point(|event| *event < read.complete);
            *value - possible as i128
        };
        let Some(last) = sum.reads.iter().max_by_key(|(read, _)| read.invoke) else {
            add_counter(&mut summary.never_read, acknowledged as i128);
            return;
        };
        let mut at_end = missing(last).max(0);
        for number in evidence.iter().flat_map(|it| &it.last_reads) {
            let read = &self.history.operations[*number as usize];
            let lacking = result(self.history, read).map_or(0, |value| missing(&(read, value)));
            fates
                .by_read
                .insert(*number, usize::try_from(lacking).unwrap_or(0));
            at_end = at_end.max(lacking);
        }
        let (named, lost) = match evidence.map(|it| it.fate) {
            Some(Fate::Diverged) => (&mut fates.diverged, 0),
            Some(_) => (&mut fates.lost, at_end),
            None => (&mut fates.undecided, at_end),
        };
        add_counter(named, at_end);
        // Each addition with an unknown outcome that the read does not need could hide one lost addition.
        let unknown = sum.unknown.iter().filter(|event| **event < last.0.complete);
        let hidden = (unknown.count() as i128 + missing(last)).clamp(0, acknowledged as i128);
        if at_end == 0 {
            summary.hidden += usize::try_from(hidden).unwrap_or(0);
        }
        let most = sum.reads.iter().map(missing).max().unwrap_or(0);
        add_counter(&mut summary.lost, lost);
        add_counter(&mut summary.stale, most - at_end);
        let surplus = sum.reads.iter().map(surplus).max().unwrap_or(0);
        let unexpected = surplus.clamp(0, sum.failed as i128);
        add_counter(&mut summary.unexpected, unexpected);
        add_counter(&mut summary.duplicated, surplus - unexpected);
        summary.stable += acknowledged.saturating_sub(usize::try_from(at_end).unwrap_or(0));
    }
}

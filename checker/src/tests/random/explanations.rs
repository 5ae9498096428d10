//! Checks the explanation of a counterexample: the number of relaxed operations, the real-time reasons, and
//! the failing operation of each order. Brute force determines the failing operation.

use super::spec::Spec;
use super::{brute, history};
use crate::{Label, Reason, ReasonKind, Settings, SpanKind, Violation};
use history::{Event, History, Operation, Outcome};

/// All orders are listed for cores up to this size.
const ALL_ORDERS_MAX: usize = 3;
/// Maximum number of operations for brute force.
const BRUTE_FORCE_MAX: usize = 12;

/// Checks that the explanation of a violation agrees with the history. `shown` formats both for failure
/// messages.
pub fn agree(
    spec: &dyn Spec,
    history: &History,
    options: &Settings,
    violation: &Violation,
    shown: &dyn Fn() -> String,
) {
    let core: Vec<&Operation> = violation
        .core
        .iter()
        .map(|member| &history.operations[member.operation as usize])
        .collect();
    let (size, shrink, relaxed) = (core.len(), &violation.shrink, &violation.weakened);
    let mut members = violation.core.iter().enumerate();
    assert!(
        members.all(|(index, member)| member.label == Label::new(index)),
        "{}",
        shown()
    );
    assert!(core.is_sorted_by(|a, b| a.invoke < b.invoke), "{}", shown());
    assert_eq!(shrink.to, size, "{}", shown());
    let all = relaxed.dropped_reads + relaxed.optional_updates + size;
    assert_eq!(shrink.from, all, "{}", shown());
    let (first, last) = (shrink.steps.first(), shrink.steps.last());
    assert_eq!((first, last), (Some(&all), Some(&size)), "{}", shown());
    assert!(shrink.steps.is_sorted_by(|a, b| a > b), "{}", shown());
    // A result is mentioned if and only if it makes the order fail.
    for order in &violation.orders {
        let results = [&order.must, &order.was].into_iter().flatten();
        let is_mentioned = |result: &String| order.sentence.contains(result.as_str()) || result == "null";
        assert!(results.into_iter().all(is_mentioned), "{order:?} {}", shown());
        let fails_by_result = order.sentence.contains("return");
        assert_eq!(order.was.is_some(), fails_by_result, "{order:?} {}", shown());
    }
    for reason in &violation.reasons {
        assert!(
            size > 8 || !reason.sentence.contains("explains the responses"),
            "{}",
            shown()
        );
        if let ReasonKind::RealTime { gap_ns } = reason.kind {
            let (first, then) = (core[reason.from], core[reason.to]);
            assert!(violation.core[reason.from].answer_counts, "{}", shown());
            assert!(first.complete < then.invoke, "{}", shown());
            assert_eq!(gap_ns, then.start_ns - first.end_ns, "{}", shown());
        }
    }
    check_orders(spec, history, options, violation, &core, shown);
    if history.operations.len() <= BRUTE_FORCE_MAX {
        for reason in &violation.reasons {
            check_reason(spec, history, options, violation, reason, shown);
        }
    }
}

/// Checks a reason that names operations. If they ran in the opposite order, they alone must have no legal
/// order, regardless of all other operations.
fn check_reason(
    spec: &dyn Spec,
    history: &History,
    options: &Settings,
    violation: &Violation,
    reason: &Reason,
    shown: &dyn Fn() -> String,
) {
    let operation = |index: usize| &history.operations[violation.core[index].operation as usize];
    let labels: Vec<&str> = reason
        .spans
        .iter()
        .filter(|span| span.kind == SpanKind::Operation)
        .map(|span| span.text.as_str())
        .collect();
    // The first two labels are the ends of the edge. The general reason covers the whole core.
    let names_others = labels.len() > 2 && !reason.sentence.contains("other orders fail too");
    let is_reversed = operation(reason.to).complete < operation(reason.from).invoke
        && violation.core[reason.to].answer_counts;
    if reason.kind != ReasonKind::Value || !names_others || !is_reversed {
        return;
    }
    let mut named = violation.clone();
    let is_named = |label: Label| labels.contains(&label.to_string().as_str());
    named.core.retain(|member| is_named(member.label));
    let events = spec
        .model()
        .counterexample_events(history, options, &named)
        .unwrap();
    assert!(
        !brute::is_legal(spec, &super::history(&events)),
        "{reason:?} does not hold: {}",
        shown()
    );
}

/// Checks the orders of the core, and why each fails.
fn check_orders(
    spec: &dyn Spec,
    history: &History,
    options: &Settings,
    violation: &Violation,
    core: &[&Operation],
    shown: &dyn Fn() -> String,
) {
    let size = core.len();
    let completion = |index: usize| {
        if violation.core[index].answer_counts {
            core[index].complete
        } else {
            history::NEVER
        }
    };
    let mut known: Vec<&Vec<usize>> = violation.orders.iter().map(|order| &order.order).collect();
    known.sort_unstable();
    known.dedup();
    assert_eq!(known.len(), violation.orders.len(), "{}", shown());
    let is_short = history.operations.len() <= BRUTE_FORCE_MAX;
    // In a long history, too many operations may surround the core to list an order.
    if is_short && size <= ALL_ORDERS_MAX {
        assert_eq!(known.len(), (1..=size).product::<usize>(), "{}", shown());
    }
    // The core can be arranged as events only if all its operations completed and their responses count.
    let is_whole = violation
        .core
        .iter()
        .all(|member| member.answer_counts && core_outcome(history, member.operation) != Outcome::Info);
    let counterexample = (is_short && is_whole).then(|| {
        spec.model()
            .counterexample_events(history, options, violation)
            .unwrap()
    });
    for failing in &violation.orders {
        let mut sorted = failing.order.clone();
        sorted.sort_unstable();
        assert_eq!(sorted, (0..size).collect::<Vec<usize>>(), "{}", shown());
        let index = failing
            .order
            .iter()
            .position(|member| *member == failing.fails_at)
            .unwrap();
        let (before, after) = (&failing.order[..index], &failing.order[index + 1..]);
        let too_late = after
            .iter()
            .any(|later| completion(*later) < core[failing.fails_at].invoke);
        if failing.sentence.ends_with(" began.") {
            assert!(too_late, "{failing:?}\n{}", shown());
            continue;
        }
        if size > ALL_ORDERS_MAX {
            let is_too_early = |(index, member): (usize, &usize)| {
                failing.order[index + 1..]
                    .iter()
                    .any(|later| completion(*later) < core[*member].invoke)
            };
            assert!(
                !failing.order.iter().enumerate().any(is_too_early),
                "{failing:?}\n{}",
                shown()
            );
        }
        if let Some(events) = &counterexample {
            let is_legal =
                |order: &[usize]| order.is_empty() || brute::is_legal(spec, &sequential(events, core, order));
            assert!(is_legal(before), "it fails earlier: {failing:?}\n{}", shown());
            assert!(
                !is_legal(&failing.order[..=index]),
                "it does not fail: {failing:?}\n{}",
                shown()
            );
        }
    }
}

fn core_outcome(history: &History, operation: u32) -> Outcome {
    history.operations[operation as usize].outcome
}

/// A history that runs the operations of the core sequentially in `order`, with the other operations around
/// them.
fn sequential(counterexample: &[Event], core: &[&Operation], order: &[usize]) -> History {
    // All other operations were invoked before the core.
    let (around, own) = counterexample.split_at(counterexample.len() - 2 * core.len());
    let mut events = around.to_vec();
    for index in order {
        let operation = core[*index];
        let event_at = |time: u64| {
            let is_own = |event: &&Event| event.process == u64::from(operation.process) && event.time == time;
            own.iter().find(is_own).unwrap().clone()
        };
        events.extend([event_at(operation.start_ns), event_at(operation.end_ns)]);
    }
    for (event, number) in events.iter_mut().zip(0..) {
        (event.index, event.time) = (number, number * 1_000_000);
    }
    history(&events)
}

//! The checker and brute force give the same verdicts, and each verdict has its proof.

use super::sizes::Sizes;
use super::spec::Spec;
use super::{brute, generate, histories, history_of, rng_of, seed};
use crate::proof::argument::is_cycle;
use crate::{Algorithm, CoreOperation, Label, Relaxation, Settings, Shrink, Verdict, Violation};
use history::{Event, History, Operation, Outcome};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use rayon::prelude::*;

/// One in this many histories gets extra checks: the general search, brute force on the claim of its
/// counterexample, and, if the history is legal, a check of a random subset.
const THOROUGH_EVERY: u64 = 8;

/// The options for the histories of an object.
pub fn options(spec: &dyn Spec) -> Settings {
    Settings {
        strict_fail: spec.strict_fail(),
        ..Settings::default()
    }
}

/// Compares the checker with brute force on random histories of one object.
pub fn compare(name: &str, spec: &dyn Spec) {
    let seed = seed();
    let compare = |number| {
        compare_one(
            &format!("{name}, seed {seed}, history {number}"),
            spec,
            seed,
            number,
        )
    };
    let illegal: Vec<usize> = (0..histories()).into_par_iter().filter_map(compare).collect();
    let sizes = Sizes::new(illegal);
    println!("{name}: {} histories, illegal: {sizes}", histories());
    let illegal_min = histories() / 20;
    let illegal = sizes.count() as u64;
    assert!(
        illegal > illegal_min && histories() - illegal > illegal_min,
        "{illegal} illegal"
    );
}

/// Compares one history. Returns the size of its counterexample; `None` if it is legal.
fn compare_one(context: &str, spec: &dyn Spec, seed: u64, number: u64) -> Option<usize> {
    let events = generate::random(spec, &mut rng_of(seed, number));
    let (history, options) = (history_of(spec, &events), options(spec));
    let analysis = spec
        .model()
        .check(&history, &options)
        .unwrap_or_else(|error| panic!("{context}: {error}\n{}", generate::show(&events)));
    let verdict = if brute::is_legal(spec, &history) {
        Verdict::Valid
    } else {
        Verdict::Invalid
    };
    assert_eq!(
        analysis.verdict,
        verdict,
        "{context}:\n{}",
        generate::show(&events)
    );
    if number.is_multiple_of(THOROUGH_EVERY) {
        let by_search = Settings {
            algorithm: Algorithm::Search,
            ..options.clone()
        };
        let second = spec.model().check(&history, &by_search).unwrap();
        assert_eq!(
            second.verdict,
            verdict,
            "by search, {context}:\n{}",
            generate::show(&events)
        );
    }
    if verdict == Verdict::Valid && number.is_multiple_of(THOROUGH_EVERY) {
        parts_are_legal(context, spec, &history, &mut rng_of(seed, number));
    }
    let violation = analysis.violations.first()?;
    let shown = || format!("{context}: {violation:#?}\n{}", generate::show(&events));
    assert!(violation.shrink.verified, "not verified: {}", shown());
    assert!(violation.shrink.minimal, "not minimal: {}", shown());
    assert!(is_cycle(&violation.reasons), "no cycle: {}", shown());
    let counterexample = spec
        .model()
        .counterexample_events(&history, &options, violation)
        .unwrap();
    assert!(
        !brute::is_legal(spec, &super::history(&counterexample)),
        "the counterexample is legal: {}",
        shown()
    );
    // For an object with reads, a counterexample must hold regardless of the other operations.
    if number.is_multiple_of(THOROUGH_EVERY) && spec.final_read().is_some() {
        let claim = claim(&history, &events, violation);
        let is_legal = brute::is_legal(spec, &super::history(&claim));
        assert!(!is_legal, "the claim is wrong: {}", shown());
    }
    Some(violation.core.len())
}

/// Checks that a random subset of a legal history, exported like a counterexample, is legal. This shows that
/// the operations that an object drops or merges around a core never rule out an order.
fn parts_are_legal(context: &str, spec: &dyn Spec, history: &History, rng: &mut ChaCha8Rng) {
    // The `permits` operation of a semaphore is always exported, and never part of a core.
    let can_be_in_core = |operation: &Operation| {
        (operation.outcome != Outcome::Fail || spec.strict_fail())
            && history.function_name(operation) != "permits"
    };
    let numbers = (0u32..).zip(&history.operations);
    let chosen = numbers.filter(|(_, operation)| can_be_in_core(operation) && rng.random_bool(0.4));
    let core: Vec<CoreOperation> = chosen
        .enumerate()
        .map(|(index, (operation, _))| CoreOperation {
            label: Label::new(index),
            operation,
            answer_counts: true,
        })
        .collect();
    if core.is_empty() {
        return;
    }
    let part = Violation {
        rule: None,
        key: 0,
        code: "",
        spans: Vec::new(),
        sentence: String::new(),
        detail: Vec::new(),
        core,
        reasons: Vec::new(),
        orders: Vec::new(),
        frontier: None,
        weakened: Relaxation::default(),
        shrink: Shrink::default(),
        still: Default::default(),
        possible: None,
        stream: None,
    };
    let events = spec
        .model()
        .counterexample_events(history, &options(spec), &part)
        .unwrap();
    assert!(
        brute::is_legal(spec, &super::history(&events)),
        "{context}, part {:?}:\n{}",
        part.core,
        generate::show(&events)
    );
}

/// The claim of a violation, derived from the history alone: its core is unchanged, and all other
/// operations that were invoked before its end may take effect at any time or never.
fn claim(history: &History, events: &[Event], violation: &Violation) -> Vec<Event> {
    let member = |number: u32| violation.core.iter().find(|member| member.operation == number);
    let core = violation
        .core
        .iter()
        .map(|member| &history.operations[member.operation as usize]);
    let ends = core
        .filter(|operation| operation.outcome != Outcome::Info)
        .map(|operation| operation.complete);
    let end = ends.max().unwrap_or(0);
    // Each operation without a completion needs a separate process.
    let mut process = events.iter().map(|event| event.process).max().unwrap_or(0);
    let mut claimed: Vec<(u32, Event)> = Vec::new();
    for (operation, number) in history.operations.iter().zip(0u32..) {
        let mut invoke = events[operation.invoke as usize].clone();
        let member = member(number);
        let is_irrelevant = operation.outcome == Outcome::Fail || operation.invoke > end;
        // An update of a set that changed nothing is a read.
        let is_read = history.values.json(operation.output).ends_with(",false]");
        if member.is_none() && (is_irrelevant || is_read) {
            continue;
        }
        let completes =
            member.is_some_and(|member| member.answer_counts && operation.outcome != Outcome::Info);
        if completes {
            claimed.push((
                operation.complete + 1,
                events[operation.complete as usize].clone(),
            ));
        } else {
            process += 1;
            invoke.process = process;
        }
        claimed.push((member.map_or(0, |_| operation.invoke + 1), invoke));
    }
    claimed.sort_by_key(|(event, _)| *event);
    let numbered = claimed.into_iter().zip(0..);
    let event = |((_, event), number)| Event {
        index: number,
        time: number * 1_000_000,
        ..event
    };
    numbered.map(event).collect()
}

/// Checks that a legal history stays legal if outcomes become unknown.
pub fn relax(spec: &dyn Spec) {
    const SEED: u64 = 7;
    (0..histories() / 5).into_par_iter().for_each(|number| {
        let mut rng = rng_of(SEED, number);
        let mut events = generate::random(spec, &mut rng);
        if spec
            .model()
            .check(&history_of(spec, &events), &Default::default())
            .unwrap()
            .verdict
            != Verdict::Valid
        {
            return;
        }
        while generate::relax(&mut events, &mut rng) && rng.random_bool(0.8) {
            let relaxed = history_of(spec, &events);
            let verdict = spec.model().check(&relaxed, &Default::default()).unwrap().verdict;
            assert_eq!(
                verdict,
                Verdict::Valid,
                "seed {SEED}, history {number}:\n{}",
                generate::show(&events)
            );
            assert!(
                spec.model()
                    .witness(&relaxed, &Default::default(), 0)
                    .unwrap()
                    .is_some()
                    || relaxed.keys.is_empty()
            );
        }
    });
}

//! Drawings of violations: their bars, lanes and texts.

use super::*;
use crate::objects::Value;
use crate::{Client, Failure, Read, Recorder, Register, Write};
use std::collections::BTreeSet;

/// The violation that the calls of two clients of a register show.
fn violation<T: Value>(
    first: T,
    calls: impl FnOnce(&mut Client<Register<T>>, &mut Client<Register<T>>),
) -> Violation {
    let record = Recorder::new(Register::new(first));
    let (mut one, mut other) = (record.client(), record.client());
    calls(&mut one, &mut other);
    drop((one, other));
    match record.check() {
        Err(Failure::Violation(violation)) => violation,
        result => panic!("no violation: {result:?}"),
    }
}

#[test]
fn steps_are_numbered_and_overlapping_calls_are_grey() {
    let violation = violation(0, |one, other| {
        one.call(Write(1), || {
            other.call(Read, || 0);
        });
        other.call(Read, || 0);
    });
    let svg = violation.svg();
    for part in [
        ">not linearizable: read() returned 0, but had to return 1<",
        ">client 1<",
        ">1: write(1)<",
        ">2: read() -&gt; 0<",
        ">not possible<",
    ] {
        assert!(svg.contains(part), "{part} is missing in {svg}");
    }
    let bars = |color| svg.matches(&format!("fill=\"{color}\" stroke")).count();
    assert_eq!([STEP, LAST, OTHER].map(bars), [1, 1, 1], "{svg}");
}

#[test]
fn text_never_becomes_markup() {
    let violation = violation("<script>", |one, _| {
        one.call(Read, || "]]></svg>&");
    });
    let svg = violation.svg();
    assert_eq!(svg.matches("</svg>").count(), 1, "{svg}");
    assert!(
        !svg.contains("<script") && svg.contains("&lt;script&gt;"),
        "{svg}"
    );
}

#[test]
fn overlapping_calls_of_one_client_have_separate_lanes() {
    let violation = violation(0, |one, _| {
        for value in [1, 2] {
            assert_eq!(one.try_call(Write(value), || Err("no answer")), Err("no answer"));
        }
        one.call(Read, || 3);
    });
    let svg = violation.svg();
    let bars = svg.lines().filter(|line| line.starts_with("<rect x="));
    let tops: BTreeSet<&str> = bars.filter_map(|line| line.split('"').nth(3)).collect();
    assert_eq!(tops.len(), 3, "{svg}");
}

#[test]
fn bars_are_as_wide_as_their_texts() {
    let violation = violation(0, |one, other| {
        one.call(Write(1_000_000), || {
            other.call(Write(2), || ());
        });
        other.call(Read, || 0);
    });
    let columns = columns(&violation.bars, 0);
    for bar in violation.bars.iter() {
        let width = columns[&bar.completed] - columns[&bar.invoked];
        assert!(width >= bar.width(), "{bar:?}: {width} pixels");
    }
}

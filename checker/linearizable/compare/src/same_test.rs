//! The same test written for each checker: four clients of a queue behind a lock. Each file contains exactly
//! the code that its test needs.

pub mod linearizable;
pub mod porcupine;
pub mod todc;

use std::collections::VecDeque;
use std::panic::catch_unwind;

/// A test, given the implementation of `dequeue`.
type Test = fn(fn(&mut VecDeque<u32>) -> Option<u32>);

const TESTS: [(&str, &str, Test); 3] = [
    (
        "linearizable",
        include_str!("same_test/linearizable.rs"),
        linearizable::test,
    ),
    (
        "porcupine-rs",
        include_str!("same_test/porcupine.rs"),
        porcupine::test,
    ),
    ("todc-utils", include_str!("same_test/todc.rs"), todc::test),
];

/// Prints the line count of each test, and its failure message for a queue that returns the newest element.
pub fn run() {
    for (name, code, test) in TESTS {
        test(VecDeque::pop_front);
        let lines = code.lines().filter(|line| !line.trim().is_empty()).count();
        println!("\n{name}: {lines} lines of code. The test fails with:");
        if catch_unwind(|| test(VecDeque::pop_back)).is_ok() {
            println!("nothing: in this run, the calls had a legal order");
        }
    }
}

//! The facts about stalls, in which n1 and n2 are connected.

use serde_json::json;

use super::decrees::paxos;
use crate::explanation::stalls::fact;

const PREPARE: &str = "n1 proposes 106 | n2,n3 1a 11\n n1>n2 1a";

/// The fact about three repetitions of some steps, of which each takes a second.
fn stated(steps: &str, has_baseline: bool) -> String {
    stated_from(0, &format!("{steps}\n").repeat(3), has_baseline)
}

fn stated_from(first_step: usize, steps: &str, has_baseline: bool) -> String {
    let mut trace = paxos().trace(steps);
    trace.steps.iter_mut().for_each(|it| it.elapsed_ms = 1000);
    let check =
        json!({"nodes": [0, 1], "first_step": first_step, "span_ms": 1, "elapsed_ms": 1, "is_stall": true});
    trace.liveness_check = serde_json::from_value(check).unwrap();
    let fact = fact(&trace, paxos().baseline.as_ref().ok().filter(|_| has_baseline)).unwrap();
    assert!(fact.steps.is_empty());
    fact.text
}

#[test]
fn the_fact_says_where_the_protocol_stops() {
    let accept = " << 1b 11 0 0 | n2,n3 2a 11 106\n n1>n2 2a";
    for (rest, text) in [
        ("", "n2 gets 3 requests for a promise from n1, and never replies."),
        (
            " << NO 21",
            "n2 gets 3 requests for a promise from n1, and always refuses.",
        ),
        (
            " << 1b 11 0 0",
            "n1 gets the promise for ballot 11 from n2, a majority with itself, and never asks for votes.",
        ),
        (
            accept,
            "n2 gets 3 requests for a vote from n1, and never replies.",
        ),
        (
            &format!("{accept} << 2b 11"),
            "n1 gets the consent to 106 from n2, a majority with itself, and completes no call.",
        ),
    ] {
        assert_eq!(stated(&format!("{PREPARE}{rest}"), true), text);
    }
}

#[test]
fn the_refusal_of_outdated_requests_is_not_the_fact() {
    let held = "n2 proposes 107 | n1 1a 12\n".repeat(4);
    let outdated = "n2>n1 1a << NO 21\n".repeat(4);
    let repeated = format!("{PREPARE}\n").repeat(3);
    assert_eq!(
        stated_from(4, &format!("{held}{outdated}{repeated}"), true),
        "n2 gets 3 requests for a promise from n1, and never replies."
    );
}

#[test]
fn an_unknown_protocol_gets_a_fact_too() {
    for (steps, text) in [
        (
            PREPARE,
            "n2 gets 3 messages, and sends nothing to other nodes for 6 s.",
        ),
        (
            "n1 proposes 106 | n3 1a 11",
            "n1 leaves 3 calls without a result, and sends messages only to the disconnected n3 for 3 s.",
        ),
        (
            "n1 proposes 106 | = fail",
            "n1 refuses 3 calls, and sends nothing to other nodes for 3 s.",
        ),
        (
            &format!("{PREPARE} << NO"),
            "n1 and n2 exchange 6 messages in 9 s, refuse 0 calls, and leave 3 without a result.",
        ),
    ] {
        assert_eq!(stated(steps, false), text);
    }
}

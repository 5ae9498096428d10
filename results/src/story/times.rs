//! Times on the nodes' clocks. The history has the true time instead, which says nothing about a stepped round.

use regex::{Captures, Regex};
use std::sync::LazyLock;
use steps::Trace;

/// Matches the gap between two operations in a sentence of the checker.
static GAP: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(,?) [0-9][0-9.,]*\s(?:ns|µs|ms|s) (after|before|later|earlier)\b")
        .expect("the pattern is valid")
});

/// `200 ms`, `1.50 s`
pub fn duration(ms: u64) -> String {
    match ms {
        0..1000 => format!("{ms} ms"),
        _ => format!("{:.2} s", ms as f64 / 1e3),
    }
}

/// Replaces the gap in a headline by the gap in the trace, or leaves it out if the trace has several candidates.
pub fn with_times_of(trace: &Trace, text: &str) -> String {
    let replace = |found: &Captures<'_>| match gap_ms(trace) {
        Some(ms) if &found[2] == "after" => format!("{} {} after", &found[1], duration(ms)),
        _ => format!(" {}", &found[2]),
    };
    GAP.replace_all(text, replace).into_owned()
}

/// The time between the only two successful calls on the key of the violation.
fn gap_ms(trace: &Trace) -> Option<u64> {
    let calls = trace
        .calls
        .iter()
        .filter(|call| call.key == trace.violated_key && call.is_ok());
    let [first, second] = Vec::from_iter(calls)[..] else {
        return None;
    };
    let steps = trace.steps.get(first.ended? + 1..=second.started)?;
    Some(
        steps
            .iter()
            .map(|step| step.elapsed_ms)
            .fold(0, u64::saturating_add),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_headline_has_the_gap_of_the_trace_or_none() {
        let steps =
            [1, 1500, 1].map(|ms| json!({"action": {"do": "call", "node": 0}, "elapsed_ms": ms, "log": []}));
        let calls = [0, 2].map(
            |step| json!({"node": 0, "function": "f", "started": step, "ended": step, "outcome": {"ok": 1}}),
        );
        let trace = json!({"nodes": ["n1"], "key": 0, "steps": steps, "messages": [], "calls": calls, "is_violation": true});
        let headline = "Client 2 read null, 12.3 ms after the write.";
        assert_eq!(
            with_times_of(&serde_json::from_value(trace).unwrap(), headline),
            "Client 2 read null, 1.50 s after the write."
        );
        assert_eq!(
            with_times_of(&Trace::default(), headline),
            "Client 2 read null after the write."
        );
    }
}

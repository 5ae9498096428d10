//! Marks outcomes as unknown where a system sent more responses than it received requests
//! ([`Note::ExtraAnswer`]).

use crate::{History, Note, Operation, Outcome};
use rustc_hash::FxHashMap;

const REASON: &str =
    "a connection had more responses than requests, so this response may belong to an earlier request";

pub fn apply(history: &mut History) {
    // For each client, the intervals of unreliable responses, sorted by end.
    let mut spans: FxHashMap<u64, Vec<(u64, u64)>> = FxHashMap::default();
    for (until_ns, note) in &history.notes {
        if let Note::ExtraAnswer { client, since_ns } = note {
            spans.entry(*client).or_default().push((*since_ns, *until_ns));
        }
    }
    if spans.is_empty() {
        return;
    }
    // An interval may contain earlier ones. Extend the earlier intervals back to its start, so that the first
    // interval that has not ended by some time also has the earliest start.
    for spans in spans.values_mut() {
        let mut earliest_ns = u64::MAX;
        for (since_ns, _) in spans.iter_mut().rev() {
            earliest_ns = earliest_ns.min(*since_ns);
            *since_ns = earliest_ns;
        }
    }
    let may_be_wrong = |operation: &Operation| {
        let spans = spans
            .get(&history.client(operation))
            .map_or(&[][..], Vec::as_slice);
        let next = spans.partition_point(|(_, until_ns)| *until_ns < operation.end_ns);
        let is_within = spans
            .get(next)
            .is_some_and(|(since_ns, _)| *since_ns <= operation.end_ns);
        is_within && operation.outcome != Outcome::Info
    };
    let numbered = (0u32..).zip(&history.operations);
    let wrong = numbered.filter(|(_, operation)| may_be_wrong(operation));
    let wrong: Vec<u32> = wrong.map(|(number, _)| number).collect();
    for number in wrong {
        history.set_unknown(number, REASON);
    }
}

#[cfg(test)]
mod tests {
    use crate::Outcome::{self, Info, Ok};

    /// Outcomes of the reads that client 0 completed at 10, 20, 30, ..., given these extra responses. Each
    /// pair is the start of the unreliable responses and the time of the note.
    fn outcomes(extra: &[(u64, u64)]) -> Vec<Outcome> {
        let mut lines = Vec::new();
        for end in (10..=60).step_by(10) {
            for (time, kind) in [(end - 5, "invoke"), (end, "ok")] {
                let event =
                    format!(r#"{{"time":{time},"process":0,"type":"{kind}","f":"read","value":null}}"#);
                lines.push((time, event));
            }
        }
        for (since, time) in extra {
            let value = format!(r#"{{"client":0,"since":{since}}}"#);
            lines.push((
                *time,
                format!(r#"{{"time":{time},"process":"harness","type":"info","f":"extra-answer","value":{value}}}"#),
            ));
        }
        lines.sort_by_key(|(time, _)| *time);
        let lines: Vec<String> = lines.into_iter().map(|(_, line)| line).collect();
        let history = crate::read_bytes(lines.join("\n").as_bytes()).unwrap();
        assert!(history.errors.len() == history.operations.iter().filter(|it| it.outcome == Info).count());
        history
            .operations
            .iter()
            .map(|operation| operation.outcome)
            .collect()
    }

    #[test]
    fn responses_before_an_extra_response_become_unknown() {
        assert_eq!(outcomes(&[]), [Ok; 6]);
        assert_eq!(outcomes(&[(15, 31)]), [Ok, Info, Info, Ok, Ok, Ok]);
        assert_eq!(outcomes(&[(22, 22)]), [Ok; 6], "the only answer was right");
        assert_eq!(outcomes(&[(15, 21), (45, 51)]), [Ok, Info, Ok, Ok, Info, Ok]);
        // Two connections at a time.
        assert_eq!(outcomes(&[(25, 31), (15, 41)]), [Ok, Info, Info, Info, Ok, Ok]);
    }
}

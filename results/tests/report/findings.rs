//! A run with several kinds of violation: the worst comes first, and the headline counts them all.

use crate::script::{Script, render_with};
use checker::{Model, Settings};
use serde_json::{Value, json};

/// Two acknowledged writes to a key, then a read by client 1, and a final read by client 2.
fn key(script: &mut Script, key: u64, at_ms: u64, then: u64, in_the_end: u64) {
    let (null, place) = (Value::Null, script.lines.len());
    script.op(0, "write", &json!(1), &null, at_ms, at_ms + 2);
    script.op(0, "write", &json!(2), &null, at_ms + 4, at_ms + 6);
    script.op(1, "read", &null, &json!(then), at_ms + 8, at_ms + 10);
    script.op(
        2,
        "read",
        &null,
        &json!(in_the_end),
        1_000 + at_ms,
        1_000 + at_ms + 2,
    );
    for line in &mut script.lines[place..] {
        *line = line.replace("\"key\":147", &format!("\"key\":{key}"));
    }
}

#[test]
fn lost_writes_come_before_stale_reads_and_the_headline_counts_both() {
    let mut script = Script::new(&[]);
    script
        .header("model", json!("register"))
        .header("workload", json!("register"))
        .phase(0, "run")
        .phase(1_000, "final");
    // Keys 1 to 3 are briefly stale. Keys 4 and 5 permanently lose their second write.
    for number in 1..=3 {
        key(&mut script, number, number * 20, 1, 2);
    }
    for number in 4..=5 {
        key(&mut script, number, number * 20, 2, 1);
    }
    let (results, block, page) = render_with(&script.history(), Model::CasRegister, &Settings::default());
    let headline = "2 keys lost acknowledged writes; 3 more had stale reads.";
    assert_eq!(results.reason.sentence, headline);
    let codes: Vec<&str> = results
        .violations
        .iter()
        .map(|violation| violation.code.as_str())
        .collect();
    assert_eq!(codes[..2], ["register.lost-write"; 2], "{codes:?}");
    assert_eq!(codes[2..], ["register.stale-read"; 3], "{codes:?}");
    let worst = "The write of 2 to key 4 was acknowledged, but in the end a read returned 1.";
    assert_eq!(results.violations[0].sentence, worst);
    let markdown = results::markdown(&results, None);
    for document in [&block, &page, &markdown] {
        assert!(
            document.contains(headline) && document.contains(worst),
            "{document}"
        );
    }
}

#[test]
fn possible_states_are_shown_where_values_repeat() {
    let mut script = Script::new(&[]);
    script
        .header("model", json!("register"))
        .header("workload", json!("register"))
        .phase(0, "run");
    // Three values are written in turn and read. The last read returns one that was replaced.
    for round in 0..40 {
        let (at_ms, value) = (10 + round * 20, json!(round % 3));
        let read = if round == 39 { json!(1) } else { value.clone() };
        script.op(0, "write", &value, &Value::Null, at_ms, at_ms + 5);
        script.op(1, "read", &Value::Null, &read, at_ms + 8, at_ms + 12);
    }
    let (results, block, page) = render_with(&script.history(), Model::CasRegister, &Settings::default());
    let sentence =
        "At 798.00 ms key 147 was certainly 0; since then nothing else was under way; client 1 read 1.";
    assert_eq!(results.reason.sentence, sentence);
    let violation = &results.violations[0];
    assert_eq!((violation.core.len(), violation.shrink.verified), (1, true));
    let possible = violation.possible_states.as_ref().unwrap();
    assert_eq!((&possible.states, possible.count), (&vec!["0".to_owned()], 1));
    assert_eq!(violation.caveat(), None);
    for document in [block, results::markdown(&results, None)] {
        assert!(
            document.contains(sentence) && document.contains("before that moment"),
            "{document}"
        );
    }
    assert!(page.contains("Possible states at 0.798 s: 0."), "{page}");
}

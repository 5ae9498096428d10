//! Tests the subscription checker with a correct simulated store, with a planted bug for each guarantee, and
//! against the definitions of the guarantees on random events.

mod definition;
mod mistakes;
mod ranges;
mod store;
mod table;

use crate::{Analysis, Model, Settings, Verdict, check};
use history::History;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use store::Store;

fn read(lines: &[String]) -> History {
    history::read_bytes(lines.join("\n").as_bytes())
        .unwrap_or_else(|error| panic!("{error}\n{}", lines.join("\n")))
}

fn check_lines(lines: &[String]) -> Analysis {
    check(&read(lines), Model::Watch).unwrap()
}

/// The kinds of violation that were found.
fn codes(analysis: &Analysis) -> BTreeSet<&'static str> {
    analysis
        .violations
        .iter()
        .map(|violation| violation.code)
        .collect()
}

#[test]
fn a_store_that_keeps_its_promises_is_valid() {
    for seed in 0..crate::tests::histories(400) {
        let lines = Store::run(seed, 60, &mut |_, _| {});
        let analysis = check_lines(&lines);
        let found: Vec<&str> = analysis
            .violations
            .iter()
            .map(|it| it.sentence.as_str())
            .collect();
        assert!(found.is_empty(), "seed {seed}: {found:?}\n{}", lines.join("\n"));
    }
}

#[test]
fn random_events_break_the_promises_that_the_definitions_say() {
    let mut seen = BTreeSet::new();
    for seed in 0..crate::tests::histories(1_500) {
        let lines = definition::random_lines(&mut StdRng::seed_from_u64(seed));
        let history = read(&lines);
        let expected = definition::broken(&history);
        let analysis = check(&history, Model::Watch).unwrap();
        assert_eq!(codes(&analysis), expected, "seed {seed}\n{}", lines.join("\n"));
        seen.extend(expected);
    }
    assert!(seen.len() >= 9, "{seen:?}");
}

/// The revisions define an order. If that order explains all reads, the registers are linearizable.
#[test]
fn an_order_that_explains_all_reads_is_a_linearization() {
    let mut verdicts = [0, 0];
    for seed in 0..crate::tests::histories(600) {
        let lines = definition::random_registers(&mut StdRng::seed_from_u64(seed));
        let history = read(&lines);
        let as_registers = check(&history, Model::CasRegister).unwrap().verdict;
        let is_explained = check(&history, Model::Watch).unwrap().verdict == Verdict::Valid;
        let text = lines.join("\n");
        assert!(
            !is_explained || as_registers == Verdict::Valid,
            "seed {seed}\n{text}"
        );
        verdicts[usize::from(is_explained)] += 1;
    }
    assert!(verdicts.iter().all(|count| *count > 60), "{verdicts:?}");
}

#[test]
fn a_promise_that_was_not_given_cannot_be_broken() {
    let lines = mistakes::lines_with("missing event");
    let history = read(&lines);
    let mut settings = Settings::default();
    assert_eq!(
        Model::Watch.check(&history, &settings).unwrap().verdict,
        Verdict::Invalid
    );
    settings.promises.events = Some(vec![
        history::EventPromise::Ordered,
        history::EventPromise::Unique,
    ]);
    assert_eq!(
        Model::Watch.check(&history, &settings).unwrap().verdict,
        Verdict::Valid
    );
}

#[test]
fn per_key_revisions_are_compared_per_key() {
    let mut settings = Settings::default();
    settings.promises.events = Some(vec![
        history::EventPromise::OrderedByKey,
        history::EventPromise::Unique,
        history::EventPromise::Reliable,
    ]);
    let verdict = |revisions: [u64; 4]| {
        let mut lines = Vec::new();
        for (process, (key, value)) in [("x", 1), ("y", 2), ("x", 3), ("y", 4)].into_iter().enumerate() {
            for kind in ["invoke", "ok"] {
                lines.push(format!(
                    r#"{{"process":{process},"type":"{kind}","f":"write","key":"{key}","value":{value}}}"#
                ));
            }
        }
        lines.push(r#"{"process":9,"type":"invoke","f":"watch","value":null}"#.to_owned());
        for ((key, value), revision) in [("x", 1), ("y", 2), ("x", 3), ("y", 4)].iter().zip(revisions) {
            lines.push(format!(
                r#"{{"process":9,"type":"event","f":"write","key":"{key}","value":{value},"revision":{revision}}}"#
            ));
        }
        Model::Watch.check(&read(&lines), &settings).unwrap().verdict
    };
    assert_eq!(verdict([7, 1, 8, 2]), Verdict::Valid);
    assert_eq!(verdict([7, 2, 8, 1]), Verdict::Invalid);
}

/// A write at 1 s, and a subscription without events that lasts until `end_s`. The faults end at 2 s.
fn silent(end_s: u64) -> Analysis {
    let time = |seconds: u64| seconds * 1_000_000_000;
    check_lines(&[
        format!(
            r#"{{"time":{},"process":9,"type":"invoke","f":"watch","key":"x","value":{{"from":1}}}}"#,
            time(0)
        ),
        format!(
            r#"{{"time":{},"process":1,"type":"invoke","f":"write","key":"x","value":7}}"#,
            time(1)
        ),
        format!(
            r#"{{"time":{},"process":1,"type":"ok","f":"write","key":"x","value":7,"revision":2}}"#,
            time(1)
        ),
        format!(
            r#"{{"time":{},"process":"harness","type":"info","f":"phase","value":"recover"}}"#,
            time(2)
        ),
        format!(
            r#"{{"time":{},"process":9,"type":"ok","f":"watch","key":"x"}}"#,
            time(end_s)
        ),
    ])
}

#[test]
fn an_acknowledged_change_arrives_within_seconds_after_the_faults() {
    assert_eq!(silent(6).verdict, Verdict::Valid);
    let late = silent(8);
    assert_eq!(codes(&late), BTreeSet::from(["watch.undelivered"]));
    let sentence = &late.violations[0].sentence;
    assert_eq!(
        sentence,
        "Client 9 watched x from revision 1 until 8.000 s and never received the change to 7 in revision 2, which was \
         known at 1.000 s."
    );
}

/// Models replicas that store different messages under the same sequence number.
#[test]
fn two_writes_with_one_revision_are_reported_as_different_events() {
    let mut lines = Vec::new();
    for (process, key) in [(1, "x"), (2, "y"), (3, "z")] {
        for kind in ["invoke", "ok"] {
            lines.push(format!(
                r#"{{"process":{process},"type":"{kind}","f":"write","key":"{key}","value":{process}}}"#
            ));
        }
    }
    for (process, key, value) in [(8, "x", 1), (9, "y", 2)] {
        lines.push(format!(
            r#"{{"process":{process},"type":"invoke","f":"watch","value":{{"from":1}}}}"#
        ));
        for (key, value, revision) in [(key, value, 7), ("z", 3, 8)] {
            lines.push(format!(
                r#"{{"process":{process},"type":"event","f":"write","key":"{key}","value":{value},"revision":{revision}}}"#
            ));
        }
    }
    let analysis = check_lines(&lines);
    assert!(!codes(&analysis).contains("watch.missing-event"));
    assert_eq!(
        analysis.violations[0].sentence,
        "Client 8 watched all keys from revision 1 and received the change of x to 1 in revision 7, but client 9 \
         received the change of y to 2 in revision 7."
    );
}

#[test]
fn events_without_operations_cannot_be_compared() {
    let lines = [r#"{"process":9,"type":"invoke","f":"watch","value":null}"#.to_owned()];
    let error = check(&read(&lines), Model::Watch).unwrap_err().to_string();
    assert!(error.contains("record the writes as well"), "{error}");
}

fn chance(rng: &mut StdRng, share: f64) -> bool {
    rng.random_bool(share)
}

#[test]
fn a_put_that_returned_false_is_as_ambiguous_as_a_write() {
    for f in ["write", "put"] {
        let checked = |result: &str| {
            let lines = [("invoke", "1"), ("ok", result)].map(|(kind, value)| {
                format!(r#"{{"process":0,"type":"{kind}","f":"{f}","key":"x","value":{value}}}"#)
            });
            check(&read(&lines), Model::Watch)
        };
        assert!(checked("null").is_ok(), "{f}");
        assert!(checked("false").is_err(), "{f}");
    }
}

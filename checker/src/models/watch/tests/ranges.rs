//! Subscriptions to a prefix or a range of keys.

use super::{chance, check_lines, codes, read};
use crate::{Model, Settings, Verdict};
use history::EventPromise;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use std::collections::BTreeSet;

const KEYS: [&str; 6] = ["a", "a/", "a/1", "a/2", "a0", "b"];

/// Writes of the keys in the revisions from 1 on, and a subscription that receives some of these revisions.
fn lines(keys: &[Value], watched: &Value, request: &Value, received: &[usize]) -> Vec<String> {
    let mut lines =
        vec![json!({"process": 9, "type": "invoke", "f": "watch", "key": watched, "value": request})];
    let change = |process: u8, kind: &str, revision: usize| {
        let key = &keys[revision - 1];
        json!({"process": process, "type": kind, "f": "write", "key": key, "value": revision, "revision": revision})
    };
    for revision in 1..=keys.len() {
        lines.extend(["invoke", "ok"].map(|kind| change(0, kind, revision)));
    }
    lines.extend(received.iter().map(|revision| change(9, "event", *revision)));
    lines.iter().map(Value::to_string).collect()
}

/// By definition, a subscription to a range behaves like a subscription to all keys of a store that has only
/// the keys of the range, and receives no other event.
#[test]
fn a_range_is_checked_like_a_store_with_only_its_keys() {
    let mut seen = BTreeSet::new();
    for seed in 0..crate::tests::histories(500) {
        let rng = &mut StdRng::seed_from_u64(seed);
        let keys: Vec<Value> = (0..8).map(|_| json!(KEYS.choose(rng))).collect();
        let (first, from) = (rng.random_range(0..KEYS.len() - 1), rng.random_range(0..3));
        let (start, end) = (KEYS[first], KEYS[rng.random_range(first + 1..KEYS.len())]);
        let (request, covers): (Value, &dyn Fn(&str) -> bool) = match rng.random_range(0..3) {
            0 => (json!({"from": from, "prefix": true}), &|key| {
                key.starts_with(start)
            }),
            1 => (json!({"from": from, "range_end": end}), &|key| {
                start <= key && key < end
            }),
            _ => (json!({"from": from, "range_end": "\0"}), &|key| start <= key),
        };
        let is_covered = |revision: &usize| covers(keys[revision - 1].as_str().unwrap());
        let mut received: Vec<usize> = (from.max(1)..=keys.len()).collect();
        received.retain(|revision| is_covered(revision) != chance(rng, 0.08));
        if chance(rng, 0.2) {
            received.push(rng.random_range(1..=keys.len()));
        }
        let mut settings = Settings::default();
        if chance(rng, 0.3) {
            settings.promises.events = Some(vec![EventPromise::OrderedByKey, EventPromise::Reliable]);
        }
        let codes = |lines: &[String]| codes(&Model::Watch.check(&read(lines), &settings).unwrap());

        let (own, others): (Vec<usize>, Vec<usize>) = received.iter().copied().partition(is_covered);
        let mut smaller_store = lines(&keys, &Value::Null, &json!({"from": from}), &own);
        smaller_store.retain(|line| {
            let line: Value = serde_json::from_str(line).unwrap();
            line["key"].as_str().is_none_or(covers)
        });
        let mut expected = if own.is_empty() {
            BTreeSet::new()
        } else {
            codes(&smaller_store)
        };
        expected.extend(others.first().map(|_| "watch.other-key"));
        let lines = lines(&keys, &json!(start), &request, &received);
        assert_eq!(codes(&lines), expected, "seed {seed}\n{}", lines.join("\n"));
        seen.extend(expected);
    }
    assert!(seen.len() >= 5, "{seen:?}");
}

#[test]
fn a_violation_names_the_range_and_shows_only_its_changes() {
    let keys = ["a/1", "b", "a/2", "a/1"].map(Value::from);
    for (request, name) in [
        (json!({"prefix": true}), "the prefix a/"),
        (json!({"range_end": "a0"}), "the range [a/, a0)"),
    ] {
        let analysis = check_lines(&lines(&keys, &json!("a/"), &request, &[1, 4]));
        let violation = &analysis.violations[0];
        assert_eq!(
            violation.sentence,
            format!("Client 9 watched {name} and never received the change of a/2 to 3 in revision 3.")
        );
        let rows = &violation.stream.as_ref().unwrap().rows;
        assert!(rows.iter().map(|row| row.revision).eq([1, 3, 4]));
    }
}

#[test]
fn integer_keys_are_ordered_by_size_and_not_compared_with_strings() {
    let check = |keys: [Value; 3], received: &[usize]| {
        let lines = lines(&keys, &json!(9), &json!({"range_end": 11}), received);
        crate::check(&read(&lines), Model::Watch).map(|analysis| analysis.verdict)
    };
    assert_eq!(check([9, 100, 10].map(Value::from), &[1, 3]), Ok(Verdict::Valid));
    assert_eq!(
        check([9, 100, 10].map(Value::from), &[1, 2, 3]),
        Ok(Verdict::Invalid)
    );
    let error = check([json!(9), json!("x"), json!(10)], &[1, 3]).unwrap_err();
    assert!(error.to_string().contains("another type"), "{error}");
}

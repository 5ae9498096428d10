//! Verdicts and counterexamples are compared with brute force on small histories, and with the known
//! guarantees of simulated stores on long ones.

mod store;

use crate::{Analysis, Consistency, Model, Settings, Verdict};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;
use store::{Operation, State, Store, history, step};

const WEAKER: [Consistency; 3] = [
    Consistency::Sequential,
    Consistency::OrderedSequential,
    Consistency::Regular,
];
const MODELS: [Model; 4] = [Model::CasRegister, Model::Counter, Model::Append, Model::Set];

fn settings(consistency: Consistency) -> Settings {
    Settings {
        consistency,
        ..Settings::default()
    }
}

fn check(operations: &[Operation], model: Model, consistency: Consistency) -> Analysis {
    model
        .check(&history(operations, model), &settings(consistency))
        .unwrap()
}

/// Whether some order of the operations explains all responses and contains `precedes`.
fn has_order(
    model: Model,
    remaining: &[Operation],
    states: &BTreeMap<u32, State>,
    precedes: &dyn Fn(&Operation, &Operation) -> bool,
) -> bool {
    remaining.iter().all(|operation| operation.complete.is_none())
        || (0..remaining.len()).any(|index| {
            let (mut rest, mut states) = (remaining.to_vec(), states.clone());
            let next = rest.remove(index);
            let state = states.entry(next.key).or_default();
            !rest
                .iter()
                .any(|other| other.complete.is_some_and(|end| end < next.invoke) && precedes(other, &next))
                && step(model, state, &next)
                && has_order(model, &rest, &states, precedes)
        })
}

fn holds(operations: &[Operation], model: Model, consistency: Consistency) -> bool {
    let has_order = |operations: &[Operation], precedes: &dyn Fn(&Operation, &Operation) -> bool| {
        has_order(model, operations, &BTreeMap::new(), precedes)
    };
    match consistency {
        Consistency::Linearizable => has_order(operations, &|_, _| true),
        Consistency::Sequential => has_order(operations, &|a, b| a.process == b.process),
        Consistency::OrderedSequential => has_order(operations, &|a, b| {
            a.process == b.process || a.update.is_some() && b.update.is_some()
        }),
        Consistency::Regular => operations.iter().all(|read| {
            let mut alone = operations.to_vec();
            alone.retain(|other| other.update.is_some() || other.invoke == read.invoke);
            has_order(&alone, &|_, _| true)
        }),
    }
}

/// Keeps the operations with the numbers in `core`, and relaxes the others.
fn relaxed(operations: &[Operation], core: &[u32]) -> Vec<Operation> {
    let relax = |(number, operation): (u32, &Operation)| {
        if core.contains(&number) {
            Some(operation.clone())
        } else {
            operation.update.map(|_| Operation {
                invoke: 0,
                complete: None,
                ..operation.clone()
            })
        }
    };
    (0..).zip(operations).filter_map(relax).collect()
}

#[test]
fn verdicts_and_counterexamples_match_brute_force() {
    let seed = crate::tests::seed(20_261_227);
    let mut counts: BTreeMap<(&str, bool), usize> = BTreeMap::new();
    for number in 0..crate::tests::histories(600) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(number);
        let model = MODELS[number as usize % MODELS.len()];
        let store = Store {
            model,
            operations: rng.random_range(3..=8),
            clients: rng.random_range(2..=3),
            keys: rng.random_range(1..=2),
            values: Some(3),
            unknown_share: 0.15,
            wrong_share: 0.5,
        };
        let operations = store.run(&mut rng);
        for consistency in WEAKER {
            let about = format!("seed {seed}, history {number}, {model:?}, {consistency}: {operations:#?}");
            let (analysis, is_valid) = (
                check(&operations, model, consistency),
                holds(&operations, model, consistency),
            );
            let expected = if is_valid {
                Verdict::Valid
            } else {
                Verdict::Invalid
            };
            assert_eq!(
                (analysis.verdict, analysis.violations.is_empty()),
                (expected, is_valid),
                "{about}"
            );
            *counts.entry((consistency.name(), is_valid)).or_default() += 1;
            for violation in &analysis.violations {
                let events = model.counterexample_events(
                    &history(&operations, model),
                    &settings(consistency),
                    violation,
                );
                let lines = events
                    .unwrap()
                    .into_iter()
                    .map(|event| serde_json::to_string(&event).unwrap() + "\n");
                let exported = history::read_bytes(lines.collect::<String>().as_bytes()).unwrap();
                let verdict = model.check(&exported, &settings(consistency)).unwrap().verdict;
                assert_eq!(verdict, Verdict::Invalid, "exported; {about}");
                if consistency.is_compositional() {
                    continue;
                }
                let core: Vec<u32> = violation.core.iter().map(|member| member.operation).collect();
                assert!(violation.shrink.minimal && violation.shrink.verified, "{about}");
                assert!(
                    !holds(&relaxed(&operations, &core), model, consistency),
                    "{about}"
                );
                for index in 0..core.len() {
                    let smaller = [&core[..index], &core[index + 1..]].concat();
                    assert!(
                        holds(&relaxed(&operations, &smaller), model, consistency),
                        "{about}"
                    );
                }
            }
        }
    }
    println!("histories by model and validity: {counts:?}");
    assert!(
        counts.len() == 6 && counts.values().all(|count| *count >= 50),
        "{counts:?}"
    );
}

/// Process, key, and the written value or else the result of a read.
type Turn<'a> = (u32, u32, Result<u32, &'a [u32]>);

/// Operations that follow each other.
fn in_turn(operations: &[Turn<'_>]) -> Vec<Operation> {
    let operation = |(index, (process, key, value)): (u32, &Turn<'_>)| Operation {
        process: *process,
        key: *key,
        update: value.ok(),
        expected: None,
        seen: value.err().unwrap_or_default().to_vec(),
        invoke: 2 * index + 1,
        complete: Some(2 * index + 2),
    };
    (0..).zip(operations).map(operation).collect()
}

#[test]
fn sequentially_consistent_objects_do_not_make_a_sequentially_consistent_history() {
    let operations = in_turn(&[(0, 0, Ok(1)), (1, 1, Ok(1)), (0, 1, Err(&[])), (1, 0, Err(&[]))]);
    for key in [0, 1] {
        let mut alone = operations.clone();
        alone.retain(|operation| operation.key == key);
        assert_eq!(
            check(&alone, Model::CasRegister, Consistency::Sequential).verdict,
            Verdict::Valid
        );
    }
    let analysis = check(&operations, Model::CasRegister, Consistency::Sequential);
    let violation = &analysis.violations[0];
    assert_eq!(
        violation.sentence,
        "No order explains these 4 operations on 2 keys and keeps the order of each client."
    );
    assert_eq!(
        violation.detail[0],
        "Client 0 ran A: write(1) on key 0, then C: read → null on key 1."
    );
}

#[test]
fn a_check_that_reaches_a_limit_is_unknown() {
    let operations = in_turn(&[(0, 0, Ok(1)), (1, 0, Err(&[])), (1, 0, Err(&[]))]);
    for consistency in WEAKER {
        let mut settings = settings(consistency);
        settings.limits.time = Some(std::time::Duration::ZERO);
        let analysis = Model::CasRegister.check(&history(&operations, Model::CasRegister), &settings);
        assert_eq!(analysis.unwrap().verdict, Verdict::Unknown, "{consistency}");
    }
}

#[test]
fn long_histories_of_lagging_replicas_are_decided() {
    let kinds = MODELS.map(|model| (model, None)).into_iter();
    for (seed, (model, values)) in (0..).zip(kinds.chain([(Model::CasRegister, Some(5))])) {
        let store = Store {
            model,
            operations: 1_200,
            clients: 5,
            keys: 8,
            values,
            unknown_share: 0.01,
            wrong_share: 0.0,
        };
        let mut operations = store.run(&mut ChaCha8Rng::seed_from_u64(seed));
        let verdicts = WEAKER.map(|consistency| check(&operations, model, consistency).verdict);
        assert_eq!(
            verdicts,
            [Verdict::Valid, Verdict::Valid, Verdict::Invalid],
            "{model:?}"
        );
        // A late read finds its object empty again.
        let is_read = |operation: &&mut Operation| operation.update.is_none() && operation.complete.is_some();
        operations[..1_000]
            .iter_mut()
            .rfind(is_read)
            .unwrap()
            .seen
            .clear();
        for consistency in WEAKER {
            let analysis = check(&operations, model, consistency);
            assert_eq!(analysis.verdict, Verdict::Invalid, "{model:?}, {consistency}");
            assert!(
                consistency.is_compositional() || analysis.violations[0].core.len() <= 6,
                "{analysis:#?}"
            );
        }
    }
}

#[test]
fn a_violation_of_regularity_states_only_the_rule_of_regularity() {
    for (model, update) in [(Model::CasRegister, "write"), (Model::Decree, "propose")] {
        let events = [
            ("invoke", update, "1"),
            ("ok", update, "1"),
            ("invoke", "read", "null"),
            ("ok", "read", "null"),
        ];
        let line = |(kind, f, value)| format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#);
        let history = ::history::read_bytes(events.map(line).join("\n").as_bytes()).unwrap();
        let rules = |consistency| -> Vec<String> {
            let settings = Settings {
                consistency,
                ..Settings::default()
            };
            let violation = model.check(&history, &settings).unwrap().violations.remove(0);
            Vec::from_iter(violation.rule)
        };
        let (usual, regular) = (rules(Consistency::Linearizable), rules(Consistency::Regular));
        assert_eq!((usual.len(), regular.len()), (1, 1), "{model:?}");
        assert_ne!(usual, regular);
    }
}

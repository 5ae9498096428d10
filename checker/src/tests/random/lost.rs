//! Permanently lost data must be a violation under every model, and must be classified as lost data.
//!
//! Each model gets correct histories with final reads. Then one acknowledged update disappears from all later
//! responses, or one node keeps an old state. The histories are random if the model has a reference
//! implementation.

use super::{Response, Spec, brute, generate, histories, history_of, rng_of, seed};
use crate::{IsolationLevel, Model, Settings, Severity, Verdict};
use history::{Event, EventType, History};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

/// A successful operation: function, argument and response.
type Operation = (&'static str, Value, Value);

/// Updates, and a final read with its correct response and its response after a loss.
struct Case {
    updates: Vec<Operation>,
    /// The final read, with its correct response.
    read: Operation,
    /// The response without the last update.
    lost: Value,
}

impl Case {
    /// The updates, and a minute later a read through each of two nodes with these responses.
    fn events(&self, responses: [&Value; 2]) -> Vec<Event> {
        let (f, argument, _) = &self.read;
        let reads = ["n1", "n2"].into_iter().zip(responses);
        let reads = reads.map(|(node, response)| (60_000, node, f, argument, response));
        let updates = self.updates.iter();
        let updates = updates.map(|(f, argument, response)| (1, "n1", f, argument, response));
        let mut events = Vec::new();
        for ((start_ms, node, f, argument, response), process) in updates.chain(reads).zip(0..) {
            for (kind, value, after_ms) in [(EventType::Invoke, argument, 0), (EventType::Ok, response, 10)] {
                events.push(Event {
                    time: (start_ms + 20 * process + after_ms) * 1_000_000,
                    node: Some(node.to_owned()),
                    ..generate::event(&events, process, kind, f, value.clone())
                });
            }
        }
        events
    }

    /// Checks that the correct history is valid, and that the others have a finding at least as severe as
    /// `mildest`.
    fn check(&self, model: Model, mildest: Severity, history: impl Fn(&[Event]) -> History) {
        let settings = Settings {
            // A level that allows stale reads.
            isolation: IsolationLevel::Serializable,
            ..Settings::default()
        };
        let (right, lost) = (&self.read.2, &self.lost);
        for responses in [[right, right], [lost, lost], [right, lost], [lost, right]] {
            let events = self.events(responses);
            let analysis = model.check(&history(&events), &settings).unwrap();
            let worst = analysis.findings.first();
            let is_right = if responses == [right, right] {
                analysis.verdict == Verdict::Valid && worst.is_none()
            } else {
                analysis.verdict == Verdict::Invalid && worst.is_some_and(|it| it.severity <= mildest)
            };
            let (verdict, events) = (analysis.verdict, generate::show(&events));
            assert!(is_right, "{}: {verdict:?}, {worst:?}\n{events}", model.name());
        }
    }
}

/// Draws up to four updates that each change the result of a read.
fn random_case(spec: &dyn Spec, rng: &mut ChaCha8Rng) -> Option<Case> {
    let (f, argument) = spec.final_read()?;
    let read = |state: &Value| match spec.apply(&mut state.clone(), f, &argument) {
        Response::Ok(response) => response,
        Response::Fail => panic!("the final read fails in {state}"),
    };
    let (mut state, mut updates, mut lost) = (spec.concrete_initial(), Vec::new(), None);
    for number in 0..rng.random_range(1..=4) {
        let (f, argument) = spec.random_operation(number, rng);
        let before = read(&state);
        if let Response::Ok(response) = spec.apply(&mut state, f, &argument)
            && read(&state) != before
        {
            updates.push((f, argument, response));
            lost = Some(before);
        }
    }
    Some(Case {
        updates,
        read: (f, argument.clone(), read(&state)),
        lost: lost?,
    })
}

/// Checks random histories of an object, if it has a final read.
pub fn is_classified_as_data_loss(spec: &dyn Spec) {
    if spec.final_read().is_none() {
        return;
    }
    let count = (histories() / 20).max(20);
    let cases = (0..count).filter_map(|number| random_case(spec, &mut rng_of(seed(), number)));
    let cases: Vec<Case> = cases.collect();
    assert!(!cases.is_empty(), "no update changes the final read");
    for case in cases {
        let lost = history_of(spec, &case.events([&case.lost; 2]));
        assert!(!brute::is_legal(spec, &lost), "brute force finds no loss");
        let mildest = if spec.has_ambiguous_losses() {
            Severity::StaleRead
        } else {
            Severity::DataLost
        };
        case.check(spec.model(), mildest, |events| history_of(spec, events));
    }
}

/// Checks that one wrong response is never called a loss in a history that lasts only a few milliseconds.
pub fn needs_evidence(spec: &dyn Spec) {
    for number in 0..histories() / 4 {
        let events = generate::random(spec, &mut rng_of(seed(), number));
        let settings = Settings {
            strict_fail: spec.strict_fail(),
            ..Settings::default()
        };
        let analysis = spec.model().check(&history_of(spec, &events), &settings).unwrap();
        let has_loss = analysis
            .findings
            .iter()
            .any(|it| it.severity == Severity::DataLost);
        assert!(!has_loss, "{}", generate::show(&events));
    }
}

/// A fixed history for each model that has reads but no reference implementation.
fn fixed_cases() -> Vec<(Model, Case)> {
    let case = |updates: &[Operation], read, lost| Case {
        updates: updates.to_vec(),
        read,
        lost,
    };
    let read = |response: Value| ("read", json!(null), response);
    let add = |number: u8| ("add", json!(number), json!(null));
    let update = |f: &str, number: u8| ("txn", json!([[f, "x", number]]), json!([[f, "x", number]]));
    let x = |value: Value| json!([["r", "x", value]]);
    let read_x = |value: Value| ("txn", x(json!(null)), x(value));
    let decree = [("propose", json!(5), json!(5))];
    let (list, register) = (
        [1, 2].map(|it| update("append", it)),
        [1, 2].map(|it| update("w", it)),
    );
    let (before, after) = (json!({"1": 10, "2": 10}), json!({"1": 5, "2": 15}));
    let transfer = ("transfer", json!({"from": 1, "to": 2, "amount": 5}), json!(null));
    vec![
        (Model::Decree, case(&decree, read(json!(5)), json!(null))),
        (
            Model::EventualSet,
            case(&[add(1), add(2)], read(json!([1, 2])), json!([1])),
        ),
        (
            Model::EventualCounter,
            case(&[add(1), add(1)], read(json!(2)), json!(1)),
        ),
        (
            Model::ListAppend,
            case(&list, read_x(json!([1, 2])), x(json!([1]))),
        ),
        (Model::RwRegister, case(&register, read_x(json!(2)), x(json!(1)))),
        (
            Model::Bank,
            case(&[read(before.clone()), transfer], read(after), before),
        ),
    ]
}

#[test]
fn a_lost_update_is_lost_data_in_models_without_a_reference_implementation() {
    for (model, case) in fixed_cases() {
        // A decision cannot be overwritten, so its loss may be classified as merely undone.
        let mildest = match model {
            Model::Decree => Severity::UpdateUndone,
            _ => Severity::DataLost,
        };
        case.check(model, mildest, super::history);
    }
}

#[test]
fn every_model_has_a_reference_implementation_or_a_fixed_case() {
    // These models detect loss as missing elements, which their own tests cover.
    let without_reads = [Model::Echo, Model::Kafka, Model::TotalQueue];
    // This model orders reads by the revisions of changes, which these cases do not have.
    let by_revision = [Model::Watch];
    // Maelstrom guarantees nothing about the final state for these models.
    let without_end = [Model::ReadUncommitted, Model::ReadCommitted];
    let mut others = [&without_reads[..], &by_revision, &without_end].concat();
    others.extend(fixed_cases().iter().map(|(model, _)| *model));

    let references = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tests/random/references");
    let files = fs::read_dir(references).unwrap();
    let sources = files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap());
    let sources: String = sources.collect();
    let words: Vec<&str> = sources.split([' ', ',', '\n']).collect();
    for model in Model::ALL {
        let word = format!("Model::{model:?}");
        let is_other = others.contains(&model);
        assert!(words.contains(&word.as_str()) != is_other, "{}", model.name());
    }
}

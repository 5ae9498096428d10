//! A verdict depends on what happened, not on how a file spells it or which checker is asked.
//!
//! `CHECKER_RANDOM_HISTORIES` raises the number of histories, and `CHECKER_RANDOM_SEED` selects other histories.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod equal_times;
mod formats;
mod late_writes;
mod store;
mod times;

use checker::{IsolationLevel, Model, Settings, ShrinkBudget, Verdict};
use formats::Format;
use history::{History, Import};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::panic::{RefUnwindSafe, catch_unwind};
use store::{Notation, Operation};

/// The seeds of the random histories.
fn seeds(default_count: u64) -> std::ops::Range<u64> {
    let number = |name| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let first = number("CHECKER_RANDOM_SEED").unwrap_or(0) << 32;
    first..first + number("CHECKER_RANDOM_HISTORIES").unwrap_or(default_count)
}

fn import(text: &str) -> History {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    let imported = Import::default().read(file.path());
    imported.unwrap_or_else(|error| panic!("{error}\n{text}")).history
}

fn verdict(text: &str, model: Model, settings: &Settings) -> Verdict {
    let analysis = model.check(&import(text), settings);
    analysis
        .unwrap_or_else(|error| panic!("{}: {error}\n{text}", model.name()))
        .verdict
}

/// Settings that spend no time on explanations.
fn settings() -> Settings {
    Settings {
        shrink: ShrinkBudget::Nothing,
        ..Settings::default()
    }
}

/// Asserts for all models that the variants of a history have its verdict, and that both verdicts occur.
fn assert_invariant(variants: impl Fn(Model) -> Vec<(Notation, Format)> + RefUnwindSafe) {
    let fails = |model: &Model| catch_unwind(|| assert_model_invariant(*model, &variants(*model))).is_err();
    let failed: Vec<Model> = Model::ALL.into_iter().filter(fails).collect();
    assert_eq!(failed, []);
}

fn assert_model_invariant(model: Model, variants: &[(Notation, Format)]) {
    let mut verdicts = Vec::new();
    let seeds = seeds(8);
    // A bug does not show in every history, so further seeds follow until both verdicts have occurred.
    for seed in seeds.start..seeds.end + 100 {
        let write = |notation, format: Format| format.write(&store::history(model, notation, seed));
        let original = write(Notation::default(), Format::JsonLines);
        let expected = verdict(&original, model, &settings());
        assert!(
            store::has_bug(seed) || expected == Verdict::Valid,
            "{model:?}, seed {seed}\n{original}"
        );
        // To save time, the seeds take turns with the variants.
        let turns = variants.len().min(2);
        for (notation, format) in variants.iter().skip(seed as usize % turns).step_by(turns) {
            let text = write(*notation, *format);
            let found = verdict(&text, model, &settings());
            assert_eq!(found, expected, "{model:?}, seed {seed}\n{original}\n{text}");
        }
        verdicts.push(expected);
        let has_both = verdicts.contains(&Verdict::Valid) && verdicts.contains(&Verdict::Invalid);
        if has_both && seed + 1 >= seeds.end {
            return;
        }
    }
    panic!("{model:?}: {verdicts:?}");
}

#[test]
fn the_verdict_stays_if_integers_become_strings() {
    let notation = |(quotes_keys, quotes_values)| Notation {
        quotes_keys,
        quotes_values,
        ..Notation::default()
    };
    let notations = [(true, false), (false, true), (true, true)].map(notation);
    assert_invariant(|_| notations.map(|notation| (notation, Format::JsonLines)).to_vec());
}

#[test]
fn the_verdict_stays_if_aliases_are_exchanged() {
    let notation = Notation {
        uses_aliases: true,
        ..Notation::default()
    };
    assert_invariant(|_| vec![(notation, Format::JsonLines)]);
}

#[test]
#[ignore = "needs a long run"]
fn soak_the_verdict_stays_in_every_format() {
    let quoted = Notation {
        quotes_keys: true,
        quotes_values: true,
        uses_aliases: false,
    };
    assert_invariant(|model| {
        let formats = Format::ALL
            .into_iter()
            .filter(|format| model != Model::Watch || format.has_subscriptions());
        formats
            .flat_map(|format| [(Notation::default(), format), (quoted, format)])
            .collect()
    });
}

/// Transactions whose reads return any value of their register.
fn arbitrary_transactions(rng: &mut ChaCha8Rng) -> Vec<Operation> {
    let mut written: [Vec<Value>; 2] = [vec![Value::Null], vec![Value::Null]];
    let mut step = |rng: &mut ChaCha8Rng| {
        let key = rng.random_range(0..2);
        if rng.random_bool(0.5) {
            return json!(["r", key, null]);
        }
        let value = json!(written[key].len());
        written[key].push(value.clone());
        json!(["w", key, value])
    };
    let mut transaction = |_| (0..rng.random_range(1..=3)).map(|_| step(rng)).collect();
    let inputs: Vec<Vec<Value>> = (0..3).map(&mut transaction).collect();
    let operation = |(process, input): (u64, Vec<Value>)| {
        let mut output = input.clone();
        for step in output.iter_mut().filter(|step| step[0] == "r") {
            let values = &written[usize::from(step[1] == 1)];
            step[2] = values[rng.random_range(0..values.len())].clone();
        }
        Operation {
            process,
            outcome: ["ok", "ok", "ok", "ok", "fail", "info"][rng.random_range(0..6)],
            times: (1 + process, 10 + process),
            ..Operation::new("txn", Value::Null, input.into(), output.into())
        }
    };
    (0..).zip(inputs).map(operation).collect()
}

#[test]
fn both_checkers_of_the_weakest_isolation_levels_agree() {
    let mut invalid = 0;
    for seed in seeds(400) {
        let text = Format::JsonLines.write(&arbitrary_transactions(&mut ChaCha8Rng::seed_from_u64(seed)));
        for (model, level) in [
            (Model::ReadUncommitted, IsolationLevel::ReadUncommitted),
            (Model::ReadCommitted, IsolationLevel::ReadCommitted),
        ] {
            let mut settings = settings();
            settings.isolation = level;
            let expected = verdict(&text, Model::RwRegister, &settings);
            assert_eq!(
                verdict(&text, model, &settings),
                expected,
                "{model:?}, seed {seed}\n{text}"
            );
            invalid += usize::from(expected == Verdict::Invalid);
        }
    }
    assert!(invalid > 0);
}

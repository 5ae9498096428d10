//! Setting an initial value, and suggesting one.

use crate::model::initial::{Initial, InitialError, as_argument};
use crate::{Analysis, CheckError, Model, Settings, Verdict, check};
use history::History;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// A history with one operation per line: `key f input output`. Operations do not overlap.
fn history(lines: &[&str]) -> History {
    let events = lines.iter().flat_map(|line| {
        let parts: Vec<&str> = line.split(' ').collect();
        let [key, f, value, output] = parts.as_slice() else {
            panic!("{line}");
        };
        [("invoke", value), ("ok", output)].map(|(kind, value)| {
            format!(r#"{{"process":0,"type":"{kind}","f":"{f}","key":{key},"value":{value}}}"#)
        })
    });
    let text = match lines {
        [] => "[]".to_owned(),
        _ => events.collect::<Vec<_>>().join("\n"),
    };
    history::read_bytes(text.as_bytes()).unwrap()
}

fn check_with_initial(lines: &[&str], initial: &str) -> Analysis {
    let mut history = history(lines);
    let initial: Initial = initial.parse().unwrap();
    Model::CasRegister.set_initial(&mut history, &initial).unwrap();
    check(&history, Model::CasRegister).unwrap()
}

const BEGINS_WITH_ZERO: [&str; 4] = [
    "1 read null 0",
    "1 write 5 5",
    "1 read null 5",
    "2 cas [0,3] [0,3]",
];

#[test]
fn a_register_starts_with_the_given_value() {
    assert_eq!(check_with_initial(&BEGINS_WITH_ZERO, "0").verdict, Verdict::Valid);
    assert_eq!(
        check_with_initial(&BEGINS_WITH_ZERO, "1").verdict,
        Verdict::Invalid
    );
    assert_eq!(
        check_with_initial(&["1 read null null"], "0").verdict,
        Verdict::Invalid
    );
    assert_eq!(
        check_with_initial(&["1 read null \"free\""], "free").verdict,
        Verdict::Valid
    );
    assert_eq!(
        check_with_initial(&["1 read null [1]"], "[1]").verdict,
        Verdict::Valid
    );
}

#[test]
fn an_exported_counterexample_writes_the_initial_value() {
    let mut history = history(&["1 write 5 5", "1 read null 0"]);
    let model = Model::CasRegister;
    model
        .set_initial(&mut history, &Initial::from(serde_json::json!(0)))
        .unwrap();
    let analysis = check(&history, model).unwrap();
    let violation = &analysis.violations[0];
    assert_eq!(violation.code, "register.missed-update");
    let held = |line: &String| line.contains("At first, key 1 held 0.");
    assert!(violation.sentences().iter().any(held), "{violation:#?}");
    let events = model
        .counterexample_events(&history, &Settings::default(), violation)
        .unwrap();
    let lines: Vec<String> = events
        .iter()
        .map(|event| serde_json::to_string(event).unwrap())
        .collect();
    let alone = |lines: &[String]| {
        let history = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
        check(&history, model).unwrap()
    };
    // The export starts with a write of 0, so the read value counts as written.
    assert_eq!(alone(&lines).violations[0].code, "register.missed-update");
    assert_eq!(alone(&lines[..2]).verdict, Verdict::Valid);
}

#[test]
fn an_initial_value_that_makes_the_history_valid_is_suggested() {
    let analysis = check(&history(&BEGINS_WITH_ZERO), Model::CasRegister).unwrap();
    assert_eq!(analysis.keys.invalid, 2);
    for violation in &analysis.violations {
        assert!(
            violation.reasons[0].sentence.contains("`--initial 0`"),
            "{violation:#?}"
        );
    }
    for wrong in ["1 read null 0", "3 read null null", "3 read null 7"] {
        let lines: Vec<&str> = BEGINS_WITH_ZERO.into_iter().chain([wrong]).collect();
        let analysis = check(&history(&lines), Model::CasRegister).unwrap();
        let shown = format!("{:?}", analysis.violations);
        assert!(
            !analysis.violations.is_empty() && !shown.contains("--initial"),
            "{shown}"
        );
    }
}

#[test]
fn a_bare_word_is_a_string_and_everything_else_has_to_be_json() {
    assert_eq!("free".parse(), Ok(Initial::from(serde_json::json!("free"))));
    assert_eq!("-3".parse(), Ok(Initial::from(serde_json::json!(-3))));
    assert_eq!("null".parse(), Ok(Initial::from(serde_json::Value::Null)));
    for broken in ["[1", "{a}", "\"a", "a b", ""] {
        assert_eq!(
            broken.parse::<Initial>(),
            Err(InitialError::NotJson(broken.to_owned()))
        );
    }
}

#[test]
fn a_suggested_argument_needs_no_escaping() {
    for (json, suggested) in [
        ("0", Some("0")),
        ("-5", Some("-5")),
        ("\"free\"", Some("free")),
        ("\"true\"", None),
        ("\"a b\"", None),
        ("\"$(reboot)\"", None),
        ("[1,2]", None),
    ] {
        assert_eq!(as_argument(json).as_deref(), suggested, "{json}");
        if let Some(text) = suggested {
            assert_eq!(
                text.parse(),
                Ok(Initial::from(
                    serde_json::from_str::<serde_json::Value>(json).unwrap()
                ))
            );
        }
    }
}

fn check_transactions(
    transactions: &[&str],
    model: Model,
    initial: Option<&str>,
) -> Result<Analysis, CheckError> {
    let lines: Vec<String> = transactions
        .iter()
        .map(|steps| format!("null txn {steps} {steps}"))
        .collect();
    let mut history = history(&lines.iter().map(String::as_str).collect::<Vec<_>>());
    if let Some(initial) = initial {
        model
            .set_initial(&mut history, &initial.parse().unwrap())
            .unwrap();
    }
    check(&history, model)
}

#[test]
fn transactions_start_with_the_given_value() {
    let (first, second) = (r#"[["r",1,0],["w",2,5]]"#, r#"[["r",2,5],["r",1,0]]"#);
    for model in [Model::RwRegister, Model::ReadCommitted, Model::ReadUncommitted] {
        let check = |transactions: &[&str], initial| check_transactions(transactions, model, initial);
        assert_eq!(
            check(&[first, second], Some("0")).unwrap().verdict,
            Verdict::Valid
        );
        let null_read = check(&[first, r#"[["r",3,null]]"#], Some("0")).unwrap();
        assert!(
            null_read.violations[0].sentence.contains("read null"),
            "{null_read:?}"
        );
        let error = check(&[first, r#"[["w",3,0]]"#], Some("0")).unwrap_err();
        assert!(
            error.to_string().contains("writes the value of --initial"),
            "{error}"
        );

        let hint = |transactions: &[&str]| {
            check(transactions, None).unwrap().violations[0]
                .sentences()
                .join(" ")
        };
        assert!(
            hint(&[first, second]).contains("is valid if registers initially hold 0: pass `--initial 0`")
        );
        assert!(!hint(&[first, r#"[["r",3,7]]"#]).contains("--initial"));
        assert!(!hint(&[first, r#"[["r",3,null]]"#]).contains("--initial"));
    }
}

#[test]
fn explanations_of_transactions_show_the_initial_value() {
    let forgetful = [r#"[["r",1,0],["w",1,5],["r",1,0]]"#];
    let analysis = check_transactions(&forgetful, Model::RwRegister, Some("0")).unwrap();
    assert_eq!(
        analysis.violations[0].sentence,
        "A read 0 from 1, but expected 5 after its own earlier steps."
    );
    let stale = [r#"[["r",2,0],["w",1,5]]"#, r#"[["r",1,0]]"#];
    let analysis = check_transactions(&stale, Model::RwRegister, None).unwrap();
    let shown = format!("{:?}", analysis.violations);
    assert!(shown.contains("If registers initially hold 0, pass"), "{shown}");
}

/// By definition, the initial value is the result of a transaction that precedes all others. The model
/// `multi-register`, which is compared with brute force, gives a second opinion.
#[test]
fn an_initial_value_acts_like_a_first_transaction() {
    let mut verdicts = [0, 0];
    for seed in 0..400 {
        let rng = &mut StdRng::seed_from_u64(seed);
        let (mut next, mut held) = (0, [0, 0]);
        let mut step = |rng: &mut StdRng| {
            let key = rng.random_range(0..2);
            match rng.random_range(0..20) {
                0 => format!(r#"["r",{key},null]"#),
                1 | 2 => format!(r#"["r",{key},{}]"#, rng.random_range(0..=next)),
                3..12 => format!(r#"["r",{key},{}]"#, held[key]),
                _ => {
                    next += 1;
                    held[key] = next;
                    format!(r#"["w",{key},{next}]"#)
                }
            }
        };
        let transactions: Vec<String> = (0..4).map(|_| format!("[{},{}]", step(rng), step(rng))).collect();
        let transactions: Vec<&str> = transactions.iter().map(String::as_str).collect();
        let verdict =
            |steps: &[&str], model, initial| check_transactions(steps, model, initial).unwrap().verdict;
        let found = verdict(&transactions, Model::RwRegister, Some("0"));
        let with_setup = [&[r#"[["w",0,0],["w",1,0]]"#], &transactions[..]].concat();
        assert_eq!(
            found,
            verdict(&with_setup, Model::RwRegister, None),
            "{transactions:?}"
        );
        assert_eq!(
            found,
            verdict(&transactions, Model::MultiRegister, Some("0")),
            "{transactions:?}"
        );
        verdicts[usize::from(found == Verdict::Valid)] += 1;
    }
    assert!(verdicts.iter().all(|count| *count > 50), "{verdicts:?}");
}

#[test]
fn other_models_reject_an_initial_value() {
    let mut history = history(&[]);
    let refused = Model::Queue.set_initial(&mut history, &Initial::from(serde_json::json!(0)));
    assert_eq!(refused, Err(InitialError::NotARegister("queue")));
}

//! Setting an initial value, and suggesting one.

use super::{Initial, InitialError, as_argument};
use crate::{Analysis, Model, Options, Verdict, check, counterexample_events};
use history::History;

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
    initial.set(&mut history, Model::CasRegister).unwrap();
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
    Initial::from(serde_json::json!(0))
        .set(&mut history, model)
        .unwrap();
    let analysis = check(&history, model).unwrap();
    let violation = &analysis.violations[0];
    assert_eq!(violation.code, "register.lost-write");
    let held = |line: &String| line.contains("At first, key 1 held 0.");
    assert!(violation.detail.iter().any(held), "{violation:#?}");
    let events = counterexample_events(&history, model, &Options::default(), violation).unwrap();
    let lines: Vec<String> = events
        .iter()
        .map(|event| serde_json::to_string(event).unwrap())
        .collect();
    let alone = |lines: &[String]| {
        let history = history::read_bytes(lines.join("\n").as_bytes()).unwrap();
        check(&history, model).unwrap()
    };
    // The export starts with a write of 0, so the read value counts as written.
    assert_eq!(alone(&lines).violations[0].code, "register.lost-write");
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
    assert_eq!("free".parse(), Ok(Initial("free".into())));
    assert_eq!("-3".parse(), Ok(Initial((-3).into())));
    assert_eq!("null".parse(), Ok(Initial(serde_json::Value::Null)));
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
            assert_eq!(text.parse(), Ok(Initial(serde_json::from_str(json).unwrap())));
        }
    }
}

#[test]
fn other_models_reject_an_initial_value() {
    let mut history = history(&[]);
    let refused = Initial::from(serde_json::json!(0)).set(&mut history, Model::Queue);
    assert_eq!(refused, Err(InitialError::NotARegister("queue")));
}

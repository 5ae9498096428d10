//! A store with one planted bug writes random histories. The checker has to name that cause, or none.

use checker::{Analysis, Family, Kind, Model, Settings, Severity, check};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Cause {
    Lost,
    Stale,
    AppliedTwice,
    ReadTooEarly,
    NeverWritten,
}
use Cause::*;

const UPDATES: u64 = 8;
/// The time between two updates. Stale reads lag by two such periods.
const PERIOD_MS: u64 = 1_000;

/// The function, argument and result of the update with a number.
fn update(model: Model, number: u64) -> (&'static str, Value, Value) {
    let (f, argument) = match model {
        Model::VersionedRegister => return ("write", json!(number), json!({"version": number})),
        Model::CasRegister | Model::MaxRegister => ("write", json!(number)),
        Model::MultiRegister | Model::RwRegister => ("txn", json!([["w", "x", number]])),
        Model::ListAppend => ("txn", json!([["append", "x", number]])),
        Model::AppendString => ("append", json!(format!("<{number}>"))),
        Model::Append => ("append", json!(number)),
        Model::Queue | Model::PriorityQueue | Model::TotalQueue => ("enqueue", json!(number)),
        Model::Stack => ("push", json!(number)),
        _ => ("add", json!(number)),
    };
    (f, argument.clone(), argument)
}

/// The operations that show the applied updates. A collection has already returned `taken` elements, and is emptied.
fn reads(model: Model, log: &[u64], taken: usize) -> Vec<(&'static str, Value, Value)> {
    let transaction = |found: Value| vec![("txn", json!([["r", "x", null]]), json!([["r", "x", found]]))];
    let drain = |f, elements: Vec<&u64>| {
        let results = elements.into_iter().map(Some).chain([None]);
        results.map(|it| (f, Value::Null, json!(it))).collect()
    };
    let result = match model {
        Model::MultiRegister | Model::RwRegister => return transaction(json!(log.last())),
        Model::ListAppend => return transaction(json!(log)),
        Model::Queue | Model::PriorityQueue | Model::TotalQueue => {
            return drain("dequeue", log[taken..].iter().collect());
        }
        Model::Stack => return drain("pop", log[taken..].iter().rev().collect()),
        Model::AppendString => {
            let text = log.iter().fold(String::new(), |text, it| format!("{text}<{it}>"));
            return vec![("get", Value::Null, json!(text))];
        }
        Model::CasRegister => json!(log.last()),
        Model::VersionedRegister => json!(log.last().map(|it| json!({"value": it, "version": it}))),
        Model::MaxRegister => json!(log.iter().max()),
        Model::Counter | Model::EventualCounter => json!(log.iter().sum::<u64>()),
        _ => json!(log),
    };
    vec![("read", Value::Null, result)]
}

/// With an even seed, the history ends with reads after a long pause. Otherwise it ends right after the last update.
fn history(model: Model, cause: Cause, seed: u64) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let victim = if seed < 2 {
        UPDATES
    } else {
        rng.random_range(2..=UPDATES)
    };
    let (has_nodes, marks_final_reads) = (rng.random_bool(0.5), rng.random_bool(0.5));
    let (mut lines, mut taken) = (String::new(), 0);
    for period in (0..=UPDATES).chain(seed.is_multiple_of(2).then_some(60)) {
        let applied = match cause {
            Stale => period.saturating_sub(2),
            ReadTooEarly if period + 1 == victim => victim,
            _ => period,
        };
        let log = Vec::from_iter((1..=applied.min(UPDATES)).flat_map(|number| match cause {
            Lost if number == victim => vec![],
            AppliedTwice if number == victim => vec![number, number],
            NeverWritten if number == victim => vec![number, 99],
            _ => vec![number],
        }));
        let update = (1..=UPDATES).contains(&period).then(|| update(model, period));
        let mut time_ms = period * PERIOD_MS;
        for (f, argument, result) in update.into_iter().chain(reads(model, &log, taken)) {
            let process = rng.random_range(0..3);
            for (kind, value) in [("invoke", argument), ("ok", result)] {
                time_ms += rng.random_range(1..20);
                let event = json!({
                    "process": process, "type": kind, "f": f, "value": value, "time": time_ms * 1_000_000,
                    "node": has_nodes.then(|| format!("n{process}")), "final?": marks_final_reads && period > UPDATES,
                });
                lines += &format!("{event}\n");
            }
        }
        taken = log.len();
    }
    lines
}

/// The causes that fit each claim of an analysis. A claim that only repeats what the clients saw is omitted.
fn claims(analysis: &Analysis) -> Vec<&'static [Cause]> {
    let of_findings = analysis
        .findings
        .iter()
        .map(|it| analysis.model.any().family(it).unwrap());
    let of_violations = analysis
        .violations
        .iter()
        .map(|it| Kind::of(it.code).unwrap().family);
    let causes = |family: &Family| -> Option<&'static [Cause]> {
        Some(match family.description {
            _ if family.severity == Severity::DataLost && family.misses_update => &[Lost],
            "had stale reads" | "seemed empty while holding elements" => &[Stale],
            "showed updates in the wrong order" => &[Stale],
            "returned elements twice" => &[AppliedTwice],
            "returned values that had not been written" if analysis.model == Model::AppendString => {
                &[AppliedTwice, ReadTooEarly, NeverWritten]
            }
            "returned values that had not been written" => &[ReadTooEarly, NeverWritten],
            "returned more than had been added" => &[AppliedTwice, ReadTooEarly, NeverWritten],
            "had dirty reads" | "showed the effect of failed updates" => &[],
            _ => return None,
        })
    };
    of_findings.chain(of_violations).filter_map(causes).collect()
}

#[test]
#[ignore = "needs a long run"]
fn a_finding_names_the_planted_cause_or_none() {
    use Model::*;
    let mut settings = Settings::default();
    settings.is_brief = true;
    let mut problems = Vec::new();
    for (models, recognised) in [
        (
            &[CasRegister, VersionedRegister, MaxRegister][..],
            &[Lost, Stale, ReadTooEarly, NeverWritten][..],
        ),
        (
            &[AppendString, Append, Set, Counter, Queue, PriorityQueue, Stack],
            &[Lost, Stale, AppliedTwice, ReadTooEarly, NeverWritten],
        ),
        (
            &[MultiRegister, ListAppend, RwRegister, EventualSet, TotalQueue],
            &[Lost],
        ),
        (&[EventualCounter], &[]),
    ] {
        for (&model, cause) in models
            .iter()
            .flat_map(|it| [Lost, Stale, AppliedTwice, ReadTooEarly, NeverWritten].map(|cause| (it, cause)))
        {
            let mut is_named = false;
            // These models allow any lag, and expect a history to end with final reads.
            let needs_end = matches!(model, EventualSet | EventualCounter | TotalQueue);
            for seed in (0..6).step_by(1 + usize::from(needs_end)) {
                let text = history(model, cause, seed);
                let analysis = settings
                    .check(&history::read_bytes(text.as_bytes()).unwrap(), model)
                    .unwrap();
                let claims = claims(&analysis);
                is_named |= !claims.is_empty();
                if claims.iter().any(|causes| !causes.contains(&cause)) {
                    let (findings, sentence) = (&analysis.findings, &analysis.violations[0].sentence);
                    problems.push(format!(
                        "{model:?}, {cause:?}, seed {seed}: {findings:?} {sentence}"
                    ));
                }
            }
            if !is_named && recognised.contains(&cause) {
                problems.push(format!("{model:?} never names {cause:?}"));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// The code for a register. Each line has the time in seconds, the node or `nemesis`, the function and the value.
fn code(script: &str) -> &'static str {
    let mut lines = String::new();
    for line in script.split(';') {
        let [time, node, f, value] = line.trim().splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let (process, kinds) = if node == "nemesis" {
            ("\"nemesis\"", ["info"; 2])
        } else {
            ("0", ["invoke", "ok"])
        };
        for kind in kinds {
            lines += &format!(
                r#"{{"process":{process},"node":"{node}","type":"{kind}","f":"{f}","value":{value},"time":{time}000000000}}"#
            );
            lines.push('\n');
        }
    }
    let history = history::read_bytes(lines.as_bytes()).unwrap();
    check(&history, Model::CasRegister).unwrap().violations[0].code
}

#[test]
fn without_final_reads_a_loss_has_to_outlast_the_usual_lag_and_the_faults() {
    let lag = "1 n1 write 1; 5 n2 read null; 6 n2 read 1; 10 n1 write 2";
    assert_eq!(code(&format!("{lag}; 15 n2 read 1")), "register.stale-read");
    assert_eq!(code(&format!("{lag}; 30 n2 read 1")), "register.lost-write");
    let cut = r#"1 nemesis start ["isolated",{"n2":["n1"]}]; 2 n1 write 1"#;
    let healed = format!(r#"{cut}; 9 nemesis stop "network-healed""#);
    for (start, read, expected) in [
        (cut, "30 n2", "missed-update"),
        (cut, "30 n1", "lost-write"),
        (&healed, "9 n2", "missed-update"),
        (&healed, "30 n2", "lost-write"),
        ("1 nemesis unplug null; 2 n1 write 1", "30 n2", "missed-update"),
    ] {
        let script = format!("{start}; {read} read null");
        assert_eq!(code(&script), format!("register.{expected}"), "{script}");
    }
}

#[test]
fn another_write_of_the_same_value_does_not_show_that_a_read_was_stale() {
    let missed = "1 n1 write 1; 2 n1 read null";
    assert_eq!(code(&format!("{missed}; 4 n1 read 1")), "register.stale-read");
    assert_eq!(
        code(&format!("{missed}; 3 n1 write 1; 4 n1 read 1")),
        "register.missed-update"
    );
}

#[test]
fn a_replaced_write_that_no_read_saw_was_stale_only_if_other_writes_lagged_as_long() {
    let lag = "20 n1 write 2; 23 n1 read null; 24 n1 read 2";
    assert_eq!(
        code(&format!("1 n1 write 1; 2 n1 read null; {lag}")),
        "register.stale-read"
    );
    let lag = "20 n1 write 2; 21 n1 read 2; 22 n1 write 3; 25 n1 read 2; 26 n1 read 3";
    assert_eq!(
        code(&format!("1 n1 write 1; 4 n1 read null; {lag}")),
        "register.stale-read"
    );
    assert_eq!(
        code(&format!("1 n1 write 1; 19 n1 read null; {lag}")),
        "register.missed-update"
    );
}

//! Transactions on the built-in minidb: valid at its isolation level, and invalid at a stronger level or with
//! a bug.

use crate::place::{Place, assert_valid_history, err, hunt_violation};
use serde_json::Value;
use test_support::{NAMESPACES, PYTHON, require};

/// Tests the database for a few seconds.
fn run_test(place: &Place, more: &str) -> (Option<i32>, Value) {
    let arguments = "test minidb --node-count 1 --nemesis none --rate 500 --seed 5 --progress none";
    let arguments: Vec<&str> = arguments.split(' ').chain(more.split(' ')).collect();
    place.run_test(&arguments)
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_correct_database_is_valid_at_the_level_of_its_descriptor() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let (_, results) = run_test(&place, "--op-limit 600");
    assert_valid_history(&results, &["txn"]);
    assert_eq!(results["run"]["workload"], "txn");
    let isolation = &results["isolation"];
    assert_eq!(isolation["level"], "strict-serializable");
    assert_eq!(
        isolation["strongest_held"],
        serde_json::json!(["strict-serializable"])
    );
    let (_, results) = run_test(&place, "--workload bank --op-limit 400");
    assert_valid_history(&results, &["transfer", "read"]);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn write_skew_is_found_where_snapshot_isolation_is_taken_for_serializable_and_its_cycle_is_drawn() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let options = "--set isolation=snapshot-isolation --isolation serializable --time-limit 3m --fail-fast";
    let (code, results) = run_test(&place, options);
    assert_eq!(code, Some(1), "{results}");
    let violation = &results["violations"][0];
    assert_eq!(violation["code"], "transactions.G2-item", "{violation}");
    assert_eq!(violation["shrink"]["verified"], true, "{violation}");
    let sentence = violation["sentence"].as_str().unwrap();
    for file in ["junit.xml", "summary.md"] {
        assert!(place.read(file).contains(&sentence[..13]), "{file}: {sentence}");
    }
    let report = place.read("report.html");
    assert!(
        report.contains(r#"class="edge value""#) && report.contains(" missed "),
        "{sentence}"
    );
    // A new check uses the stored level. At the level that it implements, the database is valid.
    let again = place.run(&["check", "latest"]);
    assert_eq!(again.status.code(), Some(1), "{}", err(&again));
    place.expect(0, "check latest --isolation snapshot-isolation --evidence off");
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_bugs_are_reported_with_the_broken_invariant() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    hunt_violation(4, "--set bug=lost-update --time-limit 20 --fail-fast", |it| {
        run_test(&place, it)
    });
    let bank = "--workload bank --set isolation=read-committed --time-limit 20 --fail-fast";
    let results = hunt_violation(4, bank, |it| run_test(&place, it));
    let violation = &results["violations"][0];
    assert_eq!(violation["code"], "bank.wrong-total", "{violation}");
    let sentence = violation["sentence"].as_str().unwrap();
    assert!(sentence.contains("but the total is 800"), "{sentence}");
}

#[test]
fn an_isolation_level_is_refused_where_there_are_no_transactions() {
    let place = Place::new();
    for (arguments, words) in [
        (
            &["test", "--isolation", "serializable"][..],
            "--isolation is for transactions, not for --workload decree",
        ),
        (
            &["test", "minidb", "--isolation", "serialisable"],
            "did you mean `serializable`?",
        ),
    ] {
        let output = place.run(arguments);
        assert_eq!(output.status.code(), Some(254), "{}", err(&output));
        assert!(err(&output).contains(words), "{}", err(&output));
    }
}

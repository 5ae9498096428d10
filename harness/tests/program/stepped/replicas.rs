//! The request of `[replica]`: in steps, after timed faults and in `doctor`.

use crate::place::{Place, err};
use crate::stepped::logs::{changed, example, fixed_program, saved_steps, tutorial};
use test_support::{ETCD, NAMESPACES, NATS, PYTHON, ZOOKEEPER, require};

const TABLE: &str = r#"
[replica]
request = { send = "STATE\n", answers = [{ match = '(\{.*\})', outcome = "ok" }] }
position = "/applied"
value = "/values"
"#;
const VALUES: &str = "self.values";
/// No client can see this difference.
const OTHER_VALUES: &str = "[self.values, NUMBER == 3]";
const SEARCH: &str = "--steps only --jobs 1 --time-limit 5m --round-limit 4 --seed 1";
const TIMED: &str =
    "--workload register --steps off --nemesis none --op-limit 150 --rate 100 --recovery-time 2s";

/// The command that tests the tutorial's Raft, which reports `values`. n3 applies entries up to the index `last`.
fn reporting(place: &Place, values: &str, last: &str, table: &str) -> String {
    require(&[NAMESPACES, PYTHON]);
    let request = "command: str) -> None:\n";
    let state = format!(
        "{request}        if command == 'STATE':\n            state = dict(applied=self.commit_index, values={values}, node=NUMBER)\n            \
         return respond(client, json.dumps(state))\n"
    );
    let applies = format!("while self.commit_index < (min(index, {last}) if NUMBER == 3 else index):");
    let changes = [(request, &*state), ("while self.commit_index < index:", &applies)];
    tutorial(
        place,
        &changed(fixed_program(), &changes),
        &(example("raft.toml") + table),
    )
}

#[test]
fn a_request_without_a_result_is_rejected() {
    let place = Place::new();
    for (change, problem) in [
        ((r"(\{.*\})", "OK"), "replica.request"),
        (("\"/applied\"", "\"applied\""), "replica.position"),
    ] {
        let text = example("raft.toml").replace("python3", "true") + &changed(TABLE.to_owned(), &[change]);
        let error = err(&place.run(&["test", &place.write("raft.toml", &text)]));
        assert!(error.contains(problem), "{error}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn members_that_report_different_values_in_steps_are_invalid_until_the_fix() {
    let place = Place::new();
    let test = reporting(&place, OTHER_VALUES, "index", TABLE);
    let text = place.expect_words(1, &format!("{test} {SEARCH} --shrink-budget 2s"));
    assert!(text.contains("reported different values for position"), "{text}");
    assert!(place.schema("results").is_valid(&place.results()));
    let replay = format!("{test} {}", saved_steps(&place));
    place.expect(1, &replay);
    reporting(&place, VALUES, "index", TABLE);
    place.expect(0, &replay);
    place.expect(
        0,
        &format!("{test} {SEARCH} --nemesis partition,kill --evidence relaxed"),
    );
    assert!(place.read("results.json").contains("the nodes agreed in"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn after_timed_faults_members_have_to_agree_in_one_scope_and_to_catch_up() {
    let place = Place::new();
    // As the leader, n3 would stall the clients too.
    let run = |code, values, last, keys: &str| {
        let test = reporting(&place, values, last, &format!("{TABLE}{keys}"));
        let path = test.strip_prefix("test ").unwrap().replace(".toml", ".py");
        let program = std::fs::read_to_string(&path).unwrap();
        place.write(
            "raft.py",
            &changed(
                program,
                &[("(0.3, 0.6)", "(0.3, 0.6) if NUMBER < 3 else (900, 901)")],
            ),
        );
        // A member that stays behind is no weakness of the test.
        place.expect_words(code, &format!("{test} {TIMED} --unknown pass-weak"))
    };
    run(0, VALUES, "index", "");
    assert!(place.read("results.json").contains("the nodes agreed in"));
    let text = run(1, OTHER_VALUES, "index", "");
    assert!(text.contains("responses to the request of [replica]"), "{text}");
    place.expect(1, "check latest");
    let text = run(0, OTHER_VALUES, "index", "scope = '/node'");
    assert!(text.contains("[replica] compared nothing"), "{text}");
    let text = run(2, VALUES, "2", "");
    assert!(text.contains("member n3 stayed at position 2"), "{text}");
    run(0, VALUES, "2", "may_lag = true");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_member_that_reports_an_old_position_stalls_a_check_of_convergence() {
    let place = Place::new();
    let all = r#""nodes": ["n1", "n2", "n3"]"#;
    let steps = format!(
        r#"{{"starts_cold": true, "seed": 1, "steps": [{{"do": "elect", "nodes": ["n1", "n2"]}},
        {{"do": "fill", {all}, "key": 5, "count": 6}}, {{"do": "converge", {all}, "limit_ms": 2000}}]}}"#
    );
    let options = format!(
        "--no-shrink --round-limit 2 --schedule {}",
        place.write("converge.json", &steps)
    );
    let text = place.expect_words(2, &format!("{} {options}", reporting(&place, VALUES, "2", TABLE)));
    assert!(
        text.contains("STALL") && text.contains("n3 stayed at position 2"),
        "{text}"
    );
    place.expect(
        0,
        &format!("{} {options}", reporting(&place, VALUES, "index", TABLE)),
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn doctor_and_a_test_name_a_pointer_that_leads_to_nothing() {
    let place = Place::new();
    let test = reporting(&place, VALUES, "index", &TABLE.replace("/applied", "/index"));
    let problem = "report its state: the result has nothing at /index";
    let text = place.expect_words(255, &test.replacen("test", "doctor", 1));
    assert!(text.contains(problem), "{text}");
    place.expect(0, &format!("{test} {TIMED}"));
    assert!(
        place
            .read("results.json")
            .contains(&problem.replace("report", "reported"))
    );
}

#[test]
#[ignore = "needs namespaces, Python, etcd, NATS, ZooKeeper"]
fn soak_the_built_in_servers_report_their_replicas_in_steps() {
    require(&[NAMESPACES, PYTHON, ETCD, NATS, ZOOKEEPER]);
    let options = "--node-count 3 --steps only --nemesis partition,terminate --round-limit 3 --time-limit 10m --evidence off --seed 1";
    for system in [
        "etcd",
        "nats --workload register/writes",
        "zookeeper --workload register/writes",
    ] {
        let place = Place::new();
        let text = place.expect_words(0, &format!("test {system} {options}"));
        let results = place.read("results.json");
        assert!(!results.contains("no node reported its state"), "{text}");
        // In three rounds, ZooKeeper's few writes may find each server at another position.
        let is_excused = system.starts_with("zookeeper") && results.contains("no two nodes reported");
        assert!(
            is_excused || results.contains("the nodes agreed in") && !results.contains("compared nothing"),
            "{text}"
        );
    }
}

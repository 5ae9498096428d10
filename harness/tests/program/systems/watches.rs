//! Watches: etcd, ZooKeeper and PostgreSQL are valid, etcd's known bugs are found, and so is each bug planted
//! in minidb or in a Redis that publishes its changes.

use crate::place::{Place, assert_valid_history, err, out, two_at_a_time};
use serde_json::Value;
use test_support::{ETCD, NAMESPACES, POSTGRES, PYTHON, REDIS, ZOOKEEPER, hunt, require};

fn run_test(arguments: &str) -> (Place, Option<i32>, Value) {
    let place = Place::new();
    let arguments: Vec<&str> = arguments.split(' ').collect();
    let (code, results) = place.run_test(&arguments);
    (place, code, results)
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_no_event_of_etcd_is_lost_while_members_are_cut_off_and_killed() {
    require(&[NAMESPACES, ETCD]);
    let (place, _, results) = run_test(
        "test etcd --workload watch --nemesis partition,kill --node-count 3 --rate 300 --time-limit 8 --seed 31 \
         --progress none",
    );
    assert_valid_history(&results, &["write", "read"]);
    let history = place.read("history.jsonl");
    assert!(
        history
            .lines()
            .filter(|line| line.contains(r#""type":"event""#))
            .count()
            > 100
    );
    let schema = place.schema("history");
    let events = history
        .lines()
        .filter(|line| line.contains(r#""f":"watch""#) || line.contains(r#""type":"event""#));
    for line in events.step_by(50) {
        let event: Value = serde_json::from_str(line).unwrap();
        assert!(schema.is_valid(&event), "{line}");
    }
}

#[test]
#[ignore = "needs namespaces, etcd"]
fn soak_the_control_of_etcd_15220_has_its_events_in_order() {
    require(&[NAMESPACES, ETCD]);
    let (_, _, control) =
        run_test("test etcd --schedule etcd-15220-control --time-limit 4 --seed 5 --progress none");
    assert_valid_history(&control, &["write", "read"]);
}

#[test]
#[ignore = "needs namespaces, etcd, luck"]
fn soak_requested_progress_notifications_of_old_etcd_overtake_events() {
    require(&[NAMESPACES, ETCD]);
    let version = std::process::Command::new("etcd")
        .arg("--version")
        .output()
        .unwrap();
    assert!(
        out(&version).contains(" 3.4.23\n"),
        "this test needs the etcd of Debian 12"
    );
    let results = Place::new().hunt(10, "test etcd --schedule etcd-15220 --time-limit 8");
    assert!(
        results["violations"][0]["code"]
            .as_str()
            .unwrap()
            .starts_with("watch."),
        "{results}"
    );
}

fn run_minidb(bug: &str, seed: u64) -> (Place, Option<i32>, Value) {
    // These bugs need two hundred revisions, or a subscriber that resumes.
    let operations = if ["none", "stuck", "resume-gap"].contains(&bug) {
        800
    } else {
        400
    };
    run_test(&format!(
        "test minidb --workload watch --nemesis none --node-count 2 --rate 200 --op-limit {operations} --seed {seed} \
             --set bug={bug} --progress none"
    ))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_watches_of_a_correct_server_are_valid() {
    require(&[NAMESPACES, PYTHON]);

    assert_valid_history(&run_minidb("none", 7).2, &["write", "read"]);
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_every_planted_watch_bug_is_found_and_explained() {
    require(&[NAMESPACES, PYTHON]);
    let mistakes = [
        ("lost-event", "watch.missing-event"),
        ("repeated-event", "watch.repeated-event"),
        ("late-event", "watch.event-order"),
        ("split-transaction", "watch.split-transaction"),
        ("resume-gap", "watch.resume-gap"),
        ("early-progress", "watch.early-progress"),
        ("wrong-value", "watch.different-events"),
        ("stuck", "watch.undelivered"),
    ];
    two_at_a_time(mistakes, |(bug, code)| {
        let is_found = |results: &Value| {
            let violations = results["violations"].as_array().unwrap();
            violations.iter().any(|violation| violation["code"] == code)
        };
        let mut last = None;
        hunt(bug, 6, |seed| is_found(&last.insert(run_minidb(bug, seed)).2));
        let (place, exit, results) = last.unwrap();
        assert_eq!(exit, Some(1), "{bug}: {results}");
        let violations = results["violations"].as_array().unwrap();
        let found = violations
            .iter()
            .find(|violation| violation["code"] == code)
            .unwrap();
        let sentence = found["sentence"].as_str().unwrap();
        assert!(
            sentence.starts_with("Client ") && sentence.contains("revision "),
            "{sentence}"
        );
        let changes = found["stream"]["changes"].as_array().unwrap();
        assert!(
            changes.iter().any(|change| change["is_problem"] == true),
            "{bug}: {changes:?}"
        );
        if bug == "lost-event" {
            assert_history_reproduces(&place, sentence);
        }
    });
}

/// Asserts that the history file alone gives the same verdict, and that exports contain the events.
fn assert_history_reproduces(place: &Place, sentence: &str) {
    let file = place.latest().join("history.jsonl").display().to_string();
    let again = place.run(&["check", &file]);
    assert!(
        out(&again).contains(&sentence[..40]),
        "{}{}",
        out(&again),
        err(&again)
    );
    let table = out(&place.run(&["export", "csv", &file]));
    assert!(
        table.lines().any(|row| row.contains(",event,")),
        "{}",
        &table[..500]
    );
    assert!(
        place
            .read("report.html")
            .contains("What came, and what should have come")
    );
    let unpromised = place.run(&["check", &file, "--promises", "ordered,unique"]);
    assert!(!out(&unpromised).contains(" INVALID "), "{}", out(&unpromised));
}

fn events(place: &Place, f: &str) -> usize {
    let history = place.read("history.jsonl");
    let is_event =
        |line: &&str| line.contains(r#""type":"event""#) && line.contains(&format!(r#""f":"{f}""#));
    history.lines().filter(is_event).count()
}

/// The client records the latest revision that it can read, and the checker verifies that the events had
/// arrived by then.
#[test]
#[ignore = "needs namespaces, ZooKeeper, Python"]
fn soak_a_client_of_zookeeper_is_notified_of_a_change_before_it_can_read_it() {
    require(&[NAMESPACES, ZOOKEEPER, PYTHON]);
    let (place, _, results) = run_test(
        "test zookeeper --workload watch --nemesis none --node-count 3 --concurrency 2n --rate 300 --time-limit 4 \
         --progress none",
    );
    assert_valid_history(&results, &["write", "read"]);
    assert!(events(&place, "write") > 10 && events(&place, "progress") > 10);
}

#[test]
#[ignore = "needs namespaces, PostgreSQL"]
fn soak_notifications_of_postgres_come_in_the_order_of_the_commits() {
    require(&[NAMESPACES, POSTGRES]);
    // With shorter intervals, the primary may be down for most of the run.
    let (place, _, results) = run_test(
        "test postgres --workload watch --nemesis kill:one --nemesis-interval fixed:2s --node-count 2 --rate 300 \
         --concurrency 4n --time-limit 7 --progress none",
    );
    assert_valid_history(&results, &["write", "read"]);
    let (writes, deletes) = (events(&place, "write"), events(&place, "delete"));
    assert!(writes > 50 && deletes > 10, "{writes}, {deletes}: {results}");
}

/// As in `docs/reference/watches.md`, but some changes are not published.
const PUBLISHED: &str = r#"
name = "published"
description = "Redis that publishes its changes"

[settings]
silent_every = "1000000"

[node]
command = ["redis-server", "--bind", "{ip}", "--dir", "{data}", "--save", "", "--protected-mode", "no"]

[node.ready]
port = 6379
command = ["PING"]
reply = "+PONG"

[workload.watch]
promises = ["ordered", "unique", "reliable", "linearizable"]

[workload.watch.write]
port = 6379
command = ["EVAL", """
local revision = redis.call('INCR', 'revision')
redis.call('SET', KEYS[1], ARGV[1])
if revision % {settings.silent_every} > 0 then
  local change = { key = tonumber(KEYS[1]), value = tonumber(ARGV[1]), revision = revision }
  redis.call('PUBLISH', 'changes', cjson.encode(change))
end
return revision""", "1", "{key}", "{value}"]
answers = [{ reply = ":*", outcome = "ok", revision = "" }]

[workload.watch.read]
port = 6379
command = ["GET", "{key}"]
answers = [{ reply = ["$*", "_"], outcome = "ok", value = "" }]

[workload.watch.watch-all]
port = 6379
command = ["SUBSCRIBE", "changes"]
events = [
  { where = { "/0" = "message" }, event = "write", key = "/2/key", value = "/2/value", revision = "/2/revision" },
  { event = "ignore" },
]
"#;

#[test]
#[ignore = "needs namespaces, Redis"]
fn soak_a_descriptor_can_subscribe_over_resp() {
    require(&[NAMESPACES, REDIS]);
    let place = Place::new();
    let file = place.write("published.toml", PUBLISHED);
    let run = |more: &str| {
        let arguments = "--node-count 1 --nemesis none --rate 300 --time-limit 2 --progress none";
        let arguments = arguments.split(' ').chain(more.split_whitespace());
        let arguments: Vec<&str> = ["test", &file].into_iter().chain(arguments).collect();
        place.run_test(&arguments)
    };
    assert_valid_history(&run("").1, &["write", "read"]);
    assert!(events(&place, "write") > 50);
    let (code, results) = run("--set silent_every=20");
    assert_eq!(code, Some(1), "{results}");
    assert_eq!(
        results["violations"][0]["code"], "watch.missing-event",
        "{results}"
    );
    assert_valid_history(
        &run("--set silent_every=20 --promises ordered,unique").1,
        &["write", "read"],
    );
}

//! Faults that target the primary: the nodes are queried when the fault begins, the schedule records which
//! node was the primary, and a run in which no node claims the role is not valid.

use crate::place::{Place, Run};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use test_support::{NAMESPACES, require};

/// The built-in Paxos, which has no leader, with a `[node.primary]` query that selects some nodes.
pub fn descriptor(place: &Place, primary: &str) -> String {
    let paxos = concat!(env!("CARGO_MANIFEST_DIR"), "/../cluster/systems/paxos.toml");
    let text = std::fs::read_to_string(paxos).unwrap();
    place.write("system.toml", &format!("{text}\n[node.primary]\n{primary}\n"))
}

fn schedule(run: &Run) -> Vec<Value> {
    let schedule: Value = serde_json::from_str(&run.read("schedule.json")).unwrap();
    schedule["faults"].as_array().unwrap().clone()
}

const LOAD: [&str; 6] = ["--op-limit", "500", "--rate", "100", "--seed", "6"];

/// A primary query, by exit code, that succeeds only on `node`. The long timeout allows for a busy machine.
pub fn only(node: &str) -> String {
    format!("command = [\"test\", \"{{node}}\", \"=\", \"{node}\"]\ntimeout_ms = 5000")
}

#[test]
#[ignore = "needs namespaces"]
fn soak_faults_hit_the_primary_and_a_replay_hits_the_primary_of_its_own_run() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let file = descriptor(&place, &only("n3"));
    // The gaps let a busy machine end each fault before the next begins.
    let load = ["--time-limit", "14", "--rate", "100", "--seed", "6"];
    let faults = json!([
        // These faults name n3, although it is the primary. The second relies on the first's query, because
        // the first pauses the only node that would claim the role.
        {"group": 1, "start_ms": 700, "end_ms": 800, "fault": {"kind": "pause", "nodes": ["n3"]}},
        {"group": 1, "start_ms": 2500, "end_ms": 2600, "fault": {"kind": "pause", "nodes": ["n3"]}},
        {"start_ms": 4500, "end_ms": 4600, "fault": {"kind": "pause", "nodes": ["primary"]}},
        {"start_ms": 6500, "end_ms": 7500, "fault": {"kind": "partition", "shape": "primary",
            "sides": [["primary"], ["others"]], "cut": [["primary", "others"], ["others", "primary"]]}},
        {"start_ms": 9000, "end_ms": 9200, "fault": {"kind": "kill", "nodes": ["primary"]}},
    ]);
    let run = place.run_schedule(&faults, &[&[file.as_str()], &load[..]].concat());
    run.assert_no_violation();
    let beginnings = |run: &Run| -> Vec<String> {
        let begun = (1..=5)
            .map(|id| run.fault(id))
            .filter(|fault| fault["started_s"].is_f64());
        begun
            .map(|fault| fault["beginning"].as_str().unwrap().to_owned())
            .collect()
    };
    let cut = "cut between n3 and n1 n2 n4 n5 (primary)";
    assert_eq!(
        beginnings(&run),
        ["pause n3", "pause n3", "pause n3", cut, "kill n3"],
        "{}",
        run.text
    );
    for id in 3..=5 {
        let evidence = Run::evidence(run.fault(id));
        assert!(evidence.starts_with("n3 claims to be the primary"), "{evidence}");
    }

    // The schedule keeps the roles, and records which node had them.
    let executed = schedule(&run);
    assert_eq!(executed.len(), 5);
    for (planned, original) in executed.iter().zip(faults.as_array().unwrap()) {
        assert_eq!(planned["fault"], original["fault"]);
        assert_eq!(planned["was_primary"], "n3", "{planned}");
        let lasts_ms =
            |planned: &Value| planned["end_ms"].as_u64().unwrap() - planned["start_ms"].as_u64().unwrap();
        assert_eq!(lasts_ms(planned), lasts_ms(original), "{planned}");
    }
    let elsewhere = Place::new();
    let other = descriptor(&elsewhere, &only("n1"));
    let stored = run.directory.join("schedule.json").display().to_string();
    let again = elsewhere.run(&[&[other.as_str(), "--schedule", &stored], &load[..]].concat());
    again.assert_no_violation();
    let cut = "cut between n1 and n2 n3 n4 n5 (primary)";
    assert_eq!(
        beginnings(&again),
        ["pause n1", "pause n1", "pause n1", cut, "kill n1"],
        "{}",
        again.text
    );
    for id in [1, 2] {
        let evidence = Run::evidence(again.fault(id));
        assert!(evidence.starts_with("n1 is the primary, as n3 was"), "{evidence}");
    }

    // The primary is monitored during the whole run.
    let claims = run.results["primary"]["claims"].as_array().unwrap();
    assert!(
        !claims.is_empty() && claims.iter().all(|claim| claim["node"] == "n3"),
        "{claims:?}"
    );
    let sentence = "The primary never changed, so failover was not exercised.";
    assert!(run.text.contains(sentence), "{}", run.text);
    let page = run.read("report.html");
    assert!(page.contains("n3 claims to be the primary") && page.contains(sentence));
}

#[test]
#[ignore = "needs namespaces"]
fn changes_of_the_primary_are_counted_and_half_of_the_clients_follow_it() {
    require(&[NAMESPACES]);
    let place = Place::new();
    // n1 and n2 lead in turn, for two seconds each.
    let turns = r#"command = ["sh", "-c", "[ $(($(date +%s) / 2 % 2 + 1)) = {index} ]"]"#;
    let log = "log = \"^listening on\"";
    let file = descriptor(&place, &format!("{turns}\ntimeout_ms = 5000\n{log}"));
    // Without its event, the fault would last until the end of the run. The event may occur immediately, so
    // the time after it has to suffice for some packets.
    let faults = json!([
        {"start_ms": 100, "end_ms": 60_000, "until": {"new-primary": {"then_ms": 900}},
         "fault": {"kind": "packet", "links": [["others", "primary"]], "effect": {"does": "late", "apart_ms": 20}}},
    ]);
    let run = place.run_schedule(&faults, &[&[file.as_str()], &LOAD[..]].concat());
    run.assert_no_violation();
    let late = run.fault(1);
    let evidence = Run::evidence(late);
    assert!(evidence.contains(" had led for 900 ms"), "{evidence}");
    assert!(evidence.contains(" packets held on "), "{evidence}");
    assert_eq!(late["confirmed"], true, "{late}");
    // Every node prints its line when it starts.
    let history = run.read("history.jsonl");
    let logged = history
        .lines()
        .filter(|line| line.contains(r#""f":"primary-log""#));
    assert_eq!(logged.count(), 5);
    assert!(
        run.results["primary"]["changes"].as_u64() >= Some(1),
        "{}",
        run.text
    );
    assert!(run.read("report.html").contains("The primary changed "));

    let clients = run.results["run"]["clients"].as_u64().unwrap();
    let mut nodes = vec![BTreeSet::new(); clients as usize];
    for line in run.read("history.jsonl").lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        if let (Some(process), Some(node)) = (event["process"].as_u64(), event["node"].as_str()) {
            nodes[(process % clients) as usize].insert(node.to_owned());
        }
    }
    let (staying, following) = nodes.split_at(nodes.len() / 2);
    assert!(staying.iter().all(|nodes| nodes.len() <= 1), "{nodes:?}");
    let leaders = ["n1", "n2"].map(str::to_owned);
    let has_followed = |nodes: &&BTreeSet<String>| leaders.iter().all(|leader| nodes.contains(leader));
    assert!(
        following.iter().filter(has_followed).count() > following.len() / 2,
        "{nodes:?}"
    );
}

#[test]
#[ignore = "needs namespaces"]
fn soak_random_faults_query_the_primary_each_time() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let file = descriptor(&place, &only("n2"));
    // A schedule for a longer time limit has only one kill in these seconds.
    let load = ["--time-limit", "5", "--rate", "100", "--seed", "6"];
    let run = place.run(&[&[file.as_str(), "--nemesis", "kill:primary"], &load[..]].concat());
    run.assert_no_violation();
    let hit = |fault: &&Value| fault["started_s"].is_f64();
    assert!(run.faults().iter().filter(hit).count() > 1, "{}", run.text);
    for fault in run.faults() {
        let beginning = fault["beginning"].as_str().unwrap();
        assert!(
            !["n1", "n3", "n4", "n5"].iter().any(|it| beginning.contains(it)),
            "{fault}"
        );
        if hit(&fault) {
            assert!(beginning.ends_with(" n2"), "{fault}");
        }
    }
}

#[test]
#[ignore = "needs namespaces"]
fn soak_several_claimed_primaries_are_hit_in_turn() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let file = descriptor(&place, "url = \"http://{ip}:7000/health\"\ntimeout_ms = 5000");
    let pause = |start_ms: u64| {
        json!({
            "start_ms": start_ms, "end_ms": start_ms + 100, "fault": {"kind": "pause", "nodes": ["primary"]},
        })
    };
    let faults = json!([pause(300), pause(2000), pause(3700)]);
    let run = place.run_schedule(&faults, &[&[file.as_str()], &LOAD[..]].concat());
    run.assert_no_violation();
    for (id, node) in [(1, "n2"), (2, "n3"), (3, "n4")] {
        let evidence = Run::evidence(run.fault(id));
        let words = format!("n1 and n2 and n3 and n4 and n5 claim to be the primary, {node} is hit");
        assert!(evidence.starts_with(&words), "{evidence}");
        assert_eq!(run.fault(id)["beginning"], format!("pause {node}"));
    }
}

#[test]
#[ignore = "needs namespaces"]
fn soak_without_a_primary_faults_are_skipped_and_the_run_is_not_valid() {
    require(&[NAMESPACES]);
    let place = Place::new();
    // Negative responses are tested in cluster/descriptor/tests/descriptor/primary.rs.
    for (primary, said) in [
        ("command = [\"false\"]", "n1: exit status 1; n2: exit status 1"),
        (
            "command = [\"sleep\", \"1000\"]\ntimeout_ms = 200",
            "n1: no response within 200 ms",
        ),
        (
            "command = [\"no-such-program\"]",
            "n1: no-such-program: No such file",
        ),
        ("port = 7000\ncommand = [\"ROLE\"]\nreply = \"*\"", "n1: "),
    ] {
        let file = descriptor(&place, primary);
        let nemesis = ["--nemesis", "kill:primary", "--time-limit", "2"];
        let run = place.run(&[&[file.as_str()], &nemesis[..], &["--rate", "50", "--seed", "6"]].concat());
        assert_eq!(run.code, Some(2), "{primary}: {}", run.text);
        assert!(
            run.faults().iter().all(|fault| fault["started_s"].is_null()),
            "{}",
            run.text
        );
        let evidence = Run::evidence(&run.faults()[0]);
        assert!(
            evidence.starts_with("no node claims to be the primary within "),
            "{evidence}"
        );
        assert!(evidence.contains(said), "{evidence}");
        let (ok, _) = run.rule("faults-took-effect");
        assert!(!ok);
        assert!(
            run.read("schedule.json").contains("\"primary\""),
            "it is still not known who it is"
        );
    }
}

//! Requests of an operator, changes of membership, retries and fills, in steps and under timed faults.

use crate::place::{Place, ROOT, out, wait_until};
use crate::stepped::logs::{changed, example, fixed_program, saved_steps, subject, tutorial};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use std::collections::HashSet;
use std::process::Stdio;
use test_support::{CURL, GO, NAMESPACES, PYTHON, require};

/// Asserts the rate at which the search finds a violation, and returns the output of the last find.
fn hunt(place: &Place, test: &str) -> String {
    let search = "--steps only --round-limit 80 --time-limit 7m --fail-fast --no-shrink";
    place.hunt(6, &format!("{test} {search}"));
    let shown = out(&place.run(&["show", "latest"]));
    Vec::from_iter(shown.split_whitespace()).join(" ")
}

/// The command that tests the Raft in Go with all these keys.
fn operated(place: &Place) -> String {
    require(&[NAMESPACES, GO]);
    subject(place, "raft").replace("raft.toml", "operated.toml")
}

fn step_file(place: &Place, steps: &[Value]) -> String {
    format!(
        "--schedule {}",
        place.write(
            "steps.json",
            &json!({"starts_cold": true, "steps": steps}).to_string()
        )
    )
}

#[test]
#[ignore = "needs namespaces, Go, luck"]
fn soak_bugs_in_retries_transfers_and_removals_get_stories_that_the_correct_program_passes() {
    let place = Place::new();
    let test = operated(&place);
    for (bug, parts) in [
        (
            "snapshot-without-sessions",
            ["loses its response", "is retried on"],
        ),
        ("lease-during-transfer", ["operator asks", "transfer(n"]),
        ("overlapping-changes", ["operator asks", "remove(n"]),
    ] {
        let text = hunt(
            &place,
            &format!("{test} --set bug={bug} --nemesis partition,kill,member"),
        );
        let report = place.read("report.html");
        assert!(
            parts
                .iter()
                .all(|part| text.contains(part) && report.contains(part)),
            "{text}"
        );
        assert!(place.schema("results").is_valid(&place.results()));
        place.expect(0, &format!("{test} {}", saved_steps(&place)));
    }
}

#[test]
#[ignore = "needs namespaces, Go"]
fn soak_the_step_file_of_each_reported_bug_fails_only_with_that_bug() {
    let place = Place::new();
    let test = operated(&place);
    for (bug, code, verdict) in [
        ("pre-vote-hides-term", 2, "STALL"),
        ("change-before-empty-entry", 1, "INVALID"),
        ("leaving-candidate-counts-itself", 1, "INVALID"),
        ("transfer-blocks-next-term", 2, "STALL"),
        ("read-joins-round", 1, "INVALID"),
        ("lease-on-rejection", 1, "INVALID"),
        ("sessions-expire", 1, "INVALID"),
        ("restart-revives-tail", 1, "INVALID"),
        ("install-lowers-term", 1, "INVALID"),
        ("install-keeps-conflict", 2, "STALL"),
        ("lost-snapshot-pauses", 2, "STALL"),
        ("compacted-heartbeat", 2, "CRASH"),
    ] {
        let file = format!("{ROOT}/harness/tests/subjects/raft/steps/{bug}.json");
        let reads = if bug.starts_with("lease-") {
            "lease"
        } else {
            "index"
        };
        let replay = format!("{test} --no-shrink --set reads={reads} --schedule {file}");
        place.expect(0, &replay);
        let text = place.expect_words(code, &format!("{replay} --set bug={bug}"));
        assert!(text.contains(verdict), "{bug}: {text}");
    }
}

#[test]
#[ignore = "needs namespaces, Go"]
fn soak_a_removed_leader_that_stays_in_office_is_a_stall() {
    let place = Place::new();
    let check = json!({"do": "serve", "nodes": ["n1", "n2", "n3"], "limit_ms": 3000});
    let mut steps = vec![json!({"do": "wait", "node": "n1"}), check.clone()];
    steps.extend([
        json!({"do": "operate", "node": "n1", "request": "remove", "member": "n1"}),
        check,
    ]);
    let test = format!("{} --no-shrink {}", operated(&place), step_file(&place, &steps));
    place.expect(0, &test);
    let text = place.expect_words(2, &format!("{test} --set bug=removed-leader-stays"));
    assert!(
        text.contains("STALL No write succeeded on n1, n2 and n3"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Go"]
fn a_smaller_majority_has_to_serve_once_all_members_know_of_the_removal() {
    let place = Place::new();
    let test = operated(&place) + " --node-count 4 --no-shrink";
    let all = ["n1", "n2", "n3", "n4"];
    let file = |informed: &[&str]| {
        let steps = [
            json!({"do": "wait", "node": "n1"}),
            json!({"do": "serve", "nodes": all}),
            json!({"do": "operate", "node": "n1", "request": "remove", "member": "n4"}),
            json!({"do": "fill", "nodes": informed, "key": 2, "count": 3}),
            json!({"do": "serve", "nodes": ["n1", "n2"], "limit_ms": 1000}),
        ];
        step_file(&place, &steps)
    };
    let text = place.expect_words(2, &format!("{test} {}", file(&all[..2])));
    assert!(
        text.contains("the liveness check ended without a result, because its nodes are no majority"),
        "{text}"
    );

    let test = format!("{test} {}", file(&all[..3]));
    place.expect(0, &test);
    let text = place.expect_words(2, &format!("{test} --set bug=quorum-never-shrinks"));
    for part in [
        "no member lists n4 any more",
        "STALL No write succeeded on n1 and n2",
        "only n3 was silent, after the removal of n4",
    ] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
#[ignore = "needs namespaces, Go"]
fn a_leader_that_completes_writes_but_no_read_is_a_stall() {
    let place = Place::new();
    let steps = [
        json!({"do": "wait", "node": "n1"}),
        json!({"do": "serve", "nodes": ["n1", "n2"]}),
        json!({"do": "fill", "nodes": ["n1", "n2"], "key": 2, "count": 9}),
        json!({"do": "drop", "from": "n1", "to": "n3"}),
        // Only n3 has these writes, so n2 cannot win.
        json!({"do": "fill", "nodes": ["n1", "n3"], "key": 5, "count": 2}),
        json!({"do": "serve", "nodes": ["n3", "n2"], "limit_ms": 3000}),
    ];
    let test = format!("{} --no-shrink {}", operated(&place), step_file(&place, &steps));
    place.expect(0, &test);
    let text = place.expect_words(2, &format!("{test} --set bug=reads-hang-after-install"));
    assert!(text.contains("STALL No read succeeded on n2 and n3"), "{text}");
    assert!(place.schema("results").is_valid(&place.results()));
}

#[test]
#[ignore = "needs namespaces, Go, luck"]
fn soak_a_snapshot_after_a_hundred_entries_is_reached_in_one_step() {
    require(&[NAMESPACES, GO]);
    let place = Place::new();
    let test = subject(&place, "raft") + " --set snapshot_every=100 --set max_entries=64";
    let text = hunt(&place, &format!("{test} --set bug=snapshot-not-applied"));
    assert!(text.contains("exchange all messages"), "{text}");
    place.expect(0, &format!("{test} {}", saved_steps(&place)));
}

#[test]
#[ignore = "needs namespaces, Go"]
fn soak_the_correct_program_is_valid_with_and_without_steps() {
    let place = Place::new();
    let test = operated(&place) + " --workload cas-register --seed 1";
    place.expect(
        0,
        &format!("{test} --nemesis partition,kill,member --steps only --time-limit 10m --round-limit 30"),
    );
    let reached = place.results()["search"]["plans_reached"].to_string();
    assert!(
        ["retry", "transfer", "remov"]
            .iter()
            .all(|plan| reached.contains(plan)),
        "{reached}"
    );
    place.expect(
        0,
        &format!("{test} --nemesis partition --steps off --time-limit 8 --rate 50 --evidence off"),
    );
    assert!(place.read("history.jsonl").contains(r#""request":"transfer""#));
}

#[test]
#[ignore = "needs namespaces, Go"]
fn timed_faults_replace_a_leader_whose_followers_refuse() {
    let place = Place::new();
    let test = operated(&place);
    // The first leader stays until it is removed, so one of these faults hits it.
    let fault = |node: u64| json!({"start_ms": 1000 * node, "end_ms": 1000 * node + 900, "fault": {"kind": "member", "nodes": [format!("n{node}")]}});
    let faults = [1, 2, 3].map(fault);
    let file = place.write("faults.json", &json!({ "faults": faults }).to_string());
    let test = format!("{test} --schedule {file} --time-limit 10m --rate 5 --evidence off");
    let mut command = place.command(&Vec::from_iter(test.split(' ')));
    let run = command
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    wait_until("three replacements", || {
        let history = std::fs::read_to_string(place.store().join("current/history.jsonl"));
        history.is_ok_and(|text| text.matches("lists 3 members").count() == 3)
    });
    kill(Pid::from_raw(run.id().cast_signed()), Signal::SIGINT).unwrap();
    let output = run.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", out(&output));
}

#[test]
#[ignore = "needs namespaces, Go"]
fn a_step_file_cannot_wipe_a_member_or_demand_progress_of_a_removed_node() {
    let place = Place::new();
    let test = operated(&place);
    let change = |request| json!({"do": "operate", "node": "n1", "request": request, "member": "n3"});
    let at_member = |request| json!({"do": "operate", "node": "n3", "request": request});
    let serve = |nodes: &[&str]| json!({"do": "serve", "nodes": nodes});
    let fill = |nodes: &[&str]| json!({"do": "fill", "nodes": nodes, "count": 6});
    let heartbeat = json!({"do": "wait", "node": "n1"});
    let mut steps = vec![
        heartbeat.clone(),
        serve(&["n1", "n2", "n3"]),
        change("remove"),
        change("add"),
        at_member("join"),
        fill(&["n1", "n2"]),
    ];
    let file = step_file(&place, &[&steps[..], &[serve(&["n2", "n3"])]].concat());
    let text = place.expect_words(2, &format!("{test} {file}"));
    assert!(
        text.contains("the liveness check ended without a result, because its nodes are no majority"),
        "{text}"
    );

    steps.extend([
        change("add"),
        fill(&["n1", "n2"]),
        at_member("join"),
        heartbeat,
        fill(&["n1", "n2", "n3"]),
        at_member("confirm"),
        serve(&["n2", "n3"]),
    ]);
    place.expect(0, &format!("{test} {}", step_file(&place, &steps)));
    let results = place.results();
    let calls = results["steps"]["operator_calls"].as_array().unwrap();
    assert_eq!(
        Vec::from_iter(calls.iter().map(|call| call["outcome"] != "fail")),
        [true, false, false, true, true, true]
    );
}

#[test]
#[ignore = "needs namespaces, Go, curl"]
fn a_new_member_starts_without_being_listed_and_counts_once_it_lists_itself() {
    require(&[CURL]);
    let place = Place::new();
    let test = operated(&place);
    let change = |request| json!({"do": "operate", "node": "n1", "request": request, "member": "n3"});
    let at_member = |request| json!({"do": "operate", "node": "n3", "request": request});
    let fill = |nodes: &[&str]| json!({"do": "fill", "nodes": nodes, "count": 6});
    let heartbeat = json!({"do": "wait", "node": "n1"});
    // n2 never hears of the addition.
    let steps = [
        heartbeat.clone(),
        json!({"do": "serve", "nodes": ["n1", "n2", "n3"]}),
        change("remove"),
        fill(&["n1", "n2"]),
        change("add"),
        at_member("join"),
        at_member("confirm"),
        heartbeat,
        fill(&["n1", "n3"]),
        at_member("confirm"),
        json!({"do": "drop", "from": "n1", "to": "n2"}),
        json!({"do": "serve", "nodes": ["n2", "n3"]}),
    ];
    let outcomes = |test: &str, code| {
        place.expect(code, &format!("{test} {}", step_file(&place, &steps)));
        let results = place.results();
        let calls = results["steps"]["operator_calls"].as_array().unwrap();
        Vec::from_iter(calls.iter().map(|call| call["outcome"] != "fail"))
    };
    assert_eq!(outcomes(&test, 0), [true, true, true, false, true]);

    // A command-line client can send the same requests. Its output counts only if it succeeds.
    let path = test.split(' ').nth(1).unwrap();
    let with_client = |script: &str| {
        let curl = |method, url| {
            let request = format!("\"http://{{ip}}:8080/{url}\"");
            let post = if method == "POST" {
                "method = \"POST\"\n"
            } else {
                ""
            };
            (
                format!("{post}url = {request}"),
                format!("command = [\"sh\", \"{{dir}}/client.sh\", \"{method}\", {request}]"),
            )
        };
        let changes = [
            curl("GET", "members"),
            curl("POST", "remove?id={id}"),
            curl(
                "POST",
                "add?id={member_joins}0{member_index}&address={member_ip}:7000",
            ),
        ];
        let changes = changes.each_ref().map(|(from, to)| (from.as_str(), to.as_str()));
        let descriptor = changed(std::fs::read_to_string(path).unwrap(), &changes);
        place.write("client.sh", script);
        test.replace(path, &place.write("commands.toml", &descriptor))
    };
    let curl = r#"curl --silent --fail --noproxy '*' --request "$1" "$2""#;
    assert_eq!(outcomes(&with_client(curl), 0), [true, true, true, false, true]);
    assert_eq!(outcomes(&with_client(&format!("{curl}; exit 1")), 0), [false; 5]);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_request_is_sent_twice_only_with_the_key_and_a_futile_operator_is_named() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let request = "command: str) -> None:\n";
    // Followers leave the outcome unknown, but apply nothing.
    let logs = format!("{request}        print(command)\n        command = command.split(' #')[0]\n");
    let program = changed(
        fixed_program(),
        &[(request, &logs), ("\"NOT_LEADER\"", "\"UNKNOWN\"")],
    );
    let operator = "[operator.move]\nsend = \"MOVE {member} 500{member_index}\\n\"\nanswers = [{ match = 'MOVED', outcome = 'ok' }]\n";
    for retries in [false, true] {
        let keys = format!("{operator}[workload.register]\nretries = {retries}\n");
        let changes = [
            ("[workload.register]\n", keys.as_str()),
            ("{key} {value}\\n", "{key} {value} #{client}.{request}\\n"),
        ];
        let test = tutorial(&place, &program, &changed(example("raft.toml"), &changes));
        let text = place.expect_words(
            0,
            &format!("{test} --workload register --nemesis none --op-limit 70 --rate 10 --client-timeout 5s --evidence off"),
        );
        assert!(text.contains("But [operator.move] never succeeded"), "{text}");
        let log = ["n1", "n2", "n3"]
            .map(|node| place.read(&format!("nodes/{node}/stdout.log")))
            .concat();
        assert!(
            (1..=3).any(|node| log.contains(&format!("MOVE n{node} 500{node}"))),
            "{log}"
        );
        let ids = Vec::from_iter(log.lines().filter_map(|line| Some(line.split_once(" #")?.1)));
        assert_eq!(
            ids.iter().collect::<HashSet<_>>().len() < ids.len(),
            retries,
            "{log}"
        );
    }
}

#[test]
fn a_step_that_the_descriptor_lacks_is_refused_with_the_remedy() {
    let place = Place::new();
    let test = tutorial(
        &place,
        "",
        &changed(example("raft.toml"), &[("\"python3\"", "\"sh\"")]),
    );
    for (step, remedy) in [
        (
            json!({"do": "operate", "node": "n1", "request": "move"}),
            "[operator] has no request \"move\"",
        ),
        (
            json!({"do": "operate", "node": "n1", "request": "join"}),
            "needs [node.member]",
        ),
        (
            json!({"do": "call", "node": "n1", "f": "write", "argument": 1, "attempt": "retry"}),
            "needs `retries = true`",
        ),
        (
            json!({"do": "fill", "nodes": ["n1"], "count": 0}),
            "from 1 to 1000",
        ),
    ] {
        let text = place.expect_words(254, &format!("{test} {}", step_file(&place, &[step])));
        assert!(text.contains("step 1: ") && text.contains(remedy), "{text}");
    }
}

//! Stepped rounds of replicated logs: the default test of a store, its story, step files, and the way back to timed
//! faults. `nemesis/steps/benchmark` measures the rates.

use crate::place::{GO_CACHE, Place, ROOT, err, out};
use serde_json::{Value, json};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use test_support::{GO, HASHICORP_RAFT, NAMESPACES, PYTHON, require};

/// Searches until the first violation, and shrinks it briefly.
const SEARCH: &str = "--steps only --time-limit 3m --shrink-budget 6s --seed 1";
pub const FIX: &str = "up_to_date = (last_term, last_index) >= (self.term_at(-1), self.last_index)";

/// Builds a subject. Returns the command that tests it.
pub fn subject(place: &Place, name: &str) -> String {
    let (source, build) = (
        format!("{ROOT}/harness/tests/subjects/{name}"),
        place.store().with_file_name("build"),
    );
    let build = build.display();
    let compile = match name {
        "multipaxos" => format!("cc -o {build}/multipaxos multipaxos.c"),
        "canonical-raft" => format!("cc -o {build}/kv *.c -lraft -luv"),
        "dqlite" => format!(
            "GOCACHE={GO_CACHE} GO111MODULE=off GOPATH=/usr/share/gocode CGO_LDFLAGS_ALLOW=-Wl,-z,now \
             go build -tags libsqlite3,nosqlite3 -o {build}/kv ."
        ),
        "raft" => format!("GOCACHE={GO_CACHE} go build -o {build}/raft ."),
        _ => format!("GOCACHE={GO_CACHE} GO111MODULE=off GOPATH=/usr/share/gocode go build -o {build}/kv ."),
    };
    let output = place
        .shell(&format!("mkdir -p {build} && cd {source} && {compile}"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", err(&output));
    format!("test {source}/{name}.toml --set build={build}")
}

/// The option that plays a copy of the latest run's steps.
pub fn saved_steps(place: &Place) -> String {
    format!(
        "--schedule {}",
        place.write("steps.json", &place.read("steps.json"))
    )
}

pub fn example(name: &str) -> String {
    std::fs::read_to_string(format!("{ROOT}/docs/examples/{name}")).unwrap()
}

/// Makes replacements, each of which has to occur.
pub fn changed(mut text: String, changes: &[(&str, &str)]) -> String {
    for (old, new) in changes {
        assert!(text.contains(old), "{old}");
        text = text.replace(old, new);
    }
    text
}

/// Copies the tutorial's server with changes to its descriptor. Returns the command that tests it.
pub fn tutorial(place: &Place, program: &str, descriptor: &str) -> String {
    place.write("raft.py", program);
    format!("test {}", place.write("raft.toml", descriptor))
}

pub fn fixed_program() -> String {
    let program = example("raft.py");
    let fixed = program.replace("up_to_date = last_index >= self.last_index", FIX);
    assert_ne!(program, fixed);
    fixed
}

#[test]
#[ignore = "needs namespaces"]
fn a_default_run_of_a_store_finds_a_lost_write_and_tells_its_story() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let test = subject(&place, "multipaxos");
    let text = place.expect(1, &format!("{test} --set bug=own-log-end --seed 1"));
    for part in [
        "step by step",
        "becomes the leader, with",
        "succeeds on",
        "returns no value on",
        " read null from k",
        "Final reads showed that an acknowledged update was lost.",
        " stands for the key",
        "leader change",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let results = place.results();
    assert!(place.schema("results").is_valid(&results));
    assert_eq!(results["stepped_rounds"], results["search"]["rounds"]);
    assert!(
        results["steps"]["steps"].as_array().unwrap().len() <= 30,
        "{text}"
    );
    assert!(place.read("report.html").contains(r#"<ol class="step-outline""#));
    let steps = saved_steps(&place);
    place.expect(1, "replay latest");
    assert_eq!(
        place.results()["steps"]["comparison"],
        "Every step happened as in the step file."
    );
    place.expect(0, &format!("{test} {steps}"));
}

#[test]
#[ignore = "needs namespaces, Go"]
fn soak_figure_8_is_found_and_the_correct_subjects_are_valid() {
    require(&[NAMESPACES, GO]);
    let place = Place::new();
    let (raft, paxos) = (subject(&place, "raft"), subject(&place, "multipaxos"));
    place.expect(1, &format!("{raft} --set bug=figure-8 {SEARCH}"));
    place.expect(0, &format!("{raft} {}", saved_steps(&place)));
    for test in [raft, paxos] {
        let options = "--set reads=lease --workload cas-register --steps only --time-limit 10";
        place.expect(0, &format!("{test} {options}"));
        assert!(place.results()["search"]["log"]["writes_read_again"].as_u64() > Some(0));
    }
}

#[test]
#[ignore = "needs namespaces, Go, hashicorp/raft"]
fn soak_reads_from_the_memory_of_a_leader_of_hashicorp_raft_are_found() {
    require(&[NAMESPACES, GO, HASHICORP_RAFT]);
    let place = Place::new();
    let test = subject(&place, "hashicorp");
    // Some files fail only in their recorded order of threads, so they leave the fixed program UNKNOWN.
    test_support::hunt("a step file that the fixed program passes", 4, |seed| {
        place.expect(1, &format!("{test} --set bug=local-reads {SEARCH} --seed {seed}"));
        let replay = format!("{test} {}", saved_steps(&place));
        let (code, results) = place.run_test(&Vec::from_iter(replay.split(' ')));
        let reason = results["reason"]["sentence"].as_str().unwrap();
        assert!(code == Some(0) || reason.contains("passed by luck"), "{reason}");
        code == Some(0)
    });
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_step_file_of_the_tutorial_fails_until_the_fix() {
    require(&[NAMESPACES, PYTHON]);
    assert!(
        std::fs::read_to_string(format!("{ROOT}/docs/tutorials/your-raft.md"))
            .unwrap()
            .contains(FIX)
    );
    let place = Place::new();
    for (code, program) in [(1, example("raft.py")), (0, fixed_program())] {
        let test = tutorial(&place, &program, &example("raft.toml"));
        let text = place.expect(
            code,
            &format!("{test} --schedule {ROOT}/docs/examples/longest-log.json"),
        );
        for part in [
            "n3 stores the acknowledged write of 117 in step 11, and yet votes in step 16",
            "step 17  n1 becomes the leader, with n3",
            "★ becomes the leader",
            "19  n3 gets Append",
        ] {
            assert_eq!(text.contains(part), code == 1, "{part}: {text}");
        }
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_replay_that_differs_only_once_still_finds_the_bug() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    // Each try has new keys. The leader refuses the keys of the first try.
    let refusal = (
        "if self.role != \"leader\":\n            respond",
        "if self.role != \"leader\" or int(command.split()[1]) < 1000120:\n            respond",
    );
    let test = tutorial(
        &place,
        &changed(example("raft.py"), &[refusal]),
        &example("raft.toml"),
    );
    let text = place.expect(
        1,
        &format!("{test} --schedule {ROOT}/harness/tests/program/stepped/replays/without-reliability.json"),
    );
    assert!(text.contains("step by step"), "{text}");
    assert!(
        place.results()["steps"]["key"].as_u64() > Some(1_000_120),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_step_file_has_several_keys_and_compare_and_set() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let test = tutorial(&place, &fixed_program(), &example("raft.toml"));
    let deliver = |from, to| json!({"do": "deliver", "from": from, "to": to});
    let exchange = [deliver("n2", "n3"), deliver("n3", "n2")];
    let wait = json!({"do": "wait", "node": "n2"});
    let mut steps = [&[wait.clone(), wait], &exchange[..], &exchange, &exchange].concat();
    for (f, key, argument) in [
        ("write", 1, json!(7)),
        ("cas", 1, json!([7, 8])),
        ("read", 1, Value::Null),
        ("read", 2, Value::Null),
    ] {
        steps.push(json!({"do": "call", "node": "n2", "f": f, "key": key, "argument": argument}));
        steps.extend(exchange.clone());
    }
    let file = place.write(
        "steps.json",
        &json!({"starts_cold": true, "steps": steps}).to_string(),
    );
    place.expect(0, &format!("{test} --workload cas-register --schedule {file}"));
    let calls = &place.results()["steps"]["calls"];
    assert_eq!(
        [&calls[2]["outcome"], &calls[3]["outcome"]],
        [&json!({"ok": 8}), &json!({"ok": null})]
    );

    let command = format!("{test} --workload register --schedule {file}");
    let refusal = err(&place.run(&Vec::from_iter(command.split(' '))));
    assert!(
        refusal.contains(r#"step 12: the workload register has no function "cas""#),
        "{refusal}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_an_own_workload_is_stepped_with_the_read_of_its_model() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    place.write("model.py", &example("cas_model.py"));
    let descriptor = example("raft.toml")
        .replace("workload.register", "workload.cells")
        .replacen(
            "served_by",
            "model = ['python3', '{dir}/model.py']\n\
         calls = [{ f = 'write', argument = { unique = true } }, { f = 'read' }]\nserved_by",
            1,
        );
    let careless = example("raft.py").replace("last_index >= self.last_index", "True");
    let test = tutorial(&place, &careless, &descriptor);
    let text = place.expect(1, &format!("{test} --workload cells {SEARCH}"));
    assert!(
        text.contains("step by step") && text.contains("becomes the leader"),
        "{text}"
    );
    let steps = saved_steps(&place);
    tutorial(&place, &fixed_program(), &descriptor);
    place.expect(0, &format!("{test} --workload cells {steps}"));
}

#[test]
#[ignore = "needs Python"]
fn soak_maelstrom_nodes_of_lin_kv_are_stepped() {
    require(&[PYTHON]);
    let place = Place::new();
    let test = "test -w lin-kv --node-count 3 --nemesis partition --seed 1 --bin";
    let correct = format!("{ROOT}/cluster/systems/maelstrom/lin_kv.py");
    let faulty = place.write(
        "faulty",
        &format!("#!/bin/sh\nexec {correct} --bug local-reads\n"),
    );
    std::fs::set_permissions(&faulty, Permissions::from_mode(0o755)).unwrap();
    let text = place.expect(1, &format!("{test} {faulty} --time-limit 1m --shrink-budget 3s"));
    assert!(text.contains("step by step"), "{text}");
    place.expect(0, &format!("{test} {correct} --steps only --time-limit 8"));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_timed_faults_get_the_time_back_if_the_leader_cannot_change_and_no_probe_is_a_step() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    // Only the first node campaigns, and every node logs the probe for the primary.
    let program = fixed_program()
        .replace("    def become_candidate(self) -> None:\n", "    def become_candidate(self) -> None:\n        if NUMBER > 1:\n            return self.reset_election_timer()\n")
        .replace("        if self.role != \"leader\":\n            respond", "        print(command)\n        if self.role != \"leader\":\n            respond");
    let probe = "[node.primary]\ncommand = ['python3', '-S', '-c', '''import socket, sys\n\
                 s = socket.create_connection((sys.argv[1], int(sys.argv[2]))); s.send(b\"PROBE\\n\")\n\
                 sys.exit(b\"ERROR\" not in s.recv(99))''', '{ip}', '500{index}']\n\n[workload.register]\n";
    let test = tutorial(
        &place,
        &program,
        &example("raft.toml").replace("[workload.register]\n", probe),
    );
    let reads = vec![json!({"do": "read", "node": "n1"}); 200];
    let file = place.write("steps.json", &json!({ "steps": reads }).to_string());
    place.expect(0, &format!("{test} --schedule {file}"));
    assert!(place.read("trace.json").contains("READ") && !place.read("trace.json").contains("PROBE"));

    let command =
        format!("{test} --nemesis partition --steps on --time-limit 240 --op-limit 50 --evidence off");
    let output = place.run(&Vec::from_iter(command.split(' ')));
    let text = err(&output) + &out(&output);
    assert!(text.contains("continues with timed faults, because"), "{text}");
    let results = place.results();
    assert_eq!(results["search"]["log"]["leader_changes"], 0);
    // Without the unused time of the steps, the timed faults would get a third of the limit.
    let seconds = regex::Regex::new(r"(?m)^run, (\d+) s")
        .unwrap()
        .captures(&text)
        .expect(&text);
    assert!(seconds[1].parse::<u64>().unwrap() > 80, "{text}");
}

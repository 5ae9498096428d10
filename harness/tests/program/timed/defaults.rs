//! What a run tests and concludes without further options.

use crate::place::{Place, two_at_a_time};
use crate::stepped::logs::{changed, example, fixed_program, tutorial};
use test_support::{NAMESPACES, PYTHON, require};

const QUICK: &str = "--op-limit 30 --concurrency 1 --client-timeout 20s --evidence relaxed --seed 1";

/// Registers in files, with both workloads. A read of a new key prints `absent`, and `cas` is a shell command.
fn registers(place: &Place, absent: &str, cas: &str) -> String {
    let requests = format!(
        r#"write.command = ["sh", "-c", "echo {{value}} >data/{{key}}"]
        write.answers = [{{ exit = 0, outcome = "ok" }}]
        read.command = ["sh", "-c", "cat data/{{key}} 2>/dev/null || echo {absent}"]
        read.answers = [{{ match = "NONE", outcome = "ok", empty = true }}, {{ match = '(\d+)', outcome = "ok" }}]"#
    );
    let descriptor = format!(
        r#"name = "files"
        description = "registers in files"
        nodes = 1
        real_files = true
        [node]
        command = ["sh", "-c", "ln -sfn {{data}} {{dir}}/data; echo ready; exec sleep 600"]
        ports = [7000]
        ready.log = "ready"
        [workload.register]
        {requests}
        [workload.cas-register]
        {requests}
        cas.command = ["sh", "-c", "{cas}", "data/{{key}}", "{{old}}", "{{new}}"]
        cas.answers = [{{ exit = 0, outcome = "ok" }}, {{ exit = 1, outcome = "fail" }}]"#
    );
    format!("test {} {QUICK}", place.write("system.toml", &descriptor))
}

const CAS: &str = "read value <$0 && test $value = $1 && echo $2 >$0 || exit 1";

#[test]
fn a_random_run_calls_the_described_cas_and_a_schedule_keeps_register() {
    let place = Place::new();
    let test = registers(&place, "NONE", CAS);
    let text = place.expect_words(0, &format!("{test} --nemesis none"));
    assert!(text.contains("did not run (see --workload): register."), "{text}");
    place.expect(0, "replay latest");
    assert_eq!(place.results()["run"]["workload"], "cas-register");
    let schedule = place.write("faults.json", r#"{"faults": []}"#);
    place.expect(0, &format!("{test} --schedule {schedule}"));
    assert_eq!(place.results()["run"]["workload"], "register");
    place.expect(0, "replay latest --ops-only");
    assert_eq!(place.results()["run"]["workload"], "register");
}

#[test]
fn a_promise_of_register_alone_keeps_that_workload() {
    for key in ["reads_may_lag = true", "consistency = 'sequential'"] {
        let place = Place::new();
        let test = registers(&place, "NONE", CAS) + " --nemesis none";
        let descriptor = std::fs::read_to_string(place.directory.path().join("system.toml")).unwrap();
        let header = "[workload.register]";
        place.write(
            "system.toml",
            &descriptor.replace(header, &format!("{header}\n{key}")),
        );
        let text = place.expect_words(0, &test);
        assert!(text.contains("(see --workload): cas-register."), "{text}");
        // Advice from a run of cas-register adds the key there.
        let header = "[workload.cas-register]";
        place.write(
            "system.toml",
            &descriptor.replace(header, &format!("{header}\n{key}")),
        );
        let text = place.expect_words(0, &test);
        assert!(text.contains("(see --workload): register."), "{text}");
    }
}

#[test]
fn a_cas_that_never_succeeds_gets_the_other_workload_as_advice() {
    let place = Place::new();
    let test = registers(&place, "NONE", "exit 1") + " --nemesis none";
    let text = place.expect_words(2, &test);
    assert!(text.contains("What helps: --workload register"), "{text}");
    place.expect(0, &format!("{test} --workload register"));
}

#[test]
fn registers_that_begin_as_zero_get_a_remedy_instead_of_a_verdict() {
    let place = Place::new();
    let test = registers(&place, "0", CAS) + " --nemesis none";
    let text = place.expect_words(255, &test);
    assert!(
        text.contains("empty = true") && !text.contains("INVALID"),
        "{text}"
    );
    place.expect(1, "check latest --initial null");
    let descriptor = std::fs::read_to_string(place.directory.path().join("system.toml")).unwrap();
    place.write("system.toml", &descriptor.replace("NONE", "^0"));
    place.expect(0, &test);
}

#[test]
fn a_file_is_refused_only_if_an_unwritten_initial_value_explains_everything() {
    let place = Place::new();
    let check = |code, lines: &[&str], options: &str| {
        let records = (0..).zip(lines).map(|(time, line)| {
            let [op, key, value, outcome] = Vec::from_iter(line.split('|'))[..] else {
                panic!("{line}")
            };
            let events = [
                ("invoke", if op == "read" { "null" } else { value }),
                (outcome, value),
            ];
            String::from_iter(events.map(|(kind, value)| {
                format!(r#"{{"process":{time},"type":"{kind}","f":"{op}","key":"{key}","value":{value}}}"#)
                    + "\n"
            }))
        });
        let path = place.write("history.jsonl", &String::from_iter(records));
        place.expect_words(code, &format!("check {path} {options}"))
    };
    for value in ["0", "-1", r#""NOT_FOUND""#] {
        let (first, write) = (format!("read|x|{value}|ok"), "write|x|5|ok");
        let text = check(255, &[&first, write], "--model register");
        let remedy = text
            .split(' ')
            .find(|word| word.starts_with("--initial="))
            .expect(&text);
        check(
            0,
            &[&first, write],
            &format!("--model register {}", remedy.replace('\'', "")),
        );
        check(1, &[&first, write], "--model register --initial null");
        check(1, &[&first, write, &first], "--model register");
        check(1, &[&first, &format!("write|y|{value}|fail")], "--model register");
    }
    check(
        1,
        &["read|x|0|ok", "propose|y|5|ok"],
        "--model decree --map read.result=decision",
    );
}

const SHORT_RUN: &str = "--steps auto --time-limit 1 --rate 50 --no-shrink --evidence off --seed 1";

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_a_run_of_one_second_searches_long_enough_to_find_the_bug_of_the_tutorial() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let test = tutorial(&place, &example("raft.py"), &example("raft.toml"));
    place.expect(1, &format!("{test} {SHORT_RUN}"));
    assert!(place.latest().join("steps.json").exists());
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_short_run_searches_before_its_timed_faults_and_says_if_the_search_fell_short() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let test = tutorial(&place, &fixed_program(), &example("raft.toml"));
    let text = place.expect_words(0, &format!("{test} {SHORT_RUN} --round-limit 1"));
    assert!(text.contains("But the search covered little"), "{text}");
    assert!(place.read("history.jsonl").contains(r#""process":"nemesis""#));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_timed_faults_find_a_raft_that_never_fails_over_and_pass_one_that_does() {
    require(&[NAMESPACES, PYTHON]);
    let line = "        if time.monotonic() >= node.deadline:";
    let trusting = "        if time.monotonic() >= node.deadline and not getattr(node, 'trusts', False):";
    let faulty = changed(
        fixed_program(),
        &[
            (line, trusting),
            ("max(0, node.deadline", "max(0.05, node.deadline"),
            (
                "commit: int) -> None:\n",
                "commit: int) -> None:\n        self.trusts = True\n",
            ),
        ],
    );
    let cases = [3, 5].map(|nodes| [(nodes, faulty.clone(), 2), (nodes, fixed_program(), 0)]);
    two_at_a_time(cases.into_iter().flatten(), |(nodes, program, code)| {
        let place = Place::new();
        let test = tutorial(&place, &program, &example("raft.toml"));
        let text = place.expect_words(
            code,
            &format!("{test} --steps off --node-count {nodes} --rate 50 --fail-fast"),
        );
        assert_eq!(text.contains("STALL"), code == 2, "{text}");
        // With many clients and short-lived keys, a client seldom knows a value from its own operations.
        let failures = |f: &str| place.results()["ops"]["by_f"][f]["fail"].as_u64().unwrap();
        assert!(code == 2 || failures("cas") * 20 > failures("write"), "{text}");
    });
}

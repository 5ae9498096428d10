//! `harness doctor SYSTEM`: correct descriptors pass all checks.
//!
//! Read next: `wrong` for the mistakes that it reports.

mod advice;
mod first_mistakes;
mod hints;
mod localhost;
mod wrong;

use crate::place::{GO_CACHE, Place, err, isolated_nodes, out, processes_of, two_at_a_time};
use std::fs;
use std::path::Path;
use std::process::Output;
use test_support::{CURL, ETCD, FUSE, GO, NAMESPACES, PYTHON, REDIS, require};

/// A server with registers in a file, on one node. Its second argument is a bug.
const SERVER: &str = include_str!("conformance/server.py");

/// Writes the descriptor of the server with this bug. With an empty `bug`, the server is correct.
fn descriptor(place: &Place, bug: &str) -> String {
    let server = place.write("server.py", SERVER);
    let operation = |f: &str, method: &str, more: &str| {
        format!(
            "[workload.cas-register.{f}]\nmethod = \"{method}\"\nurl = \"http://{{ip}}:8000/keys/{{key}}\"\n{more}\n"
        )
    };
    let parts = [
        format!(
            "name = \"wrong\"\ndescription = \"a server with a bug\"\n[node]\n\
             command = [\"python3\", \"{server}\", \"{{ip}}\", \"{bug}\", \"{{data}}\"]\nports = [8000]\n\
             [node.ready]\nurl = \"http://{{ip}}:8000/ready\"\ntimeout_ms = 20000\ntry_timeout_ms = 1000\n"
        ),
        operation(
            "read",
            "GET",
            r#"answers = [{ status = 200, outcome = "ok", value = "/value" }]"#,
        ),
        operation(
            "write",
            "PUT",
            "body = '{value}'\nanswers = [{ status = 200, outcome = \"ok\" }]",
        ),
        operation(
            "cas",
            "POST",
            "body = '{\"old\": {old}, \"new\": {new}}'\nanswers = [{ status = 200, outcome = \"ok\" }, \
             { status = 409, outcome = \"fail\" }]",
        ),
    ];
    place.write("system.toml", &parts.concat())
}

/// The descriptor of two nodes of `forwarding.py`, which call the first one at `host`.
fn forwarding(host: &str, habit: &str) -> String {
    format!(
        r#"name = 'forwarding'
description = 'registers on the first node'
nodes = 2
[node]
command = ['python3', '-S', '{{dir}}/forwarding.py', '{{index}}', '{{data}}', '{host}', '{habit}']
ports = ['500{{index}}']
ready.log = 'ready'
[workload.register]
[workload.register.write]
send = "SET {{key}} {{value}}\n"
answers = [{{ match = 'OK', outcome = 'ok' }}]
[workload.register.read]
send = "GET {{key}}\n"
answers = [{{ match = 'VALUE (\d+)', outcome = 'ok' }}, {{ match = 'NONE', outcome = 'ok', empty = true }}]
"#
    )
}

/// The descriptor of the correct server with one text replaced.
fn changed(place: &Place, from: &str, to: &str) -> String {
    let path = descriptor(place, "");
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{text}");
    fs::write(&path, text.replace(from, to)).unwrap();
    path
}

/// Runs `harness doctor`, and checks that it leaves no files and processes. Joins the lines of each item
/// of evidence.
fn doctor(place: &Place, descriptor: &str, more: &[&str]) -> Output {
    let directory = place.directory.path().join("tmp");
    fs::create_dir_all(&directory).unwrap();
    let mut command = place.command(&[&["doctor", descriptor], more].concat());
    let mut output = command.env("TMPDIR", &directory).output().unwrap();
    let left: Vec<_> = fs::read_dir(&directory).unwrap().collect();
    assert!(left.is_empty(), "{left:?}");
    assert_eq!(processes_of(place), Vec::<String>::new());
    let text = out(&output);
    let continuation = regex::Regex::new(r"\n(?: {14}|  )(\S)").unwrap();
    output.stdout = continuation.replace_all(&text, " $1").into_owned().into_bytes();
    output
}

/// Checks that all checks pass. Returns the output.
fn assert_passes(place: &Place, descriptor: &str, more: &[&str]) -> String {
    let output = doctor(place, descriptor, more);
    let text = out(&output);
    assert_eq!(output.status.code(), Some(0), "{text}{}", err(&output));
    assert!(!text.contains('✕') && text.contains("checks passed.\n"), "{text}");
    text
}

#[test]
#[ignore = "needs namespaces, FUSE"]
fn a_program_that_exits_only_with_a_simulated_disk_or_clock_is_reported() {
    require(&[NAMESPACES, FUSE]);
    let with_helper = |place: &Place, start: &str, script: &str| {
        let helper = format!("[[node.also]]\nname = 'helper'\ncommand = [{start} 'sh', '-c', '{script}']\n");
        place.write("system.toml", &(isolated_nodes("decrees") + &helper))
    };
    let on_time =
        "last=$(date +%s); while sleep 0.1; now=$(date +%s); [ $now -ge $last ]; do last=$now; done";
    let on_plain_disks = "grep -q \"{data} fuse\" /proc/mounts || exec sleep 1000";
    let (plain, devices) = (
        ["--node-count", "1"],
        ["--node-count", "1", "--with", "disk,clock"],
    );
    let helpers = [
        (on_time, "it exited during a clock fault"),
        // The helper may exit before or after the node is ready.
        (on_plain_disks, ": helper ended"),
    ];
    two_at_a_time(helpers, |(script, words)| {
        let place = Place::new();
        let descriptor = with_helper(&place, "", script);
        assert_passes(&place, &descriptor, &plain);
        let text = out(&doctor(&place, &descriptor, &devices));
        assert!(text.contains('✕') && text.contains(words), "{text}");
    });
    let place = Place::new();
    let mended = with_helper(&place, "'env', '-u', 'LD_PRELOAD',", on_time);
    let text = assert_passes(&place, &mended, &devices);
    assert!(text.contains("serves again after jumps of the clock"), "{text}");
}

#[test]
fn paxos_passes_all_checks() {
    let place = Place::new();
    let text = assert_passes(&place, "paxos", &["--node-count", "3"]);
    for line in [
        "✓ n1 alone is ready after ",
        "✓ n3 is ready after ",
        "✓ decree read before anything was proposed: null",
        "✓ decree propose 1: 1",
        "✓ decree propose 2 after the decision: 1",
        "✓ decree read through n3: 1",
        // Not always "fail": the request may reach a process that is just being killed.
        "✓ decree propose 1 while n1 is down: ",
        "✓ n1 is ready again after ",
        "✓ decree read (old data, from the restarted node or its peers): 1",
        "✓ n1 exits ",
        "✓ decree propose 1 while n1 is paused: info (timed out)",
        "✓ n1 serves again after the pause, in ",
        "while all others are paused: ",
        " after the kill of n1\n",
        "\npaxos: all ",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn unknown_responses_after_a_restart_are_retried() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    // After each start, the server responds five times with a status that no rule matches.
    let text = assert_passes(
        &place,
        &descriptor(&place, "mute at first"),
        &["--node-count", "1"],
    );
    for line in [
        "✓ n1 serves again after SIGKILL, in ",
        "✓ n1 serves again after SIGTERM, in ",
        "read (old data must survive the kill): 1",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
}

/// The descriptor of a service whose first election takes two seconds, with this rule for its refusals.
fn elected(place: &Place, rule: &str) -> String {
    place.write("elected.py", include_str!("conformance/elected.py"));
    let text = r#"name = "elected"
description = "registers with a leader"
[node]
command = ["python3", "{dir}/elected.py", "{ip}", "{first}", "{data}"]
[node.ready]
url = "http://{ip}:8000/ready"
timeout_ms = 30000
[workload.register.read]
method = "GET"
url = "http://{ip}:8000/keys/{key}"
answers = [{ status = 200, outcome = "ok", value = "/value" }RULE]
[workload.register.write]
method = "PUT"
url = "http://{ip}:8000/keys/{key}"
body = "{value}"
answers = [{ status = 200, outcome = "ok" }RULE]
"#;
    place.write("elected.toml", &text.replace("RULE", rule))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_checks_begin_when_the_first_election_is_over() {
    require(&[NAMESPACES, PYTHON]);
    let rules = [
        "",
        r#", { status = 503, outcome = "fail" }"#,
        r#", { status = "5xx", outcome = "info" }"#,
    ];
    // The cases mostly wait, so they run in parallel.
    std::thread::scope(|scope| {
        for rule in rules {
            scope.spawn(move || {
                let place = Place::new();
                let text = assert_passes(&place, &elected(&place, rule), &["--node-count", "3"]);
                assert_eq!(text.matches("✓ register read through n").count(), 2, "{text}");
                assert!(text.contains("! no node serves within "), "{text}");
            });
        }
    });
}

#[test]
#[ignore = "needs namespaces, etcd, Redis"]
fn soak_etcd_and_redis_pass_all_checks() {
    require(&[NAMESPACES, ETCD, REDIS]);
    let place = Place::new();
    let text = assert_passes(&place, "etcd", &["--node-count", "3"]);
    for line in [
        "✓ multi-key txn [[\"read\",\"a\",null],[\"write\",\"b\",3]]: [[\"read\",\"a\",1],[\"write\",\"b\",3]]",
        "✓ set remove 2\n✓ set read: [1]",
        "✓ append read through n3: [1,2]",
        "✓ counter read: 2",
        "✓ lock acquire \"second\" while another holds it: fail",
        "– register/serializable is a variant; check it with --workload",
        "✓ register read (old data, from the restarted node or its peers): 1",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
    // A replica may refuse writes.
    let text = assert_passes(&place, "redis", &["--node-count", "3"]);
    assert!(
        text.contains("– register read through n3: refused (-READONLY "),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_queue_in_memory_loses_its_elements_when_its_node_is_killed() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let objects = place.write("objects.toml", &crate::descriptors::objects::descriptor(""));
    let output = doctor(&place, &objects, &["--node-count", "1", "--workload", "queue"]);
    let text = out(&output);
    for line in [
        "✓ queue dequeue while it is empty: null",
        "✓ queue dequeue: 1\n✓ queue dequeue: 2\n✓ queue dequeue when it is empty again: null",
        "✕ queue dequeue (old data must survive the kill): expected 1, was null",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
    assert_eq!(text.matches('✕').count(), 1, "{text}");
}

#[test]
#[ignore = "needs Python"]
fn a_system_can_be_checked_without_a_sandbox() {
    require(&[PYTHON]);
    let place = Place::new();
    let right = descriptor(&place, "");
    assert_passes(&place, &right, &["--node-count", "1", "--network", "proxy"]);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_files_of_the_nodes_are_kept_with_keep_data() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let crashes = descriptor(&place, "crashes");
    let output = place
        .command(&["doctor", &crashes, "--node-count", "1", "--keep-data"])
        .env("TMPDIR", place.directory.path())
        .output()
        .unwrap();
    let text = out(&output);
    assert_eq!(output.status.code(), Some(255), "{text}{}", err(&output));
    let directory = text.split("\nThe files of the nodes are in ").nth(1);
    let directory = Path::new(directory.unwrap_or_else(|| panic!("{text}")).trim_end());
    let log = fs::read_to_string(directory.join("together/nodes/n1/stderr.log")).unwrap();
    assert!(log.contains("the bug is crashes"), "{log}");
}

/// Creates the example for a language, and checks it with the command that `init` prints.
fn assert_example_passes(language: &str) {
    let place = Place::new();
    let directory = place.directory.path().join("my");
    let output = place.run(&[
        "init",
        "--lang",
        language,
        directory.to_str().unwrap(),
        "--no-check",
    ]);
    let typed = out(&output);
    let typed = typed.lines().last().unwrap().trim();
    let descriptor = typed.strip_prefix("harness doctor ").unwrap();
    if language == "go" {
        let built = std::process::Command::new("go")
            .args(["build", "-o", "client", "client.go"])
            .current_dir(&directory)
            .env("GOCACHE", GO_CACHE)
            .output()
            .unwrap();
        assert!(built.status.success(), "{}", err(&built));
    }
    assert!(Path::new(descriptor).is_file(), "{descriptor}");
    let text = assert_passes(&place, descriptor, &[]);
    assert!(
        text.contains("✓ register client program for n5 is ready after "),
        "{text}"
    );
    assert!(
        text.contains("✓ cas-register cas [1,4] with a wrong old value: fail"),
        "{text}"
    );
    assert!(
        text.contains("✓ register write 1 while n1 is paused: info ("),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_python_example_passes_all_checks() {
    require(&[NAMESPACES, PYTHON]);
    assert_example_passes("python");
}

#[test]
#[ignore = "needs namespaces, Python, curl"]
fn soak_the_shell_example_passes_all_checks() {
    require(&[NAMESPACES, PYTHON, CURL]);
    assert_example_passes("shell");
}

#[test]
#[ignore = "needs namespaces, Python, Go"]
fn the_go_example_passes_all_checks() {
    require(&[NAMESPACES, PYTHON, GO]);
    assert_example_passes("go");
}

#[test]
fn invalid_arguments_and_descriptors_are_refused_with_a_suggestion() {
    let place = Place::new();
    let refused = |arguments: &[&str], words: &str| {
        let output = place.run(&[&["doctor"], arguments].concat());
        let text = err(&output);
        assert_eq!(output.status.code(), Some(254), "{text}");
        assert!(text.contains(words), "{text}");
    };
    refused(&["paxso"], "paxos");
    refused(&["./no-such.toml"], "read the descriptor ./no-such.toml");
    refused(&["paxos", "--workload", "registr"], "register");
    refused(
        &["paxos", "--workload", "register"],
        "[workload.register] is missing",
    );
    refused(&["paxos", "--node-count", "0"], "--node-count");
    refused(&["--node-count", "3"], "SYSTEM");
    refused(&["--maelstrom", "./node"], "harness test --maelstrom PROGRAM");
    refused(&["./x\u{1b}[2J.toml"], "./x\\u{1b}[2J.toml");
    let broken = place.write("broken.toml", "name = \"x\"\n[node]\ncommand = 3\n");
    refused(&[&broken], "broken.toml:3");
}

//! Client programs: the templates of `harness init`, the Rust example, and programs that violate the
//! protocol.

use crate::place::{GO_CACHE, Place, ROOT, assert_valid_history, err, out};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use test_support::{CURL, GO, JAVA, NAMESPACES, PYTHON, REDIS, require};

/// The example of `harness init` in a language.
fn example(place: &Place, language: &str) -> String {
    let directory = place.directory.path().join("example");
    std::fs::create_dir_all(&directory).unwrap();
    let output = place.run(&[
        "init",
        "--lang",
        language,
        directory.to_str().unwrap(),
        "--no-check",
    ]);
    assert_eq!(output.status.code(), Some(0), "{}", err(&output));
    directory.join("system.toml").display().to_string()
}

/// Tests a single node of a descriptor.
fn run_test(place: &Place, descriptor: &str, more: &str) -> (Option<i32>, Value) {
    let arguments = "--node-count 1 --concurrency 3 --rate 100 --seed 5 --progress none";
    let arguments: Vec<&str> = ["test", descriptor]
        .into_iter()
        .chain(arguments.split(' '))
        .chain(more.split(' '))
        .collect();
    place.run_test(&arguments)
}

/// Runs the example, and asserts that its operations succeed without a violation.
fn assert_example_is_valid(place: &Place, descriptor: &str) {
    let (_, results) = run_test(
        place,
        descriptor,
        "--workload cas-register --nemesis pause --op-limit 200 --time-limit 60",
    );
    assert_valid_history(&results, &["read", "write", "cas"]);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_python_example_works_and_kills_reveal_missing_persistence() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let descriptor = example(&place, "python");
    assert_example_is_valid(&place, &descriptor);
    let log = place.read("clients/0.log");
    assert!(log.contains("started, pid"), "{log}");
    // With a data directory, the server also survives kills. Without one, it keeps everything in memory.
    let kills = "--workload register --nemesis kill --time-limit 3";
    assert_valid_history(&run_test(&place, &descriptor, kills).1, &["read", "write"]);
    let text = std::fs::read_to_string(&descriptor).unwrap();
    let in_memory = text.replace(r#", "{data}""#, "");
    assert_ne!(in_memory, text);
    std::fs::write(&descriptor, in_memory).unwrap();
    let (code, results) = run_test(
        &place,
        &descriptor,
        "--workload register --nemesis kill --time-limit 20 --fail-fast",
    );
    assert_eq!(code, Some(1), "{results}");
    assert_eq!(results["violations"][0]["shrink"]["verified"], true);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_run_keeps_a_working_copy_of_its_system() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let descriptor = example(&place, "python");
    let quickly = "--workload register --nemesis none --op-limit 60";
    let (_, results) = run_test(&place, &descriptor, quickly);
    assert_eq!(results["files"]["descriptor"], "system/descriptor.toml");
    assert!(place.read("report.html").contains("system/descriptor.toml"));
    let directory = Path::new(&descriptor).parent().unwrap();
    let original = |file: &str| std::fs::read_to_string(directory.join(file)).unwrap();
    assert_eq!(place.read("system/descriptor.toml"), original("system.toml"));
    assert_eq!(place.read("system/client.py"), original("client.py"));
    std::fs::remove_dir_all(directory).unwrap();
    let kept = place.latest().join("system/descriptor.toml");
    let (_, results) = run_test(&place, kept.to_str().unwrap(), quickly);
    assert_valid_history(&results, &["read", "write"]);
}

/// Checks that the example in a language works, after running these commands in its directory. The commands
/// must print nothing.
fn example_works(language: &str, commands: &[&[&str]]) {
    let place = Place::new();
    let descriptor = example(&place, language);
    for command in commands {
        let output = Command::new(command[0])
            .args(&command[1..])
            .current_dir(Path::new(&descriptor).parent().unwrap())
            .env("GOCACHE", GO_CACHE)
            .output()
            .unwrap();
        let output_text = format!("{}{}", out(&output), err(&output));
        assert!(
            output.status.success() && output_text.is_empty(),
            "{command:?}: {output_text}"
        );
    }
    assert_example_is_valid(&place, &descriptor);
}

#[test]
#[ignore = "needs namespaces, Python, curl"]
fn soak_the_example_in_shell_works() {
    require(&[NAMESPACES, PYTHON, CURL]);
    example_works("shell", &[]);
}

#[test]
#[ignore = "needs namespaces, Python, Go"]
fn the_example_in_go_compiles_and_works() {
    require(&[NAMESPACES, PYTHON, GO]);
    let build = ["go", "build", "-o", "client", "client.go"];
    example_works("go", &[&["gofmt", "-l", "client.go"], &build]);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_example_in_rust_compiles_and_works() {
    require(&[NAMESPACES, PYTHON]);
    let format = ["rustfmt", "--edition", "2024", "--check", "client.rs"];
    let build = [
        "rustc",
        "--edition",
        "2024",
        "-D",
        "warnings",
        "-O",
        "-o",
        "client",
        "client.rs",
    ];
    example_works("rust", &[&format, &build]);
}

#[test]
#[ignore = "needs namespaces, Python, Java"]
fn the_example_in_java_compiles_and_works() {
    require(&[NAMESPACES, PYTHON, JAVA]);
    let build = ["javac", "-Xlint:all", "-Werror", "Client.java"];
    example_works("java", &[&build]);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_client_in_rust_is_built_outside_the_workspace_and_works() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let example = format!("{ROOT}/harness/client/examples/rust-client");
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).join("rust-client");
    let built = Command::new(env!("CARGO"))
        .args([
            "build",
            "--quiet",
            "--locked",
            "--offline",
            "--jobs",
            "2",
            "--manifest-path",
        ])
        .arg(format!("{example}/Cargo.toml"))
        .arg("--target-dir")
        .arg(&target)
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
        .output()
        .unwrap();
    assert!(built.status.success(), "{}", err(&built));
    // Use the example's descriptor, changing only the paths.
    let text = std::fs::read_to_string(format!("{example}/system.toml")).unwrap();
    let program = target.join("debug/rust-client");
    let text = text
        .replace("{dir}/target/debug/rust-client", program.to_str().unwrap())
        .replace("{dir}/../../..", &format!("{ROOT}/harness"));
    let descriptor = place.write("rust.toml", &text);
    assert_example_is_valid(&place, &descriptor);
}

#[test]
#[ignore = "needs namespaces, Python, Redis"]
fn http_and_resp_need_no_client_program() {
    require(&[NAMESPACES, PYTHON, REDIS]);
    let examples = [
        ("http", "cas-register", &["read", "write", "cas"][..]),
        ("resp", "register", &["read", "write"]),
    ];
    for (language, workload, functions) in examples {
        let place = Place::new();
        let descriptor = example(&place, language);
        let directory = Path::new(&descriptor).parent().unwrap();
        assert!(!std::fs::read_to_string(&descriptor).unwrap().contains("client ="));
        assert_eq!(directory.join("server.py").exists(), language == "http");
        let quickly = format!("--workload {workload} --nemesis none --op-limit 150");
        let (_, results) = run_test(&place, &descriptor, &quickly);
        assert_valid_history(&results, functions);
    }
}

#[test]
fn no_template_is_longer_than_a_page() {
    let place = Place::new();
    for language in ["python", "go", "shell", "rust", "java"] {
        let program = out(&place.run(&["init", "--lang", language, "--print"]));
        assert!((10..=60).contains(&program.lines().count()), "{language}");
    }
}

#[test]
fn init_overwrites_nothing_and_writes_all_or_none() {
    let place = Place::new();
    let directory = place.directory.path().to_str().unwrap().to_owned();
    place.write("client.py", "mine");
    std::fs::create_dir(place.directory.path().join("harness-programs")).unwrap();
    place.write("harness-programs/client.py", "mine too");
    let refused = place.run(&["init", "--lang", "python", &directory]);
    assert_eq!(refused.status.code(), Some(255));
    assert!(
        err(&refused).contains("client.py exists already"),
        "{}",
        err(&refused)
    );
    assert!(!place.directory.path().join("system.toml").exists());
    assert_eq!(
        std::fs::read_to_string(place.directory.path().join("client.py")).unwrap(),
        "mine"
    );
    for arguments in [
        vec!["init", "--lang", "pyton"],
        vec!["init", "--lang", "go", "--ci", "github"],
    ] {
        assert_eq!(place.run(&arguments).status.code(), Some(254), "{arguments:?}");
    }
}

/// A client that violates the protocol in one of several ways, chosen by the operation ID, and otherwise
/// works correctly.
const WRONG: &str = r#"
import json, sys, time
sys.path.insert(0, sys.argv[1])
say = lambda line: print(line if isinstance(line, str) else json.dumps(line), flush=True)
start = json.loads(sys.stdin.readline())
say({"ready": True})
import http.client
def request(method, key, body=None):
    c = http.client.HTTPConnection(start["ip"], 8000, timeout=1)
    c.request(method, f"/keys/{key}", json.dumps(body))
    return json.load(c.getresponse())
for line in sys.stdin:
    op = json.loads(line)
    if op["f"] == "read":
        right = {"id": op["id"], "type": "ok", "value": request("GET", op["key"])}
    else:
        request("PUT", op["key"], op["value"])
        right = {"id": op["id"], "type": "ok"}
    turn = (op["id"] + start["client"]) % 8
    if turn == 7: say("Traceback \x1b[2J")
    elif turn == 6: say({**right, "id": op["id"] + 1})
    elif turn == 5: sys.stdout.write("x" * (2 << 20)); say(right)
    elif turn == 4: sys.exit(3)
    elif turn == 3: say(right); say({"id": op["id"] + 1, "type": "ok", "value": -1})
    elif turn == 2: say({"id": op["id"], "type": "ok"}) if op["f"] == "read" else say({"id": op["id"], "type": "fine"})
    elif turn == 1: time.sleep(30)
    else: say(right)
"#;

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_misbehaving_client_program_is_restarted_and_causes_no_violation() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let descriptor = example(&place, "python");
    std::fs::write(Path::new(&descriptor).with_file_name("client.py"), WRONG).unwrap();
    let text = std::fs::read_to_string(&descriptor).unwrap();
    std::fs::write(
        &descriptor,
        text.replace(r#"{dir}/client.py""#, r#"{dir}/client.py", "{dir}""#),
    )
    .unwrap();
    let (_, results) = run_test(
        &place,
        &descriptor,
        "--workload register --nemesis none --op-limit 80 --time-limit 40 --client-timeout 300ms",
    );
    assert_valid_history(&results, &[]);
    let history = place.read("history.jsonl");
    for words in [
        "invalid answer of the client program",
        "answered operation",
        "longer than 1048576 bytes",
        "ended during the operation",
        "did not answer in time",
    ] {
        assert!(history.contains(words), "{words}");
    }
    assert!(
        !history.contains('\u{1b}') && !history.contains(":-1,"),
        "an answer to nothing was taken"
    );
    let log = place.read("clients/0.log");
    assert!(log.matches("started, pid").count() > 3, "{log}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_client_program_that_fails_to_start_ends_the_run_with_its_stderr() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let descriptor = example(&place, "python");
    let program = Path::new(&descriptor).with_file_name("client.py");
    let failing_start = || {
        let options = "--node-count 1 --time-limit 2 --nemesis none --progress none";
        let arguments: Vec<&str> = ["test", &descriptor]
            .into_iter()
            .chain(options.split(' '))
            .collect();
        let output = place.run(&arguments);
        let output_text = format!("{}{}", out(&output), err(&output));
        assert_eq!(output.status.code(), Some(255), "{output_text}");
        output_text
    };
    for (text, words) in [
        ("import mydb\n", "No module named 'mydb'"),
        (
            "print('hello', flush=True)\n",
            "its first line is not {\"ready\": true}: hello",
        ),
        ("import sys; sys.exit(7)\n", "exit status 7"),
    ] {
        std::fs::write(&program, text).unwrap();
        let output_text = failing_start();
        assert!(output_text.contains(words), "{output_text}");
        assert!(output_text.contains("clients/"), "{output_text}");
    }
    let text = std::fs::read_to_string(&descriptor).unwrap();
    std::fs::write(
        &descriptor,
        text.replace("[\"python3\", \"{dir}/client.py\"]", "[\"no-such-program\"]"),
    )
    .unwrap();
    let output_text = failing_start();
    assert!(
        output_text.contains("no-such-program: No such file"),
        "{output_text}"
    );
}

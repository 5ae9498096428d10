//! Responses that leave the outcome of an operation unknown, for the client programs and descriptors of
//! `harness init`: redirects and gateway errors.

use crate::place::{GO_CACHE, HARNESS, Place, assert_valid_history, err, out};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use test_support::{CURL, GO, JAVA, NAMESPACES, PYTHON, require};

/// A server that responds to an update with the status given in its value. A redirect leads to a read, which
/// succeeds.
const SERVER: &str = r#"
import re, sys
from http.server import BaseHTTPRequestHandler, HTTPServer
class Handler(BaseHTTPRequestHandler):
    def answer(self, status):
        self.send_response(status)
        self.send_header("Location", self.path)
        self.send_header("Content-Length", "1")
        self.end_headers()
        self.wfile.write(b"7")
    def do_GET(self): self.answer(200)
    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.answer(int(re.search(r"\d{3}", body).group()))
    do_POST = do_PUT
    def log_message(self, *arguments): pass
server = HTTPServer((sys.argv[1], 8000), Handler)
print("ready", flush=True)
server.serve_forever()
"#;

/// A process that is killed at the end of its test.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn first_line(child: &mut Child) -> String {
    let mut line = String::new();
    let mut out = BufReader::new(child.stdout.take().unwrap());
    out.read_line(&mut line).unwrap();
    line
}

/// The outcomes that a client program reports for a sequence of operations.
fn answers(program: &[&str], directory: &Path, ip: &str, operations: &[(&str, Value)]) -> Vec<String> {
    let mut child = Command::new(program[0])
        .args(&program[1..])
        .current_dir(directory)
        // The user's environment variables must not matter.
        .env("HOME", directory)
        .env("http_proxy", format!("http://{ip}:9"))
        .env("HTTP_PROXY", format!("http://{ip}:9"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = child.stdin.take().unwrap();
    let start = json!({"node": "n1", "ip": ip, "client": 0, "deadline_ms": 9000});
    writeln!(input, "{start}").unwrap();
    for (id, (f, value)) in (1..).zip(operations) {
        writeln!(input, r#"{{"id":{id},"f":"{f}","key":1,"value":{value}}}"#).unwrap();
    }
    drop(input);
    let output = child.wait_with_output().unwrap();
    let text = out(&output);
    let lines = text
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    let types = lines.filter_map(|line| Some(line.get("type")?.as_str()?.to_owned()));
    types.collect()
}

#[test]
#[ignore = "needs Python, curl, Go, Java"]
fn redirects_and_errors_of_a_gateway_have_an_unknown_outcome_in_every_client() {
    require(&[PYTHON, CURL, GO, JAVA]);
    let place = Place::new();
    let server = place.write("server.py", SERVER);
    let operations: Vec<(&str, Value)> = [200, 302, 303, 307, 408, 409, 429, 500]
        .into_iter()
        .map(|status| ("write", json!(status)))
        .chain([302, 409].map(|status| ("cas", json!([status, 1]))))
        .chain([("read", json!(null))])
        .collect();
    let expected = [
        "ok", "info", "info", "info", "info", "info", "info", "info", "info", "mismatch", "ok",
    ];
    /// The language, and the commands that build and start a client.
    type Language<'a> = (&'a str, &'a [&'a str], &'a [&'a str]);
    let languages: [Language<'_>; 5] = [
        ("python", &[], &["python3", "client.py"]),
        ("shell", &[], &["bash", "client.sh"]),
        ("go", &["go", "build", "-o", "client", "client.go"], &["./client"]),
        (
            "rust",
            &["rustc", "--edition", "2024", "-o", "client", "client.rs"],
            &["./client"],
        ),
        ("java", &["javac", "Client.java"], &["java", "-cp", ".", "Client"]),
    ];
    for (number, (language, build, program)) in languages.into_iter().enumerate() {
        let directory = place.directory.path().join(language);
        let written = place.run(&[
            "init",
            "--lang",
            language,
            directory.to_str().unwrap(),
            "--no-check",
        ]);
        assert!(written.status.success(), "{}", err(&written));
        std::fs::write(directory.join(".curlrc"), "location\nretry = 3\n").unwrap();
        if let [compiler, arguments @ ..] = build {
            let mut command = Command::new(compiler);
            command.args(arguments).current_dir(&directory);
            let built = command.env("GOCACHE", GO_CACHE).output().unwrap();
            assert!(built.status.success(), "{}", err(&built));
        }
        let ip = format!("127.83.1.{}", number + 1);
        let mut child = Command::new("python3");
        let child = child.arg(&server).arg(&ip).stdout(Stdio::piped()).spawn();
        let mut child = KillOnDrop(child.unwrap());
        assert_eq!(first_line(&mut child.0), "ready\n");
        assert_eq!(
            answers(program, &directory, &ip, &operations),
            expected,
            "{language}"
        );
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_408_of_a_gateway_has_an_unknown_outcome_under_the_rules_of_init() {
    require(&[NAMESPACES, PYTHON]);
    // Every tenth write takes effect, but gets a gateway's timeout response.
    let server = r#"
import json, sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
data, writes = {}, [0]
class Handler(BaseHTTPRequestHandler):
    def answer(self, status, document):
        body = json.dumps(document).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def do_GET(self): self.answer(200, {"value": data.get(self.path.rsplit("/", 1)[0])})
    def do_POST(self):
        value = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["value"]
        data[self.path.rsplit("/", 1)[0]] = value
        writes[0] += 1
        self.answer(408 if writes[0] % 10 == 0 else 200, {})
    def log_message(self, *arguments): pass
ThreadingHTTPServer((sys.argv[1], 7000), Handler).serve_forever()
"#;
    let place = Place::new();
    let server = place.write("server.py", server);
    let directory = place.directory.path().join("db");
    let output = Command::new(HARNESS)
        .args(["init", "--lang", "http", "--clients-do", "register", "--no-check"])
        .args(["--start", &format!("python3 {server} {{ip}}")])
        .args(["--ready", "http://{ip}:7000/health"])
        .arg(&directory)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", err(&output));
    let descriptor = directory.join("system.toml").display().to_string();
    let (_, results) = place.run_test(&[
        "test",
        &descriptor,
        "--node-count",
        "1",
        "--nemesis",
        "none",
        "--rate",
        "200",
        "--op-limit",
        "300",
    ]);
    assert_valid_history(&results, &["read", "write"]);
    assert!(
        results["ops"]["by_f"]["write"]["info"].as_u64() > Some(0),
        "{results}"
    );
}

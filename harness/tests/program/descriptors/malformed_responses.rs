//! Responses that violate a protocol or are ambiguous: each leaves one outcome unknown, and the run still
//! reaches a verdict.

use crate::place::{Place, assert_valid_history};
use serde_json::Value;
use test_support::{NAMESPACES, PYTHON, require};

/// An HTTP server that stores a value for each path, with one quirk:
///
/// - `busy` loses elements, and responds to one read of a set with a string;
/// - `twice` repeats some responses a little later, and is slow with the last reads;
/// - `keys` has a duplicate JSON key in each response;
/// - `broken` repeats one response immediately. On early connections it is also one response behind, and
///   closes them before that can be detected;
/// - `stale` repeats one response immediately, and keeps only the first write to each path.
const HTTP: &str = r#"
import json, socket, sys, threading, time
odd, values, lock, count, reads = sys.argv[2], {}, threading.Lock(), 0, 0
def serve(client):
    global count, reads
    file, answer, requests = client.makefile("rb"), b"", 0
    is_behind = odd == "broken" and count < 350
    while line := file.readline():
        method, path = line.split()[:2]
        length = 0
        while header := file.readline().strip():
            if header.lower().startswith(b"content-length:"): length = int(header[15:])
        body = file.read(length)
        requests += 1
        if is_behind and (requests == 6 or count >= 350): return client.shutdown(socket.SHUT_RDWR)
        with lock:
            count += 1
            if method == b"PUT" and odd == "busy":
                if count % 10: values.setdefault(path, []).append(json.loads(body))
            elif method == b"PUT" and odd == "stale": values.setdefault(path, json.loads(body))
            elif method == b"PUT": values[path] = json.loads(body)
            value = values.get(path, [] if odd == "busy" else None)
            if method == b"GET" and odd == "busy":
                reads += 1
                if reads == 20: value = "busy"
            text, again = json.dumps({"value": value}), odd == "twice" and count % 10 == 0
            copies = 2 if odd in ("broken", "stale") and count == 300 else 1
        if odd == "twice" and method == b"GET" and path in (b"/45", b"/46", b"/47", b"/48"):
            client.sendall(answer)
            time.sleep(0.3)
        if odd == "keys": text = text.replace("}", ', "value": null}')
        before, answer = answer, f"HTTP/1.1 200 OK\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()
        client.sendall((before if is_behind and before else answer) * copies)
        if again: threading.Timer(0.01, repeat, (client, answer)).start()
def repeat(client, answer):
    try: client.sendall(answer)
    except OSError: pass
listener = socket.create_server((sys.argv[1], 7000))
while True: threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
"#;

/// A server that stores values over PostgreSQL's protocol. Every tenth `COMMIT` is rolled back, and the
/// response says so.
const POSTGRES: &str = r#"
import socket, struct, sys, threading
values, lock, commits = {}, threading.Lock(), 0
def message(kind, body): return kind + struct.pack(">i", len(body) + 4) + body
def table(value):
    columns = message(b"T", struct.pack(">H", 1) + b"content\0" + bytes(18))
    return columns + (message(b"D", struct.pack(">Hi", 1, len(value)) + value) if value else b"")
def serve(client):
    global commits
    file, staged = client.makefile("rb"), {}
    file.read(struct.unpack(">i", file.read(4))[0] - 4)
    client.sendall(message(b"R", bytes(4)) + message(b"Z", b"I"))
    while kind := file.read(1):
        words = file.read(struct.unpack(">i", file.read(4))[0] - 4).strip(b"\0").replace(b"'", b"").split()
        rows, tag = b"", words[0]
        with lock:
            if tag == b"BEGIN": staged = {}
            elif tag == b"PUT": staged[words[1]] = words[2]
            elif tag == b"SELECT": rows = table(values.get(words[1], b"1" if words[1] == b"1" else None))
            elif tag == b"COMMIT":
                commits += 1
                if commits % 10: values.update(staged)
                else: tag = b"ROLLBACK"
        client.sendall(rows + message(b"C", tag + b"\0") + message(b"Z", b"I"))
listener = socket.create_server((sys.argv[1], 7000))
while True: threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
"#;

const OVER_HTTP: &str = r#"
[node.ready]
url = "http://{ip}:7000/ready"
[workload.WORKLOAD.UPDATE]
method = "PUT"
url = "http://{ip}:7000/{key}"
body = "{value}"
answers = [ { status = 200, outcome = "ok" } ]
[workload.WORKLOAD.read]
method = "GET"
url = "http://{ip}:7000/{key}"
answers = [ { status = 200, outcome = "ok", value = "/value" } ]
"#;

const OVER_POSTGRES: &str = r#"
[node.database]
url = "postgres://me@{ip}:7000/db"
[node.ready]
sql = "SELECT 1"
[workload.register.write]
sql = ["PUT key{key} {value}"]
[workload.register.read]
sql = "SELECT key{key}"
answers = [ { rows = "*", outcome = "ok", value = { at = "/0/content", missing = "null" } } ]
"#;

/// Tests a server with this quirk. Returns the exit code and the results.
fn test(odd: &str, server: &str, functions: &str) -> (Option<i32>, Value) {
    let place = Place::new();
    let server = place.write("server.py", server);
    let command = format!("[node]\ncommand = [\"python3\", \"{server}\", \"{{ip}}\", \"{odd}\"]\n");
    let head = "name = \"odd\"\ndescription = \"answers in a way that is not allowed\"\n";
    let system = place.write("odd.toml", &format!("{head}{command}{functions}"));
    let options = "--node-count 1 --nemesis none --rate 300 --op-limit 600 --client-timeout 2s --recovery-time 1 \
                   --seed 5 --progress none";
    let arguments = ["test", &system].into_iter().chain(options.split(' '));
    place.run_test(&arguments.collect::<Vec<_>>())
}

fn over_http(odd: &str, workload: &str, update: &str) -> (Option<i32>, Value) {
    let functions = OVER_HTTP.replace("WORKLOAD", workload).replace("UPDATE", update);
    test(odd, HTTP, &functions)
}

/// Whether some operation's error contains these words.
fn has_error(results: &Value, words: &str) -> bool {
    let errors = results["errors"].as_array().into_iter().flatten();
    let mut texts = errors.filter_map(|row| row["error"].as_str());
    texts.any(|text| text.contains(words))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn one_malformed_response_does_not_hide_lost_elements() {
    require(&[NAMESPACES, PYTHON]);
    let (code, results) = over_http("busy", "set", "add");
    assert_eq!(code, Some(1), "{results}");
    assert_eq!(results["ops"]["by_f"]["read"]["info"], 1, "{results}");
    assert!(
        has_error(&results, "the result \"busy\" does not fit"),
        "{results}"
    );
}

/// Tests a server that sends extra responses, which the results must mention.
fn expect_with_extra_responses(odd: &str, is_invalid: bool) {
    let (code, results) = over_http(odd, "register", "write");
    assert_eq!(code == Some(1), is_invalid, "{results}");
    let remarks = results["remarks"].to_string();
    assert!(remarks.contains("had more responses than requests"), "{results}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn responses_after_an_extra_response_are_no_violation() {
    require(&[NAMESPACES, PYTHON]);
    expect_with_extra_responses("twice", false);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn shifted_responses_on_a_broken_connection_are_no_violation() {
    require(&[NAMESPACES, PYTHON]);
    expect_with_extra_responses("broken", false);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn an_extra_response_does_not_hide_a_violation_on_other_connections() {
    require(&[NAMESPACES, PYTHON]);
    expect_with_extra_responses("stale", true);
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_response_with_a_duplicate_key_has_no_value() {
    require(&[NAMESPACES, PYTHON]);
    let (code, results) = over_http("keys", "register", "write");
    assert_eq!(code, Some(2), "{results}");
    assert!(has_error(&results, "the key \"value\" twice"), "{results}");
    assert_eq!(results["ops"]["by_f"]["write"]["info"], 0, "{results}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_commit_that_was_rolled_back_has_no_effect() {
    require(&[NAMESPACES, PYTHON]);
    let (_, results) = test("", POSTGRES, OVER_POSTGRES);
    assert_valid_history(&results, &["read", "write"]);
    assert!(
        results["ops"]["by_f"]["write"]["fail"].as_u64() > Some(0),
        "{results}"
    );
    assert!(
        has_error(&results, "25P02: the server answered COMMIT with ROLLBACK"),
        "{results}"
    );
}

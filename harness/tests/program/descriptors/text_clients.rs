//! Operations without a client program: a text over TCP, a command, and a line on the node's stdin.

use crate::place::{CERTAIN_BUG, Place, assert_valid_history};

const OPTIONS: &str = "--nemesis none --concurrency 3 --client-timeout 20s --seed 1";

/// Tests a system with one node, whose `{settings.bug}` is `correct` at first and then `wrong`.
fn finds_only_the_bug(tables: &str, correct: &str, wrong: &str) {
    let place = Place::new();
    let text = format!("name = 'text'\ndescription = 'text'\nnodes = 1\nsettings.bug = ''\n{tables}");
    let path = place.write("system.toml", &text);
    let test = |bug: &str, limit: &[&str]| {
        let setting = format!("bug={bug}");
        place.run_test(
            &[
                &["test", &path, "--set", &setting][..],
                &Vec::from_iter(OPTIONS.split(' ')),
                limit,
            ]
            .concat(),
        )
    };
    assert_valid_history(&test(correct, &["--op-limit", "20"]).1, &["propose"]);
    // A bug may need two proposals that overlap.
    let (code, results) = test(wrong, &["--op-limit", "1000", "--fail-fast"]);
    assert_eq!(
        (code, &results["checks"][0]["verdict"]),
        (Some(1), &"invalid".into()),
        "{results}"
    );
}

#[test]
fn a_text_over_tcp_is_an_operation() {
    let tables = r#"
        [node]
        command = ["sh", "-c", 'exec "$@" {settings.bug}', "sh",
            "{harness}", "paxos-node", "--id", "n1", "--listen", "{ip}:{port}", "--data", "{data}", "--peers", "n1={ip}:7001"]
        ports = ["700{index0}", 7001]
        [workload.decree]
        values = [1, 2, 3]
        [workload.decree.propose]
        send = "POST /decrees/1/propose HTTP/1.1\r\nhost: a\r\ncontent-type: application/json\r\ncontent-length: 11\r\n\r\n{\"value\":{value}}"
        answers = [{ match = '"value":(\d+)[,}]', outcome = "ok" }]"#;
    finds_only_the_bug(tables, "", &format!("--bug {CERTAIN_BUG}"));
}

#[test]
fn a_command_is_an_operation() {
    let tables = r#"
        [node]
        command = ["sh", "-c", "echo ready; exec sleep 600"]
        ports = [7000]
        ready.log = "ready"
        [workload.decree]
        values = "strings"
        [workload.decree.propose]
        command = ["sh", "-c", 'read value; ln -s "$value" decree{key}; echo "chosen: {settings.bug}"']
        stdin = "{value}\n"
        answers = [{ exit = 0, match = 'chosen: (\w+)', outcome = "ok" }]"#;
    let tables = tables.replace(
        "chosen: {settings.bug}",
        "chosen: $({settings.bug} decree{key} | head -n 1)",
    );
    finds_only_the_bug(&tables, "readlink", "echo $value; :");
}

#[test]
fn a_line_on_the_stdin_of_a_node_is_an_operation() {
    let tables = r#"
        [node]
        command = ["sh", "-c", 'echo ready; while read value; do : ${first:=$value}; echo "elected ${settings.bug}"; done']
        ports = [7000]
        ready.log = "ready"
        [workload.decree]
        values = ["M1", "M2", "M3"]
        [workload.decree.propose]
        stdin = "{value}\n"
        answers = [{ match = 'elected (\w+)', outcome = "ok" }]"#;
    finds_only_the_bug(tables, "first", "value");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn udp_requests_outnumber_the_local_ports_although_responses_repeat() {
    test_support::require(&[test_support::NAMESPACES, test_support::PYTHON]);
    let place = Place::new();
    let descriptor = r#"name = "twice"
description = "responds twice, with the source of the request as its ID"
nodes = 5
[node]
localhost = true
ports = ["6000{index}"]
ready.log = "ready"
command = ["python3", "-Suc", """
import socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(('127.0.0.1', {port}))
print('ready')
while True:
    source = server.recvfrom(99)[1]
    for _ in range(2):
        server.sendto(('ID %s:%d' % source).encode(), source)
"""]
[workload.unique-ids.generate]
transport = "udp"
send = "{key}"
answers = [{ match = 'ID (\S+)', outcome = "ok" }]"#;
    // The clients have 4,705 ports, which include the ports of the nodes.
    let path = place.write("system.toml", descriptor);
    place.expect(
        0,
        &format!("test {path} --nemesis none --op-limit 8000 --client-timeout 20s"),
    );
    let operations = &place.results()["ops"];
    assert!(operations["ok"].as_u64() >= Some(8000), "{operations}");
    assert!(operations["fail"] == 0 && operations["info"] == 0, "{operations}");
}

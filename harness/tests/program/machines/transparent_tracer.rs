//! The tracer does not change what a correct program does, or whom a client reaches.

use super::containers::{expect, prepared};
use super::same_network::{STEPPED, TIMED};
use crate::stepped::resets::{shell, system};

#[test]
#[ignore = "needs root, namespaces, Python"]
#[cfg(target_arch = "x86_64")]
fn an_ignored_signal_interrupts_no_wait() {
    let place = prepared();
    shell(&place, "cc -o signals signals.c && ./signals");
    let test = system(&place, "[ $NODE != n1 ] || ./signals", "");
    for (machine, options) in [("docker", TIMED), ("docker", STEPPED), ("docker-manual", STEPPED)] {
        let text = expect(&place, machine, 0, &format!("./harness {test} {options}"));
        assert!(!text.contains("without the tracer"), "{text}");
    }
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn a_server_may_change_its_user_or_is_told_what_it_needs() {
    let place = prepared();
    let paxos = include_str!("../../../../cluster/systems/paxos.toml");
    let wrapper = r#"command = ["sh", "-ec", 'chown 65534 {data}; exec setpriv --reuid 65534 "$@"', "sh", "#;
    place.write("system.toml", &paxos.replacen("command = [", wrapper, 1));
    let test = format!("./harness test system.toml --network proxy --node-count 3 {TIMED} 2>&1");
    let text = shell(&place, &format!("chmod 755 .; {test}"));
    assert!(!text.contains("without the tracer"), "{text}");
    let text = shell(&place, &format!("! setpriv --bounding-set=-sys_ptrace {test}"));
    assert!(text.contains("SYS_PTRACE"), "{text}");
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn a_client_reaches_the_socket_of_the_node_that_it_addresses() {
    let place = prepared();
    place.write(
        "server.py",
        "import select, socket, sys
servers = [socket.create_server(path, family=socket.AF_UNIX) for path in ('/tmp/node.sock', f'/tmp/{sys.argv[1]}.sock')]
print('listening')
while True:
    for server in select.select(servers, [], [])[0]:
        client = server.accept()[0]
        if server is servers[0]:
            client.send(sys.argv[1].encode())",
    );
    // Also connects to a socket that only n2 has.
    place.write(
        "client.py",
        "import socket, sys
socket.socket(socket.AF_UNIX).connect('/tmp/n2.sock')
node = socket.socket(socket.AF_UNIX)
node.connect('/tmp/node.sock')
print('right' if node.recv(9).decode() == sys.argv[1] else 'wrong')",
    );
    let call = r#"command = ["python3", "-S", "{dir}/client.py", "{node}", "{key}"#;
    place.write(
        "system.toml",
        &format!(
            r#"name = "sockets"
            description = "says which node a client has reached"
            nodes = 3
            node = {{ command = ["python3", "-S", "{{dir}}/server.py", "{{node}}"], ports = [7000], ready.log = "listening" }}
            [workload.register.write]
            {call}={{value}}"]
            answers = [{{ match = "right", outcome = "fail" }}, {{ match = "never", outcome = "ok" }}]
            [workload.register.read]
            {call}"]
            answers = [{{ match = "right", outcome = "ok", empty = true }}]"#
        ),
    );
    let options = "--steps off --nemesis none --op-limit 12 --concurrency 3 --client-timeout 60s --recovery-time 1s --evidence off";
    super::containers::command(&place, "docker", &format!("./harness test system.toml {options}"))
        .output()
        .unwrap();
    let ops = &place.results()["ops"];
    assert!(ops["ok"].as_u64() >= Some(3) && ops["info"] == 0, "{ops}");
    assert!(!place.read("history.jsonl").contains("wrong"));
    let text = expect(&place, "open", 255, "./harness doctor system.toml");
    assert!(text.contains(".sock is in a node's own /tmp"), "{text}");
}

#[test]
#[ignore = "needs root, namespaces, Python"]
fn a_socket_on_which_all_nodes_listen_in_a_shared_directory_is_refused() {
    let place = prepared();
    place.write(
        "server.py",
        "import os, socket, sys, time
server = socket.socket(socket.AF_UNIX)
while True:
    try:
        os.path.exists(sys.argv[1]) and os.unlink(sys.argv[1])
        server.bind(sys.argv[1])
        break
    except OSError:
        pass
print('listening')
time.sleep(600)",
    );
    place.write(
        "system.toml",
        r#"name = "sockets"
        description = "all nodes listen on one path"
        nodes = 2
        node = { command = ["python3", "-S", "{dir}/server.py", "{dir}/socket"], ports = [7000], ready.log = "listening" }
        workload.register.write = { command = ["echo", "{key}", "{value}"], answers = [{ match = ".", outcome = "ok" }] }
        workload.register.read = { command = ["echo", "{key}"], answers = [{ match = ".", outcome = "ok", empty = true }] }"#,
    );
    for machine in ["open", "docker"] {
        let text = expect(
            &place,
            machine,
            255,
            &format!("./harness test system.toml {TIMED}"),
        );
        assert!(text.contains("n1 and n2 both listen on"), "{text}");
    }
}

//! An error at the start names its cause: the node's last output, or the wrong setting.

use crate::place::{Place, err, out};
use protocols::connector::Authority;
use test_support::{NAMESPACES, PYTHON, require};

const REGISTERS: &str = r#"name = "lines"
description = "registers in a protocol of lines"
nodes = 1
[workload.register.write]
send = "WRITE {key} {value}\n"
answers = [{ match = "OK", outcome = "ok" }]
[workload.register.read]
send = "READ {key}\n"
answers = [{ match = 'VALUE (\d+)', outcome = "ok" }]
[node]
ports = [7000]
"#;

/// The output of a command that ends with exit code 255, on one line.
fn error_of(place: &Place, arguments: &str) -> String {
    let output = place.run(&Vec::from_iter(arguments.split(' ')));
    let text = out(&output) + &err(&output);
    assert_eq!(output.status.code(), Some(255), "{text}");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn the_last_lines_of_both_streams_are_quoted_in_time_order() {
    let place = Place::new();
    let script = "echo expecting 3 servers >&2; sleep 0.3; echo fatal: the ID file is empty; exit 1";
    let path = place.write(
        "system.toml",
        &format!("{REGISTERS}command = ['sh', '-c', '{script}']"),
    );
    let text = error_of(&place, &format!("test {path} --nemesis none"));
    assert!(
        text.contains("| expecting 3 servers | fatal: the ID file is empty"),
        "{text}"
    );
    let text = error_of(&place, &format!("doctor {path}"));
    assert!(
        text.contains("log expecting 3 servers fatal: the ID file is empty"),
        "{text}"
    );
}

/// Completes handshakes, and serves no request.
const TLS_SERVER: &str = r#"import socket, ssl, sys
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[2] + "/node.pem", sys.argv[2] + "/node.key")
listener = socket.create_server((sys.argv[1], 7000))
while True:
    try:
        context.wrap_socket(listener.accept()[0], server_side=True).recv(1)
    except OSError:
        pass
"#;

#[test]
#[ignore = "needs namespaces, Python"]
fn a_wrong_ca_ends_the_start_of_a_system_with_a_text_protocol() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    place.write("server.py", TLS_SERVER);
    let other = place.write("other.pem", &Authority::generate().unwrap().certificate);
    let node = "command = ['python3', '{dir}/server.py', '{ip}', '{tls}']\ntls.generate = true";
    let path = place.write("system.toml", &format!("{REGISTERS}{node}"));
    for command in ["test --nemesis none --time-limit 1", "doctor"] {
        let text = error_of(&place, &format!("{command} {path} --set tls.ca={other}"));
        assert!(
            text.contains("annot connect to n1") && text.contains("check `ca`"),
            "{text}"
        );
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_node_that_binds_an_ipv6_address_gets_a_hint() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let script = "import socket; socket.socket(socket.AF_INET6).bind(('::1', 7000)); input()";
    let descriptor = format!(r#"{REGISTERS}command = ["python3", "-S", "-c", "{script}"]"#);
    let path = place.write("system.toml", &descriptor);
    for command in ["test --nemesis none", "doctor"] {
        let text = error_of(&place, &format!("{command} {path}"));
        assert!(text.contains("nodes have no IPv6 addresses"), "{text}");
    }
}

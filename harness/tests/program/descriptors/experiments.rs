//! The experiments of `harness doctor`, on a node that has one port number for its clients and its peers.

use crate::place::Place;
use test_support::{NAMESPACES, PYTHON, require};

/// The node responds to a request that it knows, over the transport of the setting. Any other datagram ends it.
const DESCRIPTOR: &str = r#"
name = "one-port"
description = "a register"
nodes = 1
settings = { transport = "tcp", write = "WRITE", read = "READ", nothing = "NOTHING" }
[node]
ports = [7000]
command = ["python3", "-Suc", """
import select, socket
values = dict()
def respond(request):
    words = request.split()
    if words[:1] == [b'WRITE']:
        values[words[1]] = words[2]
        return b'OK'
    if words[:1] == [b'READ']:
        return b'VALUE ' + values[words[1]] if words[1] in values else b'NOTHING'
    return b''
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(('', 7000))
tcp = socket.create_server(('', 7000))
while True:
    if udp in select.select([udp, tcp], [], [])[0]:
        datagram, sender = udp.recvfrom(99)
        assert '{settings.transport}' == 'udp', 'no message of a peer'
        udp.sendto(respond(datagram), sender)
    else:
        with tcp.accept()[0] as client:
            if '{settings.transport}' == 'tcp':
                client.sendall(respond(client.recv(99)))
"""]
[workload.register.write]
send = "{settings.write} {key} {value}\n"
answers = [{ match = "OK", outcome = "ok" }]
[workload.register.read]
send = "{settings.read} {key}\n"
answers = [{ match = 'VALUE (\d+)', outcome = "ok" }, { match = "{settings.nothing}", outcome = "ok", empty = true }]
"#;

fn doctor(settings: &str) -> String {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let descriptor = place.write("system.toml", DESCRIPTOR);
    place.expect_words(255, &format!("doctor {descriptor} {settings}"))
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_node_that_has_responded_gets_no_datagram() {
    let text = doctor("--set nothing=NONE");
    assert!(
        text.contains("received NOTHING") && !text.contains("exited"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_node_that_serves_only_udp_gets_its_hint() {
    let text = doctor("--set transport=udp");
    assert!(text.contains("add transport = \"udp\""), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn an_experiment_that_ends_a_node_is_shown_and_the_node_is_not_blamed() {
    let text = doctor("--set write=PUT --set read=GET");
    let (_, rest) = text
        .split_once("doctor sent the requests as UDP datagrams")
        .expect(&text);
    assert!(
        rest.contains("sent GET") && rest.contains("n1 is ready again"),
        "{text}"
    );
    assert!(!text.contains("unexpectedly"), "{text}");
}

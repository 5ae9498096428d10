//! Roles, overrides, port templates and lists of nodes.

use descriptor::{NodeVariables, System};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

const ROLES: &str = r#"name = "roles"
description = "a proposer and three acceptors"

[node]
env = { LOG = "info" }
args = ["-v"]

[role.proposer]
nodes = ["p"]
votes = false
after = ["acceptor"]
command = ["propose", "{role.acceptor}"]
peers = { split = true }
ports = [6000]

[role.acceptor]
nodes = 3
serves_clients = false
command = ["accept", "{index0}/{count}", "{port}", "{others}"]
ports = ["500{index}"]

[override.acceptor2]
args = ["--slow"]
env = { DELAY = "5" }
"#;

/// The environment and the command of each node.
fn commands(text: &str) -> Vec<String> {
    let system = System::parse(text, "roles.toml").unwrap();
    let layout = system.layout(&system.default_nodes()).unwrap();
    let hosts: Vec<_> = layout
        .into_iter()
        .zip((1..).map(|last| Ipv4Addr::new(10, 0, 0, last)))
        .collect();
    let command = |(node, ip): &(_, Ipv4Addr)| {
        let command = system.node.of(node).command_line(&NodeVariables {
            node,
            ip: *ip,
            data: "/d",
            harness: "h",
            dir: "/x",
            hosts: &hosts,
            joins: &BTreeMap::new(),
        });
        let env = command.env.iter().map(|(name, value)| format!("{name}={value}"));
        format!(
            "{}: {}",
            node.name,
            env.chain(command.argv).collect::<Vec<_>>().join(" ")
        )
    };
    hosts.iter().map(command).collect()
}

#[test]
fn each_role_has_its_command_and_a_node_can_override_it() {
    let expected = [
        "p: LOG=info propose 10.0.0.2:5001 10.0.0.3:5002 10.0.0.4:5003 -v",
        "acceptor1: LOG=info accept 0/3 5001 10.0.0.3:5002,10.0.0.4:5003 -v",
        "acceptor2: DELAY=5 LOG=info accept 1/3 5002 10.0.0.2:5001,10.0.0.4:5003 -v --slow",
        "acceptor3: LOG=info accept 2/3 5003 10.0.0.2:5001,10.0.0.3:5002 -v",
    ];
    assert_eq!(commands(ROLES), expected);
}

#[test]
fn nodes_start_after_their_dependencies() {
    let system = System::parse(ROLES, "roles.toml").unwrap();
    let layout = system.layout(&system.default_nodes()).unwrap();
    let groups = system.start_groups(&layout).unwrap();
    assert_eq!(groups, [&["acceptor1", "acceptor2", "acceptor3"][..], &["p"]]);
    let serving: Vec<bool> = layout.iter().map(|node| node.serves_clients).collect();
    assert_eq!(serving, [true, false, false, false]);
    let error = system.layout(&["n1".to_owned()]).unwrap_err().to_string();
    assert!(error.starts_with("the roles have 4 nodes, not 1"), "{error}");
}

#[test]
fn without_roles_a_role_variable_is_plain_text() {
    let text =
        "name = 'a'\ndescription = 'b'\nnodes = 1\n[node]\nports = [1]\ncommand = ['a', '${role.name}']";
    assert_eq!(commands(text), ["n1: a ${role.name}"]);
}

#[test]
fn mistakes_in_roles_are_refused_with_their_position() {
    for (from, to, words) in [
        ("{role.acceptor}", "{role.aceptor}", "did you mean `acceptor`?"),
        (
            "ports = [6000]",
            "prots = [6000]",
            ":14:1: role.proposer.prots: unknown field",
        ),
        (
            "ports = [6000]",
            "localhost = true",
            ":14:1: `localhost` applies to the whole cluster",
        ),
        (
            "override.acceptor2",
            "override.q",
            ":22:11: override.q: no role has a node of this name",
        ),
        (
            "override.acceptor2",
            "override.acceptor4",
            "[override.acceptor4] is for a node that does not exist",
        ),
        (
            "after = [\"acceptor\"]",
            "after = [\"q\"]",
            "after: unknown node or role",
        ),
        (
            "nodes = 3",
            "nodes = 3\nafter = [\"p\"]",
            "nodes wait for each other",
        ),
        (
            "votes = false",
            "serves_clients = false",
            "no role serves clients",
        ),
        (
            "nodes = [\"p\"]",
            "nodes = [\"acceptor1\"]",
            "two roles have a node named acceptor1",
        ),
        ("nodes = 3", "nodes = 0", "0 nodes; a system has 1 to 99 nodes"),
        ("500{index}", "500{node}", "unknown variable {node}"),
        ("500{index}", "6553{index}0", "is not a port"),
        (
            "ports = [\"500{index}\"]",
            "ready = { port = 1 }",
            "{others} is used but not defined",
        ),
    ] {
        let error = System::parse(&ROLES.replace(from, to), "roles.toml")
            .unwrap_err()
            .to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn nodes_on_localhost_need_different_ports() {
    let on_localhost = ROLES.replace("[node]", "[node]\nlocalhost = true");
    assert!(System::parse(&on_localhost, "roles.toml").is_ok());
    let error = System::parse(&on_localhost.replace("6000", "5003"), "roles.toml").unwrap_err();
    assert!(
        error.reason.starts_with("p and acceptor3 both have port 5003"),
        "{error}"
    );
}

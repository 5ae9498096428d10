//! If a descriptor cannot start the same cluster, the Compose file is rejected with a line number and a
//! remedy.

use super::{convert, convert_file, fixture};

#[track_caller]
fn assert_refused(yaml: &str, start: &str, words: &str) {
    let error = convert(yaml, &[]).expect_err(yaml);
    assert!(
        error.starts_with(start) && error.contains(words),
        "{yaml}\n{error}"
    );
}

#[test]
fn a_file_without_a_system_is_refused() {
    for (yaml, start) in [
        ("services: {}", "line 1: there are no services"),
        ("a: 1", "there is no `services`, so this is not a Compose file"),
        ("include: [other.yml]", "line 1: include is not supported"),
        (
            "services:\n  a:\n    command: x\n",
            "line 2: the service has no image",
        ),
        (
            "services:\n  a:\n\timage: x\n",
            "line 3: a tab; YAML is indented with spaces",
        ),
        (
            "services:\n  a:\n    image: ${FIXTURE_X:?name it}\n",
            "line 3: the variable FIXTURE_X is not set: name it",
        ),
        (
            "services:\n  a b:\n    image: x\n",
            "line 2: a b cannot be the name of a node",
        ),
        (
            "services:\n  a:\n    image: x\n    command: tail -f /dev/null\n",
            "no service looks like a server",
        ),
    ] {
        assert_refused(yaml, start, "");
    }
}

#[test]
fn a_key_that_changes_the_node_is_refused() {
    for (key, words) in [
        ("extends: base", "docker compose config"),
        ("network_mode: host", "each node has its own network"),
        ("network_mode: 'service:b'", "each node has its own network"),
        ("volumes_from: [b]", "nodes share no files"),
        ("devices: [/dev/fuse]", "nodes share no devices"),
        ("comand: x", "comand is an unknown key"),
        ("secrets: [token]", "the content of token is unknown"),
        ("depends_on: [b]", "depends on b, which is not in this file"),
        ("env_file: missing.env", "missing.env does not exist"),
        ("volumes: ['./db.conf:/etc/db.conf']", "./db.conf does not exist"),
        (
            "volumes: ['/dev/null:/etc/db.conf']",
            "is not a readable text file",
        ),
        ("volumes: [/proc/x]", "a node has its own /proc"),
        ("extra_hosts: ['b:192.0.2.1']", "which is not a node"),
        (
            "command: --join host.docker.internal:80",
            "is not the address of a node",
        ),
        (
            "environment: { PEER: '192.168.1.5:80' }",
            "is not the address of a node",
        ),
    ] {
        assert_refused(
            &format!("services:\n  a:\n    image: x\n    {key}\n"),
            "line 4: ",
            words,
        );
    }
}

#[test]
fn services_that_nodes_cannot_replace_are_refused() {
    for (service, words) in [
        (
            "b: { image: x, volumes: ['shared:/data'] }",
            "a and b share shared",
        ),
        (
            "b: { image: x, scale: 3, command: --join b:80 }",
            "the addresses of several containers",
        ),
        ("b: { image: x, command: [\"\\0ip}\"] }", "zero byte"),
        (
            "b: { build: ., networks: { n: { ipv4_address: 172.20.0.2 } } }",
            "may be hard-coded in the image",
        ),
        (
            "b: { image: x, depends_on: [c] }\n  c: { image: y, profiles: [p] }",
            "b needs c",
        ),
        ("init: { image: y, command: curl a }", "no node has its image"),
        ("init: { image: x }", "add `entrypoint`"),
        (
            "init: { image: x, command: sh -c 'psql a; sleep infinity' }",
            "it never exits",
        ),
        (
            "b: { image: x, command: psql a }\n  c: { image: x, command: psql a }",
            "only one `setup`",
        ),
    ] {
        let yaml = format!("services:\n  a: {{ image: x, volumes: ['shared:/data'] }}\n  {service}\n");
        assert_refused(&yaml, "line ", words);
    }
}

#[test]
fn a_service_that_runs_before_the_nodes_is_refused() {
    let error = convert_file(&fixture("refused/certificates"), &[]).unwrap_err();
    assert!(
        error.starts_with("line 10: setup seems to set up the cluster, but es01 waits for it"),
        "{error}"
    );
}

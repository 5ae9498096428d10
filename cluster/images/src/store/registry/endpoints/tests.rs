//! The servers that each configuration selects.

use std::fs;

use super::*;
use crate::digest::Digest;

/// One line for each server, with its address, the image's name on it, and its security.
fn servers(docker: &str, podman: &[&str], name: &str) -> Result<Vec<String>, String> {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: String, text: &str| {
        let path = directory.path().join(name);
        fs::write(&path, text).unwrap();
        path
    };
    let podman = podman.iter().enumerate();
    let files = RegistryFiles {
        docker: vec![
            write("daemon.json".to_owned(), docker),
            directory.path().join("missing"),
        ],
        podman: podman
            .map(|(number, text)| write(format!("{number}.conf"), text))
            .collect(),
        certificates: Vec::new(),
    };
    let found = files.endpoints(&name.parse().unwrap());
    let (mirrors, registry) = found.map_err(|problem| problem.to_string())?;
    let line = |server: &Endpoint| {
        let Endpoint {
            address,
            name,
            security,
            ..
        } = server;
        format!("{address} {}:{} {security:?}", name.repository, name.tag)
    };
    Ok(mirrors.iter().chain([&registry]).map(line).collect())
}

const HUB: &str = "registry-1.docker.io library/redis:7 Verified";

#[test]
fn only_registries_on_this_machine_use_plain_http_by_default() {
    for (name, server) in [
        ("redis:7", HUB),
        ("localhost:5000/x:1", "localhost:5000 x:1 Loopback"),
        ("127.0.0.2/x:1", "127.0.0.2 x:1 Loopback"),
        ("[::1]:5000/x:1", "[::1]:5000 x:1 Loopback"),
        ("myhost:5000/x:1", "myhost:5000 x:1 Verified"),
        ("127.0.0.1.example.com/x:1", "127.0.0.1.example.com x:1 Verified"),
    ] {
        assert_eq!(servers("", &[], name).unwrap(), [server]);
    }
}

#[test]
fn the_mirrors_of_docker_apply_only_to_docker_hub() {
    let docker = r#"{"registry-mirrors": ["https://a.test/hub/", "http://b.test:5000", "https://c.test"],
        "insecure-registries": ["c.test"], "debug": true}"#;
    assert_eq!(
        servers(docker, &[], "redis:7").unwrap(),
        [
            "a.test/hub library/redis:7 Verified",
            "b.test:5000 library/redis:7 Plain",
            "c.test library/redis:7 Insecure",
            HUB
        ]
    );
    assert_eq!(
        servers(docker, &[], "q.test/x:1").unwrap(),
        ["q.test x:1 Verified"]
    );
}

#[test]
fn an_insecure_registry_of_docker_is_a_host_with_its_port_or_a_subnet() {
    let docker = r#"{"insecure-registries": ["a.test:5000", "http://b.test", "10.1.0.0/16", "fd00::/8"]}"#;
    for (registry, security) in [
        ("a.test:5000", "Insecure"),
        ("a.test", "Verified"),
        ("b.test", "Insecure"),
        ("b.test.example.com", "Verified"),
        ("10.1.255.1:5000", "Insecure"),
        ("10.0.0.1:5000", "Verified"),
        ("[fd12::1]:5000", "Insecure"),
        ("[fe12::1]:5000", "Verified"),
    ] {
        let found = servers(docker, &[], &format!("{registry}/x:1")).unwrap();
        assert_eq!(found, [format!("{registry} x:1 {security}")]);
    }
}

#[test]
fn the_longest_prefix_of_podman_wins() {
    let main = r#"
        unqualified-search-registries = ["docker.io"]
        [[registry]]
        location = "docker.io"
        mirror = [{ location = "a.test/hub" }, { location = "b.test:5000", insecure = true }]
        [[registry]]
        prefix = "docker.io/library/nats"
        location = "c.test/queue"
        [[registry]]
        prefix = "*.lab.test"
        insecure = true
        [[registry]]
        location = "d.test"
        blocked = true
    "#;
    let drop_in = "[[registry]]\nlocation = 'd.test'\ninsecure = true";
    let found = |name| servers("", &[main, drop_in], name).unwrap();
    assert_eq!(
        found("redis:7"),
        [
            "a.test hub/library/redis:7 Verified",
            "b.test:5000 library/redis:7 Insecure",
            HUB
        ]
    );
    assert_eq!(found("nats:2"), ["c.test queue:2 Verified"]);
    assert_eq!(found("nats-box:2").len(), 3);
    assert_eq!(found("a.b.lab.test:5000/x:1"), ["a.b.lab.test:5000 x:1 Insecure"]);
    assert_eq!(found("collab.test/x:1"), ["collab.test x:1 Verified"]);
    assert_eq!(found("d.test/x:1"), ["d.test x:1 Insecure"]);
    assert_eq!(found("d.test:5000/x:1"), ["d.test:5000 x:1 Verified"]);
    let blocked = servers("", &[main], "d.test/x:1").unwrap_err();
    assert!(blocked.contains("0.conf blocks this image"), "{blocked}");
}

#[test]
fn a_mirror_of_podman_may_serve_only_digests_or_only_tags() {
    let podman = r#"
        [[registry]]
        location = "a.test"
        mirror = [{ location = "digests.test", pull-from-mirror = "digest-only" },
                  { location = "tags.test", pull-from-mirror = "tag-only" }]
        [[registry]]
        location = "b.test"
        mirror-by-digest-only = true
        mirror = [{ location = "digests.test" }]
    "#;
    let digest = Digest::of(b"");
    for (name, first) in [
        ("a.test/x:1".to_owned(), "tags.test "),
        (format!("a.test/x@{digest}"), "digests.test "),
        ("b.test/x:1".to_owned(), "b.test "),
        (format!("b.test/x@{digest}"), "digests.test "),
    ] {
        let found = servers("", &[podman], &name).unwrap();
        assert!(
            found[0].starts_with(first) && found.len() <= 2,
            "{name}: {found:?}"
        );
    }
}

#[test]
fn a_mistake_in_a_file_is_an_error_that_names_the_file() {
    let location = |location: &str| format!("[[registry]]\nprefix = 'docker.io'\nlocation = '{location}'");
    for (docker, podman, error) in [
        ("{", String::new(), "daemon.json is invalid: EOF"),
        (
            r#"{"registry-mirrors": ["a.test"]}"#,
            String::new(),
            "a mirror must be an http://",
        ),
        (
            "",
            "[[registry]]\ninsecure = 'yes'".to_owned(),
            "0.conf is invalid: line 2: ",
        ),
        ("", location("mirror"), "0.conf is invalid: the location `mirror`"),
        ("", location("https://a.test"), "without a scheme"),
    ] {
        let actual = servers(docker, &[&podman], "redis:7").unwrap_err();
        assert!(actual.contains(error), "{actual}");
    }
}

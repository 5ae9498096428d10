//! `harness pull` with the settings of Docker and Podman, and with a proxy.
//!
//! The registries are named `0.0.0.0:PORT`. Connections to that address stay on this machine, but the harness treats it as
//! a remote registry.

use crate::place::{HARNESS, Place, err};
use serde_json::json;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};

/// Starts a plain HTTP server that requires a login and has no image. Returns its port, and the heads of its requests.
fn start_server() -> (u16, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let (sender, requests) = channel();
    let respond = move |mut connection: &TcpStream| {
        let mut reader = BufReader::new(connection);
        let is_tls = reader.fill_buf().ok()?.first() == Some(&0x16);
        let lines = reader.lines().map_while(Result::ok);
        let head: String = if is_tls {
            String::new()
        } else {
            lines.take_while(|line| !line.is_empty()).collect()
        };
        let status = if head.contains("Basic bWU6c2VjcmV0") {
            404
        } else {
            401
        };
        sender.send(head).ok()?;
        let headers = "www-authenticate: Basic\r\nconnection: close\r\ncontent-length: 0";
        connection
            .write_all(format!("HTTP/1.1 {status} X\r\n{headers}\r\n\r\n").as_bytes())
            .ok()
    };
    std::thread::spawn(move || {
        for connection in listener.incoming().flatten() {
            respond(&connection);
        }
    });
    (port, requests)
}

/// The error of a pull, with `place` as the home directory and without container engines.
fn pull(place: &Place, registry: &str, variables: &[(&str, &str)]) -> String {
    let mut command = Command::new(HARNESS);
    command.args(["pull", &format!("{registry}/db:1")]).env_clear();
    command
        .env("HOME", place.directory.path())
        .env("PATH", "/nonexistent");
    let output = command.envs(variables.iter().copied()).output().unwrap();
    assert!(!output.status.success());
    err(&output)
}

fn configure(place: &Place, file: &str, text: &str) {
    let path = place.directory.path().join(".config").join(file);
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
}

#[test]
fn plain_http_needs_an_insecure_registry_and_podman_has_the_login() {
    let (port, _requests) = start_server();
    let registry = format!("0.0.0.0:{port}");
    let podman = format!("[[registry]]\nlocation = '{registry}'\ninsecure = true");
    let login = json!({ "auths": { &registry: { "auth": "bWU6c2VjcmV0" } } }).to_string();
    for (file, text) in [
        (
            "docker/daemon.json",
            json!({ "insecure-registries": [&registry] }).to_string(),
        ),
        ("containers/registries.conf", podman.clone()),
        ("containers/registries.conf.d/lab.conf", podman),
    ] {
        let place = Place::new();
        let expect = |variables: &[(&str, &str)], expected: &str| {
            let error = pull(&place, &registry, variables);
            assert!(error.contains(expected), "{file}: {error}");
        };
        expect(&[], "mark the registry as insecure");
        configure(&place, file, &text);
        expect(&[], "requires a login");
        let named = place.write("logins.json", &login);
        expect(&[("REGISTRY_AUTH_FILE", &named)], "has no such image");
        configure(&place, "containers/auth.json", &login);
        expect(&[], "has no such image");
    }
}

#[test]
fn https_proxy_takes_precedence_over_all_proxy() {
    let ((proxy, requests), (unused, other_requests)) = (start_server(), start_server());
    let registry = format!("0.0.0.0:{unused}");
    let (https, all) = (
        format!("http://127.0.0.1:{proxy}"),
        format!("socks5://127.0.0.1:{unused}"),
    );
    pull(
        &Place::new(),
        &registry,
        &[("HTTPS_PROXY", &https), ("ALL_PROXY", &all)],
    );
    let request = requests.try_recv().unwrap();
    assert!(request.starts_with(&format!("CONNECT {registry} ")), "{request}");
    // A proxy that cannot be used is an error, and not a reason to connect directly.
    let error = pull(&Place::new(), &registry, &[("ALL_PROXY", &all)]);
    assert!(error.contains("socks5"), "{error}");
    assert!(other_requests.try_recv().is_err());
}

//! Mirrors, with mock registries.

use std::fs;
use std::path::Path;

use images::{Image, ImageError, Options, RegistryFiles};
use serde_json::json;
use test_images::{Layer, TestImage};

use super::server::{Response, Server, part, parts};
use super::{options, store};

fn serve(image: &TestImage) -> Server {
    let parts = parts(image, image.layers());
    Server::start(move |request| part(&parts, request))
}

fn image() -> TestImage {
    TestImage::new(json!({})).layer(Layer::new().file("a", 0o644, "a"))
}

/// Fetches the image `test` of a registry that has these mirrors. The user has a login only for the registry.
fn fetch(directory: &Path, registry: &Server, mirrors: &[&Server]) -> Result<Image, ImageError> {
    let mut text = format!("[[registry]]\nlocation = '{}'\n", registry.address);
    for mirror in mirrors {
        text += &format!("[[registry.mirror]]\nlocation = '{}'\n", mirror.address);
    }
    let (podman, logins) = (directory.join("registries.conf"), directory.join("auth.json"));
    fs::write(&podman, text).unwrap();
    let login = json!({ "auths": { &registry.address: { "auth": "bWU6c2VjcmV0" } } });
    fs::write(&logins, login.to_string()).unwrap();
    let store = store(directory).with(Options {
        registries: RegistryFiles {
            podman: vec![podman],
            ..RegistryFiles::default()
        },
        logins: vec![logins],
        ..options()
    });
    store.fetch(&format!("{}/test", registry.address).parse().unwrap(), None, &())
}

#[test]
fn the_first_mirror_with_an_intact_image_serves_it_under_the_name_of_the_registry() {
    let (directory, image) = (tempfile::tempdir().unwrap(), image());
    let empty = Server::start(|_| Response::new(404, b""));
    let (intact, layer) = (parts(&image, image.layers()), image.layers()[0].clone());
    let damaged = Server::start(move |request| match part(&intact, request) {
        response if response.body == layer => Response::new(200, &vec![1; layer.len()]),
        response => response,
    });
    let (mirror, registry) = (serve(&image), serve(&image));
    let fetched = fetch(directory.path(), &registry, &[&empty, &damaged, &mirror]).unwrap();
    assert_eq!(fetched.id, image.id());
    assert!(fetched.pinned.starts_with(&format!("{}/test@", registry.address)));
    assert_eq!(mirror.requests("blobs").len(), 2);
    assert!(registry.requests("").is_empty());
}

#[test]
fn the_registry_comes_last_and_no_mirror_gets_its_login() {
    let directory = tempfile::tempdir().unwrap();
    let mirror = Server::start(|_| Response::new(401, b"").header("www-authenticate", "Basic"));
    let empty = Server::start(|_| Response::new(404, b""));
    let error = fetch(directory.path(), &empty, &[&mirror]).unwrap_err();
    assert!(error.problem.is_missing());
    for part in [
        format!("{} has no such image", empty.address),
        format!("{} requires a login", mirror.address),
    ] {
        assert!(error.to_string().contains(&part), "{error}");
    }
    fetch(directory.path(), &serve(&image()), &[&mirror]).unwrap();
    let requests = mirror.requests("");
    assert!(
        requests
            .iter()
            .all(|request| !request.headers.contains_key("authorization"))
    );
}

//! Local engines, with a script as a fake Docker.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use images::{Options, Source, Store};
use serde_json::json;
use test_images::{Layer, TestImage};

use super::{options, store};

/// Writes a fake engine that has one image and logs its subcommands to the file `calls`.
fn engine(directory: &Path, inspect: &str, save: &str) -> PathBuf {
    let program = directory.join("docker");
    let calls = directory.join("calls");
    let script = format!(
        "#!/bin/sh\necho \"$1\" >> {}\ncase \"$1\" in\nimage) {inspect} ;;\nsave) {save} ;;\nesac\n",
        calls.display()
    );
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    program
}

fn with_engine(directory: &Path, program: PathBuf) -> Store {
    store(directory).with(Options {
        engines: vec!["/no/such/engine".into(), program],
        ..options()
    })
}

#[test]
fn an_image_of_the_engine_is_saved_once() {
    let directory = tempfile::tempdir().unwrap();
    let image = TestImage::new(json!({ "Cmd": ["run"] })).layer(Layer::new().file("a", 0o644, ""));
    let archive = directory.path().join("image.tar");
    image.save(&archive).unwrap();
    let inspect = format!("echo {} {}", image.id(), image.platform);
    let program = engine(directory.path(), &inspect, &format!("cat {}", archive.display()));
    let store = with_engine(directory.path(), program);

    let source: Source = "myapp".parse().unwrap();
    assert!(store.find(&source).unwrap().is_none());
    assert!(!directory.path().join("calls").exists());
    let fetched = store.fetch(&source, None, &()).unwrap();
    assert_eq!(
        (fetched.id.as_str(), fetched.name.as_str()),
        (image.id().as_str(), "myapp")
    );
    assert_eq!(fetched.pinned, format!("docker.io/library/myapp@{}", image.id()));
    store.fetch(&source, None, &()).unwrap();
    assert_eq!(
        fs::read_to_string(directory.path().join("calls")).unwrap(),
        "image\nsave\nimage\n"
    );
    assert!(store.find(&fetched.pinned.parse().unwrap()).unwrap().is_some());
}

#[test]
fn the_error_of_the_engine_is_shown() {
    let directory = tempfile::tempdir().unwrap();
    let platform = images::Platform::of_machine();
    let inspect = format!("echo {} {platform}", "a1".repeat(32));
    let program = engine(
        directory.path(),
        &inspect,
        "printf 'no space\\033[2J' >&2; exit 1",
    );
    let error = with_engine(directory.path(), program)
        .fetch(&"myapp".parse().unwrap(), None, &())
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "myapp: `docker save` failed: no space\\u{1b}[2J"
    );
}

//! Layers that try to escape their directory or to fill the disk.

use std::fs;

use images::{Limits, Options, Problem};
use serde_json::json;
use test_images::{Layer, TestImage};

use super::{options, source, store, unpack};

#[test]
fn paths_and_links_that_escape_the_image_are_errors() {
    for layer in [
        Layer::new().file("../outside", 0o644, ""),
        Layer::new().file("a/../../outside", 0o644, ""),
        Layer::new().hard_link("passwd", "../../../../../../../../etc/passwd"),
        // Neither link target exists in the image.
        Layer::new().hard_link("passwd", "/etc/passwd"),
        Layer::new()
            .symlink("etc", "/etc")
            .hard_link("passwd", "etc/passwd"),
        Layer::new().symlink("loop", "loop").file("loop/file", 0o644, ""),
        Layer::new().symlink("", "/etc"),
    ] {
        let (directory, image) = unpack([layer]);
        let error = image.unwrap_err();
        assert!(matches!(error.problem, Problem::Damaged { .. }), "{error}");
        // No partial image is left.
        for place in ["images", "unfinished"] {
            let mut left = fs::read_dir(directory.path().join("store").join(place)).unwrap();
            assert!(left.all(|entry| entry.unwrap().path().is_file()));
        }
    }
}

#[test]
fn absolute_paths_and_links_stay_inside() {
    let layer = Layer::new()
        .file("/absolute", 0o644, "")
        .symlink("up", "../../../../..")
        .file("up/through-up", 0o644, "")
        .symlink("top", "/")
        .file("top/tmp/through-top", 0o644, "")
        .symlink("proc", "/proc/self/cwd")
        .device("dev/null");
    let (_directory, image) = unpack([layer]);
    let root = image.unwrap().root;
    for file in ["absolute", "through-up", "tmp/through-top"] {
        assert!(root.join(file).is_file(), "{file}");
    }
    assert!(!root.join("dev/null").exists());
}

#[test]
fn bombs_are_refused_before_they_are_unpacked() {
    let directory = tempfile::tempdir().unwrap();
    let large = TestImage::new(json!({})).layer(Layer::new().file("large", 0o644, &"0".repeat(20_000)));
    let many = Layer::new()
        .file("1", 0o644, "")
        .file("2", 0o644, "")
        .file("3", 0o644, "");
    let many = TestImage::new(json!({})).layer(many);
    let limits = |bytes, files| Options {
        limits: Limits { bytes, files },
        ..options()
    };
    for (name, image, small, enough) in [
        ("large", large, limits(19_999, 10), limits(30_000, 10)),
        ("many", many, limits(100_000, 2), limits(100_000, 3)),
    ] {
        let layout = directory.path().join(name);
        image.save_oci(&layout).unwrap();
        let fetch = |options| {
            store(directory.path())
                .with(options)
                .fetch(&source(&layout), None, &())
        };
        let error = fetch(small).unwrap_err();
        assert!(error.to_string().contains("the image has more than"), "{error}");
        fetch(enough).unwrap();
    }
}

#[test]
fn directory_depth_is_limited() {
    let deep = |levels| {
        Layer::new().symlink("half", &"d/".repeat(45)).file(
            &format!("half/{}file", "d/".repeat(levels)),
            0o644,
            "",
        )
    };
    assert!(unpack([deep(40)]).1.is_ok());
    let deeper = Layer::new()
        .symlink("a", &"d/".repeat(45))
        .symlink("b", &format!("a/{}", "d/".repeat(45)))
        .symlink("c", &format!("b/{}", "d/".repeat(45)))
        .symlink("d4", &format!("c/{}", "d/".repeat(45)))
        .file(&format!("d4/{}file", "d/".repeat(40)), 0o644, "");
    let error = unpack([deeper]).1.unwrap_err();
    assert!(error.to_string().contains("levels of nested"), "{error}");
}

//! Archives and directories as written by `docker save` and similar tools.

use std::fs;

use images::{Problem, Source};
use serde_json::json;
use test_images::{Layer, TestImage, gzip};

use super::{remove, source, store};

fn image(command: &str) -> TestImage {
    let users = "root:x:0:0::/root:/bin/sh\nredis:x:999:1000::/data:/bin/sh\n";
    TestImage::new(json!({ "Cmd": [command], "User": "redis" })).layer(Layer::new().file(
        "etc/passwd",
        0o644,
        users,
    ))
}

#[test]
fn all_layouts_have_the_same_image() {
    let directory = tempfile::tempdir().unwrap();
    let image = image("run");
    let [plain, compressed, layout] = ["a.tar", "a.tar.gz", "a"].map(|name| directory.path().join(name));
    image.save(&plain).unwrap();
    fs::write(&compressed, gzip(&fs::read(&plain).unwrap())).unwrap();
    image.save_oci(&layout).unwrap();
    for (number, path) in [plain, compressed, layout].iter().enumerate() {
        // Use a separate store each time, because a stored image is not unpacked again.
        let fetched = store(&directory.path().join(number.to_string()))
            .fetch(&source(path), None, &())
            .unwrap();
        assert_eq!(fetched.id, image.id());
        assert_eq!(fetched.config.command, ["run"]);
        let user = fetched.user(&fetched.config.user).unwrap();
        assert_eq!((user.uid, user.gid, user.home.as_str()), (999, 1000, "/data"));
    }
}

#[test]
fn a_stored_image_is_found_until_its_archive_changes() {
    let directory = tempfile::tempdir().unwrap();
    let store = store(directory.path());
    let archive = directory.path().join("a.tar");
    image("old").save(&archive).unwrap();
    let source = source(&archive);
    assert!(store.find(&source).unwrap().is_none());
    let old = store.fetch(&source, None, &()).unwrap();
    assert_eq!(store.find(&source).unwrap().unwrap().root, old.root);

    fs::remove_file(&archive).unwrap();
    image("newer").save(&archive).unwrap();
    assert!(store.find(&source).unwrap().is_none());
    let new = store.fetch(&source, None, &()).unwrap();
    assert_eq!(new.config.command, ["newer"]);

    // The pinned reference still resolves to the old image, which the archive no longer contains.
    let pinned: Source = old.pinned.parse().unwrap();
    assert_eq!(store.find(&pinned).unwrap().unwrap().id, old.id);
    let error = store.fetch(&pinned, None, &()).unwrap_err();
    assert!(matches!(error.problem, Problem::WrongDigest { .. }), "{error}");
}

#[test]
fn images_are_listed_and_deleted() {
    let directory = tempfile::tempdir().unwrap();
    let store = store(directory.path());
    assert!(store.list().unwrap().is_empty());
    let archive = directory.path().join("a.tar");
    image("run").save(&archive).unwrap();
    let fetched = store.fetch(&source(&archive), None, &()).unwrap();

    let stored = store.list().unwrap();
    assert_eq!(
        (stored[0].id.as_str(), &stored[0].names[..]),
        (fetched.id.as_str(), &[archive.display().to_string()][..])
    );
    assert!(stored[0].bytes > 0 && stored[0].last_used.elapsed().unwrap().as_secs() < 600);

    let error = store.remove(&fetched.id).unwrap_err();
    assert!(error.to_string().contains("a running test uses it"), "{error}");
    let root = fetched.root.clone();
    drop(fetched);
    remove(&store, &stored[0].id);
    assert!(!root.exists() && store.list().unwrap().is_empty());
    assert!(store.find(&source(&archive)).unwrap().is_none());
    assert!(store.remove("../..").is_err());
}

#[test]
fn non_image_files_are_reported_as_such() {
    let directory = tempfile::tempdir().unwrap();
    let fetch = |path: &std::path::Path| {
        store(directory.path())
            .fetch(&source(path), None, &())
            .unwrap_err()
    };
    let text = directory.path().join("text.tar");
    fs::write(&text, "no archive").unwrap();
    let empty = directory.path().join("empty");
    fs::create_dir(&empty).unwrap();
    for path in [&text, &empty] {
        let error = fetch(path);
        assert!(matches!(error.problem, Problem::NotAnImage { .. }), "{error}");
        assert!(
            error.to_string().starts_with(&path.display().to_string()),
            "{error}"
        );
    }
    let error = fetch(&directory.path().join("missing"));
    assert!(error.to_string().contains("there is no such file"), "{error}");

    let mut other = image("run");
    other.platform = "linux/s390x".parse().unwrap();
    let archive = directory.path().join("other.tar");
    other.save(&archive).unwrap();
    let error = fetch(&archive);
    assert!(error.to_string().contains("build or pull it for"), "{error}");
    let asked = store(directory.path())
        .fetch(&source(&archive), Some(&other.platform), &())
        .unwrap();
    assert_eq!(asked.platform, other.platform);
}

#[test]
fn a_damaged_layer_is_noticed() {
    let directory = tempfile::tempdir().unwrap();
    let layout = directory.path().join("image");
    let image = image("run");
    image.save_oci(&layout).unwrap();
    let other = TestImage::new(json!({})).layer(Layer::new().file("etc/passwd", 0o644, "changed"));
    let other_layout = directory.path().join("other");
    other.save_oci(&other_layout).unwrap();
    let layer = test_images::descriptor(&image.layers()[0]);
    let name = layer["digest"]
        .as_str()
        .unwrap()
        .replace("sha256:", "blobs/sha256/");
    fs::write(layout.join(name), &other.layers()[0]).unwrap();
    let error = store(directory.path())
        .fetch(&source(&layout), None, &())
        .unwrap_err();
    assert!(matches!(error.problem, Problem::WrongDigest { .. }), "{error}");
}

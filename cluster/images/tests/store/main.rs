//! Fetches images from archives, engines and registries that the tests set up themselves.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod archives;
mod engines;
mod hostile;
mod layers;
mod mirrors;
mod real_registry;
mod registry;
mod server;

use std::path::Path;
use std::time::Duration;

use images::{Image, ImageError, Options, RegistryFiles, Source, Store};
use serde_json::json;
use tempfile::TempDir;
use test_images::{Layer, TestImage};

/// A store without engines or credentials, and with minimal retry delays.
fn store(directory: &Path) -> Store {
    Store::at(&directory.join("store")).with(options())
}

fn options() -> Options {
    Options {
        first_pause: Duration::from_millis(1),
        engines: Vec::new(),
        logins: Vec::new(),
        registries: RegistryFiles::default(),
        ..Options::default()
    }
}

/// Removes an unused image, with retries. A child process of another test may still share the image's lock
/// between fork and exec.
fn remove(store: &Store, id: &str) {
    for _ in 0..1000 {
        if store.remove(id).is_ok() {
            return;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    store.remove(id).unwrap();
}

fn source(path: &Path) -> Source {
    path.display().to_string().parse().unwrap()
}

/// Unpacks an image with these layers.
fn unpack(layers: impl IntoIterator<Item = Layer>) -> (TempDir, Result<Image, ImageError>) {
    let directory = tempfile::tempdir().unwrap();
    let image = layers
        .into_iter()
        .fold(TestImage::new(json!({})), TestImage::layer);
    let archive = directory.path().join("image.tar");
    image.save(&archive).unwrap();
    let result = store(directory.path()).fetch(&source(&archive), None, &());
    (directory, result)
}

//! Builds small container images for the tests of `images` and `harness`.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::Path;

use images::Platform;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tar::{Builder, EntryType, Header};

/// A layer builder. Files are added in order. A whiteout `.wh.NAME` hides a file from earlier layers.
pub struct Layer {
    archive: Builder<Vec<u8>>,
}

impl Default for Layer {
    fn default() -> Layer {
        Layer::new()
    }
}

impl Layer {
    /// A layer without files.
    pub fn new() -> Layer {
        Layer {
            archive: Builder::new(Vec::new()),
        }
    }

    /// Adds a file.
    pub fn file(self, path: &str, mode: u32, content: &str) -> Layer {
        self.add(EntryType::Regular, path, "", (mode, 0), content)
    }

    /// Adds a directory. `owner` is both its user ID and its group ID.
    pub fn directory(self, path: &str, mode: u32, owner: u32) -> Layer {
        self.add(EntryType::Directory, path, "", (mode, owner), "")
    }

    /// Adds a symbolic link.
    pub fn symlink(self, path: &str, target: &str) -> Layer {
        self.add(EntryType::Symlink, path, target, (0o777, 0), "")
    }

    /// Adds a hard link.
    pub fn hard_link(self, path: &str, target: &str) -> Layer {
        self.add(EntryType::Link, path, target, (0o644, 0), "")
    }

    /// Adds a character device.
    pub fn device(self, path: &str) -> Layer {
        self.add(EntryType::Char, path, "", (0o666, 0), "")
    }

    /// Writes the names verbatim, even if they are invalid.
    fn add(
        mut self,
        kind: EntryType,
        path: &str,
        target: &str,
        (mode, owner): (u32, u32),
        content: &str,
    ) -> Layer {
        let mut header = Header::new_gnu();
        let old = header.as_old_mut();
        old.name[..path.len()].copy_from_slice(path.as_bytes());
        old.linkname[..target.len()].copy_from_slice(target.as_bytes());
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_uid(owner.into());
        header.set_gid(owner.into());
        header.set_mtime(1_700_000_000);
        header.set_size(content.len() as u64);
        header.set_cksum();
        self.archive
            .append(&header, content.as_bytes())
            .expect("writing to a buffer cannot fail");
        self
    }

    /// The layer as an uncompressed archive.
    pub fn content(self) -> Vec<u8> {
        self.archive
            .into_inner()
            .expect("writing to a buffer cannot fail")
    }
}

/// An image to write into an archive.
pub struct TestImage {
    /// The image's platform. Default: this machine's platform.
    pub platform: Platform,
    config: Value,
    layers: Vec<Vec<u8>>,
}

impl TestImage {
    /// An image without layers. `config` has Docker's config fields, such as `Cmd` and `Env`.
    pub fn new(config: Value) -> TestImage {
        TestImage {
            platform: Platform::of_machine(),
            config,
            layers: Vec::new(),
        }
    }

    /// Adds a layer on top.
    pub fn layer(mut self, layer: Layer) -> TestImage {
        self.layers.push(layer.content());
        self
    }

    /// Adds a layer on top that is already an uncompressed archive.
    pub fn archive(mut self, layer: Vec<u8>) -> TestImage {
        self.layers.push(layer);
        self
    }

    /// The layers, uncompressed, the lowest first.
    pub fn layers(&self) -> &[Vec<u8>] {
        &self.layers
    }

    /// The config file. Its digest is the image ID.
    pub fn config_file(&self) -> Vec<u8> {
        let digests: Vec<String> = self.layers.iter().map(|layer| digest(layer)).collect();
        let file = json!({
            "architecture": self.platform.architecture,
            "os": self.platform.os,
            "config": self.config,
            "rootfs": { "type": "layers", "diff_ids": digests },
        });
        file.to_string().into_bytes()
    }

    /// The ID, `sha256:…`.
    pub fn id(&self) -> String {
        digest(&self.config_file())
    }

    /// Writes the image as `docker save` does.
    pub fn save(&self, path: &Path) -> io::Result<()> {
        let mut archive = Builder::new(File::create(path)?);
        let names: Vec<String> = (0..self.layers.len())
            .map(|number| format!("{number}/layer.tar"))
            .collect();
        let manifest = json!([{ "Config": "config.json", "RepoTags": ["test:latest"], "Layers": names }]);
        let mut add = |name: &str, content: &[u8]| {
            let mut header = Header::new_gnu();
            header.set_mode(0o644);
            header.set_size(content.len() as u64);
            archive.append_data(&mut header, name, content)
        };
        for (name, layer) in names.iter().zip(&self.layers) {
            add(name, layer)?;
        }
        add("config.json", &self.config_file())?;
        add("manifest.json", manifest.to_string().as_bytes())?;
        archive.into_inner()?.flush()
    }

    /// Writes the image as a directory in OCI layout.
    pub fn save_oci(&self, directory: &Path) -> io::Result<()> {
        let blobs = directory.join("blobs/sha256");
        fs::create_dir_all(&blobs)?;
        let add = |content: &[u8]| {
            fs::write(blobs.join(sha256(content)), content)?;
            io::Result::Ok(descriptor(content))
        };
        let manifest = self.manifest(&self.layers);
        self.layers.iter().try_for_each(|layer| add(layer).map(drop))?;
        add(&self.config_file())?;
        let index = json!({ "schemaVersion": 2, "manifests": [add(&manifest)?] });
        fs::write(directory.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#)?;
        fs::write(directory.join("index.json"), index.to_string())
    }

    /// The manifest for a registry that serves these layers, which may be compressed.
    pub fn manifest(&self, layers: &[Vec<u8>]) -> Vec<u8> {
        let with_type = |content: &[u8], kind: &str| {
            let mut part = descriptor(content);
            part["mediaType"] = json!(format!("application/vnd.oci.image.{kind}"));
            part
        };
        let layers: Vec<Value> = layers
            .iter()
            .map(|layer| with_type(layer, layer_type(layer)))
            .collect();
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": "application/vnd.oci.image.manifest.v1+json",
            "config": with_type(&self.config_file(), "config.v1+json"),
            "layers": layers,
        });
        manifest.to_string().into_bytes()
    }
}

fn layer_type(layer: &[u8]) -> &'static str {
    match layer {
        [0x1f, 0x8b, ..] => "layer.v1.tar+gzip",
        [0x28, 0xb5, ..] => "layer.v1.tar+zstd",
        _ => "layer.v1.tar",
    }
}

/// Digest and size of a part, for manifests and indexes.
pub fn descriptor(content: &[u8]) -> Value {
    json!({ "digest": digest(content), "size": content.len() })
}

/// Compresses with gzip.
pub fn gzip(content: &[u8]) -> Vec<u8> {
    let mut compressed = Vec::new();
    let mut encoder = flate2::read::GzEncoder::new(content, flate2::Compression::fast());
    encoder
        .read_to_end(&mut compressed)
        .expect("writing to a buffer cannot fail");
    compressed
}

fn digest(content: &[u8]) -> String {
    format!("sha256:{}", sha256(content))
}

fn sha256(content: &[u8]) -> String {
    String::from_iter(Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")))
}

//! Finds images in a registry, using the [distribution
//! API](https://github.com/opencontainers/distribution-spec/blob/main/spec.md).

mod client;
mod config_files;
mod connection;
mod download;
mod endpoints;
pub mod logins;
mod token;

pub use client::Client;
pub use download::download;
pub use endpoints::{Endpoint, RegistryFiles};

use crate::Platform;
use crate::digest::Digest;
use crate::error::Problem;
use crate::manifest::{self, Descriptor, Document};
use crate::progress::Progress;
use crate::store::Options;

/// The accepted media types: Docker and OCI manifests and indexes.
const ACCEPTED: &str = "application/vnd.oci.image.index.v1+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, \
    application/vnd.oci.image.manifest.v1+json, \
    application/vnd.docker.distribution.manifest.v2+json";

/// Maximum depth of nested indexes.
const INDEXES_MAX: usize = 3;

/// An image as its registry describes it.
pub struct Remote {
    pub id: Digest,
    /// The digest of the manifest for this platform.
    pub manifest: Digest,
    pub config: Vec<u8>,
    pub layers: Vec<Descriptor>,
}

/// Finds the image for a platform on one server. Downloads its manifest and config, but no layers. Also returns the client
/// for the layers.
pub fn find<'a>(
    endpoint: &'a Endpoint,
    wanted: &Platform,
    options: &'a Options,
    progress: &'a dyn Progress,
) -> Result<(Client<'a>, Remote), Problem> {
    let mut schemes = endpoint.security.schemes().iter().peekable();
    loop {
        let scheme = schemes.next().expect("the last scheme returns");
        let client = Client::new(endpoint, scheme, options, progress)?;
        match read_manifest(&client, wanted) {
            Err(problem) if problem.is_unreachable() && schemes.peek().is_some() => {}
            remote => return Ok((client, remote?)),
        }
    }
}

fn read_manifest(client: &Client, wanted: &Platform) -> Result<Remote, Problem> {
    let name = client.name;
    let mut expected = name.digest.clone();
    let mut reference = expected
        .as_ref()
        .map_or_else(|| name.tag.clone(), Digest::to_string);
    for _ in 0..=INDEXES_MAX {
        let path = format!("manifests/{reference}");
        let document = client.read_document(&path, Some(ACCEPTED), expected.as_ref())?;
        match Document::parse(&document)? {
            Document::Index(manifests) => {
                let chosen = manifest::choose(&manifests, wanted)?;
                reference = chosen.digest.to_string();
                expected = Some(chosen.digest.clone());
            }
            Document::Manifest { config, layers } => {
                let path = format!("blobs/{}", config.digest);
                return Ok(Remote {
                    config: client.read_document(&path, None, Some(&config.digest))?,
                    id: config.digest,
                    manifest: Digest::of(&document),
                    layers,
                });
            }
        }
    }
    Err(Problem::damaged("its indexes are nested too deeply"))
}

//! The `[node.tls]` table of a descriptor: how clients encrypt their connections and verify the nodes.
//!
//! The `cluster` crate reads the files and generates certificates.

use crate::error::invalid;
use crate::node_info::{AddressTemplate, fill_address};
use crate::placeholders::PathVariable;
use crate::port::Port;
use crate::template::Template;
use crate::{Invalid, NodeInfo};
use schemars::JsonSchema;
use serde::Deserialize;
use std::path::PathBuf;

/// TLS for the connections of clients and probes.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Tls")]
pub struct TlsRecipe {
    /// Generates a CA, a certificate for each node in the directory {tls}, and a client certificate. They are
    /// the defaults of `ca`, `cert` and `key`.
    #[serde(default)]
    pub generate: bool,
    /// A PEM file with the CAs to trust. Variables: {dir}. Default: the system's trust store.
    ca: Option<Template<PathVariable>>,
    /// The name that a node's certificate must have. Variables: {node} {index} {index0} {ip} {port}. Default:
    /// the host that the client connects to.
    server_name: Option<AddressTemplate>,
    /// A PEM file with the client's certificate. Variables: {dir}.
    cert: Option<Template<PathVariable>>,
    /// A PEM file with the client's private key. Variables: {dir}.
    key: Option<Template<PathVariable>>,
    /// Whether to verify the certificates of the nodes.
    #[serde(default = "yes")]
    pub verify: bool,
    /// The ports that use TLS. Default: all.
    #[serde(default)]
    ports: Vec<Port>,
}

fn yes() -> bool {
    true
}

impl TlsRecipe {
    pub(crate) fn check(&self) -> Result<(), Invalid> {
        if self.cert.is_some() != self.key.is_some() {
            return Err(invalid!("tls: a client certificate needs both `cert` and `key`"));
        }
        if self.ca.is_some() && !self.verify {
            return Err(invalid!(
                "tls: `ca` has no effect with `verify = false`; remove one of them"
            ));
        }
        Ok(())
    }

    /// The file with the CAs. `dir` is the descriptor's directory.
    pub fn ca(&self, dir: &str) -> Option<PathBuf> {
        Some(self.ca.as_ref()?.fill(|_| dir.to_owned()).into())
    }

    /// The files with the client's certificate and key.
    pub fn client(&self, dir: &str) -> Option<[PathBuf; 2]> {
        Some([self.cert.as_ref()?, self.key.as_ref()?].map(|path| path.fill(|_| dir.to_owned()).into()))
    }

    /// The name that the certificate of a node must have, if the descriptor sets it.
    pub fn server_name(&self, node: &NodeInfo, ip: &str) -> Option<String> {
        Some(fill_address(self.server_name.as_ref()?, node, ip))
    }

    /// The ports of a node that use TLS. Empty means all ports.
    pub fn ports(&self, node: &NodeInfo) -> Vec<u16> {
        node.ports_of(&self.ports)
    }
}

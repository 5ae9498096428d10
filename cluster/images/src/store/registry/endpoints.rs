//! Chooses the servers to ask for an image: the mirrors, and then the registry itself.
//!
//! The configuration is Docker's and Podman's, so that a machine on which one of them can pull needs no further setup.
//! Read next: `docker` and `podman` for their files.

mod docker;
mod podman;

use std::path::{Path, PathBuf};

use super::config_files::{files_in, user_configuration};
use crate::error::Problem;
use crate::source::{Name, is_local};

/// The files that configure access to registries. Files that are missing, or that the user may not read, are skipped.
#[derive(Debug, Clone, Default)]
pub struct RegistryFiles {
    /// Files in the format of Docker's `daemon.json`.
    pub docker: Vec<PathBuf>,
    /// Files in the format of Podman's `registries.conf`. Later files override earlier files.
    pub podman: Vec<PathBuf>,
    /// Directories with CA certificates, as `HOST:PORT/*.crt`.
    pub certificates: Vec<PathBuf>,
}

/// A server that may have an image.
#[derive(Debug, Clone)]
pub struct Endpoint {
    /// The image's name on this server.
    pub name: Name,
    /// The host and port of the server, and the path in front of `/v2`, if any.
    pub address: String,
    pub security: Security,
    /// Files with CA certificates to trust, in addition to the system's.
    pub certificates: Vec<PathBuf>,
}

/// How to connect to a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Security {
    /// HTTPS, with a verified certificate.
    Verified,
    /// Plain HTTP, to a server on this machine.
    Loopback,
    /// Plain HTTP, because the user configured an `http://` URL.
    Plain,
    /// HTTPS without verification, or else plain HTTP, because the user marked the server as insecure.
    Insecure,
}

impl Security {
    /// The URL schemes to try, in order.
    pub fn schemes(self) -> &'static [&'static str] {
        match self {
            Security::Verified => &["https"],
            Security::Loopback | Security::Plain => &["http"],
            Security::Insecure => &["https", "http"],
        }
    }

    /// Whether credentials may go to another machine unencrypted.
    pub fn allows_plain_login(self) -> bool {
        matches!(self, Security::Plain | Security::Insecure)
    }
}

impl RegistryFiles {
    /// The files of the user and of this machine.
    pub fn of_user() -> RegistryFiles {
        let user = user_configuration();
        let both = |path: &str| {
            let directories = user.iter().map(PathBuf::as_path).chain([Path::new("/etc")]);
            directories
                .map(|directory| directory.join(path))
                .collect::<Vec<_>>()
        };
        RegistryFiles {
            docker: both("docker/daemon.json"),
            podman: podman::default_files(user.as_deref()),
            certificates: [both("containers/certs.d"), both("docker/certs.d")].concat(),
        }
    }

    /// The mirrors of an image in the order in which to try them, and its registry.
    pub(crate) fn endpoints(&self, name: &Name) -> Result<(Vec<Endpoint>, Endpoint), Problem> {
        let docker = docker::Daemon::read(&self.docker)?;
        let endpoint = |name: Name, is_insecure: bool| {
            let certificates = self.certificates_of(&name.registry);
            // Docker's configuration often lists 127.0.0.0/8, so the default for this machine comes before it.
            let security = if is_insecure {
                Security::Insecure
            } else if is_local(&name.registry) && certificates.is_empty() {
                Security::Loopback
            } else if docker.is_insecure(&name.registry) {
                Security::Insecure
            } else {
                Security::Verified
            };
            Endpoint {
                address: name.server().to_owned(),
                name,
                security,
                certificates,
            }
        };
        let (mirrors, registry) = podman::locations(&self.podman, name)?;
        let mirrors = mirrors.into_iter();
        let mut mirrors: Vec<Endpoint> = mirrors
            .map(|mirror| endpoint(mirror.name, mirror.is_insecure))
            .collect();
        for mirror in docker.mirrors_of(name) {
            let mut name = name.clone();
            name.registry.clone_from(&mirror.host);
            mirrors.push(Endpoint {
                address: format!("{}{}", mirror.host, mirror.path),
                security: match (mirror.is_plain, docker.is_insecure(&mirror.host)) {
                    (true, _) => Security::Plain,
                    (false, true) => Security::Insecure,
                    (false, false) => Security::Verified,
                },
                ..endpoint(name, false)
            });
        }
        Ok((mirrors, endpoint(registry.name, registry.is_insecure)))
    }

    fn certificates_of(&self, registry: &str) -> Vec<PathBuf> {
        let directories = self.certificates.iter();
        directories
            .flat_map(|directory| files_in(&directory.join(registry), "crt"))
            .collect()
    }
}

#[cfg(test)]
mod tests;

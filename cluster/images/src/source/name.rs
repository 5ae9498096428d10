//! Image names, following Docker's rules.
//!
//! `redis` is short for `docker.io/library/redis:latest`. The grammar follows
//! [`distribution/reference`](https://pkg.go.dev/github.com/distribution/reference).

use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::str::FromStr;

use crate::digest::Digest;

/// The registry for names that do not specify one.
pub(crate) const DEFAULT_REGISTRY: &str = "docker.io";

/// An image reference, as accepted by `docker pull`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name {
    typed: String,
    pub(crate) registry: String,
    pub(crate) repository: String,
    pub(crate) tag: String,
    pub(crate) digest: Option<Digest>,
}

impl Name {
    /// The fully qualified name, which is the same for all spellings of a name: `docker.io/library/redis:7`.
    pub(crate) fn canonical(&self) -> String {
        match &self.digest {
            Some(digest) => self.pinned(digest),
            None => format!("{}/{}:{}", self.registry, self.repository, self.tag),
        }
    }

    /// A reference that pins the image to this digest.
    pub(crate) fn pinned(&self, digest: &Digest) -> String {
        format!("{}/{}@{digest}", self.registry, self.repository)
    }

    /// The host and port of the registry's API.
    pub(crate) fn server(&self) -> &str {
        match self.registry.as_str() {
            DEFAULT_REGISTRY => "registry-1.docker.io",
            registry => registry,
        }
    }
}

/// The host of a registry, without its port and without the brackets of an IPv6 address.
pub(crate) fn without_port(registry: &str) -> &str {
    let host = match registry.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|b| b.is_ascii_digit()) => host,
        _ => registry,
    };
    host.trim_start_matches('[').trim_end_matches(']')
}

/// Whether a host, with or without a port, is this machine.
pub(crate) fn is_local(host: &str) -> bool {
    let host = without_port(host);
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

impl FromStr for Name {
    type Err = &'static str;

    fn from_str(typed: &str) -> Result<Name, &'static str> {
        let (rest, digest) = match typed.split_once('@') {
            Some((rest, digest)) => (rest, Some(Digest::try_from(digest.to_owned())?)),
            None => (typed, None),
        };
        // A colon before the last slash belongs to the port of the registry.
        let (path, tag) = match rest.rsplit_once(':') {
            Some((path, tag)) if !tag.contains('/') => (path, tag),
            _ => (rest, "latest"),
        };
        let (registry, path) = match path.split_once('/') {
            Some((first, path)) if is_registry(first) => (first, path),
            _ => (DEFAULT_REGISTRY, path),
        };
        let registry = if registry == "index.docker.io" {
            DEFAULT_REGISTRY
        } else {
            registry
        };
        let repository = match registry {
            DEFAULT_REGISTRY if !path.contains('/') => format!("library/{path}"),
            _ => path.to_owned(),
        };
        if !is_host(registry) {
            return Err("the registry must be a host, with or without a port");
        }
        if path.bytes().any(|b| b.is_ascii_uppercase()) {
            return Err("image names must be lower case");
        }
        if repository.len() > 255 || !repository.split('/').all(is_component) {
            return Err("a name has letters and digits, separated by `/`, `.`, `-` or `_`");
        }
        if !is_tag(tag) {
            return Err("a tag has up to 128 letters, digits, `_`, `.` and `-`");
        }
        if path.len() == 64 && path.bytes().all(|b| b.is_ascii_hexdigit()) {
            return Err("this is an ID; write the name of the image instead");
        }
        Ok(Name {
            typed: typed.to_owned(),
            registry: registry.to_owned(),
            repository,
            tag: tag.to_owned(),
            digest,
        })
    }
}

/// Whether the first path component is a registry host rather than part of the repository.
fn is_registry(first: &str) -> bool {
    first == "localhost" || first.contains(['.', ':']) || first.bytes().any(|b| b.is_ascii_uppercase())
}

fn is_host(registry: &str) -> bool {
    let (host, port) = match registry.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, Some(port)),
        _ => (registry, None),
    };
    let labels = |host: &str| {
        host.split('.').all(|label| {
            !label.is_empty()
                && !label.starts_with('-')
                && !label.ends_with('-')
                && label.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
        })
    };
    let address = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    port.is_none_or(|port| port.bytes().all(|b| b.is_ascii_digit()) && port.parse::<u16>().is_ok())
        && address.map_or_else(|| labels(host), |address| address.parse::<Ipv6Addr>().is_ok())
}

/// Whether `text` is a valid path component: lower-case letters and digits, optionally separated by `.`, `_`,
/// `__` or any number of `-`.
fn is_component(text: &str) -> bool {
    let ends = |b: Option<&u8>| b.is_some_and(|b| matches!(b, b'a'..=b'z' | b'0'..=b'9'));
    let separators = text.split(|c: char| matches!(c, 'a'..='z' | '0'..='9'));
    ends(text.as_bytes().first())
        && ends(text.as_bytes().last())
        && separators
            .into_iter()
            .all(|s| matches!(s, "" | "." | "_" | "__") || s.bytes().all(|b| b == b'-'))
}

fn is_tag(text: &str) -> bool {
    (1..=128).contains(&text.len())
        && !text.starts_with(['.', '-'])
        && text
            .bytes()
            .all(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'.' | b'-'))
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(&self.typed)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn short_names_expand_as_in_docker() {
        let digest = Digest::of(b"");
        for (typed, canonical, server) in [
            ("redis", "docker.io/library/redis:latest", "registry-1.docker.io"),
            ("redis:7", "docker.io/library/redis:7", "registry-1.docker.io"),
            (
                "bitnami/etcd",
                "docker.io/bitnami/etcd:latest",
                "registry-1.docker.io",
            ),
            (
                "index.docker.io/redis",
                "docker.io/library/redis:latest",
                "registry-1.docker.io",
            ),
            (
                "quay.io/coreos/etcd:v3.5.1",
                "quay.io/coreos/etcd:v3.5.1",
                "quay.io",
            ),
            (
                "localhost:5000/x/y",
                "localhost:5000/x/y:latest",
                "localhost:5000",
            ),
            ("127.0.0.2/x", "127.0.0.2/x:latest", "127.0.0.2"),
            ("[::1]:5000/x", "[::1]:5000/x:latest", "[::1]:5000"),
            ("myhost:5000/x", "myhost:5000/x:latest", "myhost:5000"),
            (
                "127.0.0.1.example.com/x",
                "127.0.0.1.example.com/x:latest",
                "127.0.0.1.example.com",
            ),
        ] {
            let name: Name = typed.parse().unwrap_or_else(|error| panic!("{typed}: {error}"));
            assert_eq!(name.canonical(), canonical);
            assert_eq!(name.server(), server);
            assert_eq!(name.to_string(), typed);
        }
        let name: Name = format!("redis:7@{digest}").parse().unwrap();
        assert_eq!(name.canonical(), format!("docker.io/library/redis@{digest}"));
    }

    #[test]
    fn invalid_names_are_rejected() {
        for text in [
            "",
            "/",
            "Redis",
            "redis:",
            "redis:a b",
            "a//b",
            "-a",
            "a-",
            "a..b",
            "a___b",
            "redis@7",
            "a/../b",
            "quay.io/",
            "quay.io:x/a",
            "quay.io:99999/a",
            "[::1/a",
            "user@quay.io/a",
            "a\u{1b}[2J",
            "a?b=c/d",
            "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
        ] {
            assert!(text.parse::<Name>().is_err(), "{text}");
        }
    }

    proptest! {
        #[test]
        fn canonicalization_is_idempotent(text in "([a-z.]{1,5}(:[0-9]{1,5})?/)?[a-z._/-]{1,9}(:[a-z.]{1,4})?") {
            if let Ok(name) = text.parse::<Name>() {
                let again: Name = name.canonical().parse().unwrap();
                prop_assert_eq!(again.canonical(), name.canonical());
                prop_assert_eq!(again.server(), name.server());
            }
        }
    }
}

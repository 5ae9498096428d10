//! The TLS and proxy settings of the connections to a registry.

use std::error::Error;
use std::io;
use std::path::Path;
use std::time::Duration;

use reqwest::{Certificate, blocking};

use super::config_files::{invalid, read};
use super::endpoints::{Endpoint, Security};
use crate::error::Problem;
use crate::source::is_local;
use history::text::visible;

/// Builds the HTTP client for a server. Unless the server is on this machine, the client uses the proxy from the
/// environment.
pub fn http_client(endpoint: &Endpoint) -> Result<blocking::Client, Problem> {
    // Fails only if a provider is installed already.
    #[expect(
        deprecated,
        reason = "the provider with post-quantum algorithms takes minutes to compile"
    )]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let builder = || {
        let builder = blocking::Client::builder()
            .https_only(endpoint.security == Security::Verified)
            .tls_danger_accept_invalid_certs(endpoint.security == Security::Insecure)
            .user_agent("harness")
            .connect_timeout(Duration::from_secs(20))
            // Applies to the response headers, and then to each read of the body.
            .timeout(Duration::from_secs(60));
        if is_local(&endpoint.name.registry) {
            builder.no_proxy()
        } else {
            builder
        }
    };
    let mut certificates = Vec::new();
    for path in &endpoint.certificates {
        certificates.extend(read_certificates(path)?);
    }
    // A machine without certificates can still use plain HTTP.
    let client = builder().tls_certs_merge(certificates.clone()).build();
    let client = client.or_else(|_| builder().tls_certs_only(certificates).build());
    client.map_err(|error| {
        let files = endpoint
            .certificates
            .iter()
            .map(|path| path.display().to_string());
        let files = files.collect::<Vec<_>>().join(", ");
        Problem::Other(format!(
            "cannot set up TLS ({error}); check the certificates in {files}"
        ))
    })
}

fn read_certificates(path: &Path) -> Result<Vec<Certificate>, Problem> {
    let text = read(path)?;
    match Certificate::from_pem_bundle(text.as_bytes()) {
        Ok(certificates) if !certificates.is_empty() || text.is_empty() => Ok(certificates),
        _ => Err(invalid(path, "expected certificates in PEM format")),
    }
}

/// The problem behind a request whose TLS handshake failed for a reason that the user can fix by configuration.
pub fn tls_problem(error: &reqwest::Error, registry: &str) -> Option<Problem> {
    let mut causes = std::iter::successors(Some(error as &dyn Error), |&error| wrapped(error));
    let error: &rustls::Error = causes.find_map(|error| error.downcast_ref())?;
    let (reason, remedy) = match error {
        rustls::Error::InvalidCertificate(_) => (
            visible(&error.to_string(), 200),
            format!(
                "if the registry has a private CA, save its certificate as ~/.config/containers/certs.d/{registry}/ca.crt"
            ),
        ),
        rustls::Error::InvalidMessage(_) => (
            "the server does not speak TLS".to_owned(),
            "to use plain HTTP, mark the registry as insecure, as `harness docs images` shows".to_owned(),
        ),
        _ => return None,
    };
    Some(Problem::Tls {
        registry: registry.to_owned(),
        reason,
        remedy,
    })
}

/// Like `source`, which skips the error inside an `io::Error`.
fn wrapped<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a (dyn Error + 'static)> {
    match error.downcast_ref::<io::Error>() {
        Some(error) => Some(error.get_ref()?),
        None => error.source(),
    }
}

//! The client side of TLS, with rustls: which certificates to trust and to present, and the handshake.

use super::{Encryption, Identity, Rejected, Rejection, Stream};
use crate::{ParseError, parse_error};
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use std::io;
use std::sync::{Arc, LazyLock};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

/// The TLS settings of one node.
#[derive(Debug, Clone)]
pub struct Tls {
    /// The certificates to trust and to present.
    pub config: TlsConfig,
    /// The name that the node's certificate must have. Default: the host that the client connects to.
    pub server_name: Option<String>,
    /// The ports that use TLS. Empty means all ports.
    pub ports: Vec<u16>,
}

/// The certificates to trust.
#[derive(Debug, Clone, Copy)]
pub enum Trust<'a> {
    /// Certificates signed by a CA in the system's trust store.
    System,
    /// Certificates signed by a CA in this PEM text.
    Authorities(&'a str),
    /// Every certificate.
    Any,
}

/// The certificates to trust and to present. Cheap to clone.
#[derive(Debug, Clone)]
pub struct TlsConfig(Arc<ClientConfig>);

impl TlsConfig {
    /// Parses the certificates.
    ///
    /// # Errors
    /// If a certificate or the key is invalid. The message names the key of `[node.tls]`.
    pub fn new(trust: Trust<'_>, client: Option<&Identity>) -> Result<TlsConfig, ParseError> {
        #[expect(
            deprecated,
            reason = "the provider with post-quantum algorithms takes minutes to compile"
        )]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let schemes = provider.signature_verification_algorithms.supported_schemes();
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .expect("ring supports TLS 1.2 and 1.3");
        let builder = match trust {
            Trust::System => builder.with_root_certificates(system_roots()),
            Trust::Authorities(pem) => builder.with_root_certificates(roots(pem)?),
            Trust::Any => builder
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(AcceptAny(schemes))),
        };
        let mut config = match client {
            None => builder.with_no_client_auth(),
            Some(client) => {
                let identity = SingleCertAndKey::from(certified_key(client, &provider)?);
                builder.with_client_cert_resolver(Arc::new(identity))
            }
        };
        // A resumed session would skip the certificate of a node that has restarted with another one.
        config.resumption = Resumption::disabled();
        Ok(TlsConfig(Arc::new(config)))
    }
}

/// Pairs the client's certificate with its key. The client only has to send the certificate, so it may be of a
/// kind that rustls cannot parse, such as X.509 version 1. Every version contains the public key unchanged.
fn certified_key(client: &Identity, provider: &CryptoProvider) -> Result<CertifiedKey, ParseError> {
    let key = PrivateKeyDer::from_pem_slice(client.key.as_bytes());
    let key = key.map_err(|_| parse_error!("`key` has no unencrypted private key in PEM format"))?;
    let key = provider.key_provider.load_private_key(key);
    let key = key.map_err(|error| parse_error!("`key` is not supported: {error}"))?;
    let chain = certificates("cert", &client.certificate)?;
    let is_in_certificate = |public: &[u8]| memchr::memmem::find(&chain[0], public).is_some();
    if !key.public_key().is_none_or(|public| is_in_certificate(&public)) {
        return Err(parse_error!(
            "`cert` and `key` cannot be used together: the first certificate is for another key"
        ));
    }
    Ok(CertifiedKey::new(chain, key))
}

fn certificates(key: &str, pem: &str) -> Result<Vec<CertificateDer<'static>>, ParseError> {
    match CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        _ => Err(parse_error!("`{key}` has no certificate in PEM format")),
    }
}

fn roots(pem: &str) -> Result<RootCertStore, ParseError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates("ca", pem)? {
        let added = roots.add(certificate);
        added.map_err(|error| parse_error!("`ca` has an invalid certificate: {error}"))?;
    }
    Ok(roots)
}

/// The system's trust store. If it is missing, every handshake fails with an error that names `ca`.
fn system_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    roots
}

impl Tls {
    /// The settings for a URL that requests TLS by itself.
    pub(super) fn requested(encryption: Encryption) -> Option<Tls> {
        fn config(trust: Trust<'_>) -> TlsConfig {
            TlsConfig::new(trust, None).expect("there is no PEM text to parse")
        }
        static UNVERIFIED: LazyLock<TlsConfig> = LazyLock::new(|| config(Trust::Any));
        static VERIFIED: LazyLock<TlsConfig> = LazyLock::new(|| config(Trust::System));
        let config = match encryption {
            Encryption::None => return None,
            Encryption::Unverified => UNVERIFIED.clone(),
            Encryption::Verified => VERIFIED.clone(),
        };
        Some(Tls {
            config,
            server_name: None,
            ports: Vec::new(),
        })
    }

    /// Asks for HTTP/2 in the handshake (ALPN), as gRPC servers require.
    pub(super) fn for_http2(mut self) -> Tls {
        Arc::make_mut(&mut self.config.0).alpn_protocols = vec![b"h2".to_vec()];
        self
    }

    /// Performs the handshake on a connection to `host`.
    pub(crate) async fn handshake(&self, tcp: TcpStream, host: &str) -> io::Result<Stream> {
        let name = self
            .server_name
            .as_deref()
            .unwrap_or(host.trim_matches(['[', ']']));
        let name = ServerName::try_from(name.to_owned()).map_err(|_| {
            let message = format!("{name:?} is not a host name; check `server_name` in [node.tls]");
            Rejection::new(Rejected::Tls, message)
        })?;
        let stream = TlsConnector::from(Arc::clone(&self.config.0))
            .connect(name, tcp)
            .await;
        stream
            .map(Stream::encrypted)
            .map_err(|error| Rejection::explain(error, true))
    }
}

/// The verifier for [`Trust::Any`]. It also skips the handshake's signature, which proves nothing without a
/// trusted certificate, and which rustls cannot check for certificates of X.509 version 1.
#[derive(Debug)]
struct AcceptAny(Vec<SignatureScheme>);

impl ServerCertVerifier for AcceptAny {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.clone()
    }
}

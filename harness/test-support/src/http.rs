//! The HTTP client of tests.

/// A client without proxy and retries, which needs no certificates on the machine.
pub fn http_client() -> reqwest::Client {
    // Fails only if a provider is installed already.
    #[expect(
        deprecated,
        reason = "the provider with post-quantum algorithms takes minutes to compile"
    )]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let builder = reqwest::Client::builder()
        .no_proxy()
        .retry(reqwest::retry::never());
    builder
        .tls_certs_only([])
        .build()
        .expect("the configuration is valid")
}

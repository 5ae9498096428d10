//! Tests with a TLS server on loopback, which responds to HTTP requests and RESP commands.

use super::*;
use crate::resp;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

const HOST: &str = "127.0.0.1";

/// Starts a server that demands client certificates of the authority. It sends the result of `respond` for the
/// first request of each connection. Returns its port.
async fn serve(authority: &Authority, mut respond: impl FnMut(&str) -> String + Send + 'static) -> u16 {
    #[expect(deprecated, reason = "the only provider in the build")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let certificate = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(certificate(&authority.certificate)).unwrap();
    let clients = WebPkiClientVerifier::builder_with_provider(roots.into(), Arc::clone(&provider));
    let node = authority.issue(&["n1".to_owned(), HOST.to_owned()]).unwrap();
    let key = PrivateKeyDer::from_pem_slice(node.key.as_bytes()).unwrap();
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_client_cert_verifier(clients.build().unwrap())
        .with_single_cert(vec![certificate(&node.certificate)], key);
    let acceptor = TlsAcceptor::from(Arc::new(config.unwrap()));
    let listener = TcpListener::bind((HOST, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        // A closed socket with unread data would reset the connection before the client has read the alert.
        let mut refused = Vec::new();
        loop {
            let (tcp, _) = listener.accept().await.unwrap();
            match acceptor.accept(tcp).into_fallible().await {
                Err((_, tcp)) => refused.push(tcp),
                Ok(mut stream) => {
                    let mut request = Vec::with_capacity(4096);
                    stream.read_buf(&mut request).await.unwrap();
                    let response = respond(&String::from_utf8_lossy(&request));
                    stream.write_all(response.as_bytes()).await.unwrap();
                    stream.flush().await.unwrap();
                }
            }
        }
    });
    port
}

fn response(status: u16, body: &str) -> String {
    format!(
        "HTTP/1.1 {status} X\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
}

fn get(port: u16) -> HttpRequest {
    HttpRequest::new("GET", &format!("http://{HOST}:{port}/key"))
}

fn tls(trust: Trust<'_>, client: Option<&Authority>, server_name: Option<&str>) -> Option<Tls> {
    let client = client.map(|authority| authority.issue(&[]).unwrap());
    Some(Tls {
        config: TlsConfig::new(trust, client.as_ref()).unwrap(),
        server_name: server_name.map(str::to_owned),
        ports: Vec::new(),
    })
}

fn trusting(authority: &Authority, login: Login) -> Connector {
    Connector::new(
        tls(Trust::Authorities(&authority.certificate), Some(authority), None),
        Some(login),
    )
}

#[tokio::test]
async fn both_certificates_are_verified_and_an_error_names_the_key_to_change() {
    let (right, wrong) = (Authority::generate().unwrap(), Authority::generate().unwrap());
    let port = serve(&right, |_| response(200, "17")).await;
    let (trusted, untrusted) = (
        Trust::Authorities(&right.certificate),
        Trust::Authorities(&wrong.certificate),
    );
    for (tls, key) in [
        (tls(trusted, Some(&right), None), None),
        (tls(trusted, Some(&right), Some("n1")), None),
        (tls(Trust::Any, Some(&right), Some("n2")), None),
        (tls(untrusted, Some(&right), None), Some("`ca`")),
        (tls(trusted, Some(&right), Some("n2")), Some("`server_name`")),
        (tls(trusted, Some(&wrong), None), Some("`cert`")),
        (tls(trusted, None, None), Some("`cert`")),
    ] {
        match (Connector::new(tls, None).exchange(&get(port)).await, key) {
            (Ok(response), None) => assert_eq!(response, (200, b"17".to_vec())),
            (Err(error), Some(key)) => {
                assert_eq!(
                    Rejection::of(&error).map(|it| it.rejected),
                    Some(Rejected::Tls),
                    "{error}"
                );
                assert!(error.to_string().contains(key), "{error}");
            }
            (result, key) => panic!("{result:?} instead of {key:?}"),
        }
    }
    let https = HttpRequest::new("GET", &format!("https://{HOST}:{port}/"));
    let error = Connector::default().status(&https).await.unwrap_err();
    assert!(
        error.to_string().contains("not signed by a trusted CA"),
        "{error}"
    );
}

#[tokio::test]
async fn tls_applies_only_to_its_ports_and_never_falls_back_to_plain_text() {
    let listener = TcpListener::bind((HOST, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            stream.read_buf(&mut Vec::with_capacity(4096)).await.unwrap();
            stream.write_all(response(200, "").as_bytes()).await.unwrap();
        }
    });
    let mut tls = tls(Trust::Any, None, None).unwrap();
    let error = Connector::new(Some(tls.clone()), None)
        .status(&get(port))
        .await
        .unwrap_err();
    assert_eq!(Rejection::of(&error), Some(&Rejection::no_tls()));
    tls.ports = vec![1];
    assert_eq!(
        Connector::new(Some(tls), None).status(&get(port)).await.unwrap(),
        200
    );
}

#[tokio::test]
async fn a_token_is_shared_until_the_node_refuses_it() {
    let authority = Authority::generate().unwrap();
    let mut logins = 0;
    let port = serve(&authority, move |request| match request {
        _ if request.starts_with("POST /wrong") => response(400, "no such user"),
        _ if request.starts_with("POST /busy") => response(503, ""),
        _ if request.starts_with("POST") => {
            logins += 1;
            response(200, &format!(r#"{{"token": "session-{logins}"}}"#))
        }
        _ if request.contains("authorization: Bearer session-2\r\n") => response(200, ""),
        _ => response(401, ""),
    })
    .await;
    let connector = |path: &str| {
        let login = Login {
            headers: vec![("authorization".to_owned(), format!("Bearer {TOKEN}"))],
            request: Some(TokenRequest {
                request: HttpRequest::new("POST", &format!("http://{HOST}:{port}/{path}")),
                pointer: "/token".to_owned(),
            }),
            ..Login::default()
        };
        trusting(&authority, login)
    };
    let right = connector("login");
    for status in [401, 200, 200] {
        assert_eq!(right.status(&get(port)).await.unwrap(), status);
    }
    assert_eq!(crate::secret::mask("token session-2"), "token ███");
    let refused = connector("wrong").status(&get(port)).await.unwrap_err();
    assert_eq!(
        Rejection::of(&refused),
        Some(&Rejection::login("status 400 no such user"))
    );
    let busy = connector("busy").status(&get(port)).await.unwrap_err();
    assert_eq!(Rejection::of(&busy), None, "{busy}");
}

#[tokio::test]
async fn resp_logs_in_with_or_without_a_user() {
    let authority = Authority::generate().unwrap();
    let port = serve(&authority, |request| match request {
        "*2\r\n$4\r\nAUTH\r\n$5\r\nright\r\n" | "*3\r\n$4\r\nAUTH\r\n$3\r\napp\r\n$3\r\nown\r\n" => {
            "+OK\r\n".into()
        }
        _ => "-WRONGPASS invalid\r\n".into(),
    })
    .await;
    for (user, password, is_accepted) in [
        (None, "right", true),
        (Some("app"), "own", true),
        (None, "own", false),
    ] {
        let login = Login {
            user: user.map(str::to_owned),
            password: Some(password.to_owned()),
            ..Login::default()
        };
        let error = resp::connect(&trusting(&authority, login), HOST, port)
            .await
            .err();
        let rejection = error.as_ref().map(|error| Rejection::of(error).unwrap().clone());
        assert_eq!(
            rejection,
            (!is_accepted).then(|| Rejection::login("-WRONGPASS invalid"))
        );
    }
}

#[test]
fn unusable_certificates_are_refused_before_any_connection() {
    let authority = Authority::generate().unwrap();
    let (one, other) = (authority.issue(&[]).unwrap(), authority.issue(&[]).unwrap());
    let client = |certificate: &str, key: &str| Identity {
        certificate: certificate.to_owned(),
        key: key.to_owned(),
    };
    for (trust, client, reason) in [
        (
            Trust::Authorities(&one.key),
            one.clone(),
            "`ca` has no certificate",
        ),
        (Trust::Any, client("", &one.key), "`cert` has no certificate"),
        (
            Trust::Any,
            client(&one.certificate, &one.certificate),
            "`key` has no",
        ),
        (
            Trust::Any,
            client(&one.certificate, &other.key),
            "cannot be used together",
        ),
    ] {
        let error = TlsConfig::new(trust, Some(&client)).unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

/// Removes the version and the extensions from a certificate, which gives the layout of X.509 version 1.
fn as_version_1(pem: &str) -> String {
    use base64::Engine;
    let split = |der: &[u8]| yasna::parse_der(der, |it| it.collect_sequence_of(|it| it.read_der())).unwrap();
    let join = |parts: &[Vec<u8>]| {
        yasna::construct_der(|it| {
            it.write_sequence(|it| parts.iter().for_each(|part| it.next().write_der(part)))
        })
    };
    let mut parts = split(&CertificateDer::from_pem_slice(pem.as_bytes()).unwrap());
    parts[0] = join(&split(&parts[0])[1..7]);
    let encoded = base64::engine::general_purpose::STANDARD.encode(join(&parts));
    format!("-----BEGIN CERTIFICATE-----\n{encoded}\n-----END CERTIFICATE-----\n")
}

#[test]
fn a_client_certificate_of_version_1_is_accepted_with_its_own_key_only() {
    let authority = Authority::generate().unwrap();
    let (own, other) = (authority.issue(&[]).unwrap(), authority.issue(&[]).unwrap());
    for (key, is_accepted) in [(own.key, true), (other.key, false)] {
        let certificate = as_version_1(&own.certificate);
        let config = TlsConfig::new(Trust::Any, Some(&Identity { certificate, key }));
        assert_eq!(config.is_ok(), is_accepted, "{config:?}");
    }
}

//! HTTP/1.1 requests, with hyper. Probes send each request over a new connection, because an idle connection
//! may belong to a process that no longer exists. The harness's clients keep their connections open.

use super::{Connector, Credentials, Encryption, Rejection, Stream};
use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, HOST, HeaderValue};
use hyper::{HeaderMap, Request};
use hyper_util::rt::TokioIo;
use std::error::Error;
use std::io;
use url::Url;

/// Size limit of a response body.
const BODY_BYTES_MAX: usize = 1 << 20;

/// An HTTP request, or a gRPC request with its message as JSON.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpRequest {
    /// The method, such as `GET`, or [`super::GRPC`].
    pub method: String,
    /// The complete URL.
    pub url: String,
    /// Names and values of the headers.
    pub headers: Vec<(String, String)>,
    /// The body, if any.
    pub body: Option<String>,
}

/// An HTTP response. For gRPC, the body is the message as JSON, or the text of an error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpResponse {
    /// The status, such as 200; see [`crate::status`].
    pub status: u16,
    /// The headers.
    pub headers: HeaderMap,
    /// The whole body.
    pub body: Vec<u8>,
}

impl HttpResponse {
    /// A response with status 200 and no headers.
    pub fn success(body: Vec<u8>) -> HttpResponse {
        HttpResponse {
            status: 200,
            headers: HeaderMap::new(),
            body,
        }
    }

    /// The value of a header. `None` if it is absent, or occurs with different values.
    pub fn header(&self, name: &str) -> Option<&[u8]> {
        let mut values = self.headers.get_all(name).iter();
        let first = values.next()?;
        values.all(|other| other == first).then_some(first.as_bytes())
    }
}

impl HttpRequest {
    /// Whether the content type says that the body is a form.
    pub fn is_form(&self) -> bool {
        let mut headers = self.headers.iter();
        headers.any(|(name, value)| name == "content-type" && value.contains("x-www-form-urlencoded"))
    }

    /// A request without headers and body.
    pub fn new(method: &str, url: &str) -> HttpRequest {
        HttpRequest {
            method: method.to_owned(),
            url: url.to_owned(),
            headers: Vec::new(),
            body: None,
        }
    }

    /// Whether this is a gRPC request.
    pub fn is_grpc(&self) -> bool {
        self.method == super::GRPC
    }

    /// A request to the same port that changes nothing, to try TLS and the login.
    pub fn without_effect(mut self) -> HttpRequest {
        if !self.is_grpc() {
            "HEAD".clone_into(&mut self.method);
        } else if let Ok(mut url) = Url::parse(&self.url) {
            url.set_path(super::grpc::HEALTH_CHECK);
            self.url = url.into();
        }
        HttpRequest { body: None, ..self }
    }

    /// The host and the port of the URL.
    ///
    /// # Errors
    /// If the URL is invalid.
    pub fn address(&self) -> io::Result<(String, u16)> {
        let url = Url::parse(&self.url).map_err(io::Error::other)?;
        let address = url.host_str().map(str::to_owned).zip(url.port_or_known_default());
        address.ok_or_else(|| io::Error::other("the URL has no host"))
    }

    /// Converts the request for hyper. The request's own headers take precedence over the credentials.
    ///
    /// # Errors
    /// If the URL or a header is invalid.
    pub fn build(&self, credentials: &Credentials) -> io::Result<Request<Full<Bytes>>> {
        let url = Url::parse(&self.url).map_err(io::Error::other)?;
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        let mut builder = Request::builder()
            .method(self.method.as_str())
            .uri(format!("{}{query}", url.path()));
        let is_new = |(name, _): &&(String, String)| self.headers.iter().all(|(own, _)| own != name);
        for (name, value) in self
            .headers
            .iter()
            .chain(credentials.headers.iter().filter(is_new))
        {
            builder = builder.header(name, value);
        }
        let body = Full::new(Bytes::from(self.body.clone().unwrap_or_default()));
        let mut built = builder.body(body).map_err(io::Error::other)?;
        let headers = built.headers_mut();
        headers.entry(ACCEPT).or_insert(HeaderValue::from_static("*/*"));
        // `port` is `None` for the scheme's default port.
        let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
        let host = HeaderValue::from_str(&format!("{}{port}", url.host_str().unwrap_or_default()));
        headers.entry(HOST).or_insert(host.map_err(io::Error::other)?);
        Ok(built)
    }
}

impl Connector {
    /// Opens a connection for a request. It uses TLS if the port does, or if the URL begins with `https://`.
    ///
    /// # Errors
    /// As [`Connector::connect`].
    pub async fn connect_http(&self, request: &HttpRequest) -> io::Result<Stream> {
        let (host, port) = request.address()?;
        let requested = if request.url.starts_with("https://") {
            Encryption::Verified
        } else {
            Encryption::None
        };
        self.connect_with(&host, port, self.tls(port, requested)).await
    }

    /// Sends a request over a new connection, and returns the status and the body of the response.
    ///
    /// # Errors
    /// If the connection or the login fails, or the response is malformed or longer than 1 MiB.
    pub async fn exchange(&self, request: &HttpRequest) -> io::Result<(u16, Vec<u8>)> {
        let response = self.fetch(request, true).await?;
        Ok((response.status, response.body))
    }

    /// Like [`Connector::exchange`], but returns the headers too. Without `logs_in`, the request gets no
    /// credentials, because their account may not exist yet.
    ///
    /// # Errors
    /// As [`Connector::exchange`].
    pub async fn fetch(&self, request: &HttpRequest, logs_in: bool) -> io::Result<HttpResponse> {
        if logs_in {
            self.send_logged_in(request, true).await
        } else {
            self.send(request, &Credentials::default(), true).await
        }
    }

    /// Like [`Connector::exchange`], but does not wait for the body.
    ///
    /// # Errors
    /// If the connection or the login fails, or the response is malformed.
    pub async fn status(&self, request: &HttpRequest) -> io::Result<u16> {
        Ok(self.send_logged_in(request, false).await?.status)
    }

    async fn send_logged_in(&self, request: &HttpRequest, reads_body: bool) -> io::Result<HttpResponse> {
        let credentials = self.credentials(request).await?;
        let response = self.send(request, &credentials, reads_body).await?;
        self.observe_status(&credentials, response.status);
        Ok(response)
    }

    pub(super) async fn send(
        &self,
        request: &HttpRequest,
        credentials: &Credentials,
        reads_body: bool,
    ) -> io::Result<HttpResponse> {
        if request.is_grpc() {
            let call = self.grpc_call(request, credentials)?;
            return Ok(self.connect_grpc(request).await?.send(call).await?);
        }
        let built = request.build(credentials)?;
        let stream = TokioIo::new(self.connect_http(request).await?);
        let (mut requests, connection) = http1::handshake(stream).await.map_err(io_error)?;
        let exchange = async {
            let (head, mut rest) = requests.send_request(built).await.map_err(io_error)?.into_parts();
            let mut body = Vec::new();
            while reads_body && let Some(frame) = rest.frame().await {
                body.extend(frame.map_err(io_error)?.into_data().unwrap_or_default());
                if body.len() > BODY_BYTES_MAX {
                    return Err(io::Error::other(format!(
                        "the response is longer than {BODY_BYTES_MAX} bytes"
                    )));
                }
            }
            Ok(HttpResponse {
                status: head.status.as_u16(),
                headers: head.headers,
                body,
            })
        };
        // The block drops the connection when it ends, which cancels a request that is still queued.
        let driver = async move { connection.await.err() };
        tokio::select! {
            biased;
            response = exchange => response,
            Some(error) = driver => Err(io_error(error)),
        }
    }
}

/// Reduces an error to its innermost cause. The outer errors only say that a request failed.
pub(super) fn io_error(error: hyper::Error) -> io::Error {
    let mut cause: &(dyn Error + 'static) = &error;
    if let Some(rejection) = Rejection::of(cause) {
        return rejection.clone().into();
    }
    while let Some(source) = cause.source() {
        cause = source;
    }
    let kind = cause.downcast_ref().map_or(io::ErrorKind::Other, io::Error::kind);
    io::Error::new(kind, cause.to_string())
}

//! Unary gRPC calls over hyper's HTTP/2, after gRPC's `PROTOCOL-HTTP2.md`.
//!
//! A call is an [`HttpRequest`] with JSON, and returns an [`HttpResponse`] with JSON, so that templates, response rules
//! and logins need not know the protocol. A call is never retried.

mod message;
#[cfg(test)]
mod tests;

use super::http::io_error;
use super::{Connector, Credentials, Encryption, HttpRequest, HttpResponse};
use crate::status;
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http2::{self, SendRequest};
use hyper::header::{ACCEPT, CONTENT_TYPE, HOST, HeaderValue, TE};
use hyper::{Method, Request, Response, Uri};
use hyper_util::rt::{TokioExecutor, TokioIo};
use percent_encoding::percent_decode;
use prost_reflect::{MessageDescriptor, MethodDescriptor};
use std::error::Error;
use std::io;
use tokio::task::JoinHandle;

/// The `method` of an [`HttpRequest`] that is a gRPC request.
pub const GRPC: &str = "gRPC";
/// A standard method without an effect. Its request is empty, so a call needs no schema.
pub(super) const HEALTH_CHECK: &str = "/grpc.health.v1.Health/Check";

/// The deadline of a call without its own `grpc-timeout`. Some servers refuse calls that have none. It never passes, even on virtual
/// time: a client that gives up cancels its call.
const TIMEOUT: &str = "24H";

/// The path of a method's requests: `/kv.Store/Put`.
pub fn grpc_path(method: &MethodDescriptor) -> String {
    format!("/{}/{}", method.parent_service().full_name(), method.name())
}

/// An encoded request.
pub struct GrpcCall {
    request: Request<Full<Bytes>>,
    output: Option<MessageDescriptor>,
}

/// A connection for one call at a time.
pub struct GrpcChannel {
    requests: SendRequest<Full<Bytes>>,
    driver: JoinHandle<hyper::Result<()>>,
}

/// Why a call has no response.
#[derive(Debug)]
pub enum GrpcError {
    /// The application never saw the call.
    Unprocessed(io::Error),
    /// The connection or the stream ended. The call may have had an effect.
    Lost(io::Error),
    /// The response is not gRPC, or does not fit the schema. The call may have had an effect.
    Unreadable(String),
}

impl From<GrpcError> for io::Error {
    fn from(error: GrpcError) -> io::Error {
        match error {
            GrpcError::Unprocessed(error) | GrpcError::Lost(error) => error,
            GrpcError::Unreadable(reason) => io::Error::other(reason),
        }
    }
}

impl Connector {
    /// Encodes a request.
    ///
    /// # Errors
    /// If the method is unknown, or the body does not fit its message.
    pub fn grpc_call(&self, request: &HttpRequest, credentials: &Credentials) -> io::Result<GrpcCall> {
        let (mut head, _) = request.build(credentials)?.into_parts();
        let path = head.uri.path();
        let method = self.grpc_methods.iter().find(|method| grpc_path(method) == path);
        let encoded = match method {
            Some(method) => message::encode(&method.input(), request.body.as_deref().unwrap_or("{}"))?,
            None if path == HEALTH_CHECK => Vec::new(),
            None => {
                return Err(io::Error::other(format!(
                    "no file in `proto` has the method {path}"
                )));
            }
        };
        let has_tls = self.tls(request.address()?.1, Encryption::None).is_some();
        let host = head.headers.remove(HOST).expect("every built request has a host");
        head.uri = Uri::builder()
            .scheme(if has_tls { "https" } else { "http" })
            .authority(host.as_bytes())
            .path_and_query(path)
            .build()
            .map_err(io::Error::other)?;
        head.method = Method::POST;
        head.headers.remove(ACCEPT);
        head.headers
            .insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        head.headers
            .insert("grpc-accept-encoding", HeaderValue::from_static("identity"));
        head.headers
            .entry("grpc-timeout")
            .or_insert(HeaderValue::from_static(TIMEOUT));
        head.headers.insert(TE, HeaderValue::from_static("trailers"));
        Ok(GrpcCall {
            request: Request::from_parts(head, Full::from(message::framed(&encoded)?)),
            output: method.map(MethodDescriptor::output),
        })
    }

    /// Opens a connection for a gRPC request, with TLS if the port uses it.
    ///
    /// # Errors
    /// As [`Connector::connect`].
    pub async fn connect_grpc(&self, request: &HttpRequest) -> io::Result<GrpcChannel> {
        let (host, port) = request.address()?;
        let tls = self.tls(port, Encryption::None).map(super::Tls::for_http2);
        let stream = TokioIo::new(self.connect_with(&host, port, tls).await?);
        let (requests, connection) = http2::handshake(TokioExecutor::new(), stream)
            .await
            .map_err(io_error)?;
        Ok(GrpcChannel {
            requests,
            driver: tokio::spawn(connection),
        })
    }
}

impl GrpcChannel {
    /// Whether the connection is known to have ended.
    pub fn is_closed(&self) -> bool {
        self.requests.is_closed()
    }

    /// Sends a call once. Every status is a response.
    ///
    /// # Errors
    /// If there is no status, or no valid message after the status OK.
    pub async fn send(&mut self, call: GrpcCall) -> Result<HttpResponse, GrpcError> {
        match self.requests.try_send_request(call.request).await {
            Ok(response) => read(response, call.output).await,
            Err(error) if error.message().is_some() => {
                Err(GrpcError::Unprocessed(io_error(error.into_error())))
            }
            Err(error) => Err(classify(error.into_error())),
        }
    }
}

impl Drop for GrpcChannel {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

/// Classifies an error that came in place of a response's headers, after RFC 9113, section 8.7.
fn classify(error: hyper::Error) -> GrpcError {
    match error
        .source()
        .and_then(|source| source.downcast_ref::<h2::Error>())
    {
        // h2 reports a server's GOAWAY only to the streams above its last stream ID.
        Some(cause)
            if cause.is_remote()
                && (cause.is_go_away() || cause.reason() == Some(h2::Reason::REFUSED_STREAM)) =>
        {
            GrpcError::Unprocessed(io::Error::other("the server refused the call before it began"))
        }
        Some(cause) if cause.is_library() => GrpcError::Unreadable(format!(
            "the response is not HTTP/2 ({cause}); check `port` and [node.tls]"
        )),
        _ => GrpcError::Lost(io_error(error)),
    }
}

async fn read(
    response: Response<Incoming>,
    output: Option<MessageDescriptor>,
) -> Result<HttpResponse, GrpcError> {
    let (head, mut rest) = response.into_parts();
    let mut headers = head.headers;
    let mut data = Vec::new();
    while let Some(frame) = rest.frame().await {
        match frame
            .map_err(|error| GrpcError::Lost(io_error(error)))?
            .into_data()
        {
            Ok(chunk) => data.extend(chunk),
            Err(frame) => headers.extend(frame.into_trailers().unwrap_or_default()),
        }
        if data.len() > message::PREFIX_BYTES + message::BYTES_MAX {
            return Err(GrpcError::Unreadable(message::too_long()));
        }
    }
    let mut response = HttpResponse {
        status: 0,
        headers,
        body: Vec::new(),
    };
    response.status = grpc_status(&response).ok_or_else(|| {
        GrpcError::Unreadable(format!(
            "the response has HTTP status {} and no valid grpc-status",
            head.status.as_u16()
        ))
    })?;
    response.body = match output {
        Some(output) if status::is_success(response.status) => {
            message::unframed(&data, response.header("grpc-encoding").unwrap_or_default())
                .and_then(|bytes| message::decode(&output, &bytes))
                .map_err(|reason| GrpcError::Unreadable(format!("status OK, but {reason}")))?
        }
        _ => percent_decode(response.header("grpc-message").unwrap_or_default()).collect(),
    };
    Ok(response)
}

fn grpc_status(response: &HttpResponse) -> Option<u16> {
    let status: u16 = str::from_utf8(response.header("grpc-status")?)
        .ok()?
        .parse()
        .ok()?;
    (usize::from(status) < status::GRPC_NAMES.len()).then_some(status)
}

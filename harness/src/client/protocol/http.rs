//! Client connection over HTTP or gRPC.
//!
//! A connection pool would hide that a node has sent more responses than it got requests. This client has one
//! connection for each address, and inspects the leftover bytes when a connection ends.
//!
//! Read next: `sequence` for the outcome of an operation, `grpc` for its calls, `subscription` for events.

mod format;
mod grpc;
mod sequence;
mod subscription;

pub use format::shell_command;
pub use subscription::HttpStream;

use super::deadline::{connected_by, response_by};
use super::uptime::Uptime;
use super::usage::{ClientHandle, Usage};
use super::{Call, Protocol, Sending};
use crate::client::exchange::Tap;
use crate::client::{Failure, Outcome};
use descriptor::{HttpOperation, HttpRequest};
use futures_util::future::{BoxFuture, join_all};
use http_body_util::{BodyExt, Full};
use hyper::Response;
use hyper::body::{Body, Bytes, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::TRANSFER_ENCODING;
use hyper_util::rt::TokioIo;
use protocols::connector::{Connector, GrpcChannel, HttpResponse};
use protocols::unsolicited::Unsolicited;
use std::collections::{BTreeMap, HashMap};
use std::future::poll_fn;
use std::io;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};

/// Maximum length of a response body. A longer body leaves the outcome unknown.
const BODY_BYTES_MAX: usize = 1 << 20;
/// Time limit for the task of a closed connection to finish.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Http {
    operations: BTreeMap<String, HttpOperation>,
    connection: HttpConnection,
}

impl Http {
    pub fn new(operations: BTreeMap<String, HttpOperation>, handle: ClientHandle) -> Http {
        let connection = HttpConnection::new(handle);
        Http {
            operations,
            connection,
        }
    }
}

impl Protocol for Http {
    fn send<'a>(&'a mut self, call: &'a Call<'a>, tap: &'a mut Tap) -> Sending<'a> {
        Box::pin(async move {
            let (uptime, variables) = (call.begin_uptime(), &call.variables);
            let operation = self.operations[call.f].for_request(variables);
            self.connection
                .send(call.connector(), &operation, variables, &uptime, tap)
                .await
        })
    }

    /// Keeps the connections, because each address has a separate one.
    fn leave_node(&mut self) {}

    fn close(&mut self, wait: Duration) -> BoxFuture<'_, ()> {
        Box::pin(self.connection.close(wait))
    }
}

/// At most one connection for each address, which is opened on demand and closed after any error.
struct HttpConnection {
    handle: ClientHandle,
    /// Reusable connections, by address and port. Functions may use different ports.
    idle: HashMap<String, (OpenConnection, Usage)>,
    /// The same for gRPC.
    channels: HashMap<String, GrpcChannel>,
}

struct OpenConnection {
    requests: SendRequest<Full<Bytes>>,
    /// The task that drives the connection. It returns the leftover bytes that belong to no response.
    exchange: JoinHandle<Bytes>,
}

impl HttpConnection {
    pub fn new(handle: ClientHandle) -> HttpConnection {
        HttpConnection {
            handle,
            idle: HashMap::new(),
            channels: HashMap::new(),
        }
    }

    /// Closes all connections, after waiting up to `wait` for extra responses.
    pub async fn close(&mut self, wait: Duration) {
        self.channels.clear();
        join_all(self.idle.drain().map(|(_, (open, usage))| open.end(usage, wait))).await;
    }

    /// Returns the response, or the outcome if there is none.
    async fn exchange(
        &mut self,
        connector: &Connector,
        request: &HttpRequest,
        deadline: Instant,
        uptime: &Uptime<'_>,
        tap: &mut Tap,
    ) -> Result<HttpResponse, Outcome> {
        // As in `deadlines`, connecting gets half of the time that remains.
        let connect_deadline = deadline - deadline.saturating_duration_since(Instant::now()) / 2;
        let address = format::address(request).unwrap_or_default();
        tap.record(|it| it.address = Some(address.clone()));
        tap.record(|it| it.sent = format::request(request));
        let credentials = connected_by(connect_deadline, connector.credentials(request)).await?;
        if request.is_grpc() {
            return self
                .call(
                    connector,
                    request,
                    &credentials,
                    (connect_deadline, deadline),
                    tap,
                )
                .await;
        }
        let built = request.build(&credentials).map_err(|error| unknown(&error))?;
        let (mut open, mut usage) = match self.reuse(&address, connect_deadline).await {
            Some(reused) => reused,
            None => self.open(connector, request, connect_deadline).await?,
        };
        let exchange = async {
            usage.begin_request();
            let response = match open.requests.try_send_request(built).await {
                Ok(response) => response,
                Err(mut error) => {
                    let Some(unsent) = error.take_message() else {
                        return Err(unknown(&error.into_error()));
                    };
                    // The connection ended before anything was written.
                    open.end(usage, CLOSE_TIMEOUT).await;
                    (open, usage) = self.open(connector, request, connect_deadline).await?;
                    usage.begin_request();
                    let sent = open.requests.try_send_request(unsent).await;
                    sent.map_err(|error| unknown(&error.into_error()))?
                }
            };
            Ok((read(response, uptime, tap).await?, (open, usage)))
        };
        let (answer, connection) = response_by(deadline, exchange).await??;
        connector.observe_status(&credentials, answer.status);
        self.idle.insert(address, connection);
        Ok(answer)
    }

    async fn open(
        &self,
        connector: &Connector,
        request: &HttpRequest,
        deadline: Instant,
    ) -> Result<(OpenConnection, Usage), Outcome> {
        Ok((
            connect(connector, request, deadline).await?,
            Usage::new(&self.handle),
        ))
    }

    /// The open connection to an address, if it is reusable.
    async fn reuse(&mut self, address: &str, deadline: Instant) -> Option<(OpenConnection, Usage)> {
        let (mut open, usage) = self.idle.remove(address)?;
        if matches!(timeout_at(deadline, open.requests.ready()).await, Ok(Ok(()))) {
            return Some((open, usage));
        }
        open.end(usage, CLOSE_TIMEOUT).await;
        None
    }
}

impl OpenConnection {
    /// Closes the connection, and records whether it had an extra response. Waits at most `wait` for it to
    /// end.
    async fn end(mut self, usage: Usage, wait: Duration) {
        let unsolicited = match timeout(wait, &mut self.exchange).await {
            Err(_) => Unsolicited::Nothing,
            Ok(Ok(rest)) if is_response(&rest) => Unsolicited::Answer,
            Ok(_) => Unsolicited::End,
        };
        usage.end(unsolicited, wait);
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        // Otherwise the connection would stay open until the node responds.
        self.exchange.abort();
    }
}

async fn connect(
    connector: &Connector,
    request: &HttpRequest,
    deadline: Instant,
) -> Result<OpenConnection, Outcome> {
    let connecting = async {
        let stream = connector.connect_http(request).await?;
        http1::handshake(TokioIo::new(stream))
            .await
            .map_err(io::Error::other)
    };
    let (requests, mut connection) = connected_by(deadline, connecting).await?;
    let exchange = tokio::spawn(async move {
        // The client sees the same error, in its request or as a closed connection.
        let _ = poll_fn(|context| connection.poll_without_shutdown(context)).await;
        connection.into_parts().read_buf
    });
    Ok(OpenConnection { requests, exchange })
}

async fn read(
    response: Response<Incoming>,
    uptime: &Uptime<'_>,
    tap: &mut Tap,
) -> Result<HttpResponse, Outcome> {
    tap.record(|it| it.received.extend(format::head(&response)));
    let (head, mut rest) = response.into_parts();
    let ends_with_close = rest.size_hint().exact().is_none() && !head.headers.contains_key(TRANSFER_ENCODING);
    let mut body = Vec::new();
    while let Some(frame) = rest.frame().await {
        let frame = frame.map_err(|error| unknown(&error))?;
        let Ok(chunk) = frame.into_data() else { continue };
        if body.len() + chunk.len() > BODY_BYTES_MAX {
            let reason = format!("the response is longer than {BODY_BYTES_MAX} bytes");
            return Err(Outcome::unknown(reason));
        }
        body.extend_from_slice(&chunk);
        tap.record(|it| it.received.extend_from_slice(&chunk));
    }
    if ends_with_close {
        uptime.check()?;
    }
    Ok(HttpResponse {
        status: head.status.as_u16(),
        headers: head.headers,
        body,
    })
}

/// Whether the bytes after a response begin another response. They may not: some servers send an empty line,
/// or a body in a response that must have none, or status 408 to announce that they close an idle connection.
fn is_response(rest: &[u8]) -> bool {
    let rest = rest.trim_ascii_start();
    let is_timeout = rest.get(8..12) == Some(b" 408");
    rest.starts_with(b"HTTP/") && !is_timeout
}

/// The outcome of a request that may have had an effect. The innermost error is the reason.
fn unknown(error: &(dyn std::error::Error + 'static)) -> Outcome {
    let mut cause = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    let is_other_protocol = error.downcast_ref().is_some_and(hyper::Error::is_parse);
    Outcome::unknown(cause).caused_by(if is_other_protocol {
        Failure::NotHttp
    } else {
        Failure::of_connection(error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::protocol::usage::tests::{TIMEOUT, handle};
    use history::EventType;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    /// A server that writes one text after each request. It closes a connection after writing that
    /// connection's texts.
    pub async fn serve(listener: TcpListener, connections: Vec<Vec<String>>) {
        for texts in connections {
            let (mut stream, _) = listener.accept().await.unwrap();
            for text in texts {
                let mut request = Vec::new();
                while !request.ends_with(b"\r\n\r\n") {
                    request.push(stream.read_u8().await.unwrap());
                }
                stream.write_all(text.as_bytes()).await.unwrap();
            }
        }
    }

    fn answer(body: &str) -> String {
        format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len())
    }

    /// The response bodies of `count` requests, each with whether earlier responses were marked unreliable.
    async fn bodies(count: usize, connections: Vec<Vec<String>>) -> Vec<(String, bool)> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let request = HttpRequest {
            method: "GET".to_owned(),
            url: format!("http://{}/keys/1?a=b", listener.local_addr().unwrap()),
            headers: Vec::new(),
            body: None,
        };
        let server = tokio::spawn(serve(listener, connections));
        let (handle, mut notes) = handle();
        let mut client = HttpConnection::new(handle);
        let mut bodies = Vec::new();
        for _ in 0..count {
            let answer = client
                .exchange(
                    &Connector::default(),
                    &request,
                    Instant::now() + TIMEOUT,
                    &Uptime::default(),
                    &mut Tap::new(false),
                )
                .await;
            let body = match answer {
                Ok(response) => String::from_utf8(response.body).unwrap(),
                Err(outcome) => outcome.error.unwrap(),
            };
            bodies.push((body, notes.try_recv().is_ok()));
        }
        server.abort();
        bodies
    }

    fn right(bodies: &[&str]) -> Vec<(String, bool)> {
        bodies.iter().map(|body| ((*body).to_owned(), false)).collect()
    }

    #[tokio::test]
    async fn an_extra_response_is_detected_before_the_next_request() {
        // The second request gets the first response again.
        let shifted = vec![answer("1"), answer("1") + &answer("2")];
        let bodies = bodies(3, vec![shifted, vec![answer("3")]]).await;
        assert_eq!(bodies[..2], right(&["1", "1"]));
        assert_eq!(bodies[2], ("3".to_owned(), true));
    }

    #[tokio::test]
    async fn a_closed_connection_is_replaced_without_marking_responses_unreliable() {
        let empty_line = answer("1") + "\r\n";
        let no_content = "HTTP/1.1 204 No Content\r\n\r\n{}".to_owned();
        let timeout = "HTTP/1.1 408 Request Timeout\r\nContent-Length: 0\r\n\r\n";
        for first in [answer("1"), empty_line, answer("1") + timeout, no_content] {
            let bodies = bodies(2, vec![vec![first], vec![answer("2")]]).await;
            assert_eq!(bodies[1..], right(&["2"]));
            assert!(!bodies[0].1);
        }
        let bodies = bodies(2, vec![vec![answer("1"), answer("2")]]).await;
        assert_eq!(bodies, right(&["1", "2"]));
    }

    #[tokio::test]
    async fn a_request_has_an_unknown_outcome_once_it_was_sent() {
        let cut_off = answer("12").trim_end_matches('2').to_owned();
        let (reason, _) = &bodies(1, vec![vec![cut_off]]).await[0];
        assert!(reason.contains("end of file"), "{reason}");
        let long = answer(&"x".repeat(BODY_BYTES_MAX + 1));
        let (reason, _) = &bodies(1, vec![vec![long]]).await[0];
        assert_eq!(reason, "the response is longer than 1048576 bytes");
        let gone = TcpListener::bind("127.0.0.1:0")
            .await
            .unwrap()
            .local_addr()
            .unwrap();
        let request = HttpRequest::new("GET", &format!("http://{gone}/"));
        let refused = connect(
            &Connector::default(),
            &request,
            Instant::now() + Duration::from_secs(10),
        )
        .await;
        assert_eq!(refused.err().unwrap().kind, EventType::Fail);
    }
}

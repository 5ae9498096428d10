//! A client program in Rust for the example server of `harness init --lang`: registers over HTTP. See
//! `system.toml`.
//!
//! It writes requests by hand, so that it knows whether any byte was sent. If you use a client library,
//! disable its retries and redirects.

use harness_client::{Client, Operation, Outcome, ServeError, Start, serve};
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

/// Maximum size of a response.
const RESPONSE_BYTES_MAX: u64 = 1 << 20;

struct Registers {
    address: SocketAddr,
    deadline: Duration,
    was_mismatch: bool,
}

fn main() -> Result<(), ServeError> {
    serve(|start: &Start| -> Result<Registers, std::net::AddrParseError> {
        Ok(Registers {
            address: SocketAddr::new(start.ip.parse()?, 8000),
            deadline: start.deadline(),
            was_mismatch: false,
        })
    })
}

impl Client for Registers {
    fn invoke(&mut self, operation: &Operation) -> Outcome {
        self.was_mismatch = false;
        let (method, body) = match operation.f.as_str() {
            "read" => ("GET", None),
            "write" => ("PUT", Some(operation.value.clone())),
            "cas" => (
                "POST",
                Some(json!({"old": operation.value[0], "new": operation.value[1]})),
            ),
            f => return Outcome::Fail(format!("unknown function {f}")),
        };
        let deadline = Instant::now() + self.deadline;
        let stream = match TcpStream::connect_timeout(&self.address, self.deadline / 2) {
            Ok(stream) => stream,
            // Nothing was sent, so the operation had no effect.
            Err(error) => return Outcome::Fail(format!("cannot connect: {error}")),
        };
        match exchange(stream, deadline, method, &operation.key, body) {
            Ok((200, value)) if operation.f == "read" => Outcome::Ok(Some(value)),
            Ok((200, _)) => Outcome::Ok(None),
            Ok((409, _)) => {
                self.was_mismatch = true;
                Outcome::Fail("the old value did not match".to_owned())
            }
            Ok((status, _)) => Outcome::Info(format!("status {status}")),
            // The request was sent, and may have taken effect.
            Err(error) => Outcome::Info(error.to_string()),
        }
    }

    fn was_mismatch(&self) -> bool {
        self.was_mismatch
    }
}

/// Sends a request. Returns the status and the JSON body of the response.
fn exchange(
    mut stream: TcpStream,
    deadline: Instant,
    method: &str,
    key: &Value,
    body: Option<Value>,
) -> io::Result<(u16, Value)> {
    let body = body.map_or(String::new(), |body| body.to_string());
    let remaining = deadline.saturating_duration_since(Instant::now());
    stream.set_read_timeout(Some(remaining.max(Duration::from_millis(1))))?;
    write!(
        stream,
        "{method} /keys/{key} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )?;
    let mut response = String::new();
    stream.take(RESPONSE_BYTES_MAX).read_to_string(&mut response)?;
    let malformed = || io::Error::new(io::ErrorKind::InvalidData, "the response is not HTTP");
    let (head, body) = response.split_once("\r\n\r\n").ok_or_else(malformed)?;
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok());
    Ok((status.ok_or_else(malformed)?, serde_json::from_str(body)?))
}

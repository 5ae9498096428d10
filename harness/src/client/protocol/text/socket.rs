//! A raw text request over TCP or UDP, and the end of its response.

use super::framing::Ending;
use super::{TextCall, udp_ports};
use crate::client::{Failure, Outcome};
use descriptor::TextResponse;
use protocols::connector::Stream;
use results::text::visible;
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, timeout_at};

/// Maximum length of a response over TCP. A longer response leaves the outcome unknown.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

const DATAGRAM_BYTES_MAX: usize = 65_536;

/// The silence after which the client closes its half of the connection, if such responses have no newline.
const HALF_CLOSE_AFTER: Duration = Duration::from_millis(50);
/// The same for the first response of its kind, where a newline is still likely.
const FIRST_HALF_CLOSE_AFTER: Duration = Duration::from_millis(250);
/// The further silence that ends a response of a system that has no other way to end it.
const SILENCE: Duration = Duration::from_millis(200);

impl TextCall<'_> {
    /// Reads until a rule matches a whole response, or the node closes the connection.
    ///
    /// Silence does not show that a response is whole, because the node or the network may stall. So the
    /// client closes its half of the connection, and the node closes the other half once it has sent
    /// everything.
    pub(super) async fn over_tcp(
        &self,
        mut stream: Stream,
        text: &str,
        response: &mut TextResponse,
        deadline: Instant,
    ) -> Result<(), Outcome> {
        let had_faults = self.has_faults();
        let sent = timeout_at(deadline, stream.send(text.as_bytes())).await;
        sent.map_err(|_| Outcome::timed_out())?.map_err(unknown)?;
        if self.operation.half_close {
            let closed = timeout_at(deadline, stream.shutdown()).await;
            closed.map_err(|_| Outcome::timed_out())?.map_err(unknown)?;
        }
        if !self.operation.has_response() {
            return Ok(());
        }
        // The response at the time of the half-close.
        let mut earlier: Option<TextResponse> = None;
        let ending = loop {
            let kind = self.kind_of(response);
            let is_list = self.is_list(response);
            if kind.is_some() && !is_list && response.text.ends_with(b"\n") {
                break Ending::Newline;
            }
            if kind.is_some() && !is_list && is_json_document(&response.text) {
                return Ok(());
            }
            let wait = kind
                .as_ref()
                .and_then(|kind| self.wait_for_more(kind, is_list, earlier.is_some()));
            let _waiting = wait.map(|_| self.spec.framing.begin_wait());
            let until = wait.map_or(deadline, |wait| deadline.min(Instant::now() + wait));
            match timeout_at(until, stream.read_buf(&mut response.text)).await {
                Ok(Ok(0)) if response.text.is_empty() && is_list => {
                    // A node that fails may close its connections some time before its exit.
                    let _waiting = self.spec.framing.begin_wait();
                    tokio::time::sleep(SILENCE.min(self.spec.timeout / 4)).await;
                    return self.uptime.check();
                }
                Ok(Ok(0)) if response.text.is_empty() => {
                    let closed = Outcome::unknown("the connection was closed without a response");
                    return Err(closed.caused_by(Failure::Disconnected));
                }
                Ok(Ok(0)) => break Ending::Close,
                Ok(Ok(_)) if response.text.len() > RESPONSE_BYTES_MAX => {
                    let reason = format!("the response is longer than {RESPONSE_BYTES_MAX} bytes");
                    return Err(Outcome::unknown(reason));
                }
                Ok(Ok(_)) => {}
                Ok(Err(error)) => return Err(unknown(error)),
                Err(_) if kind.is_none() => return Err(Outcome::timed_out()),
                Err(_) if earlier.is_none() && until < deadline => {
                    // If this fails, the next read fails too.
                    let _ = timeout_at(deadline, stream.shutdown()).await;
                    earlier = Some(response.clone());
                }
                Err(_) if earlier.is_none() || had_faults || self.has_faults() => {
                    return Err(incomplete(response));
                }
                Err(_) => break Ending::Silence,
            }
        };
        if ending != Ending::Newline {
            self.uptime.check()?;
            // Bytes after the half-close may be the rest of the response, or a reaction to the half-close.
            if earlier.is_some_and(|earlier| self.judge(&earlier) != self.judge(response)) {
                return Err(incomplete(response));
            }
        }
        let has_whole_lines = ending == Ending::Close && response.text.ends_with(b"\n");
        self.check_ending(response, if has_whole_lines { Ending::Newline } else { ending })
    }

    /// How long to wait for more bytes of a response that a rule matches. `None` waits until the deadline.
    fn wait_for_more(&self, kind: &str, is_list: bool, is_half_closed: bool) -> Option<Duration> {
        let framing = &self.spec.framing;
        match framing.usual(kind) {
            _ if is_half_closed => framing.has_only_silence().then_some(SILENCE),
            Some(Ending::Newline) if !is_list => None,
            Some(_) => Some(HALF_CLOSE_AFTER.min(self.spec.timeout / 4)),
            None => Some(FIRST_HALF_CLOSE_AFTER.min(self.spec.timeout / 4)),
        }
    }

    /// Sends one datagram, and waits for a datagram that a rule matches. "Port unreachable" would prove
    /// nothing, because the network may have duplicated the request.
    pub(super) async fn over_udp(
        &self,
        address: &str,
        text: &str,
        response: &mut TextResponse,
        bind_deadline: Instant,
    ) -> Result<(), Outcome> {
        let not_sent = |error| Outcome::failed(error).caused_by(Failure::NotSent);
        let bound = udp_ports::bind(
            self.cluster()?.network(),
            self.operation.identifies_response,
            bind_deadline,
        )
        .await;
        let (mut lease, socket) = bound.map_err(not_sent)?;
        let address = address.parse().expect("a node has an IPv4 address");
        let address = self
            .cluster()?
            .network()
            .destination(cluster::network::Protocol::Udp, address)
            .map_err(not_sent)?;
        let sent = socket.send_to(text.as_bytes(), address).await;
        sent.map_err(not_sent)?;
        if !self.operation.has_response() {
            return Ok(());
        }
        lease.awaits_response = true;
        let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
        loop {
            let bytes = socket.recv(&mut datagram).await.map_err(unknown)?;
            response.text = datagram[..bytes].to_vec();
            if self.kind_of(response).is_some() || self.is_list(response) {
                break;
            }
        }
        if response.text.ends_with(b"\n") {
            self.check_ending(response, Ending::Newline)?;
        } else if !is_json_document(&response.text) {
            self.check_ending(response, Ending::Close)?;
        }
        lease.finish(socket);
        Ok(())
    }

    pub(super) fn check_ending(&self, response: &TextResponse, ending: Ending) -> Result<(), Outcome> {
        match self.kind_of(response) {
            Some(kind) if !self.spec.framing.accepts(&kind, ending) => Err(incomplete(response)),
            _ => Ok(()),
        }
    }

    fn has_faults(&self) -> bool {
        !self.spec.recorder.snapshot().1.faults.is_empty()
    }
}

/// Whether the text is a JSON object or array, whose last bracket shows that it is whole.
fn is_json_document(text: &[u8]) -> bool {
    matches!(text.last(), Some(b'}' | b']')) && serde_json::from_slice::<serde::de::IgnoredAny>(text).is_ok()
}

pub(super) fn incomplete(response: &TextResponse) -> Outcome {
    let start = String::from_utf8_lossy(&response.text[..response.text.len().min(200)]);
    let reason = format!(
        "the response `{}` may be incomplete: it does not end with a newline",
        visible(&start, 120)
    );
    Outcome::unknown(reason).caused_by(Failure::Incomplete)
}

fn unknown(error: io::Error) -> Outcome {
    Outcome::unknown(&error).caused_by(Failure::of_connection(&error))
}

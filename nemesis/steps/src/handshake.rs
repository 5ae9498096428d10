//! Recognises the messages with which a program opens each connection, such as a challenge or the handshake of TLS.
//!
//! A *bare* handshake shows in its content alone, and the stepper delivers it without a step. All others are steps, and
//! have to remain steps, because stored step files name them. They contain random bytes, so they look new each time, and
//! would pass for messages of the protocol.

use crate::content::Content;
use crate::trace::{Message, Trace};

/// The header that Java's `ObjectInputStream` waits for.
const JAVA_STREAM_HEADER: &[u8] = b"\xac\xed\x00\x05";
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// The beginnings of TLS records, in hexadecimal: the type, and the major version.
const TLS_HANDSHAKE: &str = "1603";
const TLS_CIPHER_CHANGE: &str = "1403";
const TLS_DATA: &str = "1703";
/// TLS 1.2 marks an alert, and TLS 1.3 encrypts it as 19 bytes. An alert ends each connection.
const TLS_ALERTS: [&str; 2] = ["1503", "1703030013"];

/// Whether content on a TCP connection only opens or maintains that connection for a well-known library.
pub fn is_bare_handshake(payload: &[u8]) -> bool {
    is_handshake(payload) || is_http2_control(payload)
}

/// Whether the content is a handshake and nothing else: of Java's object streams, Go's `rpc.DialHTTP` or a WebSocket.
fn is_handshake(payload: &[u8]) -> bool {
    let Some((head, "")) = str::from_utf8(payload)
        .ok()
        .and_then(|text| text.split_once("\r\n\r\n").or_else(|| text.split_once("\n\n")))
    else {
        return payload == JAVA_STREAM_HEADER;
    };
    let is_upgrade = |line: &str| line.eq_ignore_ascii_case("upgrade: websocket");
    head.starts_with("CONNECT ") && head.contains(" HTTP/1.")
        || head == "HTTP/1.0 200 Connected to Go RPC"
        || head.lines().any(is_upgrade)
}

/// Whether the content has only frames that maintain an HTTP/2 connection: SETTINGS, PING and WINDOW_UPDATE.
fn is_http2_control(payload: &[u8]) -> bool {
    let mut rest = payload.strip_prefix(HTTP2_PREFACE).unwrap_or(payload);
    while let Some((&[0, 0, length, kind, flags, stream @ ..], body)) = rest.split_first_chunk::<9>() {
        let is_control = match (kind, flags, stream) {
            (4, 0 | 1, [0, 0, 0, 0]) => length % 6 == 0,
            (6, 0 | 1, [0, 0, 0, 0]) => length == 8,
            (8, 0, _) => length == 4,
            _ => false,
        };
        match body.get(usize::from(length)..) {
            Some(next) if is_control => rest = next,
            _ => return false,
        }
    }
    rest.is_empty() && !payload.is_empty()
}

fn begins_with(message: &Message, prefixes: &[&str]) -> bool {
    let hex = message.hex.as_deref().unwrap_or_default();
    message.connection.is_some()
        && matches!(hex.get(4..6), Some("01" | "03"))
        && prefixes.iter().any(|prefix| hex.starts_with(prefix))
}

/// Whether a message only opens or closes a TLS connection.
pub(crate) fn is_tls_control(message: &Message) -> bool {
    begins_with(message, &[TLS_HANDSHAKE]) || begins_with(message, &TLS_ALERTS)
}

/// Whether TLS has encrypted a message. The first request of a connection comes with the end of the handshake.
pub(crate) fn is_tls_data(message: &Message) -> bool {
    begins_with(message, &[TLS_CIPHER_CHANGE, TLS_DATA])
}

/// Whether a message begins its connection, although its sender had no input and no timer in that step. The receiver
/// has then connected, and the sender speaks first.
pub(crate) fn is_welcome(trace: &Trace, message: &Message) -> bool {
    let mut own = trace
        .messages
        .iter()
        .filter(|it| it.connection == message.connection);
    message.connection.is_some()
        && trace.actor(message.sent) != Some(message.from)
        && own.next().is_some_and(|first| std::ptr::eq(first, message))
}

/// The welcome with which the receiver of a request has begun the request's connection.
pub(crate) fn welcome_before<'a>(trace: &'a Trace, request: &Message) -> Option<&'a Message> {
    let first = trace
        .messages
        .iter()
        .find(|it| it.connection == request.connection)?;
    (first.from == request.to && is_welcome(trace, first)).then_some(first)
}

/// For each request of one proposal, whether it belongs to a handshake: two connections to one acceptor begin alike,
/// and then carry different requests.
pub(crate) fn find(requests: &[&Message]) -> Vec<bool> {
    let contents_on = |connection| {
        let own = requests.iter().filter(|it| it.connection == connection);
        Vec::from_iter(own.map(|it| Content::of(it)))
    };
    let is_handshake = |(index, request): (usize, &&Message)| {
        let is_earlier = |other: &&&Message| other.connection == request.connection;
        let (position, own) = (
            requests[..index].iter().filter(is_earlier).count(),
            contents_on(request.connection),
        );
        let mut others = requests
            .iter()
            .filter(|it| it.to == request.to && it.connection != request.connection);
        request.connection.is_some()
            && others.any(|other| {
                let other = contents_on(other.connection);
                own.iter().zip(&other).position(|(a, b)| !a.has_shape_of(b)) > Some(position)
            })
    };
    requests.iter().enumerate().map(is_handshake).collect()
}

//! Picks out the handshakes with which well-known libraries open a connection, and the control frames of HTTP/2.
//!
//! Like the handshake of TCP, they are delivered at once and left out of the trace. Otherwise the search would take
//! them for the first phase of a proposal.

use cluster::network::SentMessage;

/// Removes a handshake from the messages of a step. `is_blocked` says whether a message of an earlier step is held
/// ahead of a message.
pub fn take(sent: &mut Vec<SentMessage>, is_blocked: impl Fn(&SentMessage) -> bool) -> Option<SentMessage> {
    let position = sent.iter().enumerate().position(|(position, message)| {
        let is_ahead =
            |other: &SentMessage| (other.from, other.connection) == (message.from, message.connection);
        message.connection.is_some()
            && steps::is_bare_handshake(&message.payload)
            && !sent[..position].iter().any(is_ahead)
            && !is_blocked(message)
    })?;
    Some(sent.remove(position))
}

#[cfg(test)]
mod tests {
    use super::*;

    const JAVA_STREAM_HEADER: &[u8] = b"\xac\xed\x00\x05";

    fn message(connection: Option<u64>, payload: &[u8]) -> SentMessage {
        SentMessage {
            id: 0,
            from: 0,
            to: 1,
            connection,
            payload: payload.to_vec(),
        }
    }

    #[test]
    fn only_a_bare_handshake_is_taken() {
        let cases: [(&[u8], bool); 12] = [
            (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", true),
            (b"\0\0\0\x04\x01\0\0\0\0\0\0\x08\x06\0\0\0\0\0pingping", true),
            (b"\0\0\0\x04\x01\0\0\0\0\0\0\x01\x01\x04\0\0\0\x01\x83", false),
            (b"\0\0\0\x04\0\0\0\0\0\0\0\x0b", false),
            (JAVA_STREAM_HEADER, true),
            (b"CONNECT /_goRPC_ HTTP/1.0\n\n", true),
            (b"HTTP/1.0 200 Connected to Go RPC\n\n", true),
            (b"GET / HTTP/1.1\r\nUpgrade: websocket\r\n\r\n", true),
            (b"HTTP/1.1 101 OK\r\nUpgrade: websocket\r\n\r\n\x01\x02ok", false),
            (b"\xac\xed\x00\x05t\x00\x07PREPARE", false),
            (b"GET /prepare?n=1 HTTP/1.1\r\n\r\n", false),
            (b"CONNECT n1\n\n", false),
        ];
        for (payload, expected) in cases {
            let mut sent = vec![message(Some(1), payload)];
            assert_eq!(take(&mut sent, |_| false).is_some(), expected, "{payload:?}");
        }
    }

    #[test]
    fn a_handshake_overtakes_no_message_of_its_connection() {
        let header = || message(Some(1), JAVA_STREAM_HEADER);
        assert!(take(&mut vec![header()], |_| true).is_none());
        assert!(take(&mut vec![message(Some(1), b"PREPARE"), header()], |_| false).is_none());
        assert!(take(&mut vec![message(Some(2), b"PREPARE"), header()], |_| false).is_some());
    }
}

//! Ends the connections in TIME_WAIT of a node that is about to start. They would keep a program without SO_REUSEADDR from
//! listening for a minute.
//!
//! An endpoint turns that state off, but a container has a read-only `/proc/sys`. There, a reset ends it (RFC 1337). The reset
//! needs the next sequence number, which the kernel reveals when it acknowledges a segment outside its window.

use super::hold::{Control, Segment};
use crate::listening;
use nix::libc;
use socket2::{Domain, Protocol, Socket, Type};
use std::io::{self, Read};

/// Works on the network namespace of the calling thread.
pub fn end_all() -> io::Result<()> {
    let connections = listening::closed_connections();
    if connections.is_empty() {
        return Ok(());
    }
    let sender = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::from(libc::IPPROTO_RAW)))?;
    let all_packets = Protocol::from(i32::from((libc::ETH_P_ALL as u16).to_be()));
    let mut tap = Socket::new(Domain::PACKET, Type::DGRAM.nonblocking(), Some(all_packets))?;
    let mut packet = [0; 2048];
    for [local, remote] in connections {
        let send = |control, sequence, payload| {
            let segment = Segment {
                source: remote,
                destination: local,
                control,
                sequence,
                acknowledgment: None,
                window: 0,
                payload,
            };
            sender.send_to(&segment.to_packet(), &local.into())
        };
        send(Control::None, 0, b"?".as_slice())?;
        // The kernel responds during the call.
        while let Ok(length) = tap.read(&mut packet) {
            let response =
                Segment::parse(&packet[..length]).filter(|it| (it.source, it.destination) == (local, remote));
            if let Some(next) = response.and_then(|it| it.acknowledgment) {
                send(Control::Reset, next, &[])?;
                break;
            }
        }
    }
    Ok(())
}

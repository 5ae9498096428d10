//! The way from a tracer to the [`Router`] in the harness, which opens the sockets of the proxies.
//!
//! A message has one byte and an address. The byte is the [`Purpose`] of a request, or the error number of a response.

use crate::kernel::trace::request_channel;
use crate::limit::Limit;
use crate::network::{Protocol, Router};
use nix::errno::Errno;
use std::io::{self, Read, Write};
use std::net::SocketAddrV4;
use std::os::unix::net::UnixStream;

#[derive(Clone, Copy)]
pub enum Purpose {
    Bind,
    Stream,
    Datagram,
    /// The address is real, and the response is what programs see.
    Show,
    /// The port is a [`Limit`] that a program has met.
    Limit,
}

/// Returns a socket for [`ask`]. A thread responds until the socket is closed.
pub fn serve(router: Router) -> io::Result<UnixStream> {
    let (socket, tracer_end) = request_channel()?;
    std::thread::Builder::new()
        .name("addresses".to_owned())
        .spawn(move || {
            while let Ok((purpose, address)) = receive(&socket) {
                let real = match purpose {
                    _ if purpose == Purpose::Bind as u8 => router.bind(address),
                    _ if purpose == Purpose::Stream as u8 => router.connect(Protocol::Tcp, address),
                    _ if purpose == Purpose::Datagram as u8 => router.connect(Protocol::Udp, address),
                    _ if purpose == Purpose::Show as u8 => Ok(router.shown(address)),
                    _ => {
                        Limit::from_number(address.port())
                            .into_iter()
                            .for_each(|limit| router.note_limit(limit));
                        Ok(address)
                    }
                };
                // If the tracer has exited, the next read ends the loop.
                let _ = send(
                    &socket,
                    real.err().map_or(0, |error| error as u8),
                    real.unwrap_or(address),
                );
            }
        })?;
    Ok(tracer_end)
}

/// Returns the real address. Does not allocate.
pub fn ask(harness: &UnixStream, purpose: Purpose, address: SocketAddrV4) -> Result<SocketAddrV4, Errno> {
    match send(harness, purpose as u8, address).and_then(|()| receive(harness)) {
        Ok((0, real)) => Ok(real),
        Ok((error, _)) => Err(Errno::from_raw(error.into())),
        Err(_) => Err(Errno::ENETDOWN),
    }
}

fn send(mut socket: &UnixStream, byte: u8, address: SocketAddrV4) -> io::Result<()> {
    let ([a, b, c, d], [high, low]) = (address.ip().octets(), address.port().to_be_bytes());
    socket.write_all(&[byte, high, low, a, b, c, d])
}

fn receive(mut socket: &UnixStream) -> io::Result<(u8, SocketAddrV4)> {
    let mut message = [0; 7];
    socket.read_exact(&mut message)?;
    let [byte, high, low, ip @ ..] = message;
    Ok((
        byte,
        SocketAddrV4::new(ip.into(), u16::from_be_bytes([high, low])),
    ))
}

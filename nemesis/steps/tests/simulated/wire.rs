//! The messages of the simulated Paxos, and their encodings.

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::style::Encoding;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Prepare = 1,
    Promise,
    Accept,
    Accepted,
    Refuse,
    Decide,
    Learned,
    Hello,
    Heartbeat,
    Ping,
    Pong,
    Greeting,
    Welcome,
    LookUp,
    Found,
    Receipt,
    /// A part of the handshake of a connection. Its ballot is the number of later parts.
    Handshake,
    /// A request for an acceptor's vote, and its response. Their ballot is the number of the request.
    Query,
    Report,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Packet {
    pub kind: Kind,
    pub ballot: u32,
    /// The ballot of the vote in a promise, or the promised ballot in a refusal.
    pub other: u32,
    pub value: u32,
}

impl Packet {
    pub fn new(kind: Kind, ballot: u32, value: u32) -> Packet {
        Packet {
            kind,
            ballot,
            other: 0,
            value,
        }
    }

    /// Returns the text, or else the bytes in hexadecimal.
    pub fn encode(
        &self,
        encoding: Encoding,
        from: usize,
        key: u64,
        id: u32,
        is_first: bool,
    ) -> Result<String, String> {
        let Packet {
            kind,
            ballot,
            other,
            value,
        } = *self;
        let fields = [("ballot", ballot), ("other", other), ("value", value)]
            .into_iter()
            .filter(|(_, n)| *n != 0);
        let random = |bytes: usize| -> String {
            let mut rng = ChaCha8Rng::seed_from_u64(id.into());
            (0..bytes)
                .map(|_| format!("{:02x}", rng.random::<u8>()))
                .collect()
        };
        match encoding {
            Encoding::Tls if kind == Kind::Handshake => Err(format!("1603030040{}", random(64))),
            // The size shows the type, except that the end of the handshake comes with the first request.
            Encoding::Tls => {
                let (start, size) = (
                    if is_first { "140303000101" } else { "" },
                    20 + 3 * kind as usize + 40 * usize::from(is_first),
                );
                Err(format!("{start}170303{size:04x}{}", random(size)))
            }
            _ if kind == Kind::Handshake => Err(random(12 + 4 * ballot as usize)),
            Encoding::Text => Ok(fields.fold(format!("{kind:?}"), |text, (_, n)| format!("{text} {n}"))),
            Encoding::Json if kind == Kind::Hello => Ok(format!(r#"{{"from":"n{from}"}}"#)),
            Encoding::Json => {
                let fields: String = fields
                    .map(|(name, number)| format!(r#","{name}":{number}"#))
                    .collect();
                Ok(format!(
                    r#"{{"id":"{id:08x}","key":{key},"type":{}{fields}}}"#,
                    kind as u8
                ))
            }
            Encoding::Named => {
                let description = if is_first {
                    "\x07Request\x06Method\x06Ballot\x05Value"
                } else {
                    ""
                };
                let names = format!("{description}\x01{kind:?}");
                let names: String = names.bytes().map(|byte| format!("{byte:02x}")).collect();
                Err(format!("{names}{ballot:08x}{other:08x}{value:08x}"))
            }
            Encoding::Opaque => {
                let mut rng = ChaCha8Rng::seed_from_u64(id.into());
                Err((0..4).map(|_| format!("{:016x}", rng.random::<u64>())).collect())
            }
            // Like a real look-up, these are constant.
            Encoding::Binary if matches!(kind, Kind::Greeting | Kind::LookUp) => {
                Err(format!("{:08x}", kind as u8))
            }
            Encoding::Binary => Err(format!(
                "{:08x}{from:08x}{ballot:08x}{other:08x}{value:08x}{id:08x}",
                kind as u8
            )),
        }
    }
}

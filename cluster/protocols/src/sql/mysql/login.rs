//! The MySQL handshake and authentication.
//!
//! Supports `caching_sha2_password`, which is MySQL's default, `mysql_native_password`, and accounts without a
//! password. The packets follow [MariaDB's documentation](https://mariadb.com/kb/en/1-connecting-connecting/).

use super::packet::{END, ERROR, OK, PacketStream, malformed, server_error};
use super::rsa;
use crate::connector::Rejection;
use crate::sql::SqlError;
use crate::sql::fields::{Fields, Stream};
use crate::sql::url::Login;
use history::text::visible;
use sha1::{Digest, Sha1};
use sha2::Sha256;

/// Total size limit of the server's packets during the handshake.
const BYTES_MAX: usize = 64 * 1024;

const PROTOCOL_VERSION: u64 = 10;
const NATIVE_PASSWORD: &[u8] = b"mysql_native_password";
const SHA2_PASSWORD: &[u8] = b"caching_sha2_password";
/// First byte of a packet with further data for the authentication method.
const MORE_DATA: u8 = 1;
/// In `caching_sha2_password`: the server has verified the scramble with its cache.
const FAST_AUTHENTICATION: [u8; 2] = [MORE_DATA, 3];
/// In `caching_sha2_password`: the account is not in the cache, so the server needs the password itself.
const FULL_AUTHENTICATION: [u8; 2] = [MORE_DATA, 4];
const PUBLIC_KEY_REQUEST: u8 = 2;
/// The character set of statements and values: utf8mb4_general_ci.
const UTF8: u8 = 45;
/// The maximum packet size that the client advertises.
const PACKET_BYTES_MAX: u32 = 1 << 24;

/// `CLIENT_PROTOCOL_41`, `CLIENT_SECURE_CONNECTION` and `CLIENT_PLUGIN_AUTH`: all servers since
/// MySQL 5.5.7 have them.
const REQUIRED: u64 = 0x200 | 0x8000 | 0x8_0000;
/// `CLIENT_LONG_PASSWORD`, `CLIENT_TRANSACTIONS` and `CLIENT_FOUND_ROWS`. With the last flag, an update
/// counts matched rows instead of changed rows, as in PostgreSQL.
const DESIRED: u64 = 0x1 | 0x2000 | 0x2;
/// `CLIENT_CONNECT_WITH_DB`.
const WITH_DATABASE: u64 = 0x8;
/// `CLIENT_SSL`.
const WITH_TLS: u64 = 0x800;

/// A login that has read the server's greeting.
pub struct Handshake<'a> {
    login: &'a Login,
    nonce: Vec<u8>,
    is_encrypted: bool,
    budget: usize,
}

impl<'a> Handshake<'a> {
    /// Reads the greeting. If `is_encrypted`, also asks for TLS, and the caller then performs its handshake.
    ///
    /// # Errors
    /// If the server refuses the connection, or does not offer the requested TLS.
    pub async fn begin(
        packets: &mut PacketStream<impl Stream>,
        login: &'a Login,
        is_encrypted: bool,
    ) -> Result<Handshake<'a>, SqlError> {
        let mut budget = BYTES_MAX;
        let greeting = packets.read(&mut budget).await?;
        if greeting.first() == Some(&ERROR) {
            return Err(server_error(&greeting));
        }
        let (nonce, capabilities) = parse_greeting(&greeting).ok_or_else(malformed)?;
        let handshake = Handshake {
            login,
            nonce,
            is_encrypted,
            budget,
        };
        if is_encrypted {
            if capabilities & WITH_TLS == 0 {
                return Err(SqlError::Connect(Rejection::no_tls().into()));
            }
            packets.write(&handshake.header()).await?;
        }
        Ok(handshake)
    }

    /// Logs in.
    ///
    /// # Errors
    /// If the server rejects the login, or requires an unsupported authentication method.
    pub async fn log_in(mut self, packets: &mut PacketStream<impl Stream>) -> Result<(), SqlError> {
        let password = self.login.password.as_deref().unwrap_or_default().as_bytes();
        let response = self.response(&scramble_native(password, &self.nonce));
        let mut answer = self.exchange(packets, &response).await?;
        if answer.first() == Some(&END) {
            // An auth switch request: the account uses a different method than the handshake response did.
            let (method, nonce) = parse_auth_switch(&answer).ok_or_else(malformed)?;
            answer = match method {
                _ if password.is_empty() => self.exchange(packets, &[]).await?,
                NATIVE_PASSWORD => self.exchange(packets, &scramble_native(password, nonce)).await?,
                SHA2_PASSWORD => self.authenticate_sha2(packets, password, nonce).await?,
                _ => return Err(unsupported(method)),
            };
        }
        match answer.first() {
            Some(&OK) => Ok(()),
            Some(&ERROR) => Err(server_error(&answer)),
            _ => Err(malformed()),
        }
    }

    /// Performs `caching_sha2_password`. Returns the server's last packet.
    async fn authenticate_sha2(
        &mut self,
        packets: &mut PacketStream<impl Stream>,
        password: &[u8],
        nonce: &[u8],
    ) -> Result<Vec<u8>, SqlError> {
        let hash = Sha256::digest(password);
        let mask = Sha256::new()
            .chain_update(Sha256::digest(hash))
            .chain_update(nonce)
            .finalize();
        let answer = self.exchange(packets, &xor(&hash, &mask)).await?;
        if answer == FAST_AUTHENTICATION {
            return packets.read(&mut self.budget).await;
        }
        if answer != FULL_AUTHENTICATION {
            return Ok(answer);
        }
        let password = [password, &[0]].concat();
        if self.is_encrypted {
            return self.exchange(packets, &password).await;
        }
        let answer = self.exchange(packets, &[PUBLIC_KEY_REQUEST]).await?;
        let Some(key) = answer.strip_prefix(&[MORE_DATA]) else {
            return Ok(answer);
        };
        let encrypted = rsa::encrypt(key, &xor(&password, nonce), rand::random());
        let unusable =
            || SqlError::Lost("the server's RSA key cannot encrypt the password; add [node.tls]".to_owned());
        self.exchange(packets, &encrypted.ok_or_else(unusable)?).await
    }

    async fn exchange(
        &mut self,
        packets: &mut PacketStream<impl Stream>,
        payload: &[u8],
    ) -> Result<Vec<u8>, SqlError> {
        packets.write(payload).await?;
        packets.read(&mut self.budget).await
    }

    /// The start of the handshake response. Alone, it is the request for TLS.
    fn header(&self) -> Vec<u8> {
        let database = if self.login.database.is_some() {
            WITH_DATABASE
        } else {
            0
        };
        let tls = if self.is_encrypted { WITH_TLS } else { 0 };
        let mut header = (REQUIRED | DESIRED | database | tls).to_le_bytes()[..4].to_vec();
        header.extend(PACKET_BYTES_MAX.to_le_bytes());
        header.push(UTF8);
        header.extend([0_u8; 23]);
        header
    }

    /// The handshake response, with the user, the scrambled password and the database.
    fn response(&self, proof: &[u8]) -> Vec<u8> {
        let mut response = self.header();
        response.extend_from_slice(self.login.user.as_bytes());
        response.push(0);
        response.push(u8::try_from(proof.len()).expect("a proof has 20 bytes at most"));
        response.extend_from_slice(proof);
        if let Some(database) = &self.login.database {
            response.extend_from_slice(database.as_bytes());
            response.push(0);
        }
        response.extend_from_slice(NATIVE_PASSWORD);
        response.push(0);
        response
    }
}

fn unsupported(method: &[u8]) -> SqlError {
    let method = visible(&String::from_utf8_lossy(method), 40);
    let reason =
        format!("the account uses {method} instead of caching_sha2_password or mysql_native_password");
    SqlError::Connect(Rejection::login(&reason).into())
}

/// The nonce and the capabilities in the server's greeting. `None` if the greeting is malformed or lacks a required capability.
fn parse_greeting(greeting: &[u8]) -> Option<(Vec<u8>, u64)> {
    let mut fields = Fields(greeting);
    if fields.number(1)? != PROTOCOL_VERSION {
        return None;
    }
    let _version = fields.null_terminated()?;
    let _connection = fields.bytes(4)?;
    let begin = fields.bytes(8)?;
    let _filler = fields.bytes(1)?;
    let low = fields.number(2)?;
    let _character_set_and_status = fields.bytes(3)?;
    let high = fields.number(2)?;
    let _length_and_filler = fields.bytes(11)?;
    let end = fields.bytes(12)?;
    let capabilities = low | (high << 16);
    (capabilities & REQUIRED == REQUIRED).then(|| ([begin, end].concat(), capabilities))
}

/// The method name and the nonce in an auth switch request.
fn parse_auth_switch(request: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut fields = Fields(request);
    fields.bytes(1)?;
    let method = fields.null_terminated()?;
    // The nonce is followed by a NUL byte.
    Some((method, fields.0.strip_suffix(&[0]).unwrap_or(fields.0)))
}

/// Computes the `mysql_native_password` scramble. Empty if there is no password.
fn scramble_native(password: &[u8], nonce: &[u8]) -> Vec<u8> {
    if password.is_empty() {
        return Vec::new();
    }
    let hash = Sha1::digest(password);
    let stored = Sha1::digest(hash.as_slice());
    let mask = Sha1::new()
        .chain_update(nonce)
        .chain_update(stored.as_slice())
        .finalize();
    xor(&hash, &mask)
}

/// Combines bytes with a mask, which is repeated as necessary.
fn xor(bytes: &[u8], mask: &[u8]) -> Vec<u8> {
    bytes
        .iter()
        .zip(mask.iter().cycle())
        .map(|(byte, mask)| byte ^ mask)
        .collect()
}

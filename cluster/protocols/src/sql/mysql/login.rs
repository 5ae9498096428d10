//! The MySQL handshake and authentication.
//!
//! Supports accounts without a password, and accounts with `mysql_native_password`. Newer authentication
//! methods need TLS or RSA. The packets follow [MariaDB's
//! documentation](https://mariadb.com/kb/en/1-connecting-connecting/).

use super::packet::{END, ERROR, OK, PacketStream, malformed, server_error};
use crate::sql::SqlError;
use crate::sql::fields::{Fields, Stream};
use crate::sql::url::Login;
use history::text::visible;
use sha1::{Digest, Sha1};

/// Total size limit of the server's packets during the handshake.
const BYTES_MAX: usize = 64 * 1024;

const PROTOCOL_VERSION: u64 = 10;
const NATIVE_PASSWORD: &[u8] = b"mysql_native_password";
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

/// Logs in as the user that the URL names.
///
/// # Errors
/// If the server rejects the login, or requires an unsupported authentication method.
pub async fn log_in(packets: &mut PacketStream<impl Stream>, login: &Login) -> Result<(), SqlError> {
    let password = login.password.as_deref().unwrap_or_default().as_bytes();
    let mut budget = BYTES_MAX;
    let greeting = packets.read(&mut budget).await?;
    if greeting.first() == Some(&ERROR) {
        return Err(server_error(&greeting));
    }
    let nonce = parse_greeting_nonce(&greeting).ok_or_else(malformed)?;
    packets
        .write(&response(login, &scramble_password(password, &nonce)))
        .await?;
    let mut answer = packets.read(&mut budget).await?;
    if answer.first() == Some(&END) {
        // An auth switch request: the account uses a different method than the handshake response did.
        let (method, nonce) = parse_auth_switch(&answer).ok_or_else(malformed)?;
        if method != NATIVE_PASSWORD && !password.is_empty() {
            return Err(unsupported(method));
        }
        let proof = scramble_password(password, nonce);
        packets.write(&proof).await?;
        answer = packets.read(&mut budget).await?;
    }
    match answer.first() {
        Some(&OK) => Ok(()),
        Some(&ERROR) => Err(server_error(&answer)),
        _ => Err(malformed()),
    }
}

fn unsupported(method: &[u8]) -> SqlError {
    let method = visible(&String::from_utf8_lossy(method), 40);
    SqlError::Lost(format!(
        "the account uses {method}, which is not supported; use one without a password or with mysql_native_password"
    ))
}

/// The nonce in the server's greeting. `None` if the greeting is malformed or lacks a required capability.
fn parse_greeting_nonce(greeting: &[u8]) -> Option<Vec<u8>> {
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
    (capabilities & REQUIRED == REQUIRED).then(|| [begin, end].concat())
}

/// The handshake response, with the user, the scrambled password and the database.
fn response(login: &Login, proof: &[u8]) -> Vec<u8> {
    let database = login.database.as_deref();
    let capabilities = match database {
        Some(_) => REQUIRED | DESIRED | WITH_DATABASE,
        None => REQUIRED | DESIRED,
    };
    let mut response = capabilities.to_le_bytes()[..4].to_vec();
    response.extend(PACKET_BYTES_MAX.to_le_bytes());
    response.push(UTF8);
    response.extend([0_u8; 23]);
    response.extend_from_slice(login.user.as_bytes());
    response.push(0);
    response.push(u8::try_from(proof.len()).expect("a proof has 20 bytes at most"));
    response.extend_from_slice(proof);
    if let Some(database) = database {
        response.extend_from_slice(database.as_bytes());
        response.push(0);
    }
    response.extend_from_slice(NATIVE_PASSWORD);
    response.push(0);
    response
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
fn scramble_password(password: &[u8], nonce: &[u8]) -> Vec<u8> {
    if password.is_empty() {
        return Vec::new();
    }
    let hash = Sha1::digest(password);
    let stored = Sha1::digest(hash.as_slice());
    let mask = Sha1::new()
        .chain_update(nonce)
        .chain_update(stored.as_slice())
        .finalize();
    hash.iter()
        .zip(mask.iter())
        .map(|(hash, mask)| hash ^ mask)
        .collect()
}

//! The start of a connection: the server's greeting, and the proof that the client knows the
//! password.
//!
//! Supports accounts without a password, and those with `mysql_native_password`. The successors of
//! that method need TLS or RSA. The packets are those of
//! [MariaDB's description](https://mariadb.com/kb/en/1-connecting-connecting/).

use super::packet::{END, ERROR, OK, PacketStream, malformed, server_error};
use crate::sql::SqlError;
use crate::sql::fields::{Fields, Stream};
use crate::sql::url::Login;
use history::text::visible;
use sha1::{Digest, Sha1};

/// Size limit of all packets from the server.
const BYTES_MAX: usize = 64 * 1024;

const PROTOCOL_VERSION: u64 = 10;
const NATIVE_PASSWORD: &[u8] = b"mysql_native_password";
/// The character set of statements and values: utf8mb4_general_ci.
const UTF8: u8 = 45;
/// Largest packet that the client announces to accept.
const PACKET_BYTES_MAX: u32 = 1 << 24;

/// `CLIENT_PROTOCOL_41`, `CLIENT_SECURE_CONNECTION` and `CLIENT_PLUGIN_AUTH`: all servers since
/// MySQL 5.5.7 have them.
const REQUIRED: u64 = 0x200 | 0x8000 | 0x8_0000;
/// `CLIENT_LONG_PASSWORD`, `CLIENT_TRANSACTIONS`, and `CLIENT_FOUND_ROWS`: an update counts the rows
/// that match, not only those that change, as in PostgreSQL.
const DESIRED: u64 = 0x1 | 0x2000 | 0x2;
/// `CLIENT_CONNECT_WITH_DB`.
const WITH_DATABASE: u64 = 0x8;

/// Logs in as the user that the URL names.
///
/// # Errors
/// If the server refuses, or asks for another method than the client supports.
pub async fn log_in(packets: &mut PacketStream<impl Stream>, login: &Login) -> Result<(), SqlError> {
    let password = login.password.as_deref().unwrap_or_default().as_bytes();
    let mut budget = BYTES_MAX;
    let greeting = packets.read(&mut budget).await?;
    if greeting.first() == Some(&ERROR) {
        return Err(server_error(&greeting));
    }
    let nonce = nonce_of_greeting(&greeting).ok_or_else(malformed)?;
    packets.write(&response(login, &prove(password, &nonce))).await?;
    let mut answer = packets.read(&mut budget).await?;
    if answer.first() == Some(&END) {
        // The account has another method than the one in the response.
        let (method, nonce) = other_method(&answer).ok_or_else(malformed)?;
        if method != NATIVE_PASSWORD && !password.is_empty() {
            return Err(unsupported(method));
        }
        let proof = prove(password, nonce);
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

/// The random bytes in a greeting, if the server has what the client requires.
fn nonce_of_greeting(greeting: &[u8]) -> Option<Vec<u8>> {
    let mut fields = Fields(greeting);
    if fields.number(1)? != PROTOCOL_VERSION {
        return None;
    }
    let _version = fields.text_until_zero()?;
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

/// The answer to a greeting: who wants to log in, with which proof, to which database.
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

/// The name and the random bytes in a request for another method.
fn other_method(request: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut fields = Fields(request);
    fields.bytes(1)?;
    let method = fields.text_until_zero()?;
    // A zero byte follows.
    Some((method, fields.0.strip_suffix(&[0]).unwrap_or(fields.0)))
}

/// Proves that the client knows the password, without revealing it. Empty without a password.
fn prove(password: &[u8], nonce: &[u8]) -> Vec<u8> {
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

//! Tests with a scripted server. The server's entire output is buffered before the client starts.

use super::packet::PacketStream;
use super::{login::Handshake, result, rsa};
use crate::sql::url::ServerUrl;
use crate::sql::{RESULT_BYTES_MAX, SqlError, StatementResult};
use base64::prelude::{BASE64_STANDARD, Engine};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

/// The greeting of MariaDB 10.11.
const GREETING: &[u8] = b"\x0a5.5.5-10.11.19-MariaDB\0\x1f\0\0\0,c2mR06_\0\xfe\xf7\x2d\x02\0\xff\x81\x15\
    \0\0\0\0\0\0\x1d\0\0\0[-kTD7'ZqKc1\0mysql_native_password\0";
const DONE: &[u8] = b"\0\x03\0\x02\0\0\0";
const END: &[u8] = b"\xfe\0\0\x02\0";

/// Numbers and joins packets.
fn packets(first_number: u8, payloads: &[&[u8]]) -> Vec<u8> {
    let (mut bytes, mut number) = (Vec::new(), first_number);
    for payload in payloads {
        bytes.extend_from_slice(&payload.len().to_le_bytes()[..3]);
        bytes.push(number);
        bytes.extend_from_slice(payload);
        number = number.wrapping_add(1);
    }
    bytes
}

/// Connects a client to a server that sends these bytes and nothing more.
async fn connect(bytes: &[u8]) -> (PacketStream<DuplexStream>, DuplexStream) {
    let (client, mut server) = duplex(bytes.len().max(64 << 10));
    server.write_all(bytes).await.unwrap();
    server.shutdown().await.unwrap();
    (PacketStream::new(client), server)
}

/// Logs in as `me`. Returns the result, and the bytes that the client sent.
async fn log_in(password: &str, bytes: &[u8]) -> (Result<(), SqlError>, Vec<u8>) {
    let url = ServerUrl::parse(&format!("postgres://me:{password}@10.0.0.1/db")).unwrap();
    let (mut client, mut server) = connect(bytes).await;
    let result = match Handshake::begin(&mut client, &url.login, false).await {
        Ok(handshake) => handshake.log_in(&mut client).await,
        Err(error) => Err(error),
    };
    drop(client);
    let mut sent = Vec::new();
    server.read_to_end(&mut sent).await.unwrap();
    (result, sent)
}

/// Sends a statement (sequence number 0) and reads the response.
async fn read(bytes: &[u8]) -> Result<StatementResult, SqlError> {
    let (mut client, _server) = connect(bytes).await;
    client.write(b"\x03SELECT 1").await?;
    result::read(&mut client).await.map(|answer| answer.result)
}

/// A packet that describes a column.
fn column(name: &str) -> Vec<u8> {
    let mut column = b"\x03def\0\0\0".to_vec();
    column.push(u8::try_from(name.len()).unwrap());
    column.extend_from_slice(name.as_bytes());
    column
}

#[tokio::test]
async fn the_password_is_scrambled_and_not_sent() {
    const PROOF: &[u8] =
        b"\x14\xe1\x19\x49\x7e\x58\x88\x20\x43\x52\x09\x56\x23\x27\x5b\x78\x89\xbc\x02\xf9\x2a";
    // Sequence number 1 is the client's response.
    let bytes = [packets(0, &[GREETING]), packets(2, &[DONE])].concat();
    let (result, sent) = log_in("p%40ss", &bytes).await;
    result.unwrap();
    let end = [&b"me\0"[..], PROOF, b"db\0mysql_native_password\0"].concat();
    assert!(sent.ends_with(&end), "{sent:x?}");
    assert_eq!(&sent[4..8], 0x0008_a20b_u32.to_le_bytes());

    // The server may request the scramble again, with a new nonce.
    let switch = b"\xfemysql_native_password\0,c2mR06_[-kTD7'ZqKc1\0";
    let bytes = [
        packets(0, &[GREETING]),
        packets(2, &[switch]),
        packets(4, &[DONE]),
    ]
    .concat();
    let (result, sent) = log_in("p%40ss", &bytes).await;
    result.unwrap();
    assert!(sent.ends_with(&PROOF[1..]), "{sent:x?}");
}

const PUBLIC_KEY: &[u8] = b"-----BEGIN PUBLIC KEY-----
MFwwDQYJKoZIhvcNAQEBBQADSwAwSAJBAN/8/AuI/1EH809YWK18a9r4hKC7BkH6
3W4YtWl4+Fd3M6JWrP55x9SkU/04PDIUEIcM0Afxgz7DYLMPwkZyXqcCAwEAAQ==
-----END PUBLIC KEY-----
";

#[test]
fn rsa_encrypts_as_openssl_expects_and_refuses_unusable_keys() {
    // `openssl pkeyutl -decrypt -pkeyopt rsa_padding_mode:oaep` turns this into the message.
    let expected = "SO4bmTUHPui3c4LbKvx+EUuc5LBb/h+H6DUIoK5B9F7Pn7f+UPfzAHeJ7iDfV5IlkCkDxhRpUU7hPN3bfW5LNQ==";
    assert_eq!(
        BASE64_STANDARD.encode(rsa::encrypt(PUBLIC_KEY, b"secret", [7; 20]).unwrap()),
        expected
    );
    assert_eq!(rsa::encrypt(PUBLIC_KEY, &[1; 23], [7; 20]), None);
    assert_eq!(rsa::encrypt(&PUBLIC_KEY[1..], b"secret", [7; 20]), None);
}

#[tokio::test]
async fn caching_sha2_never_sends_the_password_in_plain_text() {
    let switch = b"\xfecaching_sha2_password\0,c2mR06_[-kTD7'ZqKc1\0";
    let start = [packets(0, &[GREETING]), packets(2, &[switch])].concat();
    let (result, sent) = log_in(
        "secret",
        &[start.clone(), packets(4, &[b"\x01\x03", DONE])].concat(),
    )
    .await;
    result.unwrap();
    let proof = BASE64_STANDARD.encode(&sent[sent.len() - 32..]);
    assert_eq!(proof, "+rD1Zi7lvfD0N/zlxV5lH6uTXivOboYruzzW1f640Y8=");

    let key = [b"\x01", PUBLIC_KEY].concat();
    let uncached = [
        start,
        packets(4, &[b"\x01\x04"]),
        packets(6, &[&key]),
        packets(8, &[DONE]),
    ];
    let (result, sent) = log_in("secret", &uncached.concat()).await;
    result.unwrap();
    // The request for the key, and the header of a packet as long as the key.
    assert!(
        sent[..sent.len() - 64].ends_with(b"\x01\0\0\x05\x02\x40\0\0\x07"),
        "{sent:x?}"
    );
    assert!(!String::from_utf8_lossy(&sent).contains("secret"));
}

#[tokio::test]
async fn a_server_without_tls_gets_no_login_if_tls_is_required() {
    let url = ServerUrl::parse("mysql://me:secret@10.0.0.1/db").unwrap();
    let (mut client, _server) = connect(&packets(0, &[GREETING])).await;
    let error = Handshake::begin(&mut client, &url.login, true)
        .await
        .err()
        .unwrap();
    assert!(
        error
            .rejection()
            .unwrap()
            .to_string()
            .contains("does not offer TLS")
    );
}

#[tokio::test]
async fn a_refused_login_says_why() {
    let refused = b"\xff\x15\x04#28000Access denied for user 'me'";
    let other = b"\xfeclient_ed25519\0,c2mR06_[-kTD7'ZqKc1\0";
    for (bytes, reason) in [
        (
            packets(0, &[b"\xff\x10\x04Too many connections"]),
            "1040 (HY000): Too many connections",
        ),
        (
            [packets(0, &[GREETING]), packets(2, &[refused])].concat(),
            "1045 (28000): Access denied for user 'me'",
        ),
        (
            [packets(0, &[GREETING]), packets(2, &[other])].concat(),
            "the account uses client_ed25519 instead of",
        ),
        (b"SSH-2.0-OpenSSH_9.2\r\n".to_vec(), "not in the MySQL protocol"),
        (packets(0, &[b"\x0a4.0\0"]), "not in the MySQL protocol"),
        (Vec::new(), "the server closed the connection"),
    ] {
        let error = log_in("secret", &bytes).await.0.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
    // Without a password, all methods are the same.
    let bytes = [packets(0, &[GREETING]), packets(2, &[other]), packets(4, &[DONE])].concat();
    log_in("", &bytes).await.0.unwrap();
}

#[tokio::test]
async fn rows_are_objects_and_updates_are_counted() {
    let (value, text) = (column("value"), column("text"));
    let rows: [&[u8]; 3] = [b"\x0217\xfb", b"\x03[1]\x04it's", b"\0\x012"];
    let table = packets(1, &[b"\x02", &value, &text, END, rows[0], rows[1], rows[2], END]);
    let result = read(&table).await.unwrap();
    assert_eq!(result.count, 3);
    assert_eq!(
        json!(result.rows),
        json!([{"value": 17, "text": null}, {"value": [1], "text": "it's"}, {"value": "", "text": 2}])
    );
    let changed = read(&packets(1, &[DONE])).await.unwrap();
    assert_eq!((changed.count, changed.rows.len()), (3, 0));
}

#[tokio::test]
async fn errors_have_a_number_and_sqlstate_even_after_rows() {
    let value = column("value");
    let deadlock = b"\xff\xbd\x04#40001Deadlock found";
    for bytes in [
        packets(1, &[deadlock]),
        packets(1, &[b"\x01", &value, END, b"\x0217", deadlock]),
    ] {
        let SqlError::Server(error) = read(&bytes).await.unwrap_err() else {
            panic!("the server reported the error");
        };
        assert_eq!(
            (error.number, error.sqlstate.as_str(), error.message.as_str()),
            (Some(1213), "40001", "Deadlock found")
        );
        assert!(!error.is_fatal);
    }
}

#[tokio::test]
async fn malformed_and_oversized_responses_are_rejected() {
    let (long, value) = (column(&"x".repeat(250)), column("value"));
    // Every row is also charged for its column name.
    let (begin, row): ([&[u8]; 3], &[u8]) = ([b"\x01", &long, END], b"\0");
    let many_rows = [&begin[..], &[row; 5000]].concat();
    for (bytes, reason) in [
        // A request for a local file.
        (packets(1, &[b"\xfb/etc/passwd"]), "not in the MySQL protocol"),
        (packets(2, &[DONE]), "not in the MySQL protocol"),
        (packets(1, &[b""]), "not in the MySQL protocol"),
        (packets(1, &[b"\x01", &value, row]), "not in the MySQL protocol"),
        (
            packets(1, &[b"\x01", &value, END, b"\x05abc"]),
            "not in the MySQL protocol",
        ),
        (
            packets(1, &[b"\x01", &value, END]),
            "the server closed the connection",
        ),
        (
            packets(1, &[b"\xfe\xff\xff\xff\xff\xff\xff\xff\xff"]),
            "the server closed",
        ),
        (
            b"\xff\xff\xff\x01".to_vec(),
            "the result is longer than 1048576 bytes",
        ),
        (packets(1, &many_rows), "the result is longer than 1048576 bytes"),
    ] {
        let error = read(&bytes).await.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    runtime.unwrap().block_on(future)
}

/// Generates a mutated valid response followed by garbage, or only garbage.
fn hostile(valid: Vec<u8>) -> impl Strategy<Value = Vec<u8>> {
    let changes = proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4);
    let garbage = proptest::collection::vec(any::<u8>(), 0..60);
    (changes, garbage, any::<bool>()).prop_map(move |(changes, garbage, is_valid)| {
        let mut bytes = if is_valid { valid.clone() } else { Vec::new() };
        for (index, byte) in changes.iter().filter(|_| is_valid) {
            bytes[index.index(valid.len())] = *byte;
        }
        bytes.extend(garbage);
        bytes
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_login_panics_or_hangs(bytes in hostile([packets(0, &[GREETING]), packets(2, &[DONE])].concat())) {
        let (_, sent) = block_on(log_in("secret", &bytes));
        prop_assert!(sent.len() < 200);
    }

    #[test]
    fn no_response_panics_or_hangs(bytes in hostile(packets(
        1,
        &[b"\x02", &column("a"), &column("b"), END, b"\x0217\xfb", b"\x01x\x012", END],
    ))) {
        if let Ok(result) = block_on(read(&bytes)) {
            prop_assert!(json!(result.rows).to_string().len() < RESULT_BYTES_MAX);
        }
    }
}

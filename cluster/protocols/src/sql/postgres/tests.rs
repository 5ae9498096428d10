//! Tests with a scripted server. The server's entire output is buffered before the client starts.

use super::message::MessageStream;
use super::{login, result};
use crate::sql::url::ServerUrl;
use crate::sql::{RESULT_BYTES_MAX, Response, SqlError};
use crate::unsolicited::Unsolicited;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

const READY: &[u8] = b"Z\0\0\0\x05I";

/// A message with this payload.
fn message(kind: u8, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len() + 4).unwrap();
    [&[kind], &length.to_be_bytes()[..], payload].concat()
}

/// An authentication request with this method number.
fn authentication(number: u8, payload: &[u8]) -> Vec<u8> {
    message(b'R', &[&[0, 0, 0, number], payload].concat())
}

/// A `RowDescription` message with these columns.
fn columns(names: &[&str]) -> Vec<u8> {
    let mut payload = u16::try_from(names.len()).unwrap().to_be_bytes().to_vec();
    for name in names {
        payload.extend([name.as_bytes(), &[0; 19]].concat());
    }
    message(b'T', &payload)
}

fn row(values: &[Option<&str>]) -> Vec<u8> {
    let mut payload = u16::try_from(values.len()).unwrap().to_be_bytes().to_vec();
    for value in values {
        let length = value.map_or(-1, |value| i32::try_from(value.len()).unwrap());
        payload.extend(length.to_be_bytes());
        payload.extend(value.unwrap_or_default().bytes());
    }
    message(b'D', &payload)
}

fn done(tag: &str) -> Vec<u8> {
    [message(b'C', &[tag.as_bytes(), &[0]].concat()), READY.to_vec()].concat()
}

/// Connects a client to a server that sends these bytes and nothing more.
async fn connect(bytes: &[u8]) -> (MessageStream<DuplexStream>, DuplexStream) {
    let (client, mut server) = duplex(bytes.len().max(64 << 10));
    server.write_all(bytes).await.unwrap();
    server.shutdown().await.unwrap();
    (MessageStream::new(client), server)
}

/// Logs in as `user`. Returns the result, and the bytes that the client sent.
async fn log_in(user: &str, bytes: &[u8]) -> (Result<(), SqlError>, Vec<u8>) {
    let url = ServerUrl::parse(&format!("postgres://{user}@10.0.0.1/db")).unwrap();
    let (mut client, mut server) = connect(bytes).await;
    let result = login::log_in(&mut client, &url.login).await;
    drop(client);
    let mut sent = Vec::new();
    server.read_to_end(&mut sent).await.unwrap();
    (result, sent)
}

async fn query(bytes: &[u8]) -> Result<Response, SqlError> {
    let (mut client, _server) = connect(bytes).await;
    result::query(&mut client, "SELECT 1").await
}

#[tokio::test]
async fn a_client_logs_in_with_the_method_that_the_server_asks_for() {
    let accepted = [authentication(0, b""), message(b'K', &[7; 8]), READY.to_vec()].concat();
    let (result, sent) = log_in("me", &accepted).await;
    result.unwrap();
    let names = b"client_encoding\0UTF8\0user\0me\0database\0db\0\0";
    assert_eq!(sent, [&[0, 0, 0, 50, 0, 3, 0, 0], &names[..]].concat());

    let cleartext = [authentication(3, b""), accepted.clone()].concat();
    let (result, sent) = log_in("me:secret", &cleartext).await;
    result.unwrap();
    assert!(sent.ends_with(b"p\0\0\0\x0bsecret\0"), "{sent:x?}");

    let md5 = [authentication(5, b"salt"), accepted].concat();
    let (result, sent) = log_in("me:secret", &md5).await;
    result.unwrap();
    let proof = &sent[sent.len() - 36..];
    assert!(
        proof.starts_with(b"md5") && !sent.ends_with(b"secret\0"),
        "{proof:x?}"
    );
}

#[tokio::test]
async fn a_refused_login_says_why() {
    let refused = message(b'E', b"SFATAL\0C28P01\0Mpassword authentication failed\0\0");
    for (user, bytes, reason) in [
        ("me", refused, "28P01: password authentication failed"),
        ("me", authentication(3, b""), "the URL has none"),
        (
            "me:secret",
            authentication(7, b""),
            "its method of authentication",
        ),
        (
            "me:secret",
            authentication(10, b"SCRAM-SHA-1\0\0"),
            "its methods of authentication",
        ),
        (
            "me",
            b"SSH-2.0-OpenSSH_9.2\r\n".to_vec(),
            "not in the PostgreSQL protocol",
        ),
        (
            "me",
            b"HTTP/1.1 400 Bad Request\r\n".to_vec(),
            "not in the PostgreSQL protocol",
        ),
        ("me", Vec::new(), "the server closed the connection"),
    ] {
        let error = log_in(user, &bytes).await.0.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[tokio::test]
async fn rows_are_objects_and_updates_are_counted() {
    let notice = message(b'N', b"SNOTICE\0\0");
    let rows = [
        row(&[Some("17"), None]),
        notice,
        row(&[Some("[1]"), Some("it's")]),
    ]
    .concat();
    let table = [columns(&["value", "text"]), rows, done("SELECT 2")].concat();
    let answer = query(&table).await.unwrap();
    assert!(answer.is_result_set && answer.result.count == 2);
    assert_eq!(
        json!(answer.result.rows),
        json!([{"value": 17, "text": null}, {"value": [1], "text": "it's"}])
    );
    for (tag, count) in [("INSERT 0 3", 3), ("UPDATE 1", 1), ("COMMIT", 0)] {
        let answer = query(&done(tag)).await.unwrap();
        assert_eq!(
            (answer.result.count, answer.is_result_set),
            (count, false),
            "{tag}"
        );
        assert_eq!(answer.tag, tag);
    }
}

#[tokio::test]
async fn after_an_error_the_connection_is_ready_again_unless_it_is_fatal() {
    let error = message(b'E', b"SERREUR\0VERROR\0C40001\0Mno\0\0");
    let bytes = [columns(&["a"]), error, READY.to_vec(), done("COMMIT")].concat();
    let (mut client, _server) = connect(&bytes).await;
    let Err(SqlError::Server(error)) = result::query(&mut client, "SELECT 1").await else {
        panic!("the server reported an error");
    };
    assert_eq!((error.to_string().as_str(), error.is_fatal), ("40001: no", false));
    assert_eq!(result::query(&mut client, "COMMIT").await.unwrap().tag, "COMMIT");
    let fatal = message(b'E', b"SFATAL\0C57P01\0Mshutting down\0\0");
    let Err(SqlError::Server(error)) = query(&fatal).await else {
        panic!("the server reported an error");
    };
    assert!(error.is_fatal);
}

#[tokio::test]
async fn malformed_and_oversized_responses_are_rejected() {
    let long = columns(&[&"x".repeat(500_000)]);
    let two_rows = [long, row(&[None]), row(&[None]), done("SELECT 2")].concat();
    let endless = [columns(&["x"]), row(&[None]).repeat(100_000)].concat();
    let notices = message(b'N', b"SNOTICE\0\0").repeat(100_000);
    for (bytes, reason) in [
        (READY.to_vec(), "neither success nor an error"),
        (row(&[None]), "not in the PostgreSQL protocol"),
        (
            [columns(&["a", "b"]), row(&[None])].concat(),
            "not in the PostgreSQL protocol",
        ),
        (b"C\0\0\0\x03".to_vec(), "not in the PostgreSQL protocol"),
        (message(b'G', b""), "not in the PostgreSQL protocol"),
        (columns(&["a"]), "the server closed the connection"),
        (b"D\x3f\xff\xff\xff".to_vec(), "longer than 1048576 bytes"),
        (two_rows, "longer than 1048576 bytes"),
        (endless, "longer than 1048576 bytes"),
        (notices, "longer than 1048576 bytes"),
    ] {
        let error = query(&bytes).await.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[tokio::test]
async fn an_extra_response_is_distinguished_from_notices_and_disconnects() {
    let notice = message(b'N', b"SNOTICE\0\0");
    let fatal = message(b'E', b"SFATAL\0C57P01\0Mshutting down\0\0");
    for (bytes, expected) in [
        (notice.clone(), Unsolicited::End),
        ([notice.clone(), done("COMMIT")].concat(), Unsolicited::Answer),
        ([notice.clone(), fatal].concat(), Unsolicited::End),
        (done("COMMIT"), Unsolicited::Answer),
    ] {
        let (mut client, _server) = connect(&bytes).await;
        assert_eq!(client.unsolicited(Duration::ZERO).await, expected, "{bytes:x?}");
    }
    let (client, mut server) = duplex(100);
    server.write_all(&notice).await.unwrap();
    assert_eq!(
        MessageStream::new(client).unsolicited(Duration::ZERO).await,
        Unsolicited::Nothing
    );
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .build();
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
    fn no_login_panics_or_hangs(bytes in hostile(
        [authentication(10, b"SCRAM-SHA-256\0\0"), authentication(11, b"r=a,s=QQ==,i=1"), READY.to_vec()].concat(),
    )) {
        let (_, sent) = block_on(log_in("me:secret", &bytes));
        prop_assert!(sent.len() < 500);
    }

    #[test]
    fn no_response_panics_or_hangs(bytes in hostile(
        [columns(&["a", "b"]), row(&[Some("17"), None]), row(&[Some("x"), Some("2")]), done("SELECT 2")].concat(),
    )) {
        if let Ok(answer) = block_on(query(&bytes)) {
            prop_assert!(json!(answer.result.rows).to_string().len() < RESULT_BYTES_MAX);
        }
        block_on(async {
            let (mut client, _server) = connect(&bytes).await;
            client.unsolicited(Duration::ZERO).await
        });
    }
}

#[tokio::test]
async fn notifications_before_a_response_are_kept_only_for_listeners() {
    let notification = |text: &str| {
        message(
            b'A',
            &[&[0, 0, 0, 7], &b"changes\0"[..], text.as_bytes(), &[0]].concat(),
        )
    };
    let bytes = [notification("first"), done("LISTEN"), notification("second")].concat();
    let (mut client, _server) = connect(&bytes).await;
    client.keep_notifications();
    result::query(&mut client, "LISTEN changes").await.unwrap();
    for expected in ["first", "second"] {
        let payload = client.notification().await.unwrap().payload;
        assert!(String::from_utf8_lossy(&payload).contains(expected));
    }
    assert!(client.notification().await.is_err(), "the server is gone");
    // Other connections discard notifications, so that they use no memory.
    let (mut client, _server) = connect(&bytes).await;
    result::query(&mut client, "SELECT").await.unwrap();
    let payload = client.notification().await.unwrap().payload;
    assert!(String::from_utf8_lossy(&payload).contains("second"));
}

#[tokio::test]
async fn a_server_that_declines_tls_gets_no_login() {
    for (response, is_rejected) in [(b"S", false), (b"N", true)] {
        let (mut client, mut server) = duplex(100);
        server.write_all(response).await.unwrap();
        let result = login::request_tls(&mut client).await;
        assert_eq!(
            result.map_err(|error| error.rejection().is_some()).err(),
            is_rejected.then_some(true)
        );
    }
}

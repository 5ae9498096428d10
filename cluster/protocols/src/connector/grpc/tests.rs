//! Calls to a server on loopback that responds with given HTTP/2 frames.

use super::*;
use prost_reflect::DescriptorPool;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

fn method() -> MethodDescriptor {
    let source = "syntax = 'proto3'; import 'google/protobuf/any.proto';
        service S { rpc Get(M) returns (M); }
        message M { bool is_found = 1; uint64 number = 2; string text = 3; }
        message Detailed { repeated google.protobuf.Any details = 1; Detailed cause = 2; bool is_found = 3; }";
    let mut pool = DescriptorPool::global();
    pool.add_file_descriptor_proto(protox::file::File::from_source("s.proto", source).unwrap().into())
        .unwrap();
    pool.get_service_by_name("S").unwrap().methods().next().unwrap()
}

fn frame(kind: u8, flags: u8, stream: u8, content: &[u8]) -> Vec<u8> {
    [
        &[0, 0, content.len() as u8, kind, flags, 0, 0, 0, stream],
        content,
    ]
    .concat()
}

fn headers(is_last: bool, fields: &[(&str, &str)]) -> Vec<u8> {
    let literal = |(name, value): &(&str, &str)| {
        [
            &[0, name.len() as u8],
            name.as_bytes(),
            &[value.len() as u8],
            value.as_bytes(),
        ]
        .concat()
    };
    frame(
        1,
        4 | u8::from(is_last),
        1,
        &Vec::from_iter(fields.iter().flat_map(literal)),
    )
}

fn success(data: &[u8]) -> Vec<u8> {
    [
        headers(false, &[(":status", "200")]),
        frame(0, 0, 1, data),
        headers(true, &[("grpc-status", "0")]),
    ]
    .concat()
}

/// The server reads the request, writes the frames, and ends its half of the connection.
async fn call(frames: Vec<u8>) -> Result<(u16, String), GrpcError> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let request = HttpRequest::new(GRPC, &format!("http://{}/S/Get", listener.local_addr().unwrap()));
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut received = Vec::new();
        while !received.ends_with(&frame(0, 1, 1, &[0; 5])) {
            received.push(stream.read_u8().await.unwrap());
        }
        stream
            .write_all(&[frame(4, 0, 0, &[]), frames].concat())
            .await
            .unwrap();
        stream.shutdown().await.unwrap();
        let _ = stream.read_to_end(&mut received).await;
    });
    let connector = Connector::default().with_grpc_methods(&[method()]);
    let call = connector.grpc_call(&request, &Credentials::default()).unwrap();
    let response = connector.connect_grpc(&request).await.unwrap().send(call).await?;
    Ok((response.status, String::from_utf8(response.body).unwrap()))
}

#[tokio::test]
async fn a_response_has_zero_values_and_exact_numbers() {
    let sent = message::encode(&method().input(), r#"{"number": 9007199254740993, "text": 5}"#).unwrap();
    let json = r#"{"is_found":false,"number":9007199254740993,"text":"5"}"#;
    assert_eq!(
        call(success(&message::framed(&sent).unwrap())).await.unwrap(),
        (0, json.to_owned())
    );
    assert!(message::encode(&method().input(), r#"{"number": -1}"#).is_err());
}

#[test]
fn a_call_has_a_deadline_that_the_request_can_replace() {
    let connector = Connector::default().with_grpc_methods(&[method()]);
    let mut request = HttpRequest::new(GRPC, "http://127.0.0.1:1/S/Get");
    for expected in [TIMEOUT, "5S"] {
        let call = connector.grpc_call(&request, &Credentials::default()).unwrap();
        assert_eq!(call.request.headers()["grpc-timeout"], expected);
        request.headers = vec![("grpc-timeout".to_owned(), "5S".to_owned())];
    }
}

#[tokio::test]
async fn an_error_is_a_response_with_its_text() {
    let error = headers(
        true,
        &[
            (":status", "200"),
            ("grpc-status", "14"),
            ("grpc-message", "no%20leader"),
        ],
    );
    assert_eq!(call(error).await.unwrap(), (14, "no leader".to_owned()));
}

#[tokio::test]
async fn only_a_refused_stream_proves_that_a_call_had_no_effect() {
    let reset = |code| frame(3, 0, 1, &[0, 0, 0, code]);
    let go_away = |last_stream, code| frame(7, 0, 0, &[0, 0, 0, last_stream, 0, 0, 0, code]);
    for frames in [reset(7), go_away(0, 0)] {
        let result = call(frames).await;
        assert!(matches!(result, Err(GrpcError::Unprocessed(_))), "{result:?}");
    }
    for frames in [Vec::new(), reset(8), go_away(1, 0), go_away(1, 2), go_away(1, 7)] {
        let result = call(frames).await;
        assert!(matches!(result, Err(GrpcError::Lost(_))), "{result:?}");
    }
}

#[tokio::test]
async fn a_malformed_response_is_never_read_as_zero_values() {
    for frames in [
        success(&[]),
        success(&[0; 10]),
        success(&[1, 0, 0, 0, 0]),
        success(&[0, 0, 0, 0, 2, 8]),
        success(&[0, 0, 0, 0, 2, 0x18, 1]),
        headers(true, &[(":status", "200")]),
        headers(true, &[(":status", "200"), ("grpc-status", "200")]),
        b"HTTP/1.1 400 Bad Request\r\n\r\n".to_vec(),
    ] {
        let result = call(frames).await;
        assert!(matches!(result, Err(GrpcError::Unreadable(_))), "{result:?}");
    }
}

#[test]
fn a_compressed_response_is_unpacked_up_to_the_limit() {
    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};
    use std::io::Read;
    let level = flate2::Compression::fast();
    for (length, is_read) in [(message::BYTES_MAX, true), (message::BYTES_MAX + 1, false)] {
        let plain = vec![7; length];
        let encoders: [(&str, Box<dyn Read>); 3] = [
            ("gzip", Box::new(GzEncoder::new(&plain[..], level))),
            ("deflate", Box::new(ZlibEncoder::new(&plain[..], level))),
            ("deflate", Box::new(DeflateEncoder::new(&plain[..], level))),
        ];
        for (name, mut encoder) in encoders {
            let mut packed = Vec::new();
            encoder.read_to_end(&mut packed).unwrap();
            let mut data = message::framed(&packed).unwrap();
            data[0] = 1;
            let unpacked = message::unframed(&data, name.as_bytes());
            assert_eq!(unpacked.is_ok_and(|it| *it == *plain), is_read, "{name}");
            assert!(
                message::unframed(&data, b"snappy")
                    .unwrap_err()
                    .contains("`snappy`")
            );
        }
    }
    for name in ["gzip", "deflate"] {
        for damaged in [&[1, 0, 0, 0, 0][..], &[1, 0, 0, 0, 2, 0x78, 0x9c]] {
            assert!(message::unframed(damaged, name.as_bytes()).is_err(), "{name}");
        }
    }
}

#[test]
fn an_any_of_an_unknown_type_stays_present() {
    let output = method().parent_pool().get_message_by_name("Detailed").unwrap();
    let bytes = b"\x12\x07\x0a\x05\x0a\x03a/X\x18\x01";
    let json: serde_json::Value = serde_json::from_slice(&message::decode(&output, bytes).unwrap()).unwrap();
    assert_eq!(json["cause"]["details"][0]["@type"], "a/X");
    assert_eq!(json["is_found"], true);
}

//! Tests of all formats. `recorded.txt` has bytes that real libraries wrote: a paragraph for each direction of a
//! connection, and a line for each message.

use super::*;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

const RECORDED: &str = include_str!("recorded.txt");

/// The messages of each connection, with their texts.
fn connections() -> Vec<Vec<(Vec<u8>, String)>> {
    let connection = |paragraph: &str| {
        let lines: Vec<&str> = paragraph.lines().filter(|line| !line.starts_with("# ")).collect();
        let text = |line: &str| line.trim().replace(" ¶ ", "\n");
        lines
            .chunks(2)
            .map(|pair| (from_hex(pair[0]), text(pair[1])))
            .collect()
    };
    RECORDED.split("\n\n").map(connection).collect()
}

#[test]
fn the_messages_of_real_libraries_show_their_values() {
    for connection in connections() {
        let mut stream = Stream::default();
        for (bytes, expected) in connection {
            assert_eq!(stream.text(&bytes), Some(expected));
        }
    }
}

#[test]
fn a_message_that_is_split_anywhere_has_its_text_when_it_is_complete() {
    let mut checked = 0;
    for connection in connections()
        .iter()
        .filter(|it| Stream::default().follow(&it[0].0).is_some())
    {
        for (index, (bytes, expected)) in connection.iter().enumerate().skip(1) {
            for split in 1..bytes.len() {
                let mut stream = Stream::default();
                connection[..index]
                    .iter()
                    .for_each(|(earlier, _)| drop(stream.text(earlier)));
                let parts = [&bytes[..split], &bytes[split..]].map(|part| stream.text(part).unwrap());
                let shown: Vec<&str> = parts.iter().flat_map(|part| part.split_whitespace()).collect();
                assert!(
                    expected.split_whitespace().all(|word| shown.contains(&word)),
                    "{parts:?}"
                );
                checked += 1;
            }
        }
    }
    assert!(checked > 1000);
}

#[test]
fn damaged_messages_cause_no_panic_and_no_long_text() {
    let (connections, mut random) = (connections(), ChaCha8Rng::seed_from_u64(1));
    for round in 0..4000 {
        let mut stream = Stream::default();
        for (bytes, _) in &connections[round % connections.len()] {
            let mut bytes = bytes.clone();
            for _ in 0..random.random_range(0..3) {
                let (at, other) = (
                    random.random_range(0..bytes.len()),
                    random.random_range(0..bytes.len()),
                );
                match random.random_range(0..4) {
                    0 => bytes[at] = random.random(),
                    1 => bytes[at] = [0, 0x7f, 0xf8, 0xff][other % 4],
                    2 => bytes.truncate(at + 1),
                    _ => drop(bytes.splice(at..at, bytes[other..].to_vec())),
                }
            }
            assert!(
                stream.text(&bytes).unwrap_or_default().len() < 20_000,
                "{}",
                hex(&bytes)
            );
            GrpcCalls::default().describe(&stream, &[]);
            guess(&[bytes]);
        }
    }
}

#[test]
fn the_first_call_of_an_rmi_connection_reads_like_a_later_call() {
    let call = format!(
        "50aced00057722{}0000000244154dc9d4e63bdf7400086163636570746f72",
        "00".repeat(22)
    );
    for address in ["", "000831302e302e302e3300000000"] {
        let text = Stream::default().text(&super::from_hex(&format!("{address}{call}")));
        assert_eq!(text.as_deref(), Some("call method_4415 acceptor"));
    }
}

#[test]
fn random_bytes_and_structs_of_integers_are_in_no_format() {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    for _ in 0..5000 {
        let noise: Vec<u8> = (0..random.random_range(24..64))
            .map(|_| random.random())
            .collect();
        let words: Vec<u32> = (0..6).map(|_| random.random_range(0..32)).collect();
        let little = words.iter().flat_map(|word| word.to_le_bytes()).collect();
        let big = words.iter().flat_map(|word| word.to_be_bytes()).collect();
        for bytes in [noise, little, big] {
            assert_eq!(Stream::default().text(&bytes), None, "{}", hex(&bytes));
        }
    }
}

#[test]
fn deep_nesting_and_references_that_multiply_stay_within_the_limits() {
    let java_array = "757200035b4c3b00000000000000000200007870";
    // Each array has two references to the previous array.
    let doubling =
        (1..200).map(|handle| format!("7571007e000000000002{0}{0}", format_args!("71007e{handle:04x}")));
    let java_bomb = format!("aced0005{java_array}00000000{}", String::from_iter(doubling));
    assert!(text(&from_hex(&java_bomb)).unwrap().len() < 12_000);
    for hex in [
        format!(
            "aced0005{java_array}00000001{}70",
            "7571007e000000000001".repeat(10_000)
        ),
        format!("aced0005{java_array}7fffffff70"),
        format!("80044e{}2e", "85".repeat(10_000)),
        format!("80044e{}2e", "7100680086".repeat(40)),
        format!("{}a161", "91".repeat(10_000)),
        "ddffffffffa161".to_owned(),
        // A gob slice of itself.
        format!(
            "0dff81020102ff820001ff820000fe2714ff8200{}00",
            "01".repeat(10_000)
        ),
    ] {
        assert_eq!(text(&from_hex(&hex)), None, "{}", &hex[..14]);
    }
    let xml = "<a>".repeat(100_000);
    assert_eq!(text(xml.as_bytes()), Some(xml));
}

fn zlib(bytes: &[u8]) -> Vec<u8> {
    let mut packed = Vec::new();
    let mut encoder = flate2::read::ZlibEncoder::new(bytes, flate2::Compression::fast());
    std::io::Read::read_to_end(&mut encoder, &mut packed).unwrap();
    packed
}

#[test]
fn inflation_needs_a_whole_stream_and_stays_within_the_limits() {
    let packed = zlib(b"PREPARE 3");
    assert!(is_compressed(&packed) && !is_compressed(b"x^2"));
    assert_eq!(text(&packed).as_deref(), Some("PREPARE 3"));
    let mut damaged = packed.clone();
    *damaged.last_mut().unwrap() ^= 1;
    for bytes in [
        damaged,
        packed[..packed.len() - 4].to_vec(),
        [&packed[..], b"\x01"].concat(),
        zlib(&packed),
        zlib(&vec![b'a'; 1 << 20]),
    ] {
        assert_eq!(text(&bytes), None, "{}", hex(&bytes));
    }
    assert_eq!(text(&packed.repeat(10_000)).unwrap(), "PREPARE 3\n…");
    let many = text(&[packed, zlib(b"OK")].concat().repeat(10_000)).unwrap();
    assert_eq!(many, "PREPARE 3\nOK\n".repeat(STREAMS_MAX / 2) + "…");
    let large = text(&zlib(&vec![b'a'; 100_000]).repeat(50)).unwrap();
    assert_eq!(large.len(), 100_000 + "\n…".len());
    assert_eq!(guess(&[zlib(b"\x08\x0c")]).unwrap().texts, [r##"{"#1":12}"##]);
}

#[test]
fn text_is_shown_without_its_framing_and_without_standard_headers() {
    let chunked = |chunks: &str| format!("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{chunks}");
    let cases: [(&[u8], &str); 13] = [
        (b"PREPARE 3\n", "PREPARE 3"),
        (b"PREPARE 3\0\0\0", "PREPARE 3"),
        (b"\0\0\0\x02{}", "{}"),
        (b"\x02\0\0\0{}\x01\0\0\0a", "{}\na"),
        (b"SET a b\r\n\r\n", "SET a b"),
        (
            b"POST /accept HTTP/1.1\r\nHost: a\r\n\r\n{\"n\":1}",
            "/accept {\"n\":1}",
        ),
        (b"POST /vote HTTP/1.1\r\nHost: a\r\n\r\n\xff\x01", "/vote ff01"),
        (
            b"HTTP/1.1 200 OK\r\nContent-Type: application/x-protobuf\r\n\r\n\x08\x01",
            "{\"#1\":1}",
        ),
        (
            b"HTTP/1.0 409 Conflict\r\nDate: today\r\nX-Request-Id: a1\r\n\r\n",
            "409",
        ),
        (
            b"HTTP/1.1 200 OK\r\nX-Paxos: PROMISE 1\r\nAccept-Ballot: 3\r\n\r\n",
            "X-Paxos=\"PROMISE 1\" Accept-Ballot=3",
        ),
        (
            &chunked("4\r\na\r\nb\r\n1;x=y\r\nc\r\n0\r\n\r\n").into_bytes(),
            "a\r\nbc",
        ),
        (&chunked("ffffffffffffffff\r\nab").into_bytes(), "ab"),
        (&chunked("no size\r\nab").into_bytes(), "200"),
    ];
    for (payload, expected) in cases {
        assert_eq!(text(payload).as_deref(), Some(expected));
    }
    for payload in [&b""[..], b"\0\0", b"\x01\0\0\0\x07", b"\xff\xfe", b"\x1b[2J"] {
        assert_eq!(text(payload), None, "{payload:?}");
    }
}

#[test]
fn a_format_without_a_header_has_to_fit_all_messages() {
    let guessed = |messages: &[&str]| {
        let messages: Vec<Vec<u8>> = messages.iter().map(|hex| from_hex(hex)).collect();
        guess(&messages).map(|guess| guess.texts.join(" "))
    };
    for hex in [
        "00000003000000f9ffffffff00000000",
        "03000000f9000000ffffffff00000000",
    ] {
        assert_eq!(guessed(&[hex]).unwrap(), "[3 249 -1 0]");
    }
    for prefix in ["", "0008", "08"] {
        let message = format!("{prefix}080c120410f90118");
        assert_eq!(guessed(&[&message]).unwrap(), r##"{"#1":12,"#2":"10f90118"}"##);
    }
    assert_eq!(
        guessed(&["080c", "120310f901"]).unwrap(),
        r##"{"#1":12} {"#2":{"#2":249}}"##
    );
    for frames in ["0002080c0002080d", "02080c02080d"] {
        assert_eq!(guessed(&[frames]).unwrap(), "{\"#1\":12}\n{\"#1\":13}");
    }
    assert_eq!(guessed(&["080c", "080c10f901180220"]), None);
    assert_eq!(guessed(&["00000003", "0000000300"]), None);
}

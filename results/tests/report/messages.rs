//! Captured messages in the report.

use crate::script::Script;
use checker::Model;
use etherparse::PacketBuilder;
use evidence::coverage::Coverage;
use results::{Redaction, Results, report_html};

const CLIENT: u32 = 2;

/// A capture with the interfaces n1, n2 and client, which all have the address 127.0.0.1.
struct Capture(Vec<u8>);

impl Capture {
    fn new() -> Capture {
        let mut capture = Capture(Vec::new());
        capture.block(0x0A0D_0D0A, &[0x1A2B_3C4D, 1, u32::MAX, u32::MAX], &[], &[]);
        for name in ["n1", "n2", "client"] {
            capture.block(1, &[228, 0, 2 | (name.len() as u32) << 16], name.as_bytes(), &[0]);
        }
        capture
    }

    fn block(&mut self, kind: u32, before: &[u32], bytes: &[u8], after: &[u32]) {
        let padded = bytes.len().next_multiple_of(4);
        let length = (12 + 4 * (before.len() + after.len()) + padded) as u32;
        let words = |words: &[u32]| -> Vec<u8> { words.iter().flat_map(|it| it.to_le_bytes()).collect() };
        let padding = vec![0; padded - bytes.len()];
        let parts = [
            words(&[kind, length]),
            words(before),
            bytes.to_vec(),
            padding,
            words(after),
            words(&[length]),
        ];
        self.0.extend(parts.concat());
    }

    fn segment(&mut self, at_ms: u64, (from, to): (u32, u32), sequence: u32, is_dropped: bool, text: &[u8]) {
        let ip = PacketBuilder::ipv4([127, 0, 0, 1], [127, 0, 0, 1], 64);
        let mut packet = Vec::new();
        let tcp = ip.tcp(7000 + from as u16, 7000 + to as u16, sequence, 1000);
        tcp.write(&mut packet, text).unwrap();
        let (own, flags, other) = if is_dropped { (from, 2, to) } else { (to, 1, from) };
        let (time_ns, bytes) = (at_ms * 1_000_000, packet.len() as u32);
        let header = [own, (time_ns >> 32) as u32, time_ns as u32, bytes, bytes];
        self.block(6, &header, &packet, &[2 | 4 << 16, flags, 6 | 4 << 16, other, 0]);
    }

    /// The report of a run with A on n1 from 1000 to 1010 ms, and B on n2 from 1020 to 1030 ms.
    fn page(&self) -> String {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("capture.pcapng"), &self.0).unwrap();
        std::fs::write(directory.path().join("capture.json"), r#"{"zero_unix_ns": 0}"#).unwrap();
        let history = Script::decided_twice().history();
        let analysis = checker::check(&history, Model::Decree).unwrap();
        let coverage = Coverage::new(&history);
        let mut results = Results::new(None, &history, &analysis, &coverage);
        results.redact(Redaction::parse("s3cret").unwrap());
        report_html(
            &results,
            &history,
            Some(&analysis),
            &coverage,
            Some(directory.path()),
        )
        .unwrap()
    }
}

fn capture() -> Capture {
    let mut capture = Capture::new();
    capture.segment(500, (0, 1), 900, false, b"long before");
    let head = b"PUT /decrees/147 HTTP/1.1\r\nHost: n1\r\n\r\n";
    capture.segment(1_001, (CLIENT, 0), 0, false, head);
    capture.segment(
        1_001,
        (CLIENT, 0),
        head.len() as u32,
        false,
        br#"{"value": 17, "by": "s3cret"}"#,
    );
    for at_ms in [1_002, 1_004] {
        capture.segment(at_ms, (0, 1), 0, true, b"ACCEPT <script>\x0b");
    }
    capture.segment(1_005, (1, 0), 0, false, b"NO <b>");
    let response = b"HTTP/1.1 200 OK\r\nContent-Length: 147\r\n\r\n{\"copies\": 0, \"error\": null}";
    capture.segment(1_009, (0, CLIENT), 0, false, response);
    let other = b"PUT /decrees/148 HTTP/1.1\r\nContent-Length: 147\r\n\r\n";
    capture.segment(1_021, (CLIENT, 1), 0, false, other);
    capture
}

pub fn page() -> String {
    capture().page()
}

#[test]
fn messages_have_their_route_status_and_body_but_no_headers_or_secrets() {
    let page = page();
    let rows = page.lines().filter_map(|line| line.split_once("</svg></td><td>"));
    let tags = regex::Regex::new("<[^>]*>").unwrap();
    let text = |(_, cells): (&str, &str)| {
        tags.replace_all(&cells.replace("<td>", " "), "")
            .trim()
            .to_owned()
    };
    assert_eq!(
        rows.map(text).collect::<Vec<_>>(),
        [
            "A starts on n1: propose(17)",
            "client → n1 PUT /decrees/147 value=17 by=███",
            "n1 → n2 dropped: 16 bytes &#39;ACCEPT &#60;script&#62;&#39; 0b",
            "n2 → n1 NO &#60;b&#62;",
            "n1 → client 200 copies=0 error=null",
            "A ends: propose(17) → 17",
            "B starts on n2: propose(42)",
            "B ends: propose(42) → 42",
        ]
    );
    assert!(page.contains("4 of 5 messages"));
}

#[test]
fn a_message_is_decoded_with_the_class_that_its_connection_described_before_the_operations() {
    let first = b"\xac\xed\0\x05sr\0\x04Vote\0\0\0\0\0\0\0\x01\x02\0\x01I\0\x06ballotxp\0\0\0\x01";
    let second = b"sq\0\x7e\0\0\0\0\x10\x92";
    let mut capture = Capture::new();
    capture.segment(500, (0, 1), 900, false, first);
    for (at_ms, is_dropped) in [(1_002, true), (1_004, false)] {
        capture.segment(at_ms, (0, 1), 900 + first.len() as u32, is_dropped, second);
    }
    assert_eq!(capture.page().matches("Vote ballot=4242").count(), 2);
}

#[test]
fn a_damaged_capture_is_read_up_to_the_damage() {
    let whole = capture().0;
    let has_messages = |bytes: &[u8]| Capture(bytes.to_vec()).page().contains("Messages around");
    assert!(has_messages(&whole[..whole.len() - 9]));
    assert!(!has_messages(&whole[..40]) && !has_messages(b"") && !has_messages(&[0xff; 100]));
}

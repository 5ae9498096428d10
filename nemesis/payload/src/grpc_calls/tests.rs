use super::*;
use prost_reflect::DescriptorPool;
use std::io::Read;

const PROTO: &str = "syntax = 'proto3'; package p;
    service S { rpc Vote(Ask) returns (Reply); rpc Sync(stream Ask) returns (stream Log); }
    enum Role { FOLLOWER = 0; }
    message Ask { sint32 term = 1; float lease = 2; }
    message Reply { uint64 term = 1; bool granted = 2; }
    message Log { Role role = 1; Ask last = 2; map<string, int32> next = 3; oneof body { bytes a = 4; bytes b = 5; } }";
const CLIENT: usize = 0;
const SERVER: usize = 1;

#[derive(Default)]
struct Connection {
    streams: [Stream; 2],
    calls: GrpcCalls,
    methods: Vec<MethodDescriptor>,
}

impl Connection {
    fn new(has_schema: bool) -> Connection {
        let mut connection = Connection::default();
        connection.streams[CLIENT].text(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
        connection.streams[SERVER].text(&frame(4, 0, 0, &[]));
        if has_schema {
            let mut pool = DescriptorPool::new();
            pool.add_file_descriptor_proto(protox::file::File::from_source("s.proto", PROTO).unwrap().into())
                .unwrap();
            connection.methods = pool.get_service_by_name("p.S").unwrap().methods().collect();
        }
        connection
    }

    /// The text for step files, and the text for readers. Both lack their quotes.
    fn write(&mut self, side: usize, frames: &[Vec<u8>]) -> [String; 2] {
        let text = self.streams[side].text(&frames.concat());
        [text, self.calls.describe(&self.streams[side], &self.methods)].map(|it| it.unwrap().replace('"', ""))
    }
}

fn frame(kind: u8, flags: u8, stream: u8, content: &[u8]) -> Vec<u8> {
    [
        &(content.len() as u32).to_be_bytes()[1..],
        &[kind, flags, 0, 0, 0, stream],
        content,
    ]
    .concat()
}

fn headers(stream: u8, name: &str, value: &str) -> Vec<u8> {
    let fields = [(name, value), ("content-type", "application/grpc")];
    let literal = |(name, value): (&str, &str)| {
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
        4 | u8::from(name == "grpc-status"),
        stream,
        &fields.map(literal).concat(),
    )
}

fn message(stream: u8, bytes: &[u8]) -> Vec<u8> {
    frame(
        0,
        0,
        stream,
        &[&[0][..], &(bytes.len() as u32).to_be_bytes(), bytes].concat(),
    )
}

#[test]
fn a_schema_changes_only_the_text_for_readers() {
    for (has_schema, request, response) in [
        (false, "/p.S/Vote {#1:3,#2:1075838976}", "/p.S/Vote reply {#1:3}"),
        (
            true,
            "Vote {term:-2,lease:2.5}",
            "Vote reply {term:3,granted:false}",
        ),
    ] {
        let mut connection = Connection::new(has_schema);
        let frames = [
            headers(1, ":path", "/p.S/Vote"),
            message(1, &[8, 3, 0x15, 0, 0, 0x20, 0x40]),
        ];
        assert_eq!(
            connection.write(CLIENT, &frames),
            ["/p.S/Vote {#1:3,#2:1075838976}", request]
        );
        let frames = [
            headers(1, ":status", "200"),
            message(1, &[8, 3]),
            headers(1, "grpc-status", "0"),
        ];
        assert_eq!(connection.write(SERVER, &frames), ["{#1:3}", response]);
    }
}

#[test]
fn concurrent_calls_streams_and_split_messages_stay_apart() {
    let mut connection = Connection::new(true);
    let frames = [
        headers(1, ":path", "/p.S/Vote"),
        headers(3, ":path", "/p.S/Sync"),
        frame(0, 0, 1, &[0, 0, 0]),
        message(3, &[8, 2]),
    ];
    assert_eq!(
        connection.write(CLIENT, &frames)[1],
        "Vote (part of a message)\nSync {term:1,lease:0.0}"
    );
    let frames = [
        frame(0, 0, 1, &[0, 2, 8]),
        message(3, &[8, 4]),
        frame(0, 1, 1, &[6]),
    ];
    assert_eq!(
        connection.write(CLIENT, &frames)[1],
        "Vote {term:3,lease:0.0}\nSync {term:2,lease:0.0}"
    );
    let frames = [
        headers(3, ":status", "200"),
        message(3, b"\x1a\x03\x0a\x01n\x2a\x02hi"),
        headers(1, "grpc-status", "14"),
    ];
    assert_eq!(
        connection.write(SERVER, &frames)[1],
        "Vote reply grpc-status=14\nSync reply {role:FOLLOWER,last:null,next:{n:0},b:hi}"
    );
    assert_eq!(
        connection.write(CLIENT, &[frame(3, 0, 3, &[0, 0, 0, 8])])[1],
        "Sync (cancelled)"
    );
}

#[test]
fn unusual_messages_hide_no_field_and_invent_none() {
    let mut connection = Connection::new(true);
    connection.write(CLIENT, &[headers(1, ":path", "/p.S/Sync")]);
    let mut packed = Vec::new();
    flate2::read::GzEncoder::new(&[8, 2][..], flate2::Compression::fast())
        .read_to_end(&mut packed)
        .unwrap();
    let mut compressed = message(1, &packed);
    compressed[9] = 1;
    for (frame, expected) in [
        (message(1, &[0x48, 7]), "Sync {term:0,lease:0.0,unknown:{#9:7}}"),
        (message(1, b"\x0a\x01a"), "Sync {#1:a}"),
        (message(1, &vec![8; 300_000]), "Sync (300000 bytes)"),
        (compressed, "Sync {term:1,lease:0.0}"),
    ] {
        assert_eq!(connection.write(CLIENT, &[frame])[1], expected);
    }
}

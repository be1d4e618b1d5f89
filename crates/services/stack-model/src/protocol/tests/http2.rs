//! HTTP/2 and gRPC cases that the recorded drivers do not produce.

use super::recordings::listing;
use super::*;
use crate::ids::Side::{Callee, Caller};

fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags, 0, 0, 0, stream], payload].concat()
}

/// A `HEADERS` frame and a `CONTINUATION` frame.
pub(super) fn headers(flags: u8, stream: u8, fields: &[(&str, &str)]) -> Vec<u8> {
    let block = loona_hpack::Encoder::new()
        .encode(fields.iter().map(|it| (it.0.as_bytes(), it.1.as_bytes())));
    [frame(1, flags, stream, &block[..1]), frame(9, 4, stream, &block[1..])].concat()
}

pub(super) fn call(stream: u8, path: &str, messages: &[&[u8]]) -> (Side, Vec<u8>) {
    let fields = [(":method", "POST"), (":path", path), ("content-type", "application/grpc+proto")];
    let data =
        Vec::from_iter(messages.iter().flat_map(|it| {
            [&[0][..], &u32::try_from(it.len()).unwrap().to_be_bytes(), it].concat()
        }));
    let frames = data.chunks(3).flat_map(|it| frame(0, 0, stream, it));
    (Caller, headers(0, stream, &fields).into_iter().chain(frames).collect())
}

fn decode(packets: &[(Side, Vec<u8>)]) -> String {
    let preface = [(Caller, b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".into())];
    listing(ConnectionDecoder::default(), &[&preface, packets].concat(), 5)
}

#[test]
fn a_grpc_call_can_fail_in_several_ways() {
    let actual = decode(&[
        call(1, "/a.B/ListAll", &[b""]),
        call(3, "/a.B/GetOrCreate", &[b"", b"\x08\x01"]),
        call(5, "/a.B/Ready", &[b""]),
        (Callee, frame(7, 0, 0, &[0, 0, 0, 3, 0, 0, 0, 0])),
        (Callee, headers(1, 3, &[(":status", "503")])),
        (
            Callee,
            [headers(0, 1, &[(":status", "200")]), frame(0, 0, 1, &[1, 0, 0, 0, 2, 9, 9])].concat(),
        ),
        (Callee, headers(1, 1, &[("grpc-status", "13"), ("grpc-message", "100%25 broken")])),
    ]);
    let expected = [
        "1 → Read gRPC a.B/ListAll: gRPC B/ListAll {}",
        "3 → Write gRPC a.B/GetOrCreate: gRPC B/GetOrCreate {}",
        "OneWay → Write gRPC stream a.B/GetOrCreate: gRPC stream B/GetOrCreate {1: 1}",
        "5 → Write gRPC a.B/Ready: gRPC B/Ready {}",
        "5 ← Failed refused by GOAWAY",
        "3 ← Failed 503",
        "ResponseBody(StreamId(3), \"503\")",
        "1 ← Success OK (2 compressed bytes)",
        "1 ← then Failed INTERNAL 100% broken",
    ];
    assert_eq!(Vec::from_iter(actual.lines()), expected);
}

#[test]
fn protobuf_fields_are_shown_without_a_schema() {
    let large = [&b"\x08\x07\x12\xa0\x9c\x01"[..], &[0; 20_000]].concat();
    for (message, expected) in [
        (&b"\x08\x96\x01\x12\x04\n\x02hi"[..], r#"{1: 150, 2: {1: "hi"}}"#),
        (b"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", "{1: -1}"),
        (b"\x09\0\0\0\0\0\0\xf8\x3f\x15\x07\0\0\0", "{1: 1.5, 2: 7}"),
        (b"\n\x02\xff\xff", "{1: (2 bytes)}"),
        (br#"{"id":7}"#, r#"{"id":7}"#),
        (&large, "{1: 7, …} (20006 bytes)"),
    ] {
        assert_eq!(
            decode(&[call(1, "/A/B", &[message])]),
            format!("1 → Write gRPC A/B: gRPC A/B {expected}\n")
        );
    }
}

//! Decodes the traffic of real drivers, which `demos/protocols/drivers` recorded.
//!
//! Each `.hex` file has one packet per line. Set `UPDATE=1` to rewrite the `.txt` file next to it.

use std::fs;
use std::path::PathBuf;

use super::*;

const DRIVERS: [&str; 9] =
    ["amqplib", "connector", "grpcio", "grpcjs", "http2", "mariadb", "mysql2", "pika", "pymysql"];

pub(super) type Packets = Vec<(Side, Vec<u8>)>;

fn path(driver: &str, extension: &str) -> PathBuf {
    format!("{}/src/protocol/tests/recordings/{driver}.{extension}", env!("CARGO_MANIFEST_DIR"))
        .into()
}

pub(super) fn packets(driver: &str) -> Packets {
    let packet = |line: &str| {
        let bytes =
            (2..line.len()).step_by(2).map(|at| u8::from_str_radix(&line[at..at + 2], 16).unwrap());
        (if line.starts_with('>') { Side::Caller } else { Side::Callee }, bytes.collect())
    };
    fs::read_to_string(path(driver, "hex")).unwrap().lines().map(packet).collect()
}

/// Lists the events, after splitting all packets but the first into pieces of this size.
pub(super) fn listing(mut decoder: ConnectionDecoder, packets: &Packets, piece: usize) -> String {
    let mut text = String::new();
    for (index, (side, bytes)) in packets.iter().enumerate() {
        let pieces = bytes.chunks(if index == 0 { usize::MAX } else { piece });
        text.extend(pieces.flat_map(|it| decoder.feed(*side, it)).map(|event| match event {
            ProtocolEvent::Request(it) => {
                let flow = if it.flow == Flow::RoundTrip {
                    format!("{:x}", it.stream.0)
                } else {
                    format!("{:?}", it.flow)
                };
                format!("{flow} → {:?} {}: {}\n", it.class, it.signature, it.text)
            }
            ProtocolEvent::Response(it) => {
                format!("{:x} ← {:?} {}\n", it.stream.0, it.outcome, it.text)
            }
            ProtocolEvent::LateError(it) => {
                format!("{:x} ← then {:?} {}\n", it.stream.0, it.outcome, it.text)
            }
            other => format!("{other:?}\n"),
        }));
    }
    text
}

#[test]
fn real_traffic_is_decoded_however_it_is_split() {
    for driver in DRIVERS {
        for piece in [usize::MAX, 7, 1] {
            let actual = listing(ConnectionDecoder::default(), &packets(driver), piece);
            if std::env::var_os("UPDATE").is_some() && piece == usize::MAX {
                fs::write(path(driver, "txt"), &actual).unwrap();
            }
            assert_eq!(actual, fs::read_to_string(path(driver, "txt")).unwrap(), "{driver}");
            assert!(!actual.contains("Opaque"), "{driver}");
        }
    }
}

#[test]
fn a_server_declared_as_http_may_speak_http2() {
    let decoder = ConnectionDecoder::new(Protocol::named("http"));
    assert!(listing(decoder, &packets("http2"), usize::MAX).contains("POST /slow"));
}

#[test]
fn damaged_traffic_never_causes_a_panic() {
    let rng = &mut Rng::new(0);
    let mut below = |limit: usize| usize::try_from(rng.below(limit as u64)).unwrap();
    for original in DRIVERS.map(packets) {
        for _ in 0..200 {
            let mut damaged = original.clone();
            for _ in 0..=below(3) {
                let bytes = &mut damaged[below(original.len())].1;
                let at = below(bytes.len());
                bytes[at] = [0, 1, 0xfb, 0xfe, 0xff, bytes[at] ^ (1 << below(8))][below(6)];
            }
            if below(4) == 0 {
                damaged.swap(below(original.len()), below(original.len()));
            }
            listing(ConnectionDecoder::default(), &damaged, usize::MAX);
        }
    }
}

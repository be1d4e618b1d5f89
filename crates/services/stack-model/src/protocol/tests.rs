//! Conversations in each protocol, split into packets of various sizes.

mod classification;
mod effects;
mod http2;
mod mysql;
mod postgres;
mod recordings;
mod redis;
mod smtp;

use bytes::BytesMut;
use postgres_protocol::IsNull;
use postgres_protocol::message::frontend;
use splitbrain_core::Rng;

use super::*;

/// The turns alternate, starting with the caller.
fn decoded(turns: &[Vec<u8>], piece: usize) -> Vec<String> {
    let (mut decoder, mut decoded) = (ConnectionDecoder::default(), Vec::new());
    for (turn, bytes) in turns.iter().enumerate() {
        for events in bytes.chunks(piece).flat_map(|it| decoder.feed(Side::BOTH[turn % 2], it)) {
            match events {
                ProtocolEvent::Request(it) => {
                    decoded.push(format!("{:?} {}: {}", it.class, it.signature, it.text));
                }
                ProtocolEvent::Response(it) => {
                    decoded.push(format!("{:?} {}", it.outcome, it.text));
                }
                ProtocolEvent::ResponseBody(_, text) => {
                    let last = decoded.pop().unwrap();
                    decoded.push(format!("{} {text}", last.split(' ').next().unwrap()));
                }
                other => decoded.push(format!("{other:?}")),
            }
        }
    }
    decoded
}

fn check(turns: &[Vec<u8>], expected: &[&str]) {
    for piece in [usize::MAX, 7, 3, 2] {
        assert_eq!(decoded(turns, piece), expected, "in pieces of {piece}");
    }
    let rng = &mut Rng::new(0);
    for _ in 0..100 {
        let mut damaged = turns.to_vec();
        let turn = &mut damaged[usize::try_from(rng.below(turns.len() as u64)).unwrap()];
        let at = usize::try_from(rng.below(turn.len() as u64)).unwrap();
        turn[at] = *rng.pick(&[0, 1, 255, b'9', b'*', b'\r', b'$', b'\'']);
        decode_any(damaged.iter().enumerate().map(|(turn, it)| (turn % 2 == 0, &it[..])));
    }
}

#[test]
fn http_has_bodies_of_three_kinds() {
    let turns = [
        "POST /v1/carts/17?x=1 HTTP/1.1\r\nAuthorization: Basic abc\r\nidempotency-KEY: k1\r\nContent-Length: 8\r\n\r\n{\"a\": 1}",
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 409 No\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\nX: y\r\n\r\n",
        "HEAD / HTTP/1.1\r\n\r\nGET /a HTTP/1.1\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nHTTP/1.0 503 Down\r\n\r\n\0\x01\x02",
    ];
    let first = "Write POST /v1/carts/17: POST /v1/carts/17?x=1 [k1] {\"a\": 1}";
    let rest =
        ["Read HEAD /: HEAD /", "Read GET /a: GET /a", "Success 200", "Failed 503 (3 bytes)"];
    check(&turns.map(Vec::from), &[&[first, "Rejected 409 abc"], &rest[..]].concat());
}

/// Encodes comma-separated lines as RESP arrays.
fn commands(lines: &str) -> Vec<u8> {
    let command = |line: &str| {
        let words = Vec::from_iter(line.split(' ').map(|it| format!("${}\r\n{it}\r\n", it.len())));
        format!("*{}\r\n{}", words.len(), words.concat())
    };
    lines.split(", ").map(command).collect::<String>().into()
}

/// The requests and responses of a conversation.
fn calls(turns: &[Vec<u8>]) -> (Vec<Request>, Vec<Response>) {
    let (mut decoder, mut calls) = (ConnectionDecoder::default(), (Vec::new(), Vec::new()));
    let turns = turns.iter().enumerate().filter(|(_, bytes)| !bytes.is_empty());
    for event in turns.flat_map(|(turn, bytes)| decoder.feed(Side::BOTH[turn % 2], bytes)) {
        match event {
            ProtocolEvent::Request(it) => calls.0.push(it),
            ProtocolEvent::Response(it) => calls.1.push(it),
            _ => {}
        }
    }
    calls
}

#[test]
fn an_http_upgrade_succeeds_and_starts_a_stream() {
    let turns =
        ["GET / HTTP/1.1\r\nUpgrade: websocket\r\n\r\n", "HTTP/1.1 101 OK\r\n\r\n\x01", "\x01"];
    let (requests, responses) = calls(&turns.map(Vec::from));
    assert_eq!(Vec::from_iter(requests.iter().map(|it| it.is_blocking)), [true, true]);
    let responses = Vec::from_iter(responses.iter().map(|it| (it.outcome, it.code.as_deref())));
    assert_eq!(responses, [(Outcome::Success, Some("101"))]);
}

#[test]
fn an_http_body_continues_after_an_early_response() {
    let turns = [
        "PUT /a HTTP/1.1\r\nContent-Length: 4\r\n\r\nab",
        "HTTP/1.1 204 OK\r\n\r\n",
        "cdGET /b HTTP/1.1\r\n\r\n",
    ];
    check(&turns.map(Vec::from), &["Write PUT /a: PUT /a", "Success 204", "Read GET /b: GET /b"]);
}

#[test]
fn a_password_beyond_the_displayed_text_is_learned() {
    let body = format!("a={}&password=plum-77", "x".repeat(900));
    let request = format!("POST / HTTP/1.1\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    assert_eq!(decoded(&[request.into()], 100)[0], "Secret(\"plum-77\")");
}

#[test]
fn redis_has_transactions_pushes_and_passwords() {
    let turns = [
        commands("auth ann hunter2, multi, set cart:17 x, exec"),
        b"+OK\r\n+OK\r\n+QUEUED\r\n*2\r\n:1\r\n$-1\r\n".into(),
        commands("get cart:a1, eval script 2 lock b v, CONFIG SET requirepass x"),
        b">2\r\n+message\r\n#t\r\n_\r\n-LOADING wait\r\n+OK\r\n".into(),
    ];
    let expected = [
        "Secret(\"hunter2\")",
        "Housekeeping AUTH: AUTH ***",
        "Control MULTI: MULTI",
        "UncommittedWrite SET cart:17: SET cart:17 x",
        "Write EXEC of SET cart:17: EXEC",
        "Success OK",
        "Success OK",
        "Success QUEUED",
        "Success [1 nil]",
        "Read GET cart:a1: GET cart:a1",
        "Write EVAL #8a2e lock: EVAL #8a2e lock … v",
        "Secret(\"x\")",
        "Write CONFIG SET: CONFIG SET requirepass ***",
        "Push(\"[message true]\")",
        "Success nil",
        "Failed LOADING wait",
        "Success ***",
    ];
    check(&turns, &expected);
    let deep = "*1\r\n".repeat(100_000);
    assert_eq!(decoded(&[deep.into()], usize::MAX), ["Opaque bytes: 400,000 bytes"]);
}

fn from_server(messages: &[(u8, &[u8])]) -> Vec<u8> {
    let length = |body: &[u8]| u32::try_from(body.len() + 4).unwrap().to_be_bytes();
    messages.iter().flat_map(|(tag, body)| [&[*tag], &length(body)[..], body].concat()).collect()
}

fn from_client(write: impl FnOnce(&mut BytesMut)) -> Vec<u8> {
    let mut bytes = BytesMut::new();
    write(&mut bytes);
    bytes.into()
}

#[test]
fn postgres_has_simple_and_prepared_statements() {
    let query = |sql| from_client(|it| frontend::query(sql, it).unwrap());
    let done = |tag: &[u8], state: &[u8]| from_server(&[(b'C', tag), (b'Z', state)]);
    let column = b"\0\x01n\0\0\0\0\0\0\0\0\0\0\x17\0\x04\xff\xff\xff\xff\0\0";
    let turns = [
        from_client(frontend::ssl_request),
        b"N".into(),
        from_client(|it| frontend::startup_message([("user", "ann")], it).unwrap()),
        from_server(&[(b'R', &[0; 4]), (b'Z', b"I")]),
        query("BEGIN"),
        done(b"BEGIN\0", b"T"),
        from_client(|it| {
            frontend::parse("s", "update\n \"stock\" set n = n - $1 returning n", [], it).unwrap();
            frontend::describe(b'S', "s", it).unwrap();
            frontend::sync(it);
        }),
        from_server(&[(b'1', b""), (b't', b"\0\x01\0\0\0\x17"), (b'T', column), (b'Z', b"T")]),
        from_client(|it| {
            let write = |number: i32, to: &mut BytesMut| {
                to.extend(number.to_be_bytes());
                Ok(IsNull::No)
            };
            assert!(frontend::bind("", "s", [1], [300], write, [1], it).is_ok());
            frontend::execute("", 0, it).unwrap();
            frontend::sync(it);
        }),
        [from_server(&[(b'D', b"\0\x01\0\0\0\x04\0\0\0\x07")]), done(b"UPDATE 1\0", b"T")].concat(),
        query("commit;"),
        done(b"COMMIT\0", b"I"),
        query("select 5 from users where password = 'it''s' for update"),
        from_server(&[(b'E', b"VERROR\0C40001\0Mtry again\0\0"), (b'Z', b"I")]),
    ];
    let expected = [
        "Housekeeping log in: log in",
        "Success ok",
        "Control BEGIN: BEGIN",
        "Success ok",
        "Housekeeping prepare: prepare",
        "Success ok",
        "UncommittedWrite UPDATE stock: update \"stock\" set n = n - 300 returning n",
        "Success 7",
        "Write COMMIT of UPDATE stock: commit",
        "Success ok",
        "Secret(\"it''s\")",
        "Read SELECT users: select 5 from users where password = ****** for update",
        "Rejected error: try again",
    ];
    check(&turns, &expected);
}

#[test]
fn unknown_protocols_are_shown_by_size() {
    let turns = [vec![0x16; 5], vec![0x16; 1], b"SSH-2.0-test\r\n".into()];
    let expected = ["Opaque bytes: 5 bytes", "Success 1 byte", "Opaque bytes: 14 bytes"];
    assert_eq!(decoded(&turns, usize::MAX), expected);
    assert_eq!(decoded(&turns[2..], usize::MAX), expected[2..]);
}

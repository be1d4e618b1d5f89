//! Examples on both sides of each rule that decides a call's protocol, class or outcome.

use super::*;
use CallClass::{Control, Housekeeping, Read, Write};
use Outcome::{Failed, Rejected, Success};

#[test]
fn the_first_bytes_select_the_protocol() {
    for (from, bytes, expected) in [
        (Side::Caller, "AMQP", Some("amqp")),
        (Side::Caller, "ACL /", Some("http")),
        (Side::Caller, "PRI * HTTP/2", Some("http2")),
        (Side::Caller, "PUT /", Some("http")),
        (Side::Caller, "put /", None),
        (Side::Caller, "*1", Some("redis")),
        (Side::Callee, "*1", None),
        (Side::Caller, "\0\0", Some("postgres")),
        (Side::Caller, "\0\x01", None),
        (Side::Callee, "J\0\0\0\x0a8.4", Some("mysql")),
        (Side::Callee, "J\0\0\0\x098.4", None),
        (Side::Callee, "\0\0\x06\x04\0\0\0\0\0", Some("http2")),
        (Side::Callee, "\0\0\x07\x04\0\0\0\0\0", None),
    ] {
        let mut decoder = ConnectionDecoder::default();
        decoder.feed(from, bytes.as_bytes());
        assert_eq!(decoder.protocol().map(|it| it.name), expected, "{bytes:?}");
    }
}

#[test]
fn http_statuses_have_outcomes() {
    for (status, expected) in [
        (100, None),
        (101, Some(Success)),
        (102, None),
        (199, None),
        (200, Some(Success)),
        (399, Some(Success)),
        (400, Some(Rejected)),
        (499, Some(Rejected)),
        (500, Some(Failed)),
    ] {
        assert_eq!(http::response(status, &[]).map(|it| it.outcome), expected, "{status}");
    }
}

#[test]
fn http_requests_read_write_or_block() {
    for (method, header, class, is_blocking) in [
        ("OPTIONS", "Accept: */*", Read, false),
        ("DELETE", "Accept: */*", Write, false),
        ("PURGE", "Accept: */*", Write, false),
        ("GET", "Accept: text/event-stream", Read, true),
        ("POST", "Accept: application/json, text/event-stream", Write, false),
        ("GET", "Upgrade: WebSocket", Read, true),
        ("GET", "Upgrade: h2c", Read, false),
        ("GET", "Prefer: wait=10", Read, true),
        ("GET", "Prefer: return=minimal", Read, false),
    ] {
        let text = format!("{method} / HTTP/1.1\r\n{header}\r\n\r\n");
        let request = calls(&[text.into()]).0.remove(0);
        assert_eq!((request.class, request.is_blocking), (class, is_blocking), "{method} {header}");
    }
}

#[test]
fn an_http_response_is_unfinished_only_if_it_promised_more() {
    for (rest, expected) in [
        ("200 OK\r\nContent-Length: 2\r\n\r\na", true),
        ("200 OK\r\nContent-Length: 2\r\n\r\nab", false),
        ("304 OK\r\nContent-Length: 2\r\n\r\n", false),
        ("200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n", true),
        ("200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", false),
        ("200 OK\r\n\r\na", false),
    ] {
        let mut decoder = ConnectionDecoder::default();
        decoder.feed(Side::Caller, b"GET / HTTP/1.1\r\n\r\n");
        decoder.feed(Side::Callee, format!("HTTP/1.1 {rest}").as_bytes());
        assert_eq!(decoder.is_mid_response(), expected, "{rest}");
    }
}

#[test]
fn redis_commands_read_write_or_block() {
    for (command, class, is_blocking) in [
        ("ping", Housekeeping, false),
        ("watch a", Control, false),
        ("get a", Read, false),
        ("getdel a", Write, false),
        ("config get a", Read, false),
        ("config set a b", Write, false),
        ("eval_ro s 0", Read, false),
        ("eval s 0", Write, false),
        ("unknown a", Write, false),
        ("blpop a 0", Write, true),
        ("multi, blpop a 0", CallClass::UncommittedWrite, false),
        ("xread block 0 streams a 0", Read, true),
        ("xread streams block 0", Read, false),
    ] {
        let request = calls(&[commands(command)]).0.pop().unwrap();
        assert_eq!((request.class, request.is_blocking), (class, is_blocking), "{command}");
    }
}

#[test]
fn redis_replies_have_outcomes() {
    for (command, reply, expected) in [
        ("get a", "$-1", Success),
        ("exec", "*-1", Rejected),
        ("exec", "*0", Success),
        ("get a", "+BUSY", Success),
        ("get a", "-BUSY script", Failed),
        ("xgroup create a b 0", "-BUSYGROUP exists", Rejected),
        ("incr a", "-READONLY replica", Failed),
        ("incr a", "-WRONGTYPE list", Rejected),
    ] {
        let (_, responses) = calls(&[commands(command), format!("{reply}\r\n").into()]);
        assert_eq!(responses[0].outcome, expected, "{command}: {reply}");
    }
}

#[test]
fn postgres_errors_have_outcomes() {
    for (code, meaning, expected) in [
        ("08006", "connection failure", Failed),
        ("23505", "unique violation", Rejected),
        ("40P01", "deadlock", Rejected),
        ("53100", "disk full", Failed),
        ("55P03", "lock not available", Rejected),
        ("57014", "query cancelled", Failed),
        ("58030", "I/O error", Failed),
        ("XX001", "corrupt data", Failed),
    ] {
        let error = format!("VERROR\0C{code}\0M{meaning}\0\0");
        let (_, responses) = calls(&[
            from_client(|it| frontend::startup_message([("user", "ann")], it).unwrap()),
            from_server(&[(b'Z', b"I")]),
            from_client(|it| frontend::query("delete from t", it).unwrap()),
            from_server(&[(b'E', error.as_bytes()), (b'Z', b"I")]),
        ]);
        assert_eq!(responses[1].outcome, expected, "{meaning}");
    }
}

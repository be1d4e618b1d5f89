//! The effect that each protocol's decoder reads from a response.

use super::recordings::packets;
use super::*;
use crate::protocol::DataEffect::{Changed, Read, Unchanged, Unknown};

/// The effect of the last call in a conversation whose turns alternate.
fn last(turns: &[Vec<u8>]) -> DataEffect {
    let (requests, responses) = calls(turns);
    DataEffect::of(requests.last().unwrap().class, responses.get(requests.len() - 1))
}

fn http(method: &str, status: u16) -> DataEffect {
    let request = format!("{method} /a HTTP/1.1\r\n\r\n");
    let response = format!("HTTP/1.1 {status} X\r\nContent-Length: 0\r\n\r\n");
    last(&[request.into(), response.into()])
}

fn grpc(method: &str, status: &str) -> DataEffect {
    let (_, call) = http2::call(1, &format!("/a.B/{method}"), &[b""]);
    let request = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", &call[..]].concat();
    last(&[request, http2::headers(1, 1, &[(":status", "200"), ("grpc-status", status)])])
}

fn postgres(sql: &str, reply: &str) -> DataEffect {
    last(&postgres::session(&[&format!("Q{sql}"), &format!("{reply}|ZI")]))
}

fn redis(command: &str, reply: &str) -> DataEffect {
    last(&[commands(command), format!("{reply}\r\n").into()])
}

fn smtp(reply: &str) -> DataEffect {
    let turns = [
        "",
        "220 ready|",
        "MAIL FROM:<a>|RCPT TO:<b>|DATA|",
        "250 ok|250 ok|354 go|",
        "Subject: x||.|",
        reply,
    ];
    last(&turns.map(|turn| turn.replace('|', "\r\n").into()))
}

/// The effect of the first call with this text in the traffic of a real driver.
fn recorded(driver: &str, text: &str) -> DataEffect {
    let mut decoder = ConnectionDecoder::default();
    let packets = packets(driver);
    let mut events = packets.iter().flat_map(|(side, bytes)| decoder.feed(*side, bytes));
    let request = events.find_map(|event| match event {
        ProtocolEvent::Request(request) if request.text.starts_with(text) => Some(request),
        _ => None,
    });
    let request = request.expect(text);
    let response = events.find_map(|event| match event {
        ProtocolEvent::Response(response) if response.stream == request.stream => Some(response),
        _ => None,
    });
    DataEffect::of(request.class, response.as_ref())
}

#[test]
fn every_protocol_says_what_a_call_did() {
    let table = [
        ("http", http("GET", 200), Read),
        ("http", http("POST", 201), Changed),
        ("http", http("POST", 409), Unchanged),
        ("http", http("POST", 503), Unknown),
        ("http", last(&[b"POST /a HTTP/1.1\r\n\r\n".into()]), Unknown),
        ("http2", grpc("GetUser", "0"), Read),
        ("http2", grpc("Put", "0"), Changed),
        ("http2", grpc("Put", "6"), Unchanged),
        ("http2", grpc("Put", "14"), Unknown),
        ("postgres", postgres("select 1 from t", "CSELECT 0"), Read),
        ("postgres", postgres("update t set n = 1", "CUPDATE 2"), Changed),
        ("postgres", postgres("create table t ()", "CCREATE TABLE"), Changed),
        ("postgres", postgres("update t set n = 1", "CUPDATE 0"), Unchanged),
        ("postgres", postgres("insert into t values (1)", "E23505"), Unchanged),
        ("postgres", postgres("delete from t; delete from u", "CDELETE 1|CDELETE 0"), Changed),
        ("postgres", postgres("delete from t; delete from u", "CDELETE 0|CDELETE 1"), Unknown),
        ("postgres", postgres("with a as (delete from t) select 1", "CSELECT 1"), Unknown),
        ("postgres", postgres("with a as (select 1) delete from t", "CDELETE 1"), Changed),
        ("redis", redis("getex a", "$1\r\n2"), Unchanged),
        ("redis", redis("ltrim a 0 1", "+OK"), Unknown),
        ("redis", redis("sunionstore a b", ":0"), Unknown),
        ("mysql", recorded("mysql2", "select ifnull"), Read),
        ("mysql", recorded("mysql2", "insert ignore"), Changed),
        ("mysql", recorded("mysql2", "delete from t"), Unchanged),
        ("mysql", recorded("pymysql", "insert into t (id) values (1)"), Unchanged),
        ("redis", redis("get a", "$-1"), Read),
        ("redis", redis("set a 1", "+OK"), Changed),
        ("redis", redis("set a 1 xx", "$-1"), Unchanged),
        ("redis", redis("set a 1 nx", "_"), Unchanged),
        ("redis", redis("set a get nx", "$-1"), Unchanged),
        ("redis", redis("set a 1 get", "$-1"), Changed),
        ("redis", redis("set a 1 nx get", "$-1"), Changed),
        ("redis", redis("set a 1 nx get", "$1\r\n2"), Unchanged),
        ("redis", redis("del a", ":1"), Changed),
        ("redis", redis("del a", ":0"), Unchanged),
        ("redis", redis("decr a", ":0"), Changed),
        ("redis", redis("hset a b 1", ":0"), Changed),
        ("redis", redis("zadd a nx 1 b", ":0"), Unchanged),
        ("redis", redis("zadd a 1 b", ":0"), Unknown),
        ("redis", redis("zadd countries 7 CH", ":0"), Unknown),
        ("redis", redis("brpop a 1", "*-1"), Unchanged),
        ("redis", redis("zpopmin a", "*0"), Unchanged),
        ("redis", redis("incr a", "-WRONGTYPE no"), Unchanged),
        ("redis", redis("eval script 0", ":1"), Unknown),
        ("amqp", recorded("pika", "GET jobs"), Read),
        ("amqp", recorded("pika", "PUBLISH jobs job-1"), Changed),
        ("amqp", recorded("pika", "PUBLISH missing"), Unchanged),
        ("smtp", smtp("250 queued|"), Changed),
        ("smtp", smtp("550 no|"), Unchanged),
        ("none", last(&[vec![0x16; 5], vec![0x16]]), Unknown),
    ];
    for (row, (protocol, actual, expected)) in table.iter().enumerate() {
        assert_eq!(actual, expected, "row {row}, {protocol}");
    }
    for protocol in PROTOCOLS {
        assert!(table.iter().any(|(name, ..)| *name == protocol.name), "{protocol:?} has no row");
    }
}

#[test]
fn a_redis_transaction_reports_its_writes_at_the_end() {
    let turns = [
        commands("multi, set a 1 xx, get a, rpush b 1, exec"),
        b"+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n$-1\r\n$-1\r\n:1\r\n".into(),
    ];
    let (_, responses) = calls(&turns);
    assert_eq!(responses.last().unwrap().queued_effects, [Unchanged, Changed]);
}

//! The scripted conversations of the first milestone, from the simplest to the hardest.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::thread::sleep;
use std::time::Duration;

use crate::resp::{Connection, Response, encode, is_timeout, wait_until_ready};
use crate::{Result, values};

const TIMEOUT: Duration = Duration::from_secs(2);
/// Long enough for the server to read what has been sent so far.
const GAP: Duration = Duration::from_millis(20);

type Conversation = fn(&mut Client) -> Result;

const CONVERSATIONS: [(&str, Conversation); 10] = [
    ("PING", ping),
    ("SET and GET", set_and_get),
    ("DEL", delete),
    ("INCR", increment),
    ("names in lowercase", lowercase),
    ("invalid commands", invalid_commands),
    ("a command in pieces", pieces),
    ("several commands at once", pipeline),
    ("unusual values", unusual_values),
    ("an unfinished command on another connection", unfinished_command),
];

struct Client {
    server: SocketAddr,
    connection: Connection,
}

pub(crate) fn test(server: SocketAddr) -> Result {
    wait_until_ready(server);

    for (topic, conversation) in CONVERSATIONS {
        let result = Client::open(server).and_then(|mut client| conversation(&mut client));
        result.map_err(|problem| format!("testing {topic}: {problem}"))?;
    }

    Ok(())
}

/// Sends many `INCR` commands on several connections at once.
///
/// The simulator only switches between tasks where they wait, and tokio only makes a busy task wait
/// after 128 steps. So the server needs this much work, and must be frozen while it arrives.
pub(crate) fn count(server: SocketAddr) -> Result {
    const CONNECTIONS: usize = 3;
    const COMMANDS: usize = 130;
    const UNTIL_FROZEN: Duration = Duration::from_millis(250);

    sleep(UNTIL_FROZEN);
    let clients = (0..CONNECTIONS).map(|_| Client::open(server));
    let mut clients = clients.collect::<Result<Vec<_>>>()?;
    for client in &mut clients {
        client.connection.send(&encode(&words("INCR likes")).repeat(COMMANDS))?;
    }

    let mut seen = BTreeSet::new();
    for client in &mut clients {
        for _ in 0..COMMANDS {
            // A server may reject commands, or disconnect a client that sends too many.
            let Ok(response) = client.connection.receive() else { break };
            let Response::Integer(number) = response else { continue };

            if !seen.insert(number) {
                return Err(format!("two INCR commands for one key both got :{number}").into());
            }
        }
    }

    Ok(())
}

fn ping(client: &mut Client) -> Result {
    client.expect("PING", &Response::Status("PONG".into()))?;
    client.expect("PING", &Response::Status("PONG".into()))
}

fn set_and_get(client: &mut Client) -> Result {
    client.expect("GET name", &Response::Null)?;
    client.expect("SET name Ann", &Response::ok())?;
    client.expect("GET name", &value("Ann"))?;
    client.expect("SET name Bob", &Response::ok())?;

    Client::open(client.server)?.expect("GET name", &value("Bob"))
}

fn delete(client: &mut Client) -> Result {
    client.expect("SET cart full", &Response::ok())?;
    client.expect("DEL cart", &Response::Integer(1))?;
    client.expect("GET cart", &Response::Null)?;
    client.expect("DEL cart", &Response::Integer(0))
}

fn increment(client: &mut Client) -> Result {
    client.expect("INCR visits", &Response::Integer(1))?;
    client.expect("INCR visits", &Response::Integer(2))?;
    client.expect("GET visits", &value("2"))?;
    client.expect("SET visits 99", &Response::ok())?;
    client.expect("INCR visits", &Response::Integer(100))?;

    client.expect("SET city Oslo", &Response::ok())?;
    client.expect("INCR city", &error())?;
    client.expect("GET city", &value("Oslo"))
}

fn lowercase(client: &mut Client) -> Result {
    client.expect("set Color Red", &Response::ok())?;
    client.expect("Get Color", &value("Red"))?;
    client.expect("get color", &Response::Null)
}

fn invalid_commands(client: &mut Client) -> Result {
    for command in ["FROB key", "GET", "SET key", "INCR"] {
        client.expect(command, &error())?;
    }

    client.expect("PING", &Response::Status("PONG".into()))
}

fn pieces(client: &mut Client) -> Result {
    for piece in encode(&[b"SET", b"slow", b"typist"]).chunks(3) {
        // If the server has given up, its response says more than this error would.
        if client.connection.send(piece).is_err() {
            break;
        }
        sleep(GAP);
    }

    client.receive("SET slow typist, sent three bytes at a time,", &Response::ok())?;
    client.expect("GET slow", &value("typist"))
}

fn pipeline(client: &mut Client) -> Result {
    let steps = [
        ("SET stock 7", Response::ok()),
        ("INCR stock", Response::Integer(8)),
        ("PING", Response::Status("PONG".into())),
        ("GET stock", value("8")),
        ("DEL stock", Response::Integer(1)),
        ("GET stock", Response::Null),
    ];

    let commands = Vec::from_iter(steps.iter().flat_map(|(command, _)| encode(&words(command))));
    client.connection.send(&commands)?;

    steps.iter().try_for_each(|(command, response)| client.receive(command, response))
}

fn unusual_values(client: &mut Client) -> Result {
    let large = &values::padded("large", 100_000)[..100_000];
    let cases: [(&[u8], &[u8]); 6] = [
        (b"empty", b""),
        (b"spaces", b" a b "),
        (b"lines", b"one\r\n$3\r\ntwo\n"),
        (b"bytes", b"\xff\x00\xc3("),
        (b"key \xfe\r\n", "caf\u{e9}".as_bytes()),
        (b"large", large),
    ];

    for (key, bytes) in cases {
        client.connection.send(&encode(&[b"SET", key, bytes]))?;
        client.receive(&format!("SET {} {}", quoted(key), quoted(bytes)), &Response::ok())?;

        client.connection.send(&encode(&[b"GET", key]))?;
        client.receive(&format!("GET {}", quoted(key)), &Response::Value(bytes.into()))?;
    }

    Ok(())
}

fn unfinished_command(client: &mut Client) -> Result {
    client.connection.send(b"*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$5\r\nab")?;
    sleep(GAP);

    let mut other = Client::open(client.server)?;
    other.expect("GET half", &Response::Null)?;

    // This closes the first connection.
    *client = other;
    sleep(GAP);
    client.expect("GET half", &Response::Null)
}

impl Client {
    fn open(server: SocketAddr) -> Result<Self> {
        let connection = Connection::open(server, TIMEOUT);
        let connection = connection.map_err(|error| format!("failed to connect: {error}"))?;

        Ok(Self { server, connection })
    }

    fn expect(&mut self, command: &str, expected: &Response) -> Result {
        self.connection.send(&encode(&words(command)))?;
        self.receive(command, expected)
    }

    fn receive(&mut self, command: &str, expected: &Response) -> Result {
        let got = match (self.connection.receive(), expected) {
            (Ok(response), _) if response == *expected => return Ok(()),
            (Ok(Response::Error(text)), Response::Error(_)) if text.starts_with("ERR") => {
                return Ok(());
            }
            (Ok(response), _) => describe(&response),
            (Err(error), _) => describe_error(&error),
        };

        Err(format!("{command} should get {}, but got {got}", describe(expected)).into())
    }
}

fn words(command: &str) -> Vec<&[u8]> {
    command.split(' ').map(str::as_bytes).collect()
}

fn value(text: &str) -> Response {
    Response::Value(text.into())
}

fn error() -> Response {
    Response::Error("ERR ...".into())
}

fn describe(response: &Response) -> String {
    match response {
        Response::Status(text) => format!("+{}", text.escape_debug()),
        Response::Error(text) => format!("-{}", text.escape_debug()),
        Response::Integer(number) => format!(":{number}"),
        Response::Value(bytes) => format!("${} {}", bytes.len(), quoted(bytes)),
        Response::Null => "$-1".into(),
    }
}

fn describe_error(error: &io::Error) -> String {
    match error.kind() {
        _ if is_timeout(error) => "no complete response within two seconds".into(),
        ErrorKind::InvalidData => error.to_string(),
        _ => "a closed connection".into(),
    }
}

fn quoted(bytes: &[u8]) -> String {
    const SHOWN: usize = 20;

    let rest = if bytes.len() > SHOWN { "..." } else { "" };
    format!("\"{}{rest}\"", bytes[..bytes.len().min(SHOWN)].escape_ascii())
}

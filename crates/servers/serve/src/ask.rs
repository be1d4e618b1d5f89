//! One request to a cluster on this machine whose servers take JSON.
//!
//! RULES       The next server is asked only if the request was certainly not executed: its server
//!             is down, or has refused it, as a follower may.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use splitbrain_core::ErrorCode;
use splitbrain_maelstrom::protocol::{Envelope, shown};

/// The longest wait for an answer, and for a server that does not refuse.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);
const ANSWER_MAX: u64 = 16 << 20;

/// Sends a request to the servers at this port and the next ones. Returns the response or the
/// error as a line for people, with the name of its server.
pub fn ask(first: u16, servers: u16, request: &str) -> io::Result<Result<String, String>> {
    let body: Value = serde_json::from_str(request)
        .map_err(|why| io::Error::other(format!("the request is not JSON: {why}")))?;
    if !body["type"].is_string() {
        return Err(io::Error::other(r#"the request needs a type, as in {"type":"read"}"#));
    }
    let message = format!("{}\n", json!({"src": "c1", "dest": "", "body": body}));
    let began = Instant::now();
    loop {
        let mut refusal = None;
        for port in (first..=u16::MAX).take(servers.into()) {
            let Ok(stream) = TcpStream::connect((Ipv4Addr::LOCALHOST, port)) else { continue };
            let named = |why| io::Error::other(format!("the server at port {port}: {why}"));
            match exchange(stream, &message).map_err(named)? {
                (None, line) => return Ok(Ok(line)),
                (Some(ErrorCode::TEMPORARILY_UNAVAILABLE), line) => refusal = Some(line),
                (Some(_), line) => return Ok(Err(line)),
            }
        }
        let nobody = format!("no server at port {first}; start 'splitbrain serve' first");
        let refusal = refusal.ok_or_else(|| io::Error::other(nobody))?;
        if began.elapsed() > PATIENCE {
            return Ok(Err(refusal));
        }
        std::thread::sleep(PAUSE);
    }
}

/// Asks one server. Returns the code of its error, if any, and the line for people.
fn exchange(mut stream: TcpStream, message: &str) -> io::Result<(Option<ErrorCode>, String)> {
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(message.as_bytes())?;
    let mut line = Vec::new();
    let read = BufReader::new(stream.take(ANSWER_MAX)).read_until(b'\n', &mut line);
    if !read.is_ok_and(|length| length > 0) {
        return Err(io::Error::other("no response; the request may or may not have been executed"));
    }
    let line = line.trim_ascii();
    let wrong =
        |_| io::Error::other(format!("the response is not a valid message: {}", shown(line)));
    let answer = Envelope::parse(line).map_err(wrong)?;
    let head = answer.head().map_err(wrong)?;
    let code = (head.kind == "error").then(|| head.code.map_or(ErrorCode::CRASH, ErrorCode));
    let text = match code {
        Some(code) => format!("{code}: {}", head.text.unwrap_or_default()),
        None => answer.body.get().into(),
    };
    let line = format!("{}: {}", answer.src, text.trim_end_matches([':', ' ']));
    Ok((code, shown(line.as_bytes())))
}

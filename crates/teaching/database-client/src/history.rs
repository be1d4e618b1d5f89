//! The lines that clients print for splitbrain's checkers, and that our own checks read back.

use std::io;
use std::time::{SystemTime, UNIX_EPOCH};

pub(crate) const LOAD_KEYS: &[&str] = &["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];
const FINISHED: &str = "the script has finished";

/// How an operation has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    Ok,
    /// It had no effect.
    Failed,
    Unknown,
}

pub(crate) struct Operation<'a> {
    function: &'static str,
    key: &'a str,
    server: usize,
    sent_ms: u64,
}

/// A completed operation, as far as our own checks need it.
pub(crate) struct Completed {
    pub(crate) is_ok: bool,
    pub(crate) is_write: bool,
    /// Whether it sets one of the keys that get the large values.
    pub(crate) is_load: bool,
    pub(crate) server: usize,
    pub(crate) sent_ms: u64,
    pub(crate) ended_ms: u64,
}

impl<'a> Operation<'a> {
    /// `value` is JSON. Keys and values never need escaping.
    pub(crate) fn invoke(function: &'static str, key: &'a str, value: &str, server: usize) -> Self {
        println!(r#"{{"type":"invoke","f":"{function}","key":"{key}","value":{value}}}"#);
        Self { function, key, server, sent_ms: now_ms() }
    }

    pub(crate) fn complete(self, outcome: Outcome, value: &str) {
        let Self { function, key, server, sent_ms } = self;
        let kind = match outcome {
            Outcome::Ok => "ok",
            Outcome::Failed => "fail",
            Outcome::Unknown => "info",
        };

        let ours = format!(r#""server":{server},"sent":{sent_ms},"ended":{}"#, now_ms());
        println!(r#"{{"type":"{kind}","f":"{function}","key":"{key}","value":{value},{ours}}}"#);
    }
}

/// Reads the output of all clients from stdin.
pub(crate) fn read() -> io::Result<Vec<Completed>> {
    let text = io::read_to_string(io::stdin())?;
    Ok(text.lines().filter_map(parse).collect())
}

/// Says that a scripted client has got to its end.
pub(crate) fn finish() {
    println!("{FINISHED}");
}

/// Fails if the run ended before its scripted client did.
pub(crate) fn check_finished() -> crate::Result {
    if io::read_to_string(io::stdin())?.contains(FINISHED) {
        return Ok(());
    }
    Err("the server was too slow for the client to finish".into())
}

fn now_ms() -> u64 {
    let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn parse(line: &str) -> Option<Completed> {
    let field = |name: &str| {
        let (_, rest) = line.split_once(&format!("\"{name}\":"))?;
        rest.split([',', '}']).next()
    };

    Some(Completed {
        is_ok: field("type")? == "\"ok\"",
        is_write: field("f")? != "\"get\"",
        is_load: field("f")? == "\"put\"" && LOAD_KEYS.contains(&field("key")?.trim_matches('"')),
        server: field("server")?.parse().ok()?,
        sent_ms: field("sent")?.parse().ok()?,
        ended_ms: field("ended")?.parse().ok()?,
    })
}

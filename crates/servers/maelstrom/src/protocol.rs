//! Maelstrom's protocol: one JSON object per line, with `src`, `dest` and `body`
//! [maelstrom doc/protocol.md].
//!
//! PROBLEM     A router sees a hundred thousand lines a second, and must understand very little of
//!             each. But a person who sent one wrong line must learn exactly what is wrong with it.
//! IDEA        An [`Envelope`] borrows the line that it was read from, and leaves the body
//!             unparsed. A line between two nodes is forwarded unchanged, byte for byte. The fields
//!             of a [`Head`] are read only where a client or a service must handle the message.
//! RULES       The output of a program is escaped and shortened before it is shown, because it may
//!             contain anything.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use splitbrain_core::Key;
use splitbrain_core::workload::{Draw, Workload};
use splitbrain_term::text::is_invisible;

/// An example of a message, for error texts.
pub const EXAMPLE: &str = r#"{"src":"n1","dest":"n2","body":{"type":"hello"}}"#;

/// A message, borrowed from its line.
#[derive(Deserialize, Debug)]
pub struct Envelope<'a> {
    /// The name of the sender.
    #[serde(borrow)]
    pub src: Cow<'a, str>,
    /// The name of the receiver.
    #[serde(borrow)]
    pub dest: Cow<'a, str>,
    /// The body, as unparsed JSON.
    #[serde(borrow)]
    pub body: &'a RawValue,
}

/// The fields of a body that have the same meaning in every workload.
#[derive(Deserialize, Debug)]
pub struct Head<'a> {
    /// The type of the message.
    #[serde(rename = "type", borrow)]
    pub kind: Cow<'a, str>,
    /// The sender's number for the message, if it expects an answer.
    pub msg_id: Option<u64>,
    /// The number of the message that this one answers.
    pub in_reply_to: Option<u64>,
    /// The code of an error.
    pub code: Option<u32>,
    /// The text of an error.
    #[serde(borrow)]
    pub text: Option<Cow<'a, str>>,
}

/// The body of the first message that every program gets.
#[derive(Deserialize, serde::Serialize, Debug)]
#[serde(tag = "type", rename = "init")]
pub struct Init {
    /// The number of this message, which `init_ok` refers to.
    pub msg_id: u64,
    /// The receiver's name.
    pub node_id: String,
    /// The names of all nodes, including the receiver.
    pub node_ids: Vec<String>,
    /// Whether the runner offers lockstep (see docs/reference/lockstep.md).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lockstep: bool,
    /// In lockstep: the seed for the program's random numbers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
}

/// A line that is not a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Malformed {
    /// The line, shortened and escaped.
    pub line: String,
    /// The error in it.
    pub why: String,
}

impl Malformed {
    fn new(line: &[u8], why: impl Into<String>) -> Self {
        Self { line: shown(line), why: why.into() }
    }
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the line `{}` is not a message: {}; a message looks like {EXAMPLE} (see Maelstrom's \
             doc/protocol.md)",
            self.line, self.why
        )
    }
}

impl std::error::Error for Malformed {}

impl<'a> Envelope<'a> {
    /// Parses a line, which is given without its newline.
    ///
    /// # Errors
    /// When the line is not a message; the error says why.
    pub fn parse(line: &'a [u8]) -> Result<Self, Malformed> {
        let text = std::str::from_utf8(line).map_err(|error| {
            Malformed::new(line, format!("byte {} is not UTF-8", error.valid_up_to() + 1))
        })?;
        let envelope: Self = serde_json::from_str(text).map_err(|error| {
            let hint = match text.trim_start().as_bytes().first() {
                Some(b'{') if error.to_string().starts_with("trailing characters") => {
                    " (does a newline end each message?)"
                }
                Some(b'{') => "",
                None => " (an empty line)",
                Some(_) => " (was it meant for stderr?)",
            };
            Malformed::new(line, format!("{}{hint}", reason(&error)))
        })?;
        if !envelope.body.get().starts_with('{') {
            return Err(Malformed::new(line, "its `body` is not an object"));
        }
        Ok(envelope)
    }

    /// The end of the first message in `bytes`, which have no newline yet; `None` if they contain
    /// no complete message.
    pub(crate) fn unended(bytes: &'a [u8]) -> Option<usize> {
        let mut messages = serde_json::Deserializer::from_slice(bytes).into_iter::<Self>();
        messages.next()?.ok()?;
        Some(messages.byte_offset())
    }

    /// Parses the common fields of requests and answers.
    ///
    /// # Errors
    /// When the body is malformed; the error says why.
    pub fn head(&self) -> Result<Head<'a>, Malformed> {
        Head::parse(self.body.get())
    }
}

impl<'a> Head<'a> {
    /// Parses the common fields of requests and answers.
    ///
    /// # Errors
    /// When the body is malformed; the error says why.
    pub fn parse(body: &'a str) -> Result<Self, Malformed> {
        serde_json::from_str(body)
            .map_err(|error| Malformed::new(body.as_bytes(), format!("body: {}", reason(&error))))
    }
}

/// The text of a JSON error without the line number, because there is only one line.
fn reason(error: &serde_json::Error) -> String {
    error.to_string().replace(" at line 1 column ", " at column ")
}

/// A short request of a workload that needs no earlier one, and changes something if any does.
pub fn first_request<W: Workload>() -> String {
    let requests = (0..64).map(|seed| W::generate(Draw::new(Key::new(seed), 0)));
    let texts =
        requests.filter_map(|it| Some((W::is_query(&it), serde_json::to_string(&it).ok()?)));
    texts.min_by_key(|(is_query, text)| (*is_query, text.len())).unwrap_or_default().1
}

/// Writes a message as one line.
pub fn write_line(to: &mut Vec<u8>, src: &str, dest: &str, body: &str) {
    for part in [r#"{"src":""#, src, r#"","dest":""#, dest, r#"","body":"#, body, "}\n"] {
        to.extend_from_slice(part.as_bytes());
    }
}

/// Adds `field` to `body`, a JSON object that has at least one field already.
#[must_use]
pub fn with_field(mut body: String, field: &str, value: u64) -> String {
    debug_assert!(
        body.ends_with('}'),
        "cannot add a field to a body that is not an object: {body}"
    );
    body.pop();
    body.push_str(&format!(",\"{field}\":{value}}}"));
    body
}

/// The same JSON with `rename` applied to all strings and field names.
pub(crate) fn renamed(value: Value, rename: &dyn Fn(String) -> String) -> Value {
    match value {
        Value::String(text) => Value::String(rename(text)),
        Value::Array(items) => items.into_iter().map(|item| renamed(item, rename)).collect(),
        Value::Object(fields) => fields
            .into_iter()
            .map(|(key, item)| (rename(key), renamed(item, rename)))
            .collect::<serde_json::Map<_, _>>()
            .into(),
        other => other,
    }
}

/// The output of a program as people see it: control characters are escaped, and the middle of a
/// long text is left out.
pub fn shown(bytes: &[u8]) -> String {
    const HEAD: usize = 240;
    const TAIL: usize = 60;
    let escaped = |bytes: &[u8]| {
        let text = String::from_utf8_lossy(bytes);
        let mut out = String::with_capacity(text.len());
        for c in text.chars() {
            if c.is_control() || is_invisible(c) {
                out.extend(c.escape_default());
            } else {
                out.push(c);
            }
        }
        out
    };
    if bytes.len() <= HEAD + TAIL + 40 {
        return escaped(bytes);
    }
    let (head, tail) = (&bytes[..HEAD], &bytes[bytes.len() - TAIL..]);
    format!("{} … {} ({} bytes in all)", escaped(head), escaped(tail), bytes.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn why(line: &str) -> String {
        Envelope::parse(line.as_bytes()).unwrap_err().why
    }

    #[test]
    fn borrows_the_line_and_ignores_what_it_does_not_know() {
        let line = br#"{"id":7,"src":"n1", "dest":"c2","body":{"type":"read_ok","in_reply_to":3,"x":[1]}}"#;
        let message = Envelope::parse(line).unwrap();
        assert!(matches!(
            (&message.src, &message.dest),
            (Cow::Borrowed("n1"), Cow::Borrowed("c2"))
        ));
        let head = message.head().unwrap();
        assert_eq!((&*head.kind, head.msg_id, head.in_reply_to), ("read_ok", None, Some(3)));
        assert_eq!(message.body.get(), r#"{"type":"read_ok","in_reply_to":3,"x":[1]}"#);
    }

    #[test]
    fn says_what_is_wrong() {
        assert_eq!(why("hello"), "expected value at column 1 (was it meant for stderr?)");
        assert_eq!(
            why(""),
            "EOF while parsing a value at line 1 column 0 (an empty line)"
                .replace(" at line 1 column ", " at column ")
        );
        assert_eq!(why(r#"{"src":"n1","body":{}}"#), "missing field `dest` at column 22");
        let hello = r#"{"src":"n1","dest":"n2","body":{}}"#;
        assert!(why(&format!("{hello}{hello}")).ends_with("(does a newline end each message?)"));
        assert_eq!(why(r#"{"src":"n1","dest":"n2","body":[]}"#), "its `body` is not an object");
        assert!(why(r#"{"src":1,"dest":"n2","body":{}}"#).starts_with("invalid type: integer `1`"));
        assert!(Envelope::parse(b"\xff\xfe").unwrap_err().why.contains("byte 1 is not UTF-8"));
        let body = Envelope::parse(br#"{"src":"n1","dest":"c1","body":{}}"#).unwrap();
        assert_eq!(body.head().unwrap_err().why, "body: missing field `type` at column 2");
    }

    #[test]
    fn shows_anything_on_one_short_line() {
        assert_eq!(shown(b"a\x1b[31m\n\xff"), "a\\u{1b}[31m\\n\u{fffd}");
        assert_eq!(shown("\u{202e}txt".as_bytes()), "\\u{202e}txt");
        let long = shown(&[b'x'; 1_000_000]);
        assert!(long.len() < 400 && long.ends_with("(1000000 bytes in all)"), "{long}");
    }

    #[test]
    fn writes_lines_that_it_can_read() {
        let mut line = Vec::new();
        let body = with_field(r#"{"type":"read"}"#.into(), "msg_id", 4);
        write_line(&mut line, "c1", "n1", &body);
        assert_eq!(line.pop(), Some(b'\n'));
        let message = Envelope::parse(&line).unwrap();
        assert_eq!((&*message.src, &*message.dest), ("c1", "n1"));
        assert_eq!(message.head().unwrap().msg_id, Some(4));
    }
}

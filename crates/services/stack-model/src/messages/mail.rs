//! The parts of SMTP (RFC 5321) that the decoder and the stub share: commands and messages.

use mailparse::MailHeaderMap;
use serde_json::{Value, json};

/// The name of the call that hands a message to a server.
pub const SEND: &str = "SEND";
/// The longest command or reply. `AUTH` with an OAuth token needs several kilobytes.
pub const LINE_MAX: usize = 16 << 10;
/// A message may have any size, but only this much of it is read.
const MESSAGE_MAX: usize = 1 << 20;
const TEXT_MAX: usize = 64 << 10;

pub struct LineTooLong;

#[derive(Default)]
pub struct Envelope {
    pub from: String,
    pub to: Vec<String>,
}

/// A message that is still arriving.
#[derive(Default)]
pub struct Content {
    kept: Vec<u8>,
    is_mid_line: bool,
    pub is_complete: bool,
}

pub struct Mail {
    pub envelope: Envelope,
    pub subject: String,
    headers: Vec<(String, String)>,
    /// Its text and HTML parts, decoded.
    body: String,
}

/// The first line without its ending, and its length with it, if it is complete.
pub fn first_line(bytes: &[u8]) -> Result<Option<(String, usize)>, LineTooLong> {
    match bytes.iter().take(LINE_MAX).position(|it| *it == b'\n') {
        Some(end) => Ok(Some((String::from_utf8_lossy(&bytes[..end]).trim_end().into(), end + 1))),
        None if bytes.len() < LINE_MAX => Ok(None),
        None => Err(LineTooLong),
    }
}

/// A command's first word in uppercase, and the rest.
pub fn split_command(line: &str) -> (String, &str) {
    let (verb, argument) = line.split_once(' ').unwrap_or((line, ""));
    (verb.to_ascii_uppercase(), argument.trim())
}

/// The address in an argument such as `TO:<ann@example.com> NOTIFY=NEVER`.
pub fn address(argument: &str) -> Option<String> {
    let path = argument.split_once(':')?.1.trim_start();
    match path.strip_prefix('<') {
        Some(rest) => Some(rest.split_once('>')?.0.into()),
        None => path.split_whitespace().next().map(String::from),
    }
}

impl Content {
    /// Takes up to one line. Returns the number of bytes consumed, or 0 if more are needed.
    pub fn consume(&mut self, bytes: &[u8]) -> usize {
        let line = bytes.split_inclusive(|it| *it == b'\n').next().unwrap_or_default();
        let text = match line {
            [] => return 0,
            _ if self.is_mid_line => line,
            b"." | b".\r" => return 0,
            b".\r\n" | b".\n" => {
                self.is_complete = true;
                &[]
            }
            // The sender doubles a dot at the start of a line.
            _ => line.strip_prefix(b".").unwrap_or(line),
        };
        self.kept.extend_from_slice(&text[..text.len().min(MESSAGE_MAX - self.kept.len())]);
        self.is_mid_line = !line.ends_with(b"\n");
        line.len()
    }
}

impl Mail {
    pub(crate) const FIELDS: [&str; 3] = ["to", "from", "subject"];

    /// A message that is not valid MIME is all body.
    pub fn new(envelope: Envelope, Content { kept, .. }: &Content) -> Self {
        let (headers, mut body) = match mailparse::parse_mail(kept) {
            Ok(parsed) => {
                let texts = parsed.parts().filter(|it| it.ctype.mimetype.starts_with("text/"));
                let body = Vec::from_iter(texts.filter_map(|it| it.get_body().ok())).join("\n");
                (parsed.headers, body)
            }
            Err(_) => (Vec::new(), String::from_utf8_lossy(kept).into()),
        };
        body.truncate(body.floor_char_boundary(TEXT_MAX));
        let subject = headers.get_first_value("subject").unwrap_or_default();
        let headers = headers.iter().map(|it| (it.get_key(), it.get_value())).collect();
        Self { envelope, subject, headers, body }
    }

    /// The values of `header.NAME` or of one of `Mail::FIELDS`.
    pub fn field(&self, name: &str) -> Vec<&str> {
        match name {
            "to" => self.envelope.to.iter().map(String::as_str).collect(),
            "from" => vec![&self.envelope.from],
            "subject" => vec![&self.subject],
            _ => {
                let name = name.trim_start_matches("header.");
                let headers = self.headers.iter().filter(|it| it.0.eq_ignore_ascii_case(name));
                headers.map(|it| &*it.1).collect()
            }
        }
    }

    pub fn to_json(&self) -> Value {
        let Self { envelope: Envelope { from, to }, subject, body, .. } = self;
        json!({ "from": from, "to": to.join(", "), "subject": subject, "body": body })
    }
}

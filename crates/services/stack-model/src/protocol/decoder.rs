//! The interface that each protocol implements, and the events that it emits.

use super::effect::DataEffect;
use super::signature::{Resource, Signature};
use crate::ids::Side;
use crate::text::secrets::passwords;

/// The number of bytes that are kept of a request or response.
pub(super) const TEXT_MAX: usize = 600;
/// How much of a body is searched for passwords and IDs.
pub const BODY_MAX: usize = 16 << 10;

pub struct Protocol {
    /// The value of the `protocol` key.
    pub name: &'static str,
    /// Recognizes the first bytes of a connection, given the side that sent them.
    pub(super) detect: fn(Side, &[u8]) -> bool,
    pub(super) decoder: fn() -> Box<dyn Decoder>,
}

/// Omits the functions, whose addresses would invalidate the setup cache in every command.
impl std::fmt::Debug for Protocol {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// The state of one connection. It is called again with any bytes that it did not consume.
pub(super) trait Decoder {
    fn request(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed;
    fn response(&mut self, bytes: &[u8], events: &mut Vec<ProtocolEvent>) -> Consumed;

    /// Whether it has emitted a response whose body is incomplete.
    fn is_mid_response(&self) -> bool {
        false
    }

    /// Whether the connection has switched to a stream in another protocol.
    fn is_upgraded(&self) -> bool {
        false
    }
}

/// The number of bytes consumed, which is 0 if more are needed.
pub(super) type Consumed = Result<usize, DecodeError>;

/// The bytes do not fit the protocol.
pub(super) struct DecodeError;

/// A response belongs to the oldest pending request on its stream. A protocol that does not
/// multiplex uses only the default stream.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct StreamId(pub u64);

#[derive(PartialEq, Eq, Debug)]
pub enum ProtocolEvent {
    Request(Request),
    Response(Response),
    /// The new text of the stream's last response, after more of its body has arrived.
    ResponseBody(StreamId, String),
    /// An error that replaces the stream's last response, which had started out well.
    LateError(Response),
    /// The caller no longer waits for a response on this stream.
    Cancelled(StreamId),
    /// A server message that is not a response.
    Push(String),
    /// A password to redact everywhere.
    Secret(String),
}

#[derive(PartialEq, Eq, Debug)]
pub struct Request {
    pub stream: StreamId,
    pub signature: Signature,
    pub text: String,
    /// The body or arguments of a write, without redaction.
    pub payload: Vec<String>,
    pub steps: Vec<TransactionStep>,
    pub class: CallClass,
    /// Whether the server may wait for an event before it responds, as with `BLPOP`.
    pub is_blocking: bool,
    pub flow: Flow,
}

impl Request {
    pub fn new(signature: Signature, text: String, class: CallClass) -> Self {
        Self {
            stream: StreamId::default(),
            signature,
            text,
            payload: Vec::new(),
            steps: Vec::new(),
            class,
            is_blocking: false,
            flow: Flow::RoundTrip,
        }
    }

    pub fn housekeeping(text: &str) -> Self {
        Self::new(Signature::verb(text), text.into(), CallClass::Housekeeping)
    }
}

/// What a SQL statement does to its transaction. One request may hold several statements.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TransactionStep {
    Write(Resource),
    Savepoint(String),
    Release(String),
    RollbackTo(String),
    Rollback,
    Commit,
}

/// Who sends a request, and whether it gets a response. If it doesn't, it succeeds on arrival.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flow {
    RoundTrip,
    /// A message to the server, such as an acknowledgement.
    OneWay,
    /// A message from a broker to a consumer.
    Delivery,
}

/// What a call does.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum CallClass {
    /// Sets up a connection or keeps it alive.
    Housekeeping,
    /// Begins or rolls back a transaction.
    Control,
    /// Could not be decoded.
    Opaque,
    Read,
    UncommittedWrite,
    Write,
}

impl CallClass {
    /// A sort key for choosing among calls. Faults and reports prefer the highest.
    pub const fn importance(self) -> u8 {
        match self {
            Self::Housekeeping => 0,
            Self::Control => 1,
            Self::Opaque => 2,
            Self::Read => 3,
            Self::UncommittedWrite => 4,
            Self::Write => 5,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Response {
    pub stream: StreamId,
    pub text: String,
    pub outcome: Outcome,
    /// What the request did, if it was a write.
    pub effect: DataEffect,
    /// What each earlier write of the transaction did, if the server only says so when it commits.
    pub queued_effects: Vec<DataEffect>,
    /// The HTTP status, or the protocol's code or name for an error.
    pub code: Option<String>,
    /// The number of rows that a SQL statement returned or changed.
    pub rows: Option<u64>,
    /// The `AUTO_INCREMENT` value that MySQL generated.
    pub insert_id: Option<u64>,
    /// The target of an HTTP redirect, without its query, which often holds a credential.
    pub redirect: Option<Box<str>>,
}

impl Response {
    pub fn new(text: String, outcome: Outcome) -> Self {
        Self {
            stream: StreamId::default(),
            text,
            outcome,
            effect: DataEffect::implied_by(outcome),
            queued_effects: Vec::new(),
            code: None,
            rows: None,
            insert_id: None,
            redirect: None,
        }
    }

    /// A successful SQL statement.
    pub(super) fn with_rows(text: &str, rows: Option<u64>) -> Self {
        let effect = if rows == Some(0) { DataEffect::Unchanged } else { DataEffect::Changed };
        Self { effect, rows, ..Self::new(text_of(text.as_bytes()), Outcome::Success) }
    }

    /// Overrules the outcome that its status suggests.
    pub const fn set_outcome(&mut self, outcome: Outcome) {
        self.outcome = outcome;
        self.effect = DataEffect::implied_by(outcome);
    }

    /// Whether it holds no data, like the response to a poll that finds no work.
    pub fn is_empty(&self) -> bool {
        self.rows == Some(0) || ["nil", "[]", "0"].contains(&&*self.text)
    }

    /// An error from a database or broker. Unless the server has failed, it is a rejection.
    pub(super) fn error(message: &str, code: Option<String>, has_failed: bool) -> Self {
        let outcome = if has_failed { Outcome::Failed } else { Outcome::Rejected };
        Self { code, ..Self::new(format!("error: {message}"), outcome) }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Outcome {
    Success,
    /// The server works but declines, as with a 4xx status or a constraint violation.
    Rejected,
    /// The server cannot handle the request.
    Failed,
}

impl DataEffect {
    /// The effect of a call, as far as its own response tells.
    pub const fn of(class: CallClass, response: Option<&Response>) -> Self {
        match (class, response) {
            (CallClass::Housekeeping | CallClass::Control | CallClass::Read, _) => Self::Read,
            (CallClass::Opaque, _) | (_, None) => Self::Unknown,
            (CallClass::UncommittedWrite | CallClass::Write, Some(response)) => response.effect,
        }
    }

    /// What a write did if its response says nothing but the outcome.
    pub(super) const fn implied_by(outcome: Outcome) -> Self {
        match outcome {
            Outcome::Success => Self::Changed,
            Outcome::Rejected => Self::Unchanged,
            Outcome::Failed => Self::Unknown,
        }
    }
}

/// The start of a body, and its total size so far.
#[derive(Default)]
pub(super) struct Excerpt {
    pub(super) kept: Vec<u8>,
    pub(super) size: u64,
}

impl Excerpt {
    pub(super) fn push(&mut self, bytes: &[u8]) {
        self.kept.extend_from_slice(&bytes[..bytes.len().min(BODY_MAX - self.kept.len())]);
        self.size += bytes.len() as u64;
    }

    /// Markup and binary data are shown by size.
    pub(super) fn text(&self) -> String {
        let text = text_of(&self.kept);
        let is_opaque = text.starts_with('<') || text.starts_with('(') && text.ends_with(" bytes)");
        if is_opaque { format!("({} bytes)", self.size) } else { text }
    }

    pub(super) fn payload(&self) -> Vec<String> {
        vec![String::from_utf8_lossy(&self.kept).into()]
    }

    /// Appends the body to a start line.
    pub(super) fn after(&self, head: &str) -> String {
        format!("{head} {}", self.text()).trim_end().into()
    }

    pub(super) fn report_passwords(&self, events: &mut Vec<ProtocolEvent>) {
        report_passwords(&String::from_utf8_lossy(&self.kept), events);
    }
}

/// Removes this many bytes from the front, if there are enough.
pub(super) fn take<'a>(bytes: &mut &'a [u8], count: u64) -> Option<&'a [u8]> {
    bytes.split_off(..usize::try_from(count).ok()?)
}

pub(super) fn c_string<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (string, rest) = bytes.split_at(bytes.iter().position(|it| *it == 0)?);
    *bytes = &rest[1..];
    Some(string)
}

/// Reports a secret from a message's data, so that it is also redacted elsewhere.
pub(super) fn report_secret(value: &str, events: &mut Vec<ProtocolEvent>) {
    /// Redacting these everywhere would rename calls such as `GET /admin` in the middle of a run.
    const PLACEHOLDERS: [&str; 9] =
        ["admin", "demo", "guest", "pass", "password", "root", "secret", "test", "user"];
    if !PLACEHOLDERS.contains(&value) {
        events.push(ProtocolEvent::Secret(value.into()));
    }
}

/// Reports the passwords that a text names, before it is truncated for display.
pub(super) fn report_passwords(text: &str, events: &mut Vec<ProtocolEvent>) {
    passwords(text).for_each(|it| report_secret(it, events));
}

/// The start of a string on one line, or the size of binary data.
pub(super) fn text_of(bytes: &[u8]) -> String {
    let head = &bytes[..bytes.len().min(TEXT_MAX)];
    let text = head.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let lost = head.len() - text.len();
    let is_cut = head.len() < bytes.len();
    if lost > if is_cut { 3 } else { 0 } || !is_printable(text) {
        return format!("({} bytes)", bytes.len());
    }
    Vec::from_iter(text.split_whitespace()).join(" ") + if is_cut { "…" } else { "" }
}

pub(super) fn is_printable(text: &str) -> bool {
    !text.contains(|it: char| it.is_control() && !it.is_whitespace())
}

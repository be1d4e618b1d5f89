//! The wire format, and a reference parser for complete streams.

use std::fmt;
use std::ops::Range;

use crate::hex::hex;

/// The sizes of a frame's length prefix and of a field's header.
pub(super) const PREFIX: usize = 4;
pub(super) const FIELD_HEAD: usize = 3;
pub(super) const ID: u8 = 1;
pub(super) const KEY: u8 = 2;
pub(super) const VALUE: u8 = 3;

/// A request to store a value.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Message {
    /// The field with tag 1.
    pub id: u32,
    /// The field with tag 2. It holds up to 65,535 bytes.
    pub key: String,
    /// The field with tag 3. It holds up to 65,535 bytes.
    pub value: Vec<u8>,
}

/// The result of decoding a frame.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Event {
    /// The frame contains a valid message.
    Message(Message),
    /// The frame is complete, but its body is not a valid message.
    Malformed,
    /// The frame's length exceeds the limit. No more events follow.
    TooLong,
    /// The stream ended in the middle of a frame.
    Truncated,
}

/// A frame's byte range and its event. Heartbeats produce no event.
pub(super) type Frame = (Range<usize>, Option<Event>);

/// Splits a complete stream into frames.
pub(super) fn frames(bytes: &[u8], limit: usize) -> Vec<Frame> {
    let (mut frames, mut at) = (Vec::new(), 0);
    while at < bytes.len() {
        let body = at + PREFIX;
        let (end, event) = match bytes.get(at..body).map(number) {
            Some(0) => (body, None),
            Some(length) if length > limit => (body, Some(Event::TooLong)),
            Some(length) if length <= bytes.len() - body => {
                let message = message(&bytes[body..body + length]);
                (body + length, Some(message.map_or(Event::Malformed, Event::Message)))
            }
            _ => (bytes.len(), Some(Event::Truncated)),
        };
        let next = if event == Some(Event::TooLong) { bytes.len() } else { end };
        frames.push((at..end, event));
        at = next;
    }
    frames
}

/// Returns the byte range of each complete field in a body.
pub(super) fn fields(body: &[u8]) -> Vec<Range<usize>> {
    let field = |at: usize| {
        let end = at + FIELD_HEAD + number(body.get(at + 1..at + FIELD_HEAD)?);
        (end <= body.len()).then_some(at..end)
    };
    std::iter::successors(field(0), |last| field(last.end)).collect()
}

/// Parses a body, or explains why it is malformed.
pub(super) fn message(body: &[u8]) -> Result<Message, &'static str> {
    let (fields, mut id, mut message) = (fields(body), None, Message::default());
    if fields.last().map_or(0, |last| last.end) < body.len() {
        return Err("a field is truncated");
    }
    for field in fields {
        let content = &body[field.start + FIELD_HEAD..field.end];
        match body[field.start] {
            ID => id = Some(content.try_into().map_err(|_| "an id is not 4 bytes long")?),
            KEY => message.key = str::from_utf8(content).map_err(|_| "a key is not UTF-8")?.into(),
            VALUE => message.value = content.into(),
            _ => {}
        }
    }
    Ok(Message { id: u32::from_be_bytes(id.ok_or("the id is missing")?), ..message })
}

/// Decodes a big-endian integer of up to four bytes.
pub(super) fn number(bytes: &[u8]) -> usize {
    bytes.iter().fold(0, |number, byte| number << 8 | usize::from(*byte))
}

/// Encodes a big-endian integer in `width` bytes.
pub(super) fn written(number: usize, width: usize) -> Vec<u8> {
    (number as u64).to_be_bytes()[8 - width..].into()
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::Message(Message { id, key, value }) = self else { return write!(f, "{self:?}") };
        let start: String = key.chars().take(12).collect();
        let more = if start.len() < key.len() { "…" } else { "" };
        write!(f, "{{id {id}, key {start:?}{more}, value [{}]}}", hex(value, 6))
    }
}

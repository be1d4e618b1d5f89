//! Framing with a streaming decoder: a state machine that consumes one byte at a time.
//!
//! Instead of buffering a whole frame, this decoder builds the message as the bytes arrive, and
//! never stores unknown fields. The encoder writes the ID last and fills in the length afterwards.

use std::mem;

use splitbrain_network::framing::{self, Codec, Event, Message};

const TAG_ID: u8 = 1;
const TAG_KEY: u8 = 2;
const TAG_VALUE: u8 = 3;

#[derive(Hash)]
struct Connection {
    limit: usize,
    state: State,
}

#[derive(Hash)]
enum State {
    /// Reading the length prefix, of which `seen` bytes have arrived.
    Length { seen: u8, length: usize },
    /// Reading the body, with `remaining` bytes to go.
    Body { remaining: usize, partial: PartialMessage },
    /// A frame exceeded the limit.
    Failed,
}

const BETWEEN_FRAMES: State = State::Length { seen: 0, length: 0 };

/// What the next byte of a body means.
#[derive(Clone, Copy, PartialEq, Hash, Default)]
enum Next {
    #[default]
    Tag,
    SizeHigh,
    SizeLow,
    Content,
}

/// The part of a message that has been decoded so far.
#[derive(Hash, Default)]
struct PartialMessage {
    next: Next,
    /// The current field's tag, the number of bytes it still needs, and the bytes read so far.
    tag: u8,
    missing: u16,
    content: Vec<u8>,
    id: Option<u32>,
    key: String,
    value: Vec<u8>,
    is_malformed: bool,
}

impl Codec for Connection {
    fn encode(message: &Message) -> Vec<u8> {
        let id = message.id.to_be_bytes();
        let fields =
            [(TAG_VALUE, &message.value[..]), (TAG_KEY, message.key.as_bytes()), (TAG_ID, &id)];
        let mut frame = vec![0; 4];
        for (tag, content) in fields.into_iter().filter(|(_, content)| !content.is_empty()) {
            let size = u16::try_from(content.len()).expect("a field has at most 65,535 bytes");
            frame.push(tag);
            frame.extend(size.to_be_bytes());
            frame.extend(content);
        }
        let length = u32::try_from(frame.len() - 4).expect("three fields fit into a frame");
        frame[..4].copy_from_slice(&length.to_be_bytes());
        frame
    }

    fn new(limit: usize) -> Self {
        Self { limit, state: BETWEEN_FRAMES }
    }

    fn feed(&mut self, chunk: &[u8]) -> Vec<Event> {
        chunk.iter().filter_map(|&byte| self.step(byte)).collect()
    }

    fn close(&mut self) -> Option<Event> {
        match self.state {
            State::Length { seen: 0, .. } | State::Failed => None,
            State::Length { .. } | State::Body { .. } => Some(Event::Truncated),
        }
    }
}

impl Connection {
    fn step(&mut self, byte: u8) -> Option<Event> {
        match &mut self.state {
            State::Length { seen, length } => {
                *seen += 1;
                *length = (*length << 8) | usize::from(byte);
                match (*seen, *length) {
                    (..4, _) => {}
                    (_, 0) => self.state = BETWEEN_FRAMES,
                    (_, length) if length > self.limit => {
                        self.state = State::Failed;
                        return Some(Event::TooLong);
                    }
                    (_, remaining) => {
                        self.state = State::Body { remaining, partial: PartialMessage::default() }
                    }
                }
            }
            State::Body { remaining, partial } => {
                partial.step(byte);
                *remaining -= 1;
                if *remaining == 0 {
                    let event = mem::take(partial).finish();
                    self.state = BETWEEN_FRAMES;
                    return Some(event);
                }
            }
            State::Failed => {}
        }
        None
    }
}

impl PartialMessage {
    fn step(&mut self, byte: u8) {
        match self.next {
            Next::Tag => (self.tag, self.next) = (byte, Next::SizeHigh),
            Next::SizeHigh => (self.missing, self.next) = (u16::from(byte) << 8, Next::SizeLow),
            Next::SizeLow => {
                self.missing |= u16::from(byte);
                self.next = Next::Content;
            }
            Next::Content => {
                self.missing -= 1;
                if matches!(self.tag, TAG_ID | TAG_KEY | TAG_VALUE) {
                    self.content.push(byte);
                }
            }
        }
        // An empty field is complete as soon as its size has been read.
        if self.next == Next::Content && self.missing == 0 {
            self.is_malformed |= self.store_field().is_none();
            self.next = Next::Tag;
        }
    }

    /// Stores the completed field. Returns `None` if its content is invalid for its tag.
    fn store_field(&mut self) -> Option<()> {
        let content = mem::take(&mut self.content);
        match self.tag {
            TAG_ID => self.id = Some(u32::from_be_bytes(content.try_into().ok()?)),
            TAG_KEY => self.key = String::from_utf8(content).ok()?,
            TAG_VALUE => self.value = content,
            _ => {}
        }
        Some(())
    }

    fn finish(self) -> Event {
        match self {
            Self { next: Next::Tag, is_malformed: false, id: Some(id), key, value, .. } => {
                Event::Message(Message { id, key, value })
            }
            _ => Event::Malformed,
        }
    }
}

fn main() -> std::process::ExitCode {
    framing::exercise::<Connection>()
}

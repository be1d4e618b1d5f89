//! Framing: decode messages from a byte stream that arrives in arbitrary chunks.
//!
//<
//! The decoder appends each chunk to a buffer and removes complete frames from the front. It parses
//! fields only once it has a whole frame, so a malformed field cannot desynchronize the stream.
//>
//| //! Read README.md in this directory first. There are four TODOs.

use splitbrain_network::framing::{self, Codec, Event, Message};

//<
const TAG_ID: u8 = 1;
const TAG_KEY: u8 = 2;
const TAG_VALUE: u8 = 3;

//>
#[derive(Hash)]
struct Connection {
    limit: usize,
    //<
    /// The bytes of the next frame that have arrived so far.
    buffer: Vec<u8>,
    /// Whether a frame exceeded the limit, after which all input is ignored.
    is_broken: bool,
    //>
}

impl Codec for Connection {
    fn encode(message: &Message) -> Vec<u8> {
        //<
        let (id, mut body) = (message.id.to_be_bytes(), Vec::new());
        let fields =
            [(TAG_ID, &id[..]), (TAG_KEY, message.key.as_bytes()), (TAG_VALUE, &message.value)];
        for (tag, content) in fields {
            if !content.is_empty() {
                let size = u16::try_from(content.len()).expect("a field is short enough");
                body.push(tag);
                body.extend(size.to_be_bytes());
                body.extend(content);
            }
        }
        let length = u32::try_from(body.len()).expect("there are only three fields");
        [&length.to_be_bytes()[..], &body].concat()
        //>
        //| // TODO 3: write the body's length, followed by its fields.
        //| message.value.clone()
    }

    fn new(limit: usize) -> Self {
        //<
        Self { limit, buffer: Vec::new(), is_broken: false }
        //>
        //| Self { limit }
    }

    fn feed(&mut self, chunk: &[u8]) -> Vec<Event> {
        //<
        let mut events = Vec::new();
        if self.is_broken {
            return events;
        }
        self.buffer.extend(chunk);
        let mut unread = &self.buffer[..];
        while let Some((prefix, rest)) = unread.split_first_chunk() {
            let length = u32::from_be_bytes(*prefix) as usize;
            if length > self.limit {
                events.push(Event::TooLong);
                self.is_broken = true;
                break;
            }
            let Some((body, rest)) = rest.split_at_checked(length) else { break };
            if !body.is_empty() {
                events.push(parse(body).map_or(Event::Malformed, Event::Message));
            }
            unread = rest;
        }
        self.buffer.drain(..self.buffer.len() - unread.len());
        events
        //>
        //| // TODO 2: this assumes that each chunk is exactly one frame.
        //| let body = chunk.get(4..).unwrap_or_default();
        //| vec![parse(body).map_or(Event::Malformed, Event::Message)]
    }

    fn close(&mut self) -> Option<Event> {
        //<
        (!self.is_broken && !self.buffer.is_empty()).then_some(Event::Truncated)
        //>
        //| // TODO 4: was the peer in the middle of a frame?
        //| None
    }
}

/// Parses a frame's body. Returns `None` if it is malformed.
//<
fn parse(mut body: &[u8]) -> Option<Message> {
    let (mut id, mut key, mut value) = (None, String::new(), Vec::new());
    while let Some((&tag, rest)) = body.split_first() {
        let (size, rest) = rest.split_first_chunk()?;
        let (content, rest) = rest.split_at_checked(u16::from_be_bytes(*size).into())?;
        match tag {
            TAG_ID => id = Some(u32::from_be_bytes(content.try_into().ok()?)),
            TAG_KEY => key = String::from_utf8(content.to_vec()).ok()?,
            TAG_VALUE => value = content.to_vec(),
            _ => {} // skip unknown fields for forward compatibility
        }
        body = rest;
    }
    Some(Message { id: id?, key, value })
}
//>
//| fn parse(_body: &[u8]) -> Option<Message> {
//|     // TODO 1: read the fields, one after another.
//|     None
//| }

fn main() -> std::process::ExitCode {
    framing::exercise::<Connection>()
}

//! The `framing` exercise: decoding messages from a byte stream that arrives in arbitrary chunks.
//!
//! TCP preserves the order of bytes, but not the boundaries between writes. A decoder that relies
//! on those boundaries can pass every test on a single machine and still fail on a real network.
//!
//! The encoder and decoder are each tested against the format, so that two mistakes cannot cancel
//! out. Short streams are split at every position. The decoder must return each event as soon as it
//! receives that event's last byte. Its memory use is measured as the number of bytes that its
//! `Hash` implementation writes, so spare capacity is not counted.
//!
//! Read `format.rs` first, then `case.rs`, `rules.rs` and `picture.rs`.

mod case;
mod format;
mod picture;
mod rules;
#[cfg(test)]
mod tests;

use std::hash::{Hash, Hasher};
use std::process::ExitCode;

use splitbrain::task::{Draw, Finding, Task, Thousandths};

use case::Case;
pub use format::{Event, Message};
use rules::{Decoded, Output};

/// Encodes messages, and decodes the byte stream from one connection.
pub trait Codec: Hash {
    /// Encodes a message as a frame.
    fn encode(message: &Message) -> Vec<u8>;

    /// Creates a decoder for a new connection, which accepts bodies of up to `limit` bytes.
    fn new(limit: usize) -> Self;

    /// Consumes the next chunk of the stream, and returns any events that it completes.
    fn feed(&mut self, piece: &[u8]) -> Vec<Event>;

    /// Handles the end of the stream. Returns [`Event::Truncated`] if it ended mid-frame.
    fn close(&mut self) -> Option<Event>;
}

/// The exercise's `main` function, which grades the codec `C`.
pub fn exercise<C: Codec>() -> ExitCode {
    Framing { encode: C::encode, decode: decode::<C> }.main()
}

fn decode<C: Codec>(limit: usize, pieces: &[&[u8]]) -> Decoded {
    let (mut codec, mut decoded) = (C::new(limit), Decoded::default());
    for piece in pieces {
        decoded.events.push(codec.feed(piece));
        let mut size = Size(0);
        codec.hash(&mut size);
        decoded.held = decoded.held.max(size.finish());
    }
    decoded.events.push(codec.close().into_iter().collect());
    decoded
}

/// A hasher that counts the bytes written to it.
struct Size(u64);

impl Hasher for Size {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    fn write_usize(&mut self, _: usize) {
        self.0 += 8; // on every machine
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// The task has no type parameter, so that it is not recompiled after each save.
struct Framing {
    encode: fn(&Message) -> Vec<u8>,
    decode: fn(usize, &[&[u8]]) -> Decoded,
}

impl Framing {
    fn main(&self) -> ExitCode {
        splitbrain::task::main(self)
    }
}

impl Task for Framing {
    type Input = Case;
    type Output = Output;

    fn name(&self) -> &str {
        "framing"
    }

    fn draw(&self, draw: Draw) -> Case {
        Case::draw(draw)
    }

    fn call(&self, case: &Case) -> Output {
        match case {
            Case::Encode(message) => Output::Frame((self.encode)(message)),
            Case::Decode(stream) => {
                let run = |cuts: &Vec<usize>| (self.decode)(stream.limit, &stream.pieces(cuts));
                Output::Runs(stream.splits.iter().map(run).collect())
            }
        }
    }

    fn check(&self, case: &Case, output: &Output) -> Option<Finding> {
        rules::check(case, output)
    }

    fn smaller(&self, case: &Case) -> Vec<Case> {
        case.smaller()
    }

    fn describe(&self, case: &Case, output: Option<&Output>, columns: usize) -> Vec<String> {
        picture::lines(case, output, columns)
    }

    fn costs(&self, case: &Case, output: &Output) -> Vec<(&'static str, Thousandths)> {
        rules::costs(case, output).into_iter().collect()
    }
}

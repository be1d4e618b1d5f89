//! The size of a message on the wire: the bytes from which its receiver can rebuild it.
//!
//! PROBLEM     A node's author writes `Hash`, `Debug` and `Serialize` for its messages, and can
//!             leave out whatever is large. A limit on bytes must not believe any of them.
//! IDEA        Encode every message with serde, and count the bytes. Decode a sample, compare it
//!             with the original, and deliver the decoded copy. What the bytes lack is then missing
//!             at the receiver, whatever `PartialEq` says.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain_core::encoding::{Decoder, Encoder, Error};
use splitbrain_core::{Data, Fingerprint, caught};

use crate::run::cluster::{Act, Failure};
use crate::run::slab::Slab;

/// The id of the finding for a message that does not survive its encoding.
const ENCODING: &str = "NODE-ENCODING";

/// The sample: all messages of every eighth seed; otherwise the first 60, and then every 61st.
const SAMPLE_SEEDS: u64 = 8;
const SAMPLE_FIRST: u64 = 60;
const SAMPLE_EVERY: u64 = 61;

/// The serde functions of a message type. Code without serde bounds can call them.
pub(crate) struct Encoding<M> {
    encode: fn(&M, &mut Encoder) -> Result<(), Error>,
    decode: fn(&mut Decoder<'_>) -> Result<M, Error>,
    is_same: fn(&M, &M) -> bool,
}

impl<M: Data + Serialize + DeserializeOwned> Encoding<M> {
    pub(crate) fn new() -> Self {
        Self {
            encode: |message, to| message.serialize(to),
            decode: |from| M::deserialize(from),
            is_same: |a, b| a == b && Fingerprint::of(a) == Fingerprint::of(b),
        }
    }
}

impl<M> Encoding<M> {
    /// The wire for the run with this seed.
    pub(crate) fn wire(&self, seed: u64) -> Wire<M> {
        Wire {
            encoding: Self { ..*self },
            encoder: Encoder::default(),
            decodes_all: seed.is_multiple_of(SAMPLE_SEEDS),
            sent: 0,
        }
    }
}

/// Encodes the messages of one run.
pub(crate) struct Wire<M> {
    encoding: Encoding<M>,
    encoder: Encoder,
    decodes_all: bool,
    sent: u64,
}

impl<M: Debug> Wire<M> {
    /// Gives each message in the acts of a handler its encoded size.
    pub(crate) fn carry(&mut self, acts: &mut [Act], all: &mut Slab<M>) -> Result<(), Failure> {
        for act in acts {
            if let Act::Send { message, bytes, .. } = act
                && let Some(message) = all.get_mut(*message)
            {
                let size = caught(|| self.size(message)).map_err(Failure::Panic)?;
                *bytes = size.map_err(|why| Failure::Protocol(ENCODING, why))?;
            }
        }
        Ok(())
    }

    /// Encodes a message. A message of the sample is replaced by its decoded copy.
    fn size(&mut self, message: &mut M) -> Result<u64, String> {
        self.sent += 1;
        self.encode(message)?;
        if self.decodes_all || self.sent <= SAMPLE_FIRST || self.sent.is_multiple_of(SAMPLE_EVERY) {
            let mut copy = self.decode(message);
            if copy.is_err() && !self.encoder.has_names {
                self.encoder.has_names = true;
                self.encode(message)?;
                copy = self.decode(message);
            }
            *message = copy?;
        }
        Ok(self.encoder.bytes.len() as u64)
    }

    fn encode(&mut self, message: &M) -> Result<(), String> {
        self.encoder.bytes.clear();
        (self.encoding.encode)(message, &mut self.encoder)
            .map_err(|why| format!("a message cannot be encoded ({why}): {message:?}"))
    }

    /// Decodes the last message, which must be equal to `sent`.
    fn decode(&self, sent: &M) -> Result<M, String> {
        match (self.encoding.decode)(&mut Decoder::new(&self.encoder.bytes)) {
            Ok(copy) if (self.encoding.is_same)(&copy, sent) => Ok(copy),
            Ok(copy) => Err(format!(
                "encoding changed a message: it was sent as {sent:?}, but decoded as {copy:?}"
            )),
            Err(why) => Err(format!("a message cannot be decoded ({why}): {sent:?}")),
        }
    }
}

#[cfg(test)]
mod tests;

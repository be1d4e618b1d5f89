//! A list of numbers that is sent as one block of bytes, four for each number.

use std::fmt;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Numbers(pub(super) Vec<i32>);

// These are not generic, so they are optimised even in a program that is not.
impl Numbers {
    fn to_bytes(&self) -> Vec<u8> {
        self.0.iter().map(|number| number.to_le_bytes()).collect::<Vec<_>>().into_flattened()
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (numbers, []) = bytes.as_chunks() else { return None };
        Some(Self(numbers.iter().copied().map(i32::from_le_bytes).collect()))
    }
}

impl Serialize for Numbers {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(&self.to_bytes())
    }
}

impl<'de> Deserialize<'de> for Numbers {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_bytes(Block)
    }
}

struct Block;

impl<'de> Visitor<'de> for Block {
    type Value = Numbers;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("four bytes for each number")
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Numbers, E> {
        Numbers::from_bytes(bytes).ok_or_else(|| E::invalid_length(bytes.len(), &self))
    }

    /// JSON writes bytes as a list.
    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Numbers, A::Error> {
        let mut bytes = Vec::new();
        while let Some(byte) = list.next_element()? {
            bytes.push(byte);
        }
        self.visit_bytes(&bytes)
    }
}

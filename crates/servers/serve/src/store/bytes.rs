//! Byte strings: the keys and values of the store.

use std::fmt;
use std::sync::Arc;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A byte string. Its copies share the same memory: an entry is in the log, on its way to two
/// followers and in the state machine at the same time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub(crate) struct Bytes(Arc<[u8]>);

impl Bytes {
    /// The bytes.
    pub(crate) fn as_slice(&self) -> &[u8] {
        &self.0
    }

    /// The number of bytes.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// The integer that these bytes spell, in the only form in which the store writes it: `-7`, but
    /// not `+7`, `007` or `-0`.
    pub(crate) fn integer(&self) -> Option<i64> {
        let is_usual = matches!(*self.0, [b'0'] | [b'1'..=b'9', ..] | [b'-', b'1'..=b'9', ..]);
        std::str::from_utf8(&self.0).ok().filter(|_| is_usual)?.parse().ok()
    }
}

impl From<&[u8]> for Bytes {
    fn from(bytes: &[u8]) -> Self {
        Self(bytes.into())
    }
}

impl From<Vec<u8>> for Bytes {
    fn from(bytes: Vec<u8>) -> Self {
        Self(bytes.into())
    }
}

impl From<i64> for Bytes {
    fn from(number: i64) -> Self {
        number.to_string().into_bytes().into()
    }
}

/// Shows the bytes as text, with escapes.
impl fmt::Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\"", self.0.escape_ascii())
    }
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Any;
        impl<'de> Visitor<'de> for Any {
            type Value = Bytes;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }

            fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
                Ok(bytes.into())
            }

            /// JSON writes bytes as a list of numbers.
            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Bytes, A::Error> {
                let mut bytes = Vec::new();
                while let Some(byte) = items.next_element::<u8>()? {
                    bytes.push(byte);
                }
                Ok(bytes.into())
            }
        }
        deserializer.deserialize_bytes(Any)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_form_of_a_number_is_a_number() {
        let integer = |text: &str| Bytes::from(text.as_bytes()).integer();
        assert_eq!((integer("0"), integer("-7")), (Some(0), Some(-7)));
        assert_eq!(integer("9223372036854775807"), Some(i64::MAX));
        for other in ["", "+7", "007", "-0", " 7", "7 ", "7.0", "9223372036854775808", "\u{663}"] {
            assert_eq!(integer(other), None, "{other:?}");
        }
    }

    #[test]
    fn every_format_gives_the_bytes_back() {
        let bytes = Bytes::from(&b"\0\xff\r\nx"[..]);
        let json = serde_json::to_string(&bytes).unwrap();
        assert_eq!(serde_json::from_str::<Bytes>(&json).unwrap(), bytes);
        let packed = postcard::to_allocvec(&bytes).unwrap();
        assert_eq!((packed.len(), postcard::from_bytes::<Bytes>(&packed)), (6, Ok(bytes)));
    }
}

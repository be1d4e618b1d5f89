//! The binary encoding of files and of messages between servers.
//!
//! A number has eight bytes, a sequence starts with its length, and an enum starts with a tag
//! byte. A struct is its fields in order.

use std::sync::Arc;

use crate::config::ServerId;

/// A byte string that the log, the store and outgoing messages share instead of copying it.
pub type Bytes = Arc<[u8]>;

pub trait Codec: Sized {
    fn encode(&self, output: &mut Vec<u8>);

    /// Consumes one value from the front of `input`, or returns `None` if it is malformed.
    fn decode(input: &mut &[u8]) -> Option<Self>;
}

/// Implements [`Codec`] for a struct, so that both directions use the same order of fields.
macro_rules! struct_codec {
    ($name:ident { $($field:tt),+ }) => {
        impl $crate::codec::Codec for $name {
            fn encode(&self, output: &mut Vec<u8>) {
                $($crate::codec::Codec::encode(&self.$field, output);)+
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                Some(Self { $($field: $crate::codec::Codec::decode(input)?),+ })
            }
        }
    };
}

/// Implements [`Codec`] for an enum, given the tag and the fields of each variant.
macro_rules! enum_codec {
    ($name:ident { $($tag:literal => $variant:ident { $($field:ident),* },)+ }) => {
        impl $crate::codec::Codec for $name {
            fn encode(&self, output: &mut Vec<u8>) {
                match self {
                    $(Self::$variant { $($field),* } => {
                        output.push($tag);
                        $($crate::codec::Codec::encode($field, output);)*
                    })+
                }
            }

            fn decode(input: &mut &[u8]) -> Option<Self> {
                match input.split_off_first()? {
                    $($tag => Some(Self::$variant {
                        $($field: $crate::codec::Codec::decode(input)?),*
                    }),)+
                    _ => None,
                }
            }
        }
    };
}

pub(crate) use {enum_codec, struct_codec};

struct_codec!(ServerId { 0 });

impl Codec for u64 {
    fn encode(&self, output: &mut Vec<u8>) {
        output.extend_from_slice(&self.to_be_bytes());
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        let (bytes, rest) = input.split_first_chunk()?;
        *input = rest;
        Some(Self::from_be_bytes(*bytes))
    }
}

impl Codec for Bytes {
    fn encode(&self, output: &mut Vec<u8>) {
        (self.len() as u64).encode(output);
        output.extend_from_slice(self);
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        let length = u64::decode(input)? as usize;
        input.split_off(..length).map(Self::from)
    }
}

impl<T: Codec> Codec for Vec<T> {
    fn encode(&self, output: &mut Vec<u8>) {
        (self.len() as u64).encode(output);
        self.iter().for_each(|item| item.encode(output));
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        (0..u64::decode(input)?).map(|_| T::decode(input)).collect()
    }
}

impl<T: Codec> Codec for Option<T> {
    fn encode(&self, output: &mut Vec<u8>) {
        output.push(self.is_some().into());

        if let Some(value) = self {
            value.encode(output);
        }
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        match input.split_off_first()? {
            0 => Some(None),
            1 => T::decode(input).map(Some),
            _ => None,
        }
    }
}

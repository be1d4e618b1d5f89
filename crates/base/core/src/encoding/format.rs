//! What the encoder and the decoder share: the first byte of each kind of value, and their error.

use std::fmt;

pub(super) const UNIT: u8 = 0;
pub(super) const FALSE: u8 = 1;
pub(super) const TRUE: u8 = 2;
pub(super) const NONE: u8 = 3;
/// A value follows.
pub(super) const SOME: u8 = 4;
/// UTF-8 follows, up to [`END`].
pub(super) const TEXT: u8 = 5;
/// A number follows, and then so many bytes.
pub(super) const BYTES: u8 = 6;
/// Values follow, up to [`END`].
pub(super) const LIST: u8 = 7;
/// Keys and values follow in turn, up to [`END`].
pub(super) const MAP: u8 = 8;
/// The number or name of a variant follows, and then its content.
pub(super) const VARIANT: u8 = 9;
/// Plus the width of a number in bytes, 1 to 16. The number follows, lowest byte first.
pub(super) const UNSIGNED: u8 = 32;
pub(super) const SIGNED: u8 = 64;
/// This byte begins no value, and is no part of UTF-8.
pub(super) const END: u8 = 255;

/// The reason why a value cannot be encoded or decoded.
#[derive(Debug)]
pub struct Error(String);

impl Error {
    pub(super) fn new(why: &str) -> Self {
        Self(why.into())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Error {}

impl serde::ser::Error for Error {
    fn custom<T: fmt::Display>(why: T) -> Self {
        Self(why.to_string())
    }
}

impl serde::de::Error for Error {
    fn custom<T: fmt::Display>(why: T) -> Self {
        Self(why.to_string())
    }
}

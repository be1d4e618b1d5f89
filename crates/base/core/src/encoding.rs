//! Messages and records as bytes: to count them in the simulator, and for real sockets and files.
//!
//! RULES       Each value begins with one byte for its kind. A number has the width of its type.
//!             The names of fields and variants are not written, unless a value cannot be decoded
//!             without them, as with `#[serde(untagged)]`.
//! CAVEATS     Types that only JSON can carry, such as `RawValue`, cannot be decoded.
//! READ NEXT   encoding/encoder.rs → encoding/decoder.rs

mod decoder;
mod encoder;
mod format;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub use decoder::Decoder;
pub use encoder::Encoder;
pub use format::Error;

/// The deepest nesting of values that is decoded.
const DEPTH_MAX: u32 = 200;

/// The bytes of a value: without the names of fields and variants, unless it needs them.
///
/// # Errors
/// When [`decode`] would not return an equal value.
pub fn encode<T: Serialize + DeserializeOwned + PartialEq>(value: &T) -> Result<Vec<u8>, String> {
    let attempt = |has_names| {
        let mut encoder = Encoder { bytes: Vec::new(), has_names };
        value.serialize(&mut encoder).map_err(|why| why.to_string())?;
        let is_same = decode::<T>(&encoder.bytes)? == *value;
        if is_same {
            Ok(encoder.bytes)
        } else {
            Err("the decoded value differs from the original".into())
        }
    };
    attempt(false).or_else(|_: String| attempt(true))
}

/// The value in these bytes. No length in them is believed.
///
/// # Errors
/// When they are not exactly one value of this type.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    let mut decoder = Decoder::within(bytes, DEPTH_MAX);
    let value = T::deserialize(&mut decoder).map_err(|why| why.to_string())?;
    if decoder.is_done() { Ok(value) } else { Err("trailing bytes after the value".into()) }
}

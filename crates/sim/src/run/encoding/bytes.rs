//! The same encoding for real sockets and files, whose bytes may be anything.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::decoder::Decoder;
use super::encoder::Encoder;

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
        if is_same { Ok(encoder.bytes) } else { Err("it is decoded as another value".into()) }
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
    if decoder.is_done() { Ok(value) } else { Err("more bytes follow the value".into()) }
}

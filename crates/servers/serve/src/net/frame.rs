//! Messages on a link: the length in four bytes, and the message.

/// The number of bytes before a message.
pub(crate) const HEAD: usize = 4;
/// The maximum length of a message. A state ends with all answers that clients may still need.
pub(super) const BYTES_MAX: usize = 1 << 30;

/// Appends a message with its length.
pub(super) fn write(message: &[u8], to: &mut Vec<u8>) {
    let length = u32::try_from(message.len()).unwrap_or(u32::MAX);
    to.extend_from_slice(&length.to_le_bytes());
    to.extend_from_slice(message);
}

/// The first message, if it is complete.
pub(crate) fn next(bytes: &[u8]) -> Option<&[u8]> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.get(..usize::try_from(u32::from_le_bytes(*length)).ok()?)
}

/// Whether a message begins here that no server would send.
pub(super) fn is_too_long(bytes: &[u8]) -> bool {
    let length = bytes.first_chunk().map_or(0, |length| u32::from_le_bytes(*length));
    length as usize > BYTES_MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_come_out_as_they_went_in() {
        let mut bytes = Vec::new();
        write(b"one", &mut bytes);
        write(b"", &mut bytes);
        assert_eq!(next(&bytes), Some(&b"one"[..]));
        assert_eq!(next(&bytes[HEAD + 3..]), Some(&b""[..]));
        assert_eq!((next(&bytes[..6]), next(&[255; 9])), (None, None));
        assert!(is_too_long(&[255; 9]) && !is_too_long(&bytes));
    }
}

//! The values that clients write. Each is unique, so a read shows which write it has seen.
//!
//! A long value is a short name followed by filler, which only depends on that name. The history
//! then needs only the name, and a reader can still tell whether every byte is right.

use crate::random::Random;

const SEPARATOR: u8 = b'/';
const NAME_MAX: usize = 24;
/// What a text format has to escape.
const AWKWARD: &[u8] = b" a\t\"b\",c=\\n\r\n\xff\0 ";
const DOTS_MAX: usize = 1_000;

/// Returns `name`, extended to at least `length` bytes.
pub(crate) fn padded(name: &str, length: usize) -> Vec<u8> {
    if length == 0 {
        return name.into();
    }

    let mut value = format!("{name}/{length}/").into_bytes();
    let seed = name.bytes().fold(0, |seed: u64, byte| seed.wrapping_mul(31) ^ u64::from(byte));
    let (mut random, length) = (Random(seed), length.max(value.len() + AWKWARD.len()));

    // Reports are easier to read with dots, but a large value must not compress well.
    if length <= DOTS_MAX {
        value.resize(length, b'.');
    }
    while value.len() < length {
        value.extend((random.next() & 0x3F3F_3F3F_3F3F_3F3F).to_le_bytes().map(|bits| b'0' + bits));
    }

    // These come last, where reports cut the value off.
    value.truncate(length - AWKWARD.len());
    value.extend(AWKWARD);
    value
}

/// The name of a value that was read. If the value is damaged, no write has that name.
pub(crate) fn name_of(value: &[u8]) -> String {
    let mut parts = value.splitn(3, |byte| *byte == SEPARATOR);
    let start = parts.next().unwrap_or_default();

    let printable = |byte: &u8| match char::from(*byte) {
        letter if letter.is_ascii_alphanumeric() || letter == '-' => letter,
        _ => '?',
    };
    let name = String::from_iter(start.iter().take(NAME_MAX).map(printable));

    let length = parts.next().and_then(|digits| str::from_utf8(digits).ok()?.parse().ok());
    let length = length.filter(|length| *length <= value.len()).unwrap_or(0);

    if padded(&name, length) == value { name } else { format!("{name} (damaged)") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_change_to_a_value_changes_its_name() {
        let value = padded("ann-7", 700);
        assert_eq!(name_of(&value), "ann-7");
        assert_eq!(name_of(b"ann-7"), "ann-7");

        // The briefs promise that no value is longer.
        assert_eq!(padded("ann-7", 100_000).len(), 100_000);

        let mut flipped = value.clone();
        flipped[300] ^= 1;
        for damaged in [&flipped[..], &value[..512], &[&value[..], b"x"].concat(), b"ann\"7"] {
            assert!(name_of(damaged).ends_with("(damaged)"));
        }
    }
}

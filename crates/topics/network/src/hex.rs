//! Bytes as text.

/// The bytes in hexadecimal. Of more than `most`, the middle is left out.
pub(crate) fn hex(bytes: &[u8], most: usize) -> String {
    if bytes.len() > most.max(3) {
        let (head, tail) = (&bytes[..most.saturating_sub(3)], &bytes[bytes.len() - 2..]);
        return format!("{} … {}", hex(head, most), hex(tail, most));
    }
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(" ")
}

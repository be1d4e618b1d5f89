//! Frames: the units of the log on disk.
//!
//! PROBLEM     A power cut may leave half a frame at the end. No answer to a client depends on this
//!             half frame, so it must be dropped. A disk may also lose data in the middle, which
//!             the server has promised to keep. In both cases, the server finds a wrong checksum.
//! IDEA        A frame is written only after the sync of the one before it. So if a valid frame
//!             follows a wrong one, the wrong one was synced, and the disk has lost data.
//! RULES       1. The checksum covers the number of the file and that of the frame. So bytes from
//!                another file, or a frame inside a value, are never taken for a frame.
//!             2. The length in a frame is checked before anything depends on it.

use std::fmt;

/// The file whose only frame says how far the log was synced: see log.rs.
pub(super) const MARK_FILE: &str = "end";
/// The first bytes of a frame.
const MARK: [u8; 4] = *b"\xf5log";
/// The mark, the length, the number of the frame, and the checksum.
const HEAD: usize = 4 + 4 + 8 + 4;

/// The position of a damaged frame that was synced.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Rot {
    pub(crate) at: usize,
}

impl fmt::Display for Rot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the data at byte {} is damaged, but later data is intact", self.at)
    }
}

/// The frame with this content. `number` is its number in the file with the number `file`.
///
/// # Errors
/// If the content is longer than a frame can say.
pub(crate) fn frame(file: u64, number: u64, content: &[u8]) -> Result<Vec<u8>, String> {
    let length = u32::try_from(content.len())
        .map_err(|_| format!("{} bytes do not fit into one log frame", content.len()))?;
    let mut frame = Vec::with_capacity(HEAD + content.len());
    frame.extend(MARK);
    frame.extend(length.to_le_bytes());
    frame.extend(number.to_le_bytes());
    frame.extend(checksum(file, number, content).to_le_bytes());
    frame.extend(content);
    Ok(frame)
}

/// The number of bytes of frames with these contents.
pub(super) fn length(contents: &[&[u8]]) -> usize {
    contents.iter().map(|content| HEAD + content.len()).sum()
}

/// The contents of all frames in a file. Half a frame at the end is left out.
pub(crate) fn contents(file: u64, bytes: &[u8]) -> Result<Vec<&[u8]>, Rot> {
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some((number, content)) = read(file, &bytes[at..]) {
        if number != found.len() as u64 {
            break;
        }
        found.push(content);
        at += HEAD + content.len();
    }
    let next = found.len() as u64;
    let is_later =
        |from: usize| read(file, &bytes[from..]).is_some_and(|(number, _)| number > next);
    let mut marks =
        (at..bytes.len().saturating_sub(HEAD - 1)).filter(|from| bytes[*from] == MARK[0]);
    if marks.any(is_later) { Err(Rot { at }) } else { Ok(found) }
}

/// The number and the content of the frame at the beginning of these bytes.
fn read(file: u64, bytes: &[u8]) -> Option<(u64, &[u8])> {
    let rest = bytes.strip_prefix(&MARK)?;
    let (length, rest) = rest.split_first_chunk()?;
    let (number, rest) = rest.split_first_chunk()?;
    let (sum, rest) = rest.split_first_chunk()?;
    let content = rest.get(..usize::try_from(u32::from_le_bytes(*length)).ok()?)?; // rule 2
    let number = u64::from_le_bytes(*number);
    (checksum(file, number, content) == u32::from_le_bytes(*sum)).then_some((number, content))
}

/// The checksum of a frame (rule 1).
fn checksum(file: u64, number: u64, content: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&file.to_le_bytes());
    hasher.update(&number.to_le_bytes());
    hasher.update(content);
    hasher.finalize()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(number: u64) -> Vec<u8> {
        let frames = [&b"one"[..], b"", b"three"];
        (0..).zip(frames).flat_map(|(at, content)| frame(number, at, content).unwrap()).collect()
    }

    #[test]
    fn a_cut_at_any_byte_leaves_whole_frames() {
        let whole = file(7);
        let ends = [HEAD + 3, 2 * HEAD + 3, 3 * HEAD + 8];
        for length in 0..=whole.len() {
            let count = ends.iter().filter(|end| **end <= length).count();
            assert_eq!(contents(7, &whole[..length]).unwrap().len(), count, "{length} bytes");
        }
    }

    #[test]
    fn a_flipped_byte_is_rot_except_in_the_last_frame() {
        let whole = file(7);
        for at in 0..whole.len() {
            let mut bytes = whole.clone();
            bytes[at] ^= 0x40;
            let expected = if at < HEAD + 3 {
                Err(Rot { at: 0 })
            } else if at < 2 * HEAD + 3 {
                Err(Rot { at: HEAD + 3 })
            } else {
                Ok(vec![&b"one"[..], b""])
            };
            assert_eq!(contents(7, &bytes), expected, "byte {at}");
        }
    }

    #[test]
    fn frames_of_another_file_are_none() {
        assert_eq!(contents(8, &file(7)), Ok(Vec::new()));
        let inside = frame(7, 0, &file(6)).unwrap();
        assert_eq!(contents(7, &inside[..inside.len() - 1]), Ok(Vec::new()), "a value with a log");
    }
}

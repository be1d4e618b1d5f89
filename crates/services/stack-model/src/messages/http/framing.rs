//! Finds the end of an HTTP/1 body (RFC 9112), without copying any bytes.

use httparse::{InvalidChunkSize, Status};

pub(crate) const HEADERS_MAX: usize = 128;

/// Tracks how much of a body is still to come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Framing {
    /// This many bytes remain.
    Length(u64),
    /// This many bytes remain in the current chunk and its CRLF. At zero, a chunk size follows.
    Chunk(u64),
    Trailers,
    /// The body ends with the connection.
    UntilClose,
}

impl Framing {
    pub(crate) const COMPLETE: Self = Self::Length(0);

    /// Returns the number of bytes consumed, which is 0 if more are needed, and the content among
    /// them.
    pub(crate) fn consume<'a>(
        &mut self,
        bytes: &'a [u8],
    ) -> Result<(usize, &'a [u8]), InvalidChunkSize> {
        let up_to = |count| usize::try_from(count).map_or(bytes.len(), |it| it.min(bytes.len()));
        let (next, consumed, content) = match *self {
            Self::UntilClose => (*self, bytes.len(), bytes.len()),
            Self::Length(left) => {
                (Self::Length(left - up_to(left) as u64), up_to(left), up_to(left))
            }
            Self::Chunk(0) => match httparse::parse_chunk_size(bytes)? {
                Status::Partial => (*self, 0, 0),
                Status::Complete((length, 0)) => (Self::Trailers, length, 0),
                Status::Complete((length, size)) => {
                    (Self::Chunk(size.saturating_add(2)), length, 0)
                }
            },
            Self::Chunk(left) => {
                (Self::Chunk(left - up_to(left) as u64), up_to(left), up_to(left.saturating_sub(2)))
            }
            Self::Trailers => {
                let length = bytes.iter().position(|it| *it == b'\n').map_or(0, |at| at + 1);
                let is_blank = matches!(length, 1 | 2);
                (if is_blank { Self::COMPLETE } else { *self }, length, 0)
            }
        };
        *self = next;
        Ok((consumed, &bytes[..content]))
    }
}

/// Whether a response has no body, whatever its headers say.
pub fn is_bodiless(request_method: &str, status: u16) -> bool {
    request_method == "HEAD" || [204, 304].contains(&status)
}

//! RESP2 and RESP3 frames. The library decodes scalars. Aggregates are walked here, because the
//! library recurses without a limit and loses the order of maps and sets.

use redis_protocol::resp3::decode::complete::decode;
use redis_protocol::resp3::types::OwnedFrame;

use crate::protocol::decoder::{DecodeError, text_of};
use crate::text::secrets::HIDDEN;

const DEPTH_MAX: usize = 32;
const ITEMS_SHOWN: usize = 12;

pub(super) enum Frame<'a> {
    Null,
    /// The contents of a bulk string.
    Bulk(&'a [u8]),
    /// Any other scalar, still encoded.
    Scalar(&'a [u8]),
    /// The type byte and the items. A map alternates between keys and values.
    Aggregate(u8, Vec<Self>),
    Redacted,
}

enum Stop {
    Incomplete,
    Invalid,
}

/// The first frame and its length, if it is complete.
pub(super) fn parse(bytes: &[u8]) -> Result<Option<(Frame<'_>, usize)>, DecodeError> {
    let mut rest = bytes;
    match read(&mut rest, 0) {
        Ok(frame) => Ok(Some((frame, bytes.len() - rest.len()))),
        Err(Stop::Incomplete) => Ok(None),
        Err(Stop::Invalid) => Err(DecodeError),
    }
}

fn read<'a>(rest: &mut &'a [u8], depth: usize) -> Result<Frame<'a>, Stop> {
    let (start, tag) = (*rest, *rest.first().ok_or(Stop::Incomplete)?);
    if depth > DEPTH_MAX || !b"$;!=*~>%|+-:_#,(".contains(&tag) {
        return Err(Stop::Invalid);
    }
    let end = start.windows(2).position(|it| it == b"\r\n").ok_or(Stop::Incomplete)?;
    let header = &start[1..end];
    let count =
        || str::from_utf8(header).ok().and_then(|it| it.parse::<usize>().ok()).ok_or(Stop::Invalid);
    *rest = &start[end + 2..];
    match (tag, header) {
        (b'$' | b'*', b"-1") | (b'_', _) => Ok(Frame::Null),
        // A streamed string or aggregate has a terminator instead of a length.
        (b'$' | b'*' | b'~' | b'%', b"?") => {
            let terminator: &[u8] = if tag == b'$' { b";0\r\n" } else { b".\r\n" };
            let mut items = Vec::new();
            while !terminator.starts_with(&rest[..rest.len().min(terminator.len())]) {
                items.push(read(rest, depth + 1)?);
            }
            rest.split_off(..terminator.len()).ok_or(Stop::Incomplete)?;
            Ok(Frame::Aggregate(tag, items))
        }
        (b'$' | b';' | b'!' | b'=', _) => {
            let data = rest.split_off(..count()?.saturating_add(2)).ok_or(Stop::Incomplete)?;
            Ok(match tag {
                b'$' | b';' => Frame::Bulk(&data[..data.len() - 2]),
                _ => Frame::Scalar(&start[..start.len() - rest.len()]),
            })
        }
        (b'*' | b'~' | b'>' | b'%' | b'|', _) => {
            let count = count()?.saturating_mul(if matches!(tag, b'%' | b'|') { 2 } else { 1 });
            let items = (0..count).map(|_| read(rest, depth + 1)).collect::<Result<_, _>>()?;
            // Attributes are metadata about the frame that follows them.
            if tag == b'|' { read(rest, depth + 1) } else { Ok(Frame::Aggregate(tag, items)) }
        }
        _ => Ok(Frame::Scalar(&start[..end + 2])),
    }
}

impl Frame<'_> {
    pub(super) const fn is_error(&self) -> bool {
        matches!(self, Self::Scalar([b'-' | b'!', ..]))
    }

    pub(super) fn text(&self) -> String {
        let list = |items: &[Self], width: usize, separator: &str| {
            let entry = |it: &[Self]| Vec::from_iter(it.iter().map(Self::text)).join(": ");
            let more = if items.len() > width * ITEMS_SHOWN { " …" } else { "" };
            Vec::from_iter(items.chunks(width).take(ITEMS_SHOWN).map(entry)).join(separator) + more
        };
        match self {
            Self::Null => "nil".into(),
            Self::Redacted => HIDDEN.into(),
            Self::Bulk(bytes) => text_of(bytes),
            Self::Scalar(bytes) => scalar(bytes).unwrap_or_else(|| text_of(&bytes[1..])),
            Self::Aggregate(b'$', chunks) => {
                let bytes = chunks.iter().map(|it| if let Self::Bulk(it) = it { *it } else { &[] });
                text_of(&Vec::from_iter(bytes).concat())
            }
            Self::Aggregate(b'%', items) => format!("{{{}}}", list(items, 2, ", ")),
            Self::Aggregate(_, items) => format!("[{}]", list(items, 1, " ")),
        }
    }
}

fn scalar(bytes: &[u8]) -> Option<String> {
    Some(match decode(bytes).ok()??.0 {
        OwnedFrame::BlobError { data, .. }
        | OwnedFrame::SimpleString { data, .. }
        | OwnedFrame::BigNumber { data, .. }
        | OwnedFrame::VerbatimString { data, .. } => text_of(&data),
        OwnedFrame::SimpleError { data, .. } => data,
        OwnedFrame::Boolean { data, .. } => data.to_string(),
        OwnedFrame::Number { data, .. } => data.to_string(),
        OwnedFrame::Double { data, .. } => data.to_string(),
        _ => return None,
    })
}

//! The rules for frames and events, and their costs.

use splitbrain::task::{Finding, Thousandths};

use super::case::{Case, LONG_LIMIT, PIECE_MAX, Stream};
use super::format::{self, Event, FIELD_HEAD, Message, PREFIX};

#[derive(Hash)]
pub(super) enum Output {
    Frame(Vec<u8>),
    /// One run for each split of the stream.
    Runs(Vec<Decoded>),
}

#[derive(Hash, Default)]
pub(super) struct Decoded {
    /// The events of each piece, and then those of the end.
    pub(super) events: Vec<Vec<Event>>,
    /// The greatest size of the decoder between two calls.
    pub(super) held: u64,
}

pub(super) fn check(case: &Case, output: &Output) -> Option<Finding> {
    match (case, output) {
        (Case::Encode(message), Output::Frame(frame)) => {
            Some(Finding::new("FRAME-ENCODING", flaw(message, frame)?))
        }
        (Case::Decode(stream), Output::Runs(runs)) => {
            stream.splits.iter().zip(runs).find_map(|(cuts, run)| compare(&due(stream, cuts), run))
        }
        _ => None,
    }
}

/// The events that are due with each piece, and at the end.
pub(super) fn due(stream: &Stream, cuts: &[usize]) -> Vec<Vec<Event>> {
    let mut due = vec![Vec::new(); cuts.len() + 2];
    for (place, event) in format::frames(&stream.bytes, stream.limit) {
        let piece = cuts.partition_point(|cut| *cut < place.end);
        due[piece + usize::from(event == Some(Event::Truncated))].extend(event);
    }
    due
}

fn flaw(message: &Message, frame: &[u8]) -> Option<String> {
    let Some((prefix, body)) = frame.split_at_checked(PREFIX) else {
        return Some("The frame is shorter than its 4-byte length prefix.".into());
    };
    let (announced, size) = (format::number(prefix), body.len());
    if announced != size {
        return Some(format!("The frame declares a body of {announced} bytes, but has {size}."));
    }
    match format::message(body) {
        Ok(read) if read == *message => None,
        Ok(read) => Some(format!("A peer decodes a different message: {}.", Event::Message(read))),
        Err(why) => Some(format!("A peer cannot decode the frame: {why}.")),
    }
}

fn compare(due: &[Vec<Event>], run: &Decoded) -> Option<Finding> {
    let call = due.iter().zip(&run.events).position(|(due, got)| due != got)?;
    let place = match call + 1 {
        number if number == due.len() => "At the end of the stream".into(),
        number => format!("With piece {number}"),
    };
    let was_closed = due[..=call].concat().contains(&Event::TooLong);
    let (due, got) = (&due[call], &run.events[call]);
    let at = due.iter().zip(got).take_while(|(due, got)| due == got).count();
    let (id, what) = match (due.get(at), got.get(at)) {
        (Some(Event::TooLong), _) => {
            ("FRAME-LENGTH", "does not reject a length above the limit".into())
        }
        (None, Some(got)) if was_closed => ("FRAME-LENGTH", format!("returns {got} after TooLong")),
        (Some(due), None) => ("FRAME-MISSED", format!("fails to return {due}")),
        (Some(due), Some(got)) => ("FRAME-WRONG", format!("returns {got} instead of {due}")),
        (None, got) => ("FRAME-WRONG", format!("unexpectedly returns {}", got?)),
    };
    Some(Finding::new(id, format!("{place}, the decoder {what}.")))
}

pub(super) fn costs(case: &Case, output: &Output) -> Option<(&'static str, Thousandths)> {
    match (case, output) {
        (Case::Encode(Message { key, value, .. }), Output::Frame(frame)) => {
            let sizes = [size_of::<u32>(), key.len(), value.len()].into_iter().filter(|it| *it > 0);
            let needed = PREFIX + sizes.map(|size| FIELD_HEAD + size).sum::<usize>();
            Some(("extra-bytes", Thousandths(frame.len().saturating_sub(needed) as u64 * 1_000)))
        }
        (Case::Decode(stream), Output::Runs(runs)) if stream.limit == LONG_LIMIT => {
            // Shrinking joins pieces, and a decoder may hold a whole piece.
            let pieces = stream.pieces(stream.splits.first()?);
            let is_fair = pieces.iter().all(|piece| piece.len() <= PIECE_MAX);
            is_fair.then_some(("held-bytes", Thousandths(runs.first()?.held * 1_000)))
        }
        _ => None,
    }
}

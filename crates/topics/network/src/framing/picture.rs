//! The picture of an input: the frames of the stream, and the calls of the decoder.

use splitbrain_term::text::plural;

use super::case::{Case, Stream};
use super::format::{self, Event, PREFIX};
use super::rules::{self, Decoded, Output};
use crate::hex::hex;

/// The frames and the calls for which a screen has room.
const FRAMES: usize = 2;
const CALLS: usize = 3;

pub(super) fn lines(case: &Case, output: Option<&Output>, columns: usize) -> Vec<String> {
    let room = columns.saturating_sub(12) / 3;
    match (case, output) {
        (Case::Encode(message), _) => {
            let (key, value) = (message.key.len(), message.value.len());
            let mut lines = vec![
                format!("encode     {}", Event::Message(message.clone())),
                format!("           bytes in the key: {key}, in the value: {value}"),
            ];
            if let Some(Output::Frame(frame)) = output {
                lines.push(format!("returns    {}", divided(frame, room)));
            }
            lines
        }
        (Case::Decode(stream), Some(Output::Runs(runs))) => {
            [frames(stream, room), calls(stream, runs.first(), room)].concat()
        }
        (Case::Decode(stream), _) => [frames(stream, room), calls(stream, None, room)].concat(),
    }
}

fn frames(stream: &Stream, room: usize) -> Vec<String> {
    let Stream { bytes, limit, .. } = stream;
    let size = plural(bytes.len() as u64, "byte");
    let mut lines = vec![format!("The stream contains {size}. The body limit is {limit}.")];
    let frames = format::frames(bytes, *limit);
    let hidden = frames.len().saturating_sub(FRAMES);
    for (number, (place, event)) in (1..).zip(frames).skip(hidden) {
        let frame = &bytes[place];
        let meaning = match event {
            None => "a heartbeat".into(),
            Some(Event::TooLong) => format!("TooLong: {} bytes", format::number(frame)),
            Some(Event::Malformed) => {
                format!("Malformed: {}", format::message(&frame[PREFIX..]).err().unwrap_or(""))
            }
            Some(event) => event.to_string(),
        };
        lines.push(format!("frame {number:<4} {}", divided(frame, room)));
        lines.push(format!("           = {meaning}"));
    }
    lines
}

/// The last calls up to the first wrong one.
fn calls(stream: &Stream, run: Option<&Decoded>, room: usize) -> Vec<String> {
    let cuts = stream.splits.first().map_or(&[][..], |cuts| cuts);
    let (pieces, due) = (stream.pieces(cuts), rules::due(stream, cuts));
    let wrong = run.and_then(|run| due.iter().zip(&run.events).position(|(due, got)| due != got));
    let mut lines = Vec::new();
    let end = wrong.map_or(pieces.len(), |call| call + 1);
    for call in end.saturating_sub(CALLS)..end {
        let fed = |piece: &&[u8]| format!("piece {:<4} {}", call + 1, hex(piece, room));
        lines.push(pieces.get(call).map_or("close".into(), fed));
        if let Some(got) = run.and_then(|run| run.events.get(call)) {
            let events: Vec<String> = got.iter().map(Event::to_string).collect();
            let events = match &events[..] {
                [] => "nothing".into(),
                [_, _, .., last] => format!("{} events, the last is {last}", events.len()),
                _ => events.join(", "),
            };
            let mark = if wrong == Some(call) { '✗' } else { '✓' };
            lines.push(format!("           {mark} returns {events}"));
        }
    }
    let held = run.filter(|_| wrong.is_none()).map(|run| run.held);
    lines.extend(held.map(|held| format!("Between calls, the decoder buffers {held} bytes.")));
    lines
}

/// A frame with a bar after its length, and between its fields.
fn divided(frame: &[u8], room: usize) -> String {
    let (prefix, body) = frame.split_at(PREFIX.min(frame.len()));
    let fields = format::fields(body);
    let rest = &body[fields.last().map_or(0, |last| last.end)..];
    let parts = [prefix].into_iter().chain(fields.into_iter().map(|it| &body[it])).chain([rest]);
    let most = if frame.len() <= room { room } else { 7 };
    parts.filter(|it| !it.is_empty()).map(|it| hex(it, most)).collect::<Vec<_>>().join("│")
}

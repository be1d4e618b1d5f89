//! The events of a trace file. Each is one byte with its kind, followed by a few numbers.

use std::io::{self, Write};
use std::time::Duration;

use splitbrain_core::{DropReason, Event, EventId, EventKind, MessageId, OperationId, Time};

use super::bytes::{Input, VALUE_MAX, put};
use super::chunks::{Chunk, ROWS_MAX, Writer, rows};
use super::number_of;

/// The bits of the first byte, above the kind.
const SAME_TIME: u8 = 32;
const SAME_LANE: u8 = 64;
const SHORT: u8 = 128;

const REASONS: [DropReason; 4] =
    [DropReason::Loss, DropReason::Partition, DropReason::Down, DropReason::NoSuchNode];

/// The values of a kind of event, in their order in the file. An event has at most three.
type Values = [u64; 3];

/// The number of values of each kind.
const COUNTS: [usize; 21] = [3, 2, 3, 2, 2, 1, 1, 1, 1, 1, 0, 2, 0, 0, 2, 1, 1, 1, 1, 1, 2];

const SEND: u8 = 0;
const DELIVER: u8 = 1;
const DROP: u8 = 2;
const DUPLICATE: u8 = 3;

/// Whether the short form of this kind of event leaves out the value at this place.
const fn is_left_out(kind: u8, place: usize) -> bool {
    match kind {
        SEND => place == 1,
        DELIVER | DUPLICATE => true,
        DROP => place > 0,
        _ => false,
    }
}

/// The earlier values to which the numbers of an event refer.
struct Before<'a> {
    /// All events before this one, and the number of the first one in the chunk.
    events: &'a [Event],
    first: usize,
    time: u64,
    lane: u16,
    /// The message that was sent last in this chunk.
    sent: Option<MessageId>,
}

impl Before<'_> {
    /// The values that the short form leaves out, by their places. `None` if there is no short form
    /// after these events.
    fn implied(&self, kind: u8, cause: Option<EventId>) -> Option<Values> {
        if kind == SEND {
            let next = self.sent?.0.checked_add(1)?;
            return Some([0, next.into(), 0]);
        }
        let cause = cause?.index();
        let sent = self.events.get(cause).filter(|_| cause >= self.first)?;
        let EventKind::Send { to, message, .. } = sent.kind else { return None };
        let message = message.0.into();
        match kind {
            DELIVER => Some([sent.lane.into(), message, 0]),
            DROP => Some([0, to.into(), message]),
            DUPLICATE => Some([to.into(), message, 0]),
            _ => None,
        }
    }
}

pub(super) fn write(writer: &mut Writer<impl Write>, events: &[Event]) -> io::Result<()> {
    let (mut time, mut rows) = (0, Vec::new());
    for first in (0..events.len()).step_by(ROWS_MAX) {
        let end = events.len().min(first + ROWS_MAX);
        let mut before = Before { events, first, time: 0, lane: 0, sent: None };
        rows.clear();
        for at in first..end {
            // No event is earlier than the one before it.
            time = events[at].at.as_nanos().clamp(time, VALUE_MAX);
            before.events = &events[..at];
            put_event(&mut rows, &events[at], time, &mut before);
        }
        writer.rows_as_bytes(b"EVNT", first, end - first, &rows)?;
    }
    Ok(())
}

fn put_event(out: &mut Vec<u8>, event: &Event, time: u64, before: &mut Before<'_>) {
    let (kind, values) = split(event.kind, time);
    let at = before.events.len();
    let cause = event.cause.filter(|cause| cause.index() < at);
    let places = 0..COUNTS[usize::from(kind)];
    let implied = before.implied(kind, cause).filter(|implied| {
        let is_right = |place| !is_left_out(kind, place) || implied[place] == values[place];
        places.clone().all(is_right)
    });
    let bit = |bit, is_set| if is_set { bit } else { 0 };
    let same_time = bit(SAME_TIME, time == before.time);
    let same_lane = bit(SAME_LANE, event.lane == before.lane);
    out.push(kind | same_time | same_lane | bit(SHORT, implied.is_some()));
    if same_time == 0 {
        put(out, time - before.time);
    }
    if same_lane == 0 {
        put(out, event.lane.into());
    }
    put(out, cause.map_or(0, |cause| (at - cause.index()) as u64));
    for place in places.filter(|place| implied.is_none() || !is_left_out(kind, *place)) {
        put(out, values[place]);
    }
    before.note(event, time);
}

impl Before<'_> {
    fn note(&mut self, event: &Event, time: u64) {
        (self.time, self.lane) = (time, event.lane);
        if let EventKind::Send { message, .. } = event.kind {
            self.sent = Some(message);
        }
    }
}

pub(super) fn read(chunk: &Chunk<'_>, events: &mut Vec<Event>) -> Result<(), String> {
    let first = events.len();
    let (mut time, mut lane, mut sent) = (0, 0, None);
    rows(chunk, first, |input| {
        let mut before = Before { events, first, time, lane, sent };
        let event = event(input, &before)?;
        before.note(&event, event.at.as_nanos());
        (time, lane, sent) = (before.time, before.lane, before.sent);
        events.push(event);
        Some(())
    })
}

fn event(input: &mut Input<'_>, before: &Before<'_>) -> Option<Event> {
    let head = input.byte()?;
    let kind = head & (SAME_TIME - 1);
    let since = if head & SAME_TIME == 0 { input.value()? } else { 0 };
    let time = before.time.checked_add(since).filter(|time| *time <= VALUE_MAX)?;
    let lane = if head & SAME_LANE == 0 { input.small()? } else { before.lane };
    let cause = match input.number()? {
        0 => None,
        back => {
            let cause = before.events.len().checked_sub(back as usize)?;
            Some(EventId(u32::try_from(cause).ok()?))
        }
    };
    let is_short = head & SHORT != 0;
    let mut values = if is_short { before.implied(kind, cause)? } else { Values::default() };
    let count = *COUNTS.get(usize::from(kind))?;
    for (place, value) in values.iter_mut().enumerate().take(count) {
        if !is_short || !is_left_out(kind, place) {
            *value = input.value()?;
        }
    }
    Some(Event { at: Time::from_nanos(time), lane, cause, kind: joined(kind, values, time)? })
}

/// The kind of an event as a number, and its values.
fn split(kind: EventKind, time: u64) -> (u8, Values) {
    let values = |kind: u8, one: u32, two: u32| (kind, [one.into(), two.into(), 0]);
    match kind {
        EventKind::Send { to, message, source } => {
            let source = source.map_or(0, |text| u64::from(text) + 1);
            (SEND, [to.into(), message.0.into(), source])
        }
        EventKind::Deliver { from, message } => values(DELIVER, from.into(), message.0),
        EventKind::Drop { to, message, reason } => {
            (DROP, [number_of(&REASONS, &reason), to.into(), message.0.into()])
        }
        EventKind::Duplicate { to, message } => values(DUPLICATE, to.into(), message.0),
        EventKind::TimerSet { timer, expires_ns } => {
            (4, [timer.into(), expires_ns.as_nanos().saturating_sub(time), 0])
        }
        EventKind::TimerFire { timer } => values(5, timer, 0),
        EventKind::Invoke { operation } => values(6, operation.0, 0),
        EventKind::Complete { operation } => values(7, operation.0, 0),
        EventKind::Sync { writes } => values(8, writes, 0),
        EventKind::Synced { writes } => values(9, writes, 0),
        EventKind::Start => values(10, 0, 0),
        EventKind::Crash { why, lost } => values(11, why, lost),
        EventKind::Pause => values(12, 0, 0),
        EventKind::Resume => values(13, 0, 0),
        EventKind::FaultBegin { injection, text } => values(14, injection, text),
        EventKind::FaultEnd { injection } => values(15, injection, 0),
        EventKind::Note { text } => values(16, text, 0),
        EventKind::Role { text } => values(17, text, 0),
        EventKind::Violated { text } => values(18, text, 0),
        EventKind::Reached { text } => values(19, text, 0),
        EventKind::Agree { rule, fact } => values(20, rule, fact),
    }
}

/// The kind of an event from its number and its values.
fn joined(kind: u8, values: Values, time: u64) -> Option<EventKind> {
    let small = |place: usize| u16::try_from(values[place]).ok();
    let number = |place: usize| u32::try_from(values[place]).ok();
    let message = |place: usize| number(place).map(MessageId);
    let one = number(0);
    Some(match kind {
        SEND => {
            let source = values[2].checked_sub(1).map(u32::try_from).transpose().ok()?;
            EventKind::Send { to: small(0)?, message: message(1)?, source }
        }
        DELIVER => EventKind::Deliver { from: small(0)?, message: message(1)? },
        DROP => {
            let reason = *REASONS.get(usize::from(small(0)?))?;
            EventKind::Drop { to: small(1)?, message: message(2)?, reason }
        }
        DUPLICATE => EventKind::Duplicate { to: small(0)?, message: message(1)? },
        4 => {
            let expires_ns = Time::from_nanos(time) + Duration::from_nanos(values[1]);
            EventKind::TimerSet { timer: one?, expires_ns }
        }
        5 => EventKind::TimerFire { timer: one? },
        6 => EventKind::Invoke { operation: OperationId(one?) },
        7 => EventKind::Complete { operation: OperationId(one?) },
        8 => EventKind::Sync { writes: one? },
        9 => EventKind::Synced { writes: one? },
        10 => EventKind::Start,
        11 => EventKind::Crash { why: one?, lost: number(1)? },
        12 => EventKind::Pause,
        13 => EventKind::Resume,
        14 => EventKind::FaultBegin { injection: one?, text: number(1)? },
        15 => EventKind::FaultEnd { injection: one? },
        16 => EventKind::Note { text: one? },
        17 => EventKind::Role { text: one? },
        18 => EventKind::Violated { text: one? },
        19 => EventKind::Reached { text: one? },
        20 => EventKind::Agree { rule: one?, fact: number(1)? },
        _ => return None,
    })
}

//! Tests that a written file can be read back, and that no input makes the reader panic.

use splitbrain_core::{DropReason, Event, EventId, EventKind, MessageId, OperationId, Rng};

use super::bytes::VALUE_MAX;
use super::*;

/// Draws a number that is mostly small, and sometimes as large as `max`.
fn some(rng: &mut Rng, max: u64) -> u64 {
    let bits = rng.below(64);
    (rng.next_u64() >> bits).min(max)
}

fn number(rng: &mut Rng) -> u32 {
    u32::try_from(some(rng, u32::MAX.into())).unwrap()
}

fn text(rng: &mut Rng) -> String {
    let words = ["", "Append", "ü", "\u{0}\u{202e}", "</script>", "a longer text, with a comma"];
    (*rng.pick(&words)).to_string()
}

const fn is_send(event: &Event) -> bool {
    matches!(event.kind, EventKind::Send { .. })
}

fn kind(rng: &mut Rng, at: Time, known: &[Event]) -> EventKind {
    let (one, two, lane) = (number(rng), number(rng), u16::try_from(some(rng, 9)).unwrap());
    let message = MessageId(match rng.below(3) {
        0 => one,
        _ => u32::try_from(known.iter().filter(|event| is_send(event)).count()).unwrap(),
    });
    let operation = OperationId(one);
    let reasons =
        [DropReason::Loss, DropReason::Partition, DropReason::Down, DropReason::NoSuchNode];
    match rng.below(21) {
        0 => EventKind::Send { to: lane, message, source: (two > 9).then_some(two) },
        1 => EventKind::Deliver { from: lane, message },
        2 => EventKind::Drop { to: lane, message, reason: *rng.pick(&reasons) },
        3 => EventKind::Duplicate { to: lane, message },
        4 => EventKind::TimerSet { timer: one, expires_ns: at + Duration::from_nanos(two.into()) },
        5 => EventKind::TimerFire { timer: one },
        6 => EventKind::Invoke { operation },
        7 => EventKind::Complete { operation },
        8 => EventKind::Sync { writes: one },
        9 => EventKind::Synced { writes: one },
        10 => EventKind::Start,
        11 => EventKind::Crash { why: one, lost: two },
        12 => EventKind::Pause,
        13 => EventKind::Resume,
        14 => EventKind::FaultBegin { injection: one, text: two },
        15 => EventKind::FaultEnd { injection: one },
        16 => EventKind::Note { text: one },
        17 => EventKind::Role { text: one },
        18 => EventKind::Violated { text: one },
        19 => EventKind::Reached { text: one },
        _ => EventKind::Agree { rule: one, fact: two },
    }
}

/// A run without sense, but in order of time.
fn senseless(seed: u64, events: u64) -> Trace {
    let mut rng = Rng::new(seed);
    let mut trace = Trace { digest: rng.next_u64(), ..Trace::default() };
    for _ in 0..rng.below(20) {
        trace.lanes.push(Lane { name: text(&mut rng), kind: *rng.pick(&LANE_KINDS) });
        trace.texts.push(text(&mut rng));
        trace.messages.push(MessageText { label: text(&mut rng), body: text(&mut rng) });
        let invoked = Time::from_nanos(some(&mut rng, VALUE_MAX));
        let lasted = Duration::from_nanos(some(&mut rng, VALUE_MAX - 1));
        trace.operations.push(Described {
            process: ProcessId(number(&mut rng)),
            node: NodeId(u16::try_from(some(&mut rng, u16::MAX.into())).unwrap()),
            request: text(&mut rng),
            answer: text(&mut rng),
            invoked,
            completed: (rng.below(3) > 0).then(|| invoked + lasted),
            end: *rng.pick(&ENDS),
        });
    }
    let mut at = Time::ZERO;
    for id in 0..events {
        at += Duration::from_nanos(some(&mut rng, 1 << 30) * rng.below(2));
        let cause = id.checked_sub(1 + some(&mut rng, 9_000));
        trace.events.push(Event {
            at,
            lane: u16::try_from(some(&mut rng, 9)).unwrap(),
            cause: cause.map(|cause| EventId(u32::try_from(cause).unwrap())),
            kind: kind(&mut rng, at, &trace.events),
        });
    }
    trace
}

fn written(trace: &Trace) -> Vec<u8> {
    let mut file = Vec::new();
    write(&About::default(), trace, &mut file).unwrap();
    file
}

#[test]
fn what_is_written_is_read_back() {
    for seed in 0..300 {
        let trace = senseless(seed, if seed == 0 { 10_000 } else { seed });
        let read = TraceFile::read(&written(&trace)).unwrap();
        assert_eq!((read.missing, &read.trace), (None, &trace), "seed {seed}");
        assert_eq!(about(&written(&trace)[..]), Some(read.about));
    }
}

#[test]
fn without_bodies_the_rest_stays() {
    let mut trace = senseless(7, 50);
    trace.messages.push(MessageText { label: "Put".into(), body: "Put { x: 1 }".into() });
    let read = TraceFile::read(&without_bodies(&written(&trace))).unwrap();
    trace.messages.iter_mut().for_each(|message| message.body.clear());
    assert_eq!((read.missing, read.trace), (None, trace));
}

#[test]
fn a_file_that_was_cut_short_is_read_as_far_as_it_goes() {
    let trace = senseless(11, 10_000);
    let file = written(&trace);
    let mut seen = Vec::new();
    for length in (0..file.len()).step_by(499) {
        let Some(read) = TraceFile::read(&file[..length]) else {
            assert!(length < MAGIC.len());
            continue;
        };
        assert_eq!(read.missing.as_deref(), Some("the file is truncated"), "at {length}");
        assert!(trace.events.starts_with(&read.trace.events), "at {length}");
        seen.push(read.trace.events.len());
    }
    seen.dedup();
    assert_eq!(seen, [0, 4_096, 8_192]);
}

#[test]
fn a_damaged_file_is_read_without_a_panic() {
    let file = written(&senseless(3, 500));
    let mut rng = Rng::new(3);
    for _ in 0..2_000 {
        let mut damaged = file.clone();
        let at = usize::try_from(rng.below(file.len() as u64)).unwrap();
        damaged[at] ^= 1 << rng.below(8);
        let read = TraceFile::read(&damaged);
        assert!(read.is_none_or(|read| read.missing.is_some()), "byte {at} is not noticed");
    }
}

/// The rows are wrong, but the checksums are right.
#[test]
fn a_malformed_chunk_is_named() {
    let read = |tag: &[u8; 4], payload: &[u8]| {
        let mut file = Vec::new();
        Writer::new(&mut file).unwrap().chunk(tag, payload).unwrap();
        TraceFile::read(&file).unwrap().missing.unwrap()
    };
    assert_eq!(read(b"TEXT", &[]), "a TEXT chunk has no rows");
    assert_eq!(read(b"TEXT", &[7, 0]), "rows 0 to 7 of TEXT are missing");
    assert_eq!(read(b"TEXT", &[0, 2, 1, b'a']), "row 1 of TEXT is malformed");
    assert_eq!(read(b"TEXT", &[0, 0, 0]), "a TEXT chunk is too long");
    assert_eq!(read(b"EVNT", &[0, 1, 31 | 96, 0]), "row 0 of EVNT is malformed");
    assert_eq!(read(b"EVNT", &[0, 1, 10 | 96, 1]), "row 0 of EVNT is malformed");
    assert_eq!(read(b"NEWS", &[1, 2, 3]), "the file is truncated");
    assert!(read(b"INFO", b"{").starts_with("the INFO chunk is malformed: EOF"));
}

/// A million messages could share one label of a megabyte.
#[test]
fn copies_of_a_label_take_no_more_memory_than_the_file_allows() {
    let mut file = Vec::new();
    let mut writer = Writer::new(&mut file).unwrap();
    writer.rows(b"LABL", &["x".repeat(100_000)], |out, text| put_text(out, text)).unwrap();
    writer.rows(b"MESG", &[0; 1_000], |out, label| put(out, *label)).unwrap();
    let read = TraceFile::read(&file).unwrap();
    assert_eq!(read.missing.as_deref(), Some("row 64 of MESG is malformed"));
}

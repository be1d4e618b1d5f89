//! Frames and events that the judge must accept, and those that it must refuse.

use super::case::Stream;
use super::*;

const FRAME: &[u8] = b"\0\0\0\x0b\x01\0\x04\0\0\x01\x02\x02\0\x01x";

fn message() -> Message {
    Message { id: 258, key: "x".into(), value: Vec::new() }
}

#[test]
fn any_frame_with_the_message_is_right() {
    let is_right =
        |it: &[u8]| rules::check(&Case::Encode(message()), &Output::Frame(it.into())).is_none();
    assert!(is_right(FRAME));
    assert!(is_right(b"\0\0\0\x0e\x03\0\0\x02\0\x01x\x01\0\x04\0\0\x01\x02"));
    for at in 0..FRAME.len() {
        let mut changed = FRAME.to_vec();
        changed[at] ^= 0x80;
        assert!(!is_right(&changed) && !is_right(&FRAME[..at]), "{at}");
    }
}

#[test]
fn an_event_is_due_with_its_last_byte() {
    use Event::{Malformed, TooLong, Truncated};
    let check = |bytes: &[u8], limit, events: [&[Event]; 3], id: Option<&str>| {
        let case = Case::Decode(Stream { limit, bytes: bytes.into(), splits: vec![vec![4]] });
        let output = Output::Runs(vec![Decoded { events: events.map(Vec::from).into(), held: 0 }]);
        assert_eq!(rules::check(&case, &output).as_ref().map(|it| &*it.id), id);
    };
    let it = &[Event::Message(message())];
    check(FRAME, 11, [&[], it, &[]], None);
    check(FRAME, 11, [&[], &[], it], Some("FRAME-MISSED"));
    check(FRAME, 11, [&[], &[Malformed], &[]], Some("FRAME-WRONG"));
    check(FRAME, 10, [&[TooLong], &[], &[]], None);
    check(FRAME, 10, [&[], &[TooLong], &[]], Some("FRAME-LENGTH"));
    check(FRAME, 10, [&[TooLong], &[], &[Truncated]], Some("FRAME-LENGTH"));
    check(&FRAME[..9], 11, [&[], &[], &[Truncated]], None);
    check(b"\0\0\0\0\0\0\0\x01\x01", 11, [&[], &[Malformed], &[]], None);
}

#[test]
fn smaller_streams_have_no_empty_piece_and_fit_on_a_screen() {
    for seed in 0..200 {
        let mut next = Some(Case::draw(Draw::varied(seed)));
        while let Some(case) = next {
            if let Case::Decode(stream) = &case {
                assert!(stream.pieces(&stream.splits[0]).iter().all(|piece| !piece.is_empty()));
            }
            assert!(picture::lines(&case, None, 78).len() <= 12);
            next = case.smaller().pop();
        }
    }
}

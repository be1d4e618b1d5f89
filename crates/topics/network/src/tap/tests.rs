//! The judge against the recorded answers of Linux, and against damaged copies of them.

use super::case::RECORDED;
use super::wire::Card;
use super::*;

fn judged(frame: &[u8], answer: Option<&[u8]>) -> Option<String> {
    rules::check(Card::RECORDED, frame, answer).map(|finding| finding.id.into())
}

#[test]
fn the_judge_agrees_with_linux() {
    assert_eq!(RECORDED.len(), 21);
    for (case::Frame { origin, bytes }, answer) in &*RECORDED {
        let (right, wrong, id) = match &answer[..] {
            [] => (None, Some(&bytes[..]), "PACKET-UNWANTED"),
            answer => (Some(answer), None, "PACKET-UNANSWERED"),
        };
        assert_eq!(judged(bytes, right), None, "{origin}");
        assert_eq!(judged(bytes, wrong).as_deref(), Some(id), "{origin}");
    }
}

#[test]
fn every_byte_of_an_answer_counts() {
    for (frame, answer) in &*RECORDED {
        for at in 0..answer.len() {
            let mut changed = answer.clone();
            changed[at] ^= 1 << (at % 8);
            for wrong in [&changed, &answer[..at]] {
                assert!(judged(&frame.bytes, Some(wrong)).is_some(), "{}, {at}", frame.origin);
                assert!(dissect::lines("out", wire::Device::Tap, Some(wrong)).len() <= 4);
            }
        }
    }
}

#[test]
fn the_answer_to_another_ping_is_wrong() {
    assert_eq!(judged(&RECORDED[1].0.bytes, Some(&RECORDED[2].1)).unwrap(), "PACKET-WRONG");
}

#[test]
fn no_input_is_its_own_answer() {
    for Case { card, frames } in (0..100).map(Draw::varied).map(Case::draw) {
        for frame in frames {
            assert!(rules::check(card, &frame.bytes, Some(&frame.bytes)).is_some());
            assert!(dissect::lines("in", card.device, Some(&frame.bytes)).len() <= 4);
        }
    }
}

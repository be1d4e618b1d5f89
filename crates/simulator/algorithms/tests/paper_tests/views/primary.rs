//! The primary, which answers only when all its backups agree.

use splitbrain_algorithms::views::Primary;
use splitbrain_algorithms::views::primary::Message;
use splitbrain_algorithms::views::replica::Entry;
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{NodeId, Time, ms};

use super::{READ, history, id, view, write};
use crate::stage::{Stage, sent, synced_first};

fn copy(view: u64, start: usize, entries: &[Entry]) -> Message {
    Message::Copy { view, start, entries: entries.to_vec(), sent: Time::ZERO }
}

fn ask(sequence: u32, request: Request) -> Message {
    Message::Ask { id: id(sequence), request }
}

fn stored(view: u64, length: usize) -> Message {
    Message::Stored { view, length, sent: Time::ZERO }
}

fn answer(sequence: u32, response: Response) -> Message {
    Message::Answer { id: id(sequence), answer: Ok(response) }
}

#[test]
fn primary_rule_1_a_write_is_answered_when_all_have_it() {
    let mut primary = Stage::<Primary>::boot(1, 4);
    let effects = primary.message(0, ask(1, write(1)));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(2, copy(1, 0, &history(1))), (3, copy(1, 0, &history(1)))]);
    assert_eq!(sent(&primary.message(2, stored(1, 1))), []);
    let told = sent(&primary.message(3, stored(1, 1)));
    assert_eq!(told, [(0, answer(1, Response::WriteOk))]);
    let again = sent(&primary.message(0, ask(1, write(1))));
    assert_eq!((again.last(), primary.cx.disk.log().len()), (told.last(), 1), "told again");
}

#[test]
fn primary_rule_2_read_waits_for_fresh_acknowledgements() {
    let mut primary = Stage::<Primary>::boot(1, 4);
    primary.message(0, ask(1, write(1)));
    primary.message(2, stored(1, 1));
    primary.message(3, stored(1, 1));
    let later = Time::ZERO + ms(5);
    primary.cx.wind(later, later);
    assert_eq!(sent(&primary.message(0, ask(2, READ))).len(), 2, "is this still the primary?");
    let since = Message::Stored { view: 1, length: 1, sent: later };
    assert_eq!(sent(&primary.message(2, since.clone())), []);
    assert_eq!(sent(&primary.message(3, stored(1, 1))), [], "that was asked before");
    let told = [(0, answer(2, Response::ReadOk { value: 1 }))];
    assert_eq!(sent(&primary.message(3, since)), told);
}

#[test]
fn primary_rule_3_a_backup_refuses_the_primary_of_another_view() {
    let mut backup = Stage::<Primary>::boot(2, 4);
    let effects = backup.message(1, copy(1, 0, &history(1)));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(1, stored(1, 1))]);
    backup.message(0, Message::Now { view: view(2, [(2, 1), (3, 1)]) });
    assert_eq!(sent(&backup.message(1, copy(1, 1, &history(2)[1..]))), []);
}

#[test]
fn primary_rule_4_a_backup_drops_what_the_new_primary_does_not_have() {
    let mut backup = Stage::<Primary>::boot(3, 4);
    backup.message(1, copy(1, 0, &history(3)));
    backup.message(0, Message::Now { view: view(2, [(2, 1), (3, 1)]) });
    let mut entries = history(4);
    entries.remove(2);
    assert_eq!(sent(&backup.message(2, copy(2, 0, &entries))), [(2, stored(2, 3))]);
    assert_eq!(backup.cx.disk.log(), entries);
}

#[test]
fn primary_rule_5_new_member_is_empty_until_it_catches_up() {
    let mut back = Stage::<Primary>::boot(2, 4);
    back.message(1, copy(1, 0, &history(3)));
    back.message(0, Message::Now { view: view(3, [(3, 1), (2, 3)]) });
    assert_eq!((back.cx.disk.log().len(), back.cx.disk.get().whole), (0, false));
    back.message(3, copy(3, 0, &history(1)));
    assert_eq!(back.cx.disk.get().whole_since(NodeId(2)), Some(3));
}

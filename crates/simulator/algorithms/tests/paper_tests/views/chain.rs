//! Chain replication.

use splitbrain_algorithms::views::Chain;
use splitbrain_algorithms::views::chain::{Message, Timer};
use splitbrain_algorithms::views::replica::Entry;
use splitbrain_algorithms::views::service::{LEASE, View};
use splitbrain_core::Time;
use splitbrain_core::workload::lin_kv::{Request, Response};

use super::{READ, history, id, view, write};
use crate::stage::{Stage, sent, synced_first};

fn ask(sequence: u32, request: Request) -> Message {
    Message::Ask { id: id(sequence), request }
}

fn pass(start: usize, entries: &[Entry]) -> Message {
    Message::Pass { view: 1, start, entries: entries.to_vec() }
}

fn answer(sequence: u32, response: Response) -> Message {
    Message::Answer { id: id(sequence), answer: Ok(response) }
}

fn lease(view: View) -> Message {
    Message::Lease { view, asked: Time::ZERO }
}

/// The server at this position in a chain of three, which ends with n4.
fn server(place: u16) -> Stage<Chain> {
    Stage::boot(place, 4)
}

#[test]
fn s3_head_orders_and_deduplicates_writes() {
    let mut head = server(1);
    let effects = head.message(0, ask(1, write(1)));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(2, pass(0, &history(1)))]);
    assert_eq!(sent(&head.message(0, ask(1, write(1)))), [], "it is known");
    assert_eq!(sent(&head.message(0, ask(2, write(2)))), [(2, pass(1, &history(2)[1..]))]);
    assert_eq!(sent(&server(2).message(0, ask(1, write(1)))), [], "not the head");
}

#[test]
fn s3_1_server_persists_before_forwarding() {
    let mut middle = server(2);
    let effects = middle.message(1, pass(0, &history(2)));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(3, pass(0, &history(2)))]);
    assert_eq!(sent(&middle.message(1, pass(3, &history(1)))), [], "there is a gap");
    assert_eq!(middle.reboot().cx.disk.log(), history(2));
}

#[test]
fn s3_tail_acknowledges_fully_replicated_writes() {
    let mut tail = server(3);
    let told = sent(&tail.message(2, pass(0, &history(1))));
    assert_eq!(told, [(0, answer(1, Response::WriteOk))]);
    assert_eq!(sent(&tail.message(2, pass(0, &history(1)))), [], "it has it");
    let again = sent(&tail.message(0, ask(1, write(1))));
    assert_eq!(again, told, "the answer was lost");
}

#[test]
fn rule_7_the_tail_answers_reads_while_its_lease_lasts() {
    let mut tail = server(3);
    tail.message(2, pass(0, &history(1)));
    assert_eq!(sent(&tail.message(0, ask(2, READ))), [], "it has no lease");
    tail.message(0, lease(View::first(4)));
    let told = [(0, answer(2, Response::ReadOk { value: 1 }))];
    assert_eq!(sent(&tail.message(0, ask(2, READ))), told);
    tail.cx.wind(Time::ZERO + LEASE, Time::ZERO);
    assert_eq!(sent(&tail.message(0, ask(2, READ))), [], "it has run out");
}

#[test]
fn s3_1_lagging_successor_receives_missing_entries() {
    let mut head = server(1);
    head.message(0, ask(1, write(1)));
    head.message(0, ask(2, write(2)));
    head.message(0, lease(view(2, [(1, 1), (3, 1)]))); // n3 was removed
    let stored = |length| Message::Stored { view: 2, length };
    let missing = |start| {
        let entries = history(2)[start..].to_vec();
        vec![(3, Message::Pass { view: 2, start, entries })]
    };
    assert_eq!(sent(&head.message(3, stored(1))), missing(1));
    assert_eq!(sent(&head.message(3, stored(2))), []);
    assert_eq!(sent(&head.message(3, stored(0))), missing(0));
}

#[test]
fn s3_1_new_member_starts_empty() {
    let mut back = server(2);
    back.message(1, pass(0, &history(2)));
    back.message(0, lease(view(3, [(1, 1), (3, 1), (2, 3)])));
    let signs = |whole, length| {
        let alive = Message::Alive { whole, asked: Time::ZERO };
        vec![(0, alive), (3, Message::Stored { view: 3, length })]
    };
    assert_eq!(sent(&back.timer(Timer::Tick)), signs(None, 0));
    assert_eq!(sent(&back.message(0, ask(1, write(1)))), [], "it does not answer yet");
    back.message(3, Message::Pass { view: 3, start: 0, entries: history(1) });
    assert_eq!(sent(&back.reboot().timer(Timer::Tick)), signs(Some(3), 1));
}

#[test]
fn rule_6_messages_from_other_views_are_rejected() {
    let mut tail = server(3);
    tail.message(0, lease(view(2, [(1, 1), (3, 1)])));
    assert_eq!(sent(&tail.message(2, pass(0, &history(1)))), []);
    assert_eq!(*tail.reboot().cx.disk.log(), []);
}

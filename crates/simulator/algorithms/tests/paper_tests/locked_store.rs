//! Read-modify-write cycles protected by leases and fencing tokens.

use std::collections::BTreeMap;

use splitbrain_algorithms::locked_store::{LockedStore, Message, Timer};
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{ErrorCode, Time};

use crate::stage::{Stage, replies, sent, synced_first};

const WRITE: Request = Request::Write { key: 0, value: 7 };

const fn time(millis: u64) -> Time {
    Time::from_nanos(millis * 1_000_000)
}

fn acquire(millis: u64) -> Message {
    Message::Acquire { asked: time(millis) }
}

fn granted(token: u64, millis: u64) -> Message {
    Message::Granted { token, asked: time(millis) }
}

fn values(value: u64) -> BTreeMap<u64, u64> {
    BTreeMap::from([(0, value)])
}

fn advance_to(node: &mut Stage<LockedStore>, millis: u64) {
    node.cx.wind(time(millis), time(millis));
}

/// [gray1989 §2] A lease is a lock that expires.
#[test]
fn s2_lock_has_one_holder_at_a_time() {
    let mut lock = Stage::<LockedStore>::boot(0, 5);
    let effects = lock.message(2, acquire(0));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(2, granted(1, 0))]);
    assert_eq!(sent(&lock.message(2, acquire(0))), [(2, granted(1, 0))], "it asks again");
    assert_eq!(sent(&lock.message(3, acquire(0))), []);
    advance_to(&mut lock, 150);
    assert_eq!(sent(&lock.message(3, acquire(149))), [(3, granted(2, 149))]);
    lock.message(3, Message::Release { token: 2 });
    let mut lock = lock.reboot();
    assert_eq!(sent(&lock.message(4, acquire(0))), [(4, granted(3, 0))]);
}

#[test]
fn lock_rule_2_holder_measures_lease_from_its_request() {
    let mut holder = Stage::<LockedStore>::boot(2, 5);
    assert_eq!(sent(&holder.request(WRITE)), [(0, acquire(0))]);
    assert_eq!(sent(&holder.message(0, granted(1, 0))), [(1, Message::Load { token: 1 })]);
    advance_to(&mut holder, 150);
    let late = sent(&holder.message(1, Message::Loaded { token: 1, values: values(1) }));
    assert_eq!(late, [(0, Message::Release { token: 1 }), (0, acquire(150))]);
}

#[test]
fn lock_rule_3_store_rejects_stale_tokens_after_a_crash() {
    let mut store = Stage::<LockedStore>::boot(1, 5);
    store.message(2, Message::Load { token: 1 });
    synced_first(&store.message(3, Message::Load { token: 2 }));
    let mut store = store.reboot();
    let save = |token| Message::Save { token, values: values(token) };
    assert_eq!(sent(&store.message(2, save(1))), [(2, Message::Refused { token: 1 })]);
    assert_eq!(sent(&store.message(3, save(2))), [(3, Message::Saved { token: 2 })]);
    assert_eq!(
        sent(&store.message(2, Message::Load { token: 1 })),
        [(2, Message::Refused { token: 1 })]
    );
}

#[test]
fn lock_rule_4_rejected_write_has_unknown_outcome() {
    for (answer, expected) in [
        (Message::Saved { token: 1 }, Ok(Response::WriteOk)),
        (Message::Refused { token: 1 }, Err(ErrorCode::TIMEOUT.0)),
    ] {
        let mut holder = Stage::<LockedStore>::boot(2, 5);
        holder.request(WRITE);
        holder.message(0, granted(1, 0));
        let saved = sent(&holder.message(1, Message::Loaded { token: 1, values: values(1) }));
        assert_eq!(saved, [(1, Message::Save { token: 1, values: values(7) })]);
        assert_eq!(sent(&holder.timer(Timer::Retry)), saved, "it is sent again");
        assert_eq!(replies(&holder.message(1, answer)), [expected]);
    }
    assert!(!ErrorCode::TIMEOUT.is_definite());
}

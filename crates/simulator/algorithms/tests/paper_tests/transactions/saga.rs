//! Sagas.

use splitbrain_algorithms::transactions::saga::{Message, Timer, Work};
use splitbrain_algorithms::transactions::{Saga, Txn};
use splitbrain_core::ErrorCode;
use splitbrain_core::workload::pn_counter;

use super::txn_id;
use crate::stage::{Stage, replies, sent, synced_first};

const SAGA: Txn = txn_id(1, 1);

const fn order(work: Work) -> Message {
    Message::Order { saga: SAGA, work }
}

const fn answer(work: Work, done: bool) -> Message {
    Message::Answer { saga: SAGA, work, done }
}

/// Returns n2 as a coordinator that has booked a seat locally and is waiting for one from n3.
fn half_booked() -> Stage<Saga> {
    let mut node = Stage::boot(1, 4);
    let effects = node.request(pn_counter::Request::Add { delta: 3 });
    synced_first(&effects);
    assert_eq!(sent(&effects), [(1, order(Work::Book))]);
    assert_eq!(sent(&node.message(1, answer(Work::Book, true))), [(2, order(Work::Book))]);
    assert_eq!(sent(&node.message(1, answer(Work::Book, true))), [], "it was confirmed before");
    node
}

/// [garcia1987 §4] All executed steps are compensated, the newest first.
#[test]
fn rule_1_rejection_compensates_earlier_steps() {
    let mut node = half_booked();
    let effects = node.message(2, answer(Work::Book, false));
    assert_eq!(sent(&effects), [(1, order(Work::Cancel))]);
    assert_eq!(replies(&effects), [Err(ErrorCode::ABORT.0)]);
    assert_eq!(sent(&node.timer(Timer::Order(SAGA))), [(1, order(Work::Cancel))], "rule 4");
    assert_eq!(sent(&node.message(1, answer(Work::Cancel, true))), []);
    assert_eq!(sent(&node.timer(Timer::Order(SAGA))), []);
}

/// [garcia1987 §4] After a crash, the saga rolls back, including the step that was in progress.
#[test]
fn rule_2_rolls_back_after_a_crash() {
    let mut node = half_booked().reboot();
    assert_eq!(sent(&node.timer(Timer::Order(SAGA))), [(2, order(Work::Cancel))]);
    assert_eq!(sent(&node.message(2, answer(Work::Cancel, true))), [(1, order(Work::Cancel))]);
}

/// [garcia1987 §5] After the step that cannot be undone, the saga only goes forward.
#[test]
fn rule_3_irreversible_step_is_resumed_after_a_crash() {
    let mut node = half_booked();
    let counts = order(Work::Count(3));
    assert_eq!(sent(&node.message(2, answer(Work::Book, true))), [(0, counts.clone())]);
    let mut node = node.reboot();
    assert_eq!(sent(&node.timer(Timer::Order(SAGA))), [(0, counts)]);
}

#[test]
fn rule_5_a_compensation_may_overtake_its_step() {
    let mut node = Stage::<Saga>::boot(2, 4);
    synced_first(&node.message(1, order(Work::Cancel)));
    let mut node = node.reboot();
    assert_eq!(sent(&node.message(1, order(Work::Book))), [(1, answer(Work::Book, false))]);
}

#[test]
fn rule_4_bank_deduplicates_retries() {
    let mut node = Stage::<Saga>::boot(0, 4);
    for _ in 0..2 {
        let effects = node.message(1, order(Work::Count(3)));
        assert_eq!(sent(&effects), [(1, answer(Work::Count(3), true))]);
        node = node.reboot();
    }
    let sum = Message::Sum { read: txn_id(2, 1), value: 3 };
    assert_eq!(sent(&node.message(2, Message::Ask { read: txn_id(2, 1) })), [(2, sum)]);
}

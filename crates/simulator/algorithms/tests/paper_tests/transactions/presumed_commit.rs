//! Two-phase commit with presumed commit.

use splitbrain_algorithms::transactions::PresumedCommit;
use splitbrain_algorithms::transactions::presumed_commit::{Changes, Message, No, Timer};
use splitbrain_core::workload::bank::{Request, Response};
use splitbrain_core::{Effect, ErrorCode};

use super::txn_id;
use crate::stage::{Stage, replies, sent, synced_first};

fn prepare(number: u64, account: u64, change: i64) -> Message {
    Message::Prepare { txn: txn_id(0, number), changes: Changes::from([(account, change)]) }
}

const fn vote(number: u64, no: Option<No>) -> Message {
    Message::Vote { txn: txn_id(0, number), no }
}

const fn decide(number: u64, commit: bool) -> Message {
    Message::Decide { txn: txn_id(0, number), commit }
}

/// A coordinator that keeps account 0, and has begun a transfer of 5 to account 1.
fn begun() -> (Stage<PresumedCommit>, Vec<Effect<PresumedCommit>>) {
    let mut node = Stage::boot(0, 3);
    let effects = node.request(Request::Transfer { from: 0, to: 1, amount: 5 });
    (node, effects)
}

/// [mohan1986 §4] After a crash, the coordinator still knows which participants it has asked.
#[test]
fn rule_1_participants_are_persisted_before_prepare() {
    let (node, effects) = begun();
    synced_first(&effects);
    assert_eq!(sent(&effects), [(0, prepare(1, 0, -5)), (1, prepare(1, 1, 5))]);
    let mut node = node.reboot();
    assert_eq!(sent(&node.message(1, Message::Ask { txn: txn_id(0, 1) })), [(1, decide(1, false))]);
    let actual = sent(&node.timer(Timer::Confirmations(txn_id(0, 1))));
    assert_eq!(actual, [(0, decide(1, false)), (1, decide(1, false))]);
}

/// [gray1978 §5.8.3.3] A yes vote is binding and locks the account.
#[test]
fn rules_2_and_6_prepared_participant_holds_locks_until_decision() {
    let mut node = Stage::<PresumedCommit>::boot(1, 3);
    let effects = node.message(0, prepare(1, 1, 5));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(0, vote(1, None))]);
    let mut node = node.reboot();
    assert_eq!(sent(&node.message(0, prepare(2, 1, -1))), [(0, vote(2, Some(No::Locked)))]);
    let refused = replies(&node.request(Request::Balance { account: 1 }));
    assert_eq!(refused, [Err(ErrorCode::TEMPORARILY_UNAVAILABLE.0)]);
    for _ in 0..3 {
        let asked = sent(&node.timer(Timer::Doubt(txn_id(0, 1))));
        assert_eq!(asked, [(0, Message::Ask { txn: txn_id(0, 1) })]);
    }
    node.message(0, decide(1, true));
    let actual = replies(&node.request(Request::Balance { account: 1 }));
    assert_eq!(actual, [Ok(Response::BalanceOk { balance: 55 })]);
}

#[test]
fn rule_3_unanimous_commit_is_persisted_first() {
    let (mut node, _) = begun();
    assert_eq!(sent(&node.message(1, vote(1, None))), []);
    assert_eq!(sent(&node.message(1, vote(1, None))), [], "duplicate vote");
    let effects = node.message(0, vote(1, None));
    synced_first(&effects);
    assert_eq!(replies(&effects), [Ok(Response::TransferOk)]);
    assert_eq!(sent(&effects), [(0, decide(1, true)), (1, decide(1, true))]);
}

/// [mohan1986 §4] No record means committed; an abort is remembered until all have confirmed it.
#[test]
fn rule_4_resends_abort_until_acknowledged() {
    let (mut node, _) = begun();
    let ask = || Message::Ask { txn: txn_id(0, 1) };
    assert_eq!(sent(&node.message(1, ask())), [], "it is not decided");
    let effects = node.message(0, vote(1, Some(No::TooLittle)));
    assert_eq!(replies(&effects), [Err(ErrorCode::PRECONDITION_FAILED.0)]);
    node.message(0, Message::Confirm { txn: txn_id(0, 1) });
    assert_eq!(sent(&node.message(1, ask())), [(1, decide(1, false))]);
    assert_eq!(sent(&node.timer(Timer::Confirmations(txn_id(0, 1)))), [(1, decide(1, false))]);
    node.message(1, Message::Confirm { txn: txn_id(0, 1) });
    assert_eq!(sent(&node.timer(Timer::Confirmations(txn_id(0, 1)))), []);
    assert_eq!(
        sent(&node.message(1, ask())),
        [(1, decide(1, true))],
        "safe, because no participant is still in doubt"
    );
}

#[test]
fn rule_5_delayed_prepare_is_ignored() {
    let mut node = Stage::<PresumedCommit>::boot(1, 3);
    let effects = node.message(0, decide(1, false));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(0, Message::Confirm { txn: txn_id(0, 1) })]);
    assert_eq!(sent(&node.reboot().message(0, prepare(1, 1, 5))), []);
}

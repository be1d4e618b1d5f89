//! Two-phase commit with presumed abort.

use splitbrain_algorithms::transactions::presumed_abort::{Message, Timer};
use splitbrain_algorithms::transactions::{PresumedAbort, Txn};
use splitbrain_core::Effect;
use splitbrain_core::workload::txn_list_append::{Op, Request, Response};

use super::{append, read, txn_id};
use crate::stage::{Stage, replies, sent, synced_first};

fn prepare(txn: Txn, ops: &[Op]) -> Message {
    Message::Prepare { txn, ops: ops.to_vec() }
}

fn vote(txn: Txn, done: &[Op]) -> Message {
    Message::Vote { txn, done: Some(done.to_vec()) }
}

/// [gray1978 §5.8.3.3] A yes vote remains binding after a crash.
#[test]
fn rules_1_and_2_prepared_participant_keeps_asking_for_decision() {
    let mut node = Stage::<PresumedAbort>::boot(1, 3);
    assert_eq!(sent(&node.message(0, prepare(txn_id(0, 1), &[append(1, 5)]))), []);
    let effects = node.timer(Timer::Sync);
    synced_first(&effects);
    assert_eq!(sent(&effects), [(0, vote(txn_id(0, 1), &[append(1, 5)]))]);
    let mut node = node.reboot();
    let refused = Message::Vote { txn: txn_id(2, 1), done: None };
    assert_eq!(sent(&node.message(2, prepare(txn_id(2, 1), &[append(1, 6)]))), [(2, refused)]);
    for _ in 0..3 {
        let ask = Message::Ask { txn: txn_id(0, 1) };
        assert_eq!(sent(&node.timer(Timer::Doubt(txn_id(0, 1)))), [(0, ask)]);
    }
}

/// Starts a transaction on two shards, and lets both vote yes.
fn all_vote_yes(node: &mut Stage<PresumedAbort>) -> Vec<Effect<PresumedAbort>> {
    let txn = vec![append(1, 5), read(2, &[])];
    let asked = sent(&node.request(Request::Txn { txn }));
    let id = txn_id(0, 1);
    assert_eq!(asked, [(1, prepare(id, &[append(1, 5)])), (2, prepare(id, &[read(2, &[])]))]);
    assert_eq!(sent(&node.message(2, vote(id, &[read(2, &[8])]))), []);
    assert_eq!(sent(&node.message(2, vote(id, &[read(2, &[8])]))), [], "duplicate vote");
    assert_eq!(sent(&node.message(1, vote(id, &[append(1, 5)]))), []);
    node.timer(Timer::Sync)
}

#[test]
fn rule_3_unanimous_commit_is_persisted_first() {
    let effects = all_vote_yes(&mut Stage::boot(0, 3));
    synced_first(&effects);
    let txn = vec![append(1, 5), read(2, &[8])];
    assert_eq!(replies(&effects), [Ok(Response::TxnOk { txn })]);
    let decision = Message::Decide { txn: txn_id(0, 1), commit: true };
    assert_eq!(sent(&effects), [(1, decision.clone()), (2, decision)]);
}

/// [mohan1986 §3] A transaction unknown to the coordinator was aborted; an open one is undecided.
#[test]
fn rule_4_no_record_means_aborted() {
    let mut node = Stage::<PresumedAbort>::boot(0, 3);
    node.request(Request::Txn { txn: vec![append(1, 5), append(2, 6)] });
    let ask = Message::Ask { txn: txn_id(0, 1) };
    assert_eq!(sent(&node.message(1, ask.clone())), [], "it may still be committed");
    let decision = Message::Decide { txn: txn_id(0, 1), commit: false };
    assert_eq!(sent(&node.reboot().message(1, ask)), [(1, decision)]);
}

/// [mohan1986 §3] A commit is remembered until every participant has acknowledged it.
#[test]
fn rule_5_resends_commit_until_acknowledged() {
    let mut node = Stage::boot(0, 3);
    all_vote_yes(&mut node);
    let id = txn_id(0, 1);
    node.message(1, Message::Confirm { txn: id });
    let mut node = node.reboot();
    let decision = Message::Decide { txn: id, commit: true };
    assert_eq!(sent(&node.message(2, Message::Ask { txn: id })), [(2, decision)]);
    assert_eq!(sent(&node.timer(Timer::Confirmations(id))).len(), 2);
    node.message(1, Message::Confirm { txn: id });
    node.message(2, Message::Confirm { txn: id });
    assert_eq!(sent(&node.timer(Timer::Confirmations(id))), []);
}

#[test]
fn rule_6_delayed_prepare_is_ignored() {
    let mut node = Stage::<PresumedAbort>::boot(1, 3);
    node.message(0, prepare(txn_id(0, 1), &[append(1, 5)]));
    node.message(0, Message::Decide { txn: txn_id(0, 1), commit: true });
    synced_first(&node.timer(Timer::Sync));
    let mut node = node.reboot();
    node.message(0, prepare(txn_id(0, 1), &[append(1, 5)]));
    assert_eq!(sent(&node.timer(Timer::Sync)), []);
    node.message(0, prepare(txn_id(0, 2), &[read(1, &[])]));
    assert_eq!(sent(&node.timer(Timer::Sync)), [(0, vote(txn_id(0, 2), &[read(1, &[5])]))]);
}

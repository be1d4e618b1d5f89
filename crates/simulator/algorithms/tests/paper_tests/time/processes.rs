//! Tests for Lamport's mutual exclusion, time-ordered IDs, Chandy-Lamport snapshots and the perfect
//! links that they run on.

use std::collections::BTreeMap;

use splitbrain_algorithms::perfect::{Packet, Timer};
use splitbrain_algorithms::time::conversation::{LamportChat, Post};
use splitbrain_algorithms::time::hybrid::HybridStamp;
use splitbrain_algorithms::time::hybrid_ids::{Given, HybridIds};
use splitbrain_algorithms::time::lamport::Stamp;
use splitbrain_algorithms::time::mutual_exclusion::{Body, LamportMutex, Message};
use splitbrain_algorithms::time::snapshot::{self, ChandyLamport, Name};
use splitbrain_core::workload::{chat, lin_kv, pn_counter, unique_ids};
use splitbrain_core::{ErrorCode, NodeId};

use crate::stage::{Stage, replies, sent, synced_first};

/// Extracts each message and its receiver, skipping link-level acknowledgements.
fn payloads<M>(packets: Vec<(u16, Packet<M>)>) -> Vec<(u16, M)> {
    let message = |(to, packet)| match packet {
        Packet::Data { message, .. } => Some((to, message)),
        Packet::Confirm { .. } => None,
    };
    packets.into_iter().filter_map(message).collect()
}

const fn data<M>(number: u64, message: M) -> Packet<M> {
    Packet::Data { number, message }
}

const fn request(time: u64) -> Message {
    Message { time, body: Body::Request }
}

const fn acknowledge(time: u64) -> Message {
    Message { time, body: Body::Acknowledge }
}

/// A release at `time`, for the request that `node` made at `asked`.
fn release<const N: usize>(
    time: u64,
    (asked, node): (u64, u16),
    writes: [(u64, u64); N],
) -> Message {
    let request = Stamp { time: asked, node: NodeId(node) };
    Message { time, body: Body::Release { request, writes: BTreeMap::from(writes) } }
}

const WRITE: lin_kv::Request = lin_kv::Request::Write { key: 0, value: 7 };
const READ: lin_kv::Request = lin_kv::Request::Read { key: 0 };

/// [lamport1978 IR1] [lamport1978 IR2] [lamport1978 p. 560] A reply has a higher timestamp than its
/// question, and appears after it on every node.
#[test]
fn chat_reply_appears_after_its_question() {
    let mut node = Stage::<LamportChat>::boot(1, 3);
    node.message(0, data(1, Post { time: 7, message: 70 }));
    let effects = node.request(chat::Request::Post { message: 10 });
    let answer = Post { time: 9, message: 10 };
    assert_eq!(payloads(sent(&effects)), [(0, answer.clone()), (2, answer.clone())], "heard at 8");
    let mut other = Stage::<LamportChat>::boot(2, 3);
    other.message(1, data(1, answer));
    other.message(0, data(1, Post { time: 7, message: 70 }));
    let shown = chat::Response::ReadOk { messages: vec![70, 10] };
    assert_eq!(replies(&other.request(chat::Request::Read)), [Ok(shown)]);
}

/// [lamport1978 p. 560] An event with a smaller time need not have happened before.
#[test]
fn chat_lower_timestamp_does_not_imply_causality() {
    let mut node = Stage::<LamportChat>::boot(0, 3);
    node.message(1, data(1, Post { time: 4, message: 20 }));
    node.message(2, data(1, Post { time: 9, message: 30 }));
    node.message(2, data(2, Post { time: 4, message: 31 }));
    let mut compare =
        |first, second| replies(&node.request(chat::Request::Compare { first, second })).remove(0);
    let relation = |relation| Ok(chat::Response::CompareOk { relation });
    assert_eq!(compare(20, 30), relation(chat::Relation::NotAfter));
    assert_eq!(compare(30, 20), relation(chat::Relation::NotBefore));
    assert_eq!(compare(20, 31), relation(chat::Relation::Concurrent));
    assert_eq!(compare(20, 99), Err(ErrorCode::KEY_DOES_NOT_EXIST.0));
}

/// [lamport1978 p. 561] Equal times are ordered by node, in the same way on all nodes.
#[test]
fn chat_equal_times_have_one_order() {
    let read = |mut node: Stage<LamportChat>| replies(&node.request(chat::Request::Read));
    let (mut one, mut other) = (Stage::boot(0, 3), Stage::boot(2, 3));
    one.request(chat::Request::Post { message: 50 });
    other.request(chat::Request::Post { message: 40 });
    other.message(0, data(1, Post { time: 1, message: 50 }));
    one.message(2, data(1, Post { time: 1, message: 40 }));
    let shown = [Ok(chat::Response::ReadOk { messages: vec![50, 40] })];
    assert_eq!((read(one), read(other)), (shown.clone().into(), shown.into()));
}

/// [lamport1978 rule 1]
#[test]
fn mutex_rule_1_a_request_goes_to_everyone() {
    let mut node = Stage::<LamportMutex>::boot(0, 3);
    let effects = node.request(WRITE);
    assert_eq!(payloads(sent(&effects)), [(1, request(1)), (2, request(1))]);
    assert_eq!(replies(&effects), []);
    assert_eq!(
        payloads(sent(&node.request(READ))),
        [],
        "one request at a time serves all that wait"
    );
}

/// [lamport1978 rule 2]
#[test]
fn mutex_rule_2_a_request_is_answered_with_a_later_time() {
    let mut node = Stage::<LamportMutex>::boot(0, 3);
    let effects = node.message(1, data(1, request(5)));
    assert_eq!(payloads(sent(&effects)), [(1, acknowledge(7))], "the receipt was at 6");
}

/// [lamport1978 rule 3] [lamport1978 rule 5]
#[test]
fn mutex_rule_5_enters_after_later_timestamp_from_every_peer() {
    let mut node = Stage::<LamportMutex>::boot(0, 3);
    node.request(WRITE);
    assert_eq!(replies(&node.message(1, data(1, acknowledge(3)))), []);
    let effects = node.message(2, data(1, acknowledge(3)));
    assert_eq!(replies(&effects), [Ok(lin_kv::Response::WriteOk)]);
    let written = release(6, (1, 0), [(0, 7)]);
    assert_eq!(payloads(sent(&effects)), [(1, written.clone()), (2, written)]);
}

/// [lamport1978 rule 5] A message whose time is not later does not count.
#[test]
fn mutex_rule_5_earlier_timestamps_do_not_count() {
    let mut node = Stage::<LamportMutex>::boot(1, 2);
    node.message(0, data(1, release(4, (2, 0), [])));
    assert_eq!(payloads(sent(&node.request(WRITE))), [(0, request(6))]);
    assert_eq!(
        replies(&node.message(0, data(2, release(6, (5, 0), [])))),
        [],
        "n1 at 6 is before n2 at 6"
    );
    assert_eq!(replies(&node.message(0, data(3, acknowledge(7)))).len(), 1);
}

/// [lamport1978 rule 4] The earlier request goes first, and its writes are there afterwards.
#[test]
fn mutex_rule_4_waits_for_the_earlier_request() {
    let mut node = Stage::<LamportMutex>::boot(1, 2);
    node.request(READ);
    node.message(0, data(1, request(1)));
    assert_eq!(replies(&node.message(0, data(2, acknowledge(2)))), [], "n1 at 1 is before n2 at 1");
    let effects = node.message(0, data(3, release(3, (1, 0), [(0, 9)])));
    assert_eq!(replies(&effects), [Ok(lin_kv::Response::ReadOk { value: 9 })]);
}

/// Releases can arrive in a different order than the one in which the nodes held the lock.
#[test]
fn mutex_rule_7_a_late_release_replaces_nothing() {
    let mut node = Stage::<LamportMutex>::boot(2, 3);
    node.message(1, data(1, release(9, (5, 1), [(0, 2)])));
    node.message(0, data(1, release(4, (1, 0), [(0, 1)])));
    node.request(READ);
    node.message(0, data(2, acknowledge(20)));
    let effects = node.message(1, data(2, acknowledge(20)));
    assert_eq!(replies(&effects), [Ok(lin_kv::Response::ReadOk { value: 2 })]);
}

#[test]
fn mutex_supports_compare_and_set() {
    let mut node = Stage::<LamportMutex>::boot(0, 1);
    let cas = |from, to| lin_kv::Request::Cas { key: 0, from, to };
    assert_eq!(replies(&node.request(cas(7, 8))), [Err(ErrorCode::KEY_DOES_NOT_EXIST.0)]);
    node.request(WRITE);
    assert_eq!(replies(&node.request(cas(6, 8))), [Err(ErrorCode::PRECONDITION_FAILED.0)]);
    assert_eq!(replies(&node.request(cas(7, 8))), [Ok(lin_kv::Response::CasOk)]);
    assert_eq!(replies(&node.request(READ)), [Ok(lin_kv::Response::ReadOk { value: 8 })]);
}

#[test]
fn perfect_rule_1_an_input_is_on_disk_before_it_has_an_effect() {
    let mut node = Stage::<LamportMutex>::boot(0, 3);
    synced_first(&node.request(WRITE));
    node.message(1, data(1, acknowledge(3)));
    let mut node = node.reboot();
    let effects = node.message(2, data(1, acknowledge(3)));
    let written = release(6, (1, 0), [(0, 7)]);
    assert_eq!(
        payloads(sent(&effects)),
        [(1, written.clone()), (2, written)],
        "it knows what it asked"
    );
}

/// [cachin2011 §2.4.4]
#[test]
fn perfect_rule_3_resends_unacknowledged_messages() {
    let mut node = Stage::<LamportMutex>::boot(0, 3);
    node.request(WRITE);
    node.message(1, Packet::Confirm { number: 1 });
    assert_eq!(sent(&node.timer(Timer::Retry)), [(2, data(1, request(1)))]);
    let again = sent(&node.reboot().timer(Timer::Retry));
    assert_eq!(again, [(1, data(1, request(1))), (2, data(1, request(1)))]);
}

#[test]
fn perfect_rule_4_messages_are_taken_in_order_and_once() {
    let mut node = Stage::<LamportMutex>::boot(0, 2);
    let early = sent(&node.message(1, data(2, request(4))));
    assert_eq!(early, [(1, Packet::Confirm { number: 0 })], "the first is missing");
    let both = sent(&node.message(1, data(1, release(3, (2, 1), []))));
    assert_eq!(both, [(1, data(1, acknowledge(6))), (1, Packet::Confirm { number: 2 })]);
    assert_eq!(
        sent(&node.message(1, data(1, release(3, (2, 1), [])))),
        [(1, Packet::Confirm { number: 2 })]
    );
}

const fn given(boot: u64, number: u64, wall_ms: u64, count: u64) -> Given {
    Given { boot, number, stamp: HybridStamp { wall_ms, count } }
}

/// Generates an ID and returns it along with the announcement sent to the peer.
fn generate(node: &mut Stage<HybridIds>) -> (String, Given) {
    let effects = node.request(unique_ids::Request::Generate);
    let Ok(unique_ids::Response::GenerateOk { id }) = replies(&effects).remove(0) else {
        panic!("an id is always given: {effects:?}");
    };
    (id.to_string(), sent(&effects).remove(0).1)
}

#[test]
fn ids_rules_1_and_2_increase_across_restarts() {
    let mut node = Stage::<HybridIds>::boot(0, 2);
    synced_first(&node.request(unique_ids::Request::Generate));
    let (_, before) = generate(&mut node);
    let (_, after) = generate(&mut node.reboot());
    assert!(after.stamp > before.stamp && after.boot > before.boot, "{before:?} {after:?}");
}

/// [kulkarni2014 fig. 5]
#[test]
fn ids_rule_4_new_ids_exceed_received_ones() {
    let mut node = Stage::<HybridIds>::boot(0, 2);
    node.message(1, given(1, 1, 400, 3));
    let (id, stamp) = generate(&mut node);
    assert!(stamp.stamp > HybridStamp { wall_ms: 400, count: 3 }, "{id}");
    node.message(1, given(1, 2, 9_000, 0));
    assert!(generate(&mut node).1.stamp.wall_ms < 9_000, "from too far ahead");
}

#[test]
fn ids_rule_3_two_nodes_with_one_stamp_give_two_ids() {
    let id = |node: u16| generate(&mut Stage::<HybridIds>::boot(node, 2)).0;
    assert_ne!(id(0), id(1));
}

const FIRST: Name = Name { by: NodeId(0), number: 1 };

const fn marker(snapshot: Name) -> snapshot::Message {
    snapshot::Message::Marker { snapshot }
}

const fn transfer(amount: i64) -> snapshot::Message {
    snapshot::Message::Transfer { amount }
}

const fn report(total: i64) -> snapshot::Message {
    snapshot::Message::Report { snapshot: FIRST, total }
}

/// One of three processes, with this balance.
fn account(id: u16, delta: i64) -> Stage<ChandyLamport> {
    let mut node = Stage::boot(id, 3);
    node.request(pn_counter::Request::Add { delta });
    node
}

/// [chandy1985 §3.2] The marker-sending rule.
#[test]
fn snapshot_s3_2_markers_are_sent_before_anything_else() {
    let mut node = account(0, 5);
    let markers = payloads(sent(&node.request(pn_counter::Request::Read)));
    assert_eq!(markers, [(1, marker(FIRST)), (2, marker(FIRST))]);
    assert_eq!(payloads(sent(&node.request(pn_counter::Request::Read))), [], "waits for the next");
}

/// [chandy1985 §3.2] The marker-receiving rule before the recording: the link's state is empty.
#[test]
fn snapshot_s3_2_the_first_marker_records() {
    let mut node = account(1, 5);
    let markers = payloads(sent(&node.message(0, data(1, marker(FIRST)))));
    assert_eq!(markers, [(0, marker(FIRST)), (2, marker(FIRST))]);
    node.message(0, data(2, transfer(100))); // after the marker: not in the snapshot
    let done = payloads(sent(&node.message(2, data(1, marker(FIRST)))));
    assert_eq!(done, [(0, report(5))]);
}

/// [chandy1985 §3.2] The marker-receiving rule after it: the link's state is not empty.
#[test]
fn snapshot_s3_2_includes_messages_in_flight() {
    let mut node = account(1, 5);
    node.message(0, data(1, marker(FIRST)));
    node.message(2, data(1, transfer(100))); // before the marker
    let done = payloads(sent(&node.message(2, data(2, marker(FIRST)))));
    assert_eq!(done, [(0, report(105))]);
}

#[test]
fn snapshot_rule_4_initiator_sums_the_reports() {
    let mut node = account(0, 5);
    node.request(pn_counter::Request::Read);
    node.message(1, data(1, marker(FIRST)));
    node.message(1, data(2, report(10)));
    node.message(2, data(1, transfer(100)));
    node.message(2, data(2, marker(FIRST)));
    node.request(pn_counter::Request::Read);
    let effects = node.message(2, data(3, report(-100)));
    assert_eq!(replies(&effects), [Ok(pn_counter::Response::ReadOk { value: 15 })]);
    let next = marker(Name { number: 2, ..FIRST });
    assert_eq!(payloads(sent(&effects)), [(1, next.clone()), (2, next)], "rule 5: another name");
}

#[test]
fn snapshot_of_one_process_is_its_state() {
    let mut node = Stage::<ChandyLamport>::boot(0, 1);
    node.request(pn_counter::Request::Add { delta: -3 });
    let read = replies(&node.request(pn_counter::Request::Read));
    assert_eq!(read, [Ok(pn_counter::Response::ReadOk { value: -3 })]);
}

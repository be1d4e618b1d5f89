//! Viewstamped Replication: the rules of "Viewstamped Replication Revisited" for one replica.

use splitbrain_algorithms::raft::{Ask, Index, KvCommand, Owner};
use splitbrain_algorithms::replicated::{self, Agreement, Entry};
use splitbrain_algorithms::viewstamped::{Message, Record, State, Timer, ViewstampedKv};
use splitbrain_core::{Damage, Disk, Effect, NodeId, Wal};

use super::{entry, payloads};
use crate::stage::{Stage, sent, synced_first};

fn deliver(node: &mut Stage<ViewstampedKv>, from: u16, message: Message) -> Vec<(u16, Message)> {
    payloads(sent(&node.message(from, message.into())))
}

fn requests(keys: &[u64]) -> Vec<Entry> {
    keys.iter().map(|key| entry(*key)).collect()
}

fn prepare(view: u64, after: u64, keys: &[u64], commit: u64) -> Message {
    let (after, commit) = (Index(after), Index(commit));
    Message::Prepare { view, after, entries: requests(keys), commit }
}

const fn ok(view: u64, op: u64) -> Message {
    Message::PrepareOk { view, op: Index(op) }
}

fn state(normal: u64, keys: &[u64], commit: u64) -> State {
    State { normal, log: requests(keys), commit: Index(commit) }
}

/// [liskov2012 §4.1]
#[test]
fn rule_1_a_backup_takes_requests_in_their_order() {
    let mut node = Stage::<ViewstampedKv>::boot(1, 3);
    synced_first(&node.message(0, prepare(0, 0, &[1], 0).into()));
    let lacks = Message::GetState { view: 0, after: Index(1) };
    assert_eq!(deliver(&mut node, 0, prepare(0, 2, &[3], 0)), [(0, lacks)]);
    assert_eq!(deliver(&mut node, 0, prepare(0, 0, &[1, 2, 3], 1)), [(0, ok(0, 3))]);
    assert_eq!(node.node.agreement().decided(Index(1)), Some(&entry(1)));
    assert_eq!(node.node.agreement().decided(Index(2)), None);
}

/// [liskov2012 §4.1] A majority consists of f backups and the primary.
#[test]
fn rule_2_request_commits_on_a_majority() {
    let mut node = Stage::<ViewstampedKv>::boot(0, 5);
    let owner = Owner { node: NodeId(1), boot: 1 };
    let asks = vec![Ask::Command(KvCommand::Register(owner))];
    node.message(1, replicated::Message::Ask { boot: 1, asks });
    synced_first(&node.timer(replicated::Timer::Propose));
    for (from, counts) in [(1, false), (1, false), (2, true)] {
        node.message(from, ok(0, 1).into());
        assert_eq!(node.node.agreement().decided(Index(1)).is_some(), counts);
    }
}

/// [liskov2012 §4.2] Messages from an old view are ignored, even after a crash.
#[test]
fn rule_3_view_change_leaves_the_old_view() {
    let mut node = Stage::<ViewstampedKv>::boot(1, 3);
    let effects = node.timer(Timer::Silence.into());
    synced_first(&effects);
    let wants = Message::StartViewChange { view: 1 };
    assert_eq!(payloads(sent(&effects)), [(0, wants.clone()), (2, wants)]);
    assert_eq!(deliver(&mut node, 0, prepare(0, 0, &[1], 0)), []);
    assert_eq!(deliver(&mut node.reboot(), 0, prepare(0, 0, &[1], 0)), []);
}

/// [liskov2012 §4.2] The log of the latest normal view is taken, not the longest log.
#[test]
fn rule_4_the_latest_normal_view_has_the_log() {
    let mut node = Stage::<ViewstampedKv>::boot(1, 5);
    let tell = |state| Message::DoViewChange { view: 6, state };
    assert_eq!(deliver(&mut node, 2, tell(state(3, &[1, 2, 3, 4], 1))).len(), 4, "it joins");
    let begins = deliver(&mut node, 3, tell(state(5, &[1, 2, 9], 2)));
    let log = requests(&[1, 2, 9]);
    assert_eq!(begins[0], (0, Message::StartView { view: 6, log, commit: Index(2) }));
}

/// [liskov2012 §4.2] Logs go to the new primary only when a majority wants the view.
#[test]
fn log_is_sent_once_a_majority_joins_the_view_change() {
    let mut node = Stage::<ViewstampedKv>::boot(4, 5);
    node.message(0, prepare(0, 0, &[1], 0).into());
    let wants = Message::StartViewChange { view: 1 };
    assert_eq!(deliver(&mut node, 2, wants.clone()).len(), 4, "it wants it too");
    assert_eq!(deliver(&mut node, 2, wants.clone()), []);
    let told = Message::DoViewChange { view: 1, state: state(0, &[1], 0) };
    assert_eq!(deliver(&mut node, 3, wants), [(1, told)]);
}

#[test]
fn rule_8_the_messages_of_a_view_change_are_repeated() {
    let mut node = Stage::<ViewstampedKv>::boot(2, 3);
    let sets_heartbeat = |effects: &[Effect<ViewstampedKv>]| {
        let heartbeat = Timer::Heartbeat.into();
        effects.iter().any(|it| matches!(it, Effect::SetTimer { timer, .. } if *timer == heartbeat))
    };
    assert!(sets_heartbeat(&node.timer(Timer::Silence.into())));
    let wants = Message::StartViewChange { view: 1 };
    let mut repeated = vec![(0, wants.clone()), (1, wants.clone())];
    let effects = node.timer(Timer::Heartbeat.into());
    assert_eq!(payloads(sent(&effects)), repeated);
    assert!(sets_heartbeat(&effects));
    deliver(&mut node, 1, wants);
    repeated.push((1, Message::DoViewChange { view: 1, state: state(0, &[], 0) }));
    assert_eq!(payloads(sent(&node.timer(Timer::Heartbeat.into()))), repeated);
}

/// A disk whose log is unreadable from some record on.
fn damaged() -> Wal<u64, Record> {
    let mut disk = Wal::default();
    disk.append(Record::Prepared(requests(&[1])));
    disk.sync(1);
    assert!(disk.rot(0));
    assert!(matches!(disk.damage(), Some(Damage::Log { .. })));
    disk
}

/// [liskov2012 §4.3] A replica with a damaged disk rejoins only after the latest view's primary has
/// sent its log in a response with the current nonce.
#[test]
fn rule_6_damaged_replica_recovers_before_participating() {
    let mut node = Stage::<ViewstampedKv>::boot_with(2, 5, damaged());
    assert_eq!(deliver(&mut node, 0, prepare(0, 0, &[1], 0)), []);
    assert_eq!(deliver(&mut node, 0, Message::StartViewChange { view: 1 }), []);
    let asks = payloads(sent(&node.timer(Timer::Silence.into())));
    let (0, Message::Recovery { nonce }) = asks[0] else { panic!("it asks: {asks:?}") };
    let answer = |nonce, view, state| Message::RecoveryResponse { view, nonce, state };
    deliver(&mut node, 0, answer(nonce, 5, Some(state(5, &[1], 1))));
    deliver(&mut node, 3, answer(nonce, 6, None));
    deliver(&mut node, 4, answer(nonce, 6, None));
    assert_eq!(node.node.agreement().leader(), None, "view 6 is n2's, which has not answered");
    deliver(&mut node, 1, answer(nonce + 1, 6, Some(state(6, &[7], 0))));
    assert_eq!(node.node.agreement().leader(), None, "an answer to another question");
    deliver(&mut node, 1, answer(nonce, 6, Some(state(6, &[1, 2], 2))));
    assert_eq!(node.node.agreement().leader(), Some(NodeId(1)));
    let mut node = node.reboot();
    assert_eq!(deliver(&mut node, 1, prepare(6, 2, &[3], 2)), [(1, ok(6, 3))]);
}

/// [liskov2012 §5.2] The old log may still be needed until the new one has arrived.
#[test]
fn rule_7_lagging_replica_keeps_its_log() {
    let mut node = Stage::<ViewstampedKv>::boot(2, 3);
    node.message(0, prepare(0, 0, &[1, 2], 1).into());
    let asks = Message::GetState { view: 1, after: Index(1) };
    assert_eq!(deliver(&mut node, 1, prepare(1, 3, &[4], 3)), [(1, asks)]);
    let wants = Message::StartViewChange { view: 4 };
    let told = Message::DoViewChange { view: 4, state: state(0, &[1, 2], 1) };
    assert!(deliver(&mut node, 0, wants).contains(&(1, told)));
    let (after, entries, commit) = (Index(1), requests(&[8, 9]), Index(3));
    deliver(&mut node, 2, Message::NewState { view: 5, after, entries, commit });
    assert_eq!(node.node.agreement().decided(Index(3)), Some(&entry(9)));
}

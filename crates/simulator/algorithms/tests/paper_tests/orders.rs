//! Merkle trees, Plumtree, causal broadcast and total order.

use std::collections::BTreeSet;

use splitbrain_algorithms::broadcast::causal::{CausalBroadcast, Post};
use splitbrain_algorithms::broadcast::merkle::{self, Merkle, Part, Tree};
use splitbrain_algorithms::broadcast::plumtree::{self, Plumtree};
use splitbrain_algorithms::broadcast::total_order::{self, Name, TotalOrderBroadcast};
use splitbrain_algorithms::perfect::Packet;
use splitbrain_algorithms::time::lamport::Stamp;
use splitbrain_core::workload::broadcast::{Request, Response};
use splitbrain_core::workload::txn_list_append::{self, Op};
use splitbrain_core::{NodeId, Rng};

use crate::stage::{Stage, replies, sent, synced_first};

fn set<const N: usize>(messages: [u64; N]) -> BTreeSet<u64> {
    BTreeSet::from(messages)
}

fn read(messages: impl IntoIterator<Item = u64>) -> Vec<Result<Response, u32>> {
    vec![Ok(Response::ReadOk { messages: messages.into_iter().collect() })]
}

fn tree(messages: impl IntoIterator<Item = u64>) -> Tree {
    let mut tree = Tree::default();
    tree.extend(messages);
    tree
}

/// (Merkle 1987) The root shows whether anything differs; each level leads to the difference.
#[test]
fn merkle_rules_2_and_3_checksums_lead_to_the_difference() {
    let mut rng = Rng::new(4);
    for _ in 0..200 {
        let all: BTreeSet<u64> = (0..rng.below(60)).map(|_| rng.below(1_000)).collect();
        let missing = rng.below(1_000);
        let (one, other) =
            (tree(all.clone()), tree(all.iter().copied().filter(|it| *it != missing)));
        let mut range = Part::ALL;
        let differ = |part: &Part| one.checksum(*part) != other.checksum(*part);
        assert_eq!(differ(&range), all.contains(&missing));
        for _ in 0..3 {
            let Some(part) = range.parts().find(differ) else { continue };
            assert_eq!(range.parts().filter(differ).count(), 1, "only one value is missing");
            range = part;
        }
        if all.contains(&missing) {
            assert!(one.within(range).any(|message| message == missing));
        }
        let parts = range.parts().flat_map(|part| one.within(part)).count();
        assert!(range.depth == 3 || parts == one.within(range).count());
    }
}

/// Runs one anti-entropy round between two nodes and returns the number of messages sent.
fn run_round(left: &mut Stage<Merkle>, right: &mut Stage<Merkle>) -> usize {
    let mut open: Vec<(u16, merkle::Message)> = sent(&left.timer(merkle::Timer::Round));
    let mut count = 0;
    while let Some((to, message)) = open.pop() {
        count += 1;
        let node = if to == 0 { &mut *left } else { &mut *right };
        open.extend(sent(&node.message(1 - to, message)));
    }
    count
}

/// [demers1987 §1.3] After one exchange both nodes have all values, and send nothing more.
#[test]
fn merkle_rule_4_converges_after_one_exchange() {
    let mut left = Stage::<Merkle>::boot(0, 2);
    let mut right = Stage::<Merkle>::boot(1, 2);
    for message in 0..40 {
        let node = if message % 3 == 0 { &mut left } else { &mut right };
        synced_first(&node.request(Request::Broadcast { message }));
    }
    run_round(&mut left, &mut right);
    for node in [&mut left, &mut right] {
        let Ok(Response::ReadOk { mut messages }) = replies(&node.request(Request::Read)).remove(0)
        else {
            panic!("a read does not fail");
        };
        messages.sort_unstable();
        assert_eq!(messages, (0..40).collect::<Vec<_>>());
    }
    assert_eq!(run_round(&mut left, &mut right), 1, "a comparison that finds nothing");
    right.request(Request::Broadcast { message: 99 });
    assert!(run_round(&mut left, &mut right) <= 5, "one down each level, and one leaf each way");
}

#[test]
fn merkle_rule_1_persists_before_acknowledging() {
    let mut node = Stage::<Merkle>::boot(0, 2);
    synced_first(&node.request(Request::Broadcast { message: 7 }));
    assert_eq!(replies(&node.reboot().request(Request::Read)), read([7]));
}

fn gossip<const N: usize>(messages: [u64; N]) -> plumtree::Message {
    plumtree::Message::Gossip { messages: set(messages) }
}

fn have<const N: usize>(messages: [u64; N], ask: bool) -> plumtree::Message {
    plumtree::Message::Have { messages: set(messages), ask }
}

/// (Leitão et al. 2007) Eager push.
#[test]
fn plumtree_rule_2_pushes_new_values_eagerly() {
    let mut node = Stage::<Plumtree>::boot(0, 4);
    let effects = node.message(2, gossip([7]));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(1, gossip([7])), (3, gossip([7]))]);
}

/// (Leitão et al. 2007) A duplicate prunes the link at both ends.
#[test]
fn plumtree_rule_3_duplicate_prunes_link() {
    let mut node = Stage::<Plumtree>::boot(0, 4);
    node.message(2, gossip([7]));
    assert_eq!(sent(&node.message(1, gossip([7]))), [(1, plumtree::Message::Prune)]);
    node.message(3, plumtree::Message::Prune);
    let next = sent(&node.request(Request::Broadcast { message: 8 }));
    assert_eq!(next, [(2, gossip([8]))], "only the tree links remain eager");
}

/// (Leitão et al. 2007) Lazy push: a value is announced until the peer is known to have it.
#[test]
fn plumtree_rule_4_announces_until_acknowledged() {
    let mut node = Stage::<Plumtree>::boot(0, 3);
    node.request(Request::Broadcast { message: 7 });
    for _ in 0..2 {
        let names = sent(&node.timer(plumtree::Timer::Names));
        assert_eq!(names, [(1, have([7], true)), (2, have([7], true))]);
    }
    node.message(1, have([7], false));
    node.message(2, gossip([7]));
    assert_eq!(sent(&node.timer(plumtree::Timer::Names)), []);
    let again = sent(&node.reboot().timer(plumtree::Timer::Names));
    assert_eq!(again.len(), 2, "a restarted node announces to every peer");
}

/// (Leitão et al. 2007) Graft.
#[test]
fn plumtree_rule_5_missing_value_triggers_graft() {
    let mut node = Stage::<Plumtree>::boot(0, 3);
    node.message(1, plumtree::Message::Prune);
    node.message(2, gossip([7]));
    let graft = plumtree::Message::Graft { messages: set([8]) };
    let answers = sent(&node.message(1, have([7, 8], true)));
    assert_eq!(answers, [(1, have([7], false)), (1, graft)]);
    let mut other = Stage::<Plumtree>::boot(1, 3);
    other.request(Request::Broadcast { message: 8 });
    other.message(0, plumtree::Message::Prune);
    let graft = plumtree::Message::Graft { messages: set([8]) };
    assert_eq!(sent(&other.message(0, graft)), [(0, gossip([8]))]);
    assert_eq!(sent(&other.request(Request::Broadcast { message: 9 })).len(), 2, "eager again");
}

/// Extracts the process's messages and their recipients, ignoring acknowledgements.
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

fn post<const N: usize>(message: u64, seen: [(u16, u64); N], answers: Option<u64>) -> Post {
    let seen = seen.into_iter().map(|(node, count)| (NodeId(node), count)).collect();
    Post { message, seen, answers }
}

/// [cachin2011 §3.9.4] An answer that overtakes its question waits for it.
#[test]
fn causal_rule_2_waits_for_dependencies() {
    let mut node = Stage::<CausalBroadcast>::boot(2, 3);
    node.message(1, data(1, post(8, [(0, 1)], Some(7))));
    assert_eq!(replies(&node.request(Request::Read)), read([]));
    node.message(0, data(1, post(7, [], None)));
    assert_eq!(replies(&node.request(Request::Read)), read([7, 8]));
}

/// [cachin2011 §3.9.4]
#[test]
fn causal_rule_1_message_carries_its_dependencies() {
    let mut node = Stage::<CausalBroadcast>::boot(2, 3);
    node.message(0, data(1, post(7, [], None)));
    let mine = payloads(sent(&node.request(Request::Broadcast { message: 9 })));
    assert_eq!(mine[0], (0, post(9, [(0, 1)], Some(7))));
    let next = payloads(sent(&node.request(Request::Broadcast { message: 10 })));
    assert_eq!(next[0], (0, post(10, [(0, 1), (2, 1)], Some(9))), "own messages are dependencies");
}

#[test]
fn causal_concurrent_messages_do_not_wait() {
    let mut node = Stage::<CausalBroadcast>::boot(2, 3);
    node.message(1, data(1, post(8, [], None)));
    node.message(0, data(1, post(7, [], None)));
    assert_eq!(replies(&node.request(Request::Read)), read([8, 7]));
}

const fn name(by: u16, number: u64) -> Name {
    Name { by: NodeId(by), number }
}

const fn timestamp(time: u64, node: u16) -> Stamp {
    Stamp { time, node: NodeId(node) }
}

fn append(element: u64) -> Vec<Op> {
    vec![Op::Append { key: 0, element }]
}

fn post_txn(name: Name, txn: Vec<Op>) -> total_order::Message {
    total_order::Message::Post { name, txns: vec![txn] }
}

const fn propose(name: Name, place: Stamp) -> total_order::Message {
    total_order::Message::Propose { name, place }
}

const fn finalize(name: Name, place: Stamp) -> total_order::Message {
    total_order::Message::Final { name, place }
}

/// (Birman and Joseph 1987) The highest proposal becomes the final timestamp.
#[test]
fn total_order_rule_2_the_largest_proposal_wins() {
    let mut node = Stage::<TotalOrderBroadcast>::boot(0, 3);
    let asked = node.request(txn_list_append::Request::Txn { txn: append(5) });
    let mine = name(0, 1);
    assert_eq!(
        payloads(sent(&asked)),
        [(1, post_txn(mine, append(5))), (2, post_txn(mine, append(5)))]
    );
    assert_eq!(payloads(sent(&node.message(1, data(1, propose(mine, timestamp(4, 1)))))), []);
    let effects = node.message(2, data(1, propose(mine, timestamp(2, 2))));
    let expected = finalize(mine, timestamp(4, 1));
    assert_eq!(payloads(sent(&effects)), [(1, expected.clone()), (2, expected)]);
    assert_eq!(replies(&effects).len(), 1, "nothing can come before it");
}

/// (Birman and Joseph 1987) A proposal is higher than every timestamp that its process has seen.
#[test]
fn total_order_rule_1_proposal_exceeds_known_timestamps() {
    let mut node = Stage::<TotalOrderBroadcast>::boot(2, 3);
    let first = payloads(sent(&node.message(0, data(1, post_txn(name(0, 1), append(5))))));
    assert_eq!(first, [(0, propose(name(0, 1), timestamp(1, 2)))]);
    node.message(0, data(2, finalize(name(0, 1), timestamp(9, 1))));
    let next = payloads(sent(&node.message(0, data(3, post_txn(name(0, 2), append(6))))));
    assert_eq!(next, [(0, propose(name(0, 2), timestamp(11, 2)))]);
}

/// (Birman and Joseph 1987) A final message waits for any that may still be ordered before it.
#[test]
fn total_order_rule_4_waits_for_lower_timestamps() {
    let mut node = Stage::<TotalOrderBroadcast>::boot(2, 3);
    node.message(0, data(1, post_txn(name(0, 1), append(5)))); // proposed at 1
    node.message(1, data(1, post_txn(name(1, 1), append(6)))); // proposed at 2
    node.message(1, data(2, finalize(name(1, 1), timestamp(3, 1))));
    let lists = |node: &Stage<TotalOrderBroadcast>| format!("{:?}", node.node.process());
    assert!(lists(&node).contains("lists: {}"), "the other one may come before it");
    node.message(0, data(2, finalize(name(0, 1), timestamp(3, 0))));
    assert!(lists(&node).contains("lists: {0: [5, 6]}"), "rule 3: n1 before n2 at the same time");
}

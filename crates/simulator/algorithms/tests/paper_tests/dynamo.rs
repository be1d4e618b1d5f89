//! Dynamo: siblings, sloppy quorums, hinted handoff and replica repair.

use std::collections::BTreeSet;

use splitbrain_algorithms::dynamo::{Cart, Dynamo, Message, Timer};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::workload::g_set::{Request, Response};
use splitbrain_core::{NodeId, RequestId};

use crate::stage::{Stage, replies, sent, synced_first};

/// The ID of the first request in a test.
const ID: RequestId = RequestId { client: 0, sequence: 1 };

/// The cart after these additions at `node`, each of which had seen the ones before.
fn cart(node: u16, elements: &[u64]) -> Cart {
    let mut cart = Cart::default();
    let mut all = BTreeSet::new();
    for element in elements {
        all.insert(*element);
        let (_, context) = cart.read();
        cart.write(NodeId(node), &context, all.clone());
    }
    cart
}

fn got(cart: &Cart) -> Message {
    Message::Got { id: ID, cart: cart.clone() }
}

/// The carts in `Put` messages, each with its receiver and its home.
fn put(messages: &[(u16, Message)]) -> Vec<(u16, u16, Vec<u64>)> {
    let put = |(to, message): &(u16, Message)| match message {
        Message::Put { home, cart, .. } => {
            let all: BTreeSet<u64> = cart.read().0.into_iter().flatten().copied().collect();
            Some((*to, home.0, all.into_iter().collect()))
        }
        _ => None,
    };
    messages.iter().filter_map(put).collect()
}

fn held(home: u16, seen: &VectorClock) -> Message {
    Message::Held { id: Some(ID), home: NodeId(home), seen: seen.iter().collect() }
}

/// [decandia2007 §4.4] An addition replaces the versions that it has seen, and no others.
#[test]
fn s4_4_unseen_version_remains_a_sibling() {
    let mut node = Stage::<Dynamo>::boot(0, 5);
    node.message(1, Message::Put { id: None, home: NodeId(0), cart: cart(1, &[7]) });
    node.request(Request::Add { element: 8 });
    node.message(1, got(&cart(2, &[9])));
    let puts = put(&sent(&node.message(2, got(&Cart::default()))));
    assert_eq!(puts[0], (0, 0, vec![7, 8, 9]));
    let Some((_, Message::Put { cart, .. })) = sent(&node.timer(Timer::Round)).pop() else {
        panic!("the other homes are told")
    };
    assert_eq!(cart.read().0, [&BTreeSet::from([8, 9]), &BTreeSet::from([7])]);
}

/// [decandia2007 §4.5] Two of three homes.
#[test]
fn s4_5_write_waits_for_two_acknowledgements() {
    let mut node = Stage::<Dynamo>::boot(0, 5);
    assert_eq!(sent(&node.request(Request::Add { element: 8 })).len(), 3);
    node.message(1, got(&Cart::default()));
    let effects = node.message(2, got(&Cart::default()));
    synced_first(&effects);
    assert_eq!(put(&sent(&effects)), [0, 1, 2].map(|home| (home, home, vec![8])));
    let seen = cart(0, &[8]).seen().clone();
    assert_eq!(replies(&node.message(0, held(0, &seen))), []);
    assert_eq!(replies(&node.message(0, held(0, &seen))), [], "a duplicate counts once");
    assert_eq!(replies(&node.message(2, held(2, &seen))), [Ok(Response::AddOk)]);
}

/// [decandia2007 §4.5] Any two pairs of the three homes share a node.
#[test]
fn s4_5_read_waits_for_two_replicas_and_merges_siblings() {
    let mut node = Stage::<Dynamo>::boot(4, 5);
    assert_eq!(sent(&node.request(Request::Read)).len(), 3);
    assert_eq!(replies(&node.message(0, got(&cart(0, &[7])))), []);
    let answer = replies(&node.message(1, got(&cart(1, &[8]))));
    assert_eq!(answer, [Ok(Response::ReadOk { value: vec![7, 8] })]);
}

/// [decandia2007 §4.6] Hinted handoff.
#[test]
fn s4_6_fallback_node_hands_off_hinted_write() {
    let mut node = Stage::<Dynamo>::boot(0, 5);
    node.request(Request::Add { element: 8 });
    let puts = put(&sent(&node.timer(Timer::Patience(ID))));
    assert_eq!(puts, [0, 1, 2].map(|home| (home, home, vec![8])), "the write proceeds anyway");
    let again = put(&sent(&node.timer(Timer::Patience(ID))));
    assert_eq!(again[1], (4, 1, vec![8]), "n5 stands in for n2");

    let mut other = Stage::<Dynamo>::boot(4, 5);
    let hint = Message::Put { id: Some(ID), home: NodeId(1), cart: cart(0, &[8]) };
    synced_first(&other.message(0, hint));
    let mut other = other.reboot();
    let handed = |node: &mut Stage<Dynamo>| put(&sent(&node.timer(Timer::Round)));
    assert_eq!(handed(&mut other), [(1, 1, vec![8])]);
    other.message(1, held(1, &VectorClock::default()));
    assert_eq!(handed(&mut other), [(1, 1, vec![8])], "n2 is still missing this write");
    other.message(1, held(1, cart(0, &[8]).seen()));
    assert_eq!(handed(&mut other), []);
}

/// [decandia2007 §4.7] Homes exchange their data until it is equal.
#[test]
fn s4_7_anti_entropy_updates_stale_replicas() {
    let mut node = Stage::<Dynamo>::boot(0, 5);
    node.message(1, Message::Put { id: None, home: NodeId(0), cart: cart(1, &[7]) });
    let puts = put(&sent(&node.timer(Timer::Round)));
    assert_eq!(puts, [(1, 1, vec![7]), (2, 2, vec![7])]);
    node.message(1, held(1, cart(1, &[7]).seen()));
    assert_eq!(put(&sent(&node.timer(Timer::Round))), [(2, 2, vec![7])]);
}

/// [decandia2007 §5] Read repair.
#[test]
fn s5_read_repairs_stale_replicas() {
    let mut node = Stage::<Dynamo>::boot(4, 5);
    node.request(Request::Read);
    node.message(0, got(&cart(0, &[7])));
    let puts = put(&sent(&node.message(1, got(&Cart::default()))));
    assert_eq!(puts, [(1, 1, vec![7])]);
}

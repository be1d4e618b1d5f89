//! Kademlia: XOR distance, k-buckets, lookups and forged responses.

use splitbrain_algorithms::kademlia::{COPIES, Contact, Kademlia, Message, Timer};
use splitbrain_core::workload::dht::{Request, Response, hash};
use splitbrain_core::{Node, NodeId};

use crate::stage::{Stage, replies, sent};

const COUNT: u16 = 200;

/// The first node, after all others have sent it a message, in the order of their numbers.
fn populated_node() -> Stage<Kademlia> {
    contacted_by_all(0)
}

fn contacted_by_all(me: u16) -> Stage<Kademlia> {
    let mut stage = Stage::<Kademlia>::boot(me, COUNT);
    for node in (0..COUNT).filter(|node| *node != me) {
        stage.message(node, Message::Find { key: 0 });
    }
    stage
}

fn found(key: u32, value: Option<u32>, closest: &[Contact]) -> Message {
    Message::Found { key, value, closest: closest.to_vec() }
}

/// The nodes that were asked for the key.
fn asked(effects: &[(u16, Message)], wanted: u32) -> Vec<u16> {
    let is_find = |(_, message): &&(u16, Message)| *message == Message::Find { key: wanted };
    effects.iter().filter(is_find).map(|(node, _)| *node).collect()
}

/// The other nodes by their distance from a key.
fn by_distance(key: u32) -> Vec<Contact> {
    let mut all: Vec<Contact> = (1..COUNT).map(|node| Contact::of(NodeId(node))).collect();
    all.sort_by_key(|contact| contact.id ^ key);
    all
}

#[test]
fn s3_every_node_knows_a_closer_one_unless_it_is_the_closest() {
    for me in 0..10 {
        let stage = contacted_by_all(me);
        for key in (0..50).map(hash) {
            let distance = |node: u16| Contact::of(NodeId(node)).id ^ key;
            let known = stage.node.contacts().map(|contact| contact.id ^ key).min();
            let is_closest = (0..COUNT).all(|node| distance(me) <= distance(node));
            let is_closer = known.is_some_and(|known| known < distance(me));
            assert!(is_closest || is_closer, "n{me}, key {key}");
        }
    }
}

#[test]
fn s2_2_full_bucket_keeps_existing_contacts() {
    let stage = populated_node();
    let me = Contact::of(NodeId(0));
    let half = |contact: &Contact| (contact.id ^ me.id).leading_zeros() == 0;
    let kept: Vec<Contact> = stage.node.contacts().filter(half).collect();
    let first = (1..COUNT).map(|node| Contact::of(NodeId(node))).filter(half).take(COPIES);
    assert_eq!(kept, first.collect::<Vec<_>>(), "the first ones of the other half");
    let count = stage.node.contacts().count();
    assert!(count < COPIES * 8, "{count} contacts of {COUNT}: log n buckets");
}

#[test]
fn s4_1_unresponsive_contact_is_replaced() {
    let mut stage = populated_node();
    let key = Contact::of(NodeId(0)).id ^ (1 << 31); // in the other half
    let asked = asked(&sent(&stage.request(Request::Find { key })), key);
    let knows = |stage: &Stage<Kademlia>, node: u16| {
        stage.node.contacts().any(|contact| contact.node == NodeId(node))
    };
    assert!(asked.len() == 3 && knows(&stage, asked[0]));
    for _ in 0..3 {
        assert!(knows(&stage, asked[0]), "it is asked again");
        stage.timer(Timer::Search(key));
    }
    assert!(!knows(&stage, asked[0]), "it is silent");
    let new = (1..COUNT).rev().find(|node| {
        !knows(&stage, *node) && (Contact::of(NodeId(*node)).id ^ key).leading_zeros() > 0
    });
    let new = new.expect("most nodes are unknown");
    stage.message(new, Message::Find { key: 0 });
    assert!(knows(&stage, new));
}

#[test]
fn s2_3_lookup_continues_until_closest_nodes_respond() {
    let mut stage = populated_node();
    let key = hash(7);
    let closest = &by_distance(key)[..COPIES];
    let mut asked = asked(&sent(&stage.request(Request::Find { key })), key);
    let mut answers = Vec::new();
    let mut all = asked.clone();
    while answers.is_empty() {
        let node = asked.pop().expect("an unfinished lookup has a query in flight");
        let effects = stage.message(node, found(key, None, closest));
        answers = replies(&effects);
        let next = self::asked(&sent(&effects), key);
        all.extend(&next);
        asked.extend(next);
    }
    assert_eq!(answers, [Ok(Response::FindOk { value: None })]);
    assert!(closest.iter().all(|contact| all.contains(&contact.node.0)), "{all:?}");
}

#[test]
fn s2_3_a_value_is_stored_when_enough_nodes_have_it() {
    let mut stage = populated_node();
    let key = hash(7);
    let closest = &by_distance(key)[..COPIES];
    let mut asked = asked(&sent(&stage.request(Request::Store { value: 7 })), key);
    let mut stored = Vec::new();
    while let Some(node) = asked.pop() {
        let effects = sent(&stage.message(node, found(key, None, closest)));
        asked.extend(self::asked(&effects, key));
        stored.extend(effects.into_iter().filter(|(_, it)| matches!(it, Message::Store { .. })));
    }
    assert!(stored.len() >= COPIES - 1, "{stored:?}");
    let answers: Vec<usize> = stored
        .iter()
        .map(|(node, _)| replies(&stage.message(*node, Message::Stored { key })).len())
        .collect();
    assert_eq!(answers.iter().sum::<usize>(), 1, "{answers:?}");
    assert_eq!(answers[0], 0, "one copy is not enough");
}

#[test]
fn read_during_a_store_returns_the_value() {
    let mut stage = populated_node();
    let key = hash(7);
    // The first lookup does not discover the closest node in time.
    let (undiscovered, closest) = (&by_distance(key)[..1], &by_distance(key)[1..=COPIES]);
    let mut asked = asked(&sent(&stage.request(Request::Store { value: 7 })), key);
    let late = asked.remove(0);
    assert!(!closest.iter().any(|contact| contact.node.0 == late));
    let mut stored = Vec::new();
    while let Some(node) = asked.pop() {
        let effects = sent(&stage.message(node, found(key, None, closest)));
        asked.extend(self::asked(&effects, key));
        stored.extend(effects.into_iter().filter(|(_, it)| matches!(it, Message::Store { .. })));
    }
    stage.message(late, found(key, None, undiscovered));
    assert_eq!(replies(&stage.request(Request::Find { key })), []);
    let mut confirm = |(node, _): &(u16, Message)| stage.message(*node, Message::Stored { key });
    let answers: Vec<_> = stored.iter().flat_map(|it| replies(&confirm(it))).collect();
    assert_eq!(answers, [Ok(Response::StoreOk), Ok(Response::FindOk { value: Some(7) })]);
}

#[test]
fn s2_5_republishes_unless_another_node_just_did() {
    let mut stage = populated_node();
    // This node is the closest one to the key.
    let me = Contact::of(NodeId(0)).id;
    let is_mine = |key: u32| by_distance(key)[0].id ^ key > me ^ key;
    let value = (0..).find(|value| is_mine(hash(*value))).expect("each node is close to some key");
    let mut stores = |message: Option<Message>| {
        if let Some(message) = message {
            stage.message(1, message);
        }
        let sent = sent(&stage.timer(Timer::Round));
        sent.iter().filter(|(_, it)| matches!(it, Message::Store { .. })).count()
    };
    let store = || Some(Message::Store { value });
    assert_eq!([stores(store()), stores(store()), stores(store())], [0; 3]);
    assert!(stores(None) >= COPIES - 1);
    assert_eq!(stores(None), 0, "not in each round");
}

#[test]
fn forged_values_and_ids_are_rejected() {
    let key = hash(7);
    for nth in 0..2 {
        let mut stage = populated_node();
        let asked = asked(&sent(&stage.request(Request::Find { key })), key);
        let liar = Stage::<Kademlia>::boot(asked[0], COUNT);
        let lie = liar.node.lies(&found(key, None, &[])).swap_remove(nth);
        let effects = stage.message(asked[0], lie);
        assert_eq!(replies(&effects), [], "no invented value");
        let next = self::asked(&sent(&effects), key);
        assert!(!next.contains(&asked[0]), "the other ids of the liar are not asked: {next:?}");
        let honest = stage.message(asked[1], found(key, Some(7), &[]));
        assert_eq!(replies(&honest), [Ok(Response::FindOk { value: Some(7) })]);
    }
}

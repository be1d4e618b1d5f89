//! Uniform broadcast, which delivers a value once a majority has stored it.

use splitbrain_algorithms::broadcast::uniform::{Message, Post, Timer, UniformBroadcast};
use splitbrain_core::NodeId;
use splitbrain_core::workload::broadcast::{Request, Response};

use crate::stage::{Stage, replies, sent, synced_first};

const fn post(sender: u16, number: u64, message: u64) -> Post {
    Post { sender: NodeId(sender), number, message }
}

fn tell<const N: usize>(posts: [Post; N]) -> Message {
    Message::Tell { posts: posts.into() }
}

fn have(sender: u16, count: u64) -> Message {
    Message::Have { counts: vec![(NodeId(sender), count)] }
}

fn delivered(node: &mut Stage<UniformBroadcast>) -> Vec<u64> {
    match &replies(&node.request(Request::Read))[..] {
        [Ok(Response::ReadOk { messages })] => messages.clone(),
        other => panic!("a read is answered at once: {other:?}"),
    }
}

/// [cachin2011 §3.4] Majority-ack.
#[test]
fn s3_4_delivers_after_majority_acknowledges() {
    let mut node = Stage::<UniformBroadcast>::boot(0, 5);
    assert_eq!(replies(&node.request(Request::Broadcast { message: 7 })), []);
    assert_eq!(replies(&node.message(1, have(0, 1))), []);
    assert_eq!(
        replies(&node.message(1, have(0, 1))),
        [],
        "a duplicate acknowledgement counts once"
    );
    assert!(delivered(&mut node).is_empty());
    assert_eq!(replies(&node.message(2, have(0, 1))), [Ok(Response::BroadcastOk)]);
    assert_eq!(delivered(&mut node), [7]);
}

/// [cachin2011 §3.7] Processes that crash and recover log the messages that they have.
#[test]
fn s3_7_persists_before_acknowledging() {
    let mut node = Stage::<UniformBroadcast>::boot(1, 5);
    let effects = node.message(0, tell([post(0, 1, 7)]));
    synced_first(&effects);
    assert_eq!(sent(&effects), [0, 2, 3, 4].map(|peer| (peer, have(0, 1))));
    let again = sent(&node.reboot().timer(Timer::Retry));
    assert_eq!(again, [0, 2, 3, 4].map(|peer| (peer, tell([post(0, 1, 7)]))));
}

/// [cachin2011 §3.9] Each sender's messages are delivered in FIFO order.
#[test]
fn s3_9_out_of_order_message_waits_for_retransmission() {
    let mut node = Stage::<UniformBroadcast>::boot(1, 3);
    node.message(0, tell([post(0, 2, 8)]));
    assert!(delivered(&mut node).is_empty());
    node.message(0, tell([post(0, 1, 7), post(0, 2, 8)]));
    assert_eq!(delivered(&mut node), [7, 8]);
}

#[test]
fn uniform_rule_3_relays_to_nodes_that_have_not_acknowledged() {
    let mut node = Stage::<UniformBroadcast>::boot(1, 4);
    node.message(0, tell([post(0, 1, 7)]));
    node.message(2, have(0, 1));
    assert_eq!(sent(&node.timer(Timer::Retry)), [(3, tell([post(0, 1, 7)]))]);
}

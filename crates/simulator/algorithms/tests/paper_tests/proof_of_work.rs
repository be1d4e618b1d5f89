//! Proof of work: fork choice, reorgs and confirmations.

use splitbrain_algorithms::proof_of_work::{Block, CONFIRMATIONS, Message, ProofOfWork, Timer};
use splitbrain_core::NodeId;
use splitbrain_core::workload::ledger::{self, Payment, Request, Response};

use crate::stage::{Stage, replies, sent, synced_first};

const fn pay(coin: u64, to: u64) -> Payment {
    Payment { coin, to }
}

/// A chain of this many blocks after `parent`. The first block has the payments.
fn chain(miner: u16, parent: u64, length: usize, payments: &[Payment]) -> Vec<Block> {
    let miner = NodeId(miner);
    let mut blocks = vec![Block { parent, miner, payments: payments.to_vec() }];
    while blocks.len() < length {
        let parent = blocks.last().map_or(parent, ledger::hash);
        blocks.push(Block { parent, miner, payments: Vec::new() });
    }
    blocks
}

fn miners(stage: &Stage<ProofOfWork>) -> Vec<u16> {
    stage.node.miners().map(|node| node.0).collect()
}

fn read(stage: &mut Stage<ProofOfWork>) -> Vec<Payment> {
    match replies(&stage.request(Request::Read)).pop() {
        Some(Ok(Response::ReadOk { payments })) => payments,
        other => panic!("{other:?}"),
    }
}

/// The payments of the next block that the node finds.
fn mined(stage: &mut Stage<ProofOfWork>) -> Vec<Payment> {
    let effects = stage.timer(Timer::Mine);
    synced_first(&effects);
    match sent(&effects).pop() {
        Some((_, Message::Blocks { mut blocks })) => blocks.remove(0).payments,
        other => panic!("{other:?}"),
    }
}

/// [nakamoto2008 §4] The longest chain has the most work in it.
#[test]
fn s5_longest_chain_wins_and_first_seen_breaks_ties() {
    let mut node = Stage::<ProofOfWork>::boot(0, 3);
    node.message(1, Message::Blocks { blocks: chain(1, 0, 2, &[]) });
    node.message(2, Message::Blocks { blocks: chain(2, 0, 2, &[]) });
    assert_eq!(miners(&node), [1, 1]);
    node.message(2, Message::Blocks { blocks: chain(2, 0, 3, &[]) });
    assert_eq!(miners(&node), [2, 2, 2]);
    node.timer(Timer::Mine);
    assert_eq!(miners(&node), [2, 2, 2, 0], "the node mines on the tip");
    assert_eq!(miners(&node.reboot()), [2, 2, 2, 0], "all of it is on disk");
}

#[test]
fn s5_a_node_asks_for_the_blocks_that_it_missed() {
    let (mut node, mut other) =
        (Stage::<ProofOfWork>::boot(0, 3), Stage::<ProofOfWork>::boot(1, 3));
    let (old, new) = (chain(1, 0, 9, &[]), chain(2, 0, 12, &[]));
    node.message(1, Message::Blocks { blocks: old });
    other.message(2, Message::Blocks { blocks: new.clone() });
    let asked = sent(&node.message(1, Message::Blocks { blocks: vec![new[11].clone()] }));
    let [(1, ask @ Message::Ask { .. })] = &asked[..] else { panic!("{asked:?}") };
    for (_, answer) in sent(&other.message(0, ask.clone())) {
        node.message(1, answer);
    }
    assert_eq!(miners(&node), [2; 12]);
}

#[test]
fn s2_a_chain_spends_each_coin_once() {
    let mut node = Stage::<ProofOfWork>::boot(0, 3);
    let first = chain(1, 0, 1, &[pay(1, 7)]);
    let after = ledger::hash(&first[0]);
    node.message(1, Message::Blocks { blocks: first });
    node.message(1, Message::Blocks { blocks: chain(1, after, 1, &[pay(1, 8)]) });
    node.message(1, Message::Blocks { blocks: chain(1, after, 1, &[pay(2, 8), pay(2, 9)]) });
    assert_eq!(miners(&node), [1], "both blocks are invalid");
    node.message(2, Message::Blocks { blocks: chain(2, 0, 2, &[pay(1, 8)]) });
    assert_eq!(miners(&node), [2, 2], "on another branch, the coin was not spent");
    let refused = replies(&node.request(Request::Pay(pay(1, 9))));
    assert!(matches!(refused[..], [Err(22)]), "{refused:?}");
}

#[test]
fn s5_reorg_returns_payments_to_mempool() {
    let mut node = Stage::<ProofOfWork>::boot(0, 3);
    node.message(1, Message::Pay { payments: vec![pay(1, 7), pay(2, 8), pay(3, 9)] });
    assert_eq!(mined(&mut node), [pay(1, 7), pay(2, 8), pay(3, 9)]);
    assert_eq!(mined(&mut node), [], "they are in the chain");
    node.message(2, Message::Blocks { blocks: chain(2, 0, 3, &[pay(2, 6)]) });
    assert_eq!(mined(&mut node), [pay(1, 7), pay(3, 9)], "coin 2 is spent now");
}

#[test]
fn s11_payment_is_confirmed_at_sufficient_depth() {
    let mut node = Stage::<ProofOfWork>::boot(0, 3);
    synced_first(&node.request(Request::Pay(pay(1, 7))));
    for blocks in 1..=CONFIRMATIONS {
        assert_eq!(read(&mut node), [], "{blocks}");
        node.timer(Timer::Mine);
    }
    assert_eq!(read(&mut node), [pay(1, 7)]);
}

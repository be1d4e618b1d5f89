//! Casper: justification, finalization and slashing conditions.

use std::time::Duration;

use splitbrain_algorithms::proof_of_stake::{
    Block, BlockId, Checkpoint, Finality, Link, Message, ProofOfStake, SPACING, Stakes, Timer,
    Tree, Validator, Vote,
};
use splitbrain_algorithms::signature::{Key, Signed};
use splitbrain_core::workload::ledger::{Payment, Request, Response};
use splitbrain_core::{Choices, Context, Effect, NodeId, Time, Wal};

use crate::stage::{Stage, replies, sent, synced_first};

/// Returns a node's signing key, which is only available through its context.
fn key(node: NodeId) -> Key {
    let choices = Choices::Random(splitbrain_core::Key::new(1), 0);
    Key::of(&Context::<ProofOfStake>::boot(node, 4, Wal::default(), choices))
}

/// A chain of blocks in successive slots after `parent`, each signed by the validator of its slot.
/// The first block has the payments.
fn chain(parent: BlockId, slot: u64, length: u64, payments: &[Payment]) -> Vec<Signed<Block>> {
    let stakes = Stakes::new(4);
    let (mut parent, mut payments) = (parent, payments.to_vec());
    let block = |slot: u64| {
        let payments = std::mem::take(&mut payments);
        let block = Block { parent, slot, payments, votes: Vec::new() };
        parent = block.id();
        key(stakes.node(stakes.proposer(slot)).expect("a validator")).sign(block)
    };
    (slot..slot + length).map(block).collect()
}

fn id(block: &Signed<Block>) -> BlockId {
    block.unverified().id()
}

/// The checkpoints of a chain that begins with the first block; the root is number 0.
fn checkpoints(chain: &[Signed<Block>]) -> Vec<Checkpoint> {
    let every = usize::try_from(SPACING).expect("small");
    let ends = chain.iter().skip(every - 1).step_by(every).map(id);
    let later = (1..).zip(ends).map(|(height, block)| Checkpoint { height, block });
    [Checkpoint::ROOT].into_iter().chain(later).collect()
}

/// The votes of all validators of these nodes for a link.
fn votes(nodes: &[u16], source: Checkpoint, target: Checkpoint) -> Vec<Signed<Vote>> {
    let (stakes, link) = (Stakes::new(4), Link { target, source });
    let of = |node: &u16| {
        let node = NodeId(*node);
        let votes = stakes.of(node).map(|validator| Vote { validator, link });
        votes.map(|vote| key(node).sign(vote)).collect::<Vec<_>>()
    };
    nodes.iter().flat_map(of).collect()
}

/// Counts the votes on a node that knows every block.
fn tally(chains: &[&[Signed<Block>]], votes: Vec<Signed<Vote>>) -> Finality {
    let (mut tree, mut finality) = (Tree::default(), Finality::default());
    for block in chains.iter().copied().flatten() {
        tree.insert(id(block), block.clone());
    }
    for vote in votes {
        finality.keep(vote);
        while finality.advance(&tree, &Stakes::new(4)).is_some() {}
    }
    finality
}

/// Calls a handler in this slot.
fn at<T>(
    slot: u64,
    stage: &mut Stage<ProofOfStake>,
    call: impl FnOnce(&mut Stage<ProofOfStake>) -> T,
) -> T {
    let now = Time::ZERO + Duration::from_millis(200 * slot);
    stage.cx.wind(now, now);
    call(stage)
}

/// The node receives blocks in this slot.
fn deliver(
    slot: u64,
    stage: &mut Stage<ProofOfStake>,
    blocks: &[Signed<Block>],
) -> Vec<Effect<ProofOfStake>> {
    at(slot, stage, |stage| stage.message(1, Message::Blocks { blocks: blocks.to_vec() }))
}

fn read(stage: &mut Stage<ProofOfStake>) -> Vec<Payment> {
    match replies(&stage.request(Request::Read)).pop() {
        Some(Ok(Response::ReadOk { payments })) => payments,
        other => panic!("{other:?}"),
    }
}

/// n4 has six of nine validators, and a fifth of the stake.
#[test]
fn s2_supermajority_counts_stake_instead_of_validators() {
    let stakes = Stakes::new(4);
    let count = |node: u16| stakes.of(NodeId(node)).count();
    assert_eq!([0, 1, 2, 3].map(count), [1, 1, 1, 6]);
    let enough = |nodes: &[u16]| {
        let all: Vec<Validator> = nodes.iter().flat_map(|node| stakes.of(NodeId(*node))).collect();
        stakes.are_enough(all.iter())
    };
    assert!(!enough(&[0, 3]), "seven validators have half of the stake");
    assert!(enough(&[0, 1, 2]), "and three have four fifths");
    assert!(enough(&[1, 2, 3]));
}

/// In a cluster of 3f + 1 nodes, any f nodes hold less than a third of the stake.
#[test]
fn s2_byzantine_nodes_hold_less_than_a_third_of_the_stake() {
    for liars in 1..=20 {
        let stakes = Stakes::new(3 * liars + 1);
        let stake = |node| stakes.sum(stakes.of(node).collect::<Vec<_>>().iter());
        let mut of_nodes: Vec<u64> = NodeId::all(3 * liars + 1).map(stake).collect();
        of_nodes.sort_unstable_by(|one, other| other.cmp(one));
        let richest: u64 = of_nodes[..usize::from(liars)].iter().sum();
        assert!(3 * richest < stakes.total(), "{liars}: {richest} of {}", stakes.total());
    }
}

#[test]
fn s2_a_checkpoint_is_final_when_the_next_one_is_justified_from_it() {
    let blocks = chain(BlockId::GENESIS, 1, 4 * SPACING, &[]);
    let [root, one, two, three, ..] = checkpoints(&blocks)[..] else { panic!("too short") };
    let after = |links: &[(Checkpoint, Checkpoint)]| {
        let votes = links.iter().flat_map(|(source, target)| votes(&[0, 1, 2], *source, *target));
        let tally = tally(&[&blocks], votes.collect());
        (tally.justified().height, tally.finalized().height)
    };
    assert_eq!(after(&[(root, one)]), (1, 0), "justified only");
    assert_eq!(after(&[(root, one), (one, two)]), (2, 1));
    assert_eq!(after(&[(root, one), (one, three)]), (3, 0), "a gap");
    assert_eq!(after(&[(one, two)]), (0, 0), "the source is not justified");
    assert_eq!(after(&[(one, two), (root, one)]), (2, 1), "the order makes no difference");
}

#[test]
fn s2_double_and_surround_votes_are_slashable() {
    let blocks = chain(BlockId::GENESIS, 1, 5 * SPACING, &[]);
    let other = chain(BlockId::GENESIS, 2, 5 * SPACING, &[]);
    let (a, b) = (checkpoints(&blocks), checkpoints(&other));
    let slashable = |one: (Checkpoint, Checkpoint), two: (Checkpoint, Checkpoint)| {
        let both = [votes(&[1], one.0, one.1), votes(&[1], two.0, two.1)].concat();
        !tally(&[&blocks, &other], both).evidence().is_empty()
    };
    assert!(slashable((a[0], a[2]), (b[0], b[2])), "two votes for height 2");
    assert!(slashable((a[0], a[2]), (a[1], a[2])), "also in one chain");
    assert!(slashable((a[2], a[3]), (b[1], b[4])), "the second one surrounds the first");
    assert!(slashable((b[1], b[4]), (a[2], a[3])), "and the other way round");
    assert!(!slashable((a[0], a[2]), (a[0], a[3])), "a later target is allowed");
    assert!(!slashable((a[0], a[1]), (a[1], a[2])));
    assert!(!slashable((a[0], a[1]), (a[0], a[1])), "the same vote again");
}

/// [casper §2.1] Accountable safety: two contradicting checkpoints are final, and the evidence
/// names at least a third of the stake.
#[test]
fn s2_1_conflicting_finality_identifies_faulty_validators() {
    let (one, other) = (
        chain(BlockId::GENESIS, 1, 2 * SPACING, &[]),
        chain(BlockId::GENESIS, 2, 2 * SPACING, &[]),
    );
    let (a, b) = (checkpoints(&one), checkpoints(&other));
    let vote = |nodes: &[u16], of: &[Checkpoint]| {
        [votes(nodes, of[0], of[1]), votes(nodes, of[1], of[2])].concat()
    };
    let (left, right) = (vote(&[0, 2, 3], &a), vote(&[1, 2, 3], &b));
    assert_eq!(tally(&[&one], left.clone()).finalized(), a[1]);
    assert_eq!(tally(&[&other], right.clone()).finalized(), b[1]);
    let all = tally(&[&one, &other], [left, right].concat());
    assert_eq!(all.finalized(), a[1], "a final checkpoint is never left [casper §4.1]");
    let stakes = Stakes::new(4);
    assert!(3 * stakes.sum(all.evidence().keys()) >= stakes.total(), "{:?}", all.evidence());
    let honest = |validator| [Some(NodeId(0)), Some(NodeId(1))].contains(&stakes.node(validator));
    assert!(!all.evidence().keys().any(|validator| honest(*validator)));
}

#[test]
fn s2_2_highest_justified_checkpoint_beats_longest_chain() {
    let mut node = Stage::<ProofOfStake>::boot(0, 4);
    let short = chain(BlockId::GENESIS, 1, SPACING, &[]);
    let long = chain(BlockId::GENESIS, 2, 3 * SPACING + 1, &[]);
    deliver(40, &mut node, &long);
    deliver(40, &mut node, &short);
    assert_eq!(node.node.tip(), id(&long[long.len() - 1]), "nothing is justified yet");
    let target = checkpoints(&short)[1];
    node.message(1, Message::Votes { votes: votes(&[1, 2, 3], Checkpoint::ROOT, target) });
    assert_eq!(node.node.tip(), target.block);
}

#[test]
fn s2_a_restarted_validator_does_not_vote_again() {
    let mut node = Stage::<ProofOfStake>::boot(0, 4);
    deliver(39, &mut node, &chain(BlockId::GENESIS, 1, SPACING + 1, &[]));
    let effects = at(39, &mut node, |node| node.timer(Timer::Slot));
    assert!(matches!(&sent(&effects)[..], [(_, Message::Votes { .. }), ..]), "{effects:?}");
    synced_first(&effects);
    let mut node = node.reboot();
    let longer = chain(BlockId::GENESIS, 2, SPACING + 2, &[]);
    deliver(39, &mut node, &longer);
    assert_eq!(node.node.tip(), id(&longer[longer.len() - 1]), "it follows the longer chain");
    let effects = at(39, &mut node, |node| node.timer(Timer::Slot));
    let is_vote = |(_, message): &(u16, Message)| matches!(message, Message::Votes { .. });
    assert!(!sent(&effects).iter().any(is_vote), "but it has voted for height 1: {effects:?}");
}

#[test]
fn s4_1_payment_is_confirmed_once_finalized() {
    let mut node = Stage::<ProofOfStake>::boot(0, 4);
    let blocks = chain(BlockId::GENESIS, 1, 2 * SPACING, &[Payment { coin: 1, to: 7 }]);
    let of = checkpoints(&blocks);
    deliver(40, &mut node, &blocks);
    node.message(1, Message::Votes { votes: votes(&[1, 2, 3], of[0], of[1]) });
    assert_eq!(read(&mut node), [], "it is justified only");
    node.message(1, Message::Votes { votes: votes(&[1, 2, 3], of[1], of[2]) });
    assert_eq!(read(&mut node), [Payment { coin: 1, to: 7 }]);
}

#[test]
fn s2_only_the_proposer_adds_a_block_and_only_in_its_slot() {
    let mut node = Stage::<ProofOfStake>::boot(0, 4);
    let (first, later) = (
        chain(BlockId::GENESIS, 1, 1, &[]).remove(0),
        chain(BlockId::GENESIS, 9, 1, &[]).remove(0),
    );
    let stakes = Stakes::new(4);
    let owner = stakes.node(stakes.proposer(1)).expect("a validator");
    let block = first.unverified().clone();
    let wrong = key(NodeId((owner.0 + 1) % 4)).sign(block.clone());
    for bad in [wrong, Signed::forged(owner, block), later] {
        deliver(4, &mut node, &[bad]);
        assert_eq!(node.node.tip(), BlockId::GENESIS);
    }
    deliver(4, &mut node, std::slice::from_ref(&first));
    assert_eq!(node.node.tip(), id(&first));
    let mine = (5..).find(|slot| stakes.node(stakes.proposer(*slot)) == Some(NodeId(0)));
    let mine = mine.expect("n1 has stake");
    synced_first(&at(mine, &mut node, |node| node.timer(Timer::Slot)));
    let tip = node.node.tip();
    assert_ne!(tip, id(&first), "in its own slot, the node adds a block");
    at(mine, &mut node, |node| node.timer(Timer::Slot));
    assert_eq!(node.node.tip(), tip, "but only one");
}

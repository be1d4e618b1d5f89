//! Compares the explorer with an independent naive search, on reference nodes in small settings.
//! Both must find the same number of states, the same depth, and the same number of steps to each
//! goal.

#![expect(clippy::unwrap_used, reason = "all of this is a test")]

use crate::differential::naive::Naive;
use splitbrain_algorithms::abd::Abd;
use splitbrain_algorithms::alternating_bit::AlternatingBit;
use splitbrain_algorithms::lease::Lease;
use splitbrain_algorithms::paxos::Paxos;
use splitbrain_algorithms::raft::RaftKv;
use splitbrain_algorithms::single_copy::SingleCopy;
use splitbrain_algorithms::two_phase_commit::TwoPhaseCommit;
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Data, Node, NodeId, ms};
use splitbrain_explore::{Bounds, Budget, Clocks, Model, Order, Property, Shareable, Timers, View};

const fn write(node: u16, value: u64) -> (NodeId, Request) {
    (NodeId(node - 1), Request::Write { key: 0, value })
}

const fn read(node: u16) -> (NodeId, Request) {
    (NodeId(node - 1), Request::Read { key: 0 })
}

/// Explores the node with both searches. Returns the number of its states and the fewest steps to
/// an answer.
fn agree<N>(nodes: u16, clients: &[&[(NodeId, Request)]], bounds: &Bounds) -> (u64, Option<usize>)
where
    N: Shareable + Node<Api = LinKv, Message: Data>,
{
    let answered = |view: &View<'_, N>| view.answered.iter().any(|answers| *answers > 0);
    let model = || Model::<N> {
        clients: clients.iter().map(|script| script.to_vec()).collect(),
        bounds: bounds.clone(),
        properties: vec![Property::reachable("an answer", answered)],
        ..Model::new(nodes)
    };
    let plain = model();
    let naive = Naive { model: &plain, unfair: None, at_most: 10_000 };
    let expected = naive.search().unwrap();
    let explored = model().run().unwrap();
    explored.assert_holds();
    let progress = explored.progress;
    assert_eq!((progress.unique, progress.depth), (expected.unique, expected.depth));
    assert_eq!(explored.goals[0].1, expected.goals[0]);
    (progress.unique, expected.goals[0])
}

const ONCE: Budget = Budget(1);

#[test]
fn a_single_copy_has_300_states() {
    let clients: [&[_]; 2] = [&[write(2, 1), read(2)], &[write(3, 2), read(3)]];
    assert_eq!(agree::<SingleCopy>(3, &clients, &Bounds::calm()), (300, Some(3)));
}

#[test]
fn a_register_of_three_copies_has_4_001_states() {
    let clients: [&[_]; 2] = [&[write(1, 1)], &[read(2)]];
    assert_eq!(agree::<Abd>(3, &clients, &Bounds::calm()), (4_001, Some(3)));
}

#[test]
fn paxos_with_a_crash_has_4_818_states() {
    let clients: [&[_]; 2] = [&[write(1, 1)], &[read(2)]];
    let bounds = Bounds { crashes: ONCE, ..Bounds::calm() };
    assert_eq!(agree::<Paxos>(3, &clients, &bounds), (4_818, Some(5)));
}

#[test]
fn two_phase_commit_with_a_crash_has_4_661_states() {
    let bounds =
        Bounds { crashes: ONCE, expiries: Budget::UNLIMITED, alike: ONCE, ..Bounds::calm() };
    assert_eq!(agree::<TwoPhaseCommit>(3, &[&[write(1, 1)]], &bounds), (4_661, Some(2)));
}

#[test]
fn a_lock_with_leases_has_3_285_states() {
    let clocks = Some(Clocks { tick: ms(10), ticks: 3, skew: 1 });
    let bounds = Bounds { timers: Timers::Ordered, clocks, ..Bounds::calm() };
    let clients: [&[_]; 2] = [&[write(2, 1)], &[write(3, 2)]];
    assert_eq!(agree::<Lease>(3, &clients, &bounds), (3_285, Some(5)));
}

#[test]
fn the_alternating_bit_has_3_618_states() {
    let two = Budget(2);
    let order = Order::Fifo;
    let bounds =
        Bounds { order, expiries: Budget(3), losses: two, duplicates: two, ..Bounds::calm() };
    let script = [write(1, 1), write(1, 2), write(1, 3), write(1, 4)];
    assert_eq!(agree::<AlternatingBit>(2, &[&script], &bounds), (3_618, Some(3)));
}

#[test]
fn a_small_raft_has_as_many_states() {
    // A single node commits a write.
    let bounds = |expiries| Bounds { expiries, alike: ONCE, ..Bounds::calm() };
    let ordered = Bounds { timers: Timers::Ordered, ..bounds(Budget(5)) };
    assert_eq!(agree::<RaftKv>(1, &[&[write(1, 1)]], &ordered), (549, Some(9)));
    // Two nodes hold an election.
    assert_eq!(agree::<RaftKv>(2, &[&[write(1, 1)]], &bounds(Budget(6))), (5_153, None));
}

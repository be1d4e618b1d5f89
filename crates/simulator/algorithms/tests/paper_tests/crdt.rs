//! Checks the lattice laws on reachable states, and each CRDT's own guarantees.

use std::collections::BTreeSet;
use std::fmt::Debug;

use splitbrain_algorithms::crdt::delta_counter::{self, DeltaCounter, Tallies, Tally};
use splitbrain_algorithms::crdt::dotted::{MvRegister, OrMap, OrSet};
use splitbrain_algorithms::crdt::or_set::{self, OrSetNode};
use splitbrain_algorithms::crdt::register::LwwRegister;
use splitbrain_algorithms::crdt::set::{GSet, TwoPhaseSet};
use splitbrain_algorithms::crdt::text::Text;
use splitbrain_algorithms::crdt::{Join, OrSetNode as Node};
use splitbrain_core::workload::{g_set, pn_counter};
use splitbrain_core::{NodeId, Rng};

use crate::stage::{Stage, place, replies, sent, synced_first};

const REPLICAS: usize = 3;

fn joined<T: Join>(one: &T, other: &T) -> T {
    let mut joined = one.clone();
    joined.join(other);
    joined
}

/// Drives three replicas with random changes and joins. Returns every state on the way, and the
/// final states after all three have been joined.
fn reachable_states<T: Join + Default>(
    seed: u64,
    change: impl Fn(&mut T, NodeId, &mut Rng),
) -> (Vec<T>, Vec<T>) {
    let mut rng = Rng::new(seed);
    let mut replicas = vec![T::default(); REPLICAS];
    let mut reached = vec![T::default()];
    for _ in 0..14 {
        let at = place(&mut rng, REPLICAS);
        let node = NodeId(u16::try_from(at).expect("small"));
        let replica = &mut replicas[at];
        let before = replica.clone();
        change(replica, node, &mut rng);
        assert!(replica.includes(&before), "a change goes up");
        reached.push(replica.clone());
        if rng.below(3) == 0 {
            let from = replicas[place(&mut rng, REPLICAS)].clone();
            replicas[at].join(&from);
            reached.push(replicas[at].clone());
        }
    }
    let all = replicas.clone();
    replicas.iter_mut().for_each(|replica| all.iter().rev().for_each(|other| replica.join(other)));
    (reached, replicas)
}

/// Joins are associative, commutative and idempotent, give an upper bound, and converge.
fn check_laws<T: Join + Default + Debug>(change: impl Fn(&mut T, NodeId, &mut Rng)) {
    for seed in 0..12 {
        let (reached, merged) = reachable_states(seed, &change);
        assert!(merged.windows(2).all(|pair| pair[0] == pair[1]), "seed {seed}: {merged:?}");
        for one in &reached {
            assert_eq!(&joined(one, one), one, "idempotent");
            for other in &reached {
                let both = joined(one, other);
                assert_eq!(both, joined(other, one), "commutative: {one:?} and {other:?}");
                assert!(both.includes(one) && both.includes(other), "an upper bound");
                for third in reached.iter().step_by(4) {
                    let right = joined(one, &joined(other, third));
                    assert_eq!(joined(&both, third), right, "associative");
                }
            }
        }
    }
}

fn element(rng: &mut Rng) -> u64 {
    rng.below(4)
}

/// [shapiro2011 §2.3]
#[test]
fn s3_2_1_lww_register_is_a_lattice() {
    check_laws(|register: &mut LwwRegister<u64>, node, rng| register.set(node, rng.below(100)));
}

#[test]
fn s3_3_1_g_set_is_a_lattice() {
    check_laws(|set: &mut GSet<u64>, _, rng| set.insert(rng.below(50)));
}

#[test]
fn s3_3_2_2p_set_is_a_lattice() {
    check_laws(|set: &mut TwoPhaseSet<u64>, _, rng| match rng.below(2) {
        0 => set.insert(element(rng)),
        _ => set.remove(&element(rng)),
    });
}

#[test]
fn s3_3_5_or_set_is_a_lattice() {
    check_laws(|set: &mut OrSet<u64>, node, rng| match rng.below(3) {
        0 => set.remove(&element(rng)),
        _ => set.put(node, element(rng), ()),
    });
}

#[test]
fn or_map_is_a_lattice() {
    check_laws(|map: &mut OrMap<u64, u64>, node, rng| match rng.below(3) {
        0 => map.remove(&element(rng)),
        _ => map.put(node, element(rng), rng.below(100)),
    });
}

#[test]
fn s3_2_2_mv_register_is_a_lattice() {
    check_laws(|register: &mut MvRegister<u64>, node, rng| register.put(node, (), rng.below(100)));
}

/// [shapiro2011 §4.2]
#[test]
fn rga_is_a_lattice() {
    check_laws(|text: &mut Text, node, rng| {
        let at = place(rng, 6);
        match rng.below(3) {
            0 => text.delete(at),
            _ => text.write(node, at, ["a", "bc", "d"][place(rng, 3)]),
        }
    });
}

/// Every replica picks the same concurrent write, and a write never loses to one that it has seen.
#[test]
fn s3_2_1_last_writer_wins_respects_causality() {
    let mut one = LwwRegister::default();
    one.set(NodeId(1), "old");
    let mut other = one.clone();
    one.set(NodeId(0), "mine");
    other.set(NodeId(2), "yours");
    assert_eq!(joined(&one, &other).get(), Some(&"yours"), "the higher node ID breaks a tie");
    one.join(&other);
    one.set(NodeId(0), "both");
    assert_eq!(joined(&other, &one).get(), Some(&"both"));
}

/// The register has all writes that no later write has replaced, and no others.
#[test]
fn s3_2_2_keeps_all_concurrent_writes() {
    let mut one = MvRegister::default();
    one.put(NodeId(0), (), 1);
    let mut other = one.clone();
    one.put(NodeId(0), (), 2);
    other.put(NodeId(1), (), 3);
    one.join(&other);
    assert_eq!(one.get(&()).copied().collect::<Vec<_>>(), [2, 3]);
    one.put(NodeId(0), (), 5);
    other.join(&one);
    assert_eq!(other.get(&()).copied().collect::<Vec<_>>(), [5]);
}

/// [shapiro2011 §3.3.5] An add wins over a concurrent remove, but not over one that has observed
/// it. A stale replica never resurrects an element.
#[test]
fn s3_3_5_remove_affects_only_observed_adds() {
    let mut one = OrSet::default();
    one.put(NodeId(0), 7, ());
    let old = one.clone();
    let mut other = one.clone();
    other.remove(&7);
    assert!(!joined(&other, &old).contains(&7), "an old copy brings nothing back");
    one.put(NodeId(0), 7, ());
    assert!(joined(&other, &one).contains(&7), "the remove had not seen this one");
    one.remove(&7);
    one.put(NodeId(0), 7, ());
    assert_eq!(joined(&old, &one).keys(), [&7], "and it can be added again");
}

/// Compares the OR-Set with a tombstone-based model, in which every add has a unique tag and a
/// remove records the tags that it has observed.
#[test]
fn s3_3_5_or_set_matches_tombstone_model() {
    #[derive(Clone, Default, PartialEq, Eq, Debug)]
    struct Pair {
        set: OrSet<u64>,
        added: BTreeSet<(u64, u64)>,
        removed: BTreeSet<(u64, u64)>,
    }
    impl Join for Pair {
        fn join(&mut self, other: &Self) {
            self.set.join(&other.set);
            self.added.extend(&other.added);
            self.removed.extend(&other.removed);
        }
    }
    let remove = |pair: &mut Pair, element: u64| {
        let observed = pair.added.iter().filter(|(held, _)| *held == element).copied();
        let observed: Vec<_> = observed.collect();
        pair.removed.extend(observed);
    };
    check_laws(|pair: &mut Pair, node, rng| {
        let element = element(rng);
        remove(pair, element);
        if rng.below(2) == 0 {
            pair.set.remove(&element);
        } else {
            pair.set.put(node, element, ());
            pair.added.insert((element, rng.next_u64()));
        }
        let present: BTreeSet<u64> =
            pair.added.difference(&pair.removed).map(|(element, _)| *element).collect();
        assert_eq!(pair.set.keys(), present.iter().collect::<Vec<_>>());
    });
}

#[test]
fn rga_does_not_interleave_concurrent_words() {
    let mut one = Text::default();
    one.write(NodeId(0), 0, "ad");
    let mut other = one.clone();
    one.write(NodeId(0), 1, "bc");
    other.write(NodeId(1), 1, "xyz");
    other.delete(0);
    one.join(&other);
    other.join(&one);
    assert_eq!((one.to_string(), other.to_string()), ("xyzbcd".into(), "xyzbcd".into()));
}

/// With a single writer, RGA behaves like an ordinary string.
#[test]
fn rga_with_one_writer_matches_a_string() {
    let mut rng = Rng::new(9);
    let (mut text, mut plain) = (Text::default(), Vec::new());
    for turn in 0..300_u32 {
        let at = place(&mut rng, plain.len() + 2);
        if rng.below(3) == 0 {
            text.delete(at);
            if at < plain.len() {
                plain.remove(at);
            }
        } else {
            let letter = char::from_u32('a' as u32 + turn % 26).expect("a letter");
            text.write(NodeId(0), at, &letter.to_string());
            plain.insert(at.min(plain.len()), letter);
        }
        assert_eq!(text.to_string(), plain.iter().collect::<String>());
    }
}

#[test]
fn or_set_rules_1_and_2_persists_local_updates() {
    let mut node = Stage::<OrSetNode>::boot(0, 2);
    synced_first(&node.request(g_set::Request::Add { element: 7 }));
    let (_, state) = sent(&node.timer(or_set::Timer::Round)).remove(0);
    let (_, after) = sent(&node.reboot().timer(or_set::Timer::Round)).remove(0);
    let or_set::Message::Merge { state } = state;
    let or_set::Message::Merge { state: after } = after;
    assert!(after.includes(&state) && after != state, "the second edit has another dot");
}

#[test]
fn or_set_rule_3_concurrent_edits_keep_the_element() {
    let (mut one, mut other) = (Stage::<Node>::boot(0, 2), Stage::<Node>::boot(1, 2));
    one.request(g_set::Request::Add { element: 7 });
    for _ in 0..3 {
        let (_, to_other) = sent(&one.timer(or_set::Timer::Round)).remove(0);
        let (_, to_one) = sent(&other.timer(or_set::Timer::Round)).remove(0);
        one.message(1, to_one);
        other.message(0, to_other);
        for node in [&mut one, &mut other] {
            let read = replies(&node.request(g_set::Request::Read));
            assert_eq!(read, [Ok(g_set::Response::ReadOk { value: vec![7] })]);
        }
    }
}

fn slots<const N: usize>(slots: [(u16, u64); N]) -> Tallies {
    slots.into_iter().map(|(node, ups)| (NodeId(node), Tally { ups, downs: 0 })).collect()
}

fn delta<const N: usize>(boot: u64, upto: u64, of: [(u16, u64); N]) -> delta_counter::Message {
    delta_counter::Message::Delta { boot, upto, tallies: slots(of) }
}

const fn confirm(boot: u64, upto: u64) -> delta_counter::Message {
    delta_counter::Message::Confirm { boot, upto }
}

const ROUND: delta_counter::Timer = delta_counter::Timer::Round;

/// [almeida2018 §4] Only unacknowledged deltas are retransmitted.
#[test]
fn s4_delta_interval_holds_unacknowledged_changes() {
    let mut node = Stage::<DeltaCounter>::boot(0, 2);
    synced_first(&node.request(pn_counter::Request::Add { delta: 4 }));
    assert_eq!(sent(&node.timer(ROUND)), [(1, delta(1, 1, [(0, 4)]))], "the full state");
    node.message(1, confirm(1, 1));
    assert_eq!(sent(&node.timer(ROUND)), []);
    node.request(pn_counter::Request::Add { delta: 1 });
    synced_first(&node.message(1, delta(1, 1, [(1, 9)])));
    assert_eq!(sent(&node.timer(ROUND)), [(1, delta(1, 3, [(0, 5), (1, 9)]))]);
    node.message(1, confirm(1, 2));
    assert_eq!(sent(&node.timer(ROUND)), [(1, delta(1, 3, [(1, 9)]))], "the third change");
}

#[test]
fn s4_ignores_acknowledgements_from_before_restart() {
    let mut node = Stage::<DeltaCounter>::boot(0, 2);
    node.request(pn_counter::Request::Add { delta: 4 });
    let mut node = node.reboot();
    node.message(1, confirm(1, 1));
    assert_eq!(sent(&node.timer(ROUND)), [(1, delta(2, 0, [(0, 4)]))], "rule 4");
    node.message(1, confirm(2, 0));
    assert_eq!(sent(&node.timer(ROUND)), []);
}

#[test]
fn s4_acknowledged_deltas_survive_a_crash() {
    let mut node = Stage::<DeltaCounter>::boot(0, 2);
    let effects = node.message(1, delta(1, 1, [(1, 9)]));
    synced_first(&effects);
    assert_eq!(sent(&effects), [(1, confirm(1, 1))]);
    let read = replies(&node.reboot().request(pn_counter::Request::Read));
    assert_eq!(read, [Ok(pn_counter::Response::ReadOk { value: 9 })]);
}

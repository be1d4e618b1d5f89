//! Checks the clocks against random runs with a known causal order.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use splitbrain_algorithms::time::dotted::{Dot, Siblings};
use splitbrain_algorithms::time::hybrid::{HybridClock, HybridStamp};
use splitbrain_algorithms::time::lamport::{LamportClock, Stamp};
use splitbrain_algorithms::time::matrix::MatrixClock;
use splitbrain_algorithms::time::offset::{Estimate, Exchange};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::{NodeId, Rng, Time, ms};

use crate::stage::place;

const NODES: u16 = 4;

/// An event: its node, and all events that could have been its cause, itself included.
struct Event {
    node: NodeId,
    past: BTreeSet<usize>,
    /// The corresponding send event, if this is a receive event.
    received: Option<usize>,
}

/// A random run of four nodes that send each other messages. Some messages are lost, reordered or
/// duplicated.
fn run(seed: u64) -> Vec<Event> {
    let mut rng = Rng::new(seed);
    let mut events: Vec<Event> = Vec::new();
    for at in 0..60_usize {
        let node = NodeId(u16::try_from(rng.below(u64::from(NODES))).expect("one of four"));
        let received = (rng.below(2) == 0 && at > 0).then(|| place(&mut rng, at));
        let received = received.filter(|from| events[*from].node != node);
        let before = events.iter().rev().find(|event| event.node == node);
        let mut past: BTreeSet<usize> = before.map(|event| event.past.clone()).unwrap_or_default();
        past.extend(received.iter().flat_map(|from| &events[*from].past));
        past.insert(events.len());
        events.push(Event { node, past, received });
    }
    events
}

/// The clocks after each event. `step` gets the node's own clock, the node, and the clock of the
/// received message.
fn clocks_after<C: Clone + Default>(
    events: &[Event],
    step: impl Fn(&mut C, NodeId, Option<&C>),
) -> Vec<C> {
    let mut clocks_after: Vec<C> = Vec::new();
    for (at, event) in events.iter().enumerate() {
        let before = (0..at).rev().find(|before| events[*before].node == event.node);
        let mut clock = before.map(|before| clocks_after[before].clone()).unwrap_or_default();
        step(&mut clock, event.node, event.received.map(|from| &clocks_after[from]));
        clocks_after.push(clock);
    }
    clocks_after
}

/// The causal order of two events: whether one could have influenced the other.
fn causal(events: &[Event], one: usize, other: usize) -> Option<Ordering> {
    match (events[other].past.contains(&one), events[one].past.contains(&other)) {
        (true, true) => Some(Ordering::Equal),
        (true, false) => Some(Ordering::Less),
        (false, true) => Some(Ordering::Greater),
        (false, false) => None,
    }
}

fn every_pair(check: impl Fn(&[Event], u64)) {
    (0..100).for_each(|seed| check(&run(seed), seed));
}

/// [lamport1978 IR1, IR2] [lamport1978 p. 559, p. 561] The clock condition holds: a cause has a
/// lower timestamp than its effect. Timestamps are also unique.
#[test]
fn lamport_a_cause_has_the_smaller_stamp() {
    every_pair(|events, seed| {
        let clocks = clocks_after(events, |clock: &mut LamportClock, _, sent| {
            match sent {
                Some(sent) => clock.receive(sent.now()),
                None => clock.tick(),
            };
        });
        let stamp = |at: usize| Stamp { time: clocks[at].now(), node: events[at].node };
        for one in 0..events.len() {
            for other in 0..events.len() {
                if causal(events, one, other) == Some(Ordering::Less) {
                    assert!(stamp(one) < stamp(other), "events {one} and {other} of {seed}");
                }
                assert_eq!(stamp(one) == stamp(other), one == other);
            }
        }
    });
}

/// Vector clock order matches causal order exactly (Fidge 1988, Mattern 1989).
#[test]
fn vector_order_matches_causal_order() {
    every_pair(|events, seed| {
        let clocks = clocks_after(events, |clock: &mut VectorClock, node, sent| match sent {
            Some(sent) => clock.receive(node, sent),
            None => {
                clock.tick(node);
            }
        });
        for one in 0..events.len() {
            for other in 0..events.len() {
                let expected = causal(events, one, other);
                let found = clocks[one].partial_cmp(&clocks[other]);
                assert_eq!(found, expected, "events {one} and {other} of {seed}");
            }
        }
    });
}

/// (Wuu and Bernstein 1984) An event that a matrix calls stable is in the past of all nodes.
#[test]
fn stable_events_are_known_to_every_node() {
    let mut forgettable = 0;
    for seed in 0..100 {
        let mut rng = Rng::new(seed);
        let mut clocks: Vec<MatrixClock> =
            NodeId::all(NODES).map(|node| MatrixClock::new(node, NODES)).collect();
        for _ in 0..100 {
            let node = NodeId(u16::try_from(rng.below(u64::from(NODES))).expect("one of four"));
            let peer = NodeId((node.0 + 1 + u16::try_from(rng.below(3)).expect("small")) % NODES);
            if rng.below(3) == 0 {
                clocks[node.index()].tick();
            } else {
                let sent = clocks[node.index()].clone();
                clocks[peer.index()].receive(node, &sent);
            }
            for clock in &clocks {
                for of in NodeId::all(NODES) {
                    let stable = clock.stable(of);
                    forgettable += stable;
                    let knows = |one: NodeId| clocks[one.index()].row(one).get(of);
                    assert!(NodeId::all(NODES).all(|one| knows(one) >= stable), "{of} of {seed}");
                }
            }
        }
    }
    assert!(forgettable > 1_000, "something can be forgotten in most runs");
}

fn laws_of_join(clocks: &[VectorClock]) {
    let join = |one: &VectorClock, other: &VectorClock| {
        let mut joined = one.clone();
        joined.join(other);
        joined
    };
    for one in clocks {
        assert_eq!(&join(one, one), one, "idempotent");
        for other in clocks {
            let joined = join(one, other);
            assert_eq!(joined, join(other, one), "commutative");
            assert!(joined.knows(one) && joined.knows(other), "an upper bound");
            for third in clocks {
                assert_eq!(join(&joined, third), join(one, &join(other, third)), "associative");
                let bound = third.knows(one) && third.knows(other);
                assert_eq!(bound, third.knows(&joined), "the least one");
            }
        }
    }
}

#[test]
fn joins_of_version_vectors_are_a_lattice() {
    let mut rng = Rng::new(1);
    let mut vector = || NodeId::all(3).map(|node| (node, rng.below(3))).collect::<VectorClock>();
    let clocks: Vec<VectorClock> = (0..20).map(|_| vector()).collect();
    laws_of_join(&clocks);
}

/// (Preguiça et al. 2010) Replicas that merge in any order have, as siblings, exactly the writes
/// that no later write had seen.
#[test]
fn siblings_are_exactly_the_concurrent_writes() {
    for seed in 0..300 {
        let mut rng = Rng::new(seed);
        let mut replicas: Vec<Siblings<u64>> = vec![Siblings::default(); 3];
        // For each write, by its number, the writes that it had seen.
        let mut seen: Vec<BTreeSet<u64>> = Vec::new();
        let mut known: Vec<(BTreeSet<u64>, VectorClock)> = vec![Default::default(); 4];
        for write in 0..12 {
            let at = place(&mut rng, 3);
            let client = place(&mut rng, 4);
            if rng.below(2) == 0 {
                let (values, context) = replicas[at].read();
                let values: Vec<u64> = values.into_iter().copied().collect();
                let past = values
                    .iter()
                    .flat_map(|value| seen[usize::try_from(*value).expect("small")].clone());
                let past: BTreeSet<u64> = past.chain(values.iter().copied()).collect();
                known[client] = (past, context);
            }
            let (past, context) = known[client].clone();
            let node = NodeId(u16::try_from(at).expect("small"));
            replicas[at].write(node, &context, write);
            seen.push(past);
            let (one, other) = (place(&mut rng, 3), place(&mut rng, 3));
            let theirs = replicas[other].clone();
            replicas[one].merge(&theirs);
        }
        let all = replicas.clone();
        for replica in &mut replicas {
            all.iter().for_each(|other| replica.merge(other));
        }
        let replaced: BTreeSet<u64> = seen.iter().flatten().copied().collect();
        let expected: Vec<u64> = (0..12).filter(|write| !replaced.contains(write)).collect();
        for replica in &replicas {
            let mut values: Vec<u64> = replica.read().0.into_iter().copied().collect();
            values.sort_unstable();
            assert_eq!(values, expected, "seed {seed}");
        }
    }
}

#[test]
fn server_never_reuses_a_dot() {
    let mut key = Siblings::default();
    let nothing = VectorClock::default();
    let dots: BTreeSet<Dot> = (0..5).map(|value| key.write(NodeId(2), &nothing, value)).collect();
    assert_eq!(dots.len(), 5);
    assert_eq!(key.read().0.len(), 5);
}

/// [kulkarni2014 fig. 5] However the wall clocks behave, timestamps increase, receives follow their
/// sends, and no timestamp exceeds the highest wall-clock reading.
#[test]
fn hybrid_timestamps_increase_despite_clock_jumps() {
    for seed in 0..200 {
        let mut rng = Rng::new(seed);
        let mut clocks = [HybridClock::default(); 3];
        let mut walls = [Time::ZERO + ms(20_000); 3];
        let mut highest = walls[0].as_millis();
        let mut sent = HybridStamp::default();
        for _ in 0..200 {
            let at = place(&mut rng, 3);
            walls[at] = match rng.below(10) {
                0 => Time::from_nanos(walls[at].as_nanos().saturating_sub(3_000_000_000)),
                1 => walls[at] + ms(2_000),
                _ => walls[at] + ms(rng.below(3)),
            };
            highest = highest.max(walls[at].as_millis());
            let before = clocks[at].now();
            let stamp = if rng.below(2) == 0 {
                Some(clocks[at].tick(walls[at]))
            } else {
                let received = clocks[at].receive(walls[at], sent, ms(500));
                assert_eq!(received.is_none(), sent.wall_ms > walls[at].as_millis() + 500);
                received.inspect(|stamp| assert!(*stamp > sent))
            };
            assert!(stamp.is_none_or(|stamp| stamp > before && stamp.wall_ms <= highest));
            sent = stamp.unwrap_or(sent);
        }
    }
}

#[test]
fn hybrid_counter_resets_when_wall_clock_advances() {
    let mut clock = HybridClock::default();
    let at = |millis| Time::ZERO + ms(millis);
    let stamp = |wall_ms, count| HybridStamp { wall_ms, count };
    assert_eq!(clock.tick(at(10)), stamp(10, 0));
    assert_eq!(clock.tick(at(10)), stamp(10, 1));
    assert_eq!(clock.tick(at(9)), stamp(10, 2));
    assert_eq!(clock.receive(at(11), stamp(12, 7), ms(5)), Some(stamp(12, 8)));
    assert_eq!(clock.receive(at(12), stamp(11, 9), ms(5)), Some(stamp(12, 9)));
    assert_eq!(clock.receive(at(12), stamp(18, 0), ms(5)), None);
    assert_eq!(clock.tick(at(13)), stamp(13, 0));
}

/// [rfc5905 §8] (Cristian 1989) The true offset is within the error, whatever the latencies.
#[test]
fn the_true_offset_is_within_the_error() {
    let mut rng = Rng::new(3);
    for _ in 0..10_000 {
        let ahead = rng.below(2_000_000);
        let [there, processing, back] = [0; 3].map(|_: u64| rng.below(100_000));
        let asked = 1_000_000 + rng.below(1_000);
        let exchange = Exchange {
            asked,
            received: asked + there + ahead,
            answered: asked + there + processing + ahead,
            told: asked + there + processing + back,
        };
        let within = |estimate: Estimate| {
            let (low, high) = estimate.range();
            (low..=high).contains(&i128::from(ahead))
        };
        let full = exchange.estimate().expect("times go forwards");
        let simple = Exchange::cristian(asked, exchange.received, exchange.told);
        let simple = simple.estimate().expect("times go forwards");
        assert!(within(full) && within(simple), "{exchange:?}");
        assert!(full.error_ns <= simple.error_ns, "processing time adds no error");
        assert_eq!(
            Estimate::best([simple, full, simple]).map(|best| best.error_ns),
            Some(full.error_ns)
        );
    }
    let backwards = Exchange { asked: 9, received: 5, answered: 6, told: 8 };
    assert_eq!(backwards.estimate(), None);
}

/// (Marzullo 1984) The common range contains the true offset as long as most clocks are right.
#[test]
fn most_clocks_outvote_the_wrong_ones() {
    let estimate = |offset_ns, error_ns| Estimate { offset_ns, error_ns };
    let right = [estimate(10, 4), estimate(13, 2), estimate(11, 3)];
    assert_eq!(Estimate::agreed(&right), Some((estimate(12, 2), 3)), "11 to 14");
    let with_liar = [right[0], estimate(500, 1), right[1], right[2]];
    assert_eq!(Estimate::agreed(&with_liar), Estimate::agreed(&right));
    assert_eq!(Estimate::agreed(&[]), None);
    let mut rng = Rng::new(5);
    for _ in 0..2_000 {
        let mut all: Vec<Estimate> = (0..3)
            .map(|_| {
                let error = i128::from(rng.below(50));
                estimate(100 + i128::from(rng.below(101)) * error / 50 - error, error)
            })
            .collect();
        all.extend((0..2).map(|_| estimate(i128::from(rng.below(300)), i128::from(rng.below(20)))));
        let (agreed, count) = Estimate::agreed(&all).expect("there are some");
        let allows = |one: &Estimate, offset: i128| {
            let (low, high) = one.range();
            (low..=high).contains(&offset)
        };
        assert!(count >= 3);
        let allowing = all.iter().filter(|one| allows(one, agreed.offset_ns)).count();
        assert_eq!(allowing, count, "{all:?}");
    }
}

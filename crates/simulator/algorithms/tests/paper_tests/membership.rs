//! Failure detectors, and SWIM.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_algorithms::membership::detector::PhiAccrual;
use splitbrain_algorithms::membership::swim::{Body, Claim, Message, State, Swim, Timer};
use splitbrain_core::workload::broadcast::{Request, Response};
use splitbrain_core::{Effect, ErrorCode, NodeId, Rng, Time, ms, us};

use crate::stage::{Stage, replies, sent, synced_first};

const fn at(millis: u64) -> Time {
    Time::from_nanos(millis * 1_000_000)
}

/// [hayashibara2004 §4] Suspicion grows without bound until a heartbeat resets it.
#[test]
fn phi_grows_until_the_next_heartbeat() {
    let mut rng = Rng::new(1);
    let (mut detector, mut now) = (PhiAccrual::new(Time::ZERO, ms(100)), Time::ZERO);
    for _ in 0..300 {
        now += us(rng.between(50_000, 150_000));
        let before = detector.milli_phi(now);
        assert!(before < 1_500, "one heartbeat is never suspicious: {before}");
        detector.heard(now);
        assert_eq!(detector.milli_phi(now), 0);
        let silences =
            [100, 500, 5_000, 500_000].map(|silence| detector.milli_phi(now + ms(silence)));
        assert!(silences.is_sorted() && silences[3] > 1_000_000, "{silences:?}");
    }
    assert!((85..=115).contains(&detector.mean().as_millis()), "{:?}", detector.mean());
}

/// [hayashibara2004 §4] The same delay is more suspicious if heartbeats are usually more frequent.
#[test]
fn phi_adapts_to_the_heartbeat_interval() {
    let phi = |period: u64| {
        let mut detector = PhiAccrual::new(Time::ZERO, ms(1_000));
        (1..=200).for_each(|beat| detector.heard(at(beat * period)));
        detector.milli_phi(at(200 * period + 2_000))
    };
    assert!(phi(1_000) < 1_000, "two of the usual intervals");
    assert!(phi(50) > 15_000, "forty of them");
}

#[test]
fn phi_rule_4_outage_is_not_sampled() {
    let mut detector = PhiAccrual::new(Time::ZERO, ms(100));
    (1..=50).for_each(|beat| detector.heard(at(beat * 100)));
    detector.heard(at(60_000));
    assert_eq!(detector.mean(), ms(100));
    detector.heard(at(60_300));
    assert!(detector.mean() > ms(100), "a late heartbeat is sampled");
}

const fn claim(incarnation: u64, state: State) -> Claim {
    Claim { incarnation, state }
}

/// A message with a claim about one member. No node waits for its answer.
fn rumour(member: u16, about: Claim) -> Message {
    let claims = BTreeMap::from([(NodeId(member), about)]);
    Message { claims, body: Body::Ack { member: NodeId(9), on_behalf_of: NodeId(0) } }
}

fn ping(node: &mut Stage<Swim>) -> BTreeMap<NodeId, Claim> {
    let body = Body::Ping { on_behalf_of: NodeId(1) };
    sent(&node.message(1, Message { claims: BTreeMap::new(), body })).remove(0).1.claims
}

/// The claim about n2 that n1 believes.
fn believed(node: &mut Stage<Swim>) -> Claim {
    ping(node)[&NodeId(1)]
}

/// [das2002 §4.2] The order of claims.
#[test]
fn swim_s4_2_the_order_of_claims() {
    let mut node = Stage::<Swim>::boot(0, 3);
    for (told, believes) in [
        (claim(1, State::Alive), claim(1, State::Alive)),
        (claim(0, State::Dead), claim(1, State::Alive)),
        (claim(1, State::Suspected), claim(1, State::Suspected)),
        (claim(1, State::Alive), claim(1, State::Suspected)),
        (claim(2, State::Alive), claim(2, State::Alive)),
        (claim(2, State::Dead), claim(2, State::Dead)),
        (claim(2, State::Suspected), claim(2, State::Dead)),
        (claim(3, State::Alive), claim(3, State::Alive)),
    ] {
        node.message(2, rumour(1, told));
        assert_eq!(believed(&mut node), believes, "after {told:?}");
    }
}

/// [das2002 §4.2] A member refutes a suspicion by incrementing its incarnation.
#[test]
fn swim_s4_2_refutes_suspicion_with_new_incarnation() {
    let mut node = Stage::<Swim>::boot(0, 3);
    assert_eq!(ping(&mut node)[&NodeId(0)], claim(1, State::Alive));
    let effects = node.message(1, rumour(0, claim(4, State::Suspected)));
    assert!(effects.iter().any(|effect| matches!(effect, Effect::Sync { .. })), "on disk");
    assert_eq!(ping(&mut node)[&NodeId(0)], claim(5, State::Alive));
    assert_eq!(ping(&mut node.reboot())[&NodeId(0)], claim(6, State::Alive), "rule 6");
}

/// [das2002 §3.1] First the member is probed, then others are asked, then it is suspected.
#[test]
fn swim_s3_1_others_probe_before_anyone_is_suspected() {
    let mut node = Stage::<Swim>::boot(0, 4);
    let (probed, _) = sent(&node.timer(Timer::Period)).remove(0);
    let asked = sent(&node.timer(Timer::Patience));
    let helpers: BTreeSet<u16> = asked.iter().map(|(to, _)| *to).collect();
    assert!(helpers.len() == 2 && !helpers.contains(&probed));
    let member = NodeId(probed);
    assert!(asked.iter().all(|(_, message)| message.body == Body::Probe { member }));
    assert_eq!(ping(&mut node)[&member].state, State::Alive);
    node.timer(Timer::Period);
    assert_eq!(ping(&mut node)[&member].state, State::Suspected);
}

/// [das2002 §3.1] A helper probes the member and passes the answer on, so there is no suspicion.
#[test]
fn swim_s3_1_indirect_ack_prevents_suspicion() {
    let mut helper = Stage::<Swim>::boot(2, 4);
    let body = Body::Probe { member: NodeId(1) };
    let asked = sent(&helper.message(0, Message { claims: BTreeMap::new(), body }));
    assert_eq!((asked[0].0, &asked[0].1.body), (1, &Body::Ping { on_behalf_of: NodeId(0) }));
    let ack = Body::Ack { member: NodeId(1), on_behalf_of: NodeId(0) };
    let told = sent(&helper.message(1, Message { claims: BTreeMap::new(), body: ack.clone() }));
    assert_eq!((told[0].0, &told[0].1.body), (0, &ack));

    let mut node = Stage::<Swim>::boot(0, 2);
    node.timer(Timer::Period);
    node.message(2, Message { claims: BTreeMap::new(), body: ack });
    node.timer(Timer::Period);
    assert_eq!(believed(&mut node).state, State::Alive);
}

/// [das2002 §4.2] A suspected member is declared dead unless it refutes the suspicion.
#[test]
fn swim_s4_2_unrefuted_suspicion_times_out() {
    let mut node = Stage::<Swim>::boot(0, 3);
    node.message(2, rumour(1, claim(1, State::Suspected)));
    node.message(2, rumour(1, claim(2, State::Alive)));
    node.timer(Timer::Suspicion(NodeId(1), 1));
    assert_eq!(believed(&mut node), claim(2, State::Alive), "the suspicion was refuted");
    node.message(2, rumour(1, claim(2, State::Suspected)));
    node.timer(Timer::Suspicion(NodeId(1), 2));
    assert_eq!(believed(&mut node), claim(2, State::Dead));
    let read = replies(&node.request(Request::Read));
    assert_eq!(read, [Err(ErrorCode::TEMPORARILY_UNAVAILABLE.0)]);
}

/// [das2002 §4.3] Every member gets its turn in each round.
#[test]
fn swim_s4_3_probes_every_member_in_each_pass() {
    let mut node = Stage::<Swim>::boot(0, 5);
    for _ in 0..10 {
        let turn = |_| sent(&node.timer(Timer::Period)).remove(0).0;
        assert_eq!((0..4).map(turn).collect::<BTreeSet<u16>>(), BTreeSet::from([1, 2, 3, 4]));
    }
}

#[test]
fn swim_exchanges_client_values() {
    let (mut one, mut other) = (Stage::<Swim>::boot(0, 2), Stage::<Swim>::boot(1, 2));
    synced_first(&one.request(Request::Broadcast { message: 7 }));
    other.request(Request::Broadcast { message: 8 });
    let (_, there) = sent(&one.timer(Timer::Exchange)).remove(0);
    let (_, back) = sent(&other.message(0, there)).remove(0);
    one.message(1, back);
    for node in [&mut one, &mut other] {
        let read = replies(&node.request(Request::Read));
        assert_eq!(read, [Ok(Response::ReadOk { messages: vec![7, 8] })]);
    }
}

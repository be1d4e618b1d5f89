//! PBFT voting, checkpoints and view changes in the presence of Byzantine nodes.

use std::collections::VecDeque;

use splitbrain_algorithms::pbft::{Group, Message, Pbft, Timer};
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{Effect, Node};

use crate::stage::{Stage, replies, sent, synced_first};

/// Four nodes and their in-flight messages, as `(sender, receiver, message)`.
struct Cluster {
    nodes: Vec<Stage<Pbft>>,
    in_flight: VecDeque<(u16, u16, Message)>,
    answers: Vec<Result<Response, u32>>,
}

impl Cluster {
    fn new() -> Self {
        let nodes = (0..4).map(|id| Stage::boot(id, 4)).collect();
        Self { nodes, in_flight: VecDeque::new(), answers: Vec::new() }
    }

    /// Collects a node's effects, and then lets it flush its outbox.
    fn process(&mut self, from: u16, effects: &[Effect<Pbft>]) {
        self.record(from, effects);
        let effects = self.nodes[usize::from(from)].timer(Timer::Write);
        self.record(from, &effects);
    }

    fn record(&mut self, from: u16, effects: &[Effect<Pbft>]) {
        self.answers.extend(replies(effects));
        self.in_flight.extend(sent(effects).into_iter().map(|(to, it)| (from, to, it)));
    }

    fn request(&mut self, node: u16, request: Request) {
        let effects = self.nodes[usize::from(node)].request(request);
        self.process(node, &effects);
    }

    fn expire(&mut self, node: u16, timer: Timer) {
        let effects = self.nodes[usize::from(node)].timer(timer);
        self.process(node, &effects);
    }

    /// Delivers the messages that pass the filter and drops the rest, until none are in flight.
    fn settle(&mut self, passes: impl Fn(u16, u16, &Message) -> bool) {
        while let Some((from, to, message)) = self.in_flight.pop_front() {
            if passes(from, to, &message) {
                let effects = self.nodes[usize::from(to)].message(from, message);
                self.process(to, &effects);
            }
        }
    }

    /// Returns each node's view and last executed sequence number.
    fn progress(&self) -> Vec<(u64, u64)> {
        self.nodes.iter().map(|stage| stage.node.progress()).collect()
    }
}

const READ: Request = Request::Read { key: 0 };

const fn write(value: u64) -> Request {
    Request::Write { key: 0, value }
}

fn is_prepare(message: &Message) -> bool {
    matches!(message, Message::Prepare(_))
}

/// Delivers a message, flushes the node's outbox, and returns all the effects.
fn deliver(node: &mut Stage<Pbft>, from: u16, message: &Message) -> Vec<Effect<Pbft>> {
    let mut effects = node.message(from, message.clone());
    effects.extend(node.timer(Timer::Write));
    effects
}

/// Whether any sent message satisfies the predicate.
fn sent_any(effects: &[Effect<Pbft>], predicate: impl Fn(&Message) -> bool) -> bool {
    sent(effects).iter().any(|(_, message)| predicate(message))
}

#[test]
fn s3_two_quorums_have_an_honest_node_in_common() {
    for count in 1..=40 {
        let group = Group { count };
        let (count, liars, quorum) = (usize::from(count), group.liars(), group.quorum());
        assert!(2 * quorum - count > liars, "{count} nodes");
        assert!(quorum <= count - liars, "{count} nodes: the liars may be silent");
    }
    assert_eq!([4, 7, 10].map(|count| Group { count }.liars()), [1, 2, 3]);
}

#[test]
fn s4_1_client_waits_for_two_matching_replies() {
    let mut cluster = Cluster::new();
    cluster.request(1, write(1));
    cluster.settle(|_, _, message| !matches!(message, Message::Reply { .. }));
    assert_eq!(cluster.progress(), [(0, 1); 4]);
    assert_eq!(cluster.answers, [], "the client has only the reply of its own node");
    // The client retransmits to every replica, and they resend their replies.
    let is_reply = |message: &Message| matches!(message, Message::Reply { .. });
    cluster.expire(1, Timer::Round);
    cluster.expire(1, Timer::Round);
    while let Some((from, to, message)) = cluster.in_flight.pop_front() {
        let lie = if is_reply(&message) && from == 0 {
            cluster.nodes[0].node.lies(&message).remove(0)
        } else {
            message
        };
        let effects = cluster.nodes[usize::from(to)].message(from, lie);
        cluster.process(to, &effects);
    }
    assert_eq!(cluster.answers, [Ok(Response::WriteOk)]);
}

#[test]
fn s4_2_backup_accepts_one_signed_request_per_sequence_number() {
    let (mut primary, mut backup) = (Stage::<Pbft>::boot(0, 4), Stage::<Pbft>::boot(1, 4));
    assert_eq!(sent(&primary.request(write(1))), []);
    let effects = primary.timer(Timer::Write);
    synced_first(&effects);
    let proposal = sent(&effects).remove(0).1;
    let [nothing, forged, far] = &primary.node.lies(&proposal)[..] else { panic!("three lies") };
    for invalid in [forged, far] {
        assert!(!sent_any(&deliver(&mut backup, 0, invalid), is_prepare), "{invalid:?}");
    }
    let effects = deliver(&mut backup, 0, &proposal);
    assert!(sent_any(&effects, is_prepare));
    synced_first(&effects);
    assert!(!sent_any(&deliver(&mut backup, 0, nothing), is_prepare), "a second proposal");
}

#[test]
fn s4_2_a_request_is_executed_when_three_nodes_have_prepared_it() {
    for (silent, executed) in [(vec![3], 1), (vec![2, 3], 0)] {
        let mut cluster = Cluster::new();
        cluster.request(0, write(1));
        cluster.settle(|from, _, _| !silent.contains(&from));
        assert_eq!(cluster.progress()[0], (0, executed), "silent: {silent:?}");
    }
}

#[test]
fn s4_3_lagging_replica_catches_up_by_state_transfer() {
    let mut cluster = Cluster::new();
    for value in 0..12 {
        cluster.request(0, write(value));
        cluster.settle(|from, to, _| from != 3 && to != 3);
    }
    assert_eq!(cluster.progress(), [(0, 12), (0, 12), (0, 12), (0, 0)]);
    cluster.request(3, READ);
    cluster.settle(|_, _, _| true);
    assert_eq!(cluster.progress()[3], (0, 0), "the earlier slots are missing");
    for _ in 0..4 {
        cluster.expire(3, Timer::Round);
    }
    // One node sends a false state first.
    let is_state = |message: &Message| matches!(message, Message::State { .. });
    let mut states = 0;
    while let Some((from, to, message)) = cluster.in_flight.pop_front() {
        let lies = if is_state(&message) && from == 0 {
            states += 1;
            cluster.nodes[0].node.lies(&message)
        } else {
            vec![message]
        };
        for message in lies {
            let effects = cluster.nodes[usize::from(to)].message(from, message);
            cluster.process(to, &effects);
        }
    }
    assert!(states > 0);
    assert_eq!(cluster.progress(), [(0, 13); 4]);
    assert_eq!(cluster.answers.last(), Some(&Ok(Response::ReadOk { value: 11 })));
}

/// Starts a view change after only n1 and n4 have executed a write, and n1 has stopped responding.
/// `lie` selects a false view-change message for n4 to send.
fn new_view(lie: Option<usize>) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.request(3, write(7));
    let is_commit = |message: &Message| matches!(message, Message::Commit(_));
    cluster.settle(|_, to, message| !is_commit(message) || to == 0 || to == 3);
    assert_eq!(cluster.progress(), [(0, 1), (0, 0), (0, 0), (0, 1)]);
    assert_eq!(cluster.answers, [Ok(Response::WriteOk)]);
    for node in 1..4 {
        cluster.expire(node, Timer::Patience);
    }
    for (from, _, message) in &mut cluster.in_flight {
        if let (3, Some(lie), Message::ViewChange(_)) = (*from, lie, &*message) {
            *message = cluster.nodes[3].node.lies(message).swap_remove(lie);
        }
    }
    cluster
}

#[test]
fn s4_4_view_change_preserves_executed_requests() {
    for lie in [None, Some(0)] {
        let mut cluster = new_view(lie);
        cluster.settle(|from, to, _| from != 0 && to != 0);
        cluster.request(2, READ);
        cluster.settle(|from, to, _| from != 0 && to != 0);
        assert_eq!(cluster.progress()[1..], [(1, 2); 3], "lie {lie:?}");
        assert_eq!(cluster.answers.last(), Some(&Ok(Response::ReadOk { value: 7 })));
    }
    // A forged certificate is rejected, which leaves only two nodes asking for the new view.
    let mut cluster = new_view(Some(1));
    cluster.settle(|from, to, _| from != 0 && to != 0);
    assert_eq!(cluster.progress()[1..3], [(1, 0); 2]);
}

#[test]
fn s4_4_new_primary_cannot_omit_requests() {
    let mut cluster = new_view(None);
    let is_new_view = |message: &Message| matches!(message, Message::NewView(_));
    while let Some((from, to, message)) = cluster.in_flight.pop_front() {
        if is_new_view(&message) {
            let lie = cluster.nodes[1].node.lies(&message).remove(0);
            let effects = cluster.nodes[usize::from(to)].message(from, lie);
            assert!(!sent_any(&effects, is_prepare));
            let effects = cluster.nodes[usize::from(to)].message(from, message);
            return assert!(sent_any(&effects, is_prepare));
        }
        if from != 0 && to != 0 {
            let effects = cluster.nodes[usize::from(to)].message(from, message);
            cluster.process(to, &effects);
        }
    }
    panic!("no view has begun");
}

#[test]
fn s4_5_2_a_node_joins_when_two_others_want_a_later_view() {
    let mut node = Stage::<Pbft>::boot(2, 4);
    let is_change = |message: &Message| matches!(message, Message::ViewChange(_));
    let mut joins = |other: u16, views: usize| {
        let mut other_node = Stage::<Pbft>::boot(other, 4);
        let effects: Vec<_> = (0..views).map(|_| other_node.timer(Timer::Patience)).collect();
        let change = sent(effects.last().expect("it wants a view")).remove(0).1;
        sent_any(&node.message(other, change), is_change)
    };
    assert!(!joins(0, 5), "one node may lie");
    assert!(joins(1, 3));
    assert_eq!(node.node.progress(), (3, 0), "the smallest of the views that they want");
}

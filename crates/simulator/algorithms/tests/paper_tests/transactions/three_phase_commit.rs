//! Three-phase commit, and the run that breaks it.

use std::collections::{BTreeSet, VecDeque};

use splitbrain_algorithms::transactions::ThreePhaseCommit;
use splitbrain_algorithms::transactions::three_phase_commit::{Known, Message, Timer};
use splitbrain_checkers::Judge as _;
use splitbrain_core::workload::txn_list_append::{Request, TxnListAppend};
use splitbrain_core::{Effect, FaultKind, NodeId};
use splitbrain_sim::{Config, Detail, Hosted, Judging, Recipe, Subject as _, run};

use super::{append, txn_id};
use crate::stage::{Stage, replies, sent, synced_first};

fn everyone() -> BTreeSet<NodeId> {
    [NodeId(1), NodeId(2)].into()
}

fn prepared(id: u16) -> Stage<ThreePhaseCommit> {
    let mut node = Stage::boot(id, 3);
    let (ops, participants) = (vec![append(u64::from(id), 5)], everyone());
    synced_first(&node.message(0, Message::Prepare { txn: txn_id(0, 1), ops, participants }));
    node
}

const fn state(known: Known) -> Message {
    Message::State { txn: txn_id(0, 1), known, crashed: false }
}

/// [bernstein1987 §7.5] The pre-commit phase.
#[test]
fn rule_1_pre_commit_precedes_commit() {
    let mut node = Stage::<ThreePhaseCommit>::boot(0, 3);
    node.request(Request::Txn { txn: vec![append(1, 5), append(2, 6)] });
    let name = txn_id(0, 1);
    node.message(1, Message::Vote { txn: name, done: Some(vec![append(1, 5)]) });
    let messages =
        sent(&node.message(2, Message::Vote { txn: name, done: Some(vec![append(2, 6)]) }));
    assert_eq!(messages, [1, 2].map(|to| (to, Message::PreCommit { txn: name })));
    assert_eq!(sent(&node.message(1, Message::Ready { txn: name })), []);
    let effects = node.message(2, Message::Ready { txn: name });
    let decided = Message::Decide { txn: name, commit: true };
    assert_eq!(sent(&effects), [1, 2].map(|to| (to, decided.clone())));
    assert_eq!(replies(&effects).len(), 1);
}

/// Runs the termination protocol on a participant, given its own state and that of its peer.
fn decides(own: Known, other: Option<Known>) -> Vec<(u16, Message)> {
    let (mut node, name) = (prepared(1), txn_id(0, 1));
    if own == Known::All {
        node.message(0, Message::PreCommit { txn: name });
    }
    let asks = sent(&node.timer(Timer::Silence(name)));
    assert_eq!(asks, [1, 2].map(|to| (to, Message::Ask { txn: name })));
    node.message(1, state(own));
    if let Some(other) = other {
        return sent(&node.message(2, state(other)));
    }
    sent(&node.timer(Timer::Answers(name)))
}

/// [bernstein1987 §7.5] Termination.
#[test]
fn rule_2_the_survivors_decide() {
    let to_both = |message: Message| [1, 2].map(|to| (to, message.clone()));
    let decide = |commit| Message::Decide { txn: txn_id(0, 1), commit };
    let pre_commit = Message::PreCommit { txn: txn_id(0, 1) };
    assert_eq!(decides(Known::Own, Some(Known::Own)), to_both(decide(false)));
    assert_eq!(decides(Known::Own, Some(Known::All)), to_both(pre_commit.clone()));
    assert_eq!(decides(Known::Own, Some(Known::End(true))), to_both(decide(true)));
    assert_eq!(decides(Known::Own, None), to_both(decide(false)), "a timeout counts as a crash");
    assert_eq!(decides(Known::All, None), to_both(pre_commit));
}

#[test]
fn rule_3_restarted_participant_does_not_decide() {
    let (mut node, name) = (prepared(1).reboot(), txn_id(0, 1));
    assert_eq!(sent(&node.message(0, Message::PreCommit { txn: name })), []);
    let uncertain = Message::State { txn: name, known: Known::Own, crashed: true };
    assert_eq!(sent(&node.message(2, Message::Ask { txn: name })), [(2, uncertain)]);
    node.message(2, Message::Decide { txn: name, commit: true });
    let committed = Message::State { txn: name, known: Known::End(true), crashed: false };
    assert_eq!(sent(&node.message(2, Message::Ask { txn: name })), [(2, committed)]);
}

/// Three nodes, and a partition between n3 and the others.
struct Cluster {
    nodes: Vec<Stage<ThreePhaseCommit>>,
    /// The partition starts at the first message that satisfies this predicate.
    cut_at: fn(&Message) -> bool,
    cut: bool,
}

/// The messages of a node, each with its sender and receiver.
fn links(from: u16, effects: &[Effect<ThreePhaseCommit>]) -> Vec<(u16, u16, Message)> {
    sent(effects).into_iter().map(|(to, message)| (from, to, message)).collect()
}

impl Cluster {
    fn new(cut_at: fn(&Message) -> bool) -> Self {
        let nodes = (0..3).map(|id| Stage::boot(id, 3)).collect();
        Self { nodes, cut_at, cut: false }
    }

    /// Delivers these effects of a node, and all messages that follow from them.
    fn deliver(&mut self, from: u16, effects: &[Effect<ThreePhaseCommit>]) {
        let mut open = VecDeque::from(links(from, effects));
        while let Some((from, to, message)) = open.pop_front() {
            self.cut |= (self.cut_at)(&message);
            if !self.cut || (from == 2) == (to == 2) {
                let effects = self.nodes[usize::from(to)].message(from, message);
                open.extend(links(to, &effects));
            }
        }
    }

    fn time_out(&mut self, node: u16, timer: Timer) {
        let effects = self.nodes[usize::from(node)].timer(timer);
        self.deliver(node, &effects);
    }

    /// Runs a transaction of n2 and n3 that n1 coordinates, and then lets the timers expire.
    /// Returns the final states of n2 and n3.
    fn run(&mut self) -> [(u16, Message); 2] {
        let txn = vec![append(1, 5), append(2, 6)];
        let effects = self.nodes[0].request(Request::Txn { txn });
        self.deliver(0, &effects);
        let name = txn_id(0, 1);
        for (node, timer) in
            [(0, Timer::Answers(name)), (2, Timer::Silence(name)), (2, Timer::Answers(name))]
        {
            self.time_out(node, timer);
        }
        [1, 2].map(|node| sent(&self.nodes[node].message(0, Message::Ask { txn: name })).remove(0))
    }
}

/// [bernstein1987 §7.5] The classic counterexample: a partition during the pre-commit phase. Node
/// n2 receives `PreCommit` and commits with n1, while n3 misses it and aborts.
#[test]
fn partition_during_pre_commit_breaks_atomicity() {
    let mut cluster = Cluster::new(|message| matches!(message, Message::PreCommit { .. }));
    let outcomes = [true, false].map(|commit| (0, state(Known::End(commit))));
    assert_eq!(cluster.run(), outcomes, "only one participant committed");
}

#[test]
fn all_nodes_commit_without_a_partition() {
    let outcomes = [true, true].map(|commit| (0, state(Known::End(commit))));
    assert_eq!(Cluster::new(|_| false).run(), outcomes);
}

/// Three-phase commit fails only if a live node can be unresponsive. With bounded network delays,
/// it tolerates the crash of any minority.
#[test]
fn crashes_alone_do_no_harm() {
    let judging =
        Judging { judge: |history, _| TxnListAppend::judge(history), write: |_| String::new() };
    let node = Hosted::<ThreePhaseCommit>::new("three-phase-commit", judging);
    let config = Config { faults: [FaultKind::Crash].into(), ..Config::standard().calm() };
    for seed in 0..200 {
        let recipe = Recipe::draw(node.name(), node.workload(), config.clone(), seed);
        assert_eq!(run(&node, &recipe, Detail::Verdict).unwrap().verdict.findings, [], "{seed}");
    }
}

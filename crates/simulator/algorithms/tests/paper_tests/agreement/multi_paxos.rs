//! Multi-Paxos: the rules of "Paxos Made Simple" for one node.

use splitbrain_algorithms::multi_paxos::{Message, MultiPaxosKv, Proposal, Timer};
use splitbrain_algorithms::paxos::Number;
use splitbrain_algorithms::raft::{Ask, Index, KvCommand, Owner, Told};
use splitbrain_algorithms::replicated::{self, Agreement, Entry};
use splitbrain_core::NodeId;

use super::{entry, payloads};
use crate::stage::{Stage, sent, synced_first};

const fn number(round: u32, proposer: u16) -> Number {
    Number { round, proposer: NodeId(proposer) }
}

fn deliver(node: &mut Stage<MultiPaxosKv>, from: u16, message: Message) -> Vec<(u16, Message)> {
    payloads(sent(&node.message(from, message.into())))
}

const fn prepare(number: Number) -> Message {
    Message::Prepare { number, after: Index(0) }
}

fn accept(number: Number, after: u64, entries: &[Entry], chosen: u64) -> Message {
    let (after, chosen) = (Index(after), Index(chosen));
    Message::Accept { number, after, entries: entries.to_vec(), chosen }
}

fn promise<const N: usize>(number: Number, accepted: [(u64, Proposal); N]) -> Message {
    let accepted = accepted.into_iter().map(|(index, proposal)| (Index(index), proposal)).collect();
    Message::Promise { number, accepted }
}

/// [lamport2001 §2.2] P1a, for all instances at once.
#[test]
fn rule_1_acceptor_rejects_numbers_below_its_promise() {
    let mut node = Stage::<MultiPaxosKv>::boot(0, 3);
    let promised = deliver(&mut node, 1, prepare(number(2, 1)));
    assert_eq!(promised, [(1, promise(number(2, 1), []))]);
    let refuse = Message::Refuse { number: number(2, 1) };
    assert_eq!(deliver(&mut node, 2, prepare(number(1, 2))), [(2, refuse.clone())]);
    let late = accept(number(1, 2), 6, &[entry(1)], 0);
    assert_eq!(deliver(&mut node, 2, late), [(2, refuse)]);
}

/// [lamport2001 §2.2] P2c: the newest proposal of each instance. [lamport2001 §3] A no-op for an
/// instance without a proposal.
#[test]
fn rules_2_and_3_new_leader_reproposes_entries_and_fills_gaps() {
    let mut node = Stage::<MultiPaxosKv>::boot(0, 5);
    deliver(&mut node, 4, accept(number(1, 4), 0, &[entry(1)], 0));
    node.timer(Timer::Silence.into());
    let mine = number(2, 0);
    let told = promise(mine, [(1, (number(1, 4), entry(1))), (3, (number(0, 3), entry(3)))]);
    assert_eq!(deliver(&mut node, 1, told.clone()), []);
    assert_eq!(deliver(&mut node, 1, told), [], "the same promise again is no majority");
    let newer = promise(mine, [(3, (number(1, 4), entry(4)))]);
    let asked = deliver(&mut node, 2, newer);
    let entries = [entry(1), Entry::Noop, entry(4)];
    assert_eq!(asked.len(), 4);
    assert_eq!(asked[0], (1, accept(mine, 0, &entries, 0)));
}

/// [lamport2001 §2.5] Promises are on disk before they are sent, and no number is used twice.
#[test]
fn rule_4_promises_and_numbers_survive_a_crash() {
    let mut node = Stage::<MultiPaxosKv>::boot(0, 3);
    synced_first(&node.message(1, prepare(number(3, 1)).into()));
    synced_first(&node.message(1, accept(number(3, 1), 0, &[entry(1)], 0).into()));
    let mut node = node.reboot();
    let refuse = Message::Refuse { number: number(3, 1) };
    assert_eq!(deliver(&mut node, 2, prepare(number(2, 2))), [(2, refuse)]);
    let accepted = promise(number(4, 2), [(1, (number(3, 1), entry(1)))]);
    assert_eq!(deliver(&mut node, 2, prepare(number(4, 2))), [(2, accepted)]);
    synced_first(&node.timer(Timer::Silence.into()));
    let again = payloads(sent(&node.reboot().timer(Timer::Silence.into())));
    assert_eq!(again[0], (1, prepare(number(6, 0))));
}

/// [lamport2001 §2.3] A follower treats an entry as chosen only if it accepted it under the
/// leader's number, and fetches the others.
#[test]
fn rule_5_entry_accepted_under_older_number_is_not_assumed_chosen() {
    let mut node = Stage::<MultiPaxosKv>::boot(0, 3);
    deliver(&mut node, 1, accept(number(1, 1), 0, &[entry(1)], 0));
    let asks = deliver(&mut node, 2, accept(number(2, 2), 1, &[], 1));
    assert_eq!(asks, [(2, Message::Learn { after: Index(0) })]);
    assert_eq!(node.node.agreement().decided(Index(1)), None);
    let entries = vec![(number(2, 2), entry(2))];
    deliver(&mut node, 2, Message::Chosen { after: Index(0), entries });
    assert_eq!(node.node.agreement().decided(Index(1)), Some(&entry(2)));
}

/// [lamport2001 §2.4] Progress requires a single proposer, so a node proposes only after a timeout.
#[test]
fn rule_6_follower_campaigns_on_timeout() {
    let mut node = Stage::<MultiPaxosKv>::boot(0, 3);
    deliver(&mut node, 1, accept(number(1, 1), 0, &[], 0));
    assert_eq!(node.node.agreement().leader(), Some(NodeId(1)));
    let asked = payloads(sent(&node.timer(Timer::Silence.into())));
    assert_eq!(asked[0], (1, prepare(number(2, 0))));
    assert_eq!(node.node.agreement().leader(), None, "it does not lead yet");
    deliver(&mut node, 2, promise(number(2, 0), []));
    assert_eq!(node.node.agreement().leader(), Some(NodeId(0)));
}

/// [lamport2001 §3] An entry takes one round trip. [schneider1990 §2] Then it is applied, once and
/// in order.
#[test]
fn a_leader_answers_when_a_majority_has_accepted() {
    let mut node = Stage::<MultiPaxosKv>::boot(0, 3);
    node.timer(Timer::Silence.into());
    deliver(&mut node, 2, promise(number(1, 0), []));
    let owner = Owner { node: NodeId(1), boot: 1 };
    let asks = vec![Ask::Command(KvCommand::Register(owner))];
    node.message(1, replicated::Message::Ask { boot: 1, asks: asks.clone() });
    let asked = payloads(sent(&node.timer(replicated::Timer::Propose)));
    let entries = [Entry::Asked(owner, asks[0].clone())];
    assert_eq!(asked[0], (1, accept(number(1, 0), 0, &entries, 0)));
    let accepted = Message::Accepted { number: number(1, 0), after: Index(0), count: 1 };
    let told = sent(&node.message(2, accepted.into()));
    let registered = Told::Registered(Index(1));
    assert_eq!(told, [(1, replicated::Message::Told { boot: 1, told: registered })]);
}

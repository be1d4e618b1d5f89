//! Tests for the bully and ring elections.

use splitbrain_algorithms::election::bully::{self, Number};
use splitbrain_algorithms::election::ring::Message;
use splitbrain_algorithms::election::{Bully, Ring};
use splitbrain_algorithms::perfect::Packet;
use splitbrain_core::workload::unique_ids::{Id, Request, Response};
use splitbrain_core::{NodeId, RequestId};

use crate::stage::{Stage, replies, sent, synced_first};

const ID: RequestId = RequestId { client: 7, sequence: 1 };

mod bully_rules {
    use super::bully::{Message, Timer};
    use super::*;

    fn request_id(node: &mut Stage<Bully>) -> Option<Number> {
        match &sent(&node.message(0, Message::Ask { id: ID }))[..] {
            [(0, Message::Give { number, .. })] => Some(*number),
            _ => None,
        }
    }

    #[test]
    fn rule_1_timeout_starts_an_election() {
        let mut node = Stage::<Bully>::boot(2, 5);
        node.message(4, Message::Leads);
        let asked = sent(&node.timer(Timer::Silence));
        assert_eq!(asked, [(3, Message::Election), (4, Message::Election)]);
    }

    #[test]
    fn rule_2_higher_node_responds_and_takes_over_the_election() {
        let mut node = Stage::<Bully>::boot(3, 5);
        node.message(4, Message::Leads);
        let told = sent(&node.message(1, Message::Election));
        assert_eq!(told, [(1, Message::Here), (4, Message::Election)]);
    }

    #[test]
    fn rule_3_candidate_wins_if_no_higher_node_responds() {
        let mut node = Stage::<Bully>::boot(1, 3);
        assert_eq!(request_id(&mut node), None);
        let effects = node.timer(Timer::Unanswered);
        synced_first(&effects);
        assert_eq!(sent(&effects), [(0, Message::Leads), (2, Message::Leads)]);
        assert!(request_id(&mut node).is_some());
    }

    #[test]
    fn rule_4_a_larger_leader_is_followed_and_a_smaller_one_is_not() {
        let mut node = Stage::<Bully>::boot(1, 3);
        node.timer(Timer::Unanswered);
        assert_eq!(sent(&node.message(0, Message::Leads)).len(), 2, "it says that it leads");
        node.message(2, Message::Leads);
        assert_eq!(request_id(&mut node), None);
        assert_eq!(sent(&node.message(0, Message::Leads)), [(2, Message::Election)]);
    }

    #[test]
    fn rule_5_no_number_is_given_twice() {
        let mut node = Stage::<Bully>::boot(1, 3);
        node.timer(Timer::Unanswered);
        let (first, second) = (request_id(&mut node), request_id(&mut node));
        let mut node = node.reboot();
        node.timer(Timer::Unanswered);
        let third = request_id(&mut node);
        assert!(first < second && second < third, "{first:?} {second:?} {third:?}");
    }
}

/// The messages to the next node in the ring.
fn passed(messages: &[(u16, Packet<Message>)]) -> Vec<(u16, Message)> {
    let data = |(to, packet): &(u16, Packet<Message>)| match packet {
        Packet::Data { message, .. } => Some((*to, *message)),
        Packet::Confirm { .. } => None,
    };
    messages.iter().filter_map(data).collect()
}

const fn candidate(number: u16) -> Message {
    Message::Candidate { number: NodeId(number) }
}

/// Delivers messages to the third of five nodes, and returns the node and the messages it sent.
fn third<const N: usize>(messages: [Message; N]) -> (Stage<Ring>, Vec<(u16, Message)>) {
    let mut node = Stage::<Ring>::boot(2, 5);
    let mut all = Vec::new();
    for (number, message) in (1..).zip(messages) {
        all.extend(passed(&sent(&node.message(1, Packet::Data { number, message }))));
    }
    (node, all)
}

#[test]
fn ring_rule_1_node_without_a_leader_sends_its_id() {
    let mut node = Stage::<Ring>::boot(4, 5);
    assert_eq!(passed(&sent(&node.request(Request::Generate))), [(0, candidate(4))]);
    assert_eq!(passed(&sent(&node.request(Request::Generate))), [], "it is under way");
}

#[test]
fn ring_rule_2_larger_numbers_pass_and_smaller_ones_do_not() {
    let (_, passed) = third([candidate(1), candidate(0), candidate(4)]);
    assert_eq!(passed, [(3, candidate(2)), (3, candidate(4))]);
}

#[test]
fn ring_rules_3_and_4_node_wins_when_its_id_returns() {
    let elected = |leader| Message::Elected { leader: NodeId(leader) };
    let (_, passed) = third([candidate(2), elected(2)]);
    assert_eq!(passed, [(3, elected(2))]);
    let (_, passed) = third([elected(4)]);
    assert_eq!(passed, [(3, elected(4))]);
}

#[test]
fn ring_leader_issues_sequential_ids() {
    let mut node = Stage::<Ring>::boot(0, 1);
    let name = |node: &mut Stage<Ring>| {
        let mut inbox = sent(&node.request(Request::Generate));
        while let Some((0, packet)) = inbox.pop() {
            let effects = node.message(0, packet);
            if let [Ok(Response::GenerateOk { id })] = &replies(&effects)[..] {
                return id.clone();
            }
            inbox.extend(sent(&effects));
        }
        panic!("no answer came")
    };
    assert_eq!([name(&mut node), name(&mut node)], [Id::from(1), Id::from(2)]);
}

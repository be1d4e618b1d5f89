//! The view service, which decides on the members.

use splitbrain_algorithms::views::service::{LEASE, Service, View};
use splitbrain_core::{NodeId, Time};

use super::view;

const fn at(millis: u64) -> Time {
    Time::from_nanos(millis * 1_000_000)
}

/// Creates a service that has just received the given heartbeats.
fn heard<const N: usize>(view: &View, nodes: [(u16, Option<u64>); N]) -> Service {
    let mut service = Service::new(view, at(0));
    nodes.iter().for_each(|(node, whole)| service.heard(at(1_000), NodeId(*node), *whole));
    service
}

#[test]
fn rule_1_silent_member_is_removed_after_its_lease() {
    let first = View::first(4);
    assert_eq!(first, view(1, [(1, 1), (2, 1), (3, 1)]));
    let mut service = heard(&first, [(1, Some(1)), (2, Some(1)), (3, Some(1))]);
    assert_eq!(service.next(at(1_000) + LEASE * 3, &first), None);
    service.heard(at(1_500), NodeId(1), Some(1));
    service.heard(at(1_500), NodeId(3), Some(1));
    assert_eq!(service.next(at(1_601), &first), Some(view(2, [(1, 1), (3, 1)])));
}

#[test]
fn rule_2_last_complete_replica_is_never_removed() {
    let known = view(5, [(1, 1), (2, 5)]);
    let service = heard(&known, [(2, None)]);
    assert_eq!(service.next(at(1_100), &known), None, "n2 is silent, and n3 has nothing yet");
    let service = heard(&known, [(2, Some(5))]);
    assert_eq!(service.next(at(1_100), &known), Some(view(6, [(2, 5)])));
}

#[test]
fn rule_3_members_join_at_the_end_one_at_a_time() {
    let known = view(5, [(3, 1)]);
    let mut service = heard(&known, [(3, Some(1)), (1, None), (2, None)]);
    let next = view(6, [(3, 1), (1, 6)]);
    assert_eq!(service.next(at(1_100), &known), Some(next.clone()));
    assert_eq!(service.next(at(1_100), &next), None, "n2 has nothing yet");
    service.heard(at(1_100), NodeId(1), Some(6));
    assert_eq!(service.next(at(1_100), &next), Some(view(7, [(3, 1), (1, 6), (2, 7)])));
}

#[test]
fn rule_4_returning_node_joins_as_a_new_member() {
    let known = view(5, [(1, 1)]);
    let service = heard(&known, [(1, Some(1)), (2, Some(1))]);
    let next = view(6, [(1, 1), (2, 6)]);
    assert_eq!(service.next(at(1_100), &known), Some(next.clone()));
    assert_eq!(service.next(at(1_100), &next), None, "what it had does not count");
}

//! Writes that the store must accept or blame, and histories for the judge.

use splitbrain_checkers::Judge;
use splitbrain_core::{History, NodeId, Operation, Outcome, ProcessId, Stamp, Time, Validity};

use super::store::Effect::{Applied, Breaks, Ignored};
use super::store::{AVAILABLE, SURGE, Store};
use super::view::BROKEN;
use super::{Pod, Request, Response, Rollout, View};

fn first() -> (Store, View) {
    (Store::default(), Store::default().view)
}

#[test]
fn an_old_view_does_not_excuse_the_writes_of_controllers() {
    let (mut store, view) = first();
    let writes = [view.create(4), view.create(5), view.delete(1), view.delete(2)];
    let effects = [Applied, Breaks(SURGE), Applied, Breaks(AVAILABLE)];
    assert_eq!(writes.map(|write| store.apply(write)), effects);
}

#[test]
fn copies_and_writes_for_an_old_spec_change_nothing() {
    let (mut store, view) = first();
    let writes = [view.create(4), view.delete(4), view.create(4), view.delete(4)];
    assert_eq!(writes.map(|write| store.apply(write)), [Applied, Applied, Ignored, Ignored]);
    store.specify(1, 1);
    assert_eq!(store.apply(view.create(5)), Ignored);
}

#[test]
fn an_eviction_counts_once_it_is_in_the_view() {
    let (mut store, before) = first();
    store.evict(0);
    assert_eq!(store.clone().apply(before.delete(2)), Applied);
    assert_eq!(store.apply(store.view.delete(2)), Breaks(AVAILABLE));
}

#[test]
fn a_pod_may_be_deleted_until_the_view_shows_it_ready() {
    let mut store = Store::default();
    store.specify(6, 1);
    store.apply(store.view.create(4));
    let before = store.view.clone();
    store.make_ready(4);
    assert_eq!(store.clone().apply(before.delete(4)), Applied);
    assert_eq!(store.apply(store.view.delete(4)), Breaks(AVAILABLE));
}

/// The spec asks for two pods of this version, and the last wait finds these.
#[track_caller]
fn check(version: u64, pods: &[(u64, bool)], expected: Validity) {
    let pods = (1..).zip(pods).map(|(name, &(version, ready))| Pod { name, version, ready });
    let view = View { revision: 9, replicas: 2, version, pods: pods.collect() };
    let wait = Operation {
        process: ProcessId(0),
        node: NodeId(0),
        request: Request::Wait,
        invoked: Stamp { order: 0, at: Time::ZERO },
        completed: Some(Stamp { order: 1, at: Time::ZERO }),
        outcome: Outcome::Ok(Response::WaitOk { view }),
        last: true,
    };
    assert_eq!(Rollout::judge(&History { operations: vec![wait] }).validity(), expected);
}

#[test]
fn a_rollout_must_end_unless_its_version_is_broken() {
    check(2, &[(2, true); 2], Validity::Valid);
    check(2, &[], Validity::Invalid);
    check(2, &[(2, true); 3], Validity::Invalid);
    check(2, &[(2, true), (1, true)], Validity::Invalid);
    check(2, &[(2, true), (2, false)], Validity::Invalid);
    check(BROKEN, &[(1, true), (BROKEN, false)], Validity::Valid);
    check(BROKEN, &[(1, true); 2], Validity::Invalid);
    assert_eq!(Rollout::judge(&History::default()).validity(), Validity::Unknown);
}

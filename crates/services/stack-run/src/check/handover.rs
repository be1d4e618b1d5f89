//! Recognizes work that has moved to another member of a cluster.
//!
//! The fault-free run shows one leader, but any member may lead in another run or after a fault.

use std::collections::BTreeSet;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, HostId};

use super::series;
use crate::record::cluster::Cluster;
use crate::record::{Call, CallKind, EntryKind, Position, Record};

/// What a server responds with when it is broken, as opposed to when it is not the leader.
const CRASH_STATUSES: [&str; 5] = ["500", "502", "504", "INTERNAL", "UNKNOWN"];

/// The members that have the same role as this host, including itself.
pub(super) fn peers(cluster: Option<&Cluster>, host: HostId) -> &[HostId] {
    let mut groups = cluster.into_iter().flat_map(|it| &it.groups);
    groups.find(|it| it.contains(&host)).map_or(&[], Vec::as_slice)
}

/// The names of the series that have had a success from a position on. A call to one member also
/// counts for its peers.
pub(crate) fn succeeded_since(
    system: &System,
    record: &Record,
    cluster: &Cluster,
    start: Position,
) -> BTreeSet<String> {
    let all = series::since(system, record, start, &BTreeSet::new());
    let mut names = BTreeSet::new();
    for series in all.into_iter().filter(|it| it.successes().next().is_some()) {
        if let Some(call) = series.example {
            let callees = peers(Some(cluster), call.to).iter().map(|it| system.hosts[*it].program);
            names.extend(callees.map(|to| CallKind { to, ..call.kind.clone() }.name(system)));
        }
        names.insert(series.name);
    }
    names
}

/// Whether a member refused a request, and the client then took it to the leader. That is the only
/// member to have served such requests since the given time.
pub(super) fn went_to_leader(system: &System, record: &Record, id: CallId, since: u64) -> bool {
    let refused = &record.calls[id];
    let later = record.calls.raw[id.0..].iter();
    let own = later.filter(|it| it.from == refused.from && it.is_client_request(system));
    let mut tries = own.take_while(|it| it.text == refused.text && it.response.is_some());
    let Some(leader) = tries.find(|it| it.has_succeeded()).map(|it| it.to) else { return false };
    let served = series::requests(system, record).filter(|it| {
        it.sent >= since && it.has_succeeded() && it.kind.signature == refused.kind.signature
    });
    if leader == refused.to || set_of(served.map(|it| it.to)) != [leader].into() {
        return false;
    }
    let cluster = Cluster::find(system, record);
    let peers = peers(cluster.as_ref(), refused.to);
    // With more members, the others refuse too. In a pair, a broken member would look the same.
    peers.contains(&leader) && (peers.len() > 2 || is_follower(system, record, refused, since))
}

/// Whether one of two members has refused a request because of its role: it did so on purpose, it
/// still talks to its peer, and only one of them served such requests before the first fault.
fn is_follower(system: &System, record: &Record, refused: &Call, since: u64) -> bool {
    let is_deliberate = refused.is_delivered && !CRASH_STATUSES.contains(&refused.code());
    let is_connected = record.calls.iter().any(|call| {
        let hosts = [call.from, call.to];
        call.sent >= since
            && call.has_succeeded()
            && hosts.contains(&refused.to)
            && hosts.iter().all(|host| system.program(*host).is_service())
    });
    let fault = record.entries.iter().find(|entry| matches!(entry.kind, EntryKind::Fault { .. }));
    let served_earlier = series::requests(system, record).filter(|call| {
        fault.is_some_and(|fault| call.sent < fault.at)
            && call.has_succeeded()
            && call.kind.signature == refused.kind.signature
    });
    is_deliberate && is_connected && set_of(served_earlier.map(|call| call.to)).len() <= 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    #[test]
    fn in_a_pair_only_a_member_that_works_counts_as_a_follower() {
        let system = system("machines.spare = 'x'\ntest.cluster = ['app', 'spare']");
        let heartbeat = "app spare GET /ping: @50 200";
        for (refusal, traffic, expected) in
            [("503", heartbeat, true), ("500", heartbeat, false), ("503", "", false)]
        {
            let calls = format!("c app PUT /a: {refusal}; c spare PUT /a: @20 200; {traffic}");
            let record = record(&system, 0, &calls);
            assert_eq!(went_to_leader(&system, &record, CallId(0), 0), expected, "{calls}");
        }
    }

    #[test]
    fn a_failover_is_over_once_any_peer_serves_the_request() {
        let system = system("machines.spare = 'x'\ntest.cluster = ['app', 'spare']");
        let record = record(&system, 0, "c spare PUT /a: 200; c spare PUT /b: 503");
        let cluster = Cluster::find(&system, &record).unwrap();
        let names = succeeded_since(&system, &record, &cluster, Position::default());
        assert_eq!(Vec::from_iter(names), ["c → app: PUT /a", "c → spare: PUT /a"]);
    }
}

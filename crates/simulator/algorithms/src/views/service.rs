//! The view service, which removes unresponsive members, adds new ones and numbers each change.
//!
//! An unresponsive member must be replaced, but it may only be partitioned and still act as though
//! it were in charge. The service changes the view only once that member can do no harm: its leases
//! have expired, and the other members will reject messages from the old view.
//!
//! # Rules
//!
//! 1. A member is removed only after it has been silent long enough for its leases to expire,
//!    assuming that clock rates differ by at most a factor of three.
//! 2. At least one member with the complete history always remains, even if it is unresponsive.
//!    Otherwise, the data would be lost.
//! 3. New members join at the end, one at a time, because each must catch up first.
//! 4. A removed member rejoins as a new one, because it may hold unacknowledged writes.
//!
//! Read `replica.rs` next, and then `chain.rs`, where the member order defines the chain.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::{NodeId, Time, ms};

/// The lease duration, measured on the member's own clock from when it requested the lease.
pub const LEASE: Duration = ms(200);
/// How long a member may be silent before it is removed.
const FAILURE_TIMEOUT: Duration = ms(600);

/// A numbered, ordered list of cluster members.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct View {
    /// The view number, which increases with each change.
    pub number: u64,
    /// The members, in order.
    pub members: Vec<Member>,
}

/// A member of a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Member {
    /// The node.
    pub node: NodeId,
    /// The view in which the node joined. A node that rejoins counts as a different member.
    pub since: u64,
}

impl View {
    /// Returns the initial view, which contains every node except the view service, n1. In a
    /// single-node cluster, n1 plays both roles.
    pub fn first(nodes: usize) -> Self {
        let all = NodeId::all(u16::try_from(nodes).unwrap_or(u16::MAX));
        let members = all.skip(usize::from(nodes > 1));
        Self { number: 1, members: members.map(|node| Member { node, since: 1 }).collect() }
    }

    /// Returns the membership record for `node`, if it is a member.
    pub fn member(&self, node: NodeId) -> Option<Member> {
        self.members.iter().copied().find(|member| member.node == node)
    }

    /// The first member.
    pub fn head(&self) -> Option<NodeId> {
        self.members.first().map(|member| member.node)
    }

    /// The last member.
    pub fn tail(&self) -> Option<NodeId> {
        self.members.last().map(|member| member.node)
    }

    /// Returns the predecessor of `node`.
    pub fn before(&self, node: NodeId) -> Option<NodeId> {
        let at = self.members.iter().position(|member| member.node == node)?;
        Some(self.members.get(at.checked_sub(1)?)?.node)
    }

    /// Returns the successor of `node`.
    pub fn after(&self, node: NodeId) -> Option<NodeId> {
        let at = self.members.iter().position(|member| member.node == node)?;
        Some(self.members.get(at + 1)?.node)
    }
}

/// The view service's state, which is the latest heartbeat from each node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Service {
    heard: BTreeMap<NodeId, Heard>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Heard {
    at: Time,
    /// The view in which the node joined, or `None` if its history is incomplete.
    whole: Option<u64>,
}

impl Service {
    /// Creates a service for `view`. Earlier leases may still be active, so it assumes that every
    /// member sent a heartbeat at `now`.
    pub fn new(view: &View, now: Time) -> Self {
        let heard = Heard { at: now, whole: None };
        Self { heard: view.members.iter().map(|member| (member.node, heard)).collect() }
    }

    /// Records a heartbeat. `whole` is the view in which the node joined, or `None` if its history
    /// is incomplete.
    pub fn heard(&mut self, now: Time, from: NodeId, whole: Option<u64>) {
        self.heard.insert(from, Heard { at: now, whole });
    }

    /// Returns the next view if the membership needs to change.
    pub fn next(&self, now: Time, view: &View) -> Option<View> {
        let silent = |heard: &Heard| now.since(heard.at) > FAILURE_TIMEOUT; // rule 1
        let stays =
            |member: &&Member| self.heard.get(&member.node).is_some_and(|latest| !silent(latest));
        let whole = |member: &Member| {
            self.heard.get(&member.node).is_some_and(|latest| latest.whole == Some(member.since))
        };
        let mut members: Vec<Member> = view.members.iter().filter(stays).copied().collect();
        if !members.iter().any(whole) {
            return None; // rule 2
        }
        let number = view.number + 1;
        let mut others = self.heard.iter().filter(|(node, _)| view.member(**node).is_none());
        if members.iter().all(whole)
            && let Some((node, _)) = others.find(|(_, heard)| !silent(heard))
        {
            members.push(Member { node: *node, since: number }); // rules 3 and 4
        }
        (members != view.members).then_some(View { number, members })
    }
}

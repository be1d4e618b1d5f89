//! The members of the cluster, as its log knows them: names, addresses, and the change in progress.
//!
//! PROBLEM     A person adds a server, and the leader dies before the server has all data. Another
//!             leader must continue, and nobody may have to repeat the command.
//! IDEA        The wish is an entry of the log, like any write. Whoever leads takes the next step
//!             towards it (node/operating.rs), until the configuration of Raft is as wished.
//! RULES       1. One change at a time.
//!             2. A name is never used twice. A server with a new name has neither voted nor
//!                confirmed an entry. So it may begin without data, and need not ask the others
//!                about its past (node/joining.rs).
//! READ NEXT   node/operating.rs

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::Configuration;
use splitbrain_core::NodeId;

use super::Bytes;
use super::request::{Answer, Change};
use crate::Address;

/// The addresses at which servers find one another.
pub(crate) type Addresses = BTreeMap<NodeId, Address>;

/// The maximum number of members. More voters would only make each write slower.
const MEMBERS_MAX: usize = 9;

/// What a server without data learns when it joins.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Invitation {
    /// Whether the name is new, so that the server has promised nothing.
    pub(crate) is_new: bool,
    /// The first members of the cluster.
    pub(crate) founders: BTreeSet<NodeId>,
    /// The addresses of all members.
    pub(crate) addresses: Addresses,
}

/// The members of the cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Membership {
    founders: BTreeSet<NodeId>,
    /// Every name that was ever used (rule 2).
    names: BTreeSet<NodeId>,
    addresses: Addresses,
    /// The server that is being added, and the one that is being removed.
    joins: Option<NodeId>,
    leaves: Option<NodeId>,
    /// The last configuration that was applied.
    configuration: Configuration,
}

impl Membership {
    /// Takes the configuration of the snapshot from which the state was restored.
    pub(super) fn restored(&mut self, configuration: &Configuration) {
        self.configuration.clone_from(configuration);
        if self.names.is_empty() {
            self.founders = configuration.members(); // nobody has changed them yet
            self.names.clone_from(&self.founders);
        }
    }

    /// The last configuration that was applied.
    pub(super) const fn configuration(&self) -> &Configuration {
        &self.configuration
    }

    /// Takes a configuration from the log.
    pub(super) fn configured(&mut self, configuration: &Configuration) {
        self.configuration.clone_from(configuration);
        if configuration.is_joint() {
            return;
        }
        self.joins = self.joins.filter(|node| !configuration.voters.contains(node));
        let members = configuration.members();
        self.leaves = self.leaves.filter(|node| members.contains(node));
        let joins = self.joins;
        self.addresses.retain(|node, _| members.contains(node) || joins == Some(*node));
    }

    /// Takes the addresses of members.
    pub(super) fn learn(&mut self, addresses: &Addresses) {
        for (node, address) in addresses {
            if self.is_member(*node) {
                self.addresses.insert(*node, address.clone());
            }
        }
    }

    /// Begins a change, if it is possible.
    pub(super) fn change(&mut self, change: Change) -> Answer {
        let begun = match change {
            Change::Join(node, address, instead) => return self.join(node, address, instead),
            Change::Remove(node) => self.remove(node),
            Change::Cancel if !self.is_changing() => Err("no change is in progress".into()),
            Change::Cancel => {
                (self.joins, self.leaves) = (None, None);
                Ok(())
            }
        };
        begun.map_or_else(Answer::Impossible, |()| Answer::Done)
    }

    fn join(&mut self, node: NodeId, address: Address, instead: Option<NodeId>) -> Answer {
        if self.is_member(node) && self.addresses.get(&node) == Some(&address) {
            return self.invitation(false);
        }
        let begun = self.end_of_change().and_then(|()| {
            if self.is_member(node) {
                let place = self.addresses.get(&node).map(|at| format!(" at {at}"));
                let place = place.unwrap_or_default();
                return Err(format!("{node} is a member already{place}: choose another name"));
            }
            if self.names.contains(&node) {
                return Err(format!("{node} was a member before: choose a new name"));
            }
            if let Some(other) = self.addresses.iter().find(|(_, at)| **at == address) {
                return Err(format!("{} has the address {address}", other.0));
            }
            if let Some(gone) = instead.filter(|gone| !self.is_member(*gone)) {
                return Err(format!("{gone} is no member, so nothing can replace it"));
            }
            if self.configuration.members().len() >= MEMBERS_MAX && instead.is_none() {
                return Err(format!("a cluster has at most {MEMBERS_MAX} servers"));
            }
            Ok(())
        });
        if let Err(why) = begun {
            return Answer::Impossible(why);
        }
        (self.joins, self.leaves) = (Some(node), instead);
        self.names.insert(node);
        self.addresses.insert(node, address);
        self.invitation(true)
    }

    fn remove(&mut self, node: NodeId) -> Result<(), String> {
        if !self.is_member(node) {
            return Err(format!("{node} is no member"));
        }
        self.end_of_change()?;
        if self.configuration.voters.iter().all(|voter| *voter == node) {
            return Err(format!("{node} is the only server: stop it, if you need it no more"));
        }
        self.leaves = Some(node);
        Ok(())
    }

    /// Fails while a change is in progress (rule 1).
    fn end_of_change(&self) -> Result<(), String> {
        let what = match (self.joins, self.leaves) {
            (None, None) if !self.configuration.is_joint() => return Ok(()),
            (Some(node), Some(gone)) => format!("{node} is replacing {gone}"),
            (Some(node), None) => format!("{node} is being added"),
            (None, Some(gone)) => format!("{gone} is being removed"),
            (None, None) => "a change is about to end".into(),
        };
        Err(format!("{what}, and there is one change at a time. Try again later"))
    }

    /// Whether a change is in progress.
    pub(crate) const fn is_changing(&self) -> bool {
        self.joins.is_some() || self.leaves.is_some()
    }

    /// The server that is being added, and the one that is being removed.
    pub(super) const fn wanted(&self) -> (Option<NodeId>, Option<NodeId>) {
        (self.joins, self.leaves)
    }

    /// Whether this server is a member, or is being added.
    pub(crate) fn is_member(&self, node: NodeId) -> bool {
        let Configuration { learners, .. } = &self.configuration;
        self.configuration.is_voter(node) || learners.contains(&node) || self.joins == Some(node)
    }

    /// Whether this server was a member.
    pub(crate) fn is_former(&self, node: NodeId) -> bool {
        self.names.contains(&node) && !self.is_member(node)
    }

    /// Every former member.
    pub(crate) fn former(&self) -> impl Iterator<Item = NodeId> {
        self.names.iter().copied().filter(|node| !self.is_member(*node))
    }

    /// The addresses of the members, as far as they are known.
    pub(crate) const fn addresses(&self) -> &Addresses {
        &self.addresses
    }

    /// The first members of the cluster.
    pub(super) const fn founders(&self) -> &BTreeSet<NodeId> {
        &self.founders
    }

    /// The number of members.
    pub(crate) fn count(&self) -> usize {
        self.configuration.members().len()
    }

    /// One line for each member, for people.
    pub(super) fn list(&self) -> Vec<Option<Bytes>> {
        let members = self.configuration.members().into_iter().chain(self.joins);
        let line = |node: NodeId| {
            let address = self.addresses.get(&node).map_or("unknown".into(), Address::to_string);
            let state = match self.configuration.is_voter(node) {
                _ if self.leaves == Some(node) => "leaving",
                true => "voter",
                false => "joining",
            };
            Some(Bytes::from(format!("{node} {address} {state}").into_bytes()))
        };
        members.collect::<BTreeSet<_>>().into_iter().map(line).collect()
    }

    /// The invitation as an answer: three lists of words.
    fn invitation(&self, is_new: bool) -> Answer {
        let founders: Vec<String> = self.founders().iter().map(NodeId::to_string).collect();
        let addresses = self.addresses.iter().map(|(node, at)| format!("{node}={at}"));
        let name = if is_new { "new" } else { "known" };
        let lines = [name.into(), founders.join(","), addresses.collect::<Vec<_>>().join(",")];
        Answer::Values(lines.map(|line| Some(line.into_bytes().into())).into())
    }
}

impl Invitation {
    /// Reads the answer to [`Change::Join`].
    pub(crate) fn read(lines: &[String]) -> Option<Self> {
        let [name, founders, addresses] = lines else { return None };
        let address = |text: &str| {
            let (node, address) = text.split_once('=')?;
            Some((node.parse().ok()?, address.parse().ok()?))
        };
        Some(Self {
            is_new: name == "new",
            founders: founders.split(',').map(|node| node.parse().ok()).collect::<Option<_>>()?,
            addresses: addresses.split(',').map(address).collect::<Option<_>>()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(port: u16) -> Address {
        std::net::SocketAddr::from(([127, 0, 0, 1], port)).into()
    }

    fn three() -> Membership {
        let mut members = Membership::default();
        members.restored(&Configuration::of(NodeId::all(3)));
        members.learn(&NodeId::all(4).zip((1..).map(at)).collect());
        members
    }

    fn refused(members: &mut Membership, change: &Change) -> String {
        match members.change(change.clone()) {
            Answer::Impossible(why) => why,
            other => panic!("{change:?}: {other:?}"),
        }
    }

    #[test]
    fn a_server_joins_and_another_one_leaves() {
        let mut members = three();
        let join = Change::Join(NodeId(3), at(4), Some(NodeId(0)));
        let Answer::Values(lines) = members.change(join.clone()) else { panic!("it may join") };
        let text = |line: Option<Bytes>| String::from_utf8(line.unwrap().as_slice().into());
        let lines: Vec<String> = lines.into_iter().map(|line| text(line).unwrap()).collect();
        let invitation = Invitation::read(&lines).unwrap();
        assert!(invitation.is_new && invitation.founders == NodeId::all(3).collect());
        assert_eq!(invitation.addresses.get(&NodeId(3)), Some(&at(4)));
        let Answer::Values(again) = members.change(join) else { panic!("it joins already") };
        assert_eq!(again[0], Some(Bytes::from(&b"known"[..])));
        let busy = refused(&mut members, &Change::Remove(NodeId(1)));
        assert!(busy.starts_with("n4 is replacing n1"), "{busy}");
        members.configured(&Configuration::of([1, 2, 3].map(NodeId)));
        assert!(!members.is_changing() && members.is_former(NodeId(0)));
        assert_eq!(members.addresses().len(), 3);
    }

    #[test]
    fn impossible_changes_are_refused_with_a_reason() {
        let join = |node, port| Change::Join(NodeId(node), at(port), None);
        for (change, why) in [
            (join(0, 9), "n1 is a member already at 127.0.0.1:1: choose another name"),
            (join(4, 2), "n2 has the address 127.0.0.1:2"),
            (Change::Join(NodeId(4), at(5), Some(NodeId(7))), "n8 is no member"),
            (Change::Remove(NodeId(7)), "n8 is no member"),
            (Change::Cancel, "no change is in progress"),
        ] {
            let said = refused(&mut three(), &change);
            assert!(said.starts_with(why), "{said}");
        }
        let mut members = three();
        members.change(Change::Remove(NodeId(2)));
        members.configured(&Configuration::of(NodeId::all(2)));
        assert!(refused(&mut members, &join(2, 3)).starts_with("n3 was a member before"));
        members.configured(&Configuration::of(NodeId::all(1)));
        assert!(refused(&mut members, &Change::Remove(NodeId(0))).contains("the only server"));
    }
}

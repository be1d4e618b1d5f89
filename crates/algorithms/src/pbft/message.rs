//! The messages of PBFT, and the proofs in them.
//!
//! RULES       A proof is a list of signed values that are equal, from enough nodes. Whoever gets
//!             one checks each signature, and counts each signer once.

use std::collections::BTreeSet;
use std::fmt;
use std::hash::Hash;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::signature::Signed;
use splitbrain_core::{Fingerprint, NodeId};

use super::{Answer, Ask, Client, Service};

/// The nodes, and how many of them may lie.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Group {
    /// The number of nodes.
    pub count: u16,
}

impl Group {
    /// The number of nodes that may lie: `f` in the paper [pbft §3].
    pub const fn liars(self) -> usize {
        (self.count as usize - 1) / 3
    }

    /// The number of nodes that must say the same: 2f + 1 of 3f + 1. Any two such groups have an
    /// honest node in common.
    pub const fn quorum(self) -> usize {
        (self.count as usize + self.liars()) / 2 + 1
    }

    /// The primary of a view: the nodes take turns.
    pub fn primary(self, view: u64) -> NodeId {
        NodeId(u16::try_from(view % u64::from(self.count)).unwrap_or(0))
    }
}

/// The hash of a request or of a state. Most messages contain only this hash.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Digest(pub u64);

impl Digest {
    /// The digest of no request.
    pub const NOTHING: Self = Self(0);

    /// The digest of a value.
    pub fn of<T: Hash>(value: &T) -> Self {
        Self(Fingerprint::of(value).0)
    }
}

/// `#18c9`, which is enough to tell a few requests apart.
impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::NOTHING => f.write_str("nothing"),
            Self(hash) => write!(f, "#{:04x}", hash & 0xFFFF),
        }
    }
}

/// The digest of what a place of the log contains.
pub fn digest_of(ask: Option<&Signed<Ask>>) -> Digest {
    ask.map_or(Digest::NOTHING, Digest::of)
}

/// Whether the request is signed by its client. Also true if there is no request.
pub fn is_from_client(ask: Option<&Signed<Ask>>) -> bool {
    ask.is_none_or(|ask| {
        ask.verified().is_some_and(|(signer, content)| signer == content.client.node)
    })
}

/// A statement that a place of the log contains a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// The view.
    pub view: u64,
    /// The place in the log: the sequence number of the paper.
    pub number: u64,
    /// The digest of the request.
    pub digest: Digest,
}

/// The proof that a request was prepared: the votes of the primary and of enough backups.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Prepared {
    /// The request.
    pub ask: Option<Signed<Ask>>,
    /// The votes.
    pub votes: Vec<Signed<Vote>>,
}

impl Prepared {
    /// What was prepared, if the proof is right.
    pub fn vote(&self, group: Group) -> Option<Vote> {
        let vote = *self.votes.first()?.unverified();
        let signers = equal(&self.votes, &vote);
        let is_right = signers.len() >= group.quorum()
            && signers.contains(&group.primary(vote.view))
            && vote.digest == digest_of(self.ask.as_ref())
            && is_from_client(self.ask.as_ref());
        is_right.then_some(vote)
    }
}

/// The nodes that have really signed this value.
pub fn equal<T: PartialEq>(signed: &[Signed<T>], value: &T) -> BTreeSet<NodeId> {
    let signers = signed.iter().filter_map(Signed::verified);
    signers.filter(|(_, said)| *said == value).map(|(signer, _)| signer).collect()
}

/// The state after a place of the log.
#[derive(
    Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
)]
pub struct Checkpoint {
    /// The place.
    pub number: u64,
    /// The digest of the state.
    pub digest: Digest,
}

/// The checkpoint that this proof proves, if it is right. The empty log needs no proof.
pub fn is_stable(group: Group, proof: &[Signed<Checkpoint>]) -> Option<Checkpoint> {
    let Some(first) = proof.first() else { return Some(Checkpoint::default()) };
    let checkpoint = *first.unverified();
    (equal(proof, &checkpoint).len() >= group.quorum()).then_some(checkpoint)
}

/// A replica wants a new view, and proves what it has prepared.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ViewChange {
    /// The new view.
    pub view: u64,
    /// The proof of the last stable checkpoint.
    pub stable: Vec<Signed<Checkpoint>>,
    /// What was prepared after it.
    pub prepared: Vec<Prepared>,
}

impl ViewChange {
    /// Whether all proofs are right.
    pub fn is_right(&self, group: Group) -> bool {
        let is_earlier = |vote: Vote| vote.view < self.view;
        is_stable(group, &self.stable).is_some()
            && self.prepared.iter().all(|one| one.vote(group).is_some_and(is_earlier))
    }
}

/// A view begins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct NewView {
    /// The view.
    pub view: u64,
    /// The messages of the replicas that want it.
    pub changes: Vec<Signed<ViewChange>>,
    /// The primary's proposals, which follow from `changes`.
    pub votes: Vec<Signed<Vote>>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Execute this request.
    Request(Signed<Ask>),
    /// The request was executed.
    Reply {
        /// The client.
        client: Client,
        /// The number of the request.
        time: u64,
        /// The answer.
        answer: Answer,
    },
    /// The primary proposes a request for a place.
    PrePrepare {
        /// The place, with the signature of the primary.
        vote: Signed<Vote>,
        /// The request.
        ask: Option<Signed<Ask>>,
    },
    /// The sender has accepted this proposal.
    Prepare(Signed<Vote>),
    /// The request is prepared at the sender.
    Commit(Vote),
    /// The sender has this state.
    Checkpoint(Signed<Checkpoint>),
    /// The sender wants a new view.
    ViewChange(Signed<ViewChange>),
    /// A view begins.
    NewView(NewView),
    /// This is what the sender has: what does it lack?
    Status {
        /// Its view.
        view: u64,
        /// The last place that it has executed.
        executed: u64,
    },
    /// The state at the last stable checkpoint.
    State {
        /// The proof of the checkpoint.
        proof: Vec<Signed<Checkpoint>>,
        /// The state.
        service: Service,
    },
}

//! PBFT messages and the certificates that they carry.
//!
//! A certificate, or proof, is a list of matching values signed by a quorum. The receiver verifies
//! every signature and counts each signer only once.

use std::collections::BTreeSet;
use std::fmt;
use std::hash::Hash;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::signature::Signed;
use splitbrain_core::{Fingerprint, NodeId};

use super::{Answer, Ask, Client, Service};

/// The replica group, whose size determines how many faults it tolerates.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Group {
    /// The number of nodes.
    pub count: u16,
}

impl Group {
    /// The number of Byzantine nodes that the group tolerates: `f` in the paper [pbft §3].
    pub const fn liars(self) -> usize {
        (self.count as usize - 1) / 3
    }

    /// The quorum size, which is 2f + 1 out of 3f + 1 nodes. Any two quorums share an honest node.
    #[expect(clippy::let_and_return, reason = "the guide leaves this statement blank")]
    pub fn quorum(self) -> usize {
        let (nodes, liars) = (usize::from(self.count), self.liars());
        let quorum = (nodes + liars) / 2 + 1;
        quorum
    }

    /// Returns the primary for a view. The role rotates through the nodes.
    pub fn primary(self, view: u64) -> NodeId {
        NodeId(u16::try_from(view % u64::from(self.count)).unwrap_or(0))
    }
}

/// The hash of a request or state. Most messages carry this instead of the full value.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Digest(pub u64);

impl Digest {
    /// The digest of the null request, which is a no-op.
    pub const NOTHING: Self = Self(0);

    /// The digest of a value.
    pub fn of<T: Hash>(value: &T) -> Self {
        Self(Fingerprint::of(value).0)
    }
}

/// Prints a short form such as `#18c9`, which is enough to tell a few requests apart.
impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::NOTHING => f.write_str("nothing"),
            Self(hash) => write!(f, "#{:04x}", hash & 0xFFFF),
        }
    }
}

/// Returns the digest of a request, or of the null request for `None`.
pub fn digest_of(ask: Option<&Signed<Ask>>) -> Digest {
    ask.map_or(Digest::NOTHING, Digest::of)
}

/// Whether the request was signed by its client. The null request needs no signature.
pub fn is_from_client(ask: Option<&Signed<Ask>>) -> bool {
    ask.is_none_or(|ask| {
        ask.verified().is_some_and(|(signer, content)| signer == content.client.node)
    })
}

/// A vote to assign a sequence number to a request in a given view.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// The view.
    pub view: u64,
    /// The sequence number, which is the request's position in the log.
    pub number: u64,
    /// The digest of the request.
    pub digest: Digest,
}

/// A prepared certificate: matching votes from a quorum that includes the primary.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Prepared {
    /// The request.
    pub ask: Option<Signed<Ask>>,
    /// The votes.
    pub votes: Vec<Signed<Vote>>,
}

impl Prepared {
    /// Verifies the certificate and returns the vote that it proves.
    pub fn vote(&self, group: Group) -> Option<Vote> {
        let vote = *self.votes.first()?.unverified();
        let signers = equal(&self.votes, &vote);
        let is_valid = signers.len() >= group.quorum()
            && signers.contains(&group.primary(vote.view))
            && vote.digest == digest_of(self.ask.as_ref())
            && is_from_client(self.ask.as_ref());
        is_valid.then_some(vote)
    }
}

/// Returns the nodes that have a valid signature on `value`.
pub fn equal<T: PartialEq>(signed: &[Signed<T>], value: &T) -> BTreeSet<NodeId> {
    let signers = signed.iter().filter_map(Signed::verified);
    signers.filter(|(_, content)| *content == value).map(|(signer, _)| signer).collect()
}

/// A digest of the state at a sequence number.
#[derive(
    Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
)]
pub struct Checkpoint {
    /// The last sequence number that the state includes.
    pub number: u64,
    /// The digest of the state.
    pub digest: Digest,
}

/// Verifies a proof and returns its stable checkpoint. An empty proof stands for the initial state.
pub fn is_stable(group: Group, proof: &[Signed<Checkpoint>]) -> Option<Checkpoint> {
    let Some(first) = proof.first() else { return Some(Checkpoint::default()) };
    let checkpoint = *first.unverified();
    (equal(proof, &checkpoint).len() >= group.quorum()).then_some(checkpoint)
}

/// A replica's request to move to a new view, with proof of what it has prepared.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ViewChange {
    /// The new view.
    pub view: u64,
    /// The proof of the last stable checkpoint.
    pub stable: Vec<Signed<Checkpoint>>,
    /// The certificates for requests that were prepared after that checkpoint.
    pub prepared: Vec<Prepared>,
}

impl ViewChange {
    /// Whether every proof in the message is valid.
    pub fn is_right(&self, group: Group) -> bool {
        let is_earlier = |vote: Vote| vote.view < self.view;
        is_stable(group, &self.stable).is_some()
            && self.prepared.iter().all(|proof| proof.vote(group).is_some_and(is_earlier))
    }
}

/// The new primary's announcement that a view has started.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct NewView {
    /// The view.
    pub view: u64,
    /// The view-change messages from a quorum of replicas.
    pub changes: Vec<Signed<ViewChange>>,
    /// The primary's proposals, which are derived from `changes`.
    pub votes: Vec<Signed<Vote>>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A client request, which is sent to the primary first and to every replica on a retry.
    Request(Signed<Ask>),
    /// A replica's reply to the client after executing a request.
    Reply {
        /// The client.
        client: Client,
        /// The request's logical timestamp.
        time: u64,
        /// The result.
        answer: Answer,
    },
    /// The primary's proposal to assign a sequence number to a request.
    PrePrepare {
        /// The assignment, signed by the primary.
        vote: Signed<Vote>,
        /// The request.
        ask: Option<Signed<Ask>>,
    },
    /// Announces that the sender has accepted this proposal.
    Prepare(Signed<Vote>),
    /// Announces that the sender has a prepared certificate for the request.
    Commit(Vote),
    /// Announces the digest of the sender's state.
    Checkpoint(Signed<Checkpoint>),
    /// Asks every replica to move to a new view.
    ViewChange(Signed<ViewChange>),
    /// The new primary's announcement that a view has started.
    NewView(NewView),
    /// Reports the sender's progress, so that its peers can resend anything that it missed.
    Status {
        /// The sender's view.
        view: u64,
        /// The last sequence number that the sender executed.
        executed: u64,
    },
    /// Transfers the state at the last stable checkpoint to a lagging replica.
    State {
        /// The proof of the checkpoint.
        proof: Vec<Signed<Checkpoint>>,
        /// The state.
        service: Service,
    },
}

//! PBFT: a replicated store that tolerates Byzantine nodes.
//!
//! Our other replicated stores trust their leader. A Byzantine leader can *equivocate* by sending
//! different requests to different nodes. Any faulty node can also deny that it received a message,
//! or replay old ones.
//!
//! PBFT assumes that at most f of its n = 3f + 1 nodes are faulty, and never trusts a single node.
//! Any two quorums of 2f + 1 nodes share f + 1 nodes, at least one of which is honest. Once a
//! quorum has signed a request's sequence number, no other request can collect a quorum for that
//! number (Castro and Liskov 1999).
//!
//! # Rules
//!
//! 1. A client waits for f + 1 matching replies, since at least one of them must come from an
//!    honest replica [pbft §4.1].
//! 2. The primary assigns each request a sequence number. A backup accepts only one request per
//!    view and sequence number, and only if the client signed it [pbft §4.2].
//! 3. A request is *prepared* once 2f + 1 nodes have signed it. It is executed once 2f + 1 nodes
//!    report that it is prepared, which ensures that it survives a view change [pbft §4.2].
//! 4. Replicas periodically sign a *checkpoint*, which is a digest of their state. With 2f + 1
//!    signatures it is *stable*, and the log up to it is discarded [pbft §4.3]. Sequence numbers
//!    far beyond it are rejected, so that a faulty node cannot fill the log [pbft §4.2].
//! 5. If a request is not executed in time, the backups start a view change, and each one proves
//!    which requests it has prepared. The new primary proposes those again, and every replica can
//!    verify that none was left out [pbft §4.4].
//! 6. A replica persists what it signs before it broadcasts it. (The paper instead counts a
//!    crashed replica as one of the f faulty ones.) A retransmission does not wait for a pending
//!    sync, so a replica that crashes just after one may forget that vote, and counts as faulty.
//!
//! # Cost and limitations
//!
//! A request takes five steps (`Request`, `PrePrepare`, `Prepare`, `Commit` and `Reply`), about 2n²
//! messages, and two disk syncs on each replica. Reads also go through the log.
//!
//! Each node is both a replica and, for the requests that it receives, the paper's client. A faulty
//! replica still responds honestly to its own clients. Messages that are never forwarded are
//! unsigned, because links are assumed to authenticate the sender. The set of faulty nodes is fixed
//! for the whole run.
//!
//! Read `signature.rs` first, followed by `message.rs`, `replica.rs`, `checkpoint.rs`,
//! `view_change.rs`, `client.rs` and `lies.rs` in `pbft/`.

mod message;
mod service;

mod checkpoint;
mod client;
mod lies;
mod replica;
mod view_change;

pub use client::Clients;
pub use message::{
    Checkpoint, Digest, Group, Message, NewView, Prepared, ViewChange, Vote, digest_of, equal,
    is_from_client, is_stable,
};
pub use replica::{Kept, Pbft, Slot, Timer};
pub use service::{Answer, Ask, Client, Service};
pub use view_change::plan;

/// A vote for a sequence number, and the request assigned to it. `None` is the null request.
pub type Proposal = (Vote, Option<splitbrain_algorithms::signature::Signed<Ask>>);

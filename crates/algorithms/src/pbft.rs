//! PBFT: a replicated store that works although some of its nodes lie.
//!
//! PROBLEM     In other replicated stores, everybody believes the leader. Here it may send one
//!             request to some nodes, and another one to the others. A node may also say that it
//!             has not received something, or repeat old messages.
//! IDEA        Of n = 3f + 1 nodes, at most f lie. Nobody believes a single node. Two groups of
//!             2f + 1 nodes have f + 1 in common, and one of these is honest. So a request gets a
//!             place in the log when 2f + 1 nodes have signed that it is there, and no other
//!             request can get as many signatures (Castro and Liskov 1999).
//! RULES       1. A client waits for f + 1 equal replies: one of them is honest [pbft §4.1].
//!             2. The primary of a view proposes a request for a place. A backup accepts only one
//!                request for a place and view, and only with the client's signature [pbft §4.2].
//!             3. A request is *prepared* when 2f + 1 nodes have signed it, and executed when
//!                2f + 1 nodes have said that it is prepared. So it survives the next view
//!                [pbft §4.2].
//!             4. From time to time, 2f + 1 nodes sign a *checkpoint*: the digest of their state.
//!                The log before it is deleted [pbft §4.3]. Places far after it are refused, so
//!                that a liar cannot fill the log [pbft §4.2].
//!             5. If a request is not executed in time, the backups want the next view. Each one
//!                proves which requests it has prepared. The new primary proposes them again, and
//!                everybody can check that none is missing [pbft §4.4].
//!             6. What a replica signs is on its disk before others see it. (In the paper, a
//!                replica that has crashed counts as one of the f liars.)
//! MESSAGES    Request { .. }                    client to primary: execute this
//!             PrePrepare { vote, ask }          primary to all: this request has this place
//!             Prepare { view, number, digest }  to all: I accept this proposal
//!             Commit { view, number, digest }   to all: 2f + 1 nodes have accepted it
//!             Reply { client, time, answer }    all to the client
//!             Checkpoint { number, digest }     to all: the digest of my state
//!             ViewChange { view, .. }           to all: the primary is bad; I have prepared this
//!             NewView { view, .. }              new primary to all: the view begins
//!             Status { view, executed }         to all: what do I lack?
//!             State { proof, service }          back: the state at the last checkpoint
//! COST        Five steps, and about 2n² messages for a request. Two syncs on each replica.
//! CAVEATS     Each node is a replica, and also the paper's client for the requests that it gets. A
//!             replica that lies still gives its own clients honest answers. Messages that no node
//!             passes on are not signed: each receiver trusts the link to show the true sender.
//!             Reads go through the log, too. The same f nodes lie in the whole run.
//! READ NEXT   signature.rs → pbft/message.rs → replica.rs → checkpoint.rs → view_change.rs →
//!             client.rs → lies.rs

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

/// A vote for a place of the log, and the request that gets this place; `None` leaves it empty.
pub type Proposal = (Vote, Option<splitbrain_algorithms::signature::Signed<Ask>>);

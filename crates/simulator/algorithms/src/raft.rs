//! The Raft consensus algorithm (Ongaro and Ousterhout 2014).
//!
//! Raft lets a group of servers act as a single reliable one. They all apply the same commands in
//! the same order, even while a minority is down, slow or partitioned. The servers elect a leader,
//! which appends commands to a replicated log. An entry from the leader's term becomes permanent
//! once a majority has stored it, and only a server that has all committed entries can be elected.
//!
//! The protocol uses RequestVote and AppendEntries [raft fig. 2], InstallSnapshot [raft fig. 13],
//! PreVote [thesis §9.6] and TimeoutNow [thesis §3.10]. They are defined in `message.rs`.
//!
//! # Safety properties
//!
//! The simulator and the explorer check the five properties in [raft fig. 3] after every step,
//! using the facts from `invariants.rs`:
//!
//! 1. Election safety: there is at most one leader per term [raft §5.2].
//! 2. Leader append-only: a leader never overwrites or deletes its own entries [raft §5.3].
//! 3. Log matching: an index and a term identify an entry and all entries before it [raft §5.3].
//! 4. Leader completeness: a committed entry is in the log of every later leader [raft §5.4].
//! 5. State machine safety: no two servers apply different commands at the same index
//!    [raft §5.4.3].
//!
//! # Figure 2
//!
//! This table shows where each rule in Figure 2 is implemented. Comments in the code restate the
//! rule and cite its section.
//!
//! ```text
//! State          currentTerm, votedFor, log[]        server.rs       Raft
//!                commitIndex, lastApplied            server.rs       Raft
//!                nextIndex[], matchIndex[]           progress.rs     Progress
//! AppendEntries  1                                   replication.rs  on_append_entries
//!                2, 3, 4, 5                          replication.rs  append_entries
//! RequestVote    1, 2                                election.rs     on_request_vote
//! All servers    apply committed entries             server.rs       next_to_apply
//!                step down on seeing a higher term   server.rs       on_message
//! Followers      campaign after an election timeout  election.rs     on_election_timeout
//! Candidates     start an election                   election.rs     become_candidate
//!                become leader with a majority       election.rs     count_votes
//!                follow a newly elected leader       election.rs     follow_leader
//! Leaders        send heartbeats                     replication.rs  on_heartbeat_timeout
//!                append client commands              replication.rs  propose
//!                send any missing entries            replication.rs  send_entries
//!                update matchIndex, or back up       replication.rs  on_append_entries_reply
//!                advance commitIndex                 replication.rs  advance_commit_index
//! ```
//!
//! # Cost
//!
//! A command takes one round trip from the leader to a majority and one sync on each server. The
//! leader syncs in parallel with its followers. A read takes one round trip and no sync. Snapshots
//! bound the size of the log, and the leader's queue of pending reads is bounded because clerks
//! eventually give up.
//!
//! # Limitations
//!
//! A server that loses synced data can violate properties 1 and 4. It must be repaired (see
//! `repair.rs`) or replaced by a server with a different ID.
//!
//! # Reading order
//!
//! 1. The core algorithm: `types.rs`, `server.rs`, `election.rs`, `replication.rs`,
//!    `invariants.rs`.
//! 2. Extensions from the thesis: `read.rs`, `snapshot.rs`, `membership.rs`, `transfer.rs`,
//!    `session.rs`.
//! 3. The key-value store: `machine.rs`, `clerk.rs`, `node.rs`, `churn.rs`, `reshuffle.rs`.

mod types;

mod configuration;
mod leader;
mod log;
mod message;
mod progress;

mod election;
mod membership;
mod read;
mod repair;
mod replication;
mod server;
mod snapshot;
mod transfer;

pub mod invariants;

mod churn;
mod clerk;
mod machine;
mod node;
mod reshuffle;
mod session;

pub use churn::RaftChurn;
pub use clerk::{Answers, Ask, Clerk, Told};
pub use configuration::Configuration;
pub use leader::Leader;
pub use log::Log;
pub use machine::{Answer, Applied, Execute, KvCommand, Machine};
pub use message::{
    AppendEntries, AppendEntriesReply, Appended, InstallSnapshot, InstallSnapshotReply, Message,
    RequestVote, RequestVoteReply, TimeoutNow,
};
pub use node::{Disk, Durable, Message as NodeMessage, RaftKv, Timer};
pub use progress::{Mode, Progress};
pub use reshuffle::RaftReshuffle;
pub use server::{NotLeader, Output, Patience, Raft, Recovered, Role, Snapshot};
pub use session::{Once, Owner, Session, Sessions};
pub use types::{Command, Entry, Index, LogId, Options, Payload, Term};

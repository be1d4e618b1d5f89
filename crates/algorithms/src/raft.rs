//! Raft: agreement on a log, led by one server at a time.
//!
//! PROBLEM     Several servers must act as one that never fails: all of them execute the same
//!             commands in the same order, although any minority may be dead, slow or cut off.
//! IDEA        Agree on a log of commands. Elect a leader; only the leader adds to the log; an
//!             entry that a majority has stored is permanent. Elect only servers that have all such
//!             entries (Ongaro and Ousterhout 2014).
//! RULES       The five of [raft fig. 3], as facts in invariants.rs, which engines compare after
//!             every step:
//!             1. Election safety: at most one leader per term [raft §5.2].
//!             2. Leader append-only: a leader never changes or removes its entries [raft §5.3].
//!             3. Log matching: an index and a term identify one entry and all before it
//!                [raft §5.3].
//!             4. Leader completeness: every later leader has all committed entries in its log
//!                [raft §5.4].
//!             5. State machine safety: no two servers apply different commands at one index
//!                [raft §5.4.3].
//! MESSAGES    RequestVote, AppendEntries [raft fig. 2]; InstallSnapshot [raft fig. 13]; PreVote
//!             [thesis §9.6]; TimeoutNow [thesis §3.10]. See message.rs.
//! FIGURE 2    This table shows which function implements each rule of the figure. The code repeats
//!             the rule, with its section:
//!
//! ```text
//! State          currentTerm, votedFor, log[]        server.rs       Raft
//!                commitIndex, lastApplied            server.rs       Raft
//!                nextIndex[], matchIndex[]           progress.rs     Progress
//! AppendEntries  1                                   replication.rs  on_append_entries
//!                2, 3, 4, 5                          replication.rs  append_entries
//! RequestVote    1, 2                                election.rs     on_request_vote
//! All servers    apply what is committed             server.rs       next_to_apply
//!                a later term: take it, and follow   server.rs       on_message
//! Followers      hear no leader: stand for election  election.rs     on_election_timeout
//! Candidates     begin an election                   election.rs     become_candidate
//!                have a majority: lead               election.rs     count_votes
//!                hear the new leader: follow         election.rs     hear_leader
//! Leaders        send heartbeats                     replication.rs  on_heartbeat_timeout
//!                append what clients ask             replication.rs  propose
//!                send what a follower lacks          replication.rs  send_entries
//!                learn what it has, or go back       replication.rs  on_append_entries_reply
//!                commit what a majority has          replication.rs  advance_commit_index
//! ```
//!
//! COST        A command takes one round trip from the leader to a majority, and one sync on each;
//!             the leader's own disk works in parallel. A read takes a round trip and no sync.
//! CAVEATS     A server whose synced disk was damaged may break rules 1 and 4: it must be replaced
//!             by a server with another name, or repaired (repair.rs). Snapshots bound the log. The
//!             list of a leader's waiting reads is bounded because clerks give up.
//! READ NEXT   types.rs → server.rs → election.rs → replication.rs → invariants.rs; then the
//!             thesis: read.rs → snapshot.rs → membership.rs → transfer.rs → session.rs; at last
//!             the node: machine.rs → clerk.rs → node.rs → churn.rs → reshuffle.rs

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

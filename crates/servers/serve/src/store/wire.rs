//! Raft's messages in a compact form.
//!
//! In JSON, a message has a field `type`. Compact formats cannot read such a message, because they
//! must know the type first. So in a compact format, a message begins with the number of its
//! variant.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use splitbrain_algorithms::raft::{
    AppendEntries, AppendEntriesReply, InstallSnapshot, InstallSnapshotReply, Message, RequestVote,
    RequestVoteReply, TimeoutNow,
};

use super::machine::Command;

#[derive(Serialize, Deserialize)]
#[serde(remote = "Message")]
enum Numbered<C> {
    RequestVote(RequestVote),
    RequestVoteReply(RequestVoteReply),
    PreVote(RequestVote),
    PreVoteReply(RequestVoteReply),
    AppendEntries(AppendEntries<C>),
    AppendEntriesReply(AppendEntriesReply),
    InstallSnapshot(InstallSnapshot),
    InstallSnapshotReply(InstallSnapshotReply),
    TimeoutNow(TimeoutNow),
}

pub(super) fn serialize<S: Serializer>(
    message: &Message<Command>,
    to: S,
) -> Result<S::Ok, S::Error> {
    Numbered::serialize(message, to)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Message<Command>, D::Error> {
    Numbered::deserialize(from)
}

//! The requests of the store's clients, and the answers.

use serde::{Deserialize, Serialize};
use splitbrain_core::{Api, NodeId};

use super::Bytes;
use crate::Address;

/// The interface of the store: keys and values are byte strings.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Strings;

impl Api for Strings {
    type Request = Request;
    type Response = Answer;
}

/// A request of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// It changes nothing, and needs no entry in the log.
    Read(Read),
    /// It becomes an entry of the log.
    Write(Write),
}

/// A question about the current state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Read {
    /// The value of a key.
    Get(Bytes),
    /// The values of several keys.
    GetAll(Vec<Bytes>),
    /// How many of these keys exist. A key that is named twice counts twice.
    Exist(Vec<Bytes>),
    /// The length of a value; 0 if there is none.
    Length(Bytes),
    /// The number of keys.
    Count,
    /// The members of the cluster: a line for each.
    Members,
    /// At most this number of keys: those after a key, or the first ones. After the last key of the
    /// store comes a missing value.
    Keys(Option<Bytes>, u32),
    /// The index of an entry that comes after all acknowledged writes.
    Position,
}

/// A change.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Write {
    /// Sets a value, if the condition holds.
    Set(Bytes, Bytes, Condition),
    /// Sets several values at once.
    SetAll(Vec<(Bytes, Bytes)>),
    /// Appends to a value.
    Append(Bytes, Bytes),
    /// Adds to a number.
    Add(Bytes, i64),
    /// Deletes keys.
    Delete(Vec<Bytes>),
    /// Changes the members of the cluster.
    Members(Change),
    /// Executes several requests at once.
    All(Vec<Request>),
}

/// The condition of a [`Write::Set`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Condition {
    /// It always holds.
    Always,
    /// The key does not exist.
    Missing,
    /// The key exists.
    Present,
    /// The key has this value: compare-and-set.
    Equal(Bytes),
}

/// The answer to a request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    /// The value was set.
    Done,
    /// The condition does not hold. Nothing was changed.
    Refused,
    /// A number.
    Number(i64),
    /// The value, if there is one.
    Value(Option<Bytes>),
    /// The values, where there are any.
    Values(Vec<Option<Bytes>>),
    /// The value is no integer. Nothing was changed.
    NoNumber,
    /// The value would be longer than [`VALUE_BYTES_MAX`]. Nothing was changed.
    TooLong,
    /// It cannot be done, for this reason. Nothing was changed.
    Impossible(String),
    /// The answers to [`Write::All`].
    All(Vec<Self>),
}

/// The maximum length of a value.
pub(crate) const VALUE_BYTES_MAX: usize = 1 << 20;
/// The maximum length of all values in an answer.
pub(crate) const ANSWER_BYTES_MAX: usize = 8 << 20;

impl Request {
    /// The number of bytes in its keys and values.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Read(read) => read.bytes(),
            Self::Write(write) => write.bytes(),
        }
    }
}

impl Answer {
    /// The number of bytes in its values.
    pub(crate) fn bytes(&self) -> usize {
        let length = |value: &Option<Bytes>| value.as_ref().map_or(1, Bytes::len);
        match self {
            Self::Value(value) => length(value),
            Self::Values(values) => values.iter().map(length).sum(),
            Self::All(answers) => answers.iter().map(Self::bytes).sum(),
            _ => 1,
        }
    }
}

impl Read {
    /// The number of bytes in its keys.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Get(key) | Self::Length(key) => key.len(),
            Self::GetAll(keys) | Self::Exist(keys) => keys.iter().map(Bytes::len).sum(),
            Self::Keys(after, _) => after.as_ref().map_or(0, Bytes::len),
            Self::Count | Self::Members | Self::Position => 0,
        }
    }
}

impl Write {
    /// The number of bytes in its keys and values.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Set(key, value, condition) => {
                let expected =
                    if let Condition::Equal(value) = condition { value.len() } else { 0 };
                key.len() + value.len() + expected
            }
            Self::SetAll(pairs) => pairs.iter().map(|(key, value)| key.len() + value.len()).sum(),
            Self::Append(key, value) => key.len() + value.len(),
            Self::Add(key, _) => key.len(),
            Self::Delete(keys) => keys.iter().map(Bytes::len).sum(),
            Self::Members(_) => 32,
            Self::All(requests) => requests.iter().map(Request::bytes).sum(),
        }
    }
}

/// A change that a person requests.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Change {
    /// The server at this address wants to be a member, perhaps in place of another one.
    Join(NodeId, Address, Option<NodeId>),
    /// This member shall go.
    Remove(NodeId),
    /// The change in progress shall end, if it is not decided yet.
    Cancel,
}

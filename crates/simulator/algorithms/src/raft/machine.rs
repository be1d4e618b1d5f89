//! The replicated state machine: a key-value map, plus client sessions for deduplication.
//!
//! Servers with the same log must reach the same state, whether they applied every entry or started
//! from a snapshot. The state machine therefore applies entries one at a time and depends on
//! nothing else, such as clocks, randomness or node IDs. A snapshot is the serialized state, so a
//! server that restores it has the same data and the same cached responses.
//!
//! Read `clerk.rs` and `node.rs` next.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{ErrorCode, NodeId};

use super::{Command, Index, Once, Owner, Session, Sessions};

/// A command in the log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum KvCommand {
    /// Opens a session.
    Register(Owner),
    /// A client's write or compare-and-set.
    Execute(Execute),
}

/// A client request and the session data needed to deduplicate it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Execute {
    /// The client's session.
    pub session: Index,
    /// The request's sequence number within the session.
    pub sequence: u64,
    /// The lowest sequence number for which the client is still waiting for a response.
    pub first_open: u64,
    /// The request.
    pub request: Request,
}

impl Command for KvCommand {
    fn bytes(&self) -> u64 {
        size_of::<Self>() as u64
    }
}

impl KvCommand {
    /// Returns whether one command is a retry of the other.
    pub fn is_same_request(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Register(owner), Self::Register(other)) => owner == other,
            (Self::Execute(this), Self::Execute(other)) => {
                (this.session, this.sequence) == (other.session, other.sequence)
            }
            _ => false,
        }
    }

    /// Formats the command as a short label for log diagrams.
    pub fn words(&self) -> String {
        match self {
            Self::Register(_) => "open".to_owned(),
            Self::Execute(Execute { request, .. }) => match *request {
                Request::Read { key } => format!("{}?", key_name(key)),
                Request::Write { key, value } => format!("{}={value}", key_name(key)),
                Request::Cas { key, from, to } => format!("{}:{from}→{to}", key_name(key)),
            },
        }
    }
}

/// The result of a client request.
pub type Answer = Result<Response, ErrorCode>;

/// Keys, values and sessions.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Machine {
    values: BTreeMap<u64, u64>,
    sessions: Sessions<Answer>,
}

/// The result of applying a command.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Applied {
    /// A session was opened, or already existed.
    Registered(Owner, Index),
    /// The session's owner, the request's sequence number and its outcome.
    Executed(Option<Owner>, u64, Once<Answer>),
}

impl Machine {
    /// Applies the entry at `index`.
    pub fn apply(&mut self, index: Index, command: KvCommand) -> Applied {
        match command {
            KvCommand::Register(owner) => {
                Applied::Registered(owner, self.sessions.register(index, owner))
            }
            KvCommand::Execute(execute) => {
                let Self { values, sessions } = self;
                let Execute { session, sequence, first_open, .. } = execute;
                let once = sessions.once(index, session, sequence, first_open, || {
                    perform(values, &execute.request)
                });
                Applied::Executed(sessions.owner(session), sequence, once)
            }
        }
    }

    /// Reads the current value of `key`.
    pub fn read(&self, key: u64) -> Answer {
        let value = self.values.get(&key).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST)?;
        Ok(Response::ReadOk { value })
    }

    /// Returns the cached response if the request has already been executed.
    pub fn answered(&self, execute: &Execute) -> Option<Answer> {
        self.sessions.answer(execute.session, execute.sequence)
    }

    /// The open session of `owner`.
    pub fn session(&self, owner: Owner) -> Option<Index> {
        self.sessions.of(owner)
    }
}

fn perform(values: &mut BTreeMap<u64, u64>, request: &Request) -> Answer {
    match *request {
        Request::Read { key } => {
            let value = values.get(&key).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST)?;
            Ok(Response::ReadOk { value })
        }
        Request::Write { key, value } => {
            values.insert(key, value);
            Ok(Response::WriteOk)
        }
        Request::Cas { key, from, to } => {
            let value = values.get_mut(&key).ok_or(ErrorCode::KEY_DOES_NOT_EXIST)?;
            if *value != from {
                return Err(ErrorCode::PRECONDITION_FAILED);
            }
            *value = to;
            Ok(Response::CasOk)
        }
    }
}

/// Snapshot encoding. Each number takes eight bytes, and each list is prefixed with its length.
impl Machine {
    /// Serializes the state as a snapshot.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut numbers = vec![self.values.len() as u64];
        numbers.extend(self.values.iter().flat_map(|(key, value)| [*key, *value]));
        numbers.push(self.sessions.open.len() as u64);
        for (index, session) in &self.sessions.open {
            let Session { owner, last_used, first_open, answers } = session;
            numbers.extend([index.0, u64::from(owner.node.0), owner.boot, last_used.0]);
            numbers.extend([*first_open, answers.len() as u64]);
            for (sequence, answer) in answers {
                let (kind, detail) = match answer {
                    Ok(Response::WriteOk) => (0, 0),
                    Ok(Response::CasOk) => (1, 0),
                    Ok(Response::ReadOk { value }) => (2, *value),
                    Err(code) => (3, u64::from(code.0)),
                };
                numbers.extend([*sequence, kind, detail]);
            }
        }
        numbers.into_iter().flat_map(u64::to_le_bytes).collect()
    }

    /// Restores the state from a snapshot. An empty snapshot represents the initial state.
    ///
    /// # Panics
    /// Panics if the snapshot is malformed. Snapshots are trusted, because they come from our own
    /// disk or from a peer.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        if bytes.is_empty() {
            return Self::default();
        }
        let mut numbers = bytes
            .chunks_exact(8)
            .map(|chunk| u64::from_le_bytes(chunk.try_into().expect("eight bytes each")));
        let mut next = || numbers.next().expect("the snapshot is complete");
        let mut machine = Self::default();
        for _ in 0..next() {
            machine.values.insert(next(), next());
        }
        for _ in 0..next() {
            let index = Index(next());
            let node = NodeId(u16::try_from(next()).expect("it was a u16"));
            let owner = Owner { node, boot: next() };
            let (last_used, first_open) = (Index(next()), next());
            let mut session = Session { owner, last_used, first_open, answers: BTreeMap::new() };
            for _ in 0..next() {
                let (sequence, kind, detail) = (next(), next(), next());
                session.answers.insert(
                    sequence,
                    match kind {
                        0 => Ok(Response::WriteOk),
                        1 => Ok(Response::CasOk),
                        2 => Ok(Response::ReadOk { value: detail }),
                        _ => Err(ErrorCode(u32::try_from(detail).expect("it was a u32"))),
                    },
                );
            }
            machine.sessions.open.insert(index, session);
        }
        machine
    }
}

impl Machine {
    /// Returns whether servers should compare their states after this entry. Hashing takes time
    /// proportional to the state's size, so larger states are compared less often, and a divergence
    /// is caught at the next comparison.
    pub(super) fn is_compared_at(&self, index: Index) -> bool {
        let answers = self.sessions.open.values().map(|session| session.answers.len());
        let size = (self.values.len() + answers.sum::<usize>()) as u64;
        size < 128 || index.0.is_multiple_of(size.next_power_of_two() / 8)
    }
}

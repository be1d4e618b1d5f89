//! The service that PBFT replicates: a key-value store that executes each request once.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{ErrorCode, NodeId};

/// The result of a client request.
pub type Answer = Result<Response, ErrorCode>;

/// A client's identity. Each client has at most one outstanding request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Client {
    /// The node that submits the client's requests.
    pub node: NodeId,
    /// That node's boot count.
    pub boot: u64,
    /// The client's number on that node.
    pub number: u32,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.node, self.boot, self.number)
    }
}

/// A client request, tagged so that replicas can detect duplicates.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Ask {
    /// The client.
    pub client: Client,
    /// A logical timestamp that increases with each of the client's requests.
    pub time: u64,
    /// The request.
    pub request: Request,
}

/// The replicated state machine. Honest replicas that have executed the same log have the same
/// state.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Service {
    /// The last sequence number that was executed.
    pub executed: u64,
    /// The value of each key.
    pub values: BTreeMap<u64, u64>,
    /// The timestamp and cached result of each client's latest request.
    answered: Vec<(Client, u64, Answer)>,
}

impl Service {
    /// Executes the next log entry and returns its result. Returns `None` for the null request, or
    /// for a request older than the client's latest one [pbft §4.1].
    pub fn execute(&mut self, ask: Option<&Ask>) -> Option<Answer> {
        self.executed += 1;
        let ask = ask?;
        if self.is_done(ask) {
            return self.answer(ask);
        }
        let answer = self.apply(&ask.request);
        self.answered.retain(|(client, ..)| *client != ask.client);
        self.answered.push((ask.client, ask.time, answer.clone()));
        Some(answer)
    }

    /// Whether this request, or a later one from the same client, has been executed.
    pub fn is_done(&self, ask: &Ask) -> bool {
        self.answered.iter().any(|(client, time, _)| *client == ask.client && *time >= ask.time)
    }

    /// Returns the cached result if this is the client's most recently executed request.
    pub fn answer(&self, ask: &Ask) -> Option<Answer> {
        let matches = |entry: &&(Client, u64, Answer)| (entry.0, entry.1) == (ask.client, ask.time);
        self.answered.iter().find(matches).map(|(.., answer)| answer.clone())
    }

    fn apply(&mut self, request: &Request) -> Answer {
        let value = self.values.get(&request.key()).copied();
        match *request {
            Request::Read { .. } => {
                Ok(Response::ReadOk { value: value.ok_or(ErrorCode::KEY_DOES_NOT_EXIST)? })
            }
            Request::Write { key, value } => {
                self.values.insert(key, value);
                Ok(Response::WriteOk)
            }
            Request::Cas { key, from, to } => {
                if value.ok_or(ErrorCode::KEY_DOES_NOT_EXIST)? != from {
                    return Err(ErrorCode::PRECONDITION_FAILED);
                }
                self.values.insert(key, to);
                Ok(Response::CasOk)
            }
        }
    }
}

//! The service that PBFT replicates: a key-value store that executes each request once.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{Request, Response};
use splitbrain_core::{ErrorCode, NodeId};

/// The answer to a client's request.
pub type Answer = Result<Response, ErrorCode>;

/// A client as the replicas know it. It has one request at a time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Client {
    /// The node that passes its requests on.
    pub node: NodeId,
    /// The number of this node's boot.
    pub boot: u64,
    /// The number of the client on this node.
    pub number: u32,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.node, self.boot, self.number)
    }
}

/// A request of a client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Ask {
    /// The client.
    pub client: Client,
    /// A number that grows with each request of the client.
    pub time: u64,
    /// The request.
    pub request: Request,
}

/// The state of the store. It depends only on the log, so it is equal on all honest replicas.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Service {
    /// The last place of the log that was executed.
    pub executed: u64,
    /// The value of each key.
    pub values: BTreeMap<u64, u64>,
    /// The number of each client's last request, and the answer.
    answered: Vec<(Client, u64, Answer)>,
}

impl Service {
    /// Executes the next place of the log. Returns the answer, unless the request is older than the
    /// last one of its client [pbft §4.1].
    pub fn execute(&mut self, ask: Option<&Ask>) -> Option<Answer> {
        self.executed += 1;
        let ask = ask?;
        if self.is_done(ask) {
            return self.answer(ask);
        }
        let answer = self.perform(&ask.request);
        self.answered.retain(|(client, ..)| *client != ask.client);
        self.answered.push((ask.client, ask.time, answer.clone()));
        Some(answer)
    }

    /// Whether this request or a later one of the same client was executed.
    pub fn is_done(&self, ask: &Ask) -> bool {
        self.answered.iter().any(|(client, time, _)| *client == ask.client && *time >= ask.time)
    }

    /// The answer to this request, if it is the last one of its client that was executed.
    pub fn answer(&self, ask: &Ask) -> Option<Answer> {
        let is_asked = |it: &&(Client, u64, Answer)| (it.0, it.1) == (ask.client, ask.time);
        self.answered.iter().find(is_asked).map(|(.., answer)| answer.clone())
    }

    fn perform(&mut self, request: &Request) -> Answer {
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

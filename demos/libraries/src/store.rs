//! The state machine that all libraries replicate.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain::workload::Workload;
use splitbrain::workload::lin_kv::{LinKv, Request, Response};
use splitbrain::{ErrorCode, RequestId};

/// An entry of the log.
#[derive(Clone, Serialize, Deserialize)]
pub struct Command(pub RequestId, pub Request);

pub type Answer = Result<Response, ErrorCode>;

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Store {
    pub values: BTreeMap<u64, u64>,
    /// The network may duplicate a forwarded command.
    done: BTreeSet<RequestId>,
}

impl Store {
    /// Returns `None` for a command that was applied before.
    pub fn apply(&mut self, Command(id, request): &Command) -> Option<Answer> {
        self.done.insert(*id).then(|| self.execute(request))
    }

    pub fn execute(&mut self, request: &Request) -> Answer {
        let old = self.values.get(&request.key()).copied().ok_or(ErrorCode::KEY_DOES_NOT_EXIST);
        let (key, value, response) = match *request {
            Request::Read { .. } => return Ok(Response::ReadOk { value: old? }),
            Request::Write { key, value } => (key, value, Response::WriteOk),
            Request::Cas { from, .. } if old? != from => {
                return Err(ErrorCode::PRECONDITION_FAILED);
            }
            Request::Cas { key, to, .. } => (key, to, Response::CasOk),
        };
        self.values.insert(key, value);
        Ok(response)
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&LinKv::describe_request(&self.1))
    }
}

//! `service`: gateways pass reads and writes on to backends, which take time for each of them.
//!
//! PROBLEM     Load is measured in answers per second. A gateway that makes answers up, or repeats
//!             old ones, would win every contest.
//! IDEA        Each request has a number of its own, and its answer is a [`Receipt`] that only a
//!             [`Backend`] makes. A receipt also names the backend's latest write, so that a judge
//!             sees writes whose own answers never arrived.
//! RULES       A read may be executed any number of times. A write stores a record under its
//!             number: at one backend, a second copy changes nothing, but two backends must not
//!             both execute it.
//! CAVEATS     The seal of a receipt is a hash without a secret. It stops mistakes and shortcuts,
//!             not a program that copies this file.
//! READ NEXT   service/backend.rs

mod backend;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use backend::Backend;

use super::{Draw, Spelling, Workload};
use crate::{Api, Key, NodeId, RequestId};

/// One request in so many is a write.
const WRITE_EVERY: u64 = 50;
/// The number of keys, unless a load chooses them.
const KEYS: u64 = 1_000;

/// Clients send reads and writes, which only a [`Backend`] can answer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Service;

/// A request of a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Changes nothing, so several backends may execute it.
    Read {
        /// The number of the request.
        id: u32,
        /// What it is about, for gateways that route by key. Every backend serves every key.
        key: u32,
    },
    /// At most one backend may execute it.
    Write {
        /// The number of the request.
        id: u32,
        /// What it is about.
        key: u32,
    },
}

/// The response of a backend.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The read was executed.
    ReadOk(Receipt),
    /// The write was executed.
    WriteOk(Receipt),
}

/// The proof that a backend has executed one certain request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Receipt {
    backend: NodeId,
    last_write: Option<u32>,
    seal: u32,
}

/// The messages between gateways and backends.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Message {
    /// To a backend: execute this request.
    Ask {
        /// The gateway's name for the request. It comes back with the answer.
        id: RequestId,
        /// The client's request.
        request: Request,
    },
    /// From a backend: it has executed the request.
    Answer {
        /// The name from `Ask`.
        id: RequestId,
        /// The response for the client.
        response: Response,
    },
    /// From a backend: it has not executed the request, and will not.
    Refused {
        /// The name from `Ask`.
        id: RequestId,
    },
}

impl Request {
    /// Whether it is a write.
    pub const fn is_write(self) -> bool {
        matches!(self, Self::Write { .. })
    }

    /// Its number.
    pub const fn id(self) -> u32 {
        let (Self::Read { id, .. } | Self::Write { id, .. }) = self;
        id
    }

    /// Its key.
    pub const fn key(self) -> u32 {
        let (Self::Read { key, .. } | Self::Write { key, .. }) = self;
        key
    }
}

impl Response {
    fn new(request: Request, backend: NodeId, last_write: Option<u32>) -> Self {
        let asked = u64::from(request.id()) << 32 | u64::from(request.key());
        let by = u64::from(backend.0) << 1 | u64::from(request.is_write());
        let key = Key::new(asked).derive(by).derive(last_write.map_or(u64::MAX, u64::from));
        let receipt = Receipt { backend, last_write, seal: (key.at(0) >> 32) as u32 };
        if request.is_write() { Self::WriteOk(receipt) } else { Self::ReadOk(receipt) }
    }

    /// Whether a backend has made this response for this request.
    pub fn answers(self, request: Request) -> bool {
        self == Self::new(request, self.backend(), self.last_write())
    }

    /// The backend that has executed the request.
    pub const fn backend(self) -> NodeId {
        let (Self::ReadOk(receipt) | Self::WriteOk(receipt)) = self;
        receipt.backend
    }

    /// The number of the last write that this backend had executed before.
    pub const fn last_write(self) -> Option<u32> {
        let (Self::ReadOk(receipt) | Self::WriteOk(receipt)) = self;
        receipt.last_write
    }
}

impl fmt::Debug for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "by {}", self.backend)
    }
}

impl Api for Service {
    type Request = Request;
    type Response = Response;
}

impl Workload for Service {
    const NAME: &'static str = "service";
    const NEEDS_GIVEN: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("read", |words| spelled(words).map(|(id, key)| Request::Read { id, key })),
        ("write", |words| spelled(words).map(|(id, key)| Request::Write { id, key })),
    ];

    fn generate(draw: Draw) -> Request {
        let (mut rng, id) = (draw.rng(), draw.index);
        let request = match rng.below(WRITE_EVERY) {
            0 => Request::Write { id, key: 0 },
            _ => Request::Read { id, key: 0 },
        };
        Self::for_key(request, rng.below(draw.sizes.keys.map_or(KEYS, u64::from).max(1)))
    }

    fn for_key(request: Request, key: u64) -> Request {
        let key = u32::try_from(key).unwrap_or(u32::MAX);
        match request {
            Request::Read { id, .. } => Request::Read { id, key },
            Request::Write { id, .. } => Request::Write { id, key },
        }
    }

    fn last(draw: Draw) -> Option<Request> {
        Some(Request::Read { id: draw.index, key: 0 })
    }

    fn is_query(request: &Request) -> bool {
        !request.is_write()
    }

    fn describe_request(request: &Request) -> String {
        format!("{} {}", if request.is_write() { "write" } else { "read" }, request.id())
    }

    fn describe_response(response: &Response) -> String {
        format!("by {}", response.backend())
    }
}

/// The number of a request and its key, which may be left out.
fn spelled(words: &[u64]) -> Option<(u32, u32)> {
    match *words {
        [id] => Some((id.try_into().ok()?, 0)),
        [id, key] => Some((id.try_into().ok()?, key.try_into().ok()?)),
        _ => None,
    }
}

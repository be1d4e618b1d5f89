//! `service`: gateways forward reads and writes to backends, which take time to process them.
//!
//! A read may be executed any number of times. A write stores a record under its request ID, so
//! retrying it on the same backend is harmless, but two different backends must not execute it.
//!
//! A gateway could inflate its throughput by fabricating or reusing responses. To prevent this,
//! every request has a unique ID, and its response contains a [`Receipt`] that only a [`Backend`]
//! can create. A receipt also identifies the backend's latest write, which lets the checker see
//! writes whose responses were lost.
//!
//! Receipts are protected by an unkeyed hash. This catches mistakes and shortcuts, but not
//! deliberate forgery.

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

/// Clients send reads and writes that only a [`Backend`] can execute.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Service;

/// A client request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// A read, which has no side effects and may be executed by several backends.
    Read {
        /// The request's unique ID.
        id: u32,
        /// The key, which gateways may use for routing. Every backend serves every key.
        key: u32,
    },
    /// A write, which at most one backend may execute.
    Write {
        /// The request's unique ID.
        id: u32,
        /// The key, which gateways may use for routing.
        key: u32,
    },
}

/// A backend's response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The read was executed.
    ReadOk(Receipt),
    /// The write was executed.
    WriteOk(Receipt),
}

/// Proof that a backend executed a particular request.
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
    /// Asks a backend to execute a request.
    Ask {
        /// The gateway's ID for the request, which the backend's reply echoes.
        id: RequestId,
        /// The client's request.
        request: Request,
    },
    /// The backend executed the request.
    Answer {
        /// The ID from `Ask`.
        id: RequestId,
        /// The response for the client.
        response: Response,
    },
    /// The backend rejected the request and will not execute it.
    Refused {
        /// The ID from `Ask`.
        id: RequestId,
    },
}

impl Request {
    /// Returns whether the request is a write.
    pub const fn is_write(self) -> bool {
        matches!(self, Self::Write { .. })
    }

    /// Returns the request's unique ID.
    pub const fn id(self) -> u32 {
        let (Self::Read { id, .. } | Self::Write { id, .. }) = self;
        id
    }

    /// Returns the request's key.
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

    /// Returns whether a backend created this response for `request`.
    pub fn answers(self, request: Request) -> bool {
        self == Self::new(request, self.backend(), self.last_write())
    }

    /// Returns the backend that executed the request.
    pub const fn backend(self) -> NodeId {
        let (Self::ReadOk(receipt) | Self::WriteOk(receipt)) = self;
        receipt.backend
    }

    /// Returns the ID of the last write that the backend executed before this request.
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

//! `cache`: clients read and write the rows of a slow database, through the nodes under test.
//!
//! From values alone, a checker cannot tell which of two concurrent writes came last, or how long a
//! cache has held a value that happens to still be correct. Every response therefore contains a
//! [`Row`], which only the provided [`Database`] can create. A row records its version and when it
//! was read. That metadata is for the checker in `splitbrain-checkers`, not for the nodes under
//! test.

mod database;

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Workload, key_name, scattered};
use crate::{Api, Time, ms};
pub use database::{Database, Message};

/// A read-heavy workload on individual keys. Every key starts with the value 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Cache;

/// How long a row may be served after it was read from the database.
///
/// Other programs may update the database without invalidating any cache, and their changes must
/// become visible within this time.
pub const AGE_MAX: Duration = ms(1_000);

/// A client request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Read a key.
    Read {
        /// The key.
        key: u64,
    },
    /// Write a key.
    Write {
        /// The key.
        key: u64,
        /// The new value.
        value: u64,
    },
}

/// The response to a successful request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The result of a read.
    ReadOk {
        /// The row, from the database or from a cache.
        row: Row,
    },
    /// The value was written.
    WriteOk {
        /// The row that the database returned when it acknowledged the write.
        row: Row,
    },
}

/// A key and its value at some point in time. Only the [`Database`] creates rows. Comparing two
/// rows does not tell you which is newer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Row {
    key: u64,
    value: u64,
    version: u64,
    #[serde(rename = "at_ns")]
    at: Time,
}

impl Request {
    /// Returns the key that the request accesses.
    pub const fn key(&self) -> u64 {
        match self {
            Self::Read { key } | Self::Write { key, .. } => *key,
        }
    }
}

impl Row {
    /// Returns the row's key.
    pub const fn key(&self) -> u64 {
        self.key
    }

    /// Returns the row's value.
    pub const fn value(&self) -> u64 {
        self.value
    }

    /// For the judge: the number of writes to the key, and the moment at which the database has
    /// read or written the row.
    #[doc(hidden)]
    pub const fn origin(&self) -> (u64, Time) {
        (self.version, self.at)
    }
}

impl fmt::Debug for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", key_name(self.key), self.value)
    }
}

impl Api for Cache {
    type Request = Request;
    type Response = Response;
}

/// The number of keys, unless a load draws them.
const KEYS: u16 = 3;
/// One operation in so many is a write.
const WRITE_IN: u64 = 30;

impl Workload for Cache {
    const NAME: &'static str = "cache";
    const NEEDS_GIVEN: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("read", |words| match *words {
            [key] => Some(Request::Read { key }),
            _ => None,
        }),
        ("write", |words| match *words {
            [key, value] => Some(Request::Write { key, value }),
            _ => None,
        }),
    ];

    /// Written values are unique, but not in increasing order.
    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        let key = rng.below(draw.sizes.keys.unwrap_or(KEYS).max(1).into());
        match rng.below(WRITE_IN) {
            0 => Request::Write { key, value: scattered(u64::from(draw.index) + 1) },
            _ => Request::Read { key },
        }
    }

    /// The most popular key is never written, so it stays cached until it expires.
    fn for_key(request: Request, key: u64) -> Request {
        match request {
            Request::Write { value, .. } if key > 0 => Request::Write { key, value },
            _ => Request::Read { key },
        }
    }

    fn last(draw: Draw) -> Option<Request> {
        Some(Request::Read { key: Self::generate(draw).key() })
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Read { .. })
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Read { key } => format!("read {}", key_name(*key)),
            Request::Write { key, value } => format!("write {}={value}", key_name(*key)),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::ReadOk { row } => row.value.to_string(),
            Response::WriteOk { .. } => String::new(),
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (&Request::Write { key, value }, _) => vec![Fact::Writes { key, value }],
            (&Request::Read { key }, Some(Response::ReadOk { row })) => {
                vec![Fact::Reads { key, value: row.value }]
            }
            _ => Vec::new(),
        }
    }
}

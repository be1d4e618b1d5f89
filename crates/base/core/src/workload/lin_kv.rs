//! `lin-kv`: a linearizable key-value store with compare-and-set.

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Workload, key_name, scattered};
use crate::Api;

/// Clients read, write and compare-and-set individual keys.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LinKv;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Read a key. If the key has never been written, reply with
    /// [`KEY_DOES_NOT_EXIST`](crate::ErrorCode::KEY_DOES_NOT_EXIST).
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
    /// Compare-and-set: write a key only if it has the expected value.
    ///
    /// Reply with [`PRECONDITION_FAILED`](crate::ErrorCode::PRECONDITION_FAILED) if the value
    /// differs, or [`KEY_DOES_NOT_EXIST`](crate::ErrorCode::KEY_DOES_NOT_EXIST) if there is none.
    Cas {
        /// The key.
        key: u64,
        /// The expected value.
        from: u64,
        /// The new value.
        to: u64,
    },
}

impl Request {
    /// Returns the key that the request accesses.
    pub const fn key(&self) -> u64 {
        match self {
            Self::Read { key } | Self::Write { key, .. } | Self::Cas { key, .. } => *key,
        }
    }
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The result of a read.
    ReadOk {
        /// The value.
        value: u64,
    },
    /// The value was written.
    WriteOk,
    /// The key had the expected value, and now has the new one.
    CasOk,
}

impl Api for LinKv {
    type Request = Request;
    type Response = Response;
}

/// The approximate number of operations on one key. After them, a new key takes its place. So the
/// history of one key stays small enough to be searched.
const OPERATIONS_PER_KEY: u32 = 60;
/// The number of keys in use at any moment.
const KEYS_AT_ONCE: u64 = 2;

impl LinKv {
    /// The value that this operation writes. Each value is written once in a run, so a read shows
    /// which write it saw.
    fn value(draw: Draw) -> u64 {
        u64::from(draw.index) + 1
    }

    fn key(draw: Draw) -> u64 {
        let era = draw.index / (OPERATIONS_PER_KEY * 2);
        u64::from(era) * KEYS_AT_ONCE + draw.key.derive(u64::from(draw.index)).at(0) % KEYS_AT_ONCE
    }

    fn kind(draw: Draw) -> u64 {
        draw.key.derive(u64::from(draw.index)).at(1) % 5
    }
}

impl Workload for LinKv {
    const NAME: &'static str = "lin-kv";
    const HAS_REGISTERS: bool = true;
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("read", |words| match *words {
            [key] => Some(Request::Read { key }),
            _ => None,
        }),
        ("write", |words| match *words {
            [key, value] => Some(Request::Write { key, value }),
            _ => None,
        }),
        ("cas", |words| match *words {
            [key, from, to] => Some(Request::Cas { key, from, to }),
            _ => None,
        }),
    ];

    /// Generates 40% reads, 40% writes and 20% compare-and-sets, on average. A compare-and-set
    /// expects a value that was recently written to its key, so that some of them succeed.
    fn generate(draw: Draw) -> Request {
        let key = Self::key(draw);
        match Self::kind(draw) {
            0 | 1 => Request::Read { key },
            2 | 3 => Request::Write { key, value: Self::value(draw) },
            _ => {
                let mut writers = (1..24)
                    .filter_map(|back| draw.earlier(back))
                    .filter(|earlier| Self::kind(*earlier) >= 2 && Self::key(*earlier) == key);
                let skip = draw.key.derive(u64::from(draw.index)).at(2) % 3;
                let first = writers.next();
                let from = writers.nth(usize::try_from(skip).unwrap_or(0)).or(first);
                Request::Cas { key, from: from.map_or(0, Self::value), to: Self::value(draw) }
            }
        }
    }

    fn for_key(mut request: Request, drawn: u64) -> Request {
        let (Request::Read { key } | Request::Write { key, .. } | Request::Cas { key, .. }) =
            &mut request;
        *key = drawn;
        request
    }

    fn scattered(request: Request) -> Request {
        match request {
            Request::Read { .. } => request,
            Request::Write { key, value } => Request::Write { key, value: scattered(value) },
            Request::Cas { key, from, to } => {
                Request::Cas { key, from: scattered(from), to: scattered(to) }
            }
        }
    }

    /// Reads a key that is still in use.
    fn last(draw: Draw) -> Option<Request> {
        Some(Request::Read { key: Self::key(draw) })
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Read { .. })
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Read { key } => format!("read {}", key_name(*key)),
            Request::Write { key, value } => format!("write {}={value}", key_name(*key)),
            Request::Cas { key, from, to } => format!("cas {}: {from}→{to}", key_name(*key)),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::ReadOk { value } => value.to_string(),
            Response::WriteOk | Response::CasOk => String::new(),
        }
    }

    fn accesses(operation: &crate::Operation<Self>) -> Vec<(u64, super::Access)> {
        use crate::{ErrorCode, Outcome};
        let access = match (&operation.request, &operation.outcome) {
            (Request::Read { .. }, Outcome::Ok(Response::ReadOk { value })) => {
                super::Access::Finds(Some(*value))
            }
            (_, Outcome::Failed { code: ErrorCode::KEY_DOES_NOT_EXIST, .. }) => {
                super::Access::Finds(None)
            }
            (Request::Read { .. }, _) | (_, Outcome::Failed { .. }) => return Vec::new(),
            (Request::Write { value, .. } | Request::Cas { to: value, .. }, _) => {
                super::Access::Puts(*value)
            }
        };
        vec![(operation.request.key(), access)]
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (&(Request::Write { key, value } | Request::Cas { key, to: value, .. }), _) => {
                vec![Fact::Writes { key, value }]
            }
            (&Request::Read { key }, Some(&Response::ReadOk { value })) => {
                vec![Fact::Reads { key, value }]
            }
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Key;

    #[test]
    fn json_is_maelstroms() {
        let json = |request: &Request| serde_json::to_string(request).unwrap();
        assert_eq!(json(&Request::Read { key: 1 }), r#"{"type":"read","key":1}"#);
        assert_eq!(
            json(&Request::Cas { key: 1, from: 2, to: 3 }),
            r#"{"type":"cas","key":1,"from":2,"to":3}"#
        );
        let extra = r#"{"type":"read_ok","value":4,"msg_id":56,"in_reply_to":123}"#;
        assert_eq!(serde_json::from_str::<Response>(extra).unwrap(), Response::ReadOk { value: 4 });
    }

    #[test]
    fn an_operation_does_not_depend_on_the_others() {
        let draw = |index| Draw::new(Key::new(5), index);
        let whole: Vec<_> = (0..500).map(|index| LinKv::generate(draw(index))).collect();
        assert_eq!(LinKv::generate(draw(321)), whole[321]);
        let cas = |request: &&Request| matches!(request, Request::Cas { from, .. } if *from > 0);
        assert!(whole.iter().filter(cas).count() > 50, "enough compare-and-sets with a chance");
        let keys = whole.iter().map(Request::key).max().unwrap_or(0) + 1;
        assert!((8..=12).contains(&keys), "{keys} keys");
    }
}

//! `dht`: clients store values in a distributed hash table, and look them up.

use serde::{Deserialize, Serialize};

use super::{Draw, Fact, Spelling, Workload};
use crate::Api;

/// Clients store values and look them up by key. A value's key is its hash, so anyone can verify
/// the result of a lookup.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Dht;

/// A client request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Store a value.
    Store {
        /// The value, which is unique within a run.
        value: u32,
    },
    /// Look up a value.
    Find {
        /// The key: the [hash()] of the value.
        key: u32,
    },
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The value is stored on enough nodes.
    StoreOk,
    /// The result of a lookup.
    FindOk {
        /// The value, or `None` if no node has it.
        #[serde(default)]
        value: Option<u32>,
    },
}

/// Returns the key for a value. Distinct values have distinct keys, and similar values have
/// unrelated keys.
///
/// A real system needs a cryptographic hash function, such as SHA-256, because attackers will
/// search for collisions.
///
/// ```
/// assert_eq!(splitbrain_core::workload::dht::hash(7), 0x18c9_aec4);
/// ```
pub const fn hash(value: u32) -> u32 {
    // The last step of MurmurHash3.
    let mut hash = value;
    hash ^= hash >> 16;
    hash = hash.wrapping_mul(0x85EB_CA6B);
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(0xC2B2_AE35);
    hash ^ (hash >> 16)
}

/// Abbreviates a key to its first 16 bits, such as `#18c9`.
pub fn name(key: u32) -> String {
    format!("#{:04x}", key >> 16)
}

impl Api for Dht {
    type Request = Request;
    type Response = Response;
}

impl Dht {
    /// The value that the operation with this number stores; `None` if it looks up a value.
    fn stored(draw: Draw) -> Option<u32> {
        (draw.rng().below(2) == 0).then_some(draw.index)
    }

    /// The value of an earlier operation.
    fn looked_up(draw: Draw) -> u32 {
        let mut rng = draw.key.derive(u64::from(draw.index)).derive(1).rng();
        let mut earlier = || u32::try_from(rng.below(u64::from(draw.index.max(1)))).unwrap_or(0);
        let first = earlier();
        let mut all = std::iter::once(first).chain(std::iter::repeat_with(earlier)).take(16);
        all.find_map(|index| Self::stored(Draw { index, ..draw })).unwrap_or(first)
    }
}

impl Workload for Dht {
    const NAME: &'static str = "dht";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("store", |words| match *words {
            [value] => Some(Request::Store { value: u32::try_from(value).ok()? }),
            _ => None,
        }),
        // A scenario names the value, and the client looks up its key.
        ("find", |words| match *words {
            [value] => Some(Request::Find { key: hash(u32::try_from(value).ok()?) }),
            _ => None,
        }),
    ];

    /// Half of the operations store their own index as the value. The rest look up the value from
    /// an earlier operation, which may still be in flight.
    fn generate(draw: Draw) -> Request {
        match Self::stored(draw) {
            Some(value) => Request::Store { value },
            None => Request::Find { key: hash(Self::looked_up(draw)) },
        }
    }

    fn last(draw: Draw) -> Option<Request> {
        Some(Request::Find { key: hash(Self::looked_up(draw)) })
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Find { .. })
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Store { value } => format!("store {value} as {}", name(hash(*value))),
            Request::Find { key } => format!("find {}", name(*key)),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::StoreOk => String::new(),
            Response::FindOk { value: None } => "nothing".into(),
            Response::FindOk { value: Some(value) } => value.to_string(),
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (Request::Store { value }, _) => vec![Fact::Adds((*value).into())],
            (&Request::Find { key }, Some(&Response::FindOk { value: Some(value) })) => {
                vec![Fact::Reads { key: key.into(), value: value.into() }]
            }
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Key;

    #[test]
    fn look_ups_are_for_values_that_were_stored_before() {
        let draw = |index| Draw::new(Key::new(3), index);
        let (mut stored, mut hits, mut finds) = (BTreeSet::new(), 0, 0);
        for index in 0..1_000 {
            match Dht::generate(draw(index)) {
                Request::Store { value } => assert!(stored.insert(hash(value))),
                Request::Find { key } => {
                    finds += 1;
                    hits += usize::from(stored.contains(&key));
                }
            }
        }
        assert!((400..600).contains(&finds) && hits + 10 > finds, "{hits} of {finds}");
        assert!(
            matches!(Dht::last(draw(1_000)), Some(Request::Find { key }) if stored.contains(&key))
        );
    }

    #[test]
    fn the_json_form() {
        let text = r#"{"type":"find","key":415870660}"#;
        assert_eq!(serde_json::from_str::<Request>(text).unwrap(), Request::Find { key: hash(7) });
        let nothing: Response = serde_json::from_str(r#"{"type":"find_ok","value":null}"#).unwrap();
        assert_eq!(nothing, Response::FindOk { value: None });
    }
}

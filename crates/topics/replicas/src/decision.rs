//! The `decision` workload: clients propose values, and the nodes choose one value per key.
//!
//! A race between proposers is over after a few messages, so faults would rarely hit it if a run
//! made only one decision. Instead, each key is a separate consensus instance, and several
//! consecutive proposals share a key. Once chosen, a value must never change.
//!
//! The checker is in `decision/judge.rs`.

mod judge;

use serde::{Deserialize, Serialize};
use splitbrain_core::Api;
use splitbrain_core::workload::{Draw, Fact, Spelling, Workload, key_name, scattered};

/// The number of consecutive operations that share a key.
const RIVALS: u64 = 4;

/// Clients propose values and learn which value was chosen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Decision;

/// A client's request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Propose a value for a key. If a value has already been chosen, it stays.
    Propose {
        /// The key.
        key: u64,
        /// The proposed value.
        value: u64,
    },
}

/// A node's response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// A value has been chosen for the key.
    ProposeOk {
        /// The chosen value, which another client may have proposed.
        value: u64,
    },
}

impl Api for Decision {
    type Request = Request;
    type Response = Response;
}

impl Workload for Decision {
    const NAME: &'static str = "decision";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[("propose", |words| match *words {
        [key, value] => Some(Request::Propose { key, value }),
        _ => None,
    })];

    fn generate(draw: Draw) -> Request {
        let index = u64::from(draw.index);
        Request::Propose { key: index / RIVALS, value: index + 1 }
    }

    fn scattered(Request::Propose { key, value }: Request) -> Request {
        Request::Propose { key, value: scattered(value) }
    }

    fn for_key(Request::Propose { value, .. }: Request, key: u64) -> Request {
        Request::Propose { key, value }
    }

    /// Half of the last requests need a new decision. The others ask for any earlier key.
    fn last(draw: Draw) -> Option<Request> {
        let newest = u64::from(draw.index) / RIVALS;
        let key = if draw.index.is_multiple_of(2) { newest } else { draw.rng().below(newest + 1) };
        Some(Self::for_key(Self::generate(draw), key))
    }

    fn is_query(_: &Request) -> bool {
        false
    }

    fn describe_request(Request::Propose { key, value }: &Request) -> String {
        format!("propose {}={value}", key_name(*key))
    }

    fn describe_response(Response::ProposeOk { value }: &Response) -> String {
        value.to_string()
    }

    fn facts(&Request::Propose { key, value }: &Request, response: Option<&Response>) -> Vec<Fact> {
        let seen = response.map(|&Response::ProposeOk { value }| Fact::Reads { key, value });
        [Fact::Writes { key, value }].into_iter().chain(seen).collect()
    }
}

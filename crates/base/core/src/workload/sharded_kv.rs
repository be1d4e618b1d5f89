//! `sharded-kv`: a sharded version of `lin-kv`, in which an operator adds and removes servers.
//!
//! When the keys do not fit on one server, they are divided into shards. As servers join and leave,
//! shards must migrate without clients noticing. The provided [`Directory`] publishes a
//! [`Configuration`] that assigns each shard to a server, and the servers migrate the data.

mod configuration;
mod directory;

use serde::{Deserialize, Serialize};

use super::lin_kv::{self, LinKv};
use super::{Draw, Fact, Spelling, Workload};
use crate::{Api, NodeId};
pub use configuration::Configuration;
pub use directory::{Directory, Message};

/// Clients read, write and compare-and-set single keys, and an operator adds and removes servers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ShardedKv;

/// A request from a client or the operator.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Request {
    /// Asks the directory to assign this server its share of the shards.
    Join {
        /// The server.
        node: NodeId,
    },
    /// Asks the directory to move all shards off this server. Once the directory responds, the
    /// operator may remove the server and its disk.
    Leave {
        /// The server.
        node: NodeId,
    },
    /// A client request, which may be sent to any server.
    #[serde(untagged)]
    Store(lin_kv::Request),
}

/// The response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Response {
    /// The server is now a member, although its shards may still be migrating.
    JoinOk,
    /// No shard depends on the server any more.
    LeaveOk,
    /// The response to a client.
    #[serde(untagged)]
    Store(lin_kv::Response),
}

impl Api for ShardedKv {
    type Request = Request;
    type Response = Response;
}

/// The operations take turns among so many runs of `lin-kv`. Each uses two keys at a time, so each
/// of six shards has a key in use.
const LANES: u32 = 3;

impl ShardedKv {
    /// The draw for the operation's run of `lin-kv`, and the number of that run.
    fn lane(draw: Draw) -> (Draw, u64) {
        let lane = u64::from(draw.index % LANES);
        (Draw::new(draw.key.derive(lane), draw.index / LANES), lane)
    }

    fn map(request: Request, change: impl FnOnce(lin_kv::Request) -> lin_kv::Request) -> Request {
        match request {
            Request::Store(request) => Request::Store(change(request)),
            order => order,
        }
    }
}

/// The node with this number, as in `join n4`.
fn node(words: &[u64]) -> Option<NodeId> {
    let [number] = *words else { return None };
    u16::try_from(number.checked_sub(1)?).ok().map(NodeId)
}

/// A request in the words of `lin-kv`.
fn store(verb: &str, words: &[u64]) -> Option<Request> {
    let (_, make) = LinKv::SCENARIO_REQUESTS.iter().find(|(known, _)| *known == verb)?;
    make(words).map(Request::Store)
}

impl Workload for ShardedKv {
    const NAME: &'static str = "sharded-kv";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[
        ("read", |words| store("read", words)),
        ("write", |words| store("write", words)),
        ("cas", |words| store("cas", words)),
        ("join", |words| node(words).map(|node| Request::Join { node })),
        ("leave", |words| node(words).map(|node| Request::Leave { node })),
    ];

    /// Generates only client requests. Operator requests come from the deployment's orders.
    fn generate(draw: Draw) -> Request {
        use lin_kv::Request::{Cas, Read, Write};
        let (draw, lane) = Self::lane(draw);
        let own = |number: u64| number * u64::from(LANES) + lane;
        Request::Store(match LinKv::generate(draw) {
            Read { key } => Read { key: own(key) },
            Write { key, value } => Write { key: own(key), value: own(value) },
            Cas { key, from, to } => Cas { key: own(key), from: own(from), to: own(to) },
        })
    }

    fn for_key(request: Request, key: u64) -> Request {
        Self::map(request, |request| LinKv::for_key(request, key))
    }

    fn scattered(request: Request) -> Request {
        Self::map(request, LinKv::scattered)
    }

    /// Any six consecutive clients read the six keys that are still in use.
    fn last(draw: Draw) -> Option<Request> {
        let at_once = 2 * u64::from(LANES);
        let first = LinKv::last(Self::lane(draw).0)?.key() / 2 * at_once;
        Some(Request::Store(lin_kv::Request::Read { key: first + u64::from(draw.index) % at_once }))
    }

    fn is_query(request: &Request) -> bool {
        matches!(request, Request::Store(request) if LinKv::is_query(request))
    }

    fn describe_request(request: &Request) -> String {
        match request {
            Request::Join { node } => format!("join {node}"),
            Request::Leave { node } => format!("leave {node}"),
            Request::Store(request) => LinKv::describe_request(request),
        }
    }

    fn describe_response(response: &Response) -> String {
        match response {
            Response::JoinOk | Response::LeaveOk => String::new(),
            Response::Store(response) => LinKv::describe_response(response),
        }
    }

    fn facts(request: &Request, response: Option<&Response>) -> Vec<Fact> {
        match (request, response) {
            (Request::Store(request), Some(Response::Store(response))) => {
                LinKv::facts(request, Some(response))
            }
            (Request::Store(request), _) => LinKv::facts(request, None),
            _ => Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Key;
    use crate::workload::read_request;

    #[test]
    fn requests_are_written_as_in_lin_kv() {
        for (words, json) in [
            ("cas y: 2→3", r#"{"type":"cas","key":1,"from":2,"to":3}"#),
            ("leave n4", r#"{"type":"leave","node":"n4"}"#),
        ] {
            let request = read_request::<ShardedKv>(words).unwrap();
            assert_eq!(ShardedKv::describe_request(&request), words);
            assert_eq!(serde_json::to_string(&request).unwrap(), json);
            assert_eq!(read_request::<ShardedKv>(json), Ok(request));
        }
        assert!(read_request::<ShardedKv>("join n0").is_err());
    }

    #[test]
    fn the_last_reads_cover_the_keys_in_use() {
        let draw = |index| Draw::new(Key::new(5), index);
        let key = |request| match request {
            Request::Store(request) => request.key(),
            order => panic!("{order:?}"),
        };
        let used: BTreeSet<u64> = (0..200).map(|at| key(ShardedKv::generate(draw(at)))).collect();
        let read = (200..206).filter_map(|at| ShardedKv::last(draw(at))).map(key).collect();
        assert_eq!((used.len(), used), (6, read));
    }
}

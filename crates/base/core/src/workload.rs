//! Workloads, which define the requests that clients send and how tests generate them.
//!
//! A workload defines an [`Api`] and a request generator, so that the same test can drive a Rust
//! node in the simulator or a Python program over a pipe. The generator is a pure function of
//! `(key, index)`: operation 17 is the same whether or not the run includes operation 16. This lets
//! shrinking remove individual operations from a failing run.
//!
//! Requests and responses use Maelstrom's JSON format [maelstrom doc/workloads.md], except that the
//! transport adds `msg_id` and `in_reply_to`.
//!
//! Start with [`echo`], the simplest workload, and then [`lin_kv`]. The checkers are in
//! `splitbrain-checkers`.

pub mod bank;
pub mod broadcast;
pub mod cache;
pub mod chat;
pub mod contracts;
mod described;
pub mod dht;
pub mod echo;
mod fact;
pub mod g_counter;
pub mod g_set;
pub mod kafka;
pub mod ledger;
pub mod lin_kv;
pub mod pn_counter;
pub mod service;
pub mod sharded_kv;
mod spelling;
#[doc(hidden)] // `splitbrain::store` has its public names
pub mod store;
mod topology;
mod transaction;
pub mod txn_list_append;
pub mod txn_rw_register;
pub mod unique_ids;

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};

#[doc(hidden)]
pub use fact::Access;
pub use fact::Fact;
pub use spelling::read_request;
pub use topology::{Topology, TopologyError};

use crate::{Api, Key, NodeId, Operation, Rng};

/// The shorthand syntax for a request: a keyword, and a function that builds the request from the
/// numbers after it. The function returns `None` if the numbers are invalid.
pub type Spelling<R> = (&'static str, fn(&[u64]) -> Option<R>);

/// An [`Api`] with a request generator and a JSON encoding.
///
/// Requests and responses are serialized as the `body` of a Maelstrom message, tagged by `type`.
pub trait Workload: Api<Request: Wire, Response: Wire> {
    /// The workload's name, as passed to Maelstrom's `-w` option.
    const NAME: &'static str;

    /// Whether a read returns everything ever written. If so, long runs issue few reads, because
    /// thousands of large responses would use too much memory.
    const SHOWS_ALL: bool = false;

    /// Whether all simulated clients share one [`Progress`], like the connections of a single
    /// application. A request to one node can then resume where another node's response left off.
    const SHARES_PROGRESS: bool = false;

    /// Whether a read can be long, though it is not one that [shows all](Self::SHOWS_ALL).
    #[doc(hidden)]
    const HAS_LONG_READS: bool = false;

    /// Whether it has plain registers. A missing key and a failed comparison are answers then, and
    /// a write replaces the evidence of the one before it.
    #[doc(hidden)]
    const HAS_REGISTERS: bool = false;

    /// Whether its requests are transactions, on keys that come and go. Each value is written once.
    #[doc(hidden)]
    const HAS_TRANSACTIONS: bool = false;

    /// Whether its nodes exchange blocks of payments, which the simulator can forge.
    #[doc(hidden)]
    const HAS_BLOCKS: bool = false;

    /// Whether its nodes need given ones beside them, such as a database.
    #[doc(hidden)]
    const NEEDS_GIVEN: bool = false;

    /// The requests that scenarios can write in shorthand, such as `write x=1`. Any request can
    /// also be written as JSON.
    const SCENARIO_REQUESTS: &'static [Spelling<Self::Request>] = &[];

    /// Returns the request, if any, to send to each node before the first operation and after each
    /// restart.
    fn setup(node: NodeId, node_count: u16, topology: Topology) -> Option<Self::Request> {
        let _ = (node, node_count, topology);
        None
    }

    /// Generates operation number `draw.index`. The result must depend only on `draw`, not on which
    /// other operations the run contains.
    fn generate(draw: Draw) -> Self::Request;

    /// Scrambles the values that a request writes, using [`scattered`].
    ///
    /// If values always increased, the largest would usually be the newest, so a node that
    /// incorrectly keeps the largest value would pass.
    fn scattered(request: Self::Request) -> Self::Request {
        request
    }

    /// Redirects a request to a key chosen by the load generator, where key 0 is the most popular.
    /// By default, returns the request unchanged.
    fn for_key(request: Self::Request, key: u64) -> Self::Request {
        let _ = key;
        request
    }

    /// Returns a client's final request, sent after all faults have ended and the cluster has had
    /// time to recover. `draw.index` continues counting from the planned operations.
    fn last(draw: Draw) -> Option<Self::Request>;

    /// Returns the next request to send if `response` indicates that there is more data to fetch.
    fn follow_up(request: &Self::Request, response: &Self::Response) -> Option<Self::Request> {
        let _ = (request, response);
        None
    }

    /// Updates a client's progress from a response, for its later requests.
    fn learn(progress: &mut Progress, response: &Self::Response) {
        let _ = (progress, response);
    }

    /// Adapts a planned request to the client's progress. For example, a consumer resumes where it
    /// left off and commits only offsets that it has read.
    fn informed(planned: Self::Request, progress: &Progress) -> Self::Request {
        let _ = progress;
        planned
    }

    /// Returns whether the request is read-only. A read-only request counts as failed if no
    /// response arrives.
    fn is_query(request: &Self::Request) -> bool;

    /// Returns a short description of the request, such as `write x=7`.
    fn describe_request(request: &Self::Request) -> String;

    /// Returns a short description of the response, such as `7`. It may be empty.
    fn describe_response(response: &Self::Response) -> String;

    /// Returns the values that an operation wrote or observed. Failure timelines need these to
    /// track a lost or incorrect value.
    fn facts(request: &Self::Request, response: Option<&Self::Response>) -> Vec<Fact> {
        let _ = (request, response);
        Vec::new()
    }

    /// What an operation does to each key, for the symptom of a wrong history.
    #[doc(hidden)]
    fn accesses(operation: &Operation<Self>) -> Vec<(u64, Access)>
    where
        Self: Sized,
    {
        let _ = operation;
        Vec::new()
    }
}

/// A type that can be serialized, deserialized and shared between threads.
pub trait Wire: Serialize + DeserializeOwned + Send + Sync {}
impl<T: Serialize + DeserializeOwned + Send + Sync> Wire for T {}

/// The input to a request generator: an operation's index and its source of randomness.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Draw {
    /// The run's random stream for operations.
    pub key: Key,
    /// The operation's zero-based index in the run's original plan.
    pub index: u32,
    /// The limits on keys, transaction length and writes.
    pub sizes: Sizes,
}

/// Limits on the keys, transaction length and writes in a run. `None` selects the workload's
/// default.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct Sizes {
    /// The number of keys, or logs, that are in use at any moment.
    pub keys: Option<u16>,
    /// The maximum number of micro-operations in a transaction.
    pub transaction: Option<u16>,
    /// The maximum number of writes to a key, or of messages sent to a log.
    pub writes: Option<u32>,
}

/// A client's progress in reading logs.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Progress {
    /// The next offset to read in each log.
    pub next: BTreeMap<u64, u64>,
    /// The last offset that the client has read, for each log.
    pub shown: BTreeMap<u64, u64>,
}

impl Draw {
    /// Creates the input for operation `index`, with the workload's default sizes.
    pub const fn new(key: Key, index: u32) -> Self {
        Self { key, index, sizes: Sizes { keys: None, transaction: None, writes: None } }
    }

    /// Returns a random number generator for this operation.
    pub const fn rng(self) -> Rng {
        self.key.derive(self.index as u64).rng()
    }

    /// Returns the input for operation `index - back`, or `None` if there is no such operation.
    pub const fn earlier(self, back: u32) -> Option<Self> {
        match self.index.checked_sub(back) {
            Some(index) => Some(Self { index, ..self }),
            None => None,
        }
    }
}

/// Reads a list. `null` counts as an empty list, because Go writes a slice without elements as
/// `null`.
fn list_or_null<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Permutes written values so that they stay distinct but change order. Zero maps to zero.
pub const fn scattered(value: u64) -> u64 {
    /// Each value is replaced by a value of the same block of 4,096 values. The factor is odd, so
    /// no two values are replaced by the same one.
    const BLOCK: u64 = 4_096;
    const FACTOR: u64 = 389;
    value / BLOCK * BLOCK + value % BLOCK * FACTOR % BLOCK
}

/// Returns a key's display name: `x`, `y`, `z`, `k3`, `k4` and so on.
pub fn key_name(key: u64) -> String {
    match key {
        0 => "x".into(),
        1 => "y".into(),
        2 => "z".into(),
        other => format!("k{other}"),
    }
}

/// The items, separated by spaces. If there are many, the middle ones are left out.
fn list<T: ToString>(items: &[T]) -> String {
    const SHOWN: usize = 8;
    let shown = |items: &[T]| items.iter().map(T::to_string).collect::<Vec<_>>().join(" ");
    if items.len() <= SHOWN {
        format!("{{{}}}", shown(items))
    } else {
        let (head, tail) = (&items[..SHOWN - 2], &items[items.len() - 1..]);
        format!("{{{} … {}}} ({} in all)", shown(head), shown(tail), items.len())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::scattered;

    #[test]
    fn scattered_values_differ_and_do_not_grow() {
        let values: Vec<u64> = (0..10_000).map(scattered).collect();
        assert_eq!(values.iter().collect::<BTreeSet<_>>().len(), values.len());
        assert!(values[0] == 0 && values.windows(2).filter(|pair| pair[0] > pair[1]).count() > 500);
    }
}

//! Workloads: the requests of clients, their JSON form, and the generators that plan them.
//!
//! PROBLEM     A test must send the same requests to a node in Rust and to a program in Python, in
//!             a simulator and over a pipe. Also, shrinking must be able to remove single
//!             operations from a failing run.
//! IDEA        A workload defines the [`Api`]. Its generator is a function of `(key, index)`:
//!             operation 17 is the same whether or not the run contains operation 16.
//! RULES       The JSON form is that of Maelstrom's protocol [maelstrom doc/workloads.md], without
//!             `msg_id` and `in_reply_to`, which the transport adds.
//! READ NEXT   echo.rs → lin_kv.rs; the judges are in `splitbrain-judges`.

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

/// The short form of a request: its first word, and the function that makes the request from the
/// numbers that follow. The function returns `None` if these are not the right numbers.
pub type Spelling<R> = (&'static str, fn(&[u64]) -> Option<R>);

/// An [`Api`] with a generator and a JSON form.
///
/// Requests and responses serialise as the `body` of Maelstrom's messages, with the tag `type`.
pub trait Workload: Api<Request: Wire, Response: Wire> {
    /// The workload's name, as in Maelstrom's option `-w`.
    const NAME: &'static str;

    /// Whether a read returns everything that was ever written. Long runs then contain few reads,
    /// because thousands of long answers would fill the memory.
    const SHOWS_ALL: bool = false;

    /// Whether all simulated clients share one [`Progress`], as the connections of one application
    /// do. A request to one node can then continue where the answer of another has ended.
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

    /// The requests that a scenario can contain in short form, such as `write x=1`. It can contain
    /// every request as JSON.
    const SCENARIO_REQUESTS: &'static [Spelling<Self::Request>] = &[];

    /// The request that each node gets before the first operation and after each restart, if any.
    fn setup(node: NodeId, node_count: u16, topology: Topology) -> Option<Self::Request> {
        let _ = (node, node_count, topology);
        None
    }

    /// Generates operation `draw.index` of a run. The same draw gives the same request, whatever
    /// other operations the run contains.
    fn generate(draw: Draw) -> Self::Request;

    /// Replaces the values that a request writes by values that do not grow from one operation to
    /// the next: see [`scattered`]. If values grow, the largest one is usually the newest, so a
    /// node that wrongly keeps the largest value would pass.
    fn scattered(request: Self::Request) -> Self::Request {
        request
    }

    /// Replaces the key of a request by one that a load has drawn. Key 0 is the most popular one.
    /// By default, the request stays as it is.
    fn for_key(request: Self::Request, key: u64) -> Self::Request {
        let _ = key;
        request
    }

    /// The last request of each client, after all faults have ended and the cluster has had time to
    /// settle. `draw.index` continues the numbers of the planned operations.
    fn last(draw: Draw) -> Option<Self::Request>;

    /// The next request after an answer, if the answer says that more data follows.
    fn follow_up(request: &Self::Request, response: &Self::Response) -> Option<Self::Request> {
        let _ = (request, response);
        None
    }

    /// Updates a client's progress from a response, for its later requests.
    fn learn(progress: &mut Progress, response: &Self::Response) {
        let _ = (progress, response);
    }

    /// Adapts a planned request to the client's progress: a consumer continues where it stopped
    /// reading, and commits the offsets that it has read.
    fn informed(planned: Self::Request, progress: &Progress) -> Self::Request {
        let _ = progress;
        planned
    }

    /// Whether the request changes nothing. Such a request counts as failed if its answer never
    /// arrives.
    fn is_query(request: &Self::Request) -> bool;

    /// A short description of the request, such as `write x=7`.
    fn describe_request(request: &Self::Request) -> String;

    /// A short description of the response, such as `7`. Empty if there is nothing to show.
    fn describe_response(response: &Self::Response) -> String;

    /// What an operation stores, and what its response has shown. Without facts, a story cannot
    /// follow a lost or wrong value.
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

/// A type that can be written as bytes and read back.
pub trait Wire: Serialize + DeserializeOwned + Send + Sync {}
impl<T: Serialize + DeserializeOwned + Send + Sync> Wire for T {}

/// The number of the operation to generate, and the randomness for it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Draw {
    /// The run's random stream for operations.
    pub key: Key,
    /// The operation's number in the original plan of the run, from 0.
    pub index: u32,
    /// The number of keys, and the load on each of them.
    pub sizes: Sizes,
}

/// The number of keys that a run uses, and the load on each of them. `None` selects the workload's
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
    /// The offset at which the client continues to read, for each log.
    pub next: BTreeMap<u64, u64>,
    /// The last offset that the client has read, for each log.
    pub shown: BTreeMap<u64, u64>,
}

impl Draw {
    /// The draw for the operation with this number, with the workload's default sizes.
    pub const fn new(key: Key, index: u32) -> Self {
        Self { key, index, sizes: Sizes { keys: None, transaction: None, writes: None } }
    }

    /// A generator for this operation's random numbers.
    pub const fn rng(self) -> Rng {
        self.key.derive(self.index as u64).rng()
    }

    /// The draw for an earlier operation: the one that is `back` places before this one.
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

/// Replaces a written value by another one. Different values stay different, but their order
/// changes. The value 0 stays 0.
pub const fn scattered(value: u64) -> u64 {
    /// Each value is replaced by a value of the same block of 4,096 values. The factor is odd, so
    /// no two values are replaced by the same one.
    const BLOCK: u64 = 4_096;
    const FACTOR: u64 = 389;
    value / BLOCK * BLOCK + value % BLOCK * FACTOR % BLOCK
}

/// The name of a key for people: x, y, z, k3, k4, ...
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

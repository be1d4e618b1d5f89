//! `store`: the requests to a sharded, replicated, transactional store. The last project of the
//! course builds such a store.
//!
//! PROBLEM     One program grows from a single machine to transactions across shards. Its requests
//!             must not change on the way, and must not dictate its design.
//! IDEA        Keys and values are texts, and every request of a client is a transaction. Until a
//!             deployment sets `transaction_length`, each has one operation.
//! READ NEXT   store/op.rs → generate.rs

mod generate;
mod op;

use serde::{Deserialize, Serialize};

use crate::{Api, NodeId};

pub use generate::{ACCOUNTS, elements, key_number, number};
pub use op::{Executed, OK, Op, Value, execute};

/// Clients send transactions, and an operator adds and removes machines.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Store;

/// A request of a client or of the operator. Any machine in service may get it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Request {
    /// Execute these operations in their order, all at one instant, or execute none of them.
    Txn(Vec<Op>),
    /// Let this machine take its share of the data. The request may be repeated.
    Join(NodeId),
    /// Move all data away from this machine. The request may be repeated.
    Leave(NodeId),
}

/// A response of the store.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Response {
    /// The transaction was executed, with this result of each operation.
    TxnOk(Vec<Value>),
    /// The machine is a member. Its data may still be on its way.
    JoinOk,
    /// Nothing depends on the machine any more: it may vanish with its disk.
    LeaveOk,
}

impl Request {
    /// The operations of a transaction; none for a request of the operator.
    #[doc(hidden)]
    pub fn ops(&self) -> &[Op] {
        match self {
            Self::Txn(ops) => ops,
            Self::Join(_) | Self::Leave(_) => &[],
        }
    }
}

impl Api for Store {
    type Request = Request;
    type Response = Response;
}

//! `store`: the API of the sharded, replicated, transactional store in the course's final project.
//!
//! The project grows from a single machine to cross-shard transactions, so its API must suit every
//! step without dictating a design. Keys and values are strings, and every client request is a
//! transaction. Each transaction has one operation unless the deployment sets `transaction_length`.
//!
//! `store/op.rs` defines the operations, and `store/generate.rs` generates them.

mod generate;
mod op;

use serde::{Deserialize, Serialize};

use crate::{Api, NodeId};

pub use generate::{ACCOUNTS, elements, key_number, number};
pub use op::{Executed, OK, Op, Value, execute};

/// Clients send transactions, and an operator adds and removes machines.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Store;

/// A request from a client or the operator, which may be sent to any machine in service.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Request {
    /// Execute these operations atomically and in order: all at one instant, or not at all.
    Txn(Vec<Op>),
    /// Add this machine and give it its share of the data. The request may be retried.
    Join(NodeId),
    /// Move all data off this machine. The request may be retried.
    Leave(NodeId),
}

/// The store's response to a successful request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Response {
    /// The transaction committed. Contains one result per operation.
    TxnOk(Vec<Value>),
    /// The machine is now a member, although its data may still be migrating.
    JoinOk,
    /// Nothing depends on the machine any more, so it can be removed along with its disk.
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

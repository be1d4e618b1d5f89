//! Smart contracts: a ledger that also runs programs, which can hold and transfer money.
//!
//! Two people who do not trust each other want to trade. A third party could hold the money until
//! the goods arrive, but could also run away with it. A program cannot do that, provided that
//! nobody can change it and its result does not depend on a single computer.
//!
//! The nodes agree on the order of transactions, and every node executes all of them. A transaction
//! either makes a payment or calls a *contract*, which is a program with its own account. Contracts
//! are deterministic, so every node gets the same result and anyone can verify it [wood2014 §2].
//!
//! # Rules
//!
//! 1. Nodes order transactions with Raft, and execute them only once they are committed.
//! 2. A transaction is executed only once, even if it appears in the log several times.
//! 3. The sender pays for gas up front, and any unused gas is refunded. Every call terminates, if
//!    only by running out of gas [wood2014 §5].
//! 4. A failed call is reverted, along with any nested calls, but its gas is still charged
//!    [wood2014 §8].
//! 5. The state hash depends only on the contents of the state [wood2014 §4.1].
//!
//! # Cost and limitations
//!
//! A transaction costs one Raft write, plus its execution on every node. Reads return one node's
//! local state, which may be stale.
//!
//! The contracts are part of the genesis state, and no others can be deployed. A call between
//! contracts takes one word of input and returns only success or failure. Transactions are assumed
//! to be signed. By contrast, Ethereum verifies ECDSA signatures on secp256k1, uses 256-bit words,
//! and hashes its state as a Merkle tree, which supports proofs about individual accounts.
//!
//! Read `programs.rs`, `state/machine.rs`, `state.rs` and `node.rs` in `contracts/`, in that order.

mod node;
mod programs;
mod state;

pub use node::{Command, Durable, Message, Replica, Timer};
pub use programs::{listing, program};
pub use state::machine::{Call, Halt, execute};
pub use state::{Account, Accounts, State};

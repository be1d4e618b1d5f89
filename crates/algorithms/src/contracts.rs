//! Contracts: a ledger that also executes programs, which keep and pay money.
//!
//! PROBLEM     Two people who do not trust each other want to trade. A third person could keep the
//!             money until the goods arrive, but could also run away with it. A program cannot, if
//!             nobody can change it, and if its result does not depend on a single computer.
//! IDEA        All nodes agree on one order of transactions, and each node executes all of them. A
//!             transaction pays somebody, or calls a *contract*: a program with an account of its
//!             own. The programs are deterministic, so all nodes get the same result, and everybody
//!             can check it [wood2014 §2].
//! RULES       1. The nodes agree on the order with Raft, and execute only committed transactions.
//!             2. A transaction is executed once, however often it is in the log.
//!             3. The sender pays for all the gas before the execution, and gets back what is left.
//!                So every call ends, at the latest when its gas is used up [wood2014 §5].
//!             4. A call that fails changes nothing, neither in its own contract nor in those that
//!                it has called. Only the gas is paid [wood2014 §8].
//!             5. The hash of the state depends on nothing but its content [wood2014 §4.1].
//! MESSAGES    Raft(..)                 between the servers of Raft
//!             Ask { transactions }     to the leader: put these into the log
//! COST        A transaction costs as much as a write in Raft, and each node executes it.
//! CAVEATS     The contracts are part of the first state: nobody can add one. A call between
//!             contracts has one word of input, and returns only whether it has succeeded.
//!             Transactions count as signed. Ethereum checks a signature (ECDSA on secp256k1), its
//!             words have 256 bits, and the hash of its state is the root of a Merkle tree, which
//!             proves single accounts. A read shows the state of one node, which may be old.
//! READ NEXT   contracts/programs.rs → machine.rs → state.rs → node.rs

mod node;
mod programs;
mod state;

pub use node::{Command, Durable, Message, Replica, Timer};
pub use programs::{listing, program};
pub use state::machine::{Call, Halt, execute};
pub use state::{Account, Accounts, State};

//! Deterministic simulation testing for distributed systems. Write a node, test it in thousands of
//! simulated runs with injected faults, and get the smallest run in which it fails.
//!
//! This counter keeps its total in memory and never replicates it. [`Test`] finds the bug:
//!
//! ```should_panic
//! use splitbrain::workload::g_counter::{GCounter, Request, Response};
//! use splitbrain::{Context, Node, NodeId, RequestId, Test};
//!
//! #[derive(Clone, PartialEq, Eq, Hash, Debug)]
//! struct Counter(u64);
//!
//! impl Node for Counter {
//!     type Api = GCounter;
//!     type Message = ();
//!     type Timer = ();
//!     type Disk = ();
//!
//!     fn start(_: &mut Context<Self>) -> Self {
//!         Counter(0)
//!     }
//!     fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
//!         match request {
//!             Request::Add { delta } => {
//!                 self.0 += delta;
//!                 cx.reply(id, Response::AddOk);
//!             }
//!             Request::Read => cx.reply(id, Response::ReadOk { value: self.0 }),
//!         }
//!     }
//!     fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
//! }
//!
//! // In a #[test]. It fails with COUNTER-WRONG, and prints the few events that show why.
//! Test::<Counter>::new().run().assert_valid();
//! ```
//!
//! | To | Use |
//! |---|---|
//! | test a [`Node`] in a `#[test]` | [`Test::run`] |
//! | build an executable with the options of `splitbrain sim` | [`Test::main`] |
//! | declare a node's guarantees and assumptions | the methods on [`Test`], and [`settings`] |
//! | test a node under load | [`Test::load`] and [`load`] |
//! | reproduce a failed run from its recipe | [`Test::replay`] |
//! | compare two versions of a node | [`Test::compare_with`] |
//! | test an existing library or async code | [`Test`] with the `own` module |
//! | test a plain function | [`task`] |
//!
//! [`exercise()`], [`encoded`] and `store` are for the course.

#[cfg(feature = "own")]
pub mod own;

mod test;

mod course;

pub mod load;
pub mod settings;
pub mod task;

pub use course::encoded;
pub use course::exercise::exercise;
#[cfg(feature = "transactions")]
pub use course::store;
pub use splitbrain_checkers::Judge;
pub use splitbrain_core::{
    Api, CallId, Context, Damage, Data, Disk, ErrorCode, History, Node, NodeId, Ratio, Request,
    RequestId, Response, Rpc, Shapes, Time, Verdict, Wal, ms, story, us, workload,
};
/// The explorer, a model checker that tries every possible run of a small cluster, within bounds.
pub use splitbrain_explore as explore;
pub use splitbrain_sim::Config;
pub use test::explored::explore;
pub use test::unshared::test;
pub use test::{Test, judging, subject};

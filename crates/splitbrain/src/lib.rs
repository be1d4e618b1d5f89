//! Write a node, test it in a thousand simulated clusters with faults, and read the smallest run
//! in which it fails.
//!
//! This counter keeps its sum in memory, and tells no other node of it. [`Test`] finds that:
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
//! | you have | use |
//! |---|---|
//! | a [`Node`], and a `#[test]` | [`Test::run`] |
//! | a node, and a program with the options of `splitbrain sim` | [`Test::main`] |
//! | a node that promises more, or assumes more | the methods of [`Test`], and [`settings`] |
//! | a node under load | [`Test::load`], and [`load`] |
//! | the recipe of a run that has failed | [`Test::replay`] |
//! | two versions of a node | [`Test::compare_with`] |
//! | a library, or async code | [`Test`], with the module `own` |
//! | a function that is no node | [`task`] |
//!
//! [`exercise()`], [`encoded`] and `store` are for the course.

mod test;

mod course;

pub mod load;
#[cfg(feature = "own")]
pub mod own;
pub mod settings;
pub mod task;

mod compat;

#[doc(hidden)]
pub use compat::{replay, simulate, test};
pub use course::encoded;
pub use course::exercise::exercise;
#[cfg(feature = "transactions")]
pub use course::store;
pub use splitbrain_core::{
    Api, CallId, Context, Damage, Data, Disk, ErrorCode, History, Node, NodeId, Ratio, Request,
    RequestId, Response, Rpc, Shapes, Time, Verdict, Wal, ms, story, us, workload,
};
/// The explorer as a library. It goes through every run of a small cluster, within bounds.
pub use splitbrain_explore as explore;
pub use splitbrain_judges::Judge;
pub use splitbrain_sim::Config;
pub use test::explored::explore;
pub use test::{Test, judging, subject};

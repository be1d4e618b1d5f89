//! A bounded model checker, which explores every run of a small cluster and reports a shortest
//! counterexample.
//!
//! The simulator only samples runs. It can miss a bug that needs six steps in a particular order,
//! and it can never prove that there is no bug.
//!
//! Because a node is a value and its handlers are pure functions, the explorer can intern every
//! node state, message and history as an integer, and cache each handler's result by state and
//! input. A cluster state is then about a dozen integers, so millions can be built and compared per
//! second.
//!
//! "Holds" means that every run within the [`Bounds`] was examined. A search that stops early
//! reports how much it covered. The visited set is exact, except in depth-first search, which
//! stores fingerprints. The numbers of nodes, operations, lost messages and crashes are all
//! bounded, so use the simulator for bugs that need more.
//!
//! Read `bounds.rs` first, then `model.rs`, `state.rs`, `search.rs`, `liveness.rs`, `describe.rs`
//! and `explore.rs`. For scripted runs, see `scenario.rs` and `play.rs`.

// The input of the explorer: a model, bounds and a plan.
mod bounds;
mod error;
mod model;
mod plan;

// States as rows of numbers, and the nodes behind them.
mod state;

// The search, which returns numbers.
mod search;

// Properties of runs without an end.
mod liveness;

// Runs in words and events.
mod describe;

// The entry points.
mod around;
mod case;
mod explore;
mod explored;
mod play;
mod replay;
mod scenario;
mod simulated_run;

pub use around::around;
pub use bounds::{Asking, Bounds, Budget, Clocks, Cuts, Fairness, Order, Timers};
pub use case::{Case, case};
pub use describe::Counterexample;
pub use error::ExploreError;
pub use explore::explore;
pub use explored::{Explored, Followed};
pub use model::{CLIENTS_MAX, Model, NODES_MAX, OPERATIONS_MAX, Property, Says, Shareable, View};
pub use plan::{Control, Limits, Plan, Progress, Stopped, Strategy};
pub use play::stage::{Opening, Staged};
pub use play::{Played, ScenarioPart};
pub use replay::{Replay, replay};
pub use scenario::{Scenario, ScenarioError};

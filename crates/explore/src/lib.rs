//! The explorer: it goes through every run of a small cluster, within bounds, and reports a
//! shortest counterexample.
//!
//! PROBLEM     The simulator samples runs. A bug that needs six steps in one particular order can
//!             stay hidden in a million clusters, and no number of clusters proves that there is no
//!             bug.
//! IDEA        A node is a value and a handler is a function. So every node state, every message
//!             and every history gets a number. The results of a handler are cached under two
//!             numbers: the node state and the input. A state of the whole cluster is a row of
//!             about a dozen numbers. Millions of such rows can be built and compared per second.
//! RULES       "Holds" means that every run within the [`Bounds`] was examined. A search that ends
//!             early reports how much it saw. The set of visited states is exact, except in a
//!             depth-first search, which keeps fingerprints.
//! CAVEATS     Everything is bounded: the numbers of nodes, operations, losses and crashes. The
//!             simulator is the tool for bugs that need more.
//! READ NEXT   bounds.rs → model.rs → state.rs → search.rs → liveness.rs → describe.rs →
//!             explore.rs; scenario.rs → play.rs for a single run that is chosen by hand

// The input of the explorer: a model, bounds and a plan.
mod bounds;
mod error;
mod model;
mod plan;
mod symmetry;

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
pub use case::{Case, case, case_started_by};
pub use describe::Counterexample;
pub use error::ExploreError;
pub use explore::explore;
pub use explored::{Explored, Followed};
pub use model::{CLIENTS_MAX, Model, NODES_MAX, OPERATIONS_MAX, Property, Says, Shareable, View};
pub use plan::{Control, Limits, Plan, Progress, Reductions, Stopped, Strategy};
#[doc(hidden)]
pub use play::ScenarioPart as Told; // its name in version 0.1.0
pub use play::stage::{Opening, Staged};
pub use play::{Played, ScenarioPart};
pub use replay::{Replay, replay};
pub use scenario::{Scenario, ScenarioError};
#[doc(hidden)]
pub use symmetry::{ALIKE_MAX, Renamer, Renaming, Symmetry}; // without effect

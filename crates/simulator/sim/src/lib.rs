//! A deterministic simulator that tests a node under injected faults and can replay any run.
//!
//! Many distributed bugs need a rare ordering of messages, crashes and timeouts, which a test on a
//! real network seldom hits and cannot reproduce. Here, everything outside the node is simulated in
//! virtual time from a single seed. A run is fully determined by its [`Recipe`], so equal recipes
//! produce the same [`Run::digest`].
//!
//! The simulator samples runs, so it cannot prove that a node is correct. Use the explorer to find
//! bugs that need many steps in one exact order.
//!
//! Each module imports only those listed before it:
//!
//! - `measures`: a run's metrics, and limits on them.
//! - `recipe`: the data that describes a run.
//! - `run`: executes a recipe.
//! - `draw`: generates a recipe from a seed.
//! - `shrink`: minimizes a failing recipe.

pub mod measures;

mod recipe;

mod run;

mod draw;

mod shrink;

pub use draw::choice::Choice;
pub use draw::deployed::faults_of_incidents;
pub use draw::deployed::{Deployed, draw_deployed};
pub use draw::traits::long_run::{LONG_RUN_SEED, has_long_run};
pub use draw::traits::{needed_traits, trait_names, traits_of};
pub use draw::{draw_world, nemesis};
pub use measures::metrics::{Histogram, Metrics};
pub use recipe::assumptions::{Asking, Assumptions, Delivery};
pub use recipe::config::{Config, Variety};
pub use recipe::declared::Declared;
pub use recipe::faults::FaultPlan;
pub use recipe::latency::Latency;
pub use recipe::links::{Burst, Links, Sent, Timed};
pub use recipe::migration::migrate_node_name;
pub use recipe::processes::{Installed, Processes};
pub use recipe::promises::{Duty, Tolerance};
pub use recipe::{Planned, Recipe, RecipeError, deployment};
pub use run::clients::{Answer, Clients, JudgeFaults, Judging};
pub use run::cluster::{
    Act, AnswerKind, Ask, Clocks, Cluster, Failure, Input, Operations, SIGNAL, Signal, Slot,
};
pub use run::hosted::{Added, Goal, Pulse};
pub use run::hosted::{Hosted, Isolation, Rule, View};
pub use run::kinds::Kinds;
pub use run::network::{Network, Transit, cut_links};
pub use run::nondeterminism::{advice_on_order, is_about_order};
pub use run::recorder::Detail;
pub use run::sockets::{CLOSES, DIALS};
pub use run::subject::Subject;
pub use run::world::{
    CUT_OFF, ClockError, GOAL_MISSED, GONE, LEADS, OPEN_WORK, RUNAWAY, Recorded, Run, Staged,
    Staging, Timeline, add_state_changes, alike, provoked, run, run_afresh, run_unjudged,
    run_with_states, run_with_timeline, staged,
};
pub use run::world::{DEGRADED, GROWS, Observed};
pub use shrink::{Effort, Shrunk, shrink, shrink_until, without_node};

//! One run of a system on any backend: startup, clients and faults, recovery, and the checks.
//!
//! There are four layers, each of which uses only those before it:
//!
//! 1. The `world` runs programs, moves packets and records what happens. It knows nothing about
//!    recipes or phases, and returns the events that need a decision.
//! 2. The `components` make those decisions. Each owns its state, and none of them waits.
//! 3. The `coordinator` is the event loop, which passes events and timers to the components.
//! 4. The `phases` are sequential code that tells the components what to do, and waits for it.

mod components;
mod coordinator;
mod last_calls;
mod monitor;
mod phases;
mod result;
pub mod row_changes;
mod startup_errors;
#[cfg(test)]
mod tests;
mod world;

pub use coordinator::{Environment, Experiment, Focus, Mode};
pub use monitor::{Monitor, SlowRequest, TrialNews};
pub use phases::interactive::{LiveSystem, interact};
pub(crate) use phases::live::run_live;
pub use phases::live::{LiveRequest, LiveRun};
pub(crate) use phases::pause::OnPause;
pub use phases::pause::{PausedSystem, pause};
pub use phases::replay::Replayer;
pub use phases::run;
pub use phases::setup::{SetupResult, set_up};
pub(crate) use phases::warm_up::{programs_to_warm_up, warm_up};
pub use result::{Halt, RunResult, Warning};
pub use world::{CommandEvent, Tap};

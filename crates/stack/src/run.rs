//! One run of a system on any backend: startup, clients and faults, recovery, and the checks.
//!
//! IDEA        The network, the call tracker, the hosts, the output and the fault schedule each own
//!             their state and know nothing about the backend. `Run` passes events between them.
//! READ NEXT   run/network.rs → calls.rs → hosts.rs → output.rs → schedule.rs → state.rs →
//!             events.rs → lifecycle.rs → faults.rs → pacing.rs → episodes.rs → setup.rs →
//!             phases.rs → checks.rs

mod calls;
mod checks;
mod client_exit;
mod connection_faults;
mod deploy;
mod episodes;
mod events;
mod failover;
mod faults;
mod hosts;
mod launch;
mod lifecycle;
mod network;
mod observed;
mod output;
mod pacing;
mod phases;
mod primaries;
mod printing;
mod probe;
mod recovery;
mod redeliveries;
mod repeat;
mod result;
mod schedule;
mod setup;
mod startup_hints;
mod state;
#[cfg(test)]
mod tests;
mod warm_up;

pub(crate) use phases::run;
pub(crate) use result::{Halt, RunResult, Warning};
pub(crate) use setup::{SetupResult, set_up};
pub(crate) use state::{Environment, Mode};

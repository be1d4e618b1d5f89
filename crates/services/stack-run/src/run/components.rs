//! The components of a run. Each owns its state and acts on the world. They never wait or call
//! each other, so the coordinator passes along whatever one needs to know about another.

mod checks;
mod clients;
mod deploy;
mod failover;
mod faults;
mod holds;
mod pacing;
pub(super) mod supervisor;
mod webhooks;

pub(super) use checks::Checks;
pub(super) use clients::Clients;
pub(super) use deploy::Deploy;
pub(super) use failover::{FailoverStart, Failovers};
pub(super) use faults::FaultInjector;
pub(super) use holds::{Action, Holds, Trap};
pub(super) use pacing::Pacer;
pub(super) use webhooks::Webhooks;

/// What the other components know about the faults.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub(crate) struct FaultStatus {
    pub(super) any_fired: bool,
    pub(super) any_active: bool,
    /// Whether an active fault may last for minutes, as in a long run.
    is_outage: bool,
    /// Whether the run consists of race trials, which need every service.
    pub(super) has_trials: bool,
}

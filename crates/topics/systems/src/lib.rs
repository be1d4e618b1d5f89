//! Workloads, checkers and provided nodes for the supervisor, watch and controller exercises.

pub mod rollout;
pub mod supervisor;
pub mod watch;

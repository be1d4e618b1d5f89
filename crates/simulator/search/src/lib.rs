//! Runs a node with many seeds, to find a failure, measure a load or grade an exercise.
//!
//! `campaign` finds the first failure, and shrinks it. `sweep` finds the capacity, `coverage` says
//! what the runs reached, and `comparison` compares two nodes. `terminal` prints their progress,
//! `runs` saves them, and `grade` awards medals for exercises.

mod account;
mod campaign;
pub mod comparison;
mod coverage;
mod judging;
mod sweep;

mod session_error;

pub mod runs;

mod terminal;

pub mod grade;

pub use account::{Asked, Need};
pub use campaign::{
    Budget, CampaignOptions, Control, Failure, Plan, Progress, Report, Shown, account_ahead,
    campaign, examine, first_difference,
};
pub use coverage::Coverage;
pub use grade::task;
pub use judging::judging;
pub use runs::Keep;
pub use session_error::SessionError;
pub use sweep::Sweep;
pub use terminal::session::Session;

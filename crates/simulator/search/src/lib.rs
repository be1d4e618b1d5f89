//! Runs a node with many seeds, to find a failure, measure a load or grade an exercise.
//!
//! `campaign` finds the first failure, and shrinks it. `measured` and `sweep` add a load, `coverage`
//! says what the runs reached, and `comparison` compares two nodes. `terminal` prints their progress
//! and saves runs, and `grade` awards medals for exercises.

mod account;
mod campaign;
pub mod comparison;
mod coverage;
mod judging;
mod measured;
mod sweep;

mod terminal;

pub mod grade;

pub use account::{Asked, Effects, Need};
pub use campaign::{
    Budget, Control, Failure, Plan, Progress, Report, campaign, campaign_measured,
    campaign_with_health_check, describe, examine,
};
pub use campaign::{
    account_ahead, campaign_with_early_finding, campaign_with_effects, first_difference,
};
pub use coverage::Coverage;
pub use grade::task;
pub use judging::judging;
pub use measured::Measured;
pub use sweep::Sweep;
pub use terminal::runs;
pub use terminal::runs::Keep;
pub use terminal::session::{Session, write_err, write_out};
pub use terminal::session_error::SessionError;

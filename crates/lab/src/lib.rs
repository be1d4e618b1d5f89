//! Searches many seeds for failures, and explains them in readable reports.
//!
//! A failing run can have ten thousand events. This crate shrinks the run, starts from the
//! operations in its finding, and selects the few events that caused the failure. It presents them
//! as a timeline and a diagram.
//!
//! Reports are pure functions of their input: they never read a clock, query the terminal or print.
//! Text from a node is escaped before it is displayed.
//!
//! Each module imports only those listed before it:
//!
//! - `report`: the timeline, report and diagrams for one run.
//! - `search`: failure searches, coverage, comparisons and load tests across many seeds.
//! - `terminal`: progress output and saved runs.
//! - `grade`: medals for exercises.

mod report;

mod search;

mod terminal;

#[doc(hidden)] // for the course and its programs
pub mod grade;

mod compat;

/// The released names of what grades an exercise.
#[doc(hidden)]
pub mod exercise {
    pub use crate::compat::*;
}

#[doc(inline)]
pub use grade::task;
pub use report::diagram::{Caption, picture};
pub use report::diagram::{Frames, frames, mermaid, same_as_text, signs, steps, svg, text};
pub use report::evidence::{Evidence, evidence};
pub use report::lies::with_lies_marked;
#[doc(hidden)]
pub use report::parting::{first_differing_step, step_of};
pub use report::run_step::{Frame, RunStep};
pub use report::scenario_text::telling;
#[doc(hidden)]
pub use report::screen::Requests;
pub use report::screen::{CAUSES, Counts, Latency, Metrics, Screen, Step, whole_story};
pub use report::shapes::{StepShapes, all_shapes, differing_shapes};
pub use report::story::{Story, StoryLine, listing, told, transcript};
pub use report::style::{Colour, Glyphs, Style};
pub use report::{chart, trace_file};
#[doc(hidden)]
pub use search::account::{Asked, Effects, Need};
pub use search::campaign::{
    Budget, Control, Failure, Plan, Progress, Report, campaign, campaign_measured,
    campaign_with_health_check, describe, examine,
};
#[doc(hidden)]
pub use search::campaign::{
    account_ahead, campaign_with_early_finding, campaign_with_effects, first_difference,
};
pub use search::comparison;
pub use search::coverage::Coverage;
pub use search::judging::judging;
pub use search::measured::Measured;
pub use search::sweep::Sweep;
pub use terminal::runs;
pub use terminal::runs::Keep;
pub use terminal::session::{Session, write_err, write_out};
pub use terminal::session_error::SessionError;

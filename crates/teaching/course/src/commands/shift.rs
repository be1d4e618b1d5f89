//! On-call shifts: an outage that is still going on while the learner works on it.
//!
//! A seed selects a [`scenario`], with one or two [`cause`]s. The shop runs in a [`simulation`],
//! from a hidden [`workspace`], and [`outage`] applies the learner's actions to it. The [`prompt`]
//! appends each action to a [`journal`]. Simulation is deterministic, so resuming, replaying and
//! [`grade`] all work by applying the journal again. A journal contains shell commands, so it only
//! runs with [`consent`].

mod answer_sheet;
mod audit;
mod cause;
mod changes;
mod checklist;
mod code;
mod command_line;
mod compiler;
mod consent;
mod diagnosis;
mod directory;
mod grade;
mod history;
mod input;
mod journal;
mod lasting_fix;
mod medal;
mod outage;
mod progress_line;
mod prompt;
mod questions;
mod scenario;
mod screens;
mod seeds;
mod simulation;
mod syntax;
mod variation;
mod weakness;
mod workspace;

pub(super) use answer_sheet::RUBRIC;
pub(super) use command_line::usual_language;
pub use command_line::{ShiftCommand, run_shift_command, shift_arguments};
pub(super) use directory::{Shift, ShiftResult};
pub use scenario::patched_shift_code;
pub(super) use screens::{invitation, overview};

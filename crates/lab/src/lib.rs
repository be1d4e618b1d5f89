//! Campaigns over many seeds, and readable reports of their runs.
//!
//! PROBLEM     A failing run has ten thousand events, and a verdict without a reason teaches
//!             nothing.
//! IDEA        A campaign finds a world that fails and shrinks it. Its finding names the operations
//!             that show the error. Starting from them, this crate selects the few events that
//!             decide the run, describes them in sentences and draws them.
//! RULES       Stories, diagrams and screens are functions of their input: no clock, no terminal,
//!             no printing. Text from a node is escaped before it is shown.
//! READ NEXT   campaign.rs → evidence.rs → story.rs → diagram.rs → screen.rs → exercise.rs;
//!             shapes.rs for the nodes' states; scenario_text.rs for scenarios; trace_file.rs for
//!             files; coverage.rs; measured.rs → chart.rs → sweep.rs for runs under load;
//!             task.rs for functions; comparison.rs for two nodes

mod campaign;
pub mod chart;
pub mod comparison;
mod coverage;
mod diagram;
mod evidence;
pub mod exercise;
mod judging;
mod lies;
mod measured;
mod run_step;
pub mod runs;
mod scenario_text;
mod screen;
mod session;
mod session_error;
mod shapes;
mod story;
mod style;
mod sweep;
pub mod task;
pub mod trace_file;

#[doc(hidden)]
pub use campaign::first_difference;
pub use campaign::{
    Budget, Control, Failure, Plan, Progress, Report, campaign, campaign_measured,
    campaign_with_health_check, examine,
};
pub use coverage::Coverage;
pub use diagram::{Caption, picture};
pub use diagram::{Frames, frames, mermaid, same_as_text, signs, steps, svg, text};
pub use evidence::{Evidence, evidence};
pub use judging::judging;
pub use lies::with_lies_marked;
pub use measured::Measured;
pub use run_step::{Frame, RunStep};
pub use runs::Keep;
pub use scenario_text::telling;
#[doc(hidden)]
pub use screen::Requests;
pub use screen::{CAUSES, Counts, Latency, Metrics, Screen, Step, whole_story};
pub use session::{Session, describe, write_err, write_out};
pub use session_error::SessionError;
pub use shapes::{StepShapes, all_shapes, differing_shapes};
pub use story::{Story, StoryLine, listing, told, transcript};
pub use style::{Colour, Glyphs, Style};
pub use sweep::Sweep;

//! Explains one run with a timeline, a diagram and charts.
//!
//! A failing run can have ten thousand events. This crate starts from the operations in its
//! finding, and selects the few events that caused the failure.
//!
//! Reports are pure functions of their input: they never read a clock, query the terminal or print.
//! Text from a node is escaped before it is displayed.
//!
//! Read `evidence.rs` first, then `story.rs`, `diagram.rs` and `screen.rs`.

pub mod chart;
mod costs;
mod diagram;
mod evidence;
mod lies;
mod parting;
mod quoted;
mod run_step;
mod scenario_text;
mod screen;
mod shapes;
mod story;
mod style;
pub mod trace_file;

pub use costs::Costs;
pub use diagram::{
    Caption, Frames, frames, mermaid, picture, same_as_text, signs, steps, svg, text,
};
pub use evidence::{Evidence, evidence};
pub use lies::{lies, with_lies_marked};
pub use parting::{Parting, first_differing_step, step_of};
pub use run_step::{Frame, RunStep};
pub use scenario_text::telling;
pub use screen::{
    ADVICE, CAUSES, Counts, Latency, Metrics, Page, ROWS, Requests, Screen, Step, TRAIT,
    needed_traits, next_lines, no_error, whole_story,
};
pub use shapes::{StepShapes, all_shapes, differing_shapes};
pub use story::{Story, StoryLine, listing, told, transcript};
pub use style::{COLUMNS, Colour, Glyphs, Ink, Line, Style, page_width, write, write_within};

//! Describes runs: it turns the numbers of a run into events, words and a finding.
//!
//! IDEA        A search stores no events. So the few steps of one run are repeated: each handler
//!             runs once more, and its effects are written down with their source lines.
//! RULES       A description needs only the run, the layout of its states and the cluster. It does
//!             not search.
//! READ NEXT   counterexample.rs → recorder.rs → trace_writer.rs → step_text.rs

mod counterexample;
mod recorder;
mod step_text;
mod trace_writer;

pub use counterexample::Counterexample;
pub(crate) use recorder::{RecordedRun, Recorder};
pub(crate) use step_text::{CYCLE, content_text, first_state, name_of, reaction_name, step_text};

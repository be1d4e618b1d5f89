//! Builds a learner's program, tests it, and turns the result into medals.
//!
//! READ NEXT   grading/exam.rs → build.rs → job.rs

pub(super) mod build;
pub(super) mod cache;
pub(super) mod compiler_hints;
pub(super) mod encoded_messages;
pub(super) mod exam;
pub(super) mod foreign;
pub(super) mod job;
pub(super) mod outcome;
pub(super) mod print_capture;
pub(super) mod real_servers;
pub(super) mod rerun;
pub(super) mod sandbox;
pub(super) mod scratch;

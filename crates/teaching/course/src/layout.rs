//! Where the files of an exercise are in a lab.

use std::path::PathBuf;

/// The directory with our solutions.
pub(crate) const SOLUTIONS: &str = "solutions";
/// The name of the file that lists an exercise's known mistakes.
pub(crate) const BUG_LIST: &str = "WRONG-WAYS.md";

/// The files of an exercise or a step. All paths are relative to the lab directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Layout {
    /// The directory with the learner's files.
    pub(crate) home: PathBuf,
    /// The Rust file with the main function.
    pub(crate) source: PathBuf,
    /// The directory with the manifest that the learner may edit.
    pub(crate) package: &'static str,
    /// The name of the program, which the steps of the store share.
    pub(crate) program: &'static str,
    /// The page that describes the task.
    pub(crate) instructions: PathBuf,
    /// The heading of the task on that page.
    pub(crate) heading: &'static str,
    /// What starts each comment that marks code to write.
    pub(crate) todo: String,
    /// Our solution, which is a file or a directory.
    pub(crate) solution: PathBuf,
    /// The directory that contains the files of our solution.
    pub(crate) solution_home: PathBuf,
    /// The list of known mistakes, if it has a file of its own.
    pub(crate) bug_list: Option<PathBuf>,
}

/// The name of the Rust file for an exercise, such as `unique_ids.rs`.
pub(crate) fn file_name(exercise: &str) -> String {
    format!("{}.rs", exercise.replace('-', "_"))
}

//! A line on the terminal that says what the learner is waiting for.

use splitbrain_search::Session;
use splitbrain_term::show_status;

use crate::commands::{page_columns, wrap};

/// The line is erased when this is dropped.
pub(super) struct Progress(String);

impl Progress {
    pub(super) fn new(task: &str) -> Self {
        let progress = Self(task.into());
        progress.show("");
        progress
    }

    pub(super) fn show(&self, detail: &str) {
        let line = format!("{} ... {detail}", self.0);
        draw(&wrap::first_words(&line, page_columns().saturating_sub(1)));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        draw("");
    }
}

/// Such as `12.5 s`.
pub(super) fn clock(ms: u64) -> String {
    format!("{}.{} s", ms / 1_000, ms / 100 % 10)
}

fn draw(line: &str) {
    if Session::here(false).progress {
        show_status(line);
    }
}

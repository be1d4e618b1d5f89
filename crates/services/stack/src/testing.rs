//! Scripted systems and options for unit tests.

use std::ops::Range;

pub(crate) use splitbrain_stack_run::testing::*;

use crate::options::{Budget, Options};

pub(crate) fn options(seeds: Range<u64>) -> Options {
    Options {
        budget: Budget { seeds, ..Budget::default() },
        threads: 1,
        shrink: 40,
        ..Options::default()
    }
}

//! The `block-headers` exercise, which grades a [`Verifier`].
//!
//! Each input calls one function and compares its result with the oracle's. The first seeds test
//! the functions in the order of the instructions, so a learner can write one at a time.

mod case;
mod generate;
mod report;

use std::process::ExitCode;

use splitbrain::task::{Draw, Finding, Task, Thousandths};

use crate::command;
use crate::hash::count_hashes;
use crate::oracle::Oracle;
use crate::verifier::Verifier;
use case::{Case, Output};

/// The exercise's `main` function. It grades `V`, unless the first argument is `verify`. In that
/// case it uses `V` to check a proof from standard input.
pub fn exercise<V: Verifier>() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|argument| argument == "verify") {
        return command::main(command::verify::<V>);
    }
    BlockHeaders(Case::call::<V>).main()
}

/// The task has no type parameter, so that it is not recompiled after each save.
struct BlockHeaders(fn(&Case) -> Output);

impl BlockHeaders {
    fn main(&self) -> ExitCode {
        splitbrain::task::main(self)
    }
}

impl Task for BlockHeaders {
    type Input = Case;
    /// The function's result, and the number of hashes that it computed.
    type Output = (Output, u64);

    fn name(&self) -> &str {
        "block-headers"
    }

    fn draw(&self, draw: Draw) -> Case {
        generate::case(draw)
    }

    fn call(&self, case: &Case) -> Self::Output {
        count_hashes(|| self.0(case))
    }

    fn check(&self, case: &Case, (output, _): &Self::Output) -> Option<Finding> {
        (*output != case.call::<Oracle>()).then(|| report::finding(case))
    }

    fn smaller(&self, case: &Case) -> Vec<Case> {
        case.smaller()
    }

    fn describe(&self, case: &Case, output: Option<&Self::Output>, _: usize) -> Vec<String> {
        let mut lines = report::input(case);
        lines.extend(report::output("expected", &case.call::<Oracle>()));
        lines.extend(output.into_iter().flat_map(|(output, _)| report::output("returned", output)));
        lines
    }

    fn costs(&self, case: &Case, (_, hashes): &Self::Output) -> Vec<(&'static str, Thousandths)> {
        let per_header = (hashes * 1_000).checked_div(case.header_count() as u64);
        Vec::from_iter(per_header.map(|cost| ("hashes-per-header", Thousandths(cost))))
    }
}

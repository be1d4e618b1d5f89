//! The `main` function of an exercise that is a function.

use std::process::ExitCode;

use splitbrain_search::task::{Task, test};
use splitbrain_term::write_out;

use crate::course::exercise::{Wanted, exit, progress};

/// The number of seeds that the program tries if it is started by hand.
const SEEDS: u64 = 8;

/// With the arguments `grade EXERCISE.json REPORT.json`, grades the function. Without
/// arguments, tests it with a few inputs, as under a debugger.
pub fn main(task: &impl Task) -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let name = task.name();
    exit(match arguments.split_first() {
        Some((first, rest)) if first == "grade" => {
            Wanted::parse(rest).and_then(|it| it.report(&|grader| grader.function(task, &progress)))
        }
        Some(_) => Err(format!(
            "{name} is a function exercise and takes no arguments; run 'splitbrain check {name}' \
             to grade it"
        )),
        None => {
            let (said, status) = match test(task, 0..SEEDS) {
                Ok(_) => (format!("{name} passes; 'splitbrain check {name}' awards medals\n"), 0),
                Err(failed) => (failed.to_string(), 1),
            };
            write_out(&said).map(|()| status).map_err(|why| why.to_string())
        }
    })
}

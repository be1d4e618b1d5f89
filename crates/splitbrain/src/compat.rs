//! Older functions, kept for compatibility. Use [`Test`] instead.

use std::any::type_name;
use std::ops::Range;
use std::process::ExitCode;

use splitbrain_checkers::Judge;
use splitbrain_core::Node;
use splitbrain_runner::cores;
use splitbrain_search::{Measured, Plan, campaign};
use splitbrain_sim::{Config, Hosted};

use crate::test::simulated::{Simulated, UNWATCHED};
use crate::test::{Test, judging};

/// Equivalent to [`Test::main_opaque`] with the default settings.
pub fn test<N: Node<Api: Judge>>() -> ExitCode {
    Test::<N>::new().main_opaque()
}

/// Runs the node `N` once per seed, under the milder conditions that exercises use.
///
/// # Panics
/// If the settings are invalid.
pub fn simulate<N: Node<Api: Judge>>(config: Config, seeds: Range<u64>) -> Simulated {
    let name = type_name::<N>().rsplit("::").next().unwrap_or("node");
    let plan = Plan { seeds, config, ..Plan::standard(cores()) };
    let report = campaign(&Hosted::<N>::new(name, judging()), &plan, UNWATCHED);
    Simulated::of(name, report.map(Measured::from))
}

/// Equivalent to [`Test::replay`] with the default settings.
///
/// # Panics
/// If `recipe` is malformed or is for a different workload.
pub fn replay<N: Node<Api: Judge>>(recipe: &str) -> Simulated {
    Simulated::replay(recipe, &|name| Box::new(Hosted::<N>::new(name, judging())))
}

//! Released functions that [`Test`] has replaced.

use std::any::type_name;
use std::ops::Range;
use std::process::ExitCode;

use splitbrain_core::Node;
use splitbrain_judges::Judge;
use splitbrain_lab::{Measured, Plan, campaign};
use splitbrain_runner::cores;
use splitbrain_sim::{Config, Hosted};

use crate::test::simulated::{Simulated, UNWATCHED};
use crate::test::{Test, judging};

/// The same as [`Test::main_opaque`] with the standard settings.
pub fn test<N: Node<Api: Judge>>() -> ExitCode {
    Test::<N>::new().main_opaque()
}

/// Runs the node `N` in the milder clusters of an exercise, one for each seed.
///
/// # Panics
/// If no cluster can have these settings.
pub fn simulate<N: Node<Api: Judge>>(config: Config, seeds: Range<u64>) -> Simulated {
    let name = type_name::<N>().rsplit("::").next().unwrap_or("node");
    let plan = Plan { seeds, config, ..Plan::standard(cores()) };
    let report = campaign(&Hosted::<N>::new(name, judging()), &plan, UNWATCHED);
    Simulated::of(name, report.map(Measured::from))
}

/// The same as [`Test::replay`] with the standard settings.
///
/// # Panics
/// If the text is no recipe, or is a recipe for another workload.
pub fn replay<N: Node<Api: Judge>>(recipe: &str) -> Simulated {
    Simulated::replay(recipe, &|name| Box::new(Hosted::<N>::new(name, judging())))
}

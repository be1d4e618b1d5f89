//! Property-based tests for plain functions, with random inputs and shrinking.
//!
//! Some parts of a distributed system, such as an alert rule or shard selection, are plain
//! functions whose bugs a simulated cluster would only obscure. A [`Task`] generates an input from
//! a seed, calls the function and checks the output. A failing input is shrunk for as long as it
//! produces the same finding, and is then shown to the user.
//!
//! A panic in the function is a finding. Costs are counted rather than timed, and the worst case is
//! reported. Results depend only on the seeds, not on the number of threads.
//!
//! Read `task/search.rs` next, then `task/grade.rs` and `task/screen.rs`.

mod grade;
mod screen;
mod search;

use std::fmt;
use std::hash::Hash;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Finding, Key};
use splitbrain_report::{COLUMNS, Style, write};
use splitbrain_sim::measures::Amount;

use super::SHRINK;

/// A cost, as a fixed-point number with three decimal places.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Thousandths(pub u64);

impl fmt::Display for Thousandths {
    /// Formats the cost with at most one decimal place, or up to three if it is below 1.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Amount::from_thousandths(self.0).brief())
    }
}

/// A property-based test: a function, a generator for its inputs and a check for its outputs.
///
/// ```
/// use splitbrain_core::Finding;
/// use splitbrain_search::task::{Draw, Task, test};
///
/// struct Sorting(fn(&mut Vec<u64>));
///
/// impl Task for Sorting {
///     type Input = Vec<u64>;
///     type Output = Vec<u64>;
///
///     fn name(&self) -> &str {
///         "sorting"
///     }
///     fn draw(&self, draw: Draw) -> Vec<u64> {
///         (0..20).map(|at| draw.key.at(at) % 100).collect()
///     }
///     fn call(&self, input: &Vec<u64>) -> Vec<u64> {
///         let mut numbers = input.clone();
///         self.0(&mut numbers);
///         numbers
///     }
///     fn check(&self, _: &Vec<u64>, output: &Vec<u64>) -> Option<Finding> {
///         (!output.is_sorted()).then(|| Finding::new("unsorted", "a number falls"))
///     }
///     fn smaller(&self, input: &Vec<u64>) -> Vec<Vec<u64>> {
///         (0..input.len()).map(|at| [&input[..at], &input[at + 1..]].concat()).collect()
///     }
///     fn describe(&self, input: &Vec<u64>, output: Option<&Vec<u64>>, _: usize) -> Vec<String> {
///         vec![format!("{input:?} gives {output:?}")]
///     }
/// }
///
/// assert!(test(&Sorting(|numbers| numbers.sort()), 0..100).is_ok());
/// let as_text = Sorting(|numbers| numbers.sort_by_key(u64::to_string));
/// assert_eq!(test(&as_text, 0..100).unwrap_err().input.len(), 2);
/// ```
pub trait Task: Sync {
    /// What the function is called with.
    type Input;
    /// What the function returns.
    type Output: Hash;

    /// Returns the name shown in reports. For an exercise, this is the exercise's name.
    fn name(&self) -> &str;

    /// Generates an input. The same `draw` must always produce the same input.
    fn draw(&self, draw: Draw) -> Self::Input;

    /// Calls the function under test. A panic is reported as `TASK-PANIC`.
    fn call(&self, input: &Self::Input) -> Self::Output;

    /// Returns a finding if `output` is wrong for `input`.
    fn check(&self, input: &Self::Input, output: &Self::Output) -> Option<Finding>;

    /// Returns smaller inputs to try when shrinking, smallest first. Each must be a valid input.
    fn smaller(&self, _input: &Self::Input) -> Vec<Self::Input> {
        Vec::new()
    }

    /// Formats an input and its output as lines at most `columns` wide. `output` is `None` if the
    /// function panicked. An exercise report has room for twelve lines.
    fn describe(
        &self,
        input: &Self::Input,
        output: Option<&Self::Output>,
        columns: usize,
    ) -> Vec<String>;

    /// Returns the named costs of a correct output. Not every input has to report every cost.
    fn costs(
        &self,
        _input: &Self::Input,
        _output: &Self::Output,
    ) -> Vec<(&'static str, Thousandths)> {
        Vec::new()
    }
}

/// The seed and options from which an input is generated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Draw {
    /// The seed. Seeds are consecutive, so a task can use them to cycle through kinds of input.
    pub seed: u64,
    /// The random stream for this seed.
    pub key: Key,
    /// Whether to include edge cases, such as empty or huge inputs and rare settings. Exercises
    /// enable this only for their last medal.
    pub is_varied: bool,
}

impl Draw {
    /// Requests a typical input for `seed`.
    pub const fn usual(seed: u64) -> Self {
        Self { seed, key: Key::new(seed), is_varied: false }
    }

    /// Requests an input for `seed` that may be an edge case.
    pub const fn varied(seed: u64) -> Self {
        Self { seed, key: Key::new(seed).derive(1), is_varied: true }
    }
}

/// The result of a passing test.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Passed {
    /// Each cost's maximum across all inputs.
    pub costs: Vec<(&'static str, Thousandths)>,
}

/// A failing test's smallest input. Both `Display` and `Debug` print the full report, so `unwrap`
/// shows it too.
#[non_exhaustive]
pub struct Failed<Input> {
    /// The seed and options that generated the first failing input, before shrinking.
    pub draw: Draw,
    /// The smallest input with the same finding.
    pub input: Input,
    /// What is wrong with the output for this input.
    pub finding: Finding,
    screen: String,
}

impl<Input> fmt::Display for Failed<Input> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.screen)
    }
}

impl<Input> fmt::Debug for Failed<Input> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{self}")
    }
}

impl<Input> std::error::Error for Failed<Input> {}

/// Tests a function on a typical input for each seed, and then on a varied input for each seed.
///
/// # Errors
/// Returns the first failing input, after shrinking it.
pub fn test<T: Task>(task: &T, seeds: Range<u64>) -> Result<Passed, Box<Failed<T::Input>>> {
    let mut draws = seeds.clone().map(Draw::usual).chain(seeds.map(Draw::varied));
    let found = search::search(task, &mut draws, 1, &|_| ());
    let Some(draw) = found.failed else {
        let costs = found.worst.iter().map(|worst| (worst.name, worst.value));
        return Ok(Passed { costs: costs.collect() });
    };
    let (case, finding) = search::smallest_failure(task, draw, SHRINK);
    let picture = case.picture(task, COLUMNS);
    let lines = screen::failure(task.name(), draw, &finding, &picture, COLUMNS);
    Err(Box::new(Failed { draw, input: case.input, finding, screen: write(lines, Style::PLAIN) }))
}

#[cfg(test)]
mod tests;

//! Tests of a function: random inputs, a check of each output, and the smallest input that fails.
//!
//! PROBLEM     Some parts of a distributed system are no nodes. An alert rule or the choice of a
//!             shard is a function, and a simulated cluster would only hide its mistakes.
//! IDEA        A [`Task`] draws an input from a seed, calls the function, and checks the output. If
//!             the check fails, smaller inputs are tried as long as one of them has the same
//!             finding. The task then draws that input as a picture.
//! RULES       A panic of the function is a finding. Costs are counted, never timed, and the worst
//!             input counts. The result depends only on the seeds, not on the number of threads.
//! READ NEXT   task/search.rs → task/grade.rs → task/screen.rs

mod grade;
mod screen;
mod search;

use std::fmt;
use std::hash::Hash;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Finding, Key};
use splitbrain_sim::measures::Amount;

use super::SHRINK;
use crate::report::style::{COLUMNS, Style, write};

/// A cost of a function: a number with three decimals.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Thousandths(pub u64);

impl fmt::Display for Thousandths {
    /// Writes one decimal, or none for a whole number. A number below 1 may have three.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Amount::from_thousandths(self.0).brief())
    }
}

/// A function under test, with its inputs and the rules for its outputs.
///
/// ```
/// use splitbrain_core::Finding;
/// use splitbrain_lab::task::{Draw, Task, test};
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

    /// The name on the screen. For an exercise, it is the name of the exercise.
    fn name(&self) -> &str;

    /// Draws an input. The same `draw` must give the same input.
    fn draw(&self, draw: Draw) -> Self::Input;

    /// Calls the function. A panic in here is the finding `TASK-PANIC`.
    fn call(&self, input: &Self::Input) -> Self::Output;

    /// The error in this output, if it has one.
    fn check(&self, input: &Self::Input, output: &Self::Output) -> Option<Finding>;

    /// Inputs that are smaller than this one, the smallest first. Each must be a valid input.
    fn smaller(&self, _input: &Self::Input) -> Vec<Self::Input> {
        Vec::new()
    }

    /// The input and its output as lines of at most `columns` columns. There is no output if the
    /// function has panicked. The screen of an exercise has room for twelve lines.
    fn describe(
        &self,
        input: &Self::Input,
        output: Option<&Self::Output>,
        columns: usize,
    ) -> Vec<String>;

    /// The costs of a correct output, each with its name. An input need not have all of them.
    fn costs(
        &self,
        _input: &Self::Input,
        _output: &Self::Output,
    ) -> Vec<(&'static str, Thousandths)> {
        Vec::new()
    }
}

/// What an input is drawn from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Draw {
    /// The seed. Consecutive inputs have consecutive seeds, so a task can take turns between kinds
    /// of inputs.
    pub seed: u64,
    /// The random numbers of this seed.
    pub key: Key,
    /// Whether the input may be unusual: empty, huge, or with rare settings. An exercise asks for
    /// such inputs only for its last medal.
    pub is_varied: bool,
}

impl Draw {
    /// The draw of a usual input.
    pub const fn usual(seed: u64) -> Self {
        Self { seed, key: Key::new(seed), is_varied: false }
    }

    /// The draw of an input that may be unusual.
    pub const fn varied(seed: u64) -> Self {
        Self { seed, key: Key::new(seed).derive(1), is_varied: true }
    }
}

/// The result of a function that has passed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Passed {
    /// Each cost, with its highest value in all inputs.
    pub costs: Vec<(&'static str, Thousandths)>,
}

/// The smallest input on which a function fails. It prints as a screen, also in `unwrap`.
#[non_exhaustive]
pub struct Failed<Input> {
    /// The draw of the input that failed first, before it was shrunk.
    pub draw: Draw,
    /// The smallest input with the same finding.
    pub input: Input,
    /// The error in the output of this input.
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

/// Tests a function with the usual input of each seed, and then with the varied one.
///
/// # Errors
/// The first input that fails, shrunk.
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

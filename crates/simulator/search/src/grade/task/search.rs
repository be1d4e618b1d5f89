//! The search for an input that fails or costs most, and the shrinking of such an input.

use std::hash::Hasher as _;

use splitbrain_core::{Finding, Fingerprint, caught, side_by_side, story};

use super::{Draw, Task, Thousandths};

/// The number of inputs that each thread tries between two reports of progress.
const BATCH: usize = 2;
/// The number of lines that are shown of those that the function prints for the smallest input.
const PRINTED_MAX: usize = 12;

/// The result of trying inputs up to the first one that fails.
#[derive(Default)]
pub(super) struct Found {
    /// The number of inputs that were tried.
    pub(super) inputs: u64,
    /// The hash of all outputs.
    pub(super) digest: u64,
    pub(super) failed: Option<Draw>,
    pub(super) worst: Vec<Worst>,
}

/// The highest value of a cost, and the first input that has it.
#[derive(Clone, Copy)]
pub(super) struct Worst {
    pub(super) name: &'static str,
    pub(super) value: Thousandths,
    pub(super) draw: Draw,
}

/// An input, with its output or the message of its panic.
pub(super) struct Case<T: Task> {
    pub(super) input: T::Input,
    output: Result<T::Output, String>,
}

impl<T: Task> Case<T> {
    fn new(task: &T, input: T::Input) -> Self {
        Self { output: caught(|| task.call(&input)), input }
    }

    /// The costs if the output is correct, or else its error.
    fn judged(&self, task: &T) -> Result<Vec<(&'static str, Thousandths)>, Box<Finding>> {
        let panicked = |said| Finding::new("TASK-PANIC", format!("The function panicked: {said}"));
        let output = self.output.as_ref().map_err(panicked)?;
        match task.check(&self.input, output) {
            Some(finding) => Err(finding.into()),
            None => Ok(task.costs(&self.input, output)),
        }
    }

    pub(super) fn picture(&self, task: &T, columns: usize) -> Vec<String> {
        // The screen indents the picture.
        let mut lines = task.describe(&self.input, self.output.as_ref().ok(), columns - 2);
        let printed = story::prints_of(|| _ = caught(|| task.call(&self.input)));
        let (earlier, last) = printed.split_at(printed.len().saturating_sub(PRINTED_MAX));
        lines.extend((!earlier.is_empty()).then(|| format!("printed  {} before:", earlier.len())));
        lines.extend(last.iter().map(|words| format!("printed  {}", words.trim_end())));
        lines
    }

    /// Goes on to a smaller input as long as one is still wanted, with at most `calls` calls.
    fn shrunk(
        mut self,
        task: &T,
        mut calls: u32,
        is_wanted: &mut dyn FnMut(&Self) -> bool,
    ) -> Self {
        loop {
            let smaller = task.smaller(&self.input).into_iter().take(calls as usize);
            let mut cases = smaller.inspect(|_| calls -= 1).map(|input| Self::new(task, input));
            match cases.find(|case| is_wanted(case)) {
                Some(case) => self = case,
                None => return self,
            }
        }
    }
}

/// Tries the inputs in order. `progress` gets the number of those that are done.
pub(super) fn search<T: Task>(
    task: &T,
    draws: &mut dyn Iterator<Item = Draw>,
    threads: usize,
    progress: &dyn Fn(u64),
) -> Found {
    let mut found = Found::default();
    let mut digest = Fingerprint::default();
    let attempt = |draw: &Draw| {
        let case = Case::new(task, task.draw(*draw));
        (*draw, Fingerprint::of(&case.output.as_ref().ok()).0, case.judged(task).ok())
    };
    while found.failed.is_none() {
        let batch: Vec<Draw> = draws.take(BATCH * threads.max(1)).collect();
        if batch.is_empty() {
            break;
        }
        for (draw, hash, costs) in side_by_side(&batch, threads, attempt, |it| it.2.is_none()) {
            found.inputs += 1;
            digest.word(hash);
            let Some(costs) = costs else {
                found.failed = Some(draw);
                break;
            };
            for (name, value) in costs {
                found.note(Worst { name, value, draw });
            }
        }
        progress(found.inputs);
    }
    Found { digest: digest.finish(), ..found }
}

impl Found {
    pub(super) fn worst_of(&self, name: &str) -> Option<Worst> {
        self.worst.iter().find(|worst| worst.name == name).copied()
    }

    fn note(&mut self, cost: Worst) {
        match self.worst.iter_mut().find(|worst| worst.name == cost.name) {
            Some(worst) if cost.value > worst.value => *worst = cost,
            Some(_) => {}
            None => self.worst.push(cost),
        }
    }
}

/// The smallest input with the same finding as that of this draw, and its finding.
pub(super) fn smallest_failure<T: Task>(task: &T, draw: Draw, calls: u32) -> (Case<T>, Finding) {
    let case = Case::new(task, task.draw(draw));
    let Err(mut finding) = case.judged(task) else {
        let sentence = "This input failed once, but passed on a retry: the function depends on a \
                        clock, on randomness, or on an earlier call";
        return (case, Finding::new("NODE-NONDET", sentence));
    };
    let case = case.shrunk(task, calls, &mut |case| match case.judged(task) {
        Err(smaller) if smaller.id == finding.id => {
            finding = smaller;
            true
        }
        Err(_) | Ok(_) => false,
    });
    (case, *finding)
}

/// The smallest input that has exactly this cost. A smaller input with a higher cost would show a
/// number that the verdict does not name.
pub(super) fn smallest_with<T: Task>(task: &T, worst: Worst, calls: u32) -> Case<T> {
    let cost = (worst.name, worst.value);
    let mut has_it = |case: &Case<T>| case.judged(task).is_ok_and(|costs| costs.contains(&cost));
    Case::new(task, task.draw(worst.draw)).shrunk(task, calls, &mut has_it)
}

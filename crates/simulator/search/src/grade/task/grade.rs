//! The attempts of a function: first the usual inputs and their costs, then more inputs.
//!
//! RULES       Of the clusters of an exercise, only the seeds and the variety count: a swarm is a
//!             series of varied inputs. The result is that of a node, without a kept run.

use std::convert::Infallible;
use std::time::Duration;

use splitbrain_core::Validity;
use splitbrain_report::{Line, page_width, write_within};
use splitbrain_sim::Variety;
use splitbrain_sim::measures::{Amount, Limit, Reading};
use splitbrain_term::text::plural;

use super::search::{Found, search, smallest_failure, smallest_with};
use super::{Draw, Task, screen};
use crate::campaign::Progress;
use crate::grade::rows::{by_unit, medals};
use crate::grade::{Attempts, Clusters, Graded, Grader, Standing};

impl Grader<'_> {
    /// Grades a function. `progress` is called from time to time.
    ///
    /// # Errors
    /// When the task is not that of the exercise, or a limit is a lower one.
    pub fn function<T: Task>(
        &self,
        task: &T,
        progress: &dyn Fn(Progress),
    ) -> Result<Graded, String> {
        if !self.exercise.is_function() || self.exercise.name != task.name() {
            let (name, asked) = (task.name(), &self.exercise.name);
            return Err(format!(
                "main is set up for the exercise {name}, but {asked} was requested"
            ));
        }
        if self.exercise.all_clusters().flat_map(|it| &it.limits).any(|it| it.at_least.is_some()) {
            return Err("`at_least` is not supported in function exercises, which are graded on \
                 worst-case cost"
                .into());
        }
        let mut grading = Grading { grader: self, task, progress, last: Found::default() };
        let Ok(mut graded) = self.award(&mut grading);
        let columns = page_width(self.learner.columns);
        let lines = grading.explained(&mut graded, columns);
        graded.screen = write_within(lines, self.style, columns);
        Ok(graded)
    }
}

/// A function that is being graded.
struct Grading<'a, T> {
    grader: &'a Grader<'a>,
    task: &'a T,
    progress: &'a dyn Fn(Progress),
    /// The last series of inputs.
    last: Found,
}

impl<T: Task> Attempts for Grading<'_, T> {
    type Error = Infallible;

    fn first(&mut self, graded: &mut Graded) -> Result<Standing, Infallible> {
        graded.readings = self.run(&self.grader.exercise.clusters);
        (graded.clusters, graded.digest) = (self.last.inputs, format!("{:016x}", self.last.digest));
        Ok(if self.last.failed.is_some() { Standing::Missed } else { Standing::Won })
    }

    fn proof(
        &mut self,
        number: usize,
        graded: &mut Graded,
    ) -> Result<Option<(Standing, String)>, Infallible> {
        Ok(self.grader.exercise.all_clusters().nth(number + 1).map(|clusters| {
            let inputs = plural(clusters.count(), "more input");
            let missed = self.run(clusters).into_iter().find(|reading| !reading.holds());
            graded.missed_in_proof = missed.filter(|_| self.last.failed.is_none());
            match (self.last.failed, &graded.missed_in_proof) {
                (Some(_), _) => (Standing::Missed, format!("failed in one of {inputs}")),
                (None, Some(reading)) => by_unit(reading),
                (None, None) => (Standing::Won, format!("passed in {inputs}")),
            }
        }))
    }
}

impl<T: Task> Grading<'_, T> {
    /// Tries the inputs of these clusters, and returns the highest costs.
    fn run(&mut self, clusters: &Clusters) -> Vec<Reading> {
        let draw = if clusters.variety == Variety::Swarm { Draw::varied } else { Draw::usual };
        let progress = |done| self.tell(done, clusters.count(), false);
        let mut draws = clusters.seeds.clone().map(draw);
        self.last = search(self.task, &mut draws, self.grader.threads, &progress);
        let reading = |limit: &Limit| {
            let worst = self.last.worst_of(&limit.name);
            Reading::new(limit, worst.map(|worst| Amount::from_thousandths(worst.value.0)))
        };
        clusters.limits.iter().map(reading).collect()
    }

    /// Shrinks the input that has cost a medal, notes its finding, and returns the screen.
    fn explained(&self, graded: &mut Graded, columns: usize) -> Vec<Line> {
        let Self { grader, task, last, .. } = self;
        let Some(draw) = last.failed else {
            let worst = graded.missed().and_then(|reading| last.worst_of(&reading.limit.name));
            let picture = worst.map(|worst| {
                self.tell(last.inputs, last.inputs, true);
                smallest_with(*task, worst, grader.shrink).picture(task, columns)
            });
            return screen::passed(grader, graded, &picture.unwrap_or_default(), columns);
        };
        self.tell(last.inputs, last.inputs, true);
        let (case, finding) = smallest_failure(*task, draw, grader.shrink);
        graded.verdict = Validity::Invalid;
        graded.finding = Some(finding.id.to_string());
        graded.seed = Some(draw.seed);
        graded.story = vec![finding.sentence.clone()];
        let picture = case.picture(task, columns);
        let mut lines = screen::failure(task.name(), draw, &finding, &picture, columns);
        lines.push(medals(grader.exercise, graded));
        lines
    }

    fn tell(&self, done: u64, worlds: u64, shrinking: bool) {
        let elapsed = Duration::ZERO;
        (self.progress)(Progress { done, worlds, elapsed, shrinking, exploring: false });
    }
}

//! The order of the medals. What is graded supplies only the attempts.

use std::collections::BTreeSet;

use splitbrain_report::{COLUMNS, Style};
use splitbrain_sim::measures::Reading;

use super::{Exercise, Graded, Medal, Standing};

/// The usual maximum number of runs for shrinking a failure.
pub const SHRINK: u32 = 5_000;

/// The learner who reads the screen with the result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Learner {
    /// The number of columns of the terminal.
    pub columns: usize,
    /// The medals that this very program has won before.
    pub medals: BTreeSet<Medal>,
}

impl Default for Learner {
    /// A terminal of 80 columns, and no medals.
    fn default() -> Self {
        Self { columns: COLUMNS, medals: BTreeSet::new() }
    }
}

/// The start of a line on standard output that reports the progress of grading. The number of
/// finished clusters and the number of all clusters follow, and `shrinking` while a failure is
/// being shrunk.
pub const PROGRESS: &str = "\u{1}progress ";

/// The settings for grading.
#[derive(Clone, Copy, Debug)]
pub struct Grader<'a> {
    /// The exercise.
    pub exercise: &'a Exercise,
    /// The learner who reads the screen.
    pub learner: &'a Learner,
    /// Whether to try for the last medal.
    pub prove: bool,
    /// The number of threads; the result does not depend on it.
    pub threads: usize,
    /// The maximum number of runs for shrinking: [`SHRINK`], or fewer if each run takes long.
    pub shrink: u32,
    /// The style of the screen.
    pub style: Style,
}

/// The attempts of a node, a function or real servers to win the medals.
pub trait Attempts {
    /// Why an attempt cannot be made.
    type Error;

    /// Tries for the medal *correct*, and notes the values of the limits.
    ///
    /// # Errors
    /// When there is no result.
    fn first(&mut self, graded: &mut Graded) -> Result<Standing, Self::Error>;

    /// Tries the proof with this number, and says how it went. `None` if there is no such proof.
    ///
    /// # Errors
    /// When there is no result.
    fn proof(
        &mut self,
        number: usize,
        graded: &mut Graded,
    ) -> Result<Option<(Standing, String)>, Self::Error>;
}

impl Grader<'_> {
    /// Makes the attempts in their order, up to the first one that misses a medal. The result has
    /// no screen yet.
    ///
    /// # Errors
    /// When an attempt has no result.
    pub fn award<E>(&self, attempts: &mut dyn Attempts<Error = E>) -> Result<Graded, E> {
        let mut graded = Graded::new(self.exercise);
        let correct = attempts.first(&mut graded)?;
        let efficient = match correct {
            Standing::Won if graded.readings.iter().all(Reading::holds) => Standing::Won,
            Standing::Won => Standing::Missed,
            Standing::Missed | Standing::Open => Standing::Open,
        };
        graded.medals.extend([(Medal::Correct, correct), (Medal::Efficient, efficient)]);
        while self.prove
            && efficient == Standing::Won
            && graded.lost().is_none()
            && let Some((standing, said)) = attempts.proof(graded.proofs.len(), &mut graded)?
        {
            // The worst result of all proofs decides.
            let so_far = graded.medals.entry(Medal::Proven).or_insert(standing);
            *so_far = standing.max(*so_far);
            graded.proofs.push(said);
        }
        Ok(graded)
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_sim::measures::{Amount, Limit, Measure};

    use super::Standing::{Missed, Open, Won};
    use super::*;

    /// The result of the first attempt, its cost, and the results of the proofs.
    struct Given(Standing, u64, &'static [Standing]);

    impl Attempts for Given {
        type Error = ();

        fn first(&mut self, graded: &mut Graded) -> Result<Standing, ()> {
            graded.readings[0].value = Some(Amount::whole(self.1));
            Ok(self.0)
        }

        fn proof(&mut self, at: usize, _: &mut Graded) -> Result<Option<(Standing, String)>, ()> {
            Ok(self.2.get(at).map(|standing| (*standing, String::new())))
        }
    }

    #[test]
    fn each_medal_needs_the_one_before_it() {
        let mut exercise = Exercise::plain("x", "echo", 0..1);
        exercise.clusters.limits = vec![Limit::new("tail", Measure::P99Ms).at_most(5)];
        let (exercise, learner, style) = (&exercise, &Learner::default(), Style::PLAIN);
        let check = |prove, mut given: Given, medals: [Standing; 3], proofs: usize| {
            let grader = Grader { exercise, learner, prove, threads: 1, shrink: 0, style };
            let graded = grader.award(&mut given).unwrap();
            assert_eq!(Medal::ALL.map(|medal| graded.standing(medal)), medals);
            assert_eq!(graded.proofs.len(), proofs);
        };
        check(true, Given(Won, 5, &[Won, Won]), [Won, Won, Won], 2);
        check(false, Given(Won, 5, &[Won]), [Won, Won, Open], 0);
        check(true, Given(Won, 5, &[Open, Won]), [Won, Won, Open], 2);
        check(true, Given(Won, 5, &[Won, Missed, Won]), [Won, Won, Missed], 2);
        check(true, Given(Won, 6, &[Won]), [Won, Missed, Open], 0);
        check(true, Given(Open, 5, &[Won]), [Open, Open, Open], 0);
        check(true, Given(Missed, 5, &[Won]), [Missed, Open, Open], 0);
    }
}

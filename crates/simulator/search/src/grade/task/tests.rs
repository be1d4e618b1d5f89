//! Tests of the search, of shrinking and of grading, with a function that adds numbers.

use splitbrain_sim::Variety;
use splitbrain_sim::measures::{Limit, Measure};

use super::*;
use crate::grade::{Clusters, Exercise, FUNCTION, Graded, Grader, Learner, Proof, Standing};

struct Adding(fn(&[u64]) -> u64);

impl Task for Adding {
    type Input = Vec<u64>;
    type Output = u64;

    fn name(&self) -> &str {
        "adding"
    }

    fn draw(&self, draw: Draw) -> Vec<u64> {
        let length = if draw.is_varied { draw.seed % 3 } else { 8 };
        (0..length).map(|at| draw.key.at(at) % 100).collect()
    }

    fn call(&self, numbers: &Vec<u64>) -> u64 {
        self.0(numbers)
    }

    fn check(&self, numbers: &Vec<u64>, sum: &u64) -> Option<Finding> {
        (*sum < numbers.iter().sum()).then(|| Finding::new("too-low", format!("{sum} is too low")))
    }

    fn smaller(&self, numbers: &Vec<u64>) -> Vec<Vec<u64>> {
        (0..numbers.len()).map(|at| [&numbers[..at], &numbers[at + 1..]].concat()).collect()
    }

    fn describe(&self, numbers: &Vec<u64>, sum: Option<&u64>, _: usize) -> Vec<String> {
        vec![format!("{} numbers\x1b[2J give {sum:?}", numbers.len())]
    }

    fn costs(&self, numbers: &Vec<u64>, sum: &u64) -> Vec<(&'static str, Thousandths)> {
        vec![("excess", Thousandths(1_000 * (sum - numbers.iter().sum::<u64>())))]
    }
}

#[test]
fn the_worst_input_decides_a_cost() {
    let generous = Adding(|numbers| numbers.iter().sum::<u64>() + u64::from(numbers.len() == 1));
    assert_eq!(test(&generous, 0..9).unwrap().costs, [("excess", Thousandths(1_000))]);
}

#[test]
fn shrinking_keeps_the_finding() {
    // Without numbers it panics, which is another finding.
    let failed = test(&Adding(|numbers| numbers[0]), 0..9).unwrap_err();
    assert_eq!((&*failed.finding.id, failed.input.len()), ("too-low", 2));
    assert_eq!(failed.finding.sentence, format!("{} is too low", failed.input[0]));
    assert!(failed.to_string().contains("2 numbers\\u{1b}[2J give Some("), "{failed}");
}

#[test]
fn a_panic_is_a_finding() {
    let failed = test(&Adding(|numbers| numbers[0] + 1_000), 1..9).unwrap_err();
    assert_eq!((&*failed.finding.id, failed.draw), ("TASK-PANIC", Draw::varied(3)));
    assert!(failed.finding.sentence.contains("tests.rs:"), "{failed}");
    assert!(failed.to_string().contains("give None"), "{failed}");
}

#[test]
fn threads_do_not_change_the_result() {
    let task = Adding(|numbers| if numbers[0] < 5 { 0 } else { 1_000 });
    let by = |threads| {
        let found = search::search(&task, &mut (0..200).map(Draw::usual), threads, &|_| ());
        (found.inputs, found.digest, found.failed.unwrap(), found.worst[0].value)
    };
    assert!(by(1).0 > 1);
    assert_eq!([by(2), by(7)], [by(1), by(1)]);
}

fn graded(name: &str, add: fn(&[u64]) -> u64) -> Result<Graded, String> {
    let mut exercise = Exercise::plain(name, FUNCTION, 0..20);
    exercise.clusters.limits =
        vec![Limit::new("excess", Measure::Count("too much".into())).at_most(2)];
    let varied = Clusters { variety: Variety::Swarm, ..exercise.clusters.clone() };
    exercise.proofs.push(Proof::Clusters(varied.into()));
    let (exercise, learner, style) = (&exercise, &Learner::default(), Style::PLAIN);
    let grader = Grader { exercise, learner, prove: true, threads: 2, shrink: SHRINK, style };
    grader.function(&Adding(add), &|_| ())
}

#[test]
fn medals_are_won_in_their_order() {
    let check = |add, won: usize, problem: Option<&str>, shown: &str| {
        let grades = graded("adding", add).unwrap();
        assert_eq!(grades.medals.values().filter(|it| **it == Standing::Won).count(), won);
        assert_eq!(grades.problem().as_deref(), problem);
        assert!(grades.screen.contains(shown), "{}", grades.screen);
    };
    check(|_| 0, 0, Some("too-low"), "1 numbers");
    check(|all| all.iter().sum::<u64>() + 3, 1, Some("excess"), "3 too much, but at most 2");
    check(|all| all.iter().sum::<u64>().max(3), 2, Some("excess"), "0 numbers");
    check(|all| all[0] + all[1..].iter().sum::<u64>(), 2, Some("TASK-PANIC"), "tested ✗");
    check(|all| all.iter().sum(), 3, None, "passed in 20 more inputs");
}

#[test]
fn the_task_of_another_exercise_wins_nothing() {
    assert!(graded("placement", |all| all.iter().sum()).unwrap_err().contains("placement"));
}

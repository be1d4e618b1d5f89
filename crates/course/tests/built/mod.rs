//! The nodes of the course as the tests build and grade them.

use std::fmt::Write as _;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use splitbrain::Judge;
use splitbrain_core::{Erasable, Node, Request, Response};
use splitbrain_course::{Folder, exercises};
use splitbrain_explore::Shareable;
use splitbrain_lab::Style;
use splitbrain_lab::exercise::{Exercise, Graded, Grader, Prover, SHRINK, grade, prover};
use splitbrain_sim::Subject;
use splitbrain_subjects::Shared;

/// A node of the course, ready to be graded.
pub(crate) struct Built {
    pub(crate) subject: Box<dyn Subject>,
    prover: Option<Prover>,
}

/// A function that creates a node under a name.
pub(crate) type Make = fn(&str) -> Built;

/// A node that is only simulated, and only briefly: there are more than a hundred of them.
pub(crate) fn simulated<N: Erasable + Node<Api: Shared>>(name: &str) -> Built {
    Built { subject: splitbrain_subjects::erased::<N>(name), prover: None }
}

/// A node that can also be explored.
pub(crate) fn provable<N>(name: &str) -> Built
where
    N: Shareable + Node<Api: Judge>,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    Built { subject: Box::new(splitbrain::subject::<N>(name)), prover: Some(prover::<N>()) }
}

fn folder(name: &str) -> &'static Folder {
    exercises().iter().find(|folder| folder.name == name).expect("every node has its exercise")
}

/// A grader for all medals, on one thread.
pub(crate) fn grader<'a>(built: &'a Built, exercise: &'a Exercise) -> Grader<'a> {
    Grader {
        exercise,
        subject: &*built.subject,
        prover: built.prover,
        prove: true,
        threads: 1,
        shrink: SHRINK,
        style: Style::PLAIN,
        runs: None,
    }
}

pub(crate) fn graded(grader: &Grader<'_>) -> Graded {
    grade(grader, &|_| (), &AtomicBool::new(false)).expect("the exercise can be run")
}

/// Runs a check for each of these nodes, on two threads. A node is its exercise, its name and the
/// function that creates it. Returns a table of the results, and the list of errors.
#[expect(clippy::print_stderr, reason = "the progress is for people")]
pub(crate) fn for_each(
    nodes: &[(&str, &str, Make)],
    check: impl Fn(&'static Folder, &str, &Built) -> Result<String, String> + Sync,
) -> (String, Vec<String>) {
    let (next, told) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while let Some((exercise, name, make)) =
                    nodes.get(next.fetch_add(1, Ordering::Relaxed))
                {
                    let said = check(folder(exercise), name, &make(exercise));
                    let result = if said.is_ok() { "as expected" } else { "NOT as expected" };
                    eprintln!("{exercise}/{name}: {result}"); // salts take an hour
                    let mut told = told.lock().expect("no check panics");
                    told.push((format!("{exercise}/{name}"), said));
                }
            });
        }
    });
    let mut told = told.into_inner().expect("no check panics");
    told.sort();
    let (mut table, mut wrong) = (String::new(), Vec::new());
    for (name, said) in told {
        match said {
            Ok(row) => _ = writeln!(table, "{name:52} {row}"),
            Err(why) => wrong.push(format!("{name}: {why}")),
        }
    }
    (table, wrong)
}

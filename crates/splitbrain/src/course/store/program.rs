//! The `main` function of a learner's store.

use std::process::ExitCode;

use serde::Serialize;
use serde::de::DeserializeOwned;
use splitbrain_core::Node;
use splitbrain_runner::{Program, Typed};
use splitbrain_search::task::Task;
use splitbrain_sim::{Hosted, Subject};
use splitbrain_term::write_out;

use super::storage::{Storage, WriteAheadLog};
use super::{Store, scenarios};
use crate::course::exercise::{Examinee, Wanted, exit, main_of};
use crate::course::watchdog;
use crate::test::judging;

/// A store has large handlers, so these events take several seconds.
const SHRINKING_EVENTS: u64 = 600_000;

/// In a storage step, grades the log `L` for `splitbrain`. In other steps, grades or reruns the
/// node `N`, encoding its messages to count their bytes.
///
/// The explorer is left out to keep builds fast.
pub fn main<L, N>() -> ExitCode
where
    L: WriteAheadLog + 'static,
    N: Node<Api = Store, Message: Serialize + DeserializeOwned>,
{
    if let Some(status) = grade_storage(&Storage::steps::<L>()) {
        return status;
    }
    if let [command, step] = &Vec::from_iter(std::env::args().skip(1))[..]
        && command == "scenarios"
    {
        let written = write_out(&scenarios::list(step, scenarios::factory::<N>));
        return exit(written.map(|()| 0).map_err(|why| why.to_string()));
    }
    let node = Examinee {
        type_name: std::any::type_name::<N>(),
        host: host::<N>,
        prover: None,
        grade: |grader, simulate| scenarios::grade(grader, scenarios::factory::<N>, simulate),
    };
    main_of(&node, |typed| {
        let program = Program { subject: Some(host::<N>("store")), ..Program::new(typed) };
        splitbrain_runner::main(Ok(program), None)
    })
}

/// The store as it runs in the browser playground.
#[doc(hidden)]
pub fn staged<N>(name: &str) -> Program
where
    N: Node<Api = Store, Message: Serialize + DeserializeOwned>,
{
    let hosted = Hosted::<N>::new(name, judging()).observed_by(splitbrain_checkers::raft::observer);
    Program { subject: Some(Box::new(hosted)), ..Program::new(Typed::alone(name)) }
}

fn host<N>(name: &str) -> Box<dyn Subject>
where
    N: Node<Api = Store, Message: Serialize + DeserializeOwned>,
{
    let hosted = Hosted::<N>::new(name, judging()).encoded().shrunk_within(SHRINKING_EVENTS);
    Box::new(hosted.observed_by(splitbrain_checkers::raft::observer).with_pulse(watchdog::pulse))
}

/// Grades one of these steps, if the arguments ask for it. `main_of` reports bad arguments.
fn grade_storage(steps: &[Storage]) -> Option<ExitCode> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (_, rest) = arguments.split_first().filter(|(first, _)| *first == "grade")?;
    let name = Wanted::parse(rest).ok()?.exercise().ok()?.name;
    steps.iter().find(|step| step.name() == name).map(crate::course::function::main)
}

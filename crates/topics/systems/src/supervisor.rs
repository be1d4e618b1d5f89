//! The `supervisor` exercise: deciding which processes to stop and restart when one exits.
//!
//! Restarting fixes most failures, but processes depend on each other, and some fail again
//! immediately. The supervisor under test receives exits from a [`Vm`], which records the processes
//! that it starts and stops. The checker compares those actions with a model of Erlang's supervisor
//! [otp-supervisor]. Our tests validate the model by running the same inputs against real
//! Erlang/OTP.
//!
//! There is a single supervisor with a fixed list of children. Starting and stopping take no time,
//! and a start never fails while another exit is pending.
//!
//! Read `spec.rs` first, then `life.rs`, `vm.rs`, `model.rs`, `judge.rs` and `picture.rs`.

mod judge;
mod life;
mod model;
mod picture;
mod spec;
mod vm;

use std::hash::{Hash, Hasher};
use std::process::ExitCode;

use splitbrain::task::{Draw, Finding, Task, Thousandths};

use life::{Action, Life};
pub use spec::{Reason, Restart, Spec, Strategy};
pub use vm::{Pid, Vm};

/// Keeps a list of children running.
pub trait Supervisor {
    /// Creates the supervisor and starts its children. These initial starts never fail.
    fn new(vm: &mut Vm, spec: Spec) -> Self
    where
        Self: Sized;

    /// Handles a process that exited on its own. The supervisor may have stopped or replaced it in
    /// the meantime.
    fn on_exit(&mut self, vm: &mut Vm, pid: Pid, reason: Reason);
}

/// Returns a task that tests `S`, for use with [`splitbrain::task::test`]. Its `memory` cost is the
/// number of bytes that `Hash` writes at the end of a test case.
pub fn task<S: Supervisor + Hash + 'static>() -> impl Task {
    Supervising::of::<S>()
}

/// The exercise's `main` function, which grades the supervisor `S`.
pub fn exercise<S: Supervisor + Hash + 'static>() -> ExitCode {
    Supervising::of::<S>().main()
}

/// The task has no type parameter, so that it is not recompiled after each save.
struct Supervising(fn(&mut Vm, Spec) -> Box<dyn Measured>);

/// A record of the supervisor's behavior.
#[derive(Hash)]
struct Conduct {
    /// The actions at startup, followed by the actions for each incident.
    steps: Vec<Vec<Action>>,
    bytes: u64,
}

impl Supervising {
    fn of<S: Supervisor + Hash + 'static>() -> Self {
        Self(|vm, spec| Box::new(S::new(vm, spec)))
    }

    fn main(&self) -> ExitCode {
        splitbrain::task::main(self)
    }
}

impl Task for Supervising {
    type Input = Life;
    type Output = Conduct;

    fn name(&self) -> &str {
        "supervisor"
    }

    fn draw(&self, draw: Draw) -> Life {
        Life::draw(draw)
    }

    fn call(&self, life: &Life) -> Conduct {
        let mut vm = Vm::new(life.spec.children.len());
        let mut supervisor = self.0(&mut vm, life.spec.clone());
        let mut steps = vec![vm.take_actions()];
        for incident in &life.incidents {
            for (pid, reason) in vm.suffer(incident) {
                if !vm.has_given_up() {
                    supervisor.on_exit(&mut vm, pid, reason);
                }
            }
            steps.push(vm.take_actions());
        }
        Conduct { steps, bytes: supervisor.bytes() }
    }

    fn check(&self, life: &Life, conduct: &Conduct) -> Option<Finding> {
        judge::check(life, &conduct.steps)
    }

    fn smaller(&self, life: &Life) -> Vec<Life> {
        life.smaller()
    }

    fn describe(&self, life: &Life, conduct: Option<&Conduct>, columns: usize) -> Vec<String> {
        picture::lines(life, conduct.map(|it| &*it.steps), columns)
    }

    fn costs(&self, _: &Life, conduct: &Conduct) -> Vec<(&'static str, Thousandths)> {
        vec![("memory", Thousandths(conduct.bytes * 1_000))]
    }
}

/// A type-erased supervisor that can report its size.
trait Measured: Supervisor {
    fn bytes(&self) -> u64;
}

impl<S: Supervisor + Hash> Measured for S {
    fn bytes(&self) -> u64 {
        let mut bytes = Bytes(0);
        self.hash(&mut bytes);
        bytes.finish()
    }
}

struct Bytes(u64);

impl Hasher for Bytes {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    /// A length has the same size on every machine.
    fn write_usize(&mut self, _: usize) {
        self.0 += 8;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests;

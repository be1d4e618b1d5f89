//! Supervisor: restart a crashed process and its dependents, and know when to give up.
//| //!
//| //! Read README.md in this directory first. There are three TODOs.

//<
use std::ops::Range;

use splitbrain_systems::supervisor::{self, Pid, Reason, Restart, Spec, Strategy, Supervisor, Vm};
//>
//| // The `supervisor` module also provides the `Restart` and `Strategy` types.
//| use splitbrain_systems::supervisor::{self, Pid, Reason, Spec, Supervisor, Vm};

#[derive(Hash)]
struct Parent {
    spec: Spec,
    /// The process ID of each child, or `None` if it is not running.
    pids: Vec<Option<Pid>>,
    //<
    /// The times of recent restarts, which count towards the restart intensity.
    restarts: Vec<u64>,
    //>
}

impl Supervisor for Parent {
    fn new(vm: &mut Vm, spec: Spec) -> Self {
        let pids = (0..spec.children.len()).map(|child| vm.start(child)).collect();
        //| Self { spec, pids }
        Self { spec, pids, restarts: Vec::new() } //<
    }

    //| fn on_exit(&mut self, _vm: &mut Vm, _pid: Pid, _reason: Reason) {
    //|     // TODO 1: find the child that exited, and decide whether to restart it.
    //|     // TODO 2: stop and restart its group. Starting a child can fail.
    //|     // TODO 3: give up if there are too many restarts.
    //| }
    //<
    fn on_exit(&mut self, vm: &mut Vm, pid: Pid, reason: Reason) {
        // An earlier restart may already have replaced this process.
        let Some(child) = self.pids.iter().position(|known| *known == Some(pid)) else { return };
        self.pids[child] = None;
        let should_restart = match self.spec.children[child] {
            Restart::Permanent => true,
            Restart::Transient => reason == Reason::Crash,
            Restart::Temporary => false,
        };
        if should_restart {
            self.restart(vm, child);
        }
    }
    //>
}
//<

impl Parent {
    fn restart(&mut self, vm: &mut Vm, child: usize) {
        let count = self.pids.len();
        self.restarts.retain(|then| vm.now() - then <= self.spec.period);
        self.restarts.push(vm.now());
        if self.restarts.len() > self.spec.intensity {
            self.stop(vm, 0..count);
            return vm.give_up();
        }
        let group = match self.spec.strategy {
            Strategy::OneForOne => child..child + 1,
            Strategy::OneForAll => 0..count,
            Strategy::RestForOne => child..count,
        };
        self.stop(vm, group.clone());
        if let Err(failed) = self.start(vm, group) {
            self.restart(vm, failed);
        }
    }

    /// Stops children in reverse start order, since each may depend on the earlier ones.
    fn stop(&mut self, vm: &mut Vm, group: Range<usize>) {
        for pid in self.pids[group].iter_mut().rev().filter_map(Option::take) {
            vm.stop(pid);
        }
    }

    /// Starts all but the temporary children in order. If one fails, returns its index.
    fn start(&mut self, vm: &mut Vm, group: Range<usize>) -> Result<(), usize> {
        for child in group {
            if self.spec.children[child] != Restart::Temporary {
                self.pids[child] = Some(vm.start(child).ok_or(child)?);
            }
        }
        Ok(())
    }
}
//>

fn main() -> std::process::ExitCode {
    supervisor::exercise::<Parent>()
}

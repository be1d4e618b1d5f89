//! A supervisor that works through a queue of steps, and limits restarts with permits.
//!
//! Each restart is planned as a list of steps, and a failed start replaces the rest of the plan.
//! Only running children are tracked. Instead of a restart history, there are `intensity` permits.
//! Each restart takes one, which becomes available again once the period has passed.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use splitbrain_systems::supervisor::{self, Pid, Reason, Restart, Spec, Strategy, Supervisor, Vm};

#[derive(Hash)]
struct Parent {
    spec: Spec,
    running: BTreeMap<usize, Pid>,
    /// The time at which each permit becomes available, in seconds.
    permits: Vec<u64>,
}

enum Step {
    Stop(usize),
    Start(usize),
    GiveUp,
}

impl Supervisor for Parent {
    fn new(vm: &mut Vm, spec: Spec) -> Self {
        let steps = (0..spec.children.len()).map(Step::Start).collect();
        let permits = vec![0; spec.intensity];
        let mut parent = Self { spec, running: BTreeMap::new(), permits };
        parent.execute(vm, steps);
        parent
    }

    fn on_exit(&mut self, vm: &mut Vm, pid: Pid, reason: Reason) {
        let Some((&child, _)) = self.running.iter().find(|(_, known)| **known == pid) else {
            return;
        };
        self.running.remove(&child);
        if let (Restart::Permanent, _) | (Restart::Transient, Reason::Crash) =
            (self.spec.children[child], reason)
        {
            let steps = self.plan(child, vm.now());
            self.execute(vm, steps);
        }
    }
}

impl Parent {
    fn execute(&mut self, vm: &mut Vm, mut steps: VecDeque<Step>) {
        while let Some(step) = steps.pop_front() {
            match step {
                Step::Stop(child) => {
                    if let Some(pid) = self.running.remove(&child) {
                        vm.stop(pid);
                    }
                }
                Step::Start(child) => match vm.start(child) {
                    Some(pid) => _ = self.running.insert(child, pid),
                    None => steps = self.plan(child, vm.now()),
                },
                Step::GiveUp => vm.give_up(),
            }
        }
    }

    /// Plans the steps to take after `child` fails.
    fn plan(&mut self, child: usize, now: u64) -> VecDeque<Step> {
        let stops = |group: Range<usize>| group.rev().map(Step::Stop);
        let all = 0..self.spec.children.len();
        if !self.take_permit(now) {
            return stops(all).chain([Step::GiveUp]).collect();
        }
        let group = match self.spec.strategy {
            Strategy::OneForOne => child..child + 1,
            Strategy::OneForAll => all,
            Strategy::RestForOne => child..all.end,
        };
        let restartable =
            group.clone().filter(|&index| self.spec.children[index] != Restart::Temporary);
        stops(group).chain(restartable.map(Step::Start)).collect()
    }

    fn take_permit(&mut self, now: u64) -> bool {
        let Some(available_at) = self.permits.iter_mut().find(|time| **time <= now) else {
            return false;
        };
        *available_at = now + self.spec.period + 1;
        true
    }
}

fn main() -> std::process::ExitCode {
    supervisor::exercise::<Parent>()
}

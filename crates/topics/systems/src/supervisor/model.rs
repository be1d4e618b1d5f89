//! What Erlang's supervisor does in a life.
//!
//! RULES       It does not use the `Vm`, so a mistake there makes a correct supervisor fail.

use std::collections::VecDeque;

use super::life::{Action, Incident, Life, take};
use super::spec::{Reason, Restart, Spec, Strategy};

/// The start of the supervisor, or its answer to an incident.
#[derive(Clone, Default)]
pub(super) struct Step {
    pub(super) second: u64,
    /// The exits that have happened: those of running children.
    pub(super) exits: Vec<(usize, Reason)>,
    pub(super) actions: Vec<Action>,
    /// The times of the restarts that count at its end.
    pub(super) restarts: Vec<u64>,
    /// For each child, whether it runs at its end.
    pub(super) running: Vec<bool>,
}

/// The start, and one step for each incident.
pub(super) fn steps(life: &Life) -> Vec<Step> {
    let count = life.spec.children.len();
    let (actions, running) = ((0..count).map(Action::Start).collect(), vec![true; count]);
    let step = Step { actions, running, ..Step::default() };
    let mut steps = vec![step.clone()];
    let mut model = Model { spec: &life.spec, step, mailbox: VecDeque::new() };
    steps.extend(life.incidents.iter().map(|incident| model.answer(incident)));
    steps
}

struct Model<'a> {
    spec: &'a Spec,
    step: Step,
    mailbox: VecDeque<(usize, Reason)>,
}

impl Model<'_> {
    fn answer(&mut self, incident: &Incident) -> Step {
        let Step { second, exits, actions, restarts, running } = &mut self.step;
        *second = incident.second;
        exits.clone_from(&incident.exits);
        exits.retain(|(child, _)| std::mem::take(&mut running[*child]));
        actions.clear();
        restarts.retain(|then| then + self.spec.period >= *second);
        self.mailbox.extend(&*exits);
        let mut failing = incident.failing.clone();
        while let Some((child, reason)) = self.mailbox.pop_front() {
            if let (Restart::Permanent, _) | (Restart::Transient, Reason::Crash) =
                (self.spec.children[child], reason)
            {
                self.restart(child, &mut failing);
            }
        }
        self.step.clone()
    }

    fn restart(&mut self, exited: usize, failing: &mut Vec<usize>) {
        let Step { second, actions, restarts, running, .. } = &mut self.step;
        restarts.push(*second);
        let gives_up = restarts.len() > self.spec.intensity;
        let group = match self.spec.strategy {
            Strategy::OneForOne if !gives_up => exited..exited + 1,
            Strategy::RestForOne if !gives_up => exited..running.len(),
            _ => 0..running.len(),
        };
        // [otp-supervisor] To stop a child also takes its exit out of the mailbox.
        self.mailbox.retain(|(child, _)| !group.contains(child));
        let stopped = group.clone().rev().filter(|child| std::mem::take(&mut running[*child]));
        actions.extend(stopped.map(Action::Stop));
        if gives_up {
            return actions.push(Action::GiveUp);
        }
        for child in group.filter(|child| self.spec.children[*child] != Restart::Temporary) {
            if take(failing, &child) {
                actions.push(Action::FailedStart(child));
                return self.mailbox.push_back((child, Reason::Crash));
            }
            actions.push(Action::Start(child));
            running[child] = true;
        }
    }
}

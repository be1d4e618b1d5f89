//! The virtual machine that runs a supervisor's processes and records its actions.

use super::life::{Action, Incident, take};
use super::spec::Reason;

/// A process ID. A restarted child gets a new one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Pid(u64);

/// Starts and stops processes, and provides a clock.
#[derive(Debug)]
pub struct Vm {
    children: usize,
    second: u64,
    started: u64,
    running: Vec<(Pid, usize)>,
    failing: Vec<usize>,
    actions: Vec<Action>,
    has_given_up: bool,
}

/// A step with more actions than this is treated as an infinite loop.
const ACTIONS_MAX: usize = 10_000;

impl Vm {
    /// Starts a process for the child at this index. Returns `None` if it fails to start.
    ///
    /// # Panics
    /// If there is no such child, or if the supervisor appears to be in an infinite loop.
    #[track_caller]
    pub fn start(&mut self, child: usize) -> Option<Pid> {
        assert!(child < self.children, "there is no child {child}");
        if take(&mut self.failing, &child) {
            self.record(Action::FailedStart(child));
            return None;
        }
        self.record(Action::Start(child));
        self.started += 1;
        self.running.push((Pid(self.started), child));
        Some(Pid(self.started))
    }

    /// Stops a process without calling `on_exit`. Does nothing if it has already exited.
    #[track_caller]
    pub fn stop(&mut self, pid: Pid) {
        if let Some(at) = self.running.iter().position(|(it, _)| *it == pid) {
            let (_, child) = self.running.remove(at);
            self.record(Action::Stop(child));
        }
    }

    /// Terminates the supervisor, which receives no more calls. This does not stop its children.
    #[track_caller]
    pub fn give_up(&mut self) {
        self.record(Action::GiveUp);
        self.has_given_up = true;
    }

    /// Returns the time since the supervisor started, in whole seconds.
    pub const fn now(&self) -> u64 {
        self.second
    }

    pub(super) fn new(children: usize) -> Self {
        let (running, failing, actions) = (Vec::new(), Vec::new(), Vec::new());
        Self { children, second: 0, started: 0, running, failing, actions, has_given_up: false }
    }

    /// Ends the processes of an incident, and returns their exits.
    pub(super) fn suffer(&mut self, incident: &Incident) -> Vec<(Pid, Reason)> {
        self.second = incident.second;
        self.failing.clone_from(&incident.failing);
        let exit = |(child, reason): &(usize, Reason)| {
            let at = self.running.iter().position(|(_, it)| it == child)?;
            Some((self.running.remove(at).0, *reason))
        };
        incident.exits.iter().filter_map(exit).collect()
    }

    pub(super) fn take_actions(&mut self) -> Vec<Action> {
        std::mem::take(&mut self.actions)
    }

    pub(super) const fn has_given_up(&self) -> bool {
        self.has_given_up
    }

    #[track_caller]
    fn record(&mut self, action: Action) {
        assert!(self.actions.len() < ACTIONS_MAX, "the supervisor is stuck in an infinite loop");
        self.actions.push(action);
    }
}

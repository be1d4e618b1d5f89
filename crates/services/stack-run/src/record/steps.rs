//! Numbers the steps of a run, so that `replay --at` can refer to them.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::{Role, System};

use super::{Entry, EntryKind, Record};

impl Record {
    /// The step number of each log entry that has one, starting with 1.
    pub fn steps(&self, system: &System) -> BTreeMap<usize, usize> {
        let steps = self.entries.iter().enumerate().filter(|it| self.is_step(system, it.1));
        steps.map(|it| it.0).zip(1..).filter(|_| !self.hides_steps).collect()
    }

    /// `replay --at` asks this during the run, so it must not depend on later events.
    pub fn is_step(&self, system: &System, entry: &Entry) -> bool {
        match entry.kind {
            EntryKind::RequestReceived(call) => {
                !self.calls[call].is_housekeeping()
                    && system.role(self.calls[call].from) != Role::Check
            }
            EntryKind::ResponseSent(call) => self.calls[call].is_client_request(system),
            EntryKind::Fault { .. } | EntryKind::Trial(_) | EntryKind::Deploy(_) => true,
            _ => false,
        }
    }
}

//! Keeps track of the faults that wait for their targets to do something.
//!
//! Such a fault ends at its usual time, however late it starts. The faults that follow it can
//! therefore have fixed times. If the moment never comes, the fault starts and ends at that time.

use std::collections::BTreeSet;

use litemap::LiteMap;
use splitbrain_stack_model::ids::{FaultId, HostId};
use splitbrain_stack_model::recipe::moment::{Action, Moment};

#[derive(Default)]
pub(super) struct Moments {
    waiting: LiteMap<FaultId, Wait>,
}

pub(super) struct Wait {
    pub(super) targets: BTreeSet<HostId>,
    /// When the fault ends.
    pub(super) end: u64,
    action: Action,
    /// How many more times the action has to happen.
    left: u16,
    /// The targets that have changed their disks since the wait began.
    writers: BTreeSet<HostId>,
}

impl Moments {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn contains(&self, fault: FaultId) -> bool {
        self.waiting.contains_key(&fault)
    }

    pub(super) fn watches(&self, host: HostId) -> bool {
        self.waiting.values().any(|wait| wait.targets.contains(&host))
    }

    pub(super) fn add(
        &mut self,
        fault: FaultId,
        moment: Moment,
        targets: BTreeSet<HostId>,
        end: u64,
    ) {
        let (action, left) = (moment.action, moment.nth.get());
        self.waiting.insert(fault, Wait { targets, end, action, left, writers: BTreeSet::new() });
    }

    pub(super) fn remove(&mut self, fault: FaultId) -> Option<Wait> {
        self.waiting.remove(&fault)
    }

    /// Counts what a host has just done, and returns the faults whose moment that was.
    pub(super) fn due(&mut self, host: HostId, action: Action) -> Vec<FaultId> {
        let mut due = Vec::new();

        for (fault, wait) in self.waiting.iter_mut() {
            if !wait.targets.contains(&host) {
                continue;
            }
            if action == Action::Write {
                wait.writers.insert(host);
            }

            let is_too_early = action == Action::Send && !wait.writers.contains(&host);
            if action == wait.action && !is_too_early {
                wait.left = wait.left.saturating_sub(1);
                due.extend((wait.left == 0).then_some(*fault));
            }
        }

        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the position of the first action that makes a fault of hosts 0 and 1 due.
    fn first_due(moment: &str, actions: &[(usize, Action)]) -> Option<usize> {
        let mut moments = Moments::default();
        moments.add(FaultId(0), moment.parse().unwrap(), [HostId(0), HostId(1)].into(), 0);

        actions.iter().position(|(host, action)| !moments.due(HostId(*host), *action).is_empty())
    }

    #[test]
    fn only_the_named_action_of_a_target_counts() {
        let actions =
            [(2, Action::Write), (0, Action::Ack), (0, Action::Write), (1, Action::Write)];

        assert_eq!(first_due("write", &actions), Some(2));
        assert_eq!(first_due("write:2", &actions), Some(3));
        assert_eq!(first_due("replace", &actions), None);
    }

    #[test]
    fn sending_only_counts_after_the_same_host_has_written() {
        let actions = [(0, Action::Send), (1, Action::Write), (0, Action::Send), (1, Action::Send)];

        assert_eq!(first_due("send", &actions), Some(3));
    }
}

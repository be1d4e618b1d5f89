//! Follows the clients through their request lists.

use splitbrain_stack_model::ids::{ConnectionId, HostId};

use super::World;
use crate::record::lists::{ListProgress, ListStep};

impl World<'_> {
    /// Starts to follow a client, if it has a request list.
    pub(crate) fn follow_list(&mut self, host: HostId) {
        if let length @ 1.. = self.system.program(host).requests().len() {
            self.record.lists.insert(host, ListProgress::new(length));
        }
    }

    /// The lists whose clients are still running and getting responses.
    pub(crate) fn active_lists(&self) -> impl Iterator<Item = (HostId, &ListProgress)> {
        let lists = self.record.lists.iter().map(|(host, list)| (*host, list));
        lists.filter(|(host, list)| self.hosts[*host].is_running && !list.is_stalled())
    }

    pub(super) fn on_list_step(
        &mut self,
        host: HostId,
        position: usize,
        step: ListStep,
        connection: Option<ConnectionId>,
    ) {
        let call = self.calls.made_by(host).last().copied().filter(|id| {
            let call = &self.record.calls[*id];
            Some(call.connection) == connection && call.is_client_request(self.system)
        });
        if let Some(list) = self.record.lists.get_mut(&host) {
            list.add(position, step, call);
        }
    }
}

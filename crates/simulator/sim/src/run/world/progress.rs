//! The progress that a cluster must make when all faults have ended: every request of the last
//! phase is answered.

use splitbrain_core::{Finding, NodeId, OperationId, Time};

use super::clients::Client;
use super::nodes::Host;
use super::{RUNAWAY, World};

impl World<'_> {
    /// Reports each node that did not answer its setup request. The setup is a request like any
    /// other: Maelstrom does not continue until it is answered.
    pub(super) fn report_unanswered_setups(&mut self) {
        const PATIENCE: u64 = 1_000_000_000;
        if self.stopped || !self.cluster.has_setup() {
            return;
        }
        let now = self.now.max(self.last_at);
        for node in NodeId::all(self.recipe.config.nodes) {
            let Host { up, started_at, .. } = self.hosts[node.index()];
            if up
                && now - started_at >= PATIENCE
                && let Some(request) = self.cluster.unanswered_setup(node)
            {
                let sentence = format!(
                    "{node} did not answer {request}, which was sent when the node started"
                );
                self.report(Finding::new("LIVE-NO-PROGRESS", sentence));
            }
        }
    }

    /// Reports each request of the last phase that was not answered. All faults have ended by then.
    pub(super) fn report_unanswered_last_requests(&mut self) {
        if self.stopped || self.findings.iter().any(|finding| finding.id == RUNAWAY) {
            return;
        }
        let (waited, is_overloaded) = (Time::ZERO + self.recipe.config.grace, self.is_overloaded());
        for client in 0..self.clients.len() {
            let Client { plans, open, .. } = &self.clients[client];
            let waiting =
                open.map(|id| self.operations[id.index()].plan).or(plans.front().copied());
            let Some(plan) = waiting else { continue };
            let planned = self.planned(plan);
            if (!planned.last || is_overloaded) && self.order_of(planned).is_none() {
                continue;
            }
            let mine = || self.operations.iter().filter(|invocation| invocation.plan == plan);
            let tries = mine().count();
            let refused = tries > 0 && mine().all(|invocation| invocation.answered.is_some());
            let last_try = self.operations.iter().rposition(|invocation| invocation.plan == plan);
            let id = last_try.and_then(|at| u32::try_from(at).ok()).map(OperationId);
            let request =
                id.map_or_else(String::new, |id| self.cluster.operations().describe(id).request);
            // A refused client asks one node after another, so the sentence names no single node.
            let failed = if refused {
                format!("{request} was always rejected")
            } else {
                let is_gone = self.recipe.gone.contains(&planned.node)
                    || !self.hosts[planned.node.index()].up;
                let asked = id.filter(|_| is_gone).map(|id| self.operations[id.index()].node);
                let asked = asked.unwrap_or(planned.node);
                format!("{asked} did not answer {request}")
            };
            let sentence =
                format!("all faults ended, but {failed} in {waited}, after {tries} attempts");
            self.report(Finding::new("LIVE-NO-PROGRESS", sentence).operations(id));
        }
    }
}

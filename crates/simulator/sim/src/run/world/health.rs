//! The health check: tests whether a cluster still works normally after its faults.
//!
//! PROBLEM     A store that refuses every write after a crash still answers the reads of the last
//!             phase. A store that loses a tenth of all answers still answers clients that retry.
//! IDEA        When no client waits for an answer any more, all clients send requests at once, as
//!             they did before the faults. If a request is not answered, a fault has left some
//!             damage.
//! RULES       1. During the check, the network loses nothing, and network and disks are fast. So
//!                every missing answer is an error of the cluster.
//!             2. Requests that overlap with others may be refused, or may time out. So if a
//!                request fails, all requests are sent again, with new values, one after another.
//!                From the third round on, they leave a write the time to release its locks.
//!             3. The cluster may still be busy with its recovery, or with requests that no client
//!                waits for any more. So it has twice as much time as for the last phase. One round
//!                in which every request is answered is enough.
//!             4. If the recipe requires it, a leader that is up must stay the leader: an election
//!                costs time, and nothing is wrong with the old leader.
//!             5. A node may refuse a request, so that the client asks another node. If all nodes
//!                refuse a request, it has failed.
//!             6. In some clusters, the requests follow one another from the first round on, and
//!                the network duplicates messages ([`Recipe::one_at_a_time`]). Then no two requests
//!                overlap, so none may be refused because of a conflict.
//!             7. A node must have answered every earlier request, too, if it was up all the time.
//!                Before the check, the network may have lost messages that the node needs for its
//!                answer. So if an answer is missing, the run continues for a while, in which the
//!                nodes can repeat their messages.
//! READ NEXT   ../recipe.rs: `health_check`

use std::collections::VecDeque;

use splitbrain_core::{Finding, NodeId, OperationId, Ratio, Time};

use super::clients::{Invocation, RETRY_AFTER};
use super::event_heap::Due;
use super::{LEADS, TargetFinding, World, nanos};
use crate::run::cluster::AnswerKind;
use crate::run::recorder::NO_EVENT;
use crate::{Planned, Recipe};

/// The minimum time that a client waits for an answer. It is one second, or the time that 50
/// messages take one after another if that is longer.
const TIMEOUT: u64 = 1_000_000_000;
const MESSAGES: u64 = 50;
/// The time within which a node must answer a request: four seconds. It begins with the health
/// check or, if the request is sent later, with the request.
const PATIENCE: u64 = 4_000_000_000;
/// The maximum duration of a sync: two milliseconds.
const SYNC_MAX: u64 = 2_000_000;
/// The pause after a failed request, before the next round: half a second.
const PAUSE: u64 = 500_000_000;
/// The distance between the operation numbers of two rounds, so that no two operations write the
/// same value.
const NUMBERS_PER_ROUND: u32 = 100_000;
/// The share of the messages that the network duplicates while the requests follow one another.
const DUPLICATED: Ratio = Ratio(1, 2);
/// The pause between two of these requests, as a multiple of the longest latency of a message.
const BETWEEN: u64 = 20;
/// The same for the pause in which a write releases its locks.
const UNLOCKING: u64 = 2;

/// The progress of the health check.
pub(super) struct HealthCheck {
    /// The current round, from 1; 0 before the first round.
    round: u32,
    /// The requests that are still to be sent in this round, one after another.
    queue: VecDeque<u32>,
    /// The first request of this round that failed.
    failed: Option<OperationId>,
    /// How long a client waits for an answer.
    timeout: u64,
    /// The pause between two requests, and its minimum from the third round on.
    between: u64,
    unlocking: u64,
    /// No round begins after this time.
    ends: u64,
    is_over: bool,
    /// The node that led when the check began, and the number of its start.
    leader: Option<(NodeId, u32)>,
    /// The beginning of the check.
    begun: Option<u64>,
    /// The requests that had no answer at the end of the check, and the time by which a node must
    /// have answered them. `None` until the check has ended.
    owed: Option<(Vec<OperationId>, u64)>,
}

impl HealthCheck {
    pub(super) const fn new(recipe: &Recipe) -> Self {
        Self {
            round: 0,
            queue: VecDeque::new(),
            failed: None,
            timeout: 0,
            between: 0,
            unlocking: 0,
            ends: 0,
            is_over: recipe.health_check.is_empty(),
            leader: None,
            begun: None,
            owed: None,
        }
    }

    /// Whether the check has ended, or the run has none.
    pub(super) const fn is_over(&self) -> bool {
        self.is_over
    }

    /// Whether the check is under way.
    pub(super) const fn is_under_way(&self) -> bool {
        self.round > 0 && !self.is_over
    }

    /// The duration of a sync that takes `usual` without the health check.
    pub(super) fn sync_duration(&self, usual: u64) -> u64 {
        if self.round == 0 { usual } else { usual.min(SYNC_MAX) }
    }

    /// How long a client waits for an answer.
    pub(super) const fn timeout(&self) -> u64 {
        self.timeout
    }

    /// Returns the operation as it is sent in this round.
    pub(super) fn in_this_round(&self, planned: &Planned) -> Planned {
        let later = NUMBERS_PER_ROUND.saturating_mul(self.round.saturating_sub(1));
        Planned { index: planned.index.saturating_add(later), ..planned.clone() }
    }
}

impl World<'_> {
    pub(super) fn is_health_check(&self, plan: u32) -> bool {
        plan as usize >= self.recipe.operations.len()
    }

    /// Plans the next requests of the check. It is called when no client waits for an answer.
    pub(super) fn continue_health_check(&mut self) {
        let first = u32::try_from(self.recipe.operations.len()).unwrap_or(u32::MAX);
        let plans = (first..).zip(&self.recipe.health_check).map(|(plan, _)| plan);
        let mut begins = self.now.max(self.last_at);
        if self.health.round == 0 {
            let config = &self.recipe.config;
            let takes = self.network.calm();
            self.health.timeout =
                nanos(config.timeout).max(TIMEOUT).max(takes.saturating_mul(MESSAGES));
            self.health.ends = begins.saturating_add(nanos(config.grace).saturating_mul(2));
            (self.health.round, self.health.begun) = (1, Some(begins));
            self.health.leader = self.leader();
            self.health.unlocking = takes.saturating_mul(UNLOCKING);
            if !self.recipe.one_at_a_time {
                plans.for_each(|plan| self.plan_health_check(plan, begins));
                return;
            }
            self.network.duplicate(DUPLICATED);
            self.health.between = takes.saturating_mul(BETWEEN);
            self.health.queue = plans.collect();
        } else if self.health.failed.is_some() && begins < self.health.ends {
            (self.health.round, self.health.failed) = (self.health.round + 1, None);
            // After a long first round, the later ones are short: two requests of each client.
            let health_check = &self.recipe.health_check;
            let is_asked = |at: usize| {
                let client = health_check[at].client;
                health_check[..at].iter().filter(|it| it.client == client).count() < 2
            };
            self.health.queue =
                (0..).zip(plans).filter(|(at, _)| is_asked(*at)).map(|(_, plan)| plan).collect();
            begins += PAUSE;
            if self.health.round > 2 {
                self.health.between = self.health.between.max(self.health.unlocking); // rule 2
            }
        }
        match self.health.queue.pop_front().filter(|_| self.health.failed.is_none()) {
            Some(plan) => self.plan_health_check(plan, begins + self.health.between),
            None => {
                self.health.is_over = true;
                self.stopped |= self.target_finding.is_some_and(TargetFinding::is_for_the_judge);
            }
        }
    }

    fn plan_health_check(&mut self, plan: u32, at: u64) {
        let client = self.planned(plan).client;
        let state = &mut self.clients[usize::from(client)];
        state.plans.push_back(plan);
        state.refusals = 0;
        if state.plans.len() == 1 {
            self.events.push(at, NO_EVENT, Due::Request { client });
        }
    }

    /// The node that leads, and the number of its start; `None` if there is not exactly one.
    fn leader(&self) -> Option<(NodeId, u32)> {
        let leads = |node: &NodeId| {
            let host = &self.hosts[node.index()];
            host.up && host.role.is_some_and(|role| LEADS.contains(&role))
        };
        let mut leaders = NodeId::all(self.recipe.config.nodes).filter(leads);
        let leader = leaders.next().filter(|_| leaders.next().is_none())?;
        Some((leader, self.hosts[leader.index()].boot))
    }

    /// Reports a new leader if nothing is wrong with the old one.
    pub(super) fn check_leader(&mut self, node: NodeId, role: &'static str) {
        if !(self.recipe.steady_leader && self.health.is_under_way() && LEADS.contains(&role)) {
            return;
        }
        let Some((leader, boot)) = self.health.leader.take() else { return };
        let host = &self.hosts[leader.index()];
        if leader != node && host.up && host.boot == boot {
            let at = self.time();
            let sentence = format!(
                "{node} replaced {leader} as {role} at {at}, although {leader} was up, all \
                 faults had ended and no message was lost"
            );
            self.report(Finding::new("LIVE-NEEDLESS-ELECTION", sentence));
        }
    }

    /// Handles the end of an operation of the check.
    pub(super) fn complete_health_check(
        &mut self,
        client: u16,
        plan: u32,
        operation: OperationId,
        kind: AnswerKind,
    ) {
        let nodes = self.recipe.config.nodes;
        let state = &mut self.clients[usize::from(client)];
        if kind == (AnswerKind::Definite { retry: true }) {
            state.refusals += 1;
            state.node_offset = (state.node_offset + 1) % nodes;
            if state.refusals < nodes {
                state.plans.push_front(plan);
                self.events.push(self.now + RETRY_AFTER, NO_EVENT, Due::Request { client });
                return;
            }
        }
        state.refusals = 0;
        if self.finds_leader && kind == AnswerKind::Indefinite {
            state.node_offset = (state.node_offset + 1) % nodes;
        }
        let has_failed = match kind {
            AnswerKind::Ok => false,
            AnswerKind::Definite { retry: false } => self.is_needless_refusal(operation),
            AnswerKind::Definite { retry: true } | AnswerKind::Indefinite => true,
        };
        if has_failed {
            self.health.failed.get_or_insert(operation);
        }
        self.schedule_next_request(client);
    }

    /// Whether a request was refused because of a conflict, although no other request was open.
    fn is_needless_refusal(&self, operation: OperationId) -> bool {
        self.recipe.one_at_a_time && self.cluster.operations().met_conflict(operation)
    }

    /// Reports a finding if no round has succeeded.
    pub(super) fn report_failed_health_check(&mut self) {
        let Some(failed) = self.health.failed.filter(|_| !self.stopped && self.health.is_over)
        else {
            return;
        };
        let invocation = &self.operations[failed.index()];
        let planned = self.planned(invocation.plan).node;
        let is_gone = self.recipe.gone.contains(&planned);
        let node = if is_gone { invocation.node } else { planned };
        let request = self.cluster.operations().describe(failed).request;
        if self.is_needless_refusal(failed) {
            let node = invocation.node;
            let sentence = format!(
                "{node} rejected {request} with a conflict, although all faults had ended and no \
                 other request was in flight"
            );
            self.report(Finding::new("LIVE-NEEDLESS-REFUSAL", sentence).operations([failed]));
            return;
        }
        let how = match invocation.answered {
            Some(_) => format!("every node rejects {request}"),
            None => format!("{node} does not answer {request}"),
        };
        let sentence = format!(
            "{how}, although all faults had ended, no message was lost and no other request was \
             in flight"
        );
        self.report(Finding::new("LIVE-UNAVAILABLE", sentence).operations([failed]));
    }

    /// Whether the run goes on with its next event, at the time `at`, because a node may still
    /// answer an earlier request. If the time for the answer ends before `at`, the run ends at
    /// that moment.
    pub(super) fn waits_for_answers(&mut self, at: u64) -> bool {
        if !self.health.is_over || self.health.failed.is_some() || !self.judges_unanswered() {
            return false;
        }
        if self.health.owed.is_none() {
            let owed: Vec<OperationId> = self.unanswered_requests().collect();
            let until = owed.iter().map(|id| self.answer_is_due(*id)).max().unwrap_or(0);
            self.health.owed = Some((owed, until));
        }
        let Some((owed, until)) = &self.health.owed else { return false };
        if owed.iter().all(|id| self.operations[id.index()].answered.is_some()) {
            return false;
        }
        if at > *until {
            self.now = self.now.max(*until);
            return false;
        }
        true
    }

    /// Whether requests without an answer are a finding in this run.
    fn judges_unanswered(&self) -> bool {
        !self.recipe.health_check.is_empty()
            && !self.finds_leader
            && !self.target_finding.is_some_and(TargetFinding::is_for_the_judge)
    }

    /// The requests without an answer whose nodes were up all the time.
    fn unanswered_requests(&self) -> impl Iterator<Item = OperationId> {
        let is_owed = |(_, invocation): &(u32, &Invocation)| {
            let host = &self.hosts[invocation.node.index()];
            invocation.answered.is_none() && host.up && host.started_at < invocation.begun
        };
        (0..).zip(&self.operations).filter(is_owed).map(|(id, _)| OperationId(id))
    }

    /// The time by which a node must have answered this request.
    fn answer_is_due(&self, id: OperationId) -> u64 {
        let calm_since = self.health.begun.unwrap_or(self.duration);
        self.operations[id.index()].begun.max(calm_since).saturating_add(PATIENCE)
    }

    /// Reports a request that was never answered, not even with an error. The client may have given
    /// up, but the node never frees the resources that the request has taken.
    pub(super) fn report_unanswered_requests(&mut self) {
        if self.stopped || !self.judges_unanswered() {
            return;
        }
        if self.events.is_empty() {
            // No answer can come any more: the time for it ends at once.
            self.waits_for_answers(u64::MAX);
        }
        let mut owed = self.unanswered_requests().filter(|id| self.answer_is_due(*id) <= self.now);
        let Some(id) = owed.next() else { return };
        let more = owed.count();
        let invocation = &self.operations[id.index()];
        let (node, at) = (invocation.node, Time::from_nanos(invocation.begun));
        let request = self.cluster.operations().describe(id).request;
        let more = if more == 0 { String::new() } else { format!(", nor {more} other requests") };
        let sentence = format!(
            "{node} was up the whole time, but never answered {request}, sent at {at}{more}"
        );
        self.report(Finding::new("LIVE-UNANSWERED", sentence).operations([id]));
    }
}

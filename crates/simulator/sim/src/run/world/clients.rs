//! The clients of a cluster: when each of them sends its next request, and what it does after the
//! answer.
//!
//! RULES       A client has one open operation at a time. In the last phase, it repeats a request
//!             until it is answered, and asks another node if one refuses.
//! CAVEATS     A client runs on the same machine as its node: requests and answers take no time,
//!             and are lost only if the node is down.
//! READ NEXT   ../clients.rs: the requests themselves, and the history

use std::collections::VecDeque;
use std::panic::Location;

use splitbrain_core::evidence::Successes;
use splitbrain_core::{EventKind, Finding, NodeId, OperationId, ProcessId, Stamp, Time, file_of};

use super::adversary::Event;
use super::event_heap::Due;
use super::meter::Fate;
use super::{TargetFinding, World, nanos};
use crate::Planned;
use crate::run::cluster::{AnswerKind, Ask, Input, Slot};
use crate::run::recorder::{Cause, NO_EVENT, event_id};

/// How long a client waits before it repeats a request that was refused or got no answer.
pub(super) const RETRY_AFTER: u64 = 100_000_000;

/// The same for a client that looks for the leader.
const NEXT_NODE_AFTER: u64 = 10_000_000;

/// How long a client waits before it requests the rest of an answer. It must not be zero.
/// Otherwise, if a node always reports that more data follows, time would never reach the end of
/// the run.
const FOLLOW_UP_AFTER: u64 = 1_000_000;

/// In an [`Invocation`], the number of the client that stands for all users.
pub(super) const USER: u16 = u16::MAX;

pub(super) struct Client {
    pub(super) process: ProcessId,
    /// The plans that have not begun, by their index in the recipe.
    pub(super) plans: VecDeque<u32>,
    pub(super) open: Option<OperationId>,
    /// The distance from the planned node to the node that the client asks. It grows by one
    /// whenever a node refuses a request that must succeed.
    pub(super) node_offset: u16,
    /// The last operation, if its answer said that more data follows. The next request asks for
    /// this data.
    pub(super) follow_up_to: Option<OperationId>,
    /// How often requests of the last phase have timed out. The timeout doubles each time.
    pub(super) timeouts: u32,
    /// How many nodes in a row have refused the current operation.
    pub(super) refusals: u16,
}

impl Client {
    pub(super) const fn new(number: u16) -> Self {
        Self {
            process: ProcessId(number as u32),
            plans: VecDeque::new(),
            open: None,
            node_offset: 0,
            follow_up_to: None,
            timeouts: 0,
            refusals: 0,
        }
    }
}

/// An operation that has begun.
pub(super) struct Invocation {
    pub(super) client: u16,
    pub(super) node: NodeId,
    pub(super) plan: u32,
    pub(super) begun: u64,
    pub(super) ended: Option<u64>,
    /// The node that answered, and the number of its start, to recognise a second answer.
    pub(super) answered: Option<(NodeId, u32)>,
    pub(super) event: Cause,
    /// Whether it is an ordinary operation that has ended, and was not sent on to the next node.
    pub(super) is_evidence: bool,
}

impl<'a> World<'a> {
    /// Schedules the next request of a client that has no open operation.
    pub(super) fn schedule_next_request(&mut self, client: u16) {
        let plans = &self.clients[usize::from(client)].plans;
        if let Some(plan) = plans.front() {
            let at = self.planned(*plan).at.as_nanos().max(self.now);
            self.events.push(at, NO_EVENT, Due::Request { client });
        } else if !self.health.is_over() && self.is_idle() {
            self.continue_health_check();
        } else if self.target_finding.is_some_and(TargetFinding::is_for_the_judge) && self.is_done()
        {
            self.stopped = true;
        }
    }

    pub(super) fn send_next_request(&mut self, client: u16) {
        let Client { process, plans, open, node_offset, timeouts, follow_up_to, .. } =
            &mut self.clients[usize::from(client)];
        if open.is_some() {
            return;
        }
        let Some(plan) = plans.pop_front() else { return };
        let (process, node_offset, timeouts, follow_up_to) =
            (*process, *node_offset, *timeouts, *follow_up_to);
        let is_health_check = self.is_health_check(plan);
        let planned = self.planned(plan);
        let planned = if is_health_check { &self.health.in_this_round(planned) } else { planned };
        let ends = if self.recipe.keeps_asking { self.last_at } else { self.duration };
        let is_ordinary = !(planned.last || is_health_check) && self.order_of(planned).is_none();
        if is_ordinary && self.now > ends {
            // The client is behind its plan. Operations that are not part of the last phase are
            // skipped. One that a node has refused was sent before.
            self.metrics.count_unsent(u64::from(self.clients[usize::from(client)].refusals == 0));
            self.return_to_planned_node(client);
            self.schedule_next_request(client);
            return;
        }
        let node = self.node_to_ask(planned, node_offset, is_ordinary);
        let stamp = Stamp { order: self.order, at: Time::from_nanos(self.now) };
        let ask = follow_up_to.map_or(Ask::Planned(planned), Ask::FollowUp);
        let Some(operation) = self.cluster.operations_mut().invoke(ask, node, process, stamp)
        else {
            self.schedule_next_request(client);
            return;
        };
        self.order += 1;
        self.clients[usize::from(client)].open = Some(operation);
        if is_ordinary {
            if let Some(meter) = &mut self.meter {
                meter.tries(self.now, true);
            }
            self.count_request(operation);
        }
        let lane = self.recorder.lane(process);
        let event = self.recorder.event(self.now, lane, NO_EVENT, EventKind::Invoke { operation });
        let message = self.recorder.request(operation);
        let kind = EventKind::Send { to: node.0, message, source: None };
        let sent = self.recorder.event(self.now, lane, event, kind);
        self.operations.push(Invocation {
            client,
            node,
            plan,
            begun: self.now,
            ended: None,
            answered: None,
            event,
            is_evidence: false,
        });
        let timeout = match is_health_check {
            true => self.health.timeout(),
            false => nanos(self.recipe.config.timeout).saturating_mul(1 << timeouts.min(8)),
        };
        self.events.push(self.now.saturating_add(timeout), NO_EVENT, Due::TimeOut { operation });
        self.input(node, Input::Request(operation), sent);
    }

    /// The node that a client asks, after so many nodes have refused it.
    fn node_to_ask(&self, planned: &Planned, offset: u16, is_ordinary: bool) -> NodeId {
        let nodes = self.recipe.config.nodes;
        let from = |step| NodeId((planned.node.0 + offset + step) % nodes);
        // In the end, clients know which nodes never return.
        let is_there = |node: &NodeId| is_ordinary || !self.recipe.gone.contains(node);
        let usual = || (0..nodes).map(from).find(is_there).unwrap_or(planned.node);
        self.node_in_service(planned, offset).unwrap_or_else(usual)
    }

    pub(super) fn reply(
        &mut self,
        node: NodeId,
        operation: OperationId,
        answer: Slot,
        kind: AnswerKind,
        source: Option<&'static Location<'static>>,
        cause: Cause,
    ) {
        let at = self.time();
        let boot = self.hosts[node.index()].boot;
        let invocation = &mut self.operations[operation.index()];
        let twice = invocation.answered == Some((node, boot));
        invocation.answered = Some((node, boot));
        let open = invocation.ended.is_none();
        let lane = self.client_lane(operation);
        let (message, source) = (self.recorder.answer(answer), self.recorder.source(source));
        let send = EventKind::Send { to: lane, message, source };
        let sent = self.recorder.event(self.now, node.0, cause, send);
        let deliver = EventKind::Deliver { from: node.0, message };
        let delivered = self.recorder.event(self.now, lane, sent, deliver);
        if twice {
            let request = self.cluster.operations().describe(operation).request;
            self.report(
                Finding::new(
                    "NODE-REPLY-TWICE",
                    format!("{node} answered {request} twice, the second time at {at}"),
                )
                .operations([operation])
                .events(event_id(sent)),
            );
        }
        if open {
            self.complete(operation, Some((answer, kind)), delivered);
            if kind == AnswerKind::Ok {
                self.watch(node, Event::Answer);
                self.check_mandate(node, operation, sent);
            }
        } else if kind == AnswerKind::Ok && self.users.is_none() {
            self.watch_for_standstill(operation, kind);
        }
    }

    /// Reports an answer to a request that no client has sent.
    pub(super) fn report_unknown_reply(
        &mut self,
        node: NodeId,
        source: Option<&'static Location<'static>>,
    ) {
        let line = source.map(|at| format!(", in {}:{}", file_of(at), at.line()));
        let (at, line) = (self.time(), line.unwrap_or_default());
        let sentence = format!("at {at}, {node} answered a request that no client had sent{line}");
        self.report(Finding::new("NODE-REPLY-UNKNOWN", sentence));
    }

    /// Ends an operation that has no answer yet.
    pub(super) fn on_timeout(&mut self, operation: OperationId) {
        if self.operations[operation.index()].ended.is_none() {
            self.complete(operation, None, NO_EVENT);
        }
    }

    /// Ends an operation, with an answer or without one.
    fn complete(
        &mut self,
        operation: OperationId,
        answer: Option<(Slot, AnswerKind)>,
        cause: Cause,
    ) {
        let stamp = Stamp { order: self.order, at: self.time() };
        self.order += 1;
        self.cluster.operations_mut().complete(operation, stamp, answer.map(|(slot, _)| slot));
        let invocation = &mut self.operations[operation.index()];
        invocation.ended = Some(self.now);
        let Invocation { client, begun, event: invoked, .. } = *invocation;
        let lane = self.client_lane(operation);
        let cause = if cause == NO_EVENT { invoked } else { cause };
        self.recorder.event(self.now, lane, cause, EventKind::Complete { operation });
        let kind = answer.map_or(AnswerKind::Indefinite, |(_, kind)| kind);
        if client == USER {
            self.operations[operation.index()].is_evidence = true;
            self.count_outcome(operation, kind, self.now - begun);
            self.end_try(operation, kind, self.fate(operation, answer.is_some()));
        } else {
            self.continue_client(operation, kind, answer.is_some());
        }
    }

    fn fate(&self, operation: OperationId, is_answered: bool) -> Fate {
        match is_answered {
            true if self.cluster.operations().is_served(operation) => Fate::Served,
            true => Fate::Refused,
            false => Fate::TimedOut,
        }
    }

    /// Lets a client go on after its operation has ended.
    fn continue_client(&mut self, operation: OperationId, kind: AnswerKind, is_answered: bool) {
        let Invocation { client, plan, begun, .. } = self.operations[operation.index()];
        let (last, order) = (self.planned(plan).last, self.order_of(self.planned(plan)));
        let is_health_check = self.is_health_check(plan);
        let is_ordinary = !(last || is_health_check) && order.is_none();
        let asks_next = is_ordinary && self.asks_next_node(client, kind);
        if asks_next && self.finds_leader {
            // The search for the leader belongs to the operation that follows.
            self.metrics.operations -= 1;
            self.metrics.updates -= u64::from(!self.cluster.operations().is_query(operation));
        } else if is_ordinary {
            self.count_outcome(operation, kind, self.now - begun);
            let fate = self.meter.is_some().then(|| self.fate(operation, is_answered));
            if let (Some(meter), Some(fate)) = (&mut self.meter, fate) {
                meter.ends(fate, begun, begun, self.now);
            }
        }
        if is_ordinary && !asks_next {
            self.operations[operation.index()].is_evidence = true;
            self.watch_for_standstill(operation, kind);
        }
        let clients = u32::try_from(self.clients.len()).unwrap_or(u32::MAX);
        let state = &mut self.clients[usize::from(client)];
        state.open = None;
        if kind == AnswerKind::Indefinite {
            // The outcome is unknown, so the client's process has ended [jepsen]. The client
            // continues as a new process.
            let next = ProcessId(state.process.0 + clients);
            state.process = self.users.as_mut().map_or(next, |users| users.new_process());
        }
        let refused = kind == AnswerKind::Definite { retry: true };
        if is_health_check {
            self.complete_health_check(client, plan, operation, kind);
        } else if last && (refused || kind == AnswerKind::Indefinite) {
            // After a refusal ("not now"), the client sends the request to the next node. Real
            // clients find the leader in this way.
            let moves_on = refused || self.finds_leader;
            state.node_offset =
                (state.node_offset + u16::from(moves_on)) % self.recipe.config.nodes;
            state.timeouts += u32::from(!refused);
            state.plans.push_front(plan);
            self.events.push(self.now + RETRY_AFTER, NO_EVENT, Due::Request { client });
        } else if asks_next || (order.is_some() && kind != AnswerKind::Ok) {
            // In the last phase, the operator has as much patience with a slow cluster as a client.
            state.timeouts += u32::from(!is_answered && order.is_some() && begun > self.last_at);
            state.plans.push_front(plan);
            let pause = if self.finds_leader { NEXT_NODE_AFTER } else { RETRY_AFTER };
            self.events.push(self.now + pause, NO_EVENT, Due::Request { client });
        } else if last && self.cluster.operations().has_follow_up(operation) {
            state.follow_up_to = Some(operation);
            state.plans.push_front(plan);
            self.events.push(self.now + FOLLOW_UP_AFTER, NO_EVENT, Due::Request { client });
        } else {
            state.follow_up_to = None;
            if order.is_some() {
                self.events.push(self.now, NO_EVENT, Due::Ordered { plan });
            }
            self.schedule_next_request(client);
        }
    }

    /// How the operations that count as evidence have ended.
    pub(super) fn successes(&self) -> Successes {
        let operations = (0..).map(OperationId).zip(&self.operations);
        let counted = operations.filter(|(_, invocation)| invocation.is_evidence).map(|(id, _)| id);
        self.cluster.operations().successes(&Vec::from_iter(counted))
    }

    pub(super) fn count_request(&mut self, operation: OperationId) {
        self.metrics.operations += 1;
        self.metrics.updates += u64::from(!self.cluster.operations().is_query(operation));
        if let Some(timeline) = &mut self.timeline {
            timeline.on_request(self.now);
        }
    }

    fn count_outcome(&mut self, operation: OperationId, kind: AnswerKind, took: u64) {
        match kind {
            AnswerKind::Ok => {
                self.metrics.ok += 1;
                let writes = !self.cluster.operations().is_query(operation);
                self.metrics.written += u64::from(writes);
                self.metrics.latency.record(took);
                if let Some(timeline) = &mut self.timeline {
                    timeline.on_success(self.now, took);
                    if writes {
                        timeline.on_written(self.now, took);
                    }
                }
            }
            AnswerKind::Definite { .. } => self.metrics.failed += 1,
            AnswerKind::Indefinite => self.metrics.unknown += 1,
        }
    }

    /// Whether no client has anything left to ask, not even in the health check.
    pub(super) fn is_done(&self) -> bool {
        self.health.is_over() && self.is_idle()
    }

    /// Whether no client waits for an answer or has a plan left.
    fn is_idle(&self) -> bool {
        self.clients.iter().all(|client| client.open.is_none() && client.plans.is_empty())
            && self.users.as_ref().is_none_or(|users| users.are_gone())
    }

    /// Returns the plan with this number. The plans of the health check follow the ordinary ones.
    pub(super) fn planned(&self, plan: u32) -> &'a Planned {
        let (recipe, at) = (self.recipe, plan as usize);
        let health_check = || &recipe.health_check[at - recipe.operations.len()];
        recipe.operations.get(at).unwrap_or_else(health_check)
    }

    pub(super) fn client_lane(&mut self, operation: OperationId) -> u16 {
        match self.operations[operation.index()].client {
            USER => self.recorder.lane_of_users(),
            client => self.recorder.lane(self.clients[usize::from(client)].process),
        }
    }
}

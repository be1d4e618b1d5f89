//! The record of a run: the history of the clients, and the events for diagrams.
//!
//! RULES       One counter gives the order of requests and answers. It is read before the first
//!             byte of a request is written, and after the last byte of an answer was read. So the
//!             recorded time of an operation contains the time in which the servers executed it.

use std::time::Instant;

use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{
    Described, Event, EventKind, Fingerprint, History, Lane, LaneKind, NodeId, Operation,
    OperationId, Outcome, ProcessId, Stamp, Time, Trace,
};

/// The record during the run.
#[derive(Debug)]
pub(super) struct Record {
    started: Instant,
    history: History<LinKv>,
    trace: Trace,
    order: u32,
    /// The number of servers, and of client processes.
    servers: u16,
    processes: u32,
}

impl Record {
    pub(super) fn new(servers: u16) -> Self {
        let lane = |node: NodeId| Lane { name: node.to_string(), kind: LaneKind::Node };
        let lanes = NodeId::all(servers).map(lane).collect();
        Self {
            started: Instant::now(),
            history: History::default(),
            trace: Trace { lanes, ..Trace::default() },
            order: 0,
            servers,
            processes: 0,
        }
    }

    pub(super) fn now(&self) -> Time {
        Time::ZERO + self.started.elapsed()
    }

    /// The history so far.
    pub(super) const fn history(&self) -> &History<LinKv> {
        &self.history
    }

    /// The operations so far.
    pub(super) fn operations(&self) -> &[Operation<LinKv>] {
        &self.history.operations
    }

    /// A new client process.
    pub(super) fn process(&mut self) -> ProcessId {
        let process = ProcessId(self.processes);
        self.processes += 1;
        if self.trace.lanes.len() < usize::from(u16::MAX) {
            self.trace.lanes.push(Lane { name: process.to_string(), kind: LaneKind::Client });
        }
        process
    }

    fn lane(&self, process: ProcessId) -> u16 {
        let lane = u32::from(self.servers).saturating_add(process.0);
        u16::try_from(lane).unwrap_or(u16::MAX).min(u16::MAX - 1)
    }

    fn stamp(&mut self) -> Stamp {
        self.order += 1;
        Stamp { order: self.order, at: self.now() }
    }

    /// A client begins an operation.
    pub(super) fn invoke(
        &mut self,
        process: ProcessId,
        node: NodeId,
        request: Request,
        last: bool,
    ) -> OperationId {
        let operation = OperationId(u32::try_from(self.history.operations.len()).unwrap_or(0));
        let invoked = self.stamp();
        let (completed, outcome) = (None, Outcome::Unknown);
        self.history.operations.push(Operation {
            process,
            node,
            request,
            invoked,
            completed,
            outcome,
            last,
        });
        let lane = self.lane(process);
        self.note(lane, EventKind::Invoke { operation });
        operation
    }

    /// A client gets an answer, or gives up.
    pub(super) fn complete(&mut self, id: OperationId, outcome: Outcome<Response>) {
        let completed = self.stamp();
        let operation = &mut self.history.operations[id.index()];
        (operation.completed, operation.outcome) = (Some(completed), outcome);
        let lane = self.lane(self.history.operations[id.index()].process);
        self.note(lane, EventKind::Complete { operation: id });
    }

    /// Something happens to a server.
    pub(super) fn event(&mut self, node: NodeId, kind: EventKind) {
        self.note(node.0, kind);
    }

    fn note(&mut self, lane: u16, kind: EventKind) {
        let at = self.now();
        self.trace.events.push(Event { at, lane, cause: None, kind });
    }

    /// A text for an event.
    pub(super) fn text(&mut self, text: impl Into<String>) -> u32 {
        self.trace.texts.push(text.into());
        u32::try_from(self.trace.texts.len() - 1).unwrap_or(u32::MAX)
    }

    pub(super) fn finish(self) -> (History<LinKv>, Trace) {
        let Self { history, mut trace, .. } = self;
        trace.operations = Described::all(&history);
        trace.digest = Fingerprint::of(&trace.events).0;
        (history, trace)
    }
}

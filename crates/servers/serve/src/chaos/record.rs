//! The record of a run: the history of the clients, and the events for diagrams.
//!
//! RULES       One counter gives the order of requests and answers. It is read before the first
//!             byte of a request is written, and after the last byte of an answer was read. So the
//!             recorded time of an operation contains the time in which the servers executed it.

use std::any::Any;
use std::time::Instant;

use splitbrain_core::workload::Workload;
use splitbrain_core::{
    Described, Event, EventKind, Fingerprint, History, Lane, LaneKind, NodeId, OperationId,
    ProcessId, Stamp, Time, Trace,
};

use super::traffic::{Traffic, Typed};

/// The record during the run.
pub(super) struct Record {
    started: Instant,
    pub(super) traffic: Box<dyn Traffic>,
    operations: u32,
    trace: Trace,
    order: u32,
    /// The number of servers, and of client processes.
    servers: u16,
    processes: u32,
}

impl Record {
    pub(super) fn new(servers: u16, traffic: Box<dyn Traffic>) -> Self {
        let lane = |node: NodeId| Lane { name: node.to_string(), kind: LaneKind::Node };
        let lanes = NodeId::all(servers).map(lane).collect();
        Self {
            started: Instant::now(),
            traffic,
            operations: 0,
            trace: Trace { lanes, ..Trace::default() },
            order: 0,
            servers,
            processes: 0,
        }
    }

    pub(super) fn now(&self) -> Time {
        Time::ZERO + self.started.elapsed()
    }

    /// The number of operations so far.
    pub(super) const fn operations(&self) -> usize {
        self.operations as usize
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

    /// A client begins an operation, and writes its request.
    pub(super) fn invoke(
        &mut self,
        client: usize,
        process: ProcessId,
        node: NodeId,
        to: &mut Vec<u8>,
    ) -> OperationId {
        let (operation, invoked) = (OperationId(self.operations), self.stamp());
        self.operations += 1;
        self.traffic.ask(client, (process, node), invoked, to);
        self.note(self.lane(process), EventKind::Invoke { operation });
        operation
    }

    /// A client has got an answer, or gives up.
    pub(super) fn complete(&mut self, client: usize, process: ProcessId, operation: OperationId) {
        let completed = self.stamp();
        self.traffic.complete(client, operation, completed);
        self.note(self.lane(process), EventKind::Complete { operation });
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

    pub(super) fn finish<W: Workload>(self) -> (History<W>, Trace) {
        let (traffic, mut trace): (Box<dyn Any>, _) = (self.traffic, self.trace);
        let history = traffic.downcast::<Typed<W>>().expect("a run keeps its workload").history;
        trace.operations = Described::all(&history);
        trace.digest = Fingerprint::of(&trace.events).0;
        (history, trace)
    }
}

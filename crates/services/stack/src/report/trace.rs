//! A record as a trace, for `diagram.svg` and the formats of `splitbrain convert`.

use std::collections::BTreeMap;

use splitbrain_core::{
    Described, DropReason, Event, EventId, EventKind, Lane, LaneKind, MessageId, MessageText,
    NodeId, OperationId, ProcessId, SharedSort, Time, Trace,
};
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_run::record::{Entry, EntryKind, Operation, Record};

use super::rows::returned_value;

struct Builder<'a> {
    system: &'a System,
    record: &'a Record,
    trace: Trace,
    lanes: BTreeMap<HostId, u16>,
    /// Each call's message in flight: its send event, its ID and its receiver.
    flights: BTreeMap<CallId, (EventId, MessageId, u16)>,
    /// The last input of each lane, and the beginning of the last fault.
    inputs: BTreeMap<u16, EventId>,
    fault: Option<EventId>,
}

fn number(count: impl Into<usize>) -> u32 {
    u32::try_from(count.into()).unwrap_or(u32::MAX)
}

/// Returns the trace, and the event for each log entry that it includes.
pub(super) fn trace(system: &System, record: &Record) -> (Trace, BTreeMap<usize, EventId>) {
    let (flights, inputs, lanes, mut trace) = <(_, _, BTreeMap<_, _>, Trace)>::default();
    trace.digest = record.digest.unwrap_or(0);
    let mut builder = Builder { system, record, trace, lanes, flights, inputs, fault: None };
    let is_used = |host: &HostId| record.entries.iter().any(|it| it.host == *host);
    // Services are drawn between their clients and their databases.
    let mut machines = Vec::from_iter(system.hosts_in(Role::Machine));
    machines.shared_sort_by_key(|host| !system.program(*host).is_service());
    machines.extend(system.hosts_in(Role::Deploy).filter(is_used));
    let machines = machines.into_iter().map(|host| (host, LaneKind::Node));
    let clients =
        system.hosts_in(Role::Client).filter(is_used).map(|host| (host, LaneKind::Client));
    for (lane, (host, kind)) in (0..).zip(machines.chain(clients)) {
        builder.lanes.insert(host, lane);
        builder.trace.lanes.push(Lane { name: system.name(host).into(), kind });
    }
    builder.trace.operations = record.operations.iter().map(|it| builder.operation(it)).collect();
    let events =
        record.entries.iter().enumerate().filter_map(|(at, it)| Some((at, builder.add(it)?)));
    let events = events.collect();
    (builder.trace, events)
}

impl Builder<'_> {
    fn time(&self, at: u64) -> Time {
        Time::from_nanos(at - self.record.begin)
    }

    fn operation(&self, operation: &Operation) -> Described {
        let lane = |host: &HostId| self.lanes.get(host).copied().unwrap_or(0);
        let machines = self.trace.lanes.iter().filter(|it| it.kind == LaneKind::Node).count();
        let call = operation.calls.last().map(|it| &self.record.calls[*it]);
        Described {
            process: ProcessId(u32::from(lane(&operation.host)).saturating_sub(number(machines))),
            node: NodeId(call.map_or(0, |it| lane(&it.to))),
            request: operation.text(),
            answer: returned_value(operation).unwrap_or_default(),
            invoked: self
                .time(operation.invoked.or(operation.completed).unwrap_or(self.record.begin)),
            completed: operation.completed.map(|it| self.time(it)),
            end: operation.end(),
        }
    }

    fn text(&mut self, text: &str) -> u32 {
        self.trace.texts.push(text.into());
        number(self.trace.texts.len() - 1)
    }

    fn add(&mut self, entry: &Entry) -> Option<EventId> {
        let (id, lane) = (EventId(number(self.trace.events.len())), *self.lanes.get(&entry.host)?);
        let input = self.inputs.get(&lane).copied();
        let (kind, cause) = match &entry.kind {
            EntryKind::RequestSent(call) => (self.send(*call, false)?, input),
            EntryKind::ResponseSent(call) => (self.send(*call, true)?, input),
            EntryKind::RequestReceived(call) | EntryKind::ResponseReceived(call) => {
                let (sent, message, _) = self.flights.remove(call)?;
                self.inputs.insert(lane, id);
                (
                    EventKind::Deliver { from: self.trace.events[sent.index()].lane, message },
                    Some(sent),
                )
            }
            EntryKind::Dropped(call) => {
                let (sent, message, to) = self.flights.remove(call)?;
                (EventKind::Drop { to, message, reason: DropReason::Loss }, Some(sent))
            }
            EntryKind::Invoked(at) => {
                self.inputs.insert(lane, id);
                (EventKind::Invoke { operation: OperationId(number(*at)) }, None)
            }
            EntryKind::Completed(at) => {
                (EventKind::Complete { operation: OperationId(number(*at)) }, input)
            }
            EntryKind::Log(text, _) => (EventKind::Note { text: self.text(text) }, input),
            EntryKind::Fault { fault, .. } => {
                let text = self.text(&entry.describe(self.system)?);
                self.fault = Some(id);
                (EventKind::FaultBegin { injection: number(*fault), text }, None)
            }
            EntryKind::FaultEnded { fault, .. } => {
                (EventKind::FaultEnd { injection: number(*fault) }, None)
            }
            EntryKind::Deploy(_) | EntryKind::Promoted(_) | EntryKind::Trial(_) => {
                (EventKind::Note { text: self.text(&entry.describe(self.system)?) }, self.fault)
            }
            EntryKind::Restarted => (EventKind::Start, None),
            EntryKind::Exited(cause) => {
                let why = self.text(&cause.describe());
                (EventKind::Crash { why, lost: 0 }, self.fault.filter(|_| !cause.is_notable()))
            }
            EntryKind::WritesLost(writes) => {
                (EventKind::Note { text: self.text(&format!("loses {writes} writes")) }, self.fault)
            }

            EntryKind::Paused => (EventKind::Pause, self.fault),
            EntryKind::Resumed => (EventKind::Resume, None),
        };
        self.trace.events.push(Event { at: self.time(entry.at), lane, cause, kind });
        Some(id)
    }

    fn send(&mut self, at: CallId, is_response: bool) -> Option<EventKind> {
        let call = Some(&self.record.calls[at]).filter(|it| !it.is_housekeeping())?;
        let [from, to] = [*self.lanes.get(&call.from)?, *self.lanes.get(&call.to)?];
        let signature = &call.kind.signature;
        let (to, label, body) = match call.response.as_ref().filter(|_| is_response) {
            Some(response) => {
                let status = response.text.get(..3).filter(|_| signature.is_http());
                (from, status.unwrap_or("response").to_owned(), &response.text)
            }
            None => (
                to,
                signature.commit.map_or_else(|| signature.to_string(), String::from),
                &call.text,
            ),
        };
        let message = MessageId(number(self.trace.messages.len()));
        self.trace.messages.push(MessageText { label, body: body.clone() });
        self.flights.insert(at, (EventId(number(self.trace.events.len())), message, to));
        Some(EventKind::Send { to, message, source: None })
    }
}

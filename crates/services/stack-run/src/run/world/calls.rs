//! Matches responses to requests, and guesses which incoming request caused each outgoing call.
//!
//! In a simulated server with a thread for each request, the thread decides. Otherwise, a call that
//! shares an ID with a request in progress belongs to that request, and so does the rest of its
//! transaction. Any other call belongs to the request behind the program's most recent input.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use litemap::LiteMap;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, ConnectionId, HostId, OperationId, ProgramId, Side};
use splitbrain_stack_model::messages::http::action;
use splitbrain_stack_model::protocol::{
    CallClass, ConnectionDecoder, Flow, Outcome, ProtocolEvent, Request, Resource, Response,
    Signature, StreamId, is_tls_request,
};
use splitbrain_stack_model::recipe::patterns::Patterns;
use splitbrain_stack_model::time::MS;
use typed_index_collections::TiVec;

use super::network::Endpoint;
use super::threads::Threads;
use crate::record::{
    Call, CallKind, EntryKind, Line, NO_RESPONSE, Operation, Record, Step, values,
};

/// For how long a program's output is attributed to its last input.
const AFTER_INPUT: u64 = 25 * MS;
/// The same, once it has reacted to that input with a call or a response.
const AFTER_OUTPUT: u64 = MS / 2;
/// How many of a program's latest requests and deliveries may be the cause of a call.
const CANDIDATES_MAX: usize = 16;
const REFUSALS_BEFORE_PACING: u32 = 8;

pub(crate) struct CallTracker<'a> {
    system: &'a System,
    patterns: &'a Patterns,
    connections: LiteMap<ConnectionId, Connection>,
    hosts: TiVec<HostId, Activity>,
}

#[derive(Default)]
struct Connection {
    hosts: [HostId; 2],
    /// The program that the caller asked for. After a failover, another one serves it.
    named: ProgramId,
    decoder: ConnectionDecoder,
    is_connecting: bool,
    opened: u64,
    /// Whether the last thing that the caller sent was a request for TLS.
    awaits_tls: bool,
    /// The calls that the server has not responded to.
    pending: VecDeque<(StreamId, CallId)>,
    /// The calls that the caller is still waiting for.
    awaited: BTreeSet<CallId>,
    /// The most recent call with a response, overall and on each stream.
    last_response: Option<CallId>,
    last_on_stream: LiteMap<StreamId, CallId>,
    /// The request that made the caller connect.
    opened_for: Option<CallId>,
    /// The caller's thread that last wrote to it.
    writer: Option<i32>,
}

/// What a program has done since it started.
#[derive(Default)]
struct Activity {
    /// The requests that it has received and not responded to.
    in_progress: BTreeSet<CallId>,
    threads: Threads,
    /// The one that it is probably working on, and when that guess expires.
    current: Option<(CallId, u64)>,
    /// The latest messages that a broker has delivered to it, newest first.
    deliveries: VecDeque<CallId>,
    calls: Vec<CallId>,
    /// Those that may not have ended yet.
    in_flight: Vec<CallId>,
    /// Its calls since it last printed an operation.
    unclaimed: Vec<CallId>,
    /// How many connections in a row each host has refused.
    refusals: LiteMap<HostId, u32>,
    /// The open operation of each of its `process` values.
    operations: BTreeMap<String, OperationId>,
}

impl<'a> CallTracker<'a> {
    pub(super) fn new(system: &'a System, patterns: &'a Patterns) -> Self {
        let hosts = system.hosts.iter().map(|_| Activity::default()).collect();
        Self { system, patterns, connections: LiteMap::new(), hosts }
    }

    pub(super) fn on_boot(&mut self, host: HostId) {
        let previous = std::mem::take(&mut self.hosts[host]);
        if self.system.program(host).repeats {
            self.hosts[host].refusals = previous.refusals;
        }
    }

    /// The calls that a host has made since it started.
    pub(crate) fn made_by(&self, host: HostId) -> &[CallId] {
        &self.hosts[host].calls
    }

    /// The connections that a host has opened, each with its start time.
    pub(crate) fn opened_by(&self, host: HostId) -> impl Iterator<Item = (ConnectionId, u64)> {
        let own = self.connections.iter().filter(move |it| it.1.hosts[Side::Caller] == host);
        own.map(|(id, connection)| (*id, connection.opened))
    }

    /// Whether the caller asked a preset for TLS, and did not continue without it.
    pub(crate) fn was_denied_tls(&self, id: ConnectionId) -> bool {
        let Connection { awaits_tls, named, .. } = self.connections[&id];
        awaits_tls && self.system.programs[named].preset.is_some()
    }

    /// The calls that a host is still waiting for.
    pub(crate) fn in_flight(&mut self, record: &Record, host: HostId) -> &[CallId] {
        let calls = &mut self.hosts[host].in_flight;
        calls.retain(|it| record.calls[*it].ended.is_none());
        calls
    }

    /// If nobody is waiting on a connection, its last call.
    pub(crate) fn idle_since(&self, id: ConnectionId) -> Option<CallId> {
        let connection = &self.connections[&id];
        connection.last_response.filter(|_| {
            connection.awaited.is_empty()
                && connection.pending.is_empty()
                && !connection.decoder.is_mid_response()
        })
    }

    /// Whether a caller is waiting for a response from this host.
    pub(crate) fn is_serving(&self, record: &Record, host: HostId) -> bool {
        self.hosts[host].in_progress.iter().any(|it| record.calls[*it].ended.is_none())
    }

    /// The first call without a response, unless the connection cannot be decoded.
    pub(super) fn oldest_pending(&self, id: ConnectionId) -> Option<CallId> {
        let Connection { decoder, pending, .. } = &self.connections[&id];
        decoder.protocol().and(pending.front()).map(|it| it.1)
    }

    pub(crate) fn pending_count(&self, id: ConnectionId) -> usize {
        self.connections[&id].pending.len()
    }

    /// The call that a connection's server has not responded to, if there is exactly one.
    pub(super) fn only_pending(&self, id: ConnectionId) -> Option<CallId> {
        let pending = &self.connections.get(&id)?.pending;
        pending.front().filter(|_| pending.len() == 1).map(|it| it.1)
    }

    /// For each event that was just decoded, the offset of the byte that completed it.
    pub(super) fn last_bytes(&self, id: ConnectionId) -> &[u64] {
        &self.connections[&id].decoder.last_bytes
    }

    /// The request that a host is probably working on.
    pub(super) fn current_request(&self, now: u64, host: HostId) -> Option<CallId> {
        let (request, expiry) = self.hosts[host].current?;
        (now <= expiry).then_some(request)
    }

    /// Whether to slow down a host's connections. Retrying without a pause would otherwise cost
    /// a lot of CPU time for very little simulated time.
    pub(super) fn needs_pacing(&self, from: HostId, to: HostId) -> bool {
        self.hosts[from].refusals.get(&to).is_some_and(|&count| count >= REFUSALS_BEFORE_PACING)
    }

    pub(super) fn is_connecting(&self, id: ConnectionId) -> bool {
        self.connections[&id].is_connecting
    }

    pub(super) fn on_connect(
        &mut self,
        now: u64,
        id: ConnectionId,
        hosts: [HostId; 2],
        named: ProgramId,
    ) {
        let connection = Connection {
            hosts,
            decoder: ConnectionDecoder::new(self.system.program(hosts[Side::Callee]).protocol),
            named,
            is_connecting: true,
            opened: now,
            opened_for: self.current_request(now, hosts[Side::Caller]),
            ..Connection::default()
        };
        self.connections.insert(id, connection);
    }

    pub(super) fn on_established(&mut self, now: u64, id: ConnectionId) {
        self.connection(id).is_connecting = false;
        let Connection { hosts: [caller, callee], opened_for, .. } = self.connections[&id];
        self.hosts[caller].refusals.remove(&callee);
        self.on_input(now, caller, opened_for);
    }

    pub(super) fn on_thread(&mut self, (id, side): Endpoint, thread: i32) {
        let connection = self.connections.get_mut(&id);
        let Some(Connection { writer, pending, hosts, .. }) = connection else { return };
        if side == Side::Caller {
            return *writer = Some(thread);
        }
        let Activity { in_progress, threads, .. } = &mut self.hosts[hosts[side]];
        for (_, request) in pending.iter().filter(|it| in_progress.contains(&it.1)) {
            threads.on_read(*request, thread);
        }
    }

    pub(super) fn decode(&mut self, (id, from): Endpoint, bytes: &[u8]) -> Vec<ProtocolEvent> {
        if from == Side::Caller {
            self.connection(id).awaits_tls = is_tls_request(bytes);
        }
        self.connection(id).decoder.feed(from, bytes)
    }

    /// Records an event, and returns the call whose request or response is now in flight.
    pub(super) fn on_sent(
        &mut self,
        record: &mut Record,
        id: ConnectionId,
        event: ProtocolEvent,
    ) -> Option<CallId> {
        let caller = self.connections[&id].hosts[Side::Caller];
        match event {
            ProtocolEvent::Request(request) if request.flow == Flow::Delivery => {
                // A delivery starts background work, whichever request the broker handled last.
                let call = self.add(record, (id, Side::Callee), request);
                record.calls[call].parent = None;
                Some(call)
            }
            ProtocolEvent::Request(request) => {
                let (stream, parent) = (request.stream, self.parent(record, id, &request.text));
                let call = self.add(record, (id, Side::Caller), request);
                record.calls[call].parent = parent;
                self.on_output(record.now, caller);
                if record.calls[call].flow == Flow::RoundTrip {
                    self.connection(id).pending.push_back((stream, call));
                }
                self.connection(id).awaited.insert(call);
                Some(call)
            }
            ProtocolEvent::Response(response) => self.on_response(record, id, response),
            ProtocolEvent::LateError(error) => {
                let call = *self.connections[&id].last_on_stream.get(&error.stream)?;
                record.calls[call].response = Some(error);
                None
            }
            ProtocolEvent::Cancelled(stream) => {
                let call = self.take_pending(id, stream);
                let Connection { awaited, last_on_stream, .. } = self.connection(id);
                let call = awaited.take(call.as_ref().or(last_on_stream.get(&stream))?)?;
                record.calls[call].ended = Some(record.now);
                None
            }
            ProtocolEvent::ResponseBody(stream, text) => {
                let call = *self.connections[&id].last_on_stream.get(&stream)?;
                record.calls[call].response.as_mut()?.text = text;
                None
            }
            ProtocolEvent::Push(text) => {
                let push = Request::new(Signature::verb("push"), text, CallClass::Control);
                Some(self.add(record, (id, Side::Callee), push))
            }
            ProtocolEvent::Secret(secret) => {
                record.secrets.add(&secret);
                None
            }
        }
    }

    /// A call's request or response arrives at this endpoint.
    pub(super) fn on_delivered(&mut self, record: &mut Record, (id, side): Endpoint, call: CallId) {
        let (host, now) = (self.connections[&id].hosts[side], record.now);
        if record.calls[call].flow != Flow::RoundTrip {
            self.on_message(record, id, call);
        } else if side == Side::Callee || record.calls[call].response.is_none() {
            self.on_input(now, host, Some(call));
            self.hosts[host].in_progress.extend((side == Side::Callee).then_some(call));
            record.log(host, EntryKind::RequestReceived(call));
        } else if self.connection(id).awaited.remove(&call) {
            (record.calls[call].ended, record.calls[call].is_delivered) = (Some(now), true);
            self.on_input(now, host, record.calls[call].parent);
            record.log(host, EntryKind::ResponseReceived(call));
        } else {
            record.log(record.calls[call].to, EntryKind::Dropped(call));
        }
    }

    /// The caller closes a connection. Right after a request, a FIN is only a half-close.
    pub(super) fn on_caller_close(
        &mut self,
        record: &mut Record,
        id: ConnectionId,
        is_reset: bool,
    ) {
        let is_abandoned = |it: &CallId| is_reset || record.calls[*it].sent + 20 * MS < record.now;
        for call in Vec::from_iter(self.connection(id).awaited.extract_if(.., is_abandoned)) {
            record.calls[call].ended = Some(record.now);
        }
        self.fail_connect(record, id, NO_RESPONSE);
    }

    /// Sets the outcome of the last response on a connection, whatever its status.
    pub(super) fn set_outcome(&self, record: &mut Record, id: ConnectionId, outcome: Outcome) {
        if let Some(call) = self.connections[&id].last_response
            && let Some(response) = &mut record.calls[call].response
        {
            response.set_outcome(outcome);
        }
    }

    /// The caller sees its connection close.
    pub(super) fn on_disconnect(&mut self, record: &mut Record, id: ConnectionId) {
        let connection = self.connection(id);
        let truncated = connection.last_response.filter(|_| connection.decoder.is_mid_response());
        for call in std::mem::take(&mut connection.awaited).into_iter().chain(truncated) {
            let call = &mut record.calls[call];
            (call.ended, call.is_delivered) = (Some(record.now), false);
            self.on_input(record.now, call.from, call.parent);
        }
        self.fail_connect(record, id, "refused");
    }

    /// Records a failed `connect` call, if the connection was never established.
    pub(super) fn fail_connect(&mut self, record: &mut Record, id: ConnectionId, reason: &str) {
        if !std::mem::take(&mut self.connection(id).is_connecting) {
            return;
        }
        let id = self.add(record, (id, Side::Caller), Request::housekeeping("connect"));
        let call = &mut record.calls[id];
        call.response = Some(Response::new(reason.into(), Outcome::Failed));
        (call.ended, call.is_delivered) = (Some(record.now), true);
        let callee = call.to;
        *self.hosts[call.from].refusals.entry(callee).or_default() += 1;
        record.log(callee, EntryKind::RequestReceived(id));
        record.log(callee, EntryKind::ResponseSent(id));
    }

    /// Records a file operation that is about to happen. Its payload is the file's name.
    pub(super) fn on_file_operation(
        &self,
        record: &mut Record,
        host: HostId,
        thread: i32,
        request: Request,
    ) -> CallId {
        let Request { signature, text, payload, class, flow, .. } = request;
        let program = self.system.hosts[host].program;
        let parent = self.hosts[host].threads.request_of(thread);
        let id = record.calls.push_and_get_key(Call {
            from: host,
            to: host,
            connection: Call::DISK,
            kind: CallKind { from: program, to: program, signature },
            resource: Resource::Key(payload.concat()),
            is_blocking: false,
            flow,
            protocol: None,
            text,
            payload: [].into(),
            steps: Vec::new(),
            class,
            sent: record.now,
            response: None,
            final_effect: None,
            ended: None,
            is_delivered: false,
            parent: parent.or(self.current_request(record.now, host)),
            frames: Vec::new(),
            response_frames: Vec::new(),
            changes: Vec::new(),
        });
        record.log(host, EntryKind::RequestSent(id));
        id
    }

    pub(super) fn on_file_result(&mut self, record: &mut Record, id: CallId, response: Response) {
        let call = &mut record.calls[id];
        call.response = Some(response);
        call.ended = Some(record.now);
        call.is_delivered = true;
        self.on_input(record.now, call.from, call.parent);
    }

    /// Records an operation that a client printed. Returns `false` if it invokes one while the same
    /// `process` still has another open.
    pub(super) fn on_operation(&mut self, record: &mut Record, host: HostId, line: Line) -> bool {
        let (activity, process) = (&mut self.hosts[host], line.process.to_string());
        let (open, calls) =
            (activity.operations.remove(&process), std::mem::take(&mut activity.unclaimed));
        let new = |invoked, calls| Operation {
            host,
            invocation: line.clone(),
            completion: None,
            invoked,
            completed: None,
            calls,
        };
        if line.step == Step::Invoke {
            let id = record.operations.push_and_get_key(new(Some(record.now), Vec::new()));
            activity.operations.insert(process, id);
            record.log(host, EntryKind::Invoked(id));
            return open.is_none();
        }
        let matching = open.filter(|it| record.operations[*it].invocation.f == line.f);
        let id = matching.unwrap_or_else(|| record.operations.push_and_get_key(new(None, calls)));
        let operation = &mut record.operations[id];
        (operation.completion, operation.completed) = (Some(line), Some(record.now));
        record.log(host, EntryKind::Completed(id));
        true
    }

    fn on_response(
        &mut self,
        record: &mut Record,
        id: ConnectionId,
        response: Response,
    ) -> Option<CallId> {
        let call = self.take_pending(id, response.stream)?;
        let (connection, callee) = (self.connection(id), record.calls[call].to);
        connection.last_response = Some(call);
        connection.last_on_stream.insert(response.stream, call);
        record.set_response(call, response);
        self.on_output(record.now, callee);
        record.log(callee, EntryKind::ResponseSent(call));
        Some(call)
    }

    /// Removes the oldest call on a stream that the server has not responded to.
    fn take_pending(&mut self, id: ConnectionId, stream: StreamId) -> Option<CallId> {
        let Connection { pending, hosts, .. } = self.connection(id);
        let (_, call) = pending.remove(pending.iter().position(|it| it.0 == stream)?)?;
        let callee = hosts[Side::Callee];
        self.hosts[callee].in_progress.remove(&call);
        self.hosts[callee].threads.on_response(call);
        Some(call)
    }

    /// A request that gets no response has arrived, which counts as its success.
    fn on_message(&mut self, record: &mut Record, connection: ConnectionId, id: CallId) {
        record.set_response(id, Response::new("ok".into(), Outcome::Success));
        let call = &mut record.calls[id];
        (call.ended, call.is_delivered) = (Some(record.now), true);
        let receiver = call.to;
        if call.flow == Flow::Delivery {
            self.hosts[receiver].deliveries.push_front(id);
            self.hosts[receiver].deliveries.truncate(CANDIDATES_MAX);
        }
        self.connection(connection).awaited.remove(&id);
        self.on_input(record.now, receiver, Some(id));
        record.log(receiver, EntryKind::RequestReceived(id));
    }

    fn add(
        &mut self,
        record: &mut Record,
        (connection, side): Endpoint,
        request: Request,
    ) -> CallId {
        let Request { mut signature, text, payload, steps, class, is_blocking, flow, .. } = request;
        let [from, to] = [side, side.peer()].map(|it| self.connections[&connection].hosts[it]);
        let Connection { hosts: [caller, _], named, .. } = self.connections[&connection];
        let programs = [self.system.hosts[caller].program, named];
        let (resource, server) =
            (signature.resource, &self.system.programs[programs[side.peer()]].name);
        signature.resource = self.patterns.apply_redacted(server, &resource, &record.secrets);
        if signature.is_http() && self.system.program(to).is_service() {
            let url = text.split(' ').nth(1).unwrap_or("");
            signature.action = action(url, payload.first().map_or("", String::as_str));
            record.secrets.hide_in_call_name(&mut signature.action);
        }

        let id = record.calls.push_and_get_key(Call {
            from,
            to,
            connection,
            resource,
            is_blocking,
            flow,
            protocol: self.connections[&connection].decoder.protocol(),
            kind: CallKind { from: programs[side], to: programs[side.peer()], signature },
            text,
            payload: payload.into(),
            steps,
            class,
            sent: record.now,
            response: None,
            final_effect: None,
            ended: None,
            frames: Vec::new(),
            response_frames: Vec::new(),
            changes: Vec::new(),
            is_delivered: false,
            parent: self.current_request(record.now, from),
        });
        record.log(from, EntryKind::RequestSent(id));
        if side == Side::Caller {
            let activity = &mut self.hosts[from];
            activity.calls.push(id);
            activity.in_flight.push(id);
            activity.unclaimed.push(id);
            activity.operations.values().for_each(|it| record.operations[*it].calls.push(id));
        }
        id
    }

    /// The request on whose behalf the caller sends this text.
    fn parent(
        &self,
        Record { calls, now, .. }: &Record,
        id: ConnectionId,
        text: &str,
    ) -> Option<CallId> {
        let Connection { hosts: [host, _], last_response, writer, .. } = self.connections[&id];
        if let Some(request) = writer.and_then(|it| self.hosts[host].threads.request_of(it)) {
            return Some(request);
        }
        if let Some(last) =
            last_response.filter(|it| calls[*it].class == CallClass::UncommittedWrite)
        {
            return calls[last].parent;
        }
        let shares_id = |request: &CallId| {
            values(&calls[*request].text).any(|word| values(text).any(|it| it == word))
        };
        let mut candidates = self.hosts[host]
            .in_progress
            .iter()
            .rev()
            .take(CANDIDATES_MAX)
            .chain(&self.hosts[host].deliveries)
            .copied();
        let current = self.current_request(*now, host);
        current.filter(shares_id).or_else(|| candidates.find(shares_id)).or(current)
    }

    fn on_input(&mut self, now: u64, host: HostId, request: Option<CallId>) {
        self.hosts[host].current = request.map(|it| (it, now + AFTER_INPUT));
    }

    fn on_output(&mut self, now: u64, host: HostId) {
        if let Some((_, expiry)) = &mut self.hosts[host].current {
            *expiry = (now + AFTER_OUTPUT).min(*expiry);
        }
    }

    fn connection(&mut self, id: ConnectionId) -> &mut Connection {
        self.connections.get_mut(&id).expect("connections are never removed")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_way_messages_succeed_on_arrival_and_cancelled_calls_end() {
        let system =
            splitbrain_stack_model::config::parse("machines.a = 'x'\nclients.c = 'x {a}'").unwrap();
        let (patterns, record, id) = (Patterns::default(), &mut Record::default(), ConnectionId(0));
        let mut tracker = CallTracker::new(&system, &patterns);
        tracker.on_connect(0, id, [HostId(1), HostId(0)], ProgramId(0));
        let [first, _, ack, call] = [
            (Flow::Delivery, "job-1", Side::Caller),
            (Flow::Delivery, "job-2", Side::Caller),
            (Flow::OneWay, "ack job-1", Side::Callee),
            (Flow::RoundTrip, "get", Side::Callee),
        ]
        .map(|(flow, text, to)| {
            let request = ProtocolEvent::Request(Request { flow, ..Request::housekeeping(text) });
            let call = tracker.on_sent(record, id, request).unwrap();
            assert!(!record.calls[call].has_succeeded());
            tracker.on_delivered(record, (id, to), call);
            assert_eq!(record.calls[call].has_succeeded(), flow != Flow::RoundTrip);
            call
        });
        assert_eq!(record.root(ack), first);
        tracker.on_sent(record, id, ProtocolEvent::Cancelled(StreamId(0)));
        assert_eq!((record.calls[call].ended, tracker.pending_count(id)), (Some(0), 0));
    }

    #[test]
    fn responses_are_matched_by_stream_and_then_in_order() {
        let system =
            splitbrain_stack_model::config::parse("machines.a = 'x'\nclients.c = 'x {a}'").unwrap();
        let patterns = Patterns::default();
        let (mut tracker, mut record, id) =
            (CallTracker::new(&system, &patterns), Record::default(), ConnectionId(0));
        tracker.on_connect(0, id, [HostId(1), HostId(0)], ProgramId(0));
        for stream in [1, 3, 1].map(StreamId) {
            let request = Request { stream, ..Request::housekeeping("ping") };
            tracker.on_sent(&mut record, id, ProtocolEvent::Request(request));
        }
        let matched = [3, 5, 1, 1].map(StreamId).map(|stream| {
            let response = Response { stream, ..Response::new("head".into(), Outcome::Success) };
            tracker.on_sent(&mut record, id, ProtocolEvent::Response(response)).map(usize::from)
        });
        assert_eq!(matched, [Some(1), None, Some(0), Some(2)]);
        tracker.on_sent(&mut record, id, ProtocolEvent::ResponseBody(StreamId(3), "body".into()));
        let texts = record.calls.iter().map(|it| &it.response.as_ref().unwrap().text);
        assert_eq!(Vec::from_iter(texts), ["head", "body", "head"]);
    }
}

//! Turns the clients' HTTP requests into operations, for checks that name a route and an ID field.
//!
//! Every attempt is an operation of its own. The exactly-once checker groups them by ID.

use std::collections::BTreeMap;

use litemap::LiteMap;
use serde_json::Value;
use splitbrain_stack_model::collect::map_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, ConnectionId, OperationId};
use splitbrain_stack_model::messages::http::{Message, Reader, Route};

use crate::record::{EntryKind, Line, Operation, Record, Step};

#[derive(Default)]
pub(crate) struct ObservedOperations<'a> {
    routes: Vec<&'a (Route, String)>,
    /// `None` for a connection that does not carry HTTP/1.
    readers: LiteMap<ConnectionId, Option<Reader>>,
    open: BTreeMap<CallId, Vec<OperationId>>,
    /// For each route, what was wrong with the last request that had no ID.
    without_id: BTreeMap<String, String>,
}

impl<'a> ObservedOperations<'a> {
    pub(super) fn new(routes: Vec<&'a (Route, String)>) -> Self {
        Self { routes, ..Self::default() }
    }

    /// Takes a client's bytes, and the calls whose requests they complete.
    pub(super) fn on_sent(
        &mut self,
        record: &mut Record,
        connection: ConnectionId,
        bytes: &[u8],
        calls: &[CallId],
    ) {
        if self.routes.is_empty() {
            return;
        }
        let slot = self.readers.entry(connection).or_insert_with(|| Some(Reader::default()));
        let Some(mut reader) = slot.take() else { return };
        reader.push(bytes);
        let mut calls = calls.iter();
        while let Some(request) = reader.next().transpose() {
            let Ok(request) = request else { return };
            if let Some(call) = calls.next() {
                self.invoke(record, &request, *call);
            }
        }
        self.readers.insert(connection, Some(reader));
    }

    /// Completes a call's operations if its response has reached the client.
    pub(super) fn on_delivered(&mut self, record: &mut Record, call: CallId) {
        let step = match record.calls[call].code().parse::<u16>() {
            _ if !record.calls[call].is_delivered => return,
            // These redirects ask the client to send the same request somewhere else.
            Ok(301 | 307 | 308 | 408) => Step::Info,
            Ok(200..400) => Step::Ok,
            Ok(400..500) => Step::Fail,
            _ => Step::Info,
        };
        for id in self.open.remove(&call).unwrap_or_default() {
            let operation = &mut record.operations[id];
            operation.completion = Some(Line { step, ..operation.invocation.clone() });
            operation.completed = Some(record.now);
            record.log(record.calls[call].from, EntryKind::Completed(id));
        }
    }

    /// Explains why a route has no operations, if that is the case.
    pub(crate) fn explain_absence(
        &self,
        system: &System,
        record: &Record,
        route: &str,
    ) -> Option<String> {
        if record.operations.iter().any(|it| it.invocation.f == route) {
            return None;
        }
        if let Some(why) = self.without_id.get(route) {
            return Some(format!("{route} {why}"));
        }
        let requests = record.calls.iter().filter(|it| it.is_client_request(system));
        let example = requests.max_by_key(|it| it.class.importance()).map(|it| &it.kind.signature);
        let hint = example.map(|it| format!("; they sent requests such as {it}"));
        Some(format!("the clients never sent {route}{}", hint.unwrap_or_default()))
    }

    fn invoke(&mut self, record: &mut Record, request: &Message, call: CallId) {
        let matching = self.routes.iter().filter(|it| it.0.matches(request));
        for (f, (route, field)) in map_of(matching.map(|it| (it.0.to_string(), it))) {
            let Some(value) = route.field(request, field).filter(|it| it != "") else {
                self.without_id.insert(f, request.describe_missing(field));
                continue;
            };
            let (host, process) = (record.calls[call].from, record.operations.len().into());
            let id = record.operations.push_and_get_key(Operation {
                host,
                invocation: Line { step: Step::Invoke, f, value, key: Value::Null, process },
                completion: None,
                invoked: Some(record.now),
                completed: None,
                calls: vec![call],
            });
            self.open.entry(call).or_default().push(id);
            record.log(host, EntryKind::Invoked(id));
        }
    }
}

//! Records the trials' requests as operations, for the checks that count their effects.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{ConnectionId, OperationId};
use splitbrain_stack_model::messages::http::Reader;

use crate::backend::RawRequest;
use crate::races::trial::Reply;
use crate::record::{Line, Operation, Record, Step};

#[derive(Default)]
pub(super) struct Operations {
    open: BTreeMap<ConnectionId, Vec<OperationId>>,
    functions: BTreeSet<String>,
}

impl Operations {
    pub(super) fn has(&self, function: &str) -> bool {
        self.functions.contains(function)
    }

    /// `named` is the function and the ID that a request list gives the request.
    pub(super) fn invoke(
        &mut self,
        (system, record): (&System, &mut Record),
        (connection, request): (ConnectionId, &RawRequest),
        named: Option<(String, Value)>,
    ) {
        let mut reader = Reader::default();
        reader.push(&request.bytes);
        let Ok(Some(message)) = reader.next() else { return };

        let routes = system.checks.iter().filter_map(|check| check.observes.as_ref());
        let observed = routes.filter(|(route, _)| route.matches(&message));
        let observed = observed
            .filter_map(|(route, field)| Some((route.to_string(), route.field(&message, field)?)));

        for (f, value) in BTreeMap::from_iter(observed.chain(named)) {
            self.functions.insert(f.clone());
            let (key, process) = Default::default();

            let id = record.operations.push_and_get_key(Operation {
                host: request.from,
                invocation: Line { step: Step::Invoke, f, value, key, process },
                completion: None,
                invoked: Some(record.now),
                completed: None,
                calls: Vec::new(),
            });
            self.open.entry(connection).or_default().push(id);
        }
    }

    pub(super) fn complete(
        &mut self,
        record: &mut Record,
        connection: ConnectionId,
        reply: &Reply,
    ) {
        // A rejection may only mean that an earlier attempt has taken effect.
        let step = if reply.is_success() { Step::Ok } else { Step::Info };

        for id in self.open.remove(&connection).unwrap_or_default() {
            let operation = &mut record.operations[id];
            operation.completion = Some(Line { step, ..operation.invocation.clone() });
            operation.completed = Some(record.now);
        }
    }

    /// Putting the data back removes the effects of all operations so far.
    pub(super) fn forget(&mut self, record: &mut Record) {
        self.functions.clear();
        record.operations.iter_mut().for_each(|operation| operation.invocation.f.clear());
    }
}

//! The traffic of a run: all that depends on its workload.
//!
//! IDEA        Clients handle only bytes and the numbers of operations. So they, the faults and the
//!             servers are compiled once for all workloads.
//! RULES       A last read is repeated until it is served.

use std::any::Any;
use std::collections::BTreeMap;

use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::workload::{Progress, Topology, Workload};
use splitbrain_core::{
    ErrorCode, History, Key, NodeId, Operation, OperationId, Outcome, ProcessId, Stamp, Time,
};

use super::dialect::{Dialect, Parsed, json, redis, slots};
use super::program::Program;
use super::requests::{self, Requests};
use super::source::{Generator, Last, Source};
use super::watch::Watch;
use crate::Protocol;

/// The stream of random numbers for requests.
const REQUESTS: u64 = 101;

/// What a server has made of a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Service {
    /// It has given the result, which may be that a key does not exist.
    Served,
    /// It has tried, and given up because of a conflict.
    Aborted,
    Refused,
    Unknown,
}

/// The requests and answers of any workload. Clients are numbered.
pub(super) trait Traffic: Any {
    /// Writes the request that a server gets after each start. Returns whether there is one.
    fn set_up(&self, node: NodeId, servers: u16, to: &mut Vec<u8>) -> bool;
    /// Whether this client has something to ask.
    fn has_request(&self, client: usize) -> bool;
    /// Writes the next request of a client, and adds it to the history.
    fn ask(&mut self, client: usize, by: (ProcessId, NodeId), at: Stamp, to: &mut Vec<u8>);
    /// Writes the request of an operation again, for the server to which it was redirected.
    fn redirect(&mut self, id: OperationId, node: NodeId, to: &mut Vec<u8>);
    /// Reads the answer to an operation, and notes its outcome.
    fn hear(&mut self, id: OperationId, bytes: &[u8]) -> Parsed<Service>;
    /// Ends an operation, with or without an answer.
    fn complete(&mut self, client: usize, id: OperationId, at: Stamp);
    /// Leaves only the last reads for these clients. Returns whether the servers may need time to
    /// settle before them.
    fn begin_last(&mut self, clients: &[usize]) -> bool;
    /// Whether the history so far is known to have an error.
    fn has_found_error(&mut self, now: Time) -> bool;
}

/// The traffic of one workload.
pub(super) struct Typed<W: Workload> {
    pub(super) history: History<W>,
    source: Box<dyn Source<W>>,
    dialect: Dialect<W>,
    watch: Option<Watch<W>>,
    progress: BTreeMap<usize, Progress>,
    is_ending: bool,
    /// Whether the keys of a transaction must have one slot.
    has_slots: bool,
    /// The last reads that are still to be sent by any client, if they are shared.
    shared: Option<Vec<W::Request>>,
    /// Otherwise: that of each client.
    own: BTreeMap<usize, W::Request>,
}

impl Service {
    pub(super) const fn of<R>(outcome: &Outcome<R>) -> Self {
        match outcome {
            Outcome::Ok(_) => Self::Served,
            Outcome::Unknown => Self::Unknown,
            Outcome::Failed { code, .. } if code.is_result() => Self::Served,
            Outcome::Failed { code, .. } => match *code {
                ErrorCode::ABORT | ErrorCode::TXN_CONFLICT => Self::Aborted,
                _ => Self::Refused,
            },
        }
    }
}

impl Typed<LinKv> {
    /// For the built-in server.
    pub(super) fn built_in(seed: u64, watch: Option<Watch<LinKv>>) -> Self {
        let source = Box::new(Requests::new(Key::new(seed).derive(REQUESTS).rng()));
        let dialect = Dialect::<LinKv> {
            read: |bytes, request, _| Ok(requests::read(bytes, request)),
            ..redis::REGISTERS
        };
        Self::with(source, dialect, watch)
    }
}

impl<W: Workload> Typed<W> {
    pub(super) fn new(program: &Program, seed: u64, watch: Watch<W>) -> Result<Self, String> {
        if program.is_built_in {
            let traffic = same(Typed::built_in(seed, same(watch)));
            return traffic
                .ok_or_else(|| format!("the built-in server does not support {}", W::NAME));
        }
        let protocol = program.protocol;
        let dialect = match protocol {
            Protocol::Json => Some(json::dialect()),
            Protocol::Redis => same(redis::REGISTERS).or_else(|| same(redis::LISTS)),
        };
        let dialect = dialect.ok_or_else(|| {
            format!("the Redis protocol supports lin-kv and txn-list-append, but not {}", W::NAME)
        })?;
        let key = Key::new(seed).derive(REQUESTS);
        let mut registers = Requests::new(key.rng());
        registers.compares = protocol == Protocol::Json;
        let registers: Box<dyn Source<LinKv>> = Box::new(registers);
        let generator: Box<dyn Source<W>> = Box::new(Generator { key, index: 0 });
        Ok(Self::with(same(registers).unwrap_or(generator), dialect, Some(watch)))
    }

    fn with(source: Box<dyn Source<W>>, dialect: Dialect<W>, watch: Option<Watch<W>>) -> Self {
        let (history, progress, own) = Default::default();
        let (is_ending, has_slots) = (false, false);
        Self { history, source, dialect, watch, progress, is_ending, has_slots, shared: None, own }
    }
}

/// The value, if the two types are the same.
fn same<A: Any, B: Any>(value: A) -> Option<B> {
    (&mut Some(value) as &mut dyn Any).downcast_mut::<Option<B>>()?.take()
}

impl<W: Workload> Traffic for Typed<W> {
    fn set_up(&self, node: NodeId, servers: u16, to: &mut Vec<u8>) -> bool {
        let Some(request) = W::setup(node, servers, Topology::Total) else { return false };
        (self.dialect.write)(&request, 0, to);
        true
    }

    fn has_request(&self, client: usize) -> bool {
        let has_shared = self.shared.as_ref().is_some_and(|reads| !reads.is_empty());
        !self.is_ending || has_shared || self.own.contains_key(&client)
    }

    fn ask(&mut self, client: usize, by: (ProcessId, NodeId), at: Stamp, to: &mut Vec<u8>) {
        let last = self.own.remove(&client).or_else(|| self.shared.as_mut()?.pop());
        let progress = self.progress.entry(client).or_default();
        let request = last.unwrap_or_else(|| {
            let request = W::informed(self.source.next(), progress);
            let group = Key::new(0).at(self.history.operations.len() as u64);
            let txn = self.has_slots.then(|| same(request.clone())).flatten();
            txn.and_then(|txn| same(slots::in_group(txn, group))).unwrap_or(request)
        });
        (self.dialect.write)(&request, self.history.operations.len() as u64 + 1, to);
        self.history.operations.push(Operation {
            process: by.0,
            node: by.1,
            request,
            invoked: at,
            completed: None,
            outcome: Outcome::Unknown,
            last: self.is_ending,
        });
    }

    fn redirect(&mut self, id: OperationId, node: NodeId, to: &mut Vec<u8>) {
        let operation = &mut self.history.operations[id.index()];
        (operation.node, operation.outcome) = (node, Outcome::Unknown);
        (self.dialect.write)(&operation.request, u64::from(id.0) + 1, to);
    }

    fn hear(&mut self, id: OperationId, bytes: &[u8]) -> Parsed<Service> {
        let operation = &mut self.history.operations[id.index()];
        let answer = (self.dialect.read)(bytes, &operation.request, u64::from(id.0) + 1)?;
        let Some((length, outcome)) = answer else { return Ok(None) };
        self.has_slots |=
            matches!(outcome, Outcome::Failed { .. }) && slots::has_several(&bytes[..length]);
        operation.outcome = outcome;
        Ok(Some((length, Service::of(&operation.outcome))))
    }

    fn complete(&mut self, client: usize, id: OperationId, at: Stamp) {
        let operation = &mut self.history.operations[id.index()];
        operation.completed = Some(at);
        match &operation.outcome {
            Outcome::Ok(response) => W::learn(self.progress.entry(client).or_default(), response),
            Outcome::Unknown => _ = self.progress.remove(&client),
            Outcome::Failed { .. } => {}
        }
        if !operation.last {
            return;
        }
        let next = if Service::of(&operation.outcome) == Service::Served {
            operation.response().and_then(|response| W::follow_up(&operation.request, response))
        } else {
            Some(operation.request.clone())
        };
        match &mut self.shared {
            Some(reads) => reads.extend(next),
            None => self.own.extend(next.map(|read| (client, read))),
        }
    }

    fn begin_last(&mut self, clients: &[usize]) -> bool {
        self.is_ending = true;
        match self.source.last(clients.len()) {
            Last::Shared(reads) => {
                let txns: Option<Vec<_>> = self.has_slots.then(|| same(reads.clone())).flatten();
                let split = txns.map(|all| Vec::from_iter(all.iter().flat_map(slots::last_reads)));
                self.shared = Some(split.and_then(same).unwrap_or(reads));
            }
            Last::Each(reads) => self.own.extend(clients.iter().copied().zip(reads)),
        }
        !self.own.is_empty()
    }

    fn has_found_error(&mut self, now: Time) -> bool {
        self.watch.as_mut().is_some_and(|watch| watch.has_found_error(&self.history, now))
    }
}

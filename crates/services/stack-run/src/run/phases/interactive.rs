//! A fault-free run whose HTTP requests come from the caller instead of from the clients.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use splitbrain_stack_model::ids::{CallId, ConnectionId, HostId};
use splitbrain_stack_model::messages::http::Message;
use splitbrain_stack_model::protocol::{DataEffect, Resource};
use splitbrain_stack_model::recipe::fault::Recipe;

use super::startup::bring_up_all;
use crate::backend::{Backend, RawRequest, Signal};
use crate::check::cause;
use crate::run::coordinator::{Environment, Run};
use crate::run::result::Halt;
use crate::run::startup_errors::with_logs;
use crate::run::world::{TICK, Tap};

pub struct LiveSystem<'a> {
    run: Run<'a>,
}

#[derive(Default)]
pub struct Reply {
    /// The status is 0 if there was no response.
    pub response: Message,
    /// The SQL tables that the request changed before it responded.
    pub tables: BTreeSet<String>,
    /// The tables and SQL functions of its other writes, whose effect the database doesn't report.
    pub possible_writes: BTreeSet<String>,
    /// The last error that a server reported to the service.
    pub error: Option<String>,
    /// Why the response could not be read.
    pub read_error: Option<String>,
}

/// Starts the machines, with their wall clocks this far ahead.
pub fn interact<T>(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    clock_shift_ms: i64,
    work: impl FnOnce(&mut LiveSystem<'_>) -> Result<T, Halt>,
) -> Result<T, Halt> {
    let system = environment.system;
    system.hosts.keys().for_each(|it| backend.signal(it, Signal::ShiftClock(clock_shift_ms)));
    let recipe = Recipe::fault_free(system.file.clone(), u64::from(clock_shift_ms != 0));
    let mut live = LiveSystem { run: Run::new(environment, &recipe, backend) };
    let result = bring_up_all(&mut live.run).and_then(|()| work(&mut live));
    result.map_err(|halt| with_logs(&live.run.world, halt))
}

impl LiveSystem<'_> {
    pub fn now(&self) -> u64 {
        self.run.world.now()
    }

    pub fn advance(&mut self, time: u64) -> Result<(), Halt> {
        self.run.advance(time)
    }

    /// Pauses for as long as a request list does between two requests.
    pub fn wait_for_turn(&mut self) -> Result<(), Halt> {
        self.advance(TICK - self.now() % TICK)
    }

    pub fn placeholders(&mut self, client: HostId) -> BTreeMap<String, Value> {
        self.run.system.program(client).list_values(&self.run.world.arguments(client))
    }

    pub fn send(&mut self, request: RawRequest) -> ConnectionId {
        self.run.world.hosts[request.from].is_running = true;
        self.run.world.request(request)
    }

    /// Like `send`, but the response's bytes are also available as they arrive. A tunnel is not
    /// parsed, and can be written to.
    pub fn forward(&mut self, request: RawRequest, is_tunnel: bool) -> ConnectionId {
        let id = self.send(request);
        self.run.world.requests.start_tap(id, is_tunnel);
        id
    }

    pub fn read(&mut self, id: ConnectionId) -> Tap {
        self.run.world.requests.drain_tap(id)
    }

    pub fn write(&mut self, id: ConnectionId, bytes: Vec<u8>) {
        self.run.world.requests.write(id, bytes);
    }

    /// Stops waiting for the rest of a response, so that `finish` returns its beginning.
    pub fn end_stream(&mut self, id: ConnectionId) {
        self.run.world.requests.end_stream(id);
    }

    /// Returns whether the request has ended.
    pub fn wait(&mut self, id: ConnectionId, timeout: u64) -> Result<bool, Halt> {
        self.run.until(timeout, |run| run.world.requests.get(id).response.is_some())
    }

    pub fn finish(&mut self, id: ConnectionId) -> Reply {
        let world = &mut self.run.world;
        let (response, request) = (world.requests.finish(id), world.requests.get(id).call);
        let record = &world.record;
        let later = (request.map_or(usize::MAX, |it| it.0 + 1)..record.calls.len()).map(CallId);
        let later = later.map(|it| (it, &record.calls[it]));
        let (mut tables, mut error) = (BTreeSet::new(), None);
        let mut possible_writes = BTreeSet::new();
        for (_, call) in later.filter(|(id, _)| Some(record.root(*id)) == request) {
            if call.is_error() {
                error = Some(cause::describe(world.system, call));
            } else if let Resource::Table(name) = &call.kind.signature.resource
                && call.effect() == DataEffect::Changed
                && !call.is_commit()
            {
                // An open transaction counts, because some frameworks commit after responding.
                tables.insert(name.clone());
            } else if let Resource::Table(name) | Resource::Function(name) =
                &call.kind.signature.resource
                && matches!(call.effect(), DataEffect::Changed | DataEffect::Unknown)
                && call.response.is_some()
                && !call.is_commit()
            {
                possible_writes.insert(name.clone());
            }
        }
        error.iter_mut().for_each(|it| record.secrets.hide(it));
        let read_error = world.requests.get(id).error.clone();
        Reply { response, tables, possible_writes, error, read_error }
    }

    pub fn logs(&self) -> crate::record::logs::LogFiles {
        self.run.world.record.log_files(self.run.system)
    }
}

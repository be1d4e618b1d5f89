//! A fault-free run whose HTTP requests come from the caller instead of from the clients.

use std::collections::BTreeSet;

use splitbrain_stack_lists::exchange::Exchange;
use splitbrain_stack_lists::regex;
use splitbrain_stack_model::ids::{CallId, ConnectionId};
use splitbrain_stack_model::protocol::{DataEffect, Resource};
use splitbrain_stack_model::recipe::fault::Recipe;

use super::startup::bring_up_all;
use crate::backend::{Backend, RawRequest, Signal};
use crate::check::cause;
use crate::record::Call;
use crate::record::logs::LogFiles;
use crate::run::coordinator::{Environment, Run};
use crate::run::result::Halt;
use crate::run::startup_errors::with_logs;
use crate::run::world::{Tap, World};

pub struct LiveSystem<'r, 'a> {
    pub(super) run: &'r mut Run<'a>,
    /// How many passes have been replayed. Each has its own generated IDs.
    pub(super) passes: u64,
}

/// Starts the machines, with their wall clocks this far ahead.
pub fn interact<T>(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    clock_shift_ms: i64,
    work: impl FnOnce(&mut LiveSystem<'_, '_>) -> Result<T, Halt>,
) -> Result<T, Halt> {
    let system = environment.system;
    system.hosts.keys().for_each(|it| backend.signal(it, Signal::ShiftClock(clock_shift_ms)));
    let recipe = Recipe::fault_free(system.file.clone(), u64::from(clock_shift_ms != 0));
    let run = &mut Run::new(environment, &recipe, backend);
    let result = bring_up_all(run).and_then(|()| work(&mut LiveSystem { run, passes: 0 }));
    result.map_err(|halt| with_logs(&run.world, halt))
}

impl LiveSystem<'_, '_> {
    pub fn now(&self) -> u64 {
        self.run.world.now()
    }

    pub fn advance(&mut self, time: u64) -> Result<(), Halt> {
        self.run.advance(time)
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

    /// Fills in the response, and what the request has done.
    pub fn finish(&mut self, id: ConnectionId, exchange: &mut Exchange) {
        let world = &mut self.run.world;
        let response = world.requests.finish(id);
        exchange.read_error.clone_from(&world.requests.get(id).error);

        // A tunnel and an oversized response have only the head that their reader has parsed.
        if exchange.live_connection().is_none() && exchange.read_error.is_none() {
            exchange.response = response;
        }

        let Some(request) = world.requests.get(id).call else { return };
        let record = &world.record;
        let later = (request.0 + 1..record.calls.len()).map(CallId);
        let caused = later.filter(|call| record.root(*call) == request);
        note_effects(world, caused.map(|call| &record.calls[call]), exchange);
    }

    pub fn logs(&self) -> LogFiles {
        self.run.world.record.log_files(self.run.system)
    }
}

/// Notes what the calls that a request has caused did to the tables.
pub(super) fn note_effects<'c>(
    world: &World<'_>,
    calls: impl Iterator<Item = &'c Call>,
    exchange: &mut Exchange,
) {
    let (mut emptied, mut has_truncated) = (BTreeSet::new(), false);

    for call in calls {
        if call.is_error() {
            let mut error = cause::describe(world.system, call);
            world.record.secrets.hide(&mut error);
            exchange.server_error = Some(error);
            continue;
        }
        if call.is_commit() || call.response.is_none() {
            continue;
        }

        let (resource, verb) = (&call.kind.signature.resource, &call.kind.signature.verb);
        match (resource, call.effect()) {
            // An open transaction counts, because some frameworks commit after responding.
            (Resource::Table(name), DataEffect::Changed) => {
                exchange.statements.insert((name.clone(), verb.clone()));
                exchange.tables.insert(name.clone())
            }
            (
                Resource::Table(name) | Resource::Function(name),
                DataEffect::Changed | DataEffect::Unknown,
            ) => exchange.possible_writes.insert(name.clone()),
            (Resource::Table(name), _) => exchange.read_tables.insert(name.clone()),
            _ => false,
        };

        if matches!(resource, Resource::Table(_)) && call.may_write() {
            has_truncated |= verb == "TRUNCATE";
            emptied.extend(emptied_tables(&call.text));
        }
    }

    // An import may also empty its staging tables, but it goes on to change others.
    let changes_others = exchange.tables.iter().any(|table| !emptied.contains(short_name(table)));
    exchange.is_reset = (has_truncated || emptied.len() > 1) && !changes_others;
}

/// The tables from which some statements delete every row.
fn emptied_tables(statements: &str) -> impl Iterator<Item = &str> {
    let deletion = regex!(r"(?i)\bdelete\s+from\s+([^\s;]+)\s*(?:;|$)|\btruncate\s+([^;]+)");
    let lists = deletion.captures_iter(statements).filter_map(|it| it.get(1).or(it.get(2)));
    lists.flat_map(|list| list.as_str().split([',', ' ', '\n'])).map(short_name)
}

fn short_name(table: &str) -> &str {
    table.rsplit('.').next().unwrap_or(table).trim_matches(['"', '`'])
}

//! Fills in what a step does, from the calls that it has just caused.

use std::path::PathBuf;

use serde_json::Value;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::messages::http::Message;
use splitbrain_stack_model::protocol::CallClass;

use crate::races::step::{Step, Uncompared};
use crate::races::tables::Table;
use crate::races::vary::walk;
use crate::record::Call;
use crate::record::footprint::{Footprint, is_redis, target};
use crate::run::phases::races::activity::service_calls;
use crate::run::phases::races::database::Database;
use crate::run::phases::races::driver::Driver;

pub(super) fn describe(
    driver: &mut Driver<'_, '_>,
    position: usize,
    pass: usize,
    id: CallId,
    response: &Message,
) {
    let Driver { run, steps, activity, database, .. } = driver;
    let (system, step, request) = (run.system, &mut steps[position], &run.world.record.calls[id]);
    let calls = service_calls(run, id.0)
        .filter(|it| activity.is_work(it.1) || run.world.record.root(it.0) == id);
    let calls = Vec::from_iter(calls.map(|it| it.1));
    let Footprint { touched, written } = Footprint::of(calls.iter().copied());
    step.footprint.touched.extend(touched);
    step.footprint.written.extend(written);
    step.calls = calls.len();
    describe_writes(system, database, step, &calls);
    for read in calls.iter().filter(|call| call.is_file_operation() && !call.may_write()) {
        shared_place(system, read).into_iter().for_each(|it| database.files.uses.note_read(it));
    }
    step.name = request.kind.signature.to_string();
    step.duration = step.duration.max(request.ended.map_or(0, |it| it - request.sent));
    step.returns_json = serde_json::from_slice::<Value>(&response.body).is_ok();

    // A read may fill a cache, and a write may go to storage that the traffic does not show.
    let stored = calls.iter().filter(|call| call.class == CallClass::Opaque || call.may_write());
    step.stores.extend(stored.map(|call| target(call).into()));
    step.is_read = !request.may_write();
    step.writes |= !step.facts[pass].is_empty()
        || !step.is_read && (calls.is_empty() || !step.stores.is_empty());

    step.reads_replica |= calls.iter().any(|it| system.replication.is_replica(it.to));
    let keys = calls.iter().filter(|it| is_redis(it)).map(|it| it.resource.name().to_owned());
    step.shared_keys = keys.filter(|it| pass == 0 || step.shared_keys.contains(it)).collect();
    step.background = step
        .background
        .take()
        .into_iter()
        .chain(activity.background(run, id))
        .max_by_key(|it| it.quiet);
    let stub_calls = calls.iter().filter(|it| pass == 0 && system.program(it.to).builtin.is_some());
    for body in stub_calls.filter_map(|it| it.response_json()) {
        walk(&body, "", &mut |pointer, value| {
            let captures = step
                .request
                .captures
                .iter()
                .filter(|it| response.field(&it.1).as_ref() == Some(value));
            step.from_stub.extend(captures.map(|it| (it.0.clone(), pointer.into())));
        });
    }
}

/// Notes which of a step's writes the trials would compare.
fn describe_writes(system: &System, database: &Database, step: &mut Step, calls: &[&Call]) {
    for call in calls.iter().filter(|call| call.may_write()) {
        let is_read = |read: &&Call| !read.may_write() && target(read) == target(call);
        step.consulted.extend(calls.iter().any(is_read).then(|| target(call).into()));
        step.writes_ignored |= system.races.ignores(&call.kind.signature.to_string());
    }
    step.writes_ignored |= step.footprint.written.iter().any(|name| system.races.ignores(name));

    for call in calls.iter().filter(|call| call.may_write() || call.class == CallClass::Opaque) {
        let is_plain_file = call.is_file_operation() && !call.is_sqlite_commit();
        let place = shared_place(system, call).filter(|_| is_plain_file);
        if place.is_some_and(|place| database.files.compares(&place)) {
            continue;
        }
        if let Some(store) = uncompared_store(system, database, call) {
            step.uncompared.entry(store).or_default().insert(target(call).into());
        }
    }
}

/// Notes the connections and files that a request has used.
pub(super) fn describe_resources(driver: &mut Driver<'_, '_>, position: usize, id: CallId) {
    let Driver { run, steps, activity, database, .. } = driver;
    let step = &mut steps[position];
    let ended = run.world.record.calls[id].ended;
    let calls = service_calls(run, id.0).map(|(_, call)| call);
    let calls =
        Vec::from_iter(calls.filter(|call| activity.is_work(call) && Some(call.sent) <= ended));

    let is_pooled = |call: &Call| run.system.program(call.to).preset.is_some();
    let switch = calls.iter().enumerate().find(|(index, call)| {
        let mut later =
            calls[index + 1..].iter().filter(|it| (it.from, it.to) == (call.from, call.to));
        is_pooled(call) && later.next().is_some_and(|next| next.connection != call.connection)
    });
    let own_service = run.world.record.calls[id].kind.to;
    let calls_itself = |call: &&&Call| !call.is_file_operation() && call.kind.to == own_service;
    let nested = switch.map(|(_, call)| call).or(calls.iter().find(calls_itself));
    step.nests_calls = nested.is_some();
    step.burst_point = nested.or(calls.first()).map(|call| call.kind.clone());

    for write in
        calls.iter().filter(|call| step.writes && call.is_file_operation() && call.may_write())
    {
        let was_read =
            calls.iter().any(|read| !read.may_write() && read.resource == write.resource);
        step.commits_to_sqlite |= write.is_sqlite_commit();
        if was_read || write.is_sqlite_commit() {
            database.data_disks.insert(write.kind.from, true);
        }
    }
}

fn shared_place(system: &System, file_operation: &Call) -> Option<PathBuf> {
    let container = system.program(file_operation.from).container.as_ref()?;
    container.place_of(file_operation.resource.name().as_ref())
}

/// The store that a write goes to, unless the trials compare it directly.
fn uncompared_store(system: &System, database: &Database, call: &Call) -> Option<Uncompared> {
    let server = system.program(call.to);
    let has_tables = database.tables.iter().any(|table| table.location.host == call.to);
    if call.is_sqlite_commit() {
        // A shared database is listed under the first service that mounts it.
        let is_shared = |table: &Table| {
            server.shares_storage()
                && table.location.database.as_deref() == Some(call.resource.name())
        };
        let is_read = has_tables || database.tables.iter().any(is_shared);
        (!is_read).then(|| Uncompared::Sqlite(call.resource.name().into()))
    } else if call.is_file_operation() {
        Some(Uncompared::Files(server.name.clone()))
    } else {
        // What another service does with a request shows in its own calls.
        let is_seen =
            has_tables || server.builtin.is_some() || server.is_service() && call.is_http1();
        (!is_seen).then(|| Uncompared::Server(server.name.clone()))
    }
}

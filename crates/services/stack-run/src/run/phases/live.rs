//! A run that an operator drives: time passes only while one of their requests is carried out.
//!
//! The same requests lead to the same run, however long the operator takes between them. There are
//! no checks, and no program can end the run by failing.

mod failover;
mod releases;
mod request;
mod shell;

use std::cell::Cell;

use releases::Releases;
pub use request::LiveRequest;
use request::{LogPattern, RequestError, Response};
use serde_json::{Value, json};
use shell::Shell;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::recipe::fault::{Recipe, Trigger};
use splitbrain_stack_model::time::MS;

use super::{startup, workload};
use crate::backend::{Backend, Signal};
use crate::record::{Entry, EntryKind, Record};
use crate::run::coordinator::{Environment, Phase, Run};
use crate::run::result::Halt;
use crate::run::startup_errors::with_logs;

pub struct LiveRun<'a> {
    run: Run<'a>,
    shell: Shell,
    releases: Releases,
}

/// Starts the machines and the clients, schedules the faults, and then calls `drive`.
pub(crate) fn run_live(
    environment: Environment<'_>,
    backend: &mut dyn Backend,
    recipe: &Recipe,
    drive: impl FnOnce(&mut LiveRun<'_>) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let run = Run::new(environment, recipe, backend);
    let mut live = LiveRun { run, shell: Shell::default(), releases: Releases::default() };
    let result = start(&mut live.run).and_then(|()| drive(&mut live));
    result.map_err(|halt| with_logs(&live.run.world, halt))
}

impl LiveRun<'_> {
    pub const fn system(&self) -> &System {
        self.run.system
    }

    pub const fn record(&self) -> &Record {
        &self.run.world.record
    }

    /// A request that fails gets a response with an `error`, and the run continues.
    pub fn respond(&mut self, request: LiveRequest) -> Result<Value, Halt> {
        let Self { run, shell, releases } = self;
        if !matches!(request, LiveRequest::Resume { .. } | LiveRequest::Telemetry) {
            shell::close(run)?;
        }
        let response = match request {
            LiveRequest::Advance { ms, until } => advance(run, ms.nanos(), until.as_ref()),
            LiveRequest::Run(command) => shell.start(run, command),
            LiveRequest::Resume { stdin, eof } => shell.resume(run, stdin, eof),
            LiveRequest::Interrupt => Ok(shell::interrupted()),
            LiveRequest::Restart { machine } => releases::restart(run, &machine),
            LiveRequest::Deploy(deploy) => releases.deploy(run, &deploy),
            LiveRequest::Rollback => releases.roll_back(run),
            LiveRequest::Failover(options) => failover::fail_over(run, &options),
            LiveRequest::Telemetry => Ok(status(run)),
            LiveRequest::Finish { timeout_ms } => finish(run, timeout_ms.nanos()),
        };
        response.or_else(|error| match error {
            RequestError::Failed(why) => Ok(json!({ "error": why })),
            RequestError::Halted(halt) => Err(halt),
        })
    }
}

fn start(run: &mut Run<'_>) -> Result<(), Halt> {
    startup::bring_up_all(run)?;
    (run.phase, run.world.is_live) = (Phase::Faults, true);
    workload::launch_clients(run);
    for (id, fault) in run.recipe.faults() {
        if let Trigger::AtMs(time) = fault.trigger {
            run.faults.start_at(run.world.after(time.saturating_mul(MS)), id);
        }
    }
    run.advance(0)
}

fn advance(run: &mut Run<'_>, time: u64, until: Option<&LogPattern>) -> Response {
    let system = run.system;
    let line = |entry: &Entry| {
        let (EntryKind::Log(text, _), pattern) = (&entry.kind, until?) else { return None };
        (system.name(entry.host) == pattern.host && text.starts_with(&pattern.prefix))
            .then(|| text.clone())
    };
    let scanned = Cell::new(run.world.record.entries.len());
    let find = |run: &Run<'_>| {
        let entries = &run.world.record.entries;
        let found = entries[scanned.get()..].iter().find_map(line);
        if found.is_none() {
            scanned.set(entries.len());
        }
        found
    };
    run.until(time, |run| find(run).is_some())?;
    Ok(json!({ "matched": find(run) }))
}

fn status(run: &Run<'_>) -> Value {
    let (system, hosts) = (run.system, &run.world.hosts);
    let machines = system.hosts_in(Role::Machine).map(|id| {
        let host = &hosts[id];
        let state = match (host.is_running, host.is_ready) {
            _ if host.is_retired => "retired",
            (true, true) => "up",
            (true, false) => "starting",
            (false, _) => "down",
        };
        let has_replica = system.replication.of(system.hosts[id].program).next().is_some();
        let is_promoted = hosts.iter().any(|it| it.successor == Some(id));
        let role = if is_promoted || has_replica && host.successor.is_none() {
            Some("primary")
        } else {
            system.replication.is_replica(id).then_some("standby")
        };
        json!({
            "name": system.name(id),
            "state": state,
            "restarts": host.boots.saturating_sub(1),
            "release": host.release.number,
            "role": role,
        })
    });
    json!({ "machines": Value::from_iter(machines), "clients": running_clients(run) })
}

fn running_clients(run: &Run<'_>) -> Value {
    run.world.clients().map(|it| run.system.name(it)).collect()
}

fn finish(run: &mut Run<'_>, timeout: u64) -> Response {
    for client in Vec::from_iter(run.world.clients()) {
        run.world.backend.signal(client, Signal::Terminate);
    }
    run.until(timeout, |run| !run.world.has_clients())?;
    let killed = running_clients(run);
    workload::kill_clients(run);
    run.world.record.seal(run.system);
    let digest = run.world.record.digest.map(|it| format!("{it:016x}"));
    Ok(json!({ "digest": digest, "killed": killed }))
}

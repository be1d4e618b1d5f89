//! Starts and stops the clients, and starts those with `repeat = true` again when they exit.
//!
//! A test that a fault interrupts may skip its cleanup, or leave a request in flight. The next
//! repetition can then fail although the service is correct, so failures only count again once
//! the client has passed.

use std::collections::BTreeSet;

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};
use splitbrain_stack_model::recipe::fault::Recipe;
use typed_index_collections::TiVec;

use super::FaultStatus;
use crate::check::client_failure::{Attempts, Suspicion};
use crate::check::{CHECK, Failure};
use crate::record::{Call, EntryKind};
use crate::run::result::Warning;
use crate::run::startup_errors::startup_error;
use crate::run::world::{Exit, Outgoing, World};

/// A client is not repeated after this many unexplained failures in a row.
const LEFTOVER_FAILURES_MAX: u32 = 3;

pub(crate) struct Clients<'a> {
    recipe: &'a Recipe,
    states: TiVec<HostId, Client>,
    repetitions: u64,
    is_stopping: bool,
    /// A client that is neither limited nor repeated, and whose exit is left to a phase.
    observed: Option<HostId>,
    /// These become the fields of the same names in the run's result.
    pub passed: BTreeSet<ProgramId>,
    pub suspicions: Vec<Suspicion>,
    pub kept_failing: Vec<(HostId, u32)>,
}

#[derive(Default)]
struct Client {
    requests: u32,
    /// For a repeated client that a fault has interrupted, how often it has failed since then.
    failures_since_fault: Option<u32>,
    /// The length of the record when its current repetition started.
    first_entry: usize,
    /// If it has failed and not passed since, how many requests it had sent until a fault hit it.
    failed_after: Option<u32>,
}

impl<'a> Clients<'a> {
    pub(crate) fn new(system: &System, recipe: &'a Recipe) -> Self {
        let states = system.hosts.iter().map(|_| Client::default()).collect();
        let (observed, passed, suspicions, kept_failing) = Default::default();
        Self {
            recipe,
            states,
            repetitions: 0,
            is_stopping: false,
            observed,
            passed,
            suspicions,
            kept_failing,
        }
    }

    /// The number of requests that the clients have sent.
    pub(crate) fn requests(&self) -> u32 {
        self.states.iter().map(|it| it.requests).sum()
    }

    pub(crate) fn requests_of(&self, host: HostId) -> u32 {
        self.states[host].requests
    }

    pub(crate) const fn observe_only(&mut self, host: HostId) {
        self.observed = Some(host);
    }

    /// One instance of each client that was last seen failing, with its `failed_after`.
    pub(crate) fn failing(&self, world: &World<'_>) -> Vec<(HostId, u32)> {
        let programs =
            world.system.programs.iter().filter(|it| !self.recipe.unrepeatable.contains(&it.name));
        let failing = |host: &HostId| Some((*host, self.states[*host].failed_after?));
        programs.filter_map(|it| it.hosts.iter().find_map(failing)).collect()
    }

    /// How often a client has been started again.
    pub(crate) const fn repetitions(&self) -> u64 {
        self.repetitions
    }

    pub(crate) fn start(&self, world: &mut World<'_>) {
        let system = world.system;
        let clients = system.hosts_in(Role::Client);
        for host in clients.filter(|host| self.may_send(system, *host)) {
            world.follow_list(host);
            world.start(host);
        }
    }

    /// From now on, each client is stopped when it sends its next request.
    pub(crate) const fn wind_down(&mut self) {
        self.is_stopping = true;
    }

    /// Returns whether a packet may be sent. If not, its client is killed.
    pub(crate) fn admit(
        &mut self,
        world: &mut World<'_>,
        outgoing: &Outgoing,
        faults: FaultStatus,
    ) -> bool {
        if outgoing.is_client_request {
            // A correct service may rely on its client to retry a write that has failed.
            let last_write = || world.calls_of(outgoing.host).rfind(|it| it.may_write());
            let is_done = self.recipe.stops_clients
                && faults.any_fired
                && last_write().is_none_or(Call::has_succeeded);
            if is_done || !self.may_send(world.system, outgoing.host) {
                world.kill(outgoing.host, DiskLoss::KeepAll);
                return false;
            }
            self.states[outgoing.host].requests += 1;
        }
        true
    }

    pub(crate) fn on_exit(
        &mut self,
        world: &mut World<'_>,
        host: HostId,
        exit: &Exit,
        faults: FaultStatus,
    ) {
        if exit.is_not_found() {
            return world.halt(startup_error(world, host, "failed to start"));
        }
        if self.observed == Some(host) {
            return;
        }
        let failures = if exit.is_success { None } else { self.excuse(world, host, exit, faults) };
        let attempts = Attempts::new(&world.record, world.calls.made_by(host));
        let is_failing =
            !exit.is_success || !world.system.program(host).repeats && attempts.leave_failures();
        let failed_after = &mut self.states[host].failed_after;
        *failed_after = (is_failing && faults.any_fired && !self.recipe.clients_expire)
            .then(|| failed_after.unwrap_or_else(|| attempts.served_at_first()));
        if exit.is_success && world.calls_of(host).any(Call::is_served) {
            self.passed.insert(world.system.hosts[host].program);
        }
        // Without a call to wait for, repetitions would take no simulated time.
        if (exit.is_success || failures.is_some())
            && world.system.program(host).repeats
            && !self.is_stopping
            && !world.calls.made_by(host).is_empty()
        {
            world.start(host);
            self.repetitions += 1;
            self.states[host].failures_since_fault = failures;
            self.states[host].first_entry = world.record.entries.len();
        }
    }

    fn may_send(&self, system: &System, host: HostId) -> bool {
        let limit = self.recipe.request_limits.get(system.name(host));
        self.observed == Some(host)
            || !self.is_stopping && limit.is_none_or(|limit| self.states[host].requests < *limit)
    }

    /// Reports a client's failure as a warning or a finding. If the client may be repeated,
    /// returns how often it has failed since a fault last hit it.
    fn excuse(
        &mut self,
        world: &mut World<'_>,
        host: HostId,
        exit: &Exit,
        faults: FaultStatus,
    ) -> Option<u32> {
        let message = format!("{} {exit}{}", world.system.name(host), world.output[host].reason());
        let (id, program) = (world.system.hosts[host].program, world.system.program(host));
        let has_expired = self.recipe.clients_expire && world.record.was_rejected_last(host);
        let failure = (!has_expired).then(|| Failure::new(CHECK, message.clone()).at(host));
        if faults.any_fired && self.was_hit(world, host, faults, failure) {
            let warning = if program.repeats { Warning::Interrupted } else { Warning::GaveUp };
            world.warn(warning(id), message);
            return Some(0);
        }
        match self.states[host].failures_since_fault {
            Some(count) if count + 1 < LEFTOVER_FAILURES_MAX => return Some(count + 1),
            Some(_) => world.warn(Warning::GaveUp(id), message),
            None if has_expired => {
                world.warn(Warning::GaveUp(id), message);
            }
            None => {
                let mut failure = Failure::new(CHECK, message).at(host);
                if world.hosts[host].boots > 1 && !faults.any_fired {
                    failure.notes.push(
                        "it passed at first, and failed when it was repeated. Data is kept \
                         between repetitions, so your tests must use new IDs or clean up"
                            .into(),
                    );
                }
                world.halt(failure);
            }
        }
        None
    }

    /// Whether a fault may have caused a client's exit. If that is uncertain, `failure` is kept.
    fn was_hit(
        &mut self,
        world: &World<'_>,
        host: HostId,
        faults: FaultStatus,
        failure: Option<Failure>,
    ) -> bool {
        let repeats = world.system.program(host).repeats;
        let entries = &world.record.entries[self.states[host].first_entry..];
        let overlaps_fault = faults.any_active
            || entries.iter().any(|it| {
                matches!(it.kind, EntryKind::Fault { .. } | EntryKind::FaultEnded { .. })
            });
        let attempts = Attempts::new(&world.record, world.calls.made_by(host));
        if attempts.end_in_failure()
            || repeats && (attempts.has_rejected_retry() || overlaps_fault && attempts.has_stream())
        {
            return true;
        }
        let Some(suspicion) = failure.and_then(|it| attempts.suspicion(it)) else { return false };
        self.suspicions.extend(self.states[host].failed_after.is_none().then_some(suspicion));
        true
    }
}

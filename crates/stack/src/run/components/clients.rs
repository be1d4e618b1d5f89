//! Starts and stops the clients, and starts those with `repeat = true` again when they exit.
//!
//! A test that a fault interrupts may skip its cleanup, or leave a request in flight. The next
//! repetition can then fail although the service is correct, so failures only count again once
//! the client has passed.

mod excuses;

use excuses::{is_caused_by_fault, missed_deadline, reports_rejected_retry};
use splitbrain_core::DiskLoss;
use typed_index_collections::TiVec;

use super::FaultStatus;
use crate::check::{CHECK, Failure};
use crate::config::{Role, System};
use crate::fault::Recipe;
use crate::ids::HostId;
use crate::record::EntryKind;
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
}

#[derive(Default)]
struct Client {
    requests: u32,
    /// For a repeated client that a fault has interrupted, how often it has failed since then.
    failures_since_fault: Option<u32>,
    /// The length of the record when its current repetition started.
    first_entry: usize,
}

impl<'a> Clients<'a> {
    pub(crate) fn new(system: &System, recipe: &'a Recipe) -> Self {
        let states = system.hosts.iter().map(|_| Client::default()).collect();
        Self { recipe, states, repetitions: 0, is_stopping: false }
    }

    /// The number of requests that the clients have sent.
    pub(crate) fn requests(&self) -> u32 {
        self.states.iter().map(|it| it.requests).sum()
    }

    /// How often a client has been started again.
    pub(crate) const fn repetitions(&self) -> u64 {
        self.repetitions
    }

    pub(crate) fn start(&self, world: &mut World<'_>) {
        let system = world.system;
        let clients = system.hosts_in(Role::Client);
        clients.filter(|it| self.may_send(system, *it)).for_each(|host| world.start(host));
    }

    /// From now on, each client is stopped when it sends its next request.
    pub(crate) const fn wind_down(&mut self) {
        self.is_stopping = true;
    }

    /// Returns whether a packet may be sent. If not, its client is killed.
    pub(crate) fn admit(&mut self, world: &mut World<'_>, outgoing: &Outgoing) -> bool {
        if outgoing.is_client_request {
            if !self.may_send(world.system, outgoing.host) {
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
        let failures = if exit.is_success { None } else { self.excuse(world, host, exit, faults) };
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
        !self.is_stopping && limit.is_none_or(|limit| self.states[host].requests < *limit)
    }

    /// Reports a client's failure as a warning or a finding. If the client may be repeated,
    /// returns how often it has failed since a fault last hit it.
    fn excuse(
        &self,
        world: &mut World<'_>,
        host: HostId,
        exit: &Exit,
        faults: FaultStatus,
    ) -> Option<u32> {
        let message = format!("{} {exit}{}", world.system.name(host), world.output[host].reason());
        let (id, program) = (world.system.hosts[host].program, world.system.program(host));
        if faults.any_fired && self.was_hit(world, host, faults) {
            let warning = if program.repeats { Warning::Interrupted } else { Warning::GaveUp };
            world.warn(warning(id), message);
            return Some(0);
        }
        match self.states[host].failures_since_fault {
            Some(count) if count + 1 < LEFTOVER_FAILURES_MAX => return Some(count + 1),
            Some(_) => {
                let text = format!(
                    "{} kept failing after a fault interrupted it. Either the fault damaged your \
                     data, or a test did not clean up: {message}",
                    program.name
                );
                world.warn(Warning::GaveUp(id), text);
            }
            None if self.recipe.clients_expire && world.record.was_rejected_last(host) => {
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

    fn was_hit(&self, world: &World<'_>, host: HostId, faults: FaultStatus) -> bool {
        let (calls, output) = (Vec::from_iter(world.calls_of(host)), &world.output[host]);
        let lines = output.last_lines(usize::MAX);
        let entries = &world.record.entries[self.states[host].first_entry..];
        let overlaps_fault = faults.any_active
            || entries.iter().any(|it| {
                matches!(it.kind, EntryKind::Fault { .. } | EntryKind::FaultEnded { .. })
            });
        is_caused_by_fault(&calls, &lines, output.error().as_deref(), world.now())
            || overlaps_fault && missed_deadline(&lines)
            || world.system.program(host).repeats && reports_rejected_retry(&calls, &lines)
    }
}

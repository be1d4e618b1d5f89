//! The parts of a run in progress.

use std::collections::{BTreeMap, BTreeSet};

use typed_index_collections::TiVec;

use super::calls::CallTracker;
use super::hosts::{Host, Hosts};
use super::network::Network;
use super::observed::ObservedOperations;
use super::output::Output;
use super::primaries::Failovers;
use super::redeliveries::Redeliveries;
use super::result::{Halt, Warning};
use super::schedule::Schedule;
use crate::backend::{Backend, Event};
use crate::behavior::Behavior;
use crate::config::{Installed, Role, System};
use crate::fault::Recipe;
use crate::ids::{CheckId, FaultId, HostId, ProgramId};
use crate::record::{Call, Record};
use crate::snapshot::Snapshot;

/// What all runs of a test share.
#[derive(Clone, Copy)]
pub(crate) struct Environment<'a> {
    pub(crate) system: &'a System,
    pub(crate) installed: &'a Installed,
    pub(crate) is_real: bool,
    pub(crate) mode: Mode,
    /// Whether the run should stop, because of Ctrl-C or because a lower seed has failed.
    pub(crate) is_cancelled: &'a dyn Fn() -> bool,
    /// Called for each injected fault, to show progress.
    pub(crate) on_fault: &'a dyn Fn(),
}

/// Shortcuts for the shrinker, which runs a known failure many times.
#[derive(Clone, Copy, Default)]
pub(crate) struct Mode {
    /// If set, only this check runs after the faults.
    pub(crate) check: Option<CheckId>,
    /// Whether to wait seconds rather than minutes for things that may just be late.
    pub(crate) is_quick: bool,
}

pub(super) struct Run<'a> {
    pub(super) environment: Environment<'a>,
    pub(super) system: &'a System,
    pub(super) recipe: &'a Recipe,
    pub(super) backend: &'a mut dyn Backend,
    pub(super) phase: Phase,
    pub(super) hosts: Hosts,
    pub(super) network: Network,
    pub(super) failovers: Failovers<'a>,
    pub(super) calls: CallTracker<'a>,
    pub(super) observed: ObservedOperations,
    pub(super) schedule: Schedule<'a>,
    pub(super) pace: Pace,
    pub(super) redeliveries: Redeliveries,
    /// When each check last started during the faults, and whether its result was evaluated.
    pub(super) checking: BTreeMap<CheckId, (u64, bool)>,
    /// When the last fault ended.
    pub(super) healed: u64,
    /// The number of deploy steps that have started.
    pub(super) steps_started: usize,
    pub(super) output: TiVec<HostId, Output>,
    pub(super) timers: BTreeSet<(u64, Timer)>,
    /// The stdout of all clients, which checks get as their stdin.
    pub(super) client_output: Vec<u8>,

    /// The files outside `{data}` that each program has changed.
    pub(super) shared_files: BTreeMap<Option<ProgramId>, BTreeSet<String>>,
    pub(super) record: Record,
    pub(super) snapshots: Vec<Snapshot>,
    pub(super) warnings: BTreeMap<Warning, String>,
    pub(super) halt: Option<Halt>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Phase {
    Start,
    /// Faults may start.
    Faults,
    Recovery,
    /// A client is stopped when it sends its next request.
    End,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Timer {
    StartFault(FaultId),
    EndFault(FaultId),
    /// Starts or kills a host, if its boot count is still the same.
    Start(HostId, u64),
    Kill(HostId, u64),
    WakeClients,
    /// The next step of the failover in progress is due.
    Failover,
}

/// How often the clients may send requests: see pacing.rs.
#[derive(Default)]
pub(super) struct Pace {
    /// The longest gap between two rounds of requests. At 0, the clients are never suspended.
    pub(super) gap_max: u64,
    /// The gaps grow with the time since this moment.
    pub(super) since: u64,
    /// No client is suspended before this time.
    pub(super) open_until: u64,
    /// What the suspended clients were about to do.
    pub(super) held: Vec<(HostId, Event)>,
}

impl<'a> Run<'a> {
    pub(super) fn new(
        environment: Environment<'a>,
        recipe: &'a Recipe,
        behavior: Behavior,
        backend: &'a mut dyn Backend,
    ) -> Self {
        let (system, mut network) = (environment.system, Network::new(recipe.seed));
        network.regions = system.regions.clone();
        Self {
            environment,
            system,
            recipe,
            backend,
            phase: Phase::Start,
            hosts: system.hosts.iter().map(|_| Host::default()).collect(),
            network,
            failovers: Failovers::default(),
            calls: CallTracker::new(system, &recipe.patterns, behavior),
            observed: ObservedOperations::default(),
            schedule: Schedule::new(recipe, system.at_once),
            output: system.hosts.iter().map(|_| Output::default()).collect(),
            timers: BTreeSet::new(),
            pace: Pace::default(),
            redeliveries: Redeliveries::default(),
            checking: BTreeMap::new(),
            healed: 0,
            steps_started: 0,
            client_output: Vec::new(),

            shared_files: BTreeMap::new(),
            record: Record::default(),
            snapshots: Vec::new(),
            warnings: BTreeMap::new(),
            halt: None,
        }
    }

    pub(super) fn now(&self) -> u64 {
        self.backend.now()
    }

    /// The clients that are running.
    pub(super) fn clients(&self) -> impl Iterator<Item = HostId> {
        self.system.hosts_in(Role::Client).filter(|host| self.hosts[*host].is_running)
    }

    /// The number of requests that the clients have sent.
    pub(super) fn requests(&self) -> u32 {
        self.hosts.iter().map(|it| it.requests).sum()
    }

    pub(super) fn unready_machine(&self) -> Option<HostId> {
        self.system
            .hosts_in(Role::Machine)
            .find(|it| !self.hosts[*it].is_ready && !self.failovers.is_retired(*it))
    }

    /// The calls that a host has made since it started.
    pub(super) fn calls_of(&self, host: HostId) -> impl DoubleEndedIterator<Item = &Call> {
        self.calls.made_by(host).iter().map(|it| &self.record.calls[*it])
    }

    pub(super) fn after(&mut self, delay: u64, timer: Timer) {
        self.timers.insert((self.now().saturating_add(delay), timer));
    }

    pub(super) fn warn(&mut self, warning: Warning, message: String) {
        self.warnings.entry(warning).or_insert(message);
    }

    /// Attaches the programs' logs to an error.
    pub(super) fn with_logs(&self, halt: Halt) -> Halt {
        let Halt::Error(mut message, _) = halt else { return halt };
        self.record.secrets.hide(&mut message);
        Halt::Error(message, self.record.log_files(self.system))
    }

    pub(super) fn halt(&mut self, why: impl Into<Halt>) {
        self.halt.get_or_insert(why.into());
    }
}

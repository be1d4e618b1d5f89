//! The programs of a system, the network between them, and the record of what they do.

mod calls;
mod commands;
mod commits;
mod files;
mod hosts;
mod launch;
mod lifecycle;
mod lists;
mod network;
mod observed;
mod origins;
mod output;
mod printing;
mod processes;
mod requests;
mod threads;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;

use calls::CallTracker;
pub use commands::CommandEvent;
use commits::CallsByTime;
pub(super) use hosts::{Down, Exit, Release, key};
use hosts::{Host, Hosts};
pub(super) use lifecycle::{startup_timeout, startup_timeout_of};
use network::Network;
pub(super) use network::{Endpoint, Impairment, TICK};
use observed::ObservedOperations;
use origins::Origins;
use output::{Output, Stream};
use processes::ProcessTimer;
use requests::OwnRequests;
pub use requests::Tap;
use splitbrain_machine::damage::Damage;
use splitbrain_machine::wire::PowerCutLimit;
use splitbrain_stack_model::config::{Container, Installed, Role, System};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::messages::http::Route;
use splitbrain_stack_model::protocol::Outcome;
use splitbrain_stack_model::recipe::moment::Action;
use splitbrain_stack_model::recipe::patterns::Patterns;
use splitbrain_term::text::{listed, shown};
pub(super) use traffic::Outgoing;
use typed_index_collections::TiVec;

use super::result::{Halt, Warning};
use crate::backend::hooks::Purpose;
use crate::backend::{Backend, Event, HookEvent, RawRequest};
use crate::record::{Call, EntryKind, PowerCut, Record, WebhookId};

const WARNINGS_MAX: usize = 20;

pub(super) struct World<'a> {
    pub(super) system: &'a System,
    pub(super) settings: Settings<'a>,
    pub(super) backend: &'a mut dyn Backend,
    pub(super) hosts: Hosts,
    pub(super) network: Network,
    pub(super) calls: CallTracker<'a>,
    pub(super) observed: ObservedOperations<'a>,
    pub(super) origins: Origins<'a>,
    pub(super) requests: OwnRequests,
    /// While this is set, it collects the data on the clients' connections.
    pub(super) transcript: Option<Vec<(Endpoint, Vec<u8>)>>,
    pub(super) output: TiVec<HostId, Output>,
    pub(super) record: Record,
    pub(super) warnings: BTreeMap<Warning, String>,
    /// Whether an operator drives the run, so that failing programs must not end it.
    pub(super) is_live: bool,
    pub(super) is_setup: bool,
    calls_by_time: CallsByTime,
    /// The file operations that have not finished, each with its thread and its host's boot count.
    file_operations: BTreeMap<CallId, (i32, u64)>,
    halt: Option<Halt>,
    /// Each timer applies only while its host has the boot count that is stored with it.
    timers: BTreeSet<(u64, ProcessTimer, HostId, u64)>,
    /// The stdout of all clients, which checks get as their stdin.
    client_output: Vec<u8>,
    /// The files outside `{data}` that each program has changed.
    shared_files: BTreeSet<String>,
}

pub(super) struct Settings<'a> {
    pub(super) installed: &'a Installed,
    pub(super) is_real: bool,
    pub(super) seed: u64,
    pub(super) hooks: Option<Purpose>,
    pub(super) patterns: &'a Patterns,
    /// The client requests to record as operations, each with the field that holds its ID.
    pub(super) routes: Vec<&'a (Route, String)>,
}

/// Why [`World::wait`] returned.
pub(super) enum Wakeup {
    /// Pass this to [`World::handle`], now or later.
    Event(Event),
    /// A packet is ready for [`World::deliver`].
    Arrival(Endpoint),
    Deadline,
}

/// An event that the world cannot deal with on its own.
pub(super) enum WorldEvent {
    /// Pass this to [`World::transmit`], unless it should never be sent.
    Sending(Outgoing),
    /// Pass this to [`World::finish_file_operation`], now or later.
    FileOperation(CallId),
    Exited(HostId, Exit),
    /// A built-in program saw something that suggests a mistake in `system.toml`.
    Misconfigured(String),
    Webhook(WebhookId, RawRequest),
    /// A request list got a status that it does not expect, which a fault may or may not explain.
    Unexpected {
        host: HostId,
        message: String,
        may_be_fault: bool,
    },
    DiskChanged(HostId, Action),
    /// The backend cannot run this host: the finding's ID, and a message.
    Failed(HostId, &'static str, String),
}

impl<'a> World<'a> {
    pub(super) fn new(
        system: &'a System,
        backend: &'a mut dyn Backend,
        settings: Settings<'a>,
    ) -> Self {
        let mut network = Network::new(settings.seed);
        network.regions = system.regions.clone();
        let record = Record { secrets: system.secrets.clone(), ..Record::default() };
        Self {
            system,
            backend,
            hosts: system.hosts.iter().map(|_| Host::default()).collect(),
            network,
            calls: CallTracker::new(system, settings.patterns),
            observed: ObservedOperations::new(settings.routes.clone()),
            origins: Origins::new(system),
            requests: OwnRequests::default(),
            transcript: None,
            output: system.hosts.iter().map(|_| Output::default()).collect(),
            record,
            warnings: BTreeMap::new(),
            is_live: false,
            is_setup: false,
            calls_by_time: CallsByTime::new(),
            file_operations: BTreeMap::new(),
            halt: None,
            timers: BTreeSet::new(),
            client_output: Vec::new(),
            shared_files: BTreeSet::new(),
            settings,
        }
        .recall_setup()
    }

    pub(super) fn now(&self) -> u64 {
        self.backend.now()
    }

    /// The time after a delay.
    pub(super) fn after(&self, delay: u64) -> u64 {
        self.now().saturating_add(delay)
    }

    /// What the hosts' clocks show at a time, unless they have been shifted.
    pub(super) fn unix_time(&self, time: u64) -> i64 {
        self.system.unix_time(self.backend.age() + time)
    }

    /// The clients that are running.
    pub(super) fn clients(&self) -> impl Iterator<Item = HostId> {
        self.system.hosts_in(Role::Client).filter(|host| self.hosts[*host].is_running)
    }

    pub(super) fn has_clients(&self) -> bool {
        self.clients().next().is_some()
    }

    pub(super) fn unready_machine(&self) -> Option<HostId> {
        let mut machines = self.system.hosts_in(Role::Machine);
        machines.find(|it| !self.hosts[*it].is_available() && !self.hosts[*it].is_retired)
    }

    /// The calls that a host has made since it started.
    pub(super) fn calls_of(&self, host: HostId) -> impl DoubleEndedIterator<Item = &Call> {
        self.calls.made_by(host).iter().map(|it| &self.record.calls[*it])
    }

    pub(super) fn warn(&mut self, warning: Warning, message: String) {
        self.warnings.entry(warning).or_insert(message);
    }

    /// Until this is switched on, programs continue at their breakpoints.
    pub(super) fn allow_breakpoints(&mut self, is_allowed: bool) {
        self.backend.allow_breakpoints(is_allowed);
    }

    /// Asks the event loop to stop. Only the first reason is kept.
    pub(super) fn halt(&mut self, why: impl Into<Halt>) {
        self.halt.get_or_insert(why.into());
    }

    pub(super) fn take_halt(&mut self) -> Result<(), Halt> {
        self.halt.take().map_or(Ok(()), Err)
    }

    /// Lets time pass until something happens, or until the deadline.
    pub(super) fn wait(&mut self, deadline: u64) -> Wakeup {
        if let Some(event) = self.requests.events.pop_front() {
            return Wakeup::Event(event);
        }
        let arrival = self.network.next_arrival(&self.hosts).filter(|it| it.0 <= deadline);
        let event = loop {
            // These must not add steps to the event loop, because that could change a saved run.
            match self.backend.wait(arrival.map_or(deadline, |it| it.0)) {
                Some(
                    event @ (Event::Thread(..)
                    | Event::Hook(_)
                    | Event::Replayed(_)
                    | Event::OutOfSpace(_)),
                ) => _ = self.handle(event),
                Some(Event::TimeSlice(slice)) => self.on_time_slice(&slice),
                event => break event,
            }
        };
        self.record.now = self.now();
        match (event, arrival) {
            (Some(event), _) => Wakeup::Event(event),
            (None, Some((_, endpoint))) => Wakeup::Arrival(endpoint),
            (None, None) => Wakeup::Deadline,
        }
    }

    pub(super) fn handle(&mut self, event: Event) -> Option<WorldEvent> {
        match event {
            Event::Connect { connection, from, to, syn } => self.connect(connection, from, to, syn),
            Event::Packet { connection, side, kind } => {
                return self.decode((connection, side), kind).map(WorldEvent::Sending);
            }
            Event::Exited(host, is_success, status) => {
                let exit = Exit { is_success, status };
                self.hosts[host].was_ready = self.hosts[host].is_ready;
                self.flush_output(host);
                self.disconnect(host);
                self.hosts[host].exit = Some(exit.clone());
                return Some(WorldEvent::Exited(host, exit));
            }
            Event::FileOperation(access) => {
                return Some(WorldEvent::FileOperation(self.on_file_operation(access)));
            }
            Event::DiskChanged(host, action) => return Some(WorldEvent::DiskChanged(host, action)),
            Event::Misconfigured(why) => return Some(WorldEvent::Misconfigured(why)),
            Event::Unreadable(why) => _ = self.record.unreadable_responses.insert(why),
            Event::Webhook(id, request) => return Some(WorldEvent::Webhook(id, request)),
            Event::Replayed(id) => self.record.replayed.extend(self.calls.oldest_pending(id)),
            Event::OutOfSpace(host) => _ = self.record.full_disks.insert(host),
            Event::Thread(connection, side, thread) => {
                self.calls.on_thread((connection, side), thread);
            }
            Event::TimeSlice(slice) => self.on_time_slice(&slice),
            Event::Hook(event) => self.on_hook_event(event),
            Event::Expected(id) => self.calls.set_outcome(&mut self.record, id, Outcome::Success),
            Event::Rejected(id) => self.calls.set_outcome(&mut self.record, id, Outcome::Rejected),
            Event::ListStep(host, at, step, id) => self.on_list_step(host, at, step, id),
            Event::Unexpected { host, message, may_be_fault } => {
                return Some(WorldEvent::Unexpected { host, message, may_be_fault });
            }
            Event::Failed(host, id, why) => {
                let message = format!("{}: {}", self.system.name(host), shown(&why, 400));
                return Some(WorldEvent::Failed(host, id, message));
            }
            Event::Stdout(host, bytes) => self.on_output(host, Stream::Stdout, &bytes),
            Event::Stderr(host, bytes) => self.on_output(host, Stream::Stderr, &bytes),
            Event::Listening(host) => self.on_listening(host),
            Event::Ready(host) => self.hosts[host].on_ready(),
            Event::Progress(host, progress) => self.on_progress(host, &progress),
            Event::Bypassed(host, address) => self.on_bypass(host, address),
            Event::FileChanged(path) => self.on_file_change(&path),
            Event::Denied(host, what) => self.record.denials.entry(host).or_default().push(what),
            Event::WritesLost(host, count, damage) => self.on_writes_lost(host, count, damage),
            Event::WritesKept(host, limit, file) => self.on_writes_kept(host, limit, file.as_ref()),
            Event::Warning(host, text) => {
                if self.warnings.len() < WARNINGS_MAX {
                    let text = format!("{}: {}", self.system.program(host).name, shown(&text, 200));
                    self.warn(Warning::Other(text.clone()), text);
                }
            }
        }
        None
    }

    /// The container of the version that a host is running.
    pub(super) fn container(&self, host: HostId) -> Option<&'a Container> {
        self.system.program(host).container_of(self.hosts[host].version)
    }

    fn on_hook_event(&mut self, event: HookEvent) {
        let writer = match event {
            HookEvent::Write { host, .. }
            | HookEvent::Response { host, .. }
            | HookEvent::Panic { host, .. } => Some(host),
            HookEvent::Application(_) | HookEvent::Prompted => None,
        };
        let container = writer.and_then(|host| self.container(host));
        let now = self.now();
        self.origins.on_event(&mut self.record, &self.calls, container, event, now);
    }

    fn on_writes_lost(&mut self, host: HostId, count: u32, disks: Vec<Damage>) {
        self.record.log(host, EntryKind::WritesLost(count));
        if !self.record.has_begun {
            return;
        }

        let (at, container) = (self.record.now, self.container(host));
        for damage in disks.into_iter().filter(|damage| !damage.is_empty()) {
            let stacks = damage.stacks.iter().map(|it| self.origins.own_frames(container, it));
            let stacks = stacks.collect();
            self.record.power_cuts.push(PowerCut { at, host, damage, stacks });
        }
    }

    fn on_bypass(&mut self, host: HostId, address: SocketAddr) {
        let name = &self.system.program(host).name;
        let text = format!("{name} connected to {address}, which is not defined in system.toml");
        self.warn(Warning::Bypassed(self.system.hosts[host].program), text);
    }

    fn on_listening(&mut self, host: HostId) {
        let (program, host) = (self.system.program(host), &mut self.hosts[host]);
        host.has_listened = true;
        host.is_ready |= !program.reports_readiness() && !host.may_exit;
    }

    fn on_writes_kept(&mut self, host: HostId, limit: PowerCutLimit, file: &Path) {
        let file = file.strip_prefix(&self.system.directory).unwrap_or(file).to_string_lossy();
        let gap = limit.describe(&shown(&file, 100), "{data}");
        let text = format!("{} {gap}", self.system.program(host).name);
        self.warn(Warning::WritesKept(self.system.hosts[host].program, limit), text);
    }

    fn on_file_change(&mut self, path: &Path) {
        const PATHS_MAX: usize = 3;
        let paths = &mut self.shared_files;
        paths.insert(
            path.strip_prefix(&self.system.directory).unwrap_or(path).display().to_string(),
        );
        let mut names = Vec::from_iter(paths.iter().take(PATHS_MAX).map(|it| shown(it, 60)));
        names.extend((paths.len() > PATHS_MAX).then(|| "others".into()));
        let text = format!(
            "a program wrote to {}, which all runs share. Keep state in {{data}}",
            listed(&names)
        );
        self.warnings.insert(Warning::WroteOutside, text);
    }
}

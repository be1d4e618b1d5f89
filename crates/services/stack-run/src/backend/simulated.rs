//! The backend of `splitbrain sim`: each host is a simulated machine.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anyhow::{Result, anyhow, bail};
use litemap::LiteMap;
use splitbrain_core::DiskLoss;
use splitbrain_machine::hooks::{Observation, TerminalRequest, Waiting};
use splitbrain_machine::shared_files::FileChange;
use splitbrain_machine::storage::{Order as StorageOrder, Storage};
use splitbrain_machine::wire::{
    self, Input, Kind as Packet, MachineEvent, Order, Segment, Setup, What,
};
use splitbrain_machine::{CALL, Core, Machine, SPIN};
use splitbrain_stack_model::config::{Check, System, Target};
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};
use splitbrain_stack_model::recipe::moment::Action;
use splitbrain_stack_model::time::{MS, SECOND};
use typed_index_collections::TiVec;

use super::disks::Disks;
use super::doze::Doze;
use super::interface::{
    Backend, Event, FileAccess, FirstStart, HookEvent, Launch, Signal, TimeSlice,
};
use super::networks::{self, Viewpoint};
use super::observations::Observations;
use super::storage::{self, SharedStorage};
use super::{containers, preset_disk, standalone};
use crate::backend::hooks::Terminal;

const SYNC: u64 = 500_000;
const PEER_PORT: u16 = 2380;

pub(crate) struct Simulated<'a> {
    system: &'a System,
    disks: &'a Disks,
    /// The root certificate of the stubs, which the user's programs must trust.
    root: Option<&'a str>,
    stalls: bool,
    /// If this is set, the machines report which of the host's files they use.
    observations: Option<&'a Mutex<Observations>>,
    now: u64,
    hosts: TiVec<HostId, Host>,
    /// The connections, and an index by the calling machine and its connection number.
    connections: TiVec<ConnectionId, Connection>,
    numbers: BTreeMap<(u16, u32), ConnectionId>,
    events: VecDeque<Event>,
    terminal: Terminal,
    storage: SharedStorage,
    /// The private files that the services have written in this run, oldest first.
    service_layers: Vec<PathBuf>,
    _core: Core,
}

#[derive(Default)]
struct Host {
    machine: Option<Machine>,
    wake: Option<u64>,
    /// The completion times of the pending disk syncs.
    syncs: VecDeque<u64>,
    /// The acknowledgements to send with the next order.
    acks: Vec<wire::Ack>,
    /// The first port that it listened on, other than the expected one.
    other_port: Option<u16>,
    /// All the ports that it has listened on.
    ports: BTreeSet<u16>,
    health_error: Option<String>,
    is_observed: bool,
    /// If it is observed, the connection that each thread last read a call from.
    served: LiteMap<i32, ConnectionId>,
    is_paused: bool,
    awaits_input: bool,
    is_disk_full: bool,
    is_disk_watched: bool,
    /// Whether the services have written files since its machine was created.
    has_old_files: bool,
    /// How far its wall clock is ahead, in nanoseconds.
    clock_shift: i64,
    doze: Option<Doze>,
    /// When it last had something else to do than to handle a timer.
    last_input: u64,
}

struct Connection {
    /// The machine index of each side, as its peer sees it. The callee may be a load balancer.
    positions: [u16; 2],
    /// The callee is known once a packet has been delivered to it.
    hosts: [Option<HostId>; 2],
    number: u32,
    port: u16,
}

impl<'a> Simulated<'a> {
    pub(crate) fn new(
        system: &'a System,
        disks: &'a Disks,
        root: Option<&'a str>,
        stalls: bool,
        observations: Option<&'a Mutex<Observations>>,
    ) -> Self {
        let hosts = system.hosts.iter().map(|_| Host::default()).collect();
        let (connections, numbers, events) = Default::default();
        let _core = Core::take();
        Self {
            system,
            disks,
            root,
            stalls,
            observations,
            now: 0,
            hosts,
            connections,
            numbers,
            events,
            terminal: Terminal::default(),
            storage: SharedStorage::default(),
            service_layers: Vec::new(),
            _core,
        }
    }

    /// The number of hosts and of programs, not counting the operator.
    fn counts(&self) -> [usize; 2] {
        [self.hosts.len(), self.system.programs.len()]
            .map(|it| it - usize::from(self.system.operator.is_some()))
    }

    /// Load balancers are numbered after the hosts, and the operator comes last.
    fn position(&self, target: Target) -> u16 {
        let position = match target {
            Target::Host(host) if Some(host) == self.system.operator => self.counts().iter().sum(),
            Target::Host(host) => host.0,
            Target::Balancer(program) => self.counts()[0] + program.0,
        };
        u16::try_from(position).expect("a system has few hosts")
    }

    fn timer_slack(&self, host: HostId) -> Option<u64> {
        let slack_ms = self.system.program(host).preset?.timer_slack_ms?;
        Some(slack_ms * MS)
    }

    /// The further hostnames of stubs.
    fn aliases(&self) -> Vec<(u16, String)> {
        let mut aliases = Vec::new();
        for (host, stub) in self.system.stubs() {
            let position = self.position(Target::Host(host));
            aliases.extend(stub.hostnames.iter().map(|name| (position, name.clone())));
        }
        aliases
    }

    fn layers(&self, host: HostId) -> Vec<PathBuf> {
        let of_services = self.service_layers.iter().filter(|_| self.sees_files_of_services(host));
        self.disks.layers(host).into_iter().chain(of_services.cloned()).collect()
    }

    fn setup(&self, host: HostId, launch: &Launch) -> Setup {
        let System { hosts, programs, directory, .. } = self.system;
        let operator = (Some(host) == self.system.operator).then(|| "operator".into());
        let names = hosts.iter().take(self.counts()[0]).map(|it| it.name.clone());
        let balancers = programs.iter().take(self.counts()[1]).map(|it| match it.hosts.len() {
            1 => format!("{}.all", it.name),
            _ => it.name.clone(),
        });
        let mut paths = vec![directory.into(), self.disks.directory.clone().into()];
        if launch.container.is_none() {
            paths.extend(launch.command.iter().cloned().chain([launch.directory.clone().into()]));
            paths.extend(launch.variables.iter().map(|it| it.1.clone().into()));
        }
        let root = self.root.filter(|_| self.system.program(host).preset.is_none());
        // The setup has already shown which files a preset uses.
        let is_known = self.disks.is_complete && self.system.program(host).preset.is_some();
        let is_observed = self.hosts[host].is_observed;
        let files = is_observed.then(|| self.disks.observed(host));
        let position = &|target| self.position(target);
        let network = Viewpoint { system: self.system, host, position };
        Setup {
            aliases: self.aliases(),
            view: network.view(),
            roots: containers::roots(self.system, host),
            volumes: Some(self.disks.volumes()),
            root_certificate: root.map(String::from),
            names: names.chain(balancers).chain(operator).collect(),
            me: self.position(Target::Host(host)),
            reports_time_slices: is_observed,
            files: files.or(self.disks.first(self.system, host)).map(|it| it.display().to_string()),
            is_server: true,
            forwards: network.forwards(),
            needs_directory_syncs: self.system.needs_directory_syncs,
            stalls: self.stalls,
            paths,
            date: self.system.date.map(u64::from),
            layers: self.layers(host),
            bytecode: Some(self.disks.bytecode()),
            timer_slack: self.timer_slack(host),
            watches_files: self.observations.is_some() && !is_known,
            hooks: launch.hooks.clone(),
            ..Setup::default()
        }
    }

    fn ask(&mut self, host: HostId, what: What) -> wire::Report {
        let Host { machine, syncs, acks, .. } = &mut self.hosts[host];
        // A sync must stay pending until an order can run the thread that waits for it.
        let runs = matches!(what, What::Run { .. } | What::Crash { .. });
        let ended = syncs.iter().take_while(|at| runs && **at <= self.now).count();
        let synced = syncs.drain(..ended).map(|_| 1).sum();
        let order = Order { synced, acks: std::mem::take(acks), what };
        let mut report = machine.as_mut().map(|machine| machine.ask(&order)).unwrap_or_default();
        while let Some((request, machine)) = report.terminal.take().zip(machine.as_mut()) {
            if self.terminal.allows_breakpoints && matches!(request, TerminalRequest::ReadLine) {
                self.events.push_back(Event::Hook(HookEvent::Prompted));
            }
            report = machine.ask(&self.terminal.respond(self.system.name(host), request));
        }
        if let Some(observations) = self.observations {
            observations.lock().unwrap_or_else(PoisonError::into_inner).add(&mut report);
        }
        for other in self.storage.on_report(host, &mut report) {
            self.hosts[other].wake = Some(self.now);
        }
        report
    }

    /// Stops the run if the shared storage has failed.
    fn or_fail<T: Default>(&mut self, host: HostId, result: Result<T>) -> T {
        result.unwrap_or_else(|error| {
            self.events.push_back(Event::Failed(host, CALL, format!("{error:#}")));
            T::default()
        })
    }

    fn create_machine(&mut self, host: HostId, setup: Setup) -> Result<()> {
        let storage = self.storage.attach(self.system, self.disks, host)?;
        let machine = Machine::new(&Setup { storage, ..setup }).map_err(|why| anyhow!(why))?;
        self.hosts[host].machine = Some(machine);
        Ok(())
    }

    /// What a command does on a machine of its own must not reach the run's shared storage.
    fn spare_storage(&self, host: HostId) -> Option<Storage> {
        let is_needed = self.system.program(host).shares_storage();
        is_needed.then(|| storage::start(self.system, self.disks).ok()).flatten()
    }

    fn try_ask(&mut self, host: HostId, what: What) -> Result<()> {
        match self.ask(host, what).effects.pop() {
            Some(MachineEvent::Broken(why)) => bail!(why),
            _ => Ok(()),
        }
    }

    /// Gives a host a new machine, with a snapshot of another host's disk.
    fn clone_disk(&mut self, owner: HostId, host: HostId, launch: &Launch) -> Result<()> {
        let snapshot = self.disks.snapshot();
        self.try_ask(owner, What::Save(snapshot.clone()))?;

        // A container has the storage itself, but a program of the host only gets the database.
        let program = self.system.program(owner);
        if let Some((place, path)) = program.shared_sqlite.clone().zip(program.sqlite.as_ref())
            && launch.container.is_none()
        {
            self.storage.ask(&StorageOrder::CopyDatabase { place, target: snapshot.join(path) })?;
        }

        let files = snapshot.is_dir().then(|| snapshot.display().to_string());
        self.create_machine(host, Setup { files, ..self.setup(host, launch) })?;
        _ = std::fs::remove_dir_all(snapshot);
        Ok(())
    }

    /// A check's command may read a service's log or database, as it would without a simulator.
    fn sees_files_of_services(&self, host: HostId) -> bool {
        let is_command = |check: &Check| check.host == Some(host) && !check.is_query;
        self.system.program(host).container.is_none() && self.system.checks.iter().any(is_command)
    }

    /// Saves what the services have written since the last call. The checks then need new machines.
    fn collect_files_of_services(&mut self) -> Result<()> {
        let system = self.system;
        let is_on_host = |host: &HostId| {
            system.program(*host).is_service() && system.program(*host).container.is_none()
        };

        let known = self.service_layers.len();
        for service in system.hosts.keys().filter(is_on_host) {
            let layer = self.disks.snapshot();
            self.try_ask(service, What::SaveLayer(layer.clone()))?;
            // Besides its files, a layer has a manifest.
            match std::fs::read_dir(&layer).map_or(0, Iterator::count) {
                0 | 1 => _ = std::fs::remove_dir_all(layer),
                _ => self.service_layers.push(layer),
            }
        }

        if self.service_layers.len() > known {
            self.hosts.iter_mut().for_each(|host| host.has_old_files = true);
        }
        Ok(())
    }

    fn run(&mut self, host: HostId, input: Input) {
        if !matches!(input, Input::Wake) {
            self.hosts[host].last_input = self.now;
        }
        let report = self.ask_to_run(host, input);
        self.apply(host, report);
    }

    fn ask_to_run(&mut self, host: HostId, input: Input) -> wire::Report {
        if let Some(notices) = self.storage.news_for(host) {
            self.ask(host, What::Notify(notices));
        }

        let now = self.now;
        // The machine adds the date, which undoes any wrapping.
        let wall = (self.disks.age + now).wrapping_add_signed(self.hosts[host].clock_shift);
        self.ask(host, What::Run { now, wall, input })
    }

    fn apply(&mut self, host: HostId, report: wire::Report) {
        self.hosts[host].wake = self.wake_time(host, &report);
        self.hosts[host].awaits_input = report.awaits_input;
        let has_ended = report.effects.iter().any(|it| matches!(it, MachineEvent::Ended(..)));
        for effect in report.effects {
            if let MachineEvent::Listens(port) = effect {
                self.hosts[host].ports.insert(port);
                for neighbor in networks::neighbors(self.system, host) {
                    self.report_shared_port(neighbor);
                }
            }
            let event = self.event(host, effect);
            self.events.extend(event);
        }
        if has_ended {
            self.crash(host, DiskLoss::KeepAll, 0);
        }
    }

    /// A machine runs until all of its threads wait, so it may be ahead of the run. This drops the
    /// events that it has yet to report, and returns how many writes are among them.
    fn take_back_events(&mut self, host: HostId) -> u32 {
        let mut writes = 0;
        self.events.retain(|event| match event {
            Event::DiskChanged(own, action) if *own == host => {
                writes += u32::from(*action == Action::Write);
                false
            }
            Event::Stdout(own, _) | Event::Stderr(own, _) => *own != host,
            _ => true,
        });

        // Writes to shared storage are not in the machine's own log.
        let can_undo = !self.system.program(host).shares_storage();
        if can_undo { writes } else { 0 }
    }

    /// A service may declare a port for another one that has joined its network.
    fn report_shared_port(&mut self, host: HostId) {
        let program = self.system.program(host);
        let port = program.default_port();
        let has_port = |other: &HostId| self.hosts[*other].ports.contains(&port);

        let is_served =
            program.listens && networks::neighbors(self.system, host).iter().any(has_port);
        if is_served && self.hosts[host].machine.is_some() {
            self.ask(host, What::NeighborListens(port));
            self.hosts[host].wake = Some(self.now);
        }
    }

    fn wake_time(&self, host: HostId, report: &wire::Report) -> Option<u64> {
        let Host { doze, last_input, clock_shift, .. } = self.hosts[host];
        let Some(doze) = doze.filter(|_| !report.is_busy) else { return report.wake };
        let date = self.system.date.map_or(wire::DEFAULT_DATE, u64::from);
        let wall_offset = (date * SECOND + self.disks.age).wrapping_add_signed(clock_shift);
        report.wake.map(|due| doze.postpone(due, self.now, last_input, wall_offset))
    }

    fn crash(&mut self, host: HostId, loss: DiskLoss, undone: u32) {
        let mut report = self.ask(host, What::Crash { undone, loss });
        let mut damage = vec![report.damage];
        if loss != DiskLoss::KeepAll && self.storage.computer(self.system).contains(&host) {
            let shared = self.storage.cut_power(self.now, loss);
            let shared = self.or_fail(host, shared);
            report.lost += shared.lost;
            damage.push(shared.damage);
            report.effects.extend(shared.effects);
        }

        let Host { wake, syncs, is_paused, .. } = &mut self.hosts[host];
        (*wake, *syncs, *is_paused) = Default::default();
        self.hosts[host].served.clear();
        self.events.extend((report.lost > 0).then_some(Event::WritesLost(
            host,
            report.lost,
            damage,
        )));
        for effect in report.effects {
            if matches!(effect, MachineEvent::Broken(_) | MachineEvent::NotTested(..)) {
                let event = self.event(host, effect);
                self.events.extend(event);
            }
        }
    }

    fn event(&mut self, host: HostId, effect: MachineEvent) -> Option<Event> {
        Some(match effect {
            MachineEvent::Stdout(bytes) => Event::Stdout(host, bytes),
            MachineEvent::Stderr(bytes) => Event::Stderr(host, bytes),
            MachineEvent::Segment { to, segment } => self.sent(host, to, segment)?,
            MachineEvent::ThreadIo { thread, peer, number, is_client } => {
                let own = self.position(Target::Host(host));
                let (caller, side) =
                    if is_client { (own, Side::Caller) } else { (peer, Side::Callee) };
                let connection = *self.numbers.get(&(caller, number))?;
                if self.hosts[host].is_observed && !is_client {
                    self.hosts[host].served.insert(thread, connection);
                }
                let is_service = self.system.program(host).is_service();
                is_service.then_some(Event::Thread(connection, side, thread))?
            }
            MachineEvent::TimeSlice { thread, time_us, has_unsent_data } => {
                let connection = *self.hosts[host].served.get(&thread)?;
                Event::TimeSlice(TimeSlice { host, connection, time_us, has_unsent_data })
            }
            MachineEvent::Observed(observation) => Event::Hook(self.hook_event(host, observation)?),
            MachineEvent::Listens(port) if port == self.ports(host)[0] => Event::Listening(host),
            MachineEvent::Listens(port) => {
                self.hosts[host].other_port.get_or_insert(port);
                return None;
            }
            MachineEvent::Ready => Event::Ready(host),
            MachineEvent::Progress(progress) => Event::Progress(host, progress),
            MachineEvent::Unhealthy(output) => {
                self.hosts[host].health_error = Some(output);
                return None;
            }
            MachineEvent::Writes(count) if self.hosts[host].is_disk_watched => {
                self.events.extend((0..count).map(|_| Event::DiskChanged(host, Action::Write)));
                return None;
            }
            MachineEvent::Replaced if self.hosts[host].is_disk_watched => {
                Event::DiskChanged(host, Action::Replace)
            }
            MachineEvent::Writes(_) | MachineEvent::Replaced => return None,
            MachineEvent::OutOfSpace => Event::OutOfSpace(host),
            MachineEvent::FileOperation { thread, mut operation, frames } => {
                storage::use_common_name(self.system, host, &mut operation);
                Event::FileOperation(FileAccess { host, thread, operation, frames })
            }
            MachineEvent::NotTested(limit, file) => Event::WritesKept(host, limit, file),
            MachineEvent::Denied(what) => Event::Denied(host, what),
            MachineEvent::Sync(_) => {
                self.hosts[host].syncs.push_back(self.now + SYNC);
                return None;
            }
            MachineEvent::Ended(is_success, how) => Event::Exited(host, is_success, how),
            MachineEvent::Remark(text) => Event::Warning(host, text),
            MachineEvent::Spins(why) => Event::Failed(host, SPIN, why),
            MachineEvent::Unsupported(why) | MachineEvent::Broken(why) => {
                Event::Failed(host, CALL, why)
            }
        })
    }

    fn hook_event(&self, host: HostId, observation: Observation) -> Option<HookEvent> {
        let find = |connection| self.numbers.get(&connection).copied();

        Some(match observation {
            Observation::Write { connection, origin, request } => {
                let (connection, request) = (find(connection)?, request.and_then(find));
                HookEvent::Write { host, connection, origin, request }
            }
            Observation::Response { connection, origin } => {
                HookEvent::Response { host, connection: find(connection)?, origin }
            }
            Observation::Panic(frames) => HookEvent::Panic { host, frames },
            Observation::Application(directory) => HookEvent::Application(directory.into()),
        })
    }

    /// Returns the segment that arrives at this side, and queues its acknowledgement.
    fn receive(&mut self, connection: ConnectionId, side: Side, kind: Packet) -> Segment {
        let Connection { positions, hosts, number, port } = self.connections[connection];
        let segment = Segment { number, is_from_client: side == Side::Callee, port, kind };
        if let Some(sender) = hosts[side.peer()] {
            self.hosts[sender].acks.extend(segment.ack(positions[side]));
        }
        segment
    }

    fn sent(&mut self, host: HostId, to: u16, segment: Segment) -> Option<Event> {
        let Segment { number, is_from_client, port, kind } = segment;
        let own = self.position(Target::Host(host));
        if let Packet::Syn { .. } = kind {
            let (connection, position) = (self.connections.next_key(), usize::from(to));
            let hosts = [Some(host), None];
            self.connections.push(Connection { positions: [own, to], hosts, number, port });
            self.numbers.insert((own, number), connection);
            let balancer = position.checked_sub(self.counts()[0]).map(Into::into);
            let to = balancer.map_or(Target::Host(HostId(position)), Target::Balancer);
            return Some(Event::Connect { connection, from: host, to, syn: kind });
        }
        let (caller, side) = if is_from_client { (own, Side::Caller) } else { (to, Side::Callee) };
        Some(Event::Packet { connection: *self.numbers.get(&(caller, number))?, side, kind })
    }
}

impl Drop for Simulated<'_> {
    fn drop(&mut self) {
        self.service_layers.iter().for_each(|layer| _ = std::fs::remove_dir_all(layer));
    }
}

impl Backend for Simulated<'_> {
    fn now(&self) -> u64 {
        self.now
    }

    fn age(&self) -> u64 {
        self.disks.age
    }

    fn first_start(&self, host: HostId) -> FirstStart {
        self.disks.first_starts.get(host.0).copied().unwrap_or_default()
    }

    fn address(&self, caller: Option<HostId>, target: Target) -> SocketAddrV4 {
        let ports = self.ports(self.system.hosts_of(target)[0]);
        SocketAddrV4::new(
            wire::address(self.position(target)),
            ports[usize::from(caller.is_none())],
        )
    }

    fn ports(&self, host: HostId) -> [u16; 2] {
        [self.system.program(host).default_port(), PEER_PORT]
    }

    fn data(&self, _: HostId) -> PathBuf {
        wire::DISK.into()
    }

    fn start(&mut self, host: HostId, mut launch: Launch) -> Result<()> {
        if self.sees_files_of_services(host) {
            self.collect_files_of_services()?;
            if std::mem::take(&mut self.hosts[host].has_old_files) {
                self.signal(host, Signal::ResetDisk);
            }
        }
        if let Some(owner) = self.system.program(host).disk_of {
            self.clone_disk(owner, host, &launch)?;
        } else if self.hosts[host].machine.is_none() {
            self.create_machine(host, self.setup(host, &launch))?;
            self.ask(host, What::SetDiskFull(self.hosts[host].is_disk_full));
        }
        if self.disks.is_complete {
            containers::skip_health_check(self.system.program(host), &mut launch);
        }
        let (seed, stdin) = (launch.seed, std::mem::take(&mut launch.stdin));
        let variables = &mut launch.variables;
        // The user's own variables come later, and replace these.
        variables.insert(0, ("PYTHONPYCACHEPREFIX".into(), wire::BYTECODE.into()));
        if !self.disks.is_complete {
            // Many images turn this on, but then every run would compile the same modules.
            variables.retain(|(name, _)| {
                launch.container.is_none() || name != "PYTHONDONTWRITEBYTECODE"
            });
            variables.insert(0, ("PYTHONDONTWRITEBYTECODE".into(), String::new()));
        }
        let program = launch.into_program(&containers::roots(self.system, host));
        self.ask(host, What::Install(program.into()));
        self.run(host, Input::Boot { seed, stdin });
        self.report_shared_port(host);
        Ok(())
    }

    fn signal(&mut self, host: HostId, signal: Signal) {
        match signal {
            Signal::Kill(loss) => {
                self.events.retain(|event| !event.is_status_of(host));
                let is_ahead = self.hosts[host].is_disk_watched;
                let undone = if is_ahead { self.take_back_events(host) } else { 0 };
                self.crash(host, loss, undone);
            }
            Signal::Terminate => self.run(host, Input::Stop),
            Signal::Pause | Signal::Resume => self.hosts[host].is_paused = signal == Signal::Pause,
            Signal::Suspend => {
                self.ask(host, What::Suspend(self.now));
                self.hosts[host].wake = None;
            }
            Signal::Wake => {
                self.ask(host, What::Unsuspend(self.now));
                self.hosts[host].wake = Some(self.now);
            }
            Signal::FillDisk | Signal::FreeDisk => {
                let is_full = signal == Signal::FillDisk;
                self.hosts[host].is_disk_full = is_full;
                self.ask(host, What::SetDiskFull(is_full));
            }
            Signal::ShiftClock(ms) => {
                self.hosts[host].clock_shift = ms.saturating_mul(MS.cast_signed());
            }
            Signal::Doze(doze) => {
                let Host { doze: own, wake, .. } = &mut self.hosts[host];
                *own = doze;
                *wake = wake.map(|_| self.now);
            }
            Signal::ReportFileOperations => {
                self.ask(host, What::ReportFileOperations);
                let result = self.storage.follow();
                self.or_fail(host, result);
            }
            Signal::FinishFileOperation { thread, fails } => {
                self.run(host, Input::FinishFileOperation { thread, fails });
            }
            Signal::WatchDisk(is_on) => self.hosts[host].is_disk_watched = is_on,
            Signal::ResetDisk => {
                let Host { machine, acks, .. } = &mut self.hosts[host];
                *machine = None;
                acks.clear();
            }
        }
    }

    fn deliver(&mut self, connection: ConnectionId, side: Side, host: HostId, kind: Packet) {
        self.connections[connection].hosts[side] = Some(host);
        let from = self.connections[connection].positions[side.peer()];
        let segment = self.receive(connection, side, kind);
        self.run(host, Input::Segment { from, segment });
    }

    fn open(&mut self, from: HostId, to: Target) -> ConnectionId {
        let positions = [Target::Host(from), to].map(|it| self.position(it));
        let number = u32::try_from(self.connections.len()).expect("a run's calls are limited");
        let (hosts, port) = ([None; 2], self.address(Some(from), to).port());
        let id = self.connections.push_and_get_key(Connection { positions, hosts, number, port });
        self.numbers.insert((positions[Side::Caller], number), id);
        id
    }

    fn acknowledge(&mut self, connection: ConnectionId, side: Side, packet: &Packet) {
        self.receive(connection, side, packet.clone());
    }

    fn write_stdin(&mut self, host: HostId, bytes: Vec<u8>) {
        self.run(host, Input::Stdin(bytes));
    }

    fn close_stdin(&mut self, host: HostId) {
        self.run(host, Input::CloseStdin);
    }

    fn awaits_input(&self, host: HostId) -> bool {
        self.hosts[host].awaits_input && self.events.is_empty()
    }

    fn wait(&mut self, until: u64) -> Option<Event> {
        while self.events.is_empty() {
            let running = self.hosts.iter_enumerated().filter(|(_, host)| !host.is_paused);
            let deadlines = running.flat_map(|(at, host)| {
                [host.wake, host.syncs.front().copied()]
                    .into_iter()
                    .flatten()
                    .map(move |it| (it, at))
            });
            let Some((at, host)) = deadlines.min().filter(|(at, _)| *at <= until) else {
                self.now = self.now.max(until);
                break;
            };
            self.now = self.now.max(at);
            self.run(host, Input::Wake);
        }
        self.events.pop_front()
    }

    fn save(&mut self, host: HostId, directory: &Path) -> Result<()> {
        self.try_ask(host, What::SaveLayer(self.disks.own_layer(host)))?;
        self.try_ask(host, What::Save(directory.into()))
    }

    fn share_files(&mut self, host: HostId) -> Result<()> {
        if self.system.program(host).container.is_some() {
            let snapshot = self.disks.snapshot();
            self.try_ask(host, What::Save(snapshot.clone()))?;
            return Ok(containers::publish(&snapshot, &self.disks.volumes())?);
        }
        let layer = self.disks.shared_layers().find(|layer| !layer.exists());
        self.try_ask(host, What::SaveLayer(layer.expect("the list has no end")))
    }

    fn initialize_disk(&mut self, host: HostId, server: &Path, launch: Launch) -> bool {
        self.hosts[host].machine.is_none()
            && preset_disk::create(self.system, server, launch, &self.disks.initialized(host))
    }

    fn observe_server(&mut self, host: HostId, prepare: Launch) -> bool {
        let (disk, draft) = (self.disks.observed(host), self.disks.snapshot());
        let spare = (!disk.exists()).then(|| self.spare_storage(host)).flatten();
        let storage = spare.as_ref().map(Storage::socket);
        let setup = Setup { stalls: false, storage, ..self.setup(host, &prepare) };
        if !disk.exists()
            && standalone::run(&setup, prepare, self.disks.age).is_some_and(|it| it.save(&draft))
        {
            // This fails if another run has just made the same disk.
            _ = std::fs::rename(draft, &disk);
        }
        self.hosts[host].is_observed = disk.exists();
        self.hosts[host].is_observed
    }

    fn inspect_disk(&mut self, host: HostId, launch: Launch) -> Option<Vec<u8>> {
        let (snapshot, setup) = (self.disks.snapshot(), self.setup(host, &launch));
        self.try_ask(host, What::Save(snapshot.clone())).ok()?;
        let files = Some(snapshot.display().to_string());
        let spare = self.spare_storage(host);
        let storage = spare.as_ref().map(Storage::socket);
        let setup = Setup { files, storage, stalls: false, reports_time_slices: false, ..setup };
        let finished = standalone::run(&setup, launch, self.disks.age + self.now);
        _ = std::fs::remove_dir_all(snapshot);
        Some(finished?.stdout)
    }

    fn sqlite_changes(&mut self, host: HostId) -> Vec<wire::SqliteDatabase> {
        let mut databases = self.ask(host, What::ReportSqliteChanges).databases;
        let shared = self.storage.take_databases(self.system, host);
        databases.extend(self.or_fail(host, shared));
        databases
    }

    fn file_changes(&mut self) -> Result<Vec<FileChange>> {
        self.storage.take_files()
    }

    fn on_same_computer(&self, host: HostId) -> Vec<HostId> {
        let mut hosts = self.storage.computer(self.system);
        let is_on_it = hosts.contains(&host);
        hosts.retain(|other| is_on_it && *other != host);
        hosts
    }

    fn save_storage(&mut self) -> Result<()> {
        self.storage.ask(&StorageOrder::Save).map(drop)
    }

    fn reset_storage(&mut self) -> Result<()> {
        for host in self.storage.reset(self.system, self.disks)? {
            self.signal(host, Signal::ResetDisk);
        }
        Ok(())
    }

    fn other_port(&self, host: HostId) -> Option<u16> {
        self.hosts[host].other_port
    }

    fn health_error(&self, host: HostId) -> Option<String> {
        self.hosts[host].health_error.clone()
    }

    fn listener(&self, connection: ConnectionId, to: Target) -> Target {
        let Target::Host(dialed) = to else { return to };
        let Connection { hosts, port, .. } = self.connections[connection];

        // A machine handles the connections to itself.
        let has_port = |host: &HostId| {
            Some(*host) != hosts[Side::Caller] && self.hosts[*host].ports.contains(&port)
        };
        let mut candidates = [dialed].into_iter().chain(networks::neighbors(self.system, dialed));
        candidates.find(has_port).map_or(to, Target::Host)
    }

    fn dialed_port(&self, connection: ConnectionId) -> Option<u16> {
        Some(self.connections[connection].port)
    }

    fn waiting(&mut self, host: HostId) -> Vec<Waiting> {
        let mut report = self.ask_to_run(host, Input::ListWaiting);
        let waiting = std::mem::take(&mut report.waiting);
        self.apply(host, report);
        waiting
    }

    fn switch_hooks(&mut self, host: HostId, is_on: bool) {
        self.ask(host, if is_on { What::ResumeHooks } else { What::StopHooks });
    }

    fn allow_breakpoints(&mut self, is_allowed: bool) {
        self.terminal.allows_breakpoints = is_allowed;
    }

    fn share_bytecode(&mut self) -> Result<()> {
        self.system.hosts.keys().try_for_each(|host| self.try_ask(host, What::SaveBytecode))
    }
}

//! The backend of `splitbrain chaos`: real processes, and a proxy on the loopback between them.
//!
//! A client prints `invoke` before it sends its request. To preserve that order, sockets are read
//! before pipes, but the output from pipes is reported first.

use std::cell::LazyCell;
use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::io::{self, PipeReader, Read};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nix::poll::{PollFd, PollFlags, poll};
use nix::unistd::User;
use splitbrain_machine::wire::Kind as Packet;
use splitbrain_machine::{VARIABLES, folders};
use splitbrain_process::{Group, Signal as Unix};
use splitbrain_proxy::{BypassMonitor, Callers, Endpoint, Listener};
use splitbrain_stack_model::config::{Role, System, Target};
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};
use splitbrain_stack_model::time::MS;

use super::disks::Disks;
use super::interface::{Backend, Event, Launch, Signal};
use super::ports::{PortMap, Route};
use super::project_files::ProjectFiles;
use super::sockets::Socket;

/// How often to check whether programs have started listening or have exited.
const STATUS_INTERVAL: u64 = 20 * MS;
const FILE_SCAN_INTERVAL: u64 = 1_000 * MS;

pub struct Real<'a> {
    system: &'a System,
    disks: &'a Disks,
    ports: &'a PortMap,
    begin: Instant,
    processes: BTreeMap<HostId, Process>,
    listeners: Vec<(Listener, Route)>,
    sockets: BTreeMap<(ConnectionId, Side), Socket>,
    /// For each connection, whether it goes to the port for peers.
    uses_peer_port: Vec<bool>,
    events: VecDeque<Event>,
    next_status: u64,
    buffer: Vec<u8>,
    monitor: BypassMonitor<HostId>,
    files: ProjectFiles<'a>,
    next_file_scan: u64,
}

struct Process {
    group: Group,
    /// Its stdout and stderr, until they end.
    pipes: [Option<PipeReader>; 2],
    must_listen: bool,
}

impl<'a> Real<'a> {
    pub fn new(system: &'a System, disks: &'a Disks, ports: &'a PortMap) -> Result<Self> {
        let mut listeners = Vec::new();
        for (route, port) in &ports.proxies {
            listeners.push((Listener::bind(*port)?, *route));
        }
        let system_ports = ports.own.iter().flatten().chain(ports.proxies.values());
        Ok(Self {
            system,
            disks,
            ports,
            monitor: BypassMonitor::start(system_ports.copied().collect())?,
            files: ProjectFiles::new(&system.directory, &disks.directory),
            next_file_scan: FILE_SCAN_INTERVAL,
            begin: Instant::now(),
            processes: BTreeMap::new(),
            listeners,
            sockets: BTreeMap::new(),
            uses_peer_port: Vec::new(),
            events: VecDeque::new(),
            next_status: 0,
            buffer: vec![0; 64 << 10],
        })
    }

    /// Creates a host's disk. Returns the user to run its program as, unless that is ours.
    fn create_disk(&self, host: HostId) -> Result<Option<User>> {
        let refuses_root = self.system.program(host).preset.is_some_and(|it| it.refuses_root);
        let user = match refuses_root && nix::unistd::geteuid().is_root() {
            true => Some(User::from_name("nobody")?.context("the server refuses to run as root")?),
            false => None,
        };
        let data = self.data(host);
        if !data.exists() {
            let first = self.disks.first(self.system, host);
            first.map_or_else(|| fs::create_dir(&data), |first| folders::copy(&first, &data))?;
            if let Some(User { uid, gid, .. }) = user {
                for path in folders::tree(&data)?.into_iter().map(|it| it.0).chain([data]) {
                    std::os::unix::fs::lchown(path, Some(uid.as_raw()), Some(gid.as_raw()))?;
                }
            }
        }
        Ok(user)
    }

    fn sleep(&self, time: u64) {
        let listeners = self.listeners.iter().map(|it| it.0.as_fd());
        let pipes =
            self.processes.values().flat_map(|it| it.pipes.iter().flatten().map(AsFd::as_fd));
        let readers = listeners.chain(pipes).map(|fd| PollFd::new(fd, PollFlags::POLLIN));
        let sockets = self.sockets.values().filter_map(Socket::poll_fd);
        let ms = u16::try_from(time.div_ceil(MS)).unwrap_or(u16::MAX);
        _ = poll(&mut Vec::from_iter(readers.chain(sockets)), ms);
    }

    fn collect(&mut self) {
        let (mut later, mut ended) = (Vec::new(), Vec::new());
        let is_due = self.now() >= self.next_status;
        if is_due {
            self.next_status = self.now() + STATUS_INTERVAL;
        }
        for (host, process) in self.processes.iter_mut().filter(|_| is_due) {
            ended.extend(process.group.ended().map(|status| (*host, status)));
            if process.must_listen && Endpoint::connect_and_wait(self.ports.own[*host][0]).is_ok() {
                process.must_listen = false;
                later.push(Event::Listening(*host));
            }
        }
        self.accept(&mut later);
        self.sockets.retain(|&(connection, side), socket| {
            socket.pump(&mut self.buffer, &mut |kind| {
                later.push(Event::Packet { connection, side, kind });
            })
        });
        for (host, process) in &mut self.processes {
            process.read(*host, &mut self.buffer, &mut self.events);
        }
        self.events.extend(later);
        self.collect_leaks();
        for (host, status) in ended {
            self.remove(host);
            let how = status.code().map_or(status.to_string(), |code| format!("status {code}"));
            self.events.push_back(Event::Exited(host, status.success(), how));
        }
    }

    /// Reports connections and files that are outside the system.
    fn collect_leaks(&mut self) {
        self.events.extend(self.monitor.found().map(|(host, to)| Event::Bypassed(host, to)));
        if self.now() >= self.next_file_scan {
            self.events.extend(self.files.changes().into_iter().map(Event::FileChanged));
            self.next_file_scan = self.now() + FILE_SCAN_INTERVAL;
        }
    }

    fn accept(&mut self, events: &mut Vec<Event>) {
        // One snapshot of the callers serves all connections that are waiting.
        let mut accepted = Vec::new();
        for (listener, (known, to)) in &self.listeners {
            while let Some((endpoint, source_port)) = listener.accept() {
                accepted.push((endpoint, (source_port, listener.address().port()), *known, *to));
            }
        }

        let group = |host| self.processes.get(&host).map(|it| it.group.child.id());
        let groups = Vec::from_iter(self.system.hosts.keys().map(group));
        let callers = LazyCell::new(|| Callers::now(&groups));

        for (endpoint, (source_port, port), known, to) in accepted {
            // If the OS cannot identify the caller, no partition cuts the connection.
            let from = known.or_else(|| callers.find(source_port, port).map(HostId));
            let from = from.unwrap_or(self.system.hosts_of(to)[0]);

            let socket = Socket { endpoint, host: from };
            let (connection, syn) =
                (ConnectionId(self.uses_peer_port.len()), Packet::Syn { client_port: 0 });
            self.uses_peer_port.push(known.is_none());
            self.sockets.insert((connection, Side::Caller), socket);
            events.push(Event::Connect { connection, from, to, syn });
        }
    }

    fn remove(&mut self, host: HostId) {
        if let Some(mut process) = self.processes.remove(&host) {
            self.monitor.forget(host);
            process.group.kill();
            process.read(host, &mut self.buffer, &mut self.events);
        }
        self.sockets.retain(|_, socket| socket.host != host);
    }
}

impl Process {
    fn read(&mut self, host: HostId, buffer: &mut [u8], events: &mut VecDeque<Event>) {
        /// A program that never stops printing must not keep the others waiting.
        const READS: u32 = 16;
        let has_bytes = |pipe: &PipeReader| {
            poll(&mut [PollFd::new(pipe.as_fd(), PollFlags::POLLIN)], 0_u8) == Ok(1)
        };
        for (pipe, event) in self.pipes.iter_mut().zip([Event::Stdout, Event::Stderr]) {
            for _ in 0..READS {
                match pipe.as_mut().filter(|it| has_bytes(it)).map(|it| it.read(buffer)) {
                    Some(Ok(length @ 1..)) => {
                        events.push_back(event(host, buffer[..length].into()));
                    }
                    Some(_) => *pipe = None,
                    None => break,
                }
            }
        }
    }
}

impl Backend for Real<'_> {
    fn now(&self) -> u64 {
        u64::try_from(self.begin.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    fn address(&self, caller: Option<HostId>, target: Target) -> SocketAddrV4 {
        SocketAddrV4::new(Ipv4Addr::LOCALHOST, self.ports.proxies[&(caller, target)])
    }

    fn ports(&self, host: HostId) -> [u16; 2] {
        self.ports.own[host]
    }

    fn data(&self, host: HostId) -> PathBuf {
        self.disks.directory.join(format!("disk-{}", host.0))
    }

    fn start(&mut self, host: HostId, launch: Launch) -> Result<()> {
        let user = self.create_disk(host)?;
        let input = self.disks.directory.join("input");
        fs::write(&input, launch.stdin)?;
        let (stdin, stdout, stderr) = (File::open(&input)?, io::pipe()?, io::pipe()?);
        fs::remove_file(input)?;
        let mut command = Command::new(&launch.command[0]);
        command.args(&launch.command[1..]).current_dir(launch.directory).env_clear();
        command.envs(VARIABLES.iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
        command.envs(launch.variables).stdin(stdin).stdout(stdout.1).stderr(stderr.1);
        if let Some(User { uid, gid, .. }) = user {
            command.uid(uid.as_raw()).gid(gid.as_raw());
        }
        let group = Group::spawn(&mut command)?;
        let program = self.system.program(host);
        if program.preset.is_none() {
            self.monitor.watch(host, group.child.id());
        }
        let must_listen = program.listens && program.ready_log.is_none();
        let pipes = [Some(stdout.0), Some(stderr.0)];
        self.processes.insert(host, Process { group, pipes, must_listen });
        Ok(())
    }

    fn signal(&mut self, host: HostId, signal: Signal) {
        let unix = match signal {
            Signal::Kill(_) => {
                self.events.retain(|event| !event.is_status_of(host));
                return self.remove(host);
            }
            Signal::Terminate => Unix::SIGTERM,
            Signal::Pause => Unix::SIGSTOP,
            Signal::Resume => Unix::SIGCONT,
            Signal::Suspend
            | Signal::Wake
            | Signal::FillDisk
            | Signal::FreeDisk
            | Signal::Doze(_)
            | Signal::ReportFileOperations
            | Signal::FinishFileOperation { .. }
            | Signal::WatchDisk(_)
            | Signal::ResetDisk
            | Signal::ShiftClock(_) => return,
        };
        self.processes.get(&host).map(|process| process.group.signal(unix));
    }

    fn deliver(&mut self, connection: ConnectionId, side: Side, host: HostId, kind: Packet) {
        if let Packet::Syn { .. } = kind {
            let port = self.ports.own[host][usize::from(self.uses_peer_port[connection.0])];
            let socket =
                Endpoint::connect_and_wait(port).ok().map(|endpoint| Socket { endpoint, host });
            let kind = if socket.is_some() { Packet::SynAck } else { Packet::Reset };
            self.sockets.extend(socket.map(|socket| ((connection, Side::Callee), socket)));
            self.events.push_back(Event::Packet { connection, side, kind });
        }
        if matches!(kind, Packet::Data(_) | Packet::Syn { .. })
            && self.system.role(host) != Role::Client
            && self.system.program(host).preset.is_none()
        {
            self.monitor.expect_activity();
        }
        if self.sockets.get_mut(&(connection, side)).is_some_and(|socket| !socket.deliver(&kind)) {
            self.sockets.remove(&(connection, side));
        }
    }

    fn open(&mut self, _: HostId, _: Target) -> ConnectionId {
        self.uses_peer_port.push(false);
        ConnectionId(self.uses_peer_port.len() - 1)
    }

    fn wait(&mut self, until: u64) -> Option<Event> {
        while self.events.is_empty() {
            self.collect();
            if !self.events.is_empty() || self.now() >= until {
                break;
            }
            self.sleep(until.min(self.next_status).saturating_sub(self.now()));
        }
        self.events.pop_front()
    }

    fn save(&mut self, host: HostId, directory: &Path) -> Result<()> {
        Ok(fs::rename(self.data(host), directory)?)
    }
}

impl Drop for Real<'_> {
    fn drop(&mut self) {
        for (host, mut process) in std::mem::take(&mut self.processes) {
            if self.system.program(host).preset.is_some_and(|it| it.needs_sigquit) {
                process.group.signal(Unix::SIGCONT);
                process.group.signal_program(Unix::SIGQUIT);
                let begin = Instant::now();
                while process.group.ended().is_none() && begin.elapsed().as_secs() < 2 {
                    std::thread::sleep(Duration::from_millis(2));
                }
            }
        }
        self.system.hosts.keys().for_each(|host| _ = fs::remove_dir_all(self.data(host)));
    }
}

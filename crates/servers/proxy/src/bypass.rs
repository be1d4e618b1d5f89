//! Detects TCP connections that bypass the proxy, such as to a developer's own database.
//!
//! A connection is reported only if its socket was seen among a watched program's open files, so
//! other programs on this computer cannot cause a false positive. Its destination must be another
//! computer, or a local server that was already listening when the monitor started.
//!
//! Periodic scans find lasting connections. A short one leaves only a `TIME_WAIT` entry, which has
//! no owner. When such entries accumulate, the monitor samples rapidly, especially just after a
//! program receives data, to catch the next connection while it is open. A single short connection
//! is usually missed, and nothing is detected on systems other than Linux.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use splitbrain_process::Processes;

use crate::socket_table::{self, Entry, socket_inode};

const SCAN_INTERVAL: Duration = Duration::from_millis(200);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(2);
const BURST_INTERVAL: Duration = Duration::from_micros(20);
const BURST_LENGTH: Duration = Duration::from_millis(10);
/// Limits a monitor's sampling, in units of one file descriptor lookup (a few microseconds).
const SAMPLING_BUDGET: usize = 60_000;
const PROCESS_COST: usize = 5;
const TABLE_COST: usize = 100;
const DNS_PORT: u16 = 53;

/// A background thread that watches programs, each named by a `K`. It ends when this is dropped.
#[derive(Debug)]
pub struct BypassMonitor<K> {
    commands: Sender<Command<K>>,
    found: Receiver<(K, SocketAddr)>,
    next_burst: Instant,
}

enum Command<K> {
    Watch(K, u32),
    Forget(K),
    Burst,
}

struct Scanner<K> {
    system_ports: BTreeSet<u16>,
    /// The sockets that existed at the start.
    old_inodes: BTreeSet<u32>,
    /// Local ports that have had a listener, and whether it is a server outside the system.
    listeners: BTreeMap<u16, bool>,
    /// Each program's process group, and its processes at the last lookup.
    programs: BTreeMap<K, (u32, Vec<u32>)>,
    owners: BTreeMap<u32, K>,
    /// The connections in the previous scan.
    previous: BTreeSet<(SocketAddr, SocketAddr)>,
    /// For each outside address, how many connections had closed before a scan saw them.
    missed: BTreeMap<SocketAddr, u32>,
    budget: usize,
    reported: BTreeSet<(K, SocketAddr)>,
    found: Sender<(K, SocketAddr)>,
}

#[expect(clippy::disallowed_methods, reason = "it observes real processes")]
impl<K: Copy + Ord + Send + 'static> BypassMonitor<K> {
    /// Starts monitoring. `system_ports` has the ports of the proxy and of the programs.
    pub fn start(system_ports: BTreeSet<u16>) -> io::Result<Self> {
        let ((commands, inbox), (outbox, found)) = (channel(), channel());
        let scanner = Scanner::new(system_ports, outbox);
        thread::Builder::new().name("bypass monitor".into()).spawn(move || scanner.run(&inbox))?;
        Ok(Self { commands, found, next_burst: Instant::now() })
    }

    /// Watches a process group and its descendants.
    pub fn watch(&self, program: K, group: u32) {
        _ = self.commands.send(Command::Watch(program, group));
    }

    /// Stops watching a program, whose process IDs may be reused.
    pub fn forget(&self, program: K) {
        _ = self.commands.send(Command::Forget(program));
    }

    /// Announces that a program is about to receive data, and so may open a connection.
    pub fn expect_activity(&mut self) {
        if Instant::now() >= self.next_burst {
            self.next_burst = Instant::now() + BURST_LENGTH / 2;
            _ = self.commands.send(Command::Burst);
        }
    }

    /// The programs and destinations found since the last call. Each pair is reported once.
    pub fn found(&self) -> impl Iterator<Item = (K, SocketAddr)> {
        self.found.try_iter()
    }
}

impl<K: Copy + Ord> Scanner<K> {
    fn new(system_ports: BTreeSet<u16>, found: Sender<(K, SocketAddr)>) -> Self {
        let table = socket_table::all();
        Self {
            system_ports,
            old_inodes: table.iter().map(|it| it.inode).collect(),
            listeners: BTreeMap::new(),
            programs: BTreeMap::new(),
            owners: BTreeMap::new(),
            previous: table.iter().map(|it| (it.local, it.remote)).collect(),
            missed: BTreeMap::new(),
            budget: SAMPLING_BUDGET,
            reported: BTreeSet::new(),
            found,
        }
    }

    #[expect(clippy::disallowed_methods, reason = "it observes real processes")]
    fn run(mut self, commands: &Receiver<Command<K>>) {
        let (mut next_scan, mut burst_end) = (Instant::now(), Instant::now());
        loop {
            let now = Instant::now();
            if now >= next_scan {
                self.scan();
                // Scan less often on a computer with very many sockets or processes.
                next_scan = now + (20 * now.elapsed()).clamp(SCAN_INTERVAL, 5 * SCAN_INTERVAL);
            }
            let mut wait = next_scan.saturating_duration_since(now);
            if self.should_sample() {
                self.sample();
                wait = if now < burst_end { BURST_INTERVAL } else { SAMPLE_INTERVAL };
            }
            match commands.recv_timeout(wait) {
                Ok(Command::Watch(key, group)) => {
                    _ = self.programs.insert(key, (group, vec![group]));
                }
                Ok(Command::Forget(key)) => _ = self.programs.remove(&key),
                Ok(Command::Burst) => burst_end = Instant::now() + BURST_LENGTH,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    }

    fn scan(&mut self) {
        let table = socket_table::all();
        for entry in table.iter().filter(|it| it.is_listening) {
            let port = entry.local.port();
            *self.listeners.entry(port).or_insert(true) &=
                self.old_inodes.contains(&entry.inode) && !self.system_ports.contains(&port);
        }
        let mut has_new = false;
        for entry in table.iter().filter(|it| !self.previous.contains(&(it.local, it.remote))) {
            // `TIME_WAIT` stays on the side that closed first, which may be a local server.
            let mirror = Entry { local: entry.remote, remote: entry.local, ..*entry };
            let mut sides = [*entry].into_iter().chain(is_local(entry).then_some(mirror));
            if let Some(side) = sides.find(|it| self.leaves_system(it)) {
                *self.missed.entry(side.remote).or_default() += u32::from(entry.inode == 0);
                has_new = true;
            }
        }
        self.previous = table.iter().map(|it| (it.local, it.remote)).collect();
        if has_new {
            let processes = Processes::now();
            for (group, members) in self.programs.values_mut() {
                *members = processes.of(*group).iter().map(|it| it.id).collect();
            }
            self.find_owners();
            self.report(&table);
        }
    }

    fn should_sample(&self) -> bool {
        let is_explained = |address| self.reported.iter().any(|(_, known)| known == address);
        self.budget > 0 && self.missed.iter().any(|(to, count)| *count > 1 && !is_explained(to))
    }

    fn sample(&mut self) {
        let mut known = self.owners.len();
        self.find_owners();
        while self.owners.len() > known && self.budget > 0 {
            known = self.owners.len();
            let table = socket_table::open();
            self.budget = self.budget.saturating_sub(TABLE_COST + table.len());
            self.find_owners();
            self.report(&table);
        }
    }

    /// Records which program has each socket open.
    fn find_owners(&mut self) {
        for (program, (_, members)) in &self.programs {
            for process in members {
                self.budget = self.budget.saturating_sub(PROCESS_COST);
                for file in fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten() {
                    self.budget = self.budget.saturating_sub(1);
                    self.owners.extend(socket_inode(file).map(|inode| (inode, *program)));
                }
            }
        }
    }

    fn report(&mut self, table: &[Entry]) {
        for entry in table.iter().filter(|it| !self.old_inodes.contains(&it.inode)) {
            if let Some(&program) = self.owners.get(&entry.inode)
                && self.leaves_system(entry)
                && self.reported.insert((program, entry.remote))
            {
                _ = self.found.send((program, entry.remote));
            }
        }
    }

    /// Whether this is the calling side of a connection to a server outside the system.
    fn leaves_system(&self, entry: &Entry) -> bool {
        let (from, to) = (entry.local.port(), entry.remote.port());
        let is_incoming = self.listeners.contains_key(&from) || self.system_ports.contains(&from);
        !is_incoming
            && to != DNS_PORT
            && (!is_local(entry) || self.listeners.get(&to) == Some(&true))
    }
}

fn is_local(entry: &Entry) -> bool {
    entry.remote.ip().is_loopback() || entry.remote.ip() == entry.local.ip()
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{TcpListener, TcpStream};
    use std::os::fd::OwnedFd;

    use splitbrain_process::Group;

    use super::*;

    fn listen() -> TcpListener {
        TcpListener::bind("127.0.0.1:0").unwrap()
    }

    fn connect(server: &TcpListener) -> TcpStream {
        TcpStream::connect(server.local_addr().unwrap()).unwrap()
    }

    /// Starts a watched program that holds a connection to `server`.
    fn caller(scanner: &mut Scanner<u8>, name: u8, server: &TcpListener) -> Group {
        let mut command = std::process::Command::new("sleep");
        let group = Group::spawn(command.arg("600").stdin(OwnedFd::from(connect(server)))).unwrap();
        scanner.programs.insert(name, (group.child.id(), vec![group.child.id()]));
        group
    }

    #[test]
    fn only_a_watched_programs_connections_to_outside_servers_are_reported() {
        let ([database, proxy, unrelated], (outbox, found)) =
            ([(); 3].map(|()| listen()), channel());
        let mut scanner = Scanner::new([proxy.local_addr().unwrap().port()].into(), outbox);
        let sidecar = listen();
        let servers = [(1, &database), (2, &proxy), (3, &sidecar)];
        let _programs = servers.map(|(name, server)| caller(&mut scanner, name, server));
        let _bystander = connect(&unrelated);
        scanner.scan();
        assert_eq!(Vec::from_iter(found.try_iter()), [(1, database.local_addr().unwrap())]);

        // Closed connections start the sampling, but are not blamed on anyone.
        (0..2).for_each(|_| drop(connect(&unrelated)));
        scanner.scan();
        assert!(scanner.should_sample() && found.try_recv().is_err());
        let _culprit = caller(&mut scanner, 4, &unrelated);
        scanner.sample();
        assert_eq!(Vec::from_iter(found.try_iter()), [(4, unrelated.local_addr().unwrap())]);
    }
}

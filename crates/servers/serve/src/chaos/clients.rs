//! The clients: half of them wait for each answer, the other half send without waiting.
//!
//! PROBLEM     A client that waits for each answer sends nothing more to a server that is silent.
//!             But a real server gets requests from new clients all the time, and some bugs show
//!             only then.
//! RULES       1. A process of the history has one open operation. So a client that does not wait
//!                has one process for each of its open requests.
//!             2. After a time-out or the end of a connection, the outcome is unknown, and the
//!                client goes on as other processes.
//!             3. Clients repeat nothing: a library that does would hide errors.
//!             4. With lines of JSON, all clients wait, so a server need not keep answers in order.
//!             5. If only a leader serves, clients look for it. One stays with each server until
//!                the last reads, because an old leader must be asked, too.
//!             6. A request that Redis Cluster has refused with `MOVED` goes on to the server that
//!                it names, as the same operation. Each server has a further client for this.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Registry, Token};
use splitbrain_core::account::Errors;
use splitbrain_core::{Finding, NodeId, OperationId, ProcessId, Rng, Time, ms};
use splitbrain_maelstrom::protocol::shown;

use super::dialect::{json, slots};
use super::plan::span;
use super::program::Program;
use super::record::Record;
use super::traffic::Service;
use crate::Protocol;
use crate::net::Socket;

/// The number of clients of each kind for each server.
const PER_SERVER: u16 = 2;
/// The mean time between two requests of a client of the built-in server.
const INTERVAL: Duration = ms(25);
/// Its longest wait for an answer, except in a rolling restart.
const PATIENCE: Duration = ms(2_000);
/// The pause before a new connection, and after a last read that was refused.
const PAUSE: Duration = ms(30);
/// The number of requests that a client may have open at the built-in server, and at another one,
/// which may execute them one by one.
const OPEN_MAX: usize = 200;
const FOREIGN_OPEN_MAX: usize = 4;
/// The number of redirections that a request follows.
const HOPS_MAX: u8 = 3;

/// All clients of a run.
#[derive(Debug)]
pub(super) struct Clients {
    /// The last ones send only redirected requests, each to its server (rule 6).
    all: Vec<Client>,
    rng: Rng,
    servers: Vec<Known>,
    /// The servers that clients ask.
    in_service: Vec<NodeId>,
    open_max: usize,
    /// The requests per second of all clients, if that is set.
    rate: Option<u32>,
    leader_only: bool,
    /// Whether only the last reads are left.
    is_ending: bool,
    /// Whether no request is sent for now.
    pub(super) are_quiet: bool,
    /// The longest wait for an answer.
    pub(super) patience: Duration,
    /// The server that gets no new requests, because it will stop. Its clients wait for it.
    pub(super) avoided: Option<NodeId>,
    /// An answer that broke the protocol.
    pub(super) finding: Option<Finding>,
    /// The errors that the servers have answered.
    pub(super) errors: Errors,
}

/// What the clients know of a server.
#[derive(Debug)]
struct Known {
    address: SocketAddr,
    /// The beginning of the last operation that it has served, and of the last with any answer.
    served: Option<Time>,
    heard: Option<Time>,
    /// Its last answer, if that was an error.
    error: Option<String>,
    /// Whether it has got the workload's first request since its start.
    is_set_up: bool,
}

#[derive(Debug)]
struct Client {
    /// Whether it waits for each answer. It then stays with its server, but for rule 5.
    waits: bool,
    /// It works while its first server is in service.
    home: NodeId,
    server: NodeId,
    socket: Option<Socket>,
    open: VecDeque<Open>,
    /// The redirected requests that wait for its connection.
    unsent: Vec<u8>,
    /// Since when it waits for the answer to the workload's first request.
    sets_up: Option<Time>,
    idle: Vec<ProcessId>,
    /// The time of the next request or connection.
    next: Time,
}

/// A request without an answer.
#[derive(Clone, Copy, Debug)]
struct Open {
    id: OperationId,
    process: ProcessId,
    began: Time,
    /// Its client, the server that it has asked first, and the number of its redirections.
    owner: usize,
    first: NodeId,
    hops: u8,
}

impl Clients {
    pub(super) fn new(servers: &[SocketAddr], program: Option<&Program>, rng: Rng) -> Self {
        let count = u16::try_from(servers.len()).unwrap_or(u16::MAX);
        let client = |(server, waits)| {
            let (socket, open, unsent, sets_up, idle, next) = Default::default();
            Client { waits, home: server, server, socket, open, unsent, sets_up, idle, next }
        };
        let known =
            |&address| Known { address, served: None, heard: None, error: None, is_set_up: false };
        let is_json = program.is_some_and(|it| it.protocol == Protocol::Json);
        let kinds = (0..PER_SERVER).flat_map(|_| [true, is_json]).chain([true]); // rules 4, 6
        let all = kinds.flat_map(|waits| NodeId::all(count).map(move |server| (server, waits)));
        Self {
            all: all.map(client).collect(),
            rng,
            servers: servers.iter().map(known).collect(),
            in_service: NodeId::all(count - program.map_or(0, |it| it.spare)).collect(),
            open_max: program.map_or(OPEN_MAX, |_| FOREIGN_OPEN_MAX),
            rate: program.map(|it| it.rate),
            leader_only: program.is_some_and(|it| it.leader_only),
            is_ending: false,
            are_quiet: false,
            patience: program.map_or(PATIENCE, |it| it.timeout),
            avoided: None,
            finding: None,
            errors: Errors::default(),
        }
    }

    /// The address of this server.
    pub(super) fn address(&self, server: NodeId) -> SocketAddr {
        self.servers[server.index()].address
    }

    /// The servers that clients ask.
    pub(super) fn in_service(&self) -> &[NodeId] {
        &self.in_service
    }

    /// Takes one server into service, and another one out of it.
    pub(super) fn change(&mut self, adds: Option<NodeId>, removes: Option<NodeId>) {
        self.in_service.extend(adds);
        self.in_service.retain(|server| Some(*server) != removes);
    }

    /// Notes that a server has started.
    pub(super) fn note_start(&mut self, server: NodeId) {
        self.servers[server.index()].is_set_up = false;
    }

    /// The first server in service that has answered no request since `since`. If only a leader
    /// must serve, and one does, errors count as answers.
    pub(super) fn silent(&self, since: Time) -> Option<NodeId> {
        let may_refuse = self.leader_only && self.has_any_answered(since);
        let is_excused = |it: NodeId| may_refuse && self.servers[it.index()].heard >= Some(since);
        self.in_service
            .iter()
            .copied()
            .find(|it| !self.has_answered(*it, since) && !is_excused(*it))
    }

    /// Whether a server has served a request that began at this time or later.
    pub(super) fn has_answered(&self, server: NodeId, since: Time) -> bool {
        self.servers[server.index()].served >= Some(since)
    }

    /// The same for any server.
    pub(super) fn has_any_answered(&self, since: Time) -> bool {
        self.in_service.iter().any(|server| self.has_answered(*server, since))
    }

    /// The last answer of a server since this time, if it was an error.
    pub(super) fn error(&self, server: NodeId, since: Time) -> Option<&str> {
        let known = &self.servers[server.index()];
        known.error.as_deref().filter(|_| known.heard >= Some(since))
    }

    /// From now on, the clients send only the last reads. Returns whether the servers may need time
    /// to settle before them.
    pub(super) fn read_all(&mut self, record: &mut Record) -> bool {
        self.is_ending = true;
        self.all.iter_mut().for_each(|client| client.next = Time::ZERO);
        record.traffic.begin_last(&self.working())
    }

    /// Whether all last reads were served, and nothing is open.
    pub(super) fn are_done(&self, record: &Record) -> bool {
        self.are_idle(None) && !(0..self.all.len()).any(|place| record.traffic.has_request(place))
    }

    /// Whether no request is open at this server, or at any.
    pub(super) fn are_idle(&self, at: Option<NodeId>) -> bool {
        let mut clients = self.all.iter().filter(|it| at.is_none_or(|at| at == it.server));
        clients.all(|client| client.open.is_empty())
    }

    fn working(&self) -> Vec<usize> {
        (0..self.asking()).filter(|it| self.in_service.contains(&self.all[*it].home)).collect()
    }

    /// The number of clients with requests of their own.
    const fn asking(&self) -> usize {
        self.all.len() - self.servers.len()
    }

    /// Handles the answers that have arrived, and sends the next requests.
    pub(super) fn turn(&mut self, record: &mut Record, registry: &Registry, scratch: &mut [u8]) {
        for place in 0..self.all.len() {
            if self.exchange(place, record, registry, scratch).is_none() {
                self.leave(place, record);
            }
        }
    }

    /// Does the same for one client. `None` if its connection is of no more use.
    fn exchange(
        &mut self,
        place: usize,
        record: &mut Record,
        registry: &Registry,
        scratch: &mut [u8],
    ) -> Option<()> {
        let asks = place < self.asking();
        let client = &mut self.all[place];
        let rests = self.avoided == Some(client.server) || !self.in_service.contains(&client.home);
        if (rests || !asks && client.socket.is_none()) && client.open.is_empty() {
            (client.socket, client.sets_up) = (None, None);
            return Some(());
        }
        if let Some(socket) = &mut client.socket {
            socket.output().append(&mut client.unsent);
            socket.read(scratch).ok()?;
            self.hear(place, record)?;
            if asks && !rests && self.set_up(place, record)? {
                self.ask(place, record);
            }
            return self.all[place].socket.as_mut()?.write().ok();
        }
        if record.now() >= client.next {
            let stream = TcpStream::connect(self.servers[client.server.index()].address).ok()?;
            let mut socket = Socket::new(stream);
            socket.register(registry, Token(0)).ok()?;
            client.socket = Some(socket);
        }
        Some(())
    }

    /// Lets one client give its server the workload's first request. Returns whether that is done.
    fn set_up(&mut self, place: usize, record: &Record) -> Option<bool> {
        let (server, count) = (self.all[place].server, u16::try_from(self.servers.len()).ok()?);
        let is_under_way = self.all.iter().any(|it| it.server == server && it.sets_up.is_some());
        let (client, known) = (&mut self.all[place], &mut self.servers[server.index()]);
        let socket = client.socket.as_mut()?;
        if let Some(since) = client.sets_up {
            match json::success(socket.input()) {
                Ok(None) => return (record.now().since(since) <= self.patience).then_some(false),
                Ok(Some((length, true))) => socket.consume(length),
                _ => {
                    known.error = Some(shown(socket.input().trim_ascii()));
                    known.heard = Some(since);
                    return None;
                }
            }
            (client.sets_up, known.is_set_up) = (None, true);
        } else if !known.is_set_up && !is_under_way && client.open.is_empty() {
            known.is_set_up = !record.traffic.set_up(server, count, socket.output());
            client.sets_up = (!known.is_set_up).then(|| record.now());
        }
        Some(known.is_set_up)
    }

    /// Handles the answers to a client.
    fn hear(&mut self, place: usize, record: &mut Record) -> Option<()> {
        while let Some(open) = self.all[place].open.front().copied() {
            let Client { socket, server, open: all, .. } = &mut self.all[place];
            let (socket, server) = (socket.as_mut()?, *server);
            let (length, service) = match record.traffic.hear(open.id, socket.input()) {
                Ok(Some(answer)) => answer,
                Ok(None) if record.now().since(open.began) > self.patience => return None,
                Ok(None) => break,
                Err(why) => {
                    self.finding = Some(Finding::new("PROTO-REPLY", format!("{server}: {why}")));
                    return None;
                }
            };
            let is_served = service == Service::Served;
            let error = (!is_served).then(|| socket.input()[..length].to_vec());
            socket.consume(length);
            all.pop_front();
            let is_idle = all.is_empty();
            for known in [server, open.first].map(NodeId::index) {
                let known = &mut self.servers[known];
                known.heard = known.heard.max(Some(open.began));
                known.served = known.served.max(is_served.then_some(open.began));
                known.error = error.as_deref().map(first_error);
            }
            if service == Service::Refused && self.follow(open, error.as_deref()?, record).is_some()
            {
                continue;
            }
            error.inspect(|answer| self.errors.count_text(&first_error(answer), 1));
            if service != Service::Unknown {
                self.all[open.owner].idle.push(open.process);
            }
            record.complete(open.owner, open.process, open.id);
            let seeks_leader = self.seeks_leader(place) && service == Service::Refused;
            if (self.is_ending && !is_served || seeks_leader) && is_idle {
                return None; // it asks again after a pause, and perhaps another server
            }
        }
        if self.all[place].socket.as_ref()?.has_ended() { None } else { Some(()) }
    }

    /// Follows a redirection to one of the servers, if the answer is one (rule 6).
    fn follow(&mut self, open: Open, answer: &[u8], record: &mut Record) -> Option<()> {
        let port = slots::moved_to(answer).filter(|_| open.hops < HOPS_MAX)?;
        let place = self.asking() + self.servers.iter().position(|it| it.address.port() == port)?;
        let client = &mut self.all[place];
        record.traffic.redirect(open.id, client.server, &mut client.unsent);
        client.open.push_back(Open { hops: open.hops + 1, ..open });
        Some(())
    }

    /// Sends the next request of a client, if it is time.
    fn ask(&mut self, place: usize, record: &mut Record) {
        let (client, now) = (&mut self.all[place], record.now());
        let open_max = if client.waits || self.is_ending { 1 } else { self.open_max };
        let Some(socket) = &mut client.socket else { return };
        let must_wait = self.are_quiet || now < client.next || client.open.len() >= open_max;
        if must_wait || !record.traffic.has_request(place) {
            return;
        }
        let process = client.idle.pop().unwrap_or_else(|| record.process());
        let id = record.invoke(place, process, client.server, socket.output());
        let (owner, first) = (place, client.server);
        client.open.push_back(Open { id, process, began: now, owner, first, hops: 0 });
        if !self.is_ending {
            let working = self.in_service.len() as u64 * u64::from(2 * PER_SERVER);
            let interval = self.rate.map_or(INTERVAL, |rate| Duration::from_secs(working) / rate);
            client.next = now + span(&mut self.rng, interval);
        }
    }

    /// Whether a client goes to another server when it is not served (rule 5).
    const fn seeks_leader(&self, place: usize) -> bool {
        let may_leave = place >= self.servers.len() || self.is_ending && !self.are_quiet;
        self.leader_only && may_leave && place < self.asking()
    }

    /// Gives up the connection of a client (rule 2).
    fn leave(&mut self, place: usize, record: &mut Record) {
        let seeks_leader = self.seeks_leader(place);
        let client = &mut self.all[place];
        (client.socket, client.sets_up) = (None, None);
        client.unsent.clear();
        for Open { id, process, owner, .. } in client.open.drain(..) {
            record.complete(owner, process, id);
        }
        client.next = client.next.max(record.now() + span(&mut self.rng, PAUSE));
        // A workload may promise an order only at one server, but the last reads belong together.
        if seeks_leader && !self.is_ending {
            client.idle.clear();
        }
        if !client.waits || seeks_leader {
            let servers = self.in_service.iter().copied();
            let latest = servers.max_by_key(|it| self.servers[it.index()].served);
            let leader = latest.filter(|it| seeks_leader && *it != client.server);
            client.server = leader.unwrap_or_else(|| *self.rng.pick(&self.in_service));
        }
    }
}

/// The first error in an answer of Redis, or else the whole answer. It is escaped.
fn first_error(answer: &[u8]) -> String {
    let mut lines = answer.split(|byte| *byte == b'\n');
    shown(lines.find(|line| line.starts_with(b"-")).unwrap_or(answer).trim_ascii())
}

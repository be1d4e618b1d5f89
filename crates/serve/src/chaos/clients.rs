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

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use mio::net::TcpStream;
use mio::{Registry, Token};
use splitbrain_core::workload::lin_kv::Request;
use splitbrain_core::{ErrorCode, NodeId, OperationId, Outcome, ProcessId, Rng, Time, ms};

use super::plan::span;
use super::record::Record;
use super::requests::{self, Requests};
use crate::net::Socket;

/// The number of clients of each kind for each server.
const PER_SERVER: u16 = 2;
/// The mean time between two requests of a client.
const INTERVAL: Duration = ms(25);
/// The longest wait for an answer, except in a rolling restart.
const PATIENCE: Duration = ms(2_000);
/// The pause before a new connection.
const PAUSE: Duration = ms(30);
/// The number of requests that a client may have open.
const OPEN_MAX: usize = 200;

/// All clients of a run.
#[derive(Debug)]
pub(super) struct Clients {
    all: Vec<Client>,
    requests: Requests,
    rng: Rng,
    servers: Vec<SocketAddr>,
    /// For each server, the beginning of the last operation that it has answered.
    answered: Vec<Option<Time>>,
    /// The keys that are still to be read at the end; `None` before the end.
    last: Option<Vec<u64>>,
    /// The longest wait for an answer.
    pub(super) patience: Duration,
    /// The server that gets no new requests, because it will stop. Its clients wait for it.
    pub(super) avoided: Option<NodeId>,
}

#[derive(Debug)]
struct Client {
    /// Whether it waits for each answer. It then always asks the same server.
    waits: bool,
    server: NodeId,
    socket: Option<Socket>,
    open: VecDeque<(OperationId, ProcessId)>,
    idle: Vec<ProcessId>,
    /// The time of the next request or connection.
    next: Time,
}

impl Clients {
    pub(super) fn new(servers: &[SocketAddr], mut rng: Rng) -> Self {
        let count = u16::try_from(servers.len()).unwrap_or(u16::MAX);
        let client = |(server, waits)| {
            let (open, idle) = (VecDeque::new(), Vec::new());
            Client { waits, server, socket: None, open, idle, next: Time::ZERO }
        };
        let kinds = (0..PER_SERVER).flat_map(|_| [true, false]);
        let all = kinds.flat_map(|waits| NodeId::all(count).map(move |server| (server, waits)));
        Self {
            all: all.map(client).collect(),
            requests: Requests::new(Rng::new(rng.next_u64())),
            rng,
            servers: servers.to_vec(),
            answered: vec![None; servers.len()],
            last: None,
            patience: PATIENCE,
            avoided: None,
        }
    }

    /// The address of this server.
    pub(super) fn address(&self, server: NodeId) -> SocketAddr {
        self.servers[server.index()]
    }

    /// The first server that has answered no request since `since`.
    pub(super) fn silent(&self, since: Time) -> Option<NodeId> {
        let count = u16::try_from(self.servers.len()).unwrap_or(u16::MAX);
        NodeId::all(count).find(|server| !self.has_answered(*server, since))
    }

    /// Whether a server has answered a request that began at this time or later.
    pub(super) fn has_answered(&self, server: NodeId, since: Time) -> bool {
        self.answered[server.index()].is_some_and(|at| at >= since)
    }

    /// From now on, the clients only read each key once more.
    pub(super) fn read_all(&mut self) {
        self.last = Some((0..self.requests.keys).collect());
    }

    /// Whether all keys were read, and nothing is open.
    pub(super) fn are_done(&self) -> bool {
        self.last.as_ref().is_some_and(Vec::is_empty)
            && self.all.iter().all(|client| client.open.is_empty())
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
        let client = &mut self.all[place];
        if self.avoided == Some(client.server) && client.open.is_empty() {
            client.socket = None;
            return Some(());
        }
        if let Some(socket) = &mut client.socket {
            socket.read(scratch).ok()?;
            self.hear(place, record)?;
            self.ask(place, record);
            return self.all[place].socket.as_mut()?.write().ok();
        }
        if record.now() >= client.next {
            let stream = TcpStream::connect(self.servers[client.server.index()]).ok()?;
            let mut socket = Socket::new(stream);
            socket.register(registry, Token(0)).ok()?;
            client.socket = Some(socket);
        }
        Some(())
    }

    /// Handles the answers to a client.
    fn hear(&mut self, place: usize, record: &mut Record) -> Option<()> {
        let client = &mut self.all[place];
        let socket = client.socket.as_mut()?;
        while let Some((id, process)) = client.open.front().copied() {
            let operation = &record.operations()[id.index()];
            let (began, key) = (operation.invoked.at, operation.request.key());
            let Some((length, outcome)) = requests::read(socket.input(), &operation.request) else {
                if record.now().since(began) > self.patience {
                    return None;
                }
                break;
            };
            socket.consume(length);
            client.open.pop_front();
            if outcome != Outcome::Unknown {
                client.idle.push(process);
            }
            let is_refused = |code: &ErrorCode| *code == ErrorCode::TEMPORARILY_UNAVAILABLE;
            match (&outcome, &mut self.last) {
                (Outcome::Failed { code, .. }, _) if !is_refused(code) => {
                    self.answered[client.server.index()] = Some(began);
                }
                (Outcome::Ok(_), _) => self.answered[client.server.index()] = Some(began),
                (_, Some(keys)) => keys.push(key), // it is read again
                (_, None) => {}
            }
            record.complete(id, outcome);
        }
        if socket.has_ended() { None } else { Some(()) }
    }

    /// Sends the next request of a client, if it is time.
    fn ask(&mut self, place: usize, record: &mut Record) {
        let (client, now) = (&mut self.all[place], record.now());
        let open_max = if client.waits || self.last.is_some() { 1 } else { OPEN_MAX };
        let Some(socket) = &mut client.socket else { return };
        let is_avoided = self.avoided == Some(client.server);
        if is_avoided || now < client.next || client.open.len() >= open_max {
            return;
        }
        let request = match &mut self.last {
            Some(keys) => keys.pop().map(|key| Request::Read { key }),
            None => Some(self.requests.draw()),
        };
        let Some(request) = request else { return };
        let process = client.idle.pop().unwrap_or_else(|| record.process());
        requests::write(&request, socket.output());
        let id = record.invoke(process, client.server, request, self.last.is_some());
        client.open.push_back((id, process));
        if self.last.is_none() {
            client.next = now + span(&mut self.rng, INTERVAL);
        }
    }

    /// Gives up the connection of a client (rule 2).
    fn leave(&mut self, place: usize, record: &mut Record) {
        let client = &mut self.all[place];
        client.socket = None;
        for (id, _) in client.open.drain(..) {
            // A key whose last read failed is read again.
            if let (Some(keys), operation) = (&mut self.last, &record.operations()[id.index()]) {
                keys.push(operation.request.key());
            }
            record.complete(id, Outcome::Unknown);
        }
        client.next = record.now() + span(&mut self.rng, PAUSE);
        if !client.waits {
            let count = self.servers.len() as u64;
            client.server = NodeId(u16::try_from(self.rng.below(count)).unwrap_or(0));
        }
    }
}

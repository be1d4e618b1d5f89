//! A backend that runs the built-in programs, and leaves all other hosts to the backend it wraps.

use std::collections::VecDeque;
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};

use anyhow::Result;
use litemap::LiteMap;
use splitbrain_machine::hooks::{Origin, Waiting};
use splitbrain_machine::shared_files::FileChange;
use splitbrain_machine::wire::SqliteDatabase;
use splitbrain_stack_model::config::{Builtin, Received, Selector, System, Target};
use splitbrain_stack_model::ids::{ConnectionId, HostId, Side};

use super::certificates::Certificates;
use super::client::Client;
use super::mail_stub::MailServer;
use super::stub::StubServer;
use super::tls::{Session, is_handshake};
use crate::backend::{Backend, Event, FirstStart, HookEvent, Launch, Packet, Signal};

/// A built-in program reopens the sender's window whenever it has received this many bytes.
const WINDOW_STEP: usize = 32 << 10;
/// Setup may store a stub's IDs in a database, so they must differ from the IDs in a run.
const SETUP_IDS: u64 = 9_000_000;
/// The ports on which mail providers expect TLS from the first byte.
const SMTPS_PORTS: [u16; 2] = [465, 2465];

pub struct BuiltinHosts<'a> {
    inner: &'a mut dyn Backend,
    system: &'a System,
    certificates: Option<&'a Certificates>,
    pub(crate) is_setup: bool,
    events: VecDeque<Event>,
    clients: LiteMap<HostId, Client<'a>>,
    stubs: LiteMap<HostId, StubServer<'a>>,
    mail_stubs: LiteMap<HostId, MailServer>,
    /// The hosts that are paused or suspended, and since when.
    frozen: LiteMap<HostId, u64>,
    /// The bytes received on each connection since its window was last reopened.
    received: LiteMap<(ConnectionId, Side), usize>,
    /// The caller of each connection to a stub that has not carried any data yet.
    undetected: LiteMap<ConnectionId, HostId>,
    /// The same for the connections to a mail stub that may still switch to TLS.
    upgradable: LiteMap<ConnectionId, HostId>,
    sessions: LiteMap<ConnectionId, (HostId, Session)>,
    /// The handshake packets for callers that were frozen before they could receive them.
    deferred: Vec<(HostId, ConnectionId, Packet)>,
}

impl<'a> BuiltinHosts<'a> {
    pub fn new(
        inner: &'a mut dyn Backend,
        system: &'a System,
        certificates: Option<&'a Certificates>,
    ) -> Self {
        let (is_setup, events, clients, stubs, frozen) = Default::default();
        let (received, undetected, sessions, deferred) = Default::default();
        Self {
            inner,
            system,
            certificates,
            is_setup,
            events,
            clients,
            stubs,
            mail_stubs: LiteMap::new(),
            frozen,
            received,
            undetected,
            upgradable: LiteMap::new(),
            sessions,
            deferred,
        }
    }

    fn is_builtin(&self, host: HostId) -> bool {
        self.system.program(host).builtin.is_some()
    }

    fn run_query(&mut self, host: HostId, Received { stub, selector, field }: &Received) {
        let result = match selector {
            Selector::Route(route) => self.stubs.get(stub).map(|it| it.query(route, field)),
            Selector::Subject(text) => self.mail_stubs.get(stub).map(|it| it.query(text, field)),
        };
        let (output, status) = match result.unwrap_or(Ok(String::new())) {
            Ok(lines) => (Event::Stdout(host, lines.into()), 0),
            Err(why) => (Event::Stderr(host, why.into()), 1),
        };
        self.events.extend([output, Event::Exited(host, status == 0, format!("status {status}"))]);
    }

    /// Does what the receiver's kernel would do with a packet, and returns its reply.
    fn receive(
        &mut self,
        to @ (id, side): (ConnectionId, Side),
        packet: &Packet,
    ) -> Option<Packet> {
        self.inner.acknowledge(id, side, packet);
        match packet {
            Packet::Data(bytes) => {
                let count = self.received.entry(to).or_default();
                *count += bytes.len();
                (*count >= WINDOW_STEP).then(|| Packet::Window(std::mem::take(count)))
            }
            Packet::Probe => Some(Packet::ProbeAck),
            _ => None,
        }
    }

    /// Decrypts what a program sends to a stub.
    fn intercept(&mut self, mut event: Event) -> Option<Event> {
        let Some(certificates) = self.certificates else { return Some(event) };
        if let Event::Hook(HookEvent::Write { connection, origin, .. }) = &mut event {
            self.translate(*connection, origin);
        }
        match &event {
            Event::Connect { connection, from, to: Target::Host(to), .. } => {
                self.on_connect(*connection, *from, *to);
            }
            Event::Packet { connection, side: Side::Caller, kind: Packet::Data(bytes) } => {
                let upgraded = is_handshake(bytes).then(|| self.upgradable.remove(connection));
                if let Some(caller) = self.undetected.remove(connection).or(upgraded.flatten())
                    && let Some(session) = Session::detect(certificates, bytes)
                {
                    self.sessions.insert(*connection, (caller, session));
                }
                if self.sessions.contains_key(connection) {
                    return self.decrypt(*connection, bytes);
                }
            }
            Event::Packet { connection, side: Side::Caller, kind: Packet::Fin } => {
                self.sessions.entry(*connection).and_modify(|it| it.1.is_half_closed = true);
            }
            _ => {}
        }
        Some(event)
    }

    /// Makes an origin refer to the decrypted bytes, which are the ones that the run sees.
    fn translate(&self, id: ConnectionId, origin: &mut Origin) {
        let is_decrypted = self.sessions.contains_key(&id);
        if is_decrypted && !origin.is_plaintext {
            // A stub gets one request at a time, so the latest write is the one that completes it.
            origin.bytes = 0..u64::MAX;
        }
        origin.is_plaintext &= !is_decrypted && !self.undetected.contains_key(&id);
    }

    /// A mail server speaks first, so it cannot wait to see whether the caller uses TLS.
    fn on_connect(&mut self, id: ConnectionId, from: HostId, to: HostId) {
        let Some(Builtin::Stub(stub)) = &self.system.program(to).builtin else { return };
        if !stub.is_mail {
            self.undetected.insert(id, from);
        } else if self.inner.dialed_port(id).is_some_and(|it| SMTPS_PORTS.contains(&it)) {
            let session = self.certificates.and_then(Session::new);
            self.sessions.extend(session.map(|it| (id, (from, it))));
        } else if stub.offers_starttls {
            self.upgradable.insert(id, from);
        }
    }

    fn decrypt(&mut self, connection: ConnectionId, bytes: &[u8]) -> Option<Event> {
        let &mut (caller, ref mut session) = self.sessions.get_mut(&connection)?;
        let (plaintext, output) = (session.decrypt(bytes), session.take_output());
        let window = self.receive((connection, Side::Callee), &Packet::Data(bytes.into()));
        let replies =
            window.into_iter().chain((!output.is_empty()).then_some(Packet::Data(output)));
        self.deferred.extend(replies.map(|packet| (caller, connection, packet)));
        self.deliver_deferred();
        match plaintext {
            Ok(bytes) if bytes.is_empty() => None,
            Ok(bytes) => {
                Some(Event::Packet { connection, side: Side::Caller, kind: Packet::Data(bytes) })
            }
            Err(why) => Some(Event::Warning(caller, why)),
        }
    }

    fn deliver_deferred(&mut self) {
        for (host, id, packet) in
            self.deferred.extract_if(.., |it| !self.frozen.contains_key(&it.0))
        {
            self.inner.deliver(id, Side::Caller, host, packet);
        }
    }

    /// Delivers a packet to a process, and encrypts it first if its connection uses TLS.
    fn forward(&mut self, id: ConnectionId, side: Side, host: HostId, mut packet: Packet) {
        match (self.sessions.get_mut(&id), &mut packet) {
            (Some((_, session)), Packet::Data(bytes)) => {
                *bytes = session.encrypt(bytes);
                // A greeting is held back until the handshake is complete.
                if bytes.is_empty() {
                    return;
                }
            }
            (Some((_, session)), Packet::Fin) => {
                self.inner.deliver(id, side, host, Packet::Data(session.close()));
                if session.is_half_closed {
                    self.sessions.remove(&id);
                }
            }
            (Some(_), Packet::Reset) => _ = self.sessions.remove(&id),
            _ => {}
        }
        self.inner.deliver(id, side, host, packet);
    }

    fn next_event(&mut self) -> Option<Event> {
        let clients = self.clients.iter_mut().map(|(_, client)| &mut client.events);
        let stubs = self.stubs.iter_mut().map(|(_, stub)| &mut stub.events);
        let mail_stubs = self.mail_stubs.iter_mut().map(|(_, stub)| &mut stub.events);
        clients
            .chain(stubs)
            .chain(mail_stubs)
            .chain([&mut self.events])
            .find_map(VecDeque::pop_front)
    }
}

impl Backend for BuiltinHosts<'_> {
    fn start(&mut self, host: HostId, launch: Launch) -> Result<()> {
        let system = self.system;
        match &system.program(host).builtin {
            None => self.inner.start(host, launch)?,
            Some(Builtin::Client(list)) => {
                self.clients.insert(host, Client::new(system, host, list, &launch));
            }
            Some(Builtin::Stub(stub)) if stub.is_mail => {
                self.mail_stubs.insert(host, MailServer::new(host));
            }
            Some(Builtin::Stub(stub)) => {
                let last_id = if self.is_setup { SETUP_IDS } else { 0 };
                self.stubs.insert(host, StubServer::new(system, host, stub, last_id));
            }
            Some(Builtin::Received(query)) => self.run_query(host, query),
        }
        self.frozen.remove(&host);
        Ok(())
    }

    fn signal(&mut self, host: HostId, signal: Signal) {
        let now = self.now();
        if !self.is_builtin(host) {
            self.inner.signal(host, signal);
        } else if signal == Signal::Terminate {
            self.events.push_back(Event::Exited(host, true, "status 0".into()));
        }
        match signal {
            Signal::Pause | Signal::Suspend => _ = self.frozen.entry(host).or_insert(now),
            Signal::Resume | Signal::Wake => {
                let since = self.frozen.remove(&host).unwrap_or(now);
                if let Some(Client { deadline: Some(deadline), .. }) = self.clients.get_mut(&host) {
                    *deadline += now - since;
                }
                self.deliver_deferred();
            }
            Signal::Kill(_) => {
                self.clients.remove(&host);
                self.deferred.retain(|it| it.0 != host);
            }
            _ => {}
        }
    }

    fn deliver(&mut self, connection: ConnectionId, side: Side, host: HostId, packet: Packet) {
        if !self.is_builtin(host) {
            return self.forward(connection, side, host, packet);
        }
        // Encrypted data was already acknowledged when it was decrypted.
        let was_encrypted =
            matches!(packet, Packet::Data(_)) && self.sessions.contains_key(&connection);
        if !was_encrypted && let Some(kind) = self.receive((connection, side), &packet) {
            self.events.push_back(Event::Packet { connection, side, kind });
        }
        if let Some(client) = self.clients.get_mut(&host) {
            client.on_packet(self.inner.now(), connection, &packet);
        } else if let Some(stub) = self.stubs.get_mut(&host) {
            stub.on_packet(connection, &packet);
        } else if let Some(stub) = self.mail_stubs.get_mut(&host) {
            stub.on_packet(connection, &packet, self.upgradable.contains_key(&connection));
        }
    }

    fn wait(&mut self, until: u64) -> Option<Event> {
        loop {
            if let Some(event) = self.next_event() {
                return Some(event);
            }
            let awake = self.clients.iter_mut().filter(|it| !self.frozen.contains_key(it.0));
            let deadlines = awake.filter_map(|(_, client)| Some((client.deadline?, client)));
            let next = deadlines.filter(|it| it.0 <= until).min_by_key(|it| it.0);
            match self.inner.wait(next.as_ref().map_or(until, |it| it.0)) {
                Some(event) => {
                    if let Some(event) = self.intercept(event) {
                        return Some(event);
                    }
                }
                None => next?.1.on_deadline(self.inner),
            }
        }
    }

    fn save(&mut self, host: HostId, directory: &Path) -> Result<()> {
        if self.is_builtin(host) { Ok(()) } else { self.inner.save(host, directory) }
    }

    fn now(&self) -> u64 {
        self.inner.now()
    }

    fn age(&self) -> u64 {
        self.inner.age()
    }

    fn first_start(&self, host: HostId) -> FirstStart {
        self.inner.first_start(host)
    }

    fn address(&self, caller: Option<HostId>, target: Target) -> SocketAddrV4 {
        self.inner.address(caller, target)
    }

    fn ports(&self, host: HostId) -> [u16; 2] {
        self.inner.ports(host)
    }

    fn data(&self, host: HostId) -> PathBuf {
        self.inner.data(host)
    }

    fn open(&mut self, from: HostId, to: Target) -> ConnectionId {
        self.inner.open(from, to)
    }

    fn acknowledge(&mut self, connection: ConnectionId, side: Side, packet: &Packet) {
        self.inner.acknowledge(connection, side, packet);
    }

    fn write_stdin(&mut self, host: HostId, bytes: Vec<u8>) {
        self.inner.write_stdin(host, bytes);
    }

    fn close_stdin(&mut self, host: HostId) {
        self.inner.close_stdin(host);
    }

    fn awaits_input(&self, host: HostId) -> bool {
        self.inner.awaits_input(host)
    }

    fn share_files(&mut self, host: HostId) -> Result<()> {
        self.inner.share_files(host)
    }

    fn initialize_disk(&mut self, host: HostId, server: &Path, launch: Launch) -> bool {
        self.inner.initialize_disk(host, server, launch)
    }

    fn observe_server(&mut self, host: HostId, prepare: Launch) -> bool {
        self.inner.observe_server(host, prepare)
    }

    fn sqlite_changes(&mut self, host: HostId) -> Vec<SqliteDatabase> {
        self.inner.sqlite_changes(host)
    }

    fn file_changes(&mut self) -> Result<Vec<FileChange>> {
        self.inner.file_changes()
    }

    fn on_same_computer(&self, host: HostId) -> Vec<HostId> {
        self.inner.on_same_computer(host)
    }

    fn save_storage(&mut self) -> Result<()> {
        self.inner.save_storage()
    }

    fn reset_storage(&mut self) -> Result<()> {
        self.inner.reset_storage()
    }

    fn inspect_disk(&mut self, host: HostId, launch: Launch) -> Option<Vec<u8>> {
        self.inner.inspect_disk(host, launch)
    }

    fn health_error(&self, host: HostId) -> Option<String> {
        self.inner.health_error(host)
    }

    fn listener(&self, connection: ConnectionId, to: Target) -> Target {
        self.inner.listener(connection, to)
    }

    fn other_port(&self, host: HostId) -> Option<u16> {
        self.inner.other_port(host)
    }

    fn waiting(&mut self, host: HostId) -> Vec<Waiting> {
        self.inner.waiting(host)
    }

    fn switch_hooks(&mut self, host: HostId, is_on: bool) {
        self.inner.switch_hooks(host, is_on);
    }

    fn allow_breakpoints(&mut self, is_allowed: bool) {
        self.inner.allow_breakpoints(is_allowed);
    }

    fn share_bytecode(&mut self) -> Result<()> {
        self.inner.share_bytecode()
    }
}

//! A machine's network stack: binds ports, opens connections and routes segments to them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem::MaybeUninit;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::OwnedFd;

use nix::libc;
use rustix::event::epoll::{self, EventData, EventFlags};
use rustix::event::{PollFlags, Timespec};
use rustix::io::{Errno, Result};
use rustix::net::{self, SocketAddrUnix};

use super::bridge::Bridge;
use super::family::Family;
use super::ports::Ports;
use super::socket::{Socket, SocketId, SocketState};
use super::table::SocketTable;
use super::tcp::{Connection, Failure, State};
use super::unix;
use crate::hooks::ConnectionKey;
use crate::network_view::{GATEWAY, NetworkView};
use crate::supervisor::abi::int;
use crate::supervisor::clock::Clock;
use crate::supervisor::descriptor::{Descriptor, readiness};
use crate::supervisor::effects::Effects;
use crate::wire::{self, Ack, Kind, MachineEvent, Segment, Setup};

const BACKLOG: i32 = 4_096;
const READ_EVENTS: EventFlags = EventFlags::ET.union(EventFlags::IN).union(EventFlags::RDHUP);

pub(crate) struct Network {
    machine: u16,
    now: u64,
    /// The number of machines that this one can connect to.
    reachable: usize,
    /// See [`Setup::forwards`].
    forwards: BTreeMap<u16, SocketAddrV4>,
    /// See [`NetworkView`] for these three.
    unreachable: BTreeSet<u16>,
    neighbors: Vec<u16>,
    published: BTreeMap<u16, SocketAddrV4>,
    /// The ports that its programs have listened on since they started.
    listened: BTreeSet<u16>,
    sockets: SocketTable,
    endpoints: BTreeMap<SocketId, Endpoint>,
    by_route: BTreeMap<Route, SocketId>,
    /// The Unix listener that all outgoing connections really connect to.
    hub: OwnedFd,
    /// Watches all bridges.
    epoll: OwnedFd,
    ports: Ports,
    deadlines: BTreeSet<(u64, SocketId)>,
    /// Unsent segments, with their destination machines.
    outbox: VecDeque<(u16, Segment)>,
}

/// Identifies a connection on this machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Route {
    peer: u16,
    /// The ID of the client's socket.
    number: u32,
    is_client: bool,
    server_port: u16,
}

/// This machine's end of an open connection.
struct Endpoint {
    route: Route,
    tcp: Connection,
    bridge: Bridge,
    events: EventFlags,
    /// Its entry in `Network::deadlines`.
    deadline: Option<u64>,
}

impl Network {
    pub(crate) fn new(setup: &Setup) -> Result<Self> {
        let hub = unix::socket()?;
        net::bind(&hub, &unix::name("hub"))?;
        net::listen(&hub, BACKLOG)?;

        let whole_network = NetworkView::default();
        let view = setup.view.as_ref().unwrap_or(&whole_network);
        Ok(Self {
            machine: setup.me,
            now: 0,
            reachable: if setup.is_server { setup.names.len() } else { 0 },
            forwards: setup.forwards.iter().copied().collect(),
            unreachable: view.unreachable.clone(),
            neighbors: view.neighbors.clone(),
            published: view.published.iter().copied().collect(),
            listened: BTreeSet::new(),
            sockets: SocketTable::default(),
            endpoints: BTreeMap::new(),
            by_route: BTreeMap::new(),
            hub,
            epoll: epoll::create(epoll::CreateFlags::CLOEXEC)?,
            ports: Ports::default(),
            deadlines: BTreeSet::new(),
            outbox: VecDeque::new(),
        })
    }

    /// Sets the time of the following operations.
    pub(crate) const fn at(&mut self, clock: Clock) -> &mut Self {
        self.now = clock.now;
        self
    }

    pub(crate) fn address(&self) -> Ipv4Addr {
        wire::address(self.machine)
    }

    pub(crate) fn is_local(&self, ip: Ipv4Addr) -> bool {
        ip.is_loopback() || ip.is_unspecified() || ip == self.address()
    }

    pub(crate) fn has_local_connections(&self) -> bool {
        let first = Route { peer: self.machine, number: 0, is_client: false, server_port: 0 };
        self.by_route.range(first..).next().is_some_and(|(route, _)| route.peer == self.machine)
    }

    /// Whether a flush may have left data behind.
    pub(crate) fn may_have_unsent_data(&self) -> bool {
        self.endpoints.values().any(|it| it.tcp.send_capacity() == 0)
    }

    pub(crate) fn needs_flush(&self) -> Result<bool> {
        Ok(!readiness(&self.epoll, PollFlags::IN)?.is_empty())
    }

    /// Treats a program's new Unix socket as a TCP socket from now on.
    pub(crate) fn register(&mut self, file: &Descriptor, family: Family) -> SocketId {
        let id = self.sockets.add(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0));
        self.socket(id).family = family;
        self.sockets.set_inode(id, file.stat.st_ino);
        id
    }

    /// Links a socket that a program has accepted to its connection. Returns the peer's address.
    pub(crate) fn register_accepted(
        &mut self,
        file: &Descriptor,
        listener: SocketId,
    ) -> Option<SocketAddr> {
        let bridge = SocketAddrUnix::try_from(net::getpeername(&file.fd).ok()??).ok()?;
        let name = str::from_utf8(bridge.abstract_name()?).ok()?;
        let id = SocketId(name.strip_prefix("end ")?.parse().ok()?);
        let peer = self.sockets.get(id)?.peer;
        self.sockets.set_inode(id, file.stat.st_ino);
        self.inherit_options(id, listener);
        let family = self.sockets[listener].family.with_peer(self.sockets[id].family);
        self.socket(id).family = family;
        peer.map(|peer| family.join(peer))
    }

    pub(crate) fn inherit_options(&mut self, id: SocketId, from: SocketId) {
        self.socket(id).options = self.socket(from).options.clone();
        self.apply_options(id);
    }

    /// Must be called after a socket's options change.
    pub(crate) fn apply_options(&mut self, id: SocketId) {
        if let Some(endpoint) = self.endpoints.get_mut(&id) {
            let mut timeouts = self.sockets[id].timeouts();
            if endpoint.route.peer == self.machine {
                timeouts.retransmission = None;
            }
            endpoint.tcp.at(self.now).set_timeouts(timeouts);
        }
        self.settle(id);
    }

    /// Returns `None` if the descriptor is not a TCP socket.
    pub(crate) fn find(&self, file: &Descriptor) -> Option<SocketId> {
        self.sockets.find(file.stat.st_ino).filter(|_| file.kind().is_socket())
    }

    /// Reports which thread uses a connection to another machine, if this is the given end of it.
    pub(crate) fn report_thread(
        &self,
        file: &Descriptor,
        thread: i32,
        is_client: bool,
        effects: &mut Effects,
    ) {
        let route = self.find(file).and_then(|id| Some(self.endpoints.get(&id)?.route));
        if let Some(Route { peer, number, .. }) =
            route.filter(|it| it.is_client == is_client && it.peer != self.machine)
        {
            effects.push(MachineEvent::ThreadIo { thread, peer, number, is_client });
        }
    }

    /// For a connection with another machine, the offset of the next byte to write.
    pub(crate) fn write_position(&self, id: SocketId) -> Option<(ConnectionKey, u64)> {
        let Endpoint { route, bridge, .. } = self.endpoints.get(&id)?;
        let client = if route.is_client { self.machine } else { route.peer };
        (route.peer != self.machine).then_some((client, route.number)).zip(bridge.written().ok())
    }

    /// Whether another machine has opened this connection.
    pub(crate) const fn is_incoming(&self, (client, _): ConnectionKey) -> bool {
        client != self.machine
    }

    /// The outgoing connection with this local port.
    pub(crate) fn outgoing_from(&self, port: u16) -> Option<ConnectionKey> {
        let mut all = self.by_route.iter().filter(|(route, _)| route.is_client);
        let (route, _) = all.rfind(|(_, id)| self.sockets[**id].local.port() == port)?;
        Some((self.machine, route.number))
    }

    pub(crate) fn incoming_from(&self, client: SocketAddr) -> Option<ConnectionKey> {
        let mut all = self.by_route.iter().filter(|(route, _)| !route.is_client);
        let (route, _) =
            all.rfind(|(_, id)| self.sockets[**id].peer.map(SocketAddr::V4) == Some(client))?;
        Some((route.peer, route.number))
    }

    pub(crate) fn socket(&mut self, id: SocketId) -> &mut Socket {
        &mut self.sockets[id]
    }

    pub(crate) fn bind(&mut self, id: SocketId, fd: &OwnedFd, address: SocketAddrV4) -> Result<()> {
        if !self.is_local(*address.ip()) {
            return Err(Errno::ADDRNOTAVAIL);
        }
        let is_shared = self.socket(id).is_enabled(libc::SO_REUSEPORT);
        let reserved = self.socket(id).reserved_address(address);
        let port = self.ports.bind(fd, reserved, is_shared.then_some(id))?.port();
        self.socket(id).local = SocketAddrV4::new(*address.ip(), port);
        Ok(())
    }

    /// Returns the port.
    pub(crate) fn listen(&mut self, id: SocketId, fd: &OwnedFd) -> Result<u16> {
        let address = self.socket(id).local;
        if address.port() == 0 {
            self.bind(id, fd, address)?;
        }
        net::listen(fd, BACKLOG)?;

        let port = self.socket(id).local.port();
        self.listened.insert(port);
        Ok(port)
    }

    /// Starts the handshake. Fails with `ENETUNREACH` if no machine has the address, and with
    /// `EHOSTUNREACH` if that machine is on another network.
    pub(crate) fn connect(&mut self, id: SocketId, fd: &OwnedFd, to: SocketAddrV4) -> Result<()> {
        let (peer, to, source) = self.destination(to)?;
        net::connect(fd, &unix::name("hub"))?;
        let bridge = Bridge::connecting(net::accept_with(&self.hub, unix::FLAGS)?, fd)?;
        let port = match self.socket(id).local.port() {
            0 => self.next_client_port(),
            bound => bound,
        };
        let socket = self.socket(id);
        (socket.local, socket.peer) = (SocketAddrV4::new(source, port), Some(to));
        let route = Route { peer, number: id.0, is_client: true, server_port: to.port() };
        self.open(id, route, Connection::connect(port, self.now), bridge)
    }

    /// Handles a segment from another machine.
    pub(crate) fn receive(
        &mut self,
        from: u16,
        segment: Segment,
        effects: &mut Effects,
    ) -> Result<()> {
        self.on_segment(from, segment)?;
        self.drain_outbox(effects)
    }

    pub(crate) fn acknowledge(&mut self, ack: &Ack) {
        let Ack { receiver, number, is_from_client, port, length } = *ack;
        let route = Route { peer: receiver, number, is_client: is_from_client, server_port: port };
        if let Some(&id) = self.by_route.get(&route) {
            self.endpoints.entry(id).and_modify(|endpoint| endpoint.tcp.on_ack(length));
            self.settle(id);
        }
    }

    /// Sends what the programs have written, and refills the sockets that they have read.
    pub(crate) fn flush(&mut self, effects: &mut Effects) -> Result<()> {
        let mut buffer = [MaybeUninit::uninit(); 256];
        let mut has_more = !self.endpoints.is_empty();
        while has_more {
            let (ready, unused) =
                epoll::wait(&self.epoll, &mut buffer, Some(&Timespec::default()))?;
            has_more = unused.is_empty();
            for event in ready {
                self.pump(SocketId(int({ event.data }.u64()).cast_unsigned()))?;
            }
        }
        self.drain_outbox(effects)
    }

    pub(crate) fn next_deadline(&self) -> Option<u64> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }

    pub(crate) fn fire_timers(&mut self, effects: &mut Effects) -> Result<()> {
        while let Some(&(deadline, id)) = self.deadlines.first()
            && deadline <= self.now
        {
            self.pump(id)?;
        }
        self.drain_outbox(effects)
    }

    /// Closes all connections after their programs were killed.
    pub(crate) fn close_all(&mut self, effects: &mut Effects) -> Result<()> {
        while let Some(&id) = self.endpoints.keys().next() {
            self.pump(id)?;
            self.endpoints.entry(id).and_modify(|endpoint| endpoint.tcp.abandon());
            self.settle(id);
        }
        self.sockets.clear();
        self.listened.clear();
        self.drain_outbox(effects)
    }

    pub(crate) fn needs_sweep(&self) -> bool {
        self.sockets.needs_sweep()
    }

    /// Forgets closed sockets, given the inodes of the open ones.
    pub(crate) fn sweep(&mut self, open: &BTreeSet<u64>) {
        self.sockets.sweep(open, |id| self.endpoints.contains_key(&id));
    }

    pub(crate) fn drain_outbox(&mut self, effects: &mut Effects) -> Result<()> {
        while let Some((to, segment)) = self.outbox.pop_front() {
            if to == self.machine {
                self.on_segment(to, segment)?;
            } else {
                effects.push(MachineEvent::Segment { to, segment });
            }
        }
        Ok(())
    }

    /// The machine that gets a connection, the address that it goes to, and the one it comes from.
    fn destination(&self, dialed: SocketAddrV4) -> Result<(u16, SocketAddrV4, Ipv4Addr)> {
        let forward = match *dialed.ip() {
            ip if ip == GATEWAY => self.published.get(&dialed.port()),
            ip if self.is_local(ip) => self.forwards.get(&dialed.port()),
            _ => None,
        };
        let to = *forward.unwrap_or(&dialed);

        let mut machines = (0..).take(self.reachable);
        let (peer, source) = match machines.find(|machine| wire::address(*machine) == *to.ip()) {
            Some(machine) if forward.is_none() && self.unreachable.contains(&machine) => {
                return Err(Errno::HOSTUNREACH);
            }
            Some(machine) => (machine, self.address()),
            None if self.is_local(*to.ip()) => (self.machine, Ipv4Addr::LOCALHOST),
            None => return Err(Errno::NETUNREACH),
        };

        // The simulator knows which of the neighbors listens on the port.
        let is_elsewhere = peer == self.machine && !self.listened.contains(&to.port());
        let neighbor = self.neighbors.first().filter(|_| is_elsewhere);
        Ok((neighbor.copied().unwrap_or(peer), to, source))
    }

    fn on_segment(&mut self, peer: u16, segment: Segment) -> Result<()> {
        let Segment { number, is_from_client, port: server_port, .. } = segment;
        let route = Route { peer, number, is_client: !is_from_client, server_port };
        if let Some(&id) = self.by_route.get(&route) {
            self.endpoints
                .entry(id)
                .and_modify(|endpoint| endpoint.tcp.at(self.now).on_segment(segment.kind));
            return self.pump(id);
        }
        match segment.kind {
            Kind::Syn { client_port } if self.accept(route, client_port).is_ok() => {}
            _ => self.outbox.extend(segment.refusal().map(|reset| (peer, reset))),
        }
        Ok(())
    }

    /// Puts an incoming connection into a listener's backlog.
    fn accept(&mut self, route: Route, client_port: u16) -> Result<()> {
        // Segments carry no IP address, but a local client's socket shows which one it used.
        let client =
            self.sockets.get(SocketId(route.number)).filter(|_| route.peer == self.machine);
        let requested = client.and_then(|client| client.peer).map_or(self.address(), |to| *to.ip());
        let families = match client.map(|client| client.family) {
            Some(Family::Ipv6) => [Family::Ipv6, Family::Ipv4],
            _ => [Family::Ipv4, Family::Ipv6],
        };
        let is_neighbor = self.neighbors.contains(&route.peer);
        let [ip, peer_ip] = match requested == self.address() && !is_neighbor {
            true => [requested, wire::address(route.peer)],
            false => [Ipv4Addr::LOCALHOST; 2],
        };
        let id = self.sockets.add(SocketAddrV4::new(ip, route.server_port));
        self.socket(id).peer = Some(SocketAddrV4::new(peer_ip, client_port));
        self.socket(id).family = families[0];
        let fd = unix::socket()?;
        net::bind(&fd, &unix::name(&format!("end {}", id.0)))?;
        // Servers that listen only on loopback are reachable too, as they are in real-time runs.
        let addresses = [requested, ip, Ipv4Addr::UNSPECIFIED, Ipv4Addr::LOCALHOST];
        let addresses = addresses.map(|ip| SocketAddrV4::new(ip, route.server_port));
        let mut addresses = families.iter().flat_map(|family| addresses.map(|it| family.join(it)));
        if !addresses.any(|address| self.ports.connect(&fd, address)) {
            self.sockets.discard(id);
            return Err(Errno::CONNREFUSED);
        }
        self.open(id, route, Connection::accept(self.now), Bridge::accepted(fd))
    }

    fn open(&mut self, id: SocketId, route: Route, tcp: Connection, bridge: Bridge) -> Result<()> {
        epoll::add(&self.epoll, &bridge.fd, EventData::new_u64(id.0.into()), READ_EVENTS)?;
        self.by_route.insert(route, id);
        self.endpoints
            .insert(id, Endpoint { route, tcp, bridge, events: READ_EVENTS, deadline: None });
        self.apply_options(id);
        Ok(())
    }

    fn pump(&mut self, id: SocketId) -> Result<()> {
        let Some(Endpoint { tcp, bridge, events, .. }) = self.endpoints.get_mut(&id) else {
            return Ok(());
        };
        bridge.pump(tcp.at(self.now), &self.sockets[id])?;
        let has_backlog = !tcp.received().is_empty();
        if events.contains(EventFlags::OUT) != has_backlog {
            events.set(EventFlags::OUT, has_backlog);
            epoll::modify(&self.epoll, &bridge.fd, EventData::new_u64(id.0.into()), *events)?;
        }
        self.settle(id);
        Ok(())
    }

    /// Queues a connection's segments, updates its socket, and removes it if it has ended.
    fn settle(&mut self, id: SocketId) {
        let Some(Endpoint { route, tcp, deadline, .. }) = self.endpoints.get_mut(&id) else {
            return;
        };
        if let Some(previous) = std::mem::replace(deadline, tcp.poll_timers()) {
            self.deadlines.remove(&(previous, id));
        }
        self.deadlines.extend(deadline.map(|deadline| (deadline, id)));
        let Route { peer, number, is_client: is_from_client, server_port: port } = *route;
        let segments =
            tcp.take_outgoing().map(|kind| Segment { number, is_from_client, port, kind });
        self.outbox.extend(segments.map(|segment| (peer, segment)));
        let socket = &mut self.sockets[id];
        match tcp.state() {
            State::SynSent => socket.state = SocketState::Connecting,
            State::Established => socket.state = SocketState::Connected,
            State::Failed(failure) => {
                socket.error = Some(errno(failure));
                socket.state = match socket.state {
                    SocketState::Connecting => SocketState::ConnectFailed,
                    _ => SocketState::Failed,
                };
            }
            State::Closed => {}
        }
        if !tcp.is_open() {
            self.by_route.remove(route);
            self.endpoints.remove(&id);
        }
    }

    /// Once the port numbers wrap around, a long-lived connection may still have the next one.
    fn next_client_port(&mut self) -> u16 {
        loop {
            let port = self.ports.next_ephemeral();
            let has_port = |id: &SocketId| self.sockets[*id].local.port() == port;
            // There are more ports than descriptors, so one is always free.
            if !self.ports.has_wrapped || !self.endpoints.keys().any(has_port) {
                return port;
            }
        }
    }
}

const fn errno(failure: Failure) -> Errno {
    match failure {
        Failure::Refused => Errno::CONNREFUSED,
        Failure::Reset => Errno::CONNRESET,
        Failure::TimedOut => Errno::TIMEDOUT,
    }
}

//! The links between servers, which run through the proxy so that they can be cut.
//!
//! Each ordered pair of servers has its own proxy port, which makes one-way cuts possible. The link
//! from a server to itself holds its *advertised* address, which any server may use: connections to
//! it are handed to the caller's link.
//!
//! A `Hold` cut keeps connections open and delivers their data afterwards. A `Drop` cut closes
//! them. During both, new connections wait and datagrams are dropped.

use std::cell::LazyCell;
use std::io;
use std::net::SocketAddr;

use mio::Registry;
use splitbrain_core::{CutMode, NodeId};
use splitbrain_proxy::{Callers, Endpoint, Listener, UdpRelay};

/// How many connections to an advertised address may wait for a cut to end.
const PENDING_MAX: usize = 16;

/// All links of a cluster.
#[derive(Debug)]
pub(super) struct Links(Vec<Link>);

/// The connections that one server opens to another.
#[derive(Debug)]
struct Link {
    from: NodeId,
    to: NodeId,
    listener: Listener,
    /// Accepted connections that have not been forwarded yet.
    pending: Vec<Endpoint>,
    /// The receiver's real address.
    target: SocketAddr,
    connections: Vec<[Endpoint; 2]>,
    udp: Option<UdpRelay>,
    /// The number of active cuts.
    cuts: u32,
    /// Whether the current cut has closed a connection or dropped a datagram.
    has_dropped: bool,
}

impl Links {
    /// Creates the links between servers at these addresses.
    pub(super) fn new(servers: &[SocketAddr], registry: &Registry) -> io::Result<Self> {
        let mut links = Vec::new();
        let count = u16::try_from(servers.len()).unwrap_or(u16::MAX);
        for from in NodeId::all(count) {
            for (to, &target) in NodeId::all(count).zip(servers) {
                let mut listener = Listener::bind(0)?;
                listener.register(registry)?;
                links.push(Link {
                    from,
                    to,
                    udp: UdpRelay::bind(listener.address(), target, registry).ok(),
                    listener,
                    pending: Vec::new(),
                    target,
                    connections: Vec::new(),
                    cuts: 0,
                    has_dropped: false,
                });
            }
        }
        Ok(Self(links))
    }

    /// The addresses at which `from` reaches each server. Its own entry is its listening address.
    pub(super) fn peers(&self, from: NodeId) -> Vec<SocketAddr> {
        let links = self.0.iter().filter(|link| link.from == from);
        links.map(|it| if it.is_loop() { it.target } else { it.listener.address() }).collect()
    }

    /// The advertised addresses of all servers.
    pub(super) fn advertised(&self) -> Vec<SocketAddr> {
        self.0.iter().filter(|link| link.is_loop()).map(|link| link.listener.address()).collect()
    }

    /// Hands new connections on advertised addresses to their callers' links. `groups` has each
    /// server's process group. A connection from an unknown caller is never cut.
    pub(super) fn admit(&mut self, groups: &[Option<u32>]) {
        // Accept everything first. On a busy machine, servers can connect again faster than their
        // connections could be looked up one by one, and then nothing would ever be forwarded.
        let mut accepted = Vec::new();
        for link in self.0.iter().filter(|link| link.is_loop()) {
            while let Some((endpoint, from_port)) = link.listener.accept() {
                let to_port = link.listener.address().port();
                accepted.push((endpoint, link.to.index(), from_port, to_port));
            }
        }

        let callers = LazyCell::new(|| Callers::now(groups));
        for (endpoint, to, from_port, to_port) in accepted {
            // Skip the slow lookup for a server that is down: its peers retry constantly.
            let from = groups[to].and_then(|_| callers.find(from_port, to_port));
            let link = &mut self.0[from.unwrap_or(to) * groups.len() + to];
            if link.cuts == 0 || link.pending.len() < PENDING_MAX {
                link.pending.push(endpoint);
            }
        }
    }

    /// Cuts the link from the first to the second server of each pair.
    pub(super) fn cut(&mut self, pairs: &[(NodeId, NodeId)], mode: CutMode) {
        for link in self.0.iter_mut().filter(|link| link.is_among(pairs)) {
            link.cuts += 1;
            if mode == CutMode::Drop {
                link.has_dropped |= !link.connections.is_empty();
                link.connections.clear();
            }
        }
    }

    /// Ends a cut. Returns whether it dropped or delayed anything.
    pub(super) fn heal(
        &mut self,
        pairs: &[(NodeId, NodeId)],
        registry: &Registry,
        buffer: &mut [u8],
    ) -> bool {
        let mut had_effect = false;
        for link in self.0.iter_mut().filter(|link| link.is_among(pairs)) {
            link.cuts -= 1;
            had_effect |= std::mem::take(&mut link.has_dropped);
            had_effect |= link.cuts == 0 && link.forward(registry, buffer);
        }
        had_effect
    }

    /// Forwards pending traffic on all links that are not cut.
    pub(super) fn forward(&mut self, registry: &Registry, buffer: &mut [u8]) {
        for link in &mut self.0 {
            let is_cut = link.cuts > 0;
            let had_udp = link.udp.as_mut().is_some_and(|it| it.forward(is_cut, registry, buffer));
            link.has_dropped |= is_cut && had_udp;
            if !is_cut {
                link.forward(registry, buffer);
            }
        }
    }
}

impl Link {
    fn is_loop(&self) -> bool {
        self.from == self.to
    }

    fn is_among(&self, pairs: &[(NodeId, NodeId)]) -> bool {
        !self.is_loop() && pairs.contains(&(self.from, self.to))
    }

    /// Forwards pending TCP traffic. Returns whether there was a new connection or any data.
    fn forward(&mut self, registry: &Registry, buffer: &mut [u8]) -> bool {
        while !self.is_loop()
            && let Some((caller, _)) = self.listener.accept()
        {
            self.pending.push(caller);
        }
        let mut had_traffic = !self.pending.is_empty();
        for caller in self.pending.drain(..) {
            self.connections.extend(connect(caller, self.target, registry).ok());
        }
        self.connections.retain_mut(|[caller, callee]| {
            had_traffic |= caller.relay_to(callee, buffer) + callee.relay_to(caller, buffer) > 0;
            !(caller.is_finished() && callee.is_finished())
        });
        had_traffic
    }
}

fn connect(caller: Endpoint, to: SocketAddr, registry: &Registry) -> io::Result<[Endpoint; 2]> {
    let mut endpoints = [caller, Endpoint::connect(to)?];
    for endpoint in &mut endpoints {
        endpoint.register(registry)?;
        endpoint.start_reading();
    }
    Ok(endpoints)
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::{self, Shutdown};

    use mio::Poll;
    use splitbrain_process::Ports;

    use super::*;

    /// Runs the links of two servers until `talk` returns. It gets the address of the second one,
    /// and the address at which the first one reaches it.
    fn with_links(talk: fn(SocketAddr, SocketAddr)) {
        let (ports, poll) = (Ports::reserve(2).unwrap(), Poll::new().unwrap());
        let mut links = Links::new(&ports.addresses, poll.registry()).unwrap();
        let (second, link) = (ports.addresses[1], links.peers(NodeId(0))[1]);
        let talk = std::thread::spawn(move || talk(second, link));
        while !talk.is_finished() {
            links.forward(poll.registry(), &mut [0; 256]);
            std::thread::yield_now();
        }
        talk.join().unwrap();
    }

    #[test]
    fn a_half_closed_connection_carries_the_response() {
        with_links(|second, link| {
            let listener = net::TcpListener::bind(second).unwrap();
            let mut caller = net::TcpStream::connect(link).unwrap();
            caller.write_all(b"vote?").unwrap();
            caller.shutdown(Shutdown::Write).unwrap();
            let (mut called, mut texts) = (listener.accept().unwrap().0, String::new());
            called.read_to_string(&mut texts).unwrap();
            called.write_all(b"yes").unwrap();
            drop(called);
            caller.read_to_string(&mut texts).unwrap();
            assert_eq!(texts, "vote?yes");
        });
    }

    #[test]
    fn a_server_may_use_udp_on_its_port() {
        with_links(|second, link| {
            let [first, second] = ["127.0.0.1:0".parse().unwrap(), second].map(|it: SocketAddr| {
                let socket = net::UdpSocket::bind(it).unwrap();
                socket.set_read_timeout(Some(splitbrain_core::ms(60_000))).unwrap();
                socket
            });
            let mut text = [0; 4];
            first.send_to(b"ping", link).unwrap();
            second.send_to(b"pong", second.recv_from(&mut text).unwrap().1).unwrap();
            assert_eq!((first.recv_from(&mut text).unwrap().1, &text), (link, b"pong"));
        });
    }
}

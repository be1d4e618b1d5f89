//! The sockets of a server: one port for clients and peers, and a link to each peer.
//!
//! PROBLEM     One thread serves hundreds of connections. None of them may block it, fill its
//!             memory, or keep it from the others.
//! IDEA        [`Net::wait`] reads what has arrived, at most some hundred kilobytes from each
//!             connection, and turns it into events. All answers are written together.
//! RULES       1. A buffer grows with the bytes that arrive, never by a length that was announced.
//!             2. A client whose requests are not handled yet is not read any further, unless it
//!                has answers to take: it may do that only after it has sent all its requests.
//!             3. A message that does not fit into the queue of its link is dropped: nodes expect
//!                that messages get lost.
//! READ NEXT   socket.rs → greeting.rs → link.rs → peers.rs → crowd.rs

mod crowd;
pub(crate) mod frame;
mod greeting;
mod link;
mod peers;
mod socket;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token, Waker};
use splitbrain_core::NodeId;

use crate::Reach;
use crate::security::Tls;
use crowd::Crowd;
use link::{Dialer, Link};

pub(crate) use greeting::{ClusterId, Greeting};
pub(crate) use socket::Socket;

/// What has happened on the network.
#[derive(Debug)]
pub(crate) enum Event {
    /// A message of a peer.
    Message(NodeId, Vec<u8>),
    /// A client has sent something, or has ended.
    Client(u32),
    /// The connection of a client is closed.
    Gone(u32),
    /// The connection on which a peer sends its messages is closed.
    Lost(NodeId),
}

/// The sockets of a server.
#[derive(Debug)]
pub(crate) struct Net {
    poll: Poll,
    ready: Events,
    listener: TcpListener,
    greeting: Greeting,
    reach: Reach,
    /// The settings for encrypted connections; `None` if they are not encrypted.
    tls: Option<Tls>,
    links: BTreeMap<usize, Link>,
    /// Former members of the cluster, each with the end of its link.
    former: BTreeMap<NodeId, Instant>,
    incoming: BTreeMap<u32, Incoming>,
    crowd: Crowd,
    next: u32,
    /// Connections that may have more to handle, even if nothing new arrives.
    again: BTreeSet<u32>,
    /// Connections with something to write.
    outgoing: BTreeSet<u32>,
    events: VecDeque<Event>,
    scratch: Vec<u8>,
}

#[derive(Debug)]
struct Incoming {
    socket: Socket,
    from: Who,
    /// The size of its buffers, as far as it is counted in the sum for all clients.
    bytes: usize,
}

/// Who has opened a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Who {
    Unknown,
    Client,
    Peer(NodeId),
}

const LISTENER: Token = Token(usize::MAX - 1);
const WAKER: Token = Token(usize::MAX - 2);
/// The number of the first incoming connection. Smaller numbers are those of links.
const FIRST: u32 = 1 << 16;
const READ_AT_ONCE: usize = 64 << 10;

impl Net {
    /// Listens on this address. It has no peers before it [meets](Self::meet) them.
    ///
    /// # Errors
    /// When the address is in use, or the system refuses a socket.
    pub(crate) fn open(greeting: Greeting, listen: SocketAddr, reach: Reach) -> io::Result<Self> {
        let poll = Poll::new()?;
        let mut listener = TcpListener::bind(listen)?;
        poll.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
        Ok(Self {
            poll,
            ready: Events::with_capacity(1_024),
            listener,
            greeting,
            reach,
            tls: None,
            links: BTreeMap::new(),
            former: BTreeMap::new(),
            incoming: BTreeMap::new(),
            crowd: Crowd::new(),
            next: FIRST,
            again: BTreeSet::new(),
            outgoing: BTreeSet::new(),
            events: VecDeque::new(),
            scratch: vec![0; READ_AT_ONCE],
        })
    }

    /// The addresses to which it connects.
    pub(crate) const fn reach(&self) -> Reach {
        self.reach
    }

    /// Encrypts all new connections. Peers must show their certificates.
    pub(crate) fn protect(&mut self, tls: Option<Tls>) {
        self.tls = tls;
    }

    /// The settings for encrypted connections.
    pub(crate) const fn tls(&self) -> Option<&Tls> {
        self.tls.as_ref()
    }

    /// The address on which this server listens.
    ///
    /// # Errors
    /// When the system does not know it.
    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }

    /// Ends the wait from another thread.
    ///
    /// # Errors
    /// When the system refuses it.
    pub(crate) fn waker(&self) -> io::Result<Waker> {
        Waker::new(self.poll.registry(), WAKER)
    }

    /// Waits until something happens, but not longer than `patience`.
    ///
    /// # Errors
    /// When the system cannot wait.
    pub(crate) fn wait(&mut self, patience: Duration) -> io::Result<()> {
        let now = Instant::now();
        self.part(now);
        let (registry, greeting) = (self.poll.registry(), &self.greeting);
        let dialer = Dialer { registry, greeting, tls: self.tls.as_ref(), reach: self.reach };
        self.links.values_mut().for_each(|link| link.dial(now, &dialer));
        let dials = self.links.values().filter_map(|link| link.next_dial(now));
        let until_dial = dials.min().map_or(patience, |at| at.saturating_duration_since(now));
        let patience =
            if self.again.is_empty() { patience.min(until_dial) } else { Duration::ZERO };
        match self.poll.poll(&mut self.ready, Some(patience)) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(()),
            other => other?,
        }
        let mut connections = std::mem::take(&mut self.again);
        let ready = self.ready.iter();
        let ready: Vec<_> = ready.map(|event| (event.token(), event.is_read_closed())).collect();
        for (token, is_ending) in ready {
            match u32::try_from(token.0) {
                _ if token == LISTENER => self.accept(),
                _ if token == WAKER => {}
                Ok(number) if number >= FIRST => {
                    connections.insert(number);
                    if let Some(incoming) = self.incoming.get_mut(&number).filter(|_| is_ending) {
                        incoming.socket.note_end();
                    }
                }
                _ => {
                    if let Some(link) = self.links.get_mut(&token.0) {
                        link.progress(&mut self.scratch, &self.greeting);
                    }
                }
            }
        }
        for number in connections {
            self.hear(number);
            self.weigh(number);
        }
        self.relieve();
        self.close_late(now);
        Ok(())
    }

    /// The next event.
    pub(crate) fn next(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    /// Sends a message to a peer, or drops it (rule 3).
    pub(crate) fn send(&mut self, to: NodeId, message: &[u8]) {
        if let Some(link) = self.links.get_mut(&to.index()) {
            link.send(message);
        }
    }

    /// The connection of a client, as long as it is open.
    pub(crate) fn client(&mut self, number: u32) -> Option<&mut Socket> {
        self.incoming.get_mut(&number).map(|incoming| &mut incoming.socket)
    }

    /// Writes the answers to this client at the next [`flush`](Self::flush). If it has sent more
    /// requests, there will be another event for them.
    pub(crate) fn answered(&mut self, number: u32) {
        self.outgoing.insert(number);
        self.weigh(number);
        self.relieve();
        let socket = self.incoming.get(&number).map(|incoming| &incoming.socket);
        if socket.is_some_and(|socket| socket.has_ended() || !socket.input().is_empty()) {
            self.again.insert(number);
        }
    }

    /// Reads from a client again, if that had stopped for lack of room, and there is room now.
    pub(crate) fn resume(&mut self, number: u32) {
        if self.incoming.get(&number).is_some_and(|incoming| incoming.socket.may_resume()) {
            self.again.insert(number);
        }
    }

    /// Waits for the rest of a client's request, or for its login. If that takes too long, the
    /// connection is closed.
    pub(crate) fn expect(&mut self, number: u32) {
        if let Some(incoming) = self.incoming.get_mut(&number)
            && incoming.socket.expect()
        {
            self.again.insert(number);
        }
    }

    /// Whether a client has sent requests that were not handled yet, or has not taken its answers.
    pub(crate) fn is_busy(&self) -> bool {
        let has_answers =
            |incoming: &Incoming| incoming.from == Who::Client && incoming.socket.waiting() > 0;
        !self.again.is_empty() || self.incoming.values().any(has_answers)
    }

    /// Whether messages reach any peer.
    pub(crate) fn has_peers(&self) -> bool {
        self.links.values().any(Link::is_open)
    }

    /// Writes everything for peers, as far as they take it.
    pub(crate) fn flush_links(&mut self) {
        for link in self.links.values_mut() {
            link.flush();
        }
    }

    /// Writes everything, as far as the receivers take it.
    pub(crate) fn flush(&mut self) {
        self.flush_links();
        for number in std::mem::take(&mut self.outgoing) {
            let Some(incoming) = self.incoming.get_mut(&number) else { continue };
            let was_backed_up = incoming.socket.is_backed_up();
            if incoming.socket.write().is_err() || incoming.socket.is_over() {
                self.close(number);
            } else if was_backed_up && !incoming.socket.is_backed_up() {
                self.again.insert(number);
            }
            self.weigh(number);
        }
    }

    fn accept(&mut self) {
        while let Ok((stream, _)) = self.listener.accept() {
            if !self.make_room() {
                continue; // dropped, and so closed
            }
            let (number, mut socket) = (self.next, Socket::new(stream));
            if let Some(tls) = &self.tls {
                let Ok(connection) = tls.accept() else { continue };
                socket.protect(connection);
                socket.expect();
            }
            self.next = self.next.checked_add(1).unwrap_or(FIRST);
            let token = Token(number as usize);
            if socket.register(self.poll.registry(), token).is_ok() {
                self.incoming.insert(number, Incoming { socket, from: Who::Unknown, bytes: 0 });
                self.again.insert(number);
            }
        }
    }

    /// Reads from a connection, and finds out what has arrived.
    fn hear(&mut self, number: u32) {
        let Some(incoming) = self.incoming.get_mut(&number) else { return };
        match incoming.socket.read(&mut self.scratch) {
            Ok(true) => _ = self.again.insert(number),
            Ok(false) => {}
            Err(_) => return self.close(number),
        }
        self.outgoing.insert(number); // the news may be that there is room for output
        if incoming.from == Who::Unknown && !self.recognise(number) {
            return;
        }
        let Some(incoming) = self.incoming.get_mut(&number) else { return };
        match incoming.from {
            Who::Peer(peer) => {
                while let Some(message) = frame::next(incoming.socket.input()) {
                    self.events.push_back(Event::Message(peer, message.to_vec()));
                    let length = message.len();
                    incoming.socket.consume(frame::HEAD + length);
                }
                if incoming.socket.has_ended() || frame::is_too_long(incoming.socket.input()) {
                    self.close(number);
                }
            }
            Who::Client | Who::Unknown => self.events.push_back(Event::Client(number)),
        }
    }

    fn close(&mut self, number: u32) {
        if let Some(mut incoming) = self.incoming.remove(&number) {
            incoming.socket.deregister(self.poll.registry());
            self.unweigh(incoming.bytes);
            self.events.push_back(match incoming.from {
                Who::Peer(peer) => Event::Lost(peer),
                Who::Client | Who::Unknown => Event::Gone(number),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tempfile::TempDir;

    use super::*;
    use crate::security::{Credentials, Role, add_user, make_certificates};

    /// A new cluster of three servers, with its own authority.
    fn cluster(name: &str) -> TempDir {
        let folder = TempDir::with_prefix(name).unwrap();
        let servers = NodeId::all(3).map(|node| (node, "127.0.0.1:1".parse().unwrap()));
        make_certificates(folder.path(), &servers.collect::<Vec<_>>(), &[]).unwrap();
        add_user(folder.path(), "default", Role::Admin, None).unwrap();
        folder
    }

    fn tls(folder: &TempDir, node: u16) -> Tls {
        Credentials::read(folder.path(), NodeId(node)).unwrap().tls().clone()
    }

    /// n1 and n2 with these greetings. Both find the other by the name of this machine.
    fn pair(greetings: [Greeting; 2]) -> [Net; 2] {
        let any = (Ipv4Addr::LOCALHOST, 0).into();
        let mut servers = greetings.map(|it| Net::open(it, any, Reach::Loopback).unwrap());
        let named =
            |it: &Net| format!("localhost:{}", it.address().unwrap().port()).parse().unwrap();
        let peers = NodeId::all(2).zip(servers.iter().map(named)).collect();
        for server in &mut servers {
            server.meet(&peers, BTreeSet::new());
        }
        servers
    }

    /// Lets them exchange this message. If that fails, returns what both complain about.
    fn exchange(servers: &mut [Net; 2], message: &[u8]) -> Result<(), [String; 2]> {
        let mut heard = [false; 2];
        loop {
            for (me, server) in servers.iter_mut().enumerate() {
                server.send(NodeId(1 - u16::try_from(me).unwrap()), message);
                server.flush();
                server.wait(Duration::from_millis(1)).unwrap();
                server.name_cluster(|| 7);
                while let Some(event) = server.next() {
                    heard[me] |= matches!(event, Event::Message(_, text) if text == message);
                }
            }
            let troubles = [0, 1].map(|me| servers[me].links[&(1 - me)].troubles().concat());
            match heard {
                [true, true] => return Ok(()),
                [false, false] if troubles.iter().all(|it| !it.is_empty()) => return Err(troubles),
                _ => {}
            }
        }
    }

    fn connect(tls: [Tls; 2]) -> Result<(), [String; 2]> {
        let mut servers = pair([0, 1].map(|me| Greeting::new("test", NodeId(me), Some(2))));
        for (server, tls) in servers.iter_mut().zip(tls) {
            server.protect(Some(tls));
        }
        exchange(&mut servers, b"hello")
    }

    #[test]
    fn servers_with_data_but_no_id_agree_on_one() {
        let mut servers = pair([0, 1].map(|me| Greeting::of_store(NodeId(me), ClusterId::Old)));
        while servers.iter().any(|server| server.cluster() != ClusterId::Known(7)) {
            assert_eq!(exchange(&mut servers, b"hello"), Ok(()));
        }
        assert_eq!(exchange(&mut servers, &vec![1; 20 << 20]), Ok(()));
    }

    #[test]
    fn a_peer_that_cannot_read_the_greeting_needs_an_upgrade() {
        use std::io::Write as _;

        let old = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let greeting = Greeting::of_store(NodeId(0), ClusterId::Old);
        let mut net =
            Net::open(greeting, (Ipv4Addr::LOCALHOST, 0).into(), Reach::Loopback).unwrap();
        net.meet(&[(NodeId(1), old.local_addr().unwrap().into())].into(), BTreeSet::new());
        net.wait(Duration::ZERO).unwrap();

        // This is how a server with version 1 of the protocol responds.
        let (mut connection, _) = old.accept().unwrap();
        connection.write_all(b"-this is n2 of raft\n").unwrap();
        while net.links[&1].troubles().is_empty() {
            net.wait(Duration::from_millis(1)).unwrap();
        }

        assert!(net.links[&1].troubles()[0].ends_with(greeting::UPGRADE));
    }

    #[test]
    fn a_peer_must_have_its_own_certificate_of_this_cluster() {
        let (here, elsewhere) = (cluster("here"), cluster("elsewhere"));
        assert_eq!(connect([tls(&here, 0), tls(&here, 1)]), Ok(()));
        let [first, second] = connect([tls(&here, 0), tls(&here, 2)]).unwrap_err();
        assert!(first.contains("not valid for name \"n2\""), "{first}");
        assert!(second.contains("the certificate does not belong to n2"), "{second}");
        for why in connect([tls(&here, 0), tls(&elsewhere, 1)]).unwrap_err() {
            assert!(why.contains("UnknownIssuer") || why.contains("UnknownCA"), "{why}");
        }
        std::fs::rename(here.path().join("n3.pem"), here.path().join("n1.pem")).unwrap();
        let why = Credentials::read(here.path(), NodeId(0)).unwrap_err().to_string();
        assert!(why.ends_with("this certificate does not belong to n1"), "{why}");
    }
}

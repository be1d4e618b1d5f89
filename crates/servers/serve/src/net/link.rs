//! A link: the connection on which a server sends its messages to one peer.
//!
//! RULES       1. The first line is a greeting, and the peer confirms it. So no message reaches a
//!                program that only happens to have the address of a peer.
//!             2. Without a connection, messages are dropped. Old messages would be of no use.
//!             3. The name of a host is resolved for each connection, by another thread. A
//!                connection whose other end is gone ends within seconds, so a peer may move.
//!             4. People learn each reason for a missing connection once, and of its end.

use std::io;
use std::net::SocketAddr;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use mio::net::TcpStream;
use mio::{Registry, Token};
use socket2::{SockRef, TcpKeepalive};
use splitbrain_core::NodeId;

use super::greeting::{ClusterId, Greeting, UPGRADE};
use super::{Socket, frame};
use crate::members::allowed;
use crate::security::Tls;
use crate::{Address, Reach};

/// If more bytes than this wait for a peer, further messages are dropped.
const QUEUE_MAX: usize = 32 << 20;
/// The pause before the second attempt to connect. It doubles each time.
const PAUSE: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// The time between two looks at the thread that resolves a name.
const LOOK: Duration = Duration::from_millis(2);
/// A peer that is silent for this time is gone.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// A peer that is missing for a shorter time is no news: it starts, or starts again.
const QUIET: Duration = Duration::from_secs(2);
/// The maximum number of reasons that are shown for one outage.
const SHOWN_MAX: usize = 16;

/// The connection to one peer.
#[derive(Debug)]
pub(super) struct Link {
    me: NodeId,
    peer: NodeId,
    address: Address,
    state: State,
    pause: Duration,
    /// The number of attempts that have failed in a row, and the time of the first.
    failed: Option<(usize, Instant)>,
    /// The reasons for a missing connection that were shown.
    troubles: Vec<String>,
}

/// What all links of a server need to connect.
pub(super) struct Dialer<'a> {
    pub(super) registry: &'a Registry,
    pub(super) greeting: &'a Greeting,
    pub(super) tls: Option<&'a Tls>,
    pub(super) reach: Reach,
}

#[derive(Debug)]
enum State {
    /// There is no connection. The next attempt is at this time.
    Closed(Instant),
    Resolving(JoinHandle<io::Result<Vec<SocketAddr>>>),
    /// The peer has not confirmed the greeting yet, and must do so by this time.
    Greeting(Socket, Instant),
    /// The peer has named this cluster.
    Open(Socket, ClusterId),
}

impl Link {
    pub(super) fn new(me: NodeId, peer: NodeId, address: Address) -> Self {
        let (state, troubles) = (State::Closed(Instant::now()), Vec::new());
        Self { me, peer, address, state, pause: PAUSE, failed: None, troubles }
    }

    /// The address of the peer.
    pub(super) const fn address(&self) -> &Address {
        &self.address
    }

    /// The time for the next call of [`dial`](Self::dial), if there is no connection.
    pub(super) fn next_dial(&self, now: Instant) -> Option<Instant> {
        match self.state {
            State::Closed(at) | State::Greeting(_, at) => Some(at),
            State::Resolving(_) => Some(now + LOOK),
            State::Open(..) => None,
        }
    }

    /// Whether messages reach the peer.
    pub(super) const fn is_open(&self) -> bool {
        matches!(self.state, State::Open(..))
    }

    /// What the peer has said of its cluster on this connection.
    pub(super) const fn cluster(&self) -> Option<ClusterId> {
        if let State::Open(_, cluster) = self.state { Some(cluster) } else { None }
    }

    /// The reasons for a missing connection.
    pub(super) fn troubles(&self) -> &[String] {
        &self.troubles
    }

    /// Ends the connection, and begins another one at once.
    pub(super) fn redial(&mut self) {
        self.state = State::Closed(Instant::now());
    }

    /// Takes the next step towards a connection, if it is time.
    pub(super) fn dial(&mut self, now: Instant, dialer: &Dialer<'_>) {
        let is_due = match &self.state {
            State::Resolving(thread) => thread.is_finished(),
            _ => self.next_dial(now).is_some_and(|at| at <= now),
        };
        if !is_due {
            return;
        }
        let next = match std::mem::replace(&mut self.state, State::Closed(now)) {
            State::Resolving(thread) => {
                let found = thread.join().unwrap_or_else(|_| Err(io::ErrorKind::Other.into()));
                found.and_then(|found| self.connect(&found, dialer))
            }
            State::Greeting(..) => Err(io::Error::other("it is not responding")),
            _ => match (self.address.numeric(), self.address.clone()) {
                (Some(address), _) => self.connect(&[address], dialer),
                (None, name) => {
                    thread::Builder::new().spawn(move || name.resolve()).map(State::Resolving)
                }
            },
        };
        match next {
            Ok(state) => self.state = state,
            Err(error) => self.fail(&error),
        }
    }

    /// Connects to one of these addresses: after a failure, to the next one.
    fn connect(&self, addresses: &[SocketAddr], dialer: &Dialer<'_>) -> io::Result<State> {
        let address = addresses[self.failed.map_or(0, |(count, _)| count) % addresses.len()];
        allowed([&address].into_iter(), dialer.reach).map_err(io::Error::other)?;
        let stream = TcpStream::connect(address)?;
        let options = SockRef::from(&stream); // rule 3; without them, it only takes longer
        _ = options.set_tcp_keepalive(&TcpKeepalive::new().with_time(SILENCE_MAX));
        #[cfg(target_os = "linux")]
        let _ = options.set_tcp_user_timeout(Some(SILENCE_MAX));
        let mut socket = Socket::new(stream);
        socket.trust();
        if let Some(tls) = dialer.tls {
            socket.protect(tls.dial(self.peer)?);
        }
        socket.register(dialer.registry, Token(self.peer.index()))?;
        let line = dialer.greeting.to(self.peer);
        socket.output().extend_from_slice(line.as_bytes());
        Ok(State::Greeting(socket, Instant::now() + SILENCE_MAX))
    }

    /// Continues after news from the socket.
    pub(super) fn progress(&mut self, scratch: &mut [u8], greeting: &Greeting) {
        let (State::Greeting(socket, _) | State::Open(socket, _)) = &mut self.state else { return };
        let mut exchange = || {
            socket.write()?;
            socket.read(scratch)?;
            socket.write() // the handshake may have answers
        };
        if let Err(error) = exchange() {
            return self.fail(&error);
        }
        let Some(line) = socket.input().strip_suffix(b"\n") else {
            if socket.has_ended() {
                self.fail(&closed());
            }
            return;
        };
        let line = String::from_utf8_lossy(line).into_owned();
        match line.strip_prefix("+OK ").and_then(|cluster| cluster.parse().ok()) {
            Some(_) if socket.has_ended() => self.fail(&closed()),
            Some(cluster) => self.open(cluster),
            None => self.refused(line.trim().trim_start_matches('-'), greeting),
        }
    }

    fn open(&mut self, cluster: ClusterId) {
        let (State::Greeting(mut socket, _) | State::Open(mut socket, _)) =
            std::mem::replace(&mut self.state, State::Closed(Instant::now()))
        else {
            return;
        };
        socket.consume(socket.input().len());
        (self.state, self.pause, self.failed) = (State::Open(socket, cluster), PAUSE, None);
        if !std::mem::take(&mut self.troubles).is_empty() {
            eprintln!("{} is now connected to {}", self.me, self.peer);
        }
    }

    fn refused(&mut self, why: &str, greeting: &Greeting) {
        // The peer is the server that the greeting was meant for, so it could not read it.
        let why = if why == greeting.refusal_of(self.peer) { UPGRADE } else { why };
        let why = format!(
            "it refused the connection: {}",
            why.escape_debug().to_string().replace("\\'", "'")
        );
        self.fail(&io::Error::new(io::ErrorKind::InvalidData, why));
    }

    /// Ends an attempt or a connection.
    fn fail(&mut self, error: &io::Error) {
        let now = Instant::now();
        let (count, since) = self.failed.get_or_insert((0, now));
        *count += 1;
        if error.kind() == io::ErrorKind::InvalidData || now.duration_since(*since) >= QUIET {
            self.show(error.to_string());
        }
        self.state = State::Closed(now + self.pause);
        self.pause = (self.pause * 2).min(PAUSE_MAX);
    }

    /// Shows why messages do not reach the peer (rule 4).
    fn show(&mut self, why: String) {
        if !self.troubles.contains(&why) {
            eprintln!("{} cannot reach {} at {}: {why}", self.me, self.peer, self.address);
            self.troubles.truncate(SHOWN_MAX);
            self.troubles.push(why);
        }
    }

    /// Appends a message to the queue, if there is room.
    pub(super) fn send(&mut self, message: &[u8]) {
        let State::Open(socket, _) = &mut self.state else { return }; // rule 2
        let most = frame::BYTES_MAX;
        if message.len() > most {
            self.show(format!("it does not accept messages larger than {} MiB", most >> 20));
        } else if socket.waiting() <= QUEUE_MAX {
            frame::write(message, socket.output());
        }
    }

    pub(super) fn flush(&mut self) {
        if let State::Open(socket, _) = &mut self.state
            && let Err(error) = socket.write()
        {
            self.fail(&error);
        }
    }
}

fn closed() -> io::Error {
    io::Error::other("it closed the connection")
}

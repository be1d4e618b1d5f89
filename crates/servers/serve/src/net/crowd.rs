//! Limits for all connections together.
//!
//! PROBLEM     Each connection has its limits. But thousands of clients that send half a request,
//!             or do not read their answers, could still fill the memory. And they could keep the
//!             other servers out.
//! IDEA        The clients share one amount of memory for their buffers. If it is exceeded, the
//!             client with the largest buffers is disconnected, as in Redis.
//! RULES       1. A client has some time to send the rest of a request, to log in, or to take
//!                an answer when it cannot send any more.
//!             2. When there are too many connections, a new one takes the place of the oldest that
//!                has sent nothing. So a peer always gets in.
//!             3. The server limits its connections, because each one counts as an open file, and
//!                the server needs some files for its log.

use std::time::{Duration, Instant};

use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::{Net, Who};

/// The most bytes in the buffers of all clients.
const BYTES_MAX: usize = 256 << 20;
/// The maximum number of clients.
const CLIENTS_MAX: u64 = 10_000;
/// The number of further connections that may be open until it is known whether a client or a peer
/// has opened them.
const STRANGERS: usize = 64;
/// The number of files that the server needs for itself.
const OWN_FILES: u64 = 100;
/// The time for the rest of a request.
const REST_MAX: Duration = Duration::from_secs(30);
/// The time between two looks for late clients.
const LOOK: Duration = Duration::from_secs(1);

/// The state of the limits.
#[derive(Debug)]
pub(super) struct Crowd {
    /// The bytes in the buffers of all clients.
    bytes: usize,
    clients_max: usize,
    looked: Instant,
}

impl Crowd {
    /// Allows as many clients as there can be open files (rule 3).
    pub(super) fn new() -> Self {
        let files = getrlimit(Resource::RLIMIT_NOFILE).map_or(1_024, |(soft, hard)| {
            let wanted = hard.min(CLIENTS_MAX + STRANGERS as u64 + OWN_FILES).max(soft);
            let is_raised = setrlimit(Resource::RLIMIT_NOFILE, wanted, hard).is_ok();
            if is_raised { wanted } else { soft }
        });
        let for_clients = files.saturating_sub(STRANGERS as u64 + OWN_FILES).clamp(1, CLIENTS_MAX);
        let clients_max = usize::try_from(for_clients).unwrap_or(1);
        Self { bytes: 0, clients_max, looked: Instant::now() }
    }
}

impl Net {
    /// Takes note of the buffers of this client, after they have changed.
    pub(super) fn weigh(&mut self, number: u32) {
        let Some(incoming) = self.incoming.get_mut(&number) else { return };
        let is_peer = matches!(incoming.from, Who::Peer(_));
        let bytes = if is_peer { 0 } else { incoming.socket.bytes() };
        self.crowd.bytes = self.crowd.bytes + bytes - incoming.bytes;
        incoming.bytes = bytes;
    }

    /// Takes a closed connection out of the sum.
    pub(super) fn unweigh(&mut self, bytes: usize) {
        self.crowd.bytes -= bytes;
    }

    /// Closes the largest connections, as long as there is too much in the buffers.
    pub(super) fn relieve(&mut self) {
        while self.crowd.bytes > BYTES_MAX {
            let largest = self.incoming.iter().max_by_key(|(_, incoming)| incoming.bytes);
            let Some((number, _)) = largest else { return };
            self.close(*number);
        }
    }

    /// Closes the connections that are late (rule 1).
    pub(super) fn close_late(&mut self, now: Instant) {
        if now.duration_since(self.crowd.looked) < LOOK {
            return;
        }
        self.crowd.looked = now;
        let is_late = |since: Instant| now.duration_since(since) > REST_MAX;
        let mut late = Vec::new();
        for (number, incoming) in &self.incoming {
            if incoming.socket.stalled().is_some_and(is_late) {
                let me = self.greeting.from;
                eprintln!(
                    "{me}: disconnected a client that kept sending requests without reading the responses"
                );
                late.push(*number);
            } else if incoming.socket.unfinished().is_some_and(is_late) {
                late.push(*number);
            }
        }
        for number in late {
            self.close(number);
        }
    }

    /// Whether there is a place for one more connection. If necessary, another one is closed for it
    /// (rule 2).
    pub(super) fn make_room(&mut self) -> bool {
        if self.incoming.len() < self.crowd.clients_max + STRANGERS {
            return true;
        }
        let silent = self.incoming.iter().find(|(_, incoming)| incoming.from == Who::Unknown);
        let Some((number, _)) = silent else { return false };
        self.close(*number);
        true
    }

    /// Whether there are more connections than clients are allowed.
    pub(super) fn is_crowded(&self) -> bool {
        self.incoming.len() > self.crowd.clients_max
    }
}

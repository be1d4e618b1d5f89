//! The client that keeps reading and writing while the faults happen.
//!
//! A lost write only shows if somebody reads the key before it is written again. So a visitor
//! reads a shared key before it overwrites it, and after any error, it rereads all that it knows.
//!
//! Each visitor mostly talks to one server, whether or not that server works. An old leader thus
//! keeps getting reads, and a new one gets a write before it could serve a read.

use std::net::SocketAddr;
use std::thread::sleep;
use std::time::Duration;

use crate::history::LOAD_KEYS;
use crate::random::Random;
use crate::session::{Failure, Session};

const TIMEOUT: Duration = Duration::from_millis(700);
pub(crate) const NAMES: [&str; 4] = ["ann", "bob", "cat", "dan"];
const COUNTER: &str = "count";
const FEW_KEYS: &[&str] = &["x", "y"];
/// How many of its own latest keys a visitor rereads, besides the first.
const OWN_KEYS: usize = 4;
/// The simulator also holds each request until the next multiple of 50 ms, so that they overlap.
pub(crate) const PAUSE: Duration = Duration::from_millis(20);

/// The number of large values that each of three visitors writes, which makes 32 MB.
pub(crate) const LOAD_WRITES: usize = 107;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Workload {
    Short,
    /// Values that are longer than a disk sector, so that a power cut can tear them.
    Long,
    /// Short values that are deleted again at once.
    Deletes,
    /// Large values as fast as possible, and then short ones.
    Load,
}

pub(crate) struct Visitor {
    workload: Workload,
    name: &'static str,
    home: usize,
    servers: Vec<Server>,
    random: Random,
    /// The number of values that it has made up.
    values: usize,
    large_writes: usize,
    /// The keys that only this visitor has written, once each and with success.
    own_keys: Vec<String>,
}

struct Server {
    session: Session,
    /// What has gone wrong, if the data hasn't been reread since.
    failure: Option<Failure>,
}

impl Workload {
    pub(crate) fn named(name: &str) -> Option<Self> {
        match name {
            "short" => Some(Self::Short),
            "long" => Some(Self::Long),
            "deletes" => Some(Self::Deletes),
            "load" => Some(Self::Load),
            _ => None,
        }
    }
}

impl Visitor {
    pub(crate) fn new(workload: Workload, index: usize, seed: u64, all: &[SocketAddr]) -> Self {
        // The first round at a server is like one after a failure.
        let server = |(index, address): (usize, &SocketAddr)| Server {
            session: Session::new(index, *address, TIMEOUT),
            failure: Some(Failure::Rejected),
        };

        Self {
            workload,
            name: NAMES[index % NAMES.len()],
            home: index % all.len(),
            servers: all.iter().enumerate().map(server).collect(),
            random: Random(seed),
            values: 0,
            large_writes: 0,
            own_keys: Vec::new(),
        }
    }

    /// Runs until the process is killed.
    pub(crate) fn run(&mut self) {
        let mut server = self.home;

        for round in 1.. {
            let result = match self.servers[server].failure {
                Some(failure) => self.resume(server, failure),
                None if self.is_loading() => self.write_large_value(server),
                None => self.work(server),
            };
            self.servers[server].failure = result.err();

            // Under load, it stays with whichever server works.
            if self.is_loading() && result.is_ok() {
                continue;
            }
            server = self.server_for(round);
            sleep(PAUSE);
        }
    }

    /// Every third round goes to one of the other servers.
    fn server_for(&self, round: usize) -> usize {
        let step = if round.is_multiple_of(3) { 1 + round / 3 % 2 } else { 0 };
        (self.home + step) % self.servers.len()
    }

    fn is_loading(&self) -> bool {
        self.workload == Workload::Load && self.large_writes < LOAD_WRITES
    }

    fn work(&mut self, server: usize) -> Result<(), Failure> {
        let (key, name, length) = (self.shared_key(), self.new_name(), self.value_length());
        let session = &mut self.servers[server].session;

        if self.workload == Workload::Deletes {
            session.get(key)?;
            session.set(key, &name, length)?;
            return session.delete(key);
        }

        match self.random.below(10) {
            0..2 => session.get(key),
            2..5 => session.increment(COUNTER),
            5 => session.get(key).and_then(|()| session.delete(key)),
            _ => session.get(key).and_then(|()| session.set(key, &name, length)),
        }
    }

    fn write_large_value(&mut self, server: usize) -> Result<(), Failure> {
        const LENGTH: usize = 100_000;

        let (key, name) = (self.shared_key(), self.new_name());
        let session = &mut self.servers[server].session;
        session.set(key, &name, LENGTH)?;
        self.large_writes += 1;

        // The counter shows a lost or repeated record, even if its key has been written since.
        if self.large_writes.is_multiple_of(8) { session.increment(COUNTER) } else { Ok(()) }
    }

    /// Tries a server again, and rereads everything if it works.
    fn resume(&mut self, server: usize, failure: Failure) -> Result<(), Failure> {
        let write_chance = if failure == Failure::Silent { 1 } else { 3 };

        // A lone server may serve a record that it has recovered, but that only a write will sync.
        if self.servers.len() == 1 {
            let key = self.shared_key();
            self.servers[server].session.get(key)?;
        }

        // A write to a new key hides no lost write.
        if self.random.below(4) < write_chance {
            let (name, length) = (self.new_name(), self.value_length());
            let key = name.replace('-', ":key");
            self.servers[server].session.set(&key, &name, length)?;
            self.own_keys.push(key);
        }

        // Only the first read may reach a server that is about to notice that it's out of date.
        let shared = self.shared_keys();
        let start = self.random.below(shared.len());
        let shared = shared[start..].iter().chain(&shared[..start]).copied();
        let own = self.own_keys.iter().skip(1).rev().take(OWN_KEYS).chain(self.own_keys.first());

        let session = &mut self.servers[server].session;
        shared.chain(own.map(String::as_str)).try_for_each(|key| session.get(key))?;
        session.increment(COUNTER)
    }

    fn shared_keys(&self) -> &'static [&'static str] {
        if self.workload == Workload::Load { LOAD_KEYS } else { FEW_KEYS }
    }

    fn shared_key(&mut self) -> &'static str {
        let keys = self.shared_keys();
        keys[self.random.below(keys.len())]
    }

    fn new_name(&mut self) -> String {
        self.values += 1;
        format!("{}-{}", self.name, self.values)
    }

    fn value_length(&self) -> usize {
        if self.workload == Workload::Long { 700 } else { 0 }
    }
}

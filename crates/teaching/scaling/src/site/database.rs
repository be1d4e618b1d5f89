//! PostgreSQL, as a primary or a replica of one shard.

use std::collections::BTreeMap;

use splitbrain_core::{NodeId, us};

use super::resource::{Demand, Resource};
use super::{Cx, Next, Site, Timer, now, random_below};
use crate::design::{Checkout, Invalidation, Keys, PROCESSES_PER_CORE, Replication, ShardKey};
use crate::request::{Error, Request, Step};
use crate::scenario::{Kind, MS, TICKETS};
use crate::service_times::{CONFIRMATION_US, ROW_LOCK_US};

/// How long it takes to turn a replayed write into a cache invalidation.
const LOG_READER_LAG: u64 = 10 * MS;

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Database {
    /// The commit time of each key's latest write.
    versions: BTreeMap<u64, u64>,
    /// The writes of each request. A retry can add a second one.
    writes: BTreeMap<u64, Vec<Write>>,
    /// How many of each app server's processes have a connection.
    connections: BTreeMap<u16, u64>,
    /// How many of this shard's tickets have been sold.
    sold: u64,
}

/// A committed transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Write {
    request: u64,
    pub(super) key: u64,
    version: u64,
    ticket: Option<u64>,
    sold: u64,
}

impl Database {
    /// Lets the app servers compete for connections again, since a crash may have freed some.
    pub(super) fn reset_connections(&mut self) {
        self.connections.clear();
    }

    pub(super) fn store(&mut self, write: Write) {
        self.writes.entry(write.request).or_default().push(write);
        self.sold = write.sold;
    }

    /// How often each request's write has been saved.
    pub(super) fn saved_writes(&self) -> BTreeMap<u64, usize> {
        self.writes.iter().map(|(request, writes)| (*request, writes.len())).collect()
    }
}

impl Site {
    pub(super) fn database_demand(&mut self, cx: &mut Cx, request: &Request) -> Demand {
        match request.step {
            Step::Lock => {
                let is_sync = self.design.replication == Replication::Sync;
                let held_us = ROW_LOCK_US + if is_sync { CONFIRMATION_US } else { 0 };
                Demand::Work(Resource::Lock, 1_000 * held_us)
            }
            // Replicas write everything that their primary does.
            Step::Commit => {
                let work_ns = 1_000_000_000 / self.times.writes_per_second(self.design.keys);
                Demand::Shared(Resource::Disk, work_ns, self.replicas())
            }
            _ if !self.has_connection(cx, request.app) => {
                Demand::Rejected(Error::TooManyConnections)
            }
            _ => self.query_demand(cx, request),
        }
    }

    pub(super) fn query(&self, request: &mut Request) -> Next {
        request.source = self.me.id.0;
        if !request.kind.is_write() {
            request.version = self.database.versions.get(&request.key).copied().unwrap_or(0);
            request.note("runs the query");
            return Next::Go(NodeId(request.app), Step::Respond);
        }
        if let Some(next) = self.repeat_result(request) {
            return next;
        }
        request.note("runs the transaction");
        if request.kind == Kind::Post || request.ticket.is_some() {
            return Next::Go(self.me.id, Step::Commit);
        }
        match (self.next_ticket(), self.design.checkout) {
            (None, _) => sold_out(request),
            (ticket, Checkout::Unlocked) => {
                request.ticket = ticket;
                request.note("reads the next free ticket");
                Next::Go(NodeId(request.app), Step::Authorize)
            }
            (_, Checkout::Counter) => Next::Go(self.me.id, Step::Lock),
            (_, Checkout::Seats) => Next::Go(self.me.id, Step::Commit),
        }
    }

    pub(super) fn lock(&self, request: &mut Request) -> Next {
        request.note("locks the counter");
        Next::Go(self.me.id, Step::Commit)
    }

    pub(super) fn commit(&mut self, cx: &mut Cx, request: &mut Request) -> Next {
        if self.lacks_replica() {
            return Next::Fail(Error::NoReplica);
        }
        if let Some(next) = self.repeat_result(request) {
            return next;
        }
        let mut sold = self.database.sold;
        if request.kind == Kind::Purchase {
            request.ticket = request.ticket.or_else(|| self.next_ticket());
            let Some(ticket) = request.ticket else { return sold_out(request) };
            sold = ticket / self.design.active_shards() + 1;
        }
        request.version = now(cx);
        request.note("writes to disk");
        let Request { id, key, version, ticket, .. } = *request;
        let write = Write { request: id, key, version, ticket, sold };
        self.database.store(write);
        self.apply(cx, write);
        self.replicate(cx, request, write)
    }

    /// Makes a write visible to readers.
    pub(super) fn apply(&mut self, cx: &mut Cx, write: Write) {
        let latest = self.database.versions.entry(write.key).or_default();
        *latest = write.version.max(*latest);
        if self.design.invalidation == Invalidation::Log {
            cx.set_timer(Timer::Invalidate(write), us(LOG_READER_LAG));
        }
    }

    /// With idempotency keys, a retry gets the result of the attempt that was already saved.
    fn repeat_result(&self, request: &mut Request) -> Option<Next> {
        let earlier = self.database.writes.get(&request.id)?.first()?;
        if self.design.keys == Keys::Off {
            return None;
        }
        request.version = earlier.version;
        request.ticket = earlier.ticket;
        request.note("recognizes the idempotency key");
        Some(Next::Go(NodeId(request.app), Step::Respond))
    }

    /// Whether the app process that happens to handle a request got a connection.
    fn has_connection(&mut self, cx: &mut Cx, app: u16) -> bool {
        let processes = self.design.cores * PROCESSES_PER_CORE;
        let open = &mut self.database.connections;
        if !open.contains_key(&app) {
            let free = self.design.connection_limit() - open.values().sum::<u64>();
            open.insert(app, processes.min(free));
        }
        random_below(cx, processes) < open[&app]
    }

    /// A query that spans the shards gives each of them a part of its work, and some overhead.
    fn query_demand(&self, cx: &mut Cx, request: &Request) -> Demand {
        let times = &self.times;
        let is_scattered = self.design.shard_key == ShardKey::Random;
        let (work_us, spans_shards) = match request.kind {
            Kind::Post | Kind::Purchase => (times.write_us, false),
            Kind::Feed => (times.feed_of_us(self.scenario.followers), true),
            Kind::Popular => (times.popular_us, true),
            Kind::Poll | Kind::Delivery => (times.query_us, is_scattered),
            Kind::Profile | Kind::Reload | Kind::Photo => (times.profile_us, is_scattered),
        };
        let shards = if spans_shards { self.design.active_shards() } else { 1 };
        let work_ns = 1_000 * (work_us + (shards - 1) * times.query_us) / shards;
        match request.kind {
            Kind::Popular => cx.count("popular-ns", work_ns * request.weight),
            Kind::Feed => cx.count("feed-ns", work_ns * request.weight),
            _ => {}
        }
        let others = (0..shards).filter(|shard| shards > 1 && *shard != self.me.shard);
        let peers = others.filter_map(|shard| self.database_for(request, shard)).collect();
        Demand::Shared(Resource::Cpu, work_ns, peers)
    }

    /// The tickets are dealt out to the shards in advance.
    fn next_ticket(&self) -> Option<u64> {
        let ticket = self.database.sold * self.design.active_shards() + self.me.shard;
        (ticket < TICKETS / self.scale).then_some(ticket)
    }
}

fn sold_out(request: &mut Request) -> Next {
    request.note("sold out");
    Next::Go(NodeId(request.app), Step::Respond)
}

//! Redis. A server starts out warm, with the initial value of all but its least popular keys.
//!
//! It never runs out of memory, and only the popular page expires within a run. Keys that move here
//! after another server's crash are missing until a request fills them, as are all keys after a
//! restart.

use std::collections::BTreeMap;

use splitbrain_core::NodeId;

use super::resource::{Demand, Resource};
use super::{Cx, Message, Next, Site, now};
use crate::design::{Feeds, Refresh};
use crate::request::{Request, Step};
use crate::scenario::{Kind, MS, SECOND};

/// This is half of the profiles, which get 12 in 13 views.
const WARM_PROFILES: u64 = 4_096;
const POPULAR_TTL: u64 = 5 * SECOND;
const FIRST_EXPIRY: u64 = 2 * SECOND;
const LEASE_TIMEOUT: u64 = 500 * MS;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Key {
    Profile(u64),
    Feed(u64),
    Popular,
}

impl Key {
    pub(super) const fn of(request: &Request) -> Self {
        match request.kind {
            Kind::Feed => Self::Feed(request.key),
            Kind::Popular => Self::Popular,
            _ => Self::Profile(request.key),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Cache {
    /// The version of each key that has changed during the run, or `None` if it was deleted.
    changes: BTreeMap<Key, Option<u64>>,
    has_restarted: bool,
    popular_expires_at: Option<u64>,
    lease_expires_at: u64,
    /// The requests that wait for the holder of the lease.
    waiting: Vec<Request>,
}

impl Cache {
    pub(super) fn invalidate(&mut self, key: Key) {
        self.changes.insert(key, None);
    }

    pub(super) fn empty(&mut self) {
        *self = Self { has_restarted: true, ..Self::default() };
    }
}

impl Site {
    pub(super) fn cache_demand(&self, request: &Request) -> Demand {
        let work_us = match (request.kind, self.design.feeds) {
            (Kind::Feed, Feeds::Hybrid) => self.times.cached_feed_us + self.times.cache_us,
            (Kind::Feed, _) => self.times.cached_feed_us,
            _ => self.times.cache_us,
        };
        Demand::Work(Resource::Cpu, 1_000 * work_us)
    }

    pub(super) fn check_cache(&mut self, cx: &mut Cx, request: &mut Request) -> Next {
        let (key, now, app) = (Key::of(request), now(cx), NodeId(request.app));
        let is_rare = matches!(key, Key::Profile(WARM_PROFILES..));
        let is_mine = request.key % self.design.caches == self.me.index;
        let initial = (is_mine && !is_rare && !self.cache.has_restarted).then_some(0);
        let version = self.cache.changes.get(&key).copied().unwrap_or(initial);
        let is_popular = key == Key::Popular;
        let is_expired = is_popular && now >= self.cache.popular_expires_at.unwrap_or(FIRST_EXPIRY);
        let is_leased = is_popular && now < self.cache.lease_expires_at;
        cx.count("lookups", 1);
        if let Some(version) = version.filter(|_| !is_expired || is_leased) {
            cx.count("hits", 1);
            (request.version, request.source) = (version, self.me.id.0);
            request.note("cache hit");
            return Next::Go(app, Step::Respond);
        }
        if is_leased {
            request.note("waits for another request to rebuild the page");
            self.cache.waiting.push(request.clone());
            return Next::Stop;
        }
        if is_popular && self.design.refresh == Refresh::Lease {
            // Only one of the real requests that this one stands for gets the lease.
            (self.cache.lease_expires_at, request.weight) = (now + LEASE_TIMEOUT, 1);
        }
        request.missed_cache = true;
        request.note(if is_expired { "cache miss: the page has expired" } else { "cache miss" });
        Next::Go(app, Step::SendQuery)
    }

    pub(super) fn on_fill(&mut self, cx: &mut Cx, key: Key, version: u64) {
        self.cache.changes.insert(key, Some(version));
        if key == Key::Popular {
            self.cache.popular_expires_at = Some(now(cx) + POPULAR_TTL);
            for request in std::mem::take(&mut self.cache.waiting) {
                let next = Next::Go(NodeId(request.app), Step::Respond);
                self.forward(cx, Box::new(request), next);
            }
        }
    }

    /// Deletes a key from the cache in this machine's region.
    pub(super) fn invalidate(&self, cx: &mut Cx, key: u64) {
        if let Some(cache) = self.cache_for(key) {
            cx.send(cache, Message::Invalidate(Key::Profile(key)));
        }
    }
}

//! Decides when the users of one region arrive, and what they ask for.
//!
//! The simulated requests are a sample, so they are evenly spaced and evenly spread over the
//! shards. A random sample would be far burstier than the traffic that it stands for. The queues
//! put the randomness back, at its real scale.

use std::time::Duration;

use super::edge::PHOTO_BITS;
use super::{Cx, Site, Timer, now, random_below, zipf};
use crate::bad_day::{BadDay, FLOOD_FACTOR, HOT_WRITES, PEAK_PERCENT};
use crate::design::ShardKey;
use crate::request::Request;
use crate::scenario::{CELEBRITY_POSTS_AT, DURATION, Kind};
use crate::setup::Setup;

/// The sampled traffic covers 2^13 - 1 profiles.
const PROFILE_BITS: u32 = 13;
/// It covers fewer feeds, because the people who are online keep reloading theirs.
const FEEDS: u64 = 512;
/// The key of the one huge account. It is on the first shard, however many there are.
const HOT_KEY: u64 = 60 << PROFILE_BITS;
/// How many of that account's requests are simulated per second.
const HOT_SAMPLES: u64 = 200;
const SECOND_NS: u64 = 1_000_000_000;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Traffic {
    mix: Vec<Share>,
    /// The number of requests so far, and of those from the huge account.
    made: u64,
    hot_made: u64,
    awaits_celebrity: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Share {
    kind: Kind,
    rate: u64,
    made: u64,
}

impl Traffic {
    pub(super) fn new(setup: &Setup) -> Self {
        let rates = setup.scenario.traffic(&setup.design).into_iter().filter(|(_, rate)| *rate > 0);
        Self {
            mix: rates.map(|(kind, rate)| Share { kind, rate, made: 0 }).collect(),
            made: 0,
            hot_made: 0,
            awaits_celebrity: setup.scenario.celebrity_followers > 0,
        }
    }

    /// Picks the kind that is most overdue, which keeps the sample's mix the same as the real one.
    fn next_kind(&mut self) -> (Kind, u64) {
        let overdue = self.mix.iter_mut().min_by_key(|share| (share.made << 32) / share.rate);
        let share = overdue.expect("users only arrive if some rate is positive");
        share.made += 1;
        (share.kind, share.made)
    }
}

impl Site {
    pub(super) fn on_arrival(&mut self, cx: &mut Cx) {
        let start = now(cx);
        if start >= DURATION {
            return;
        }
        let percent = if self.is_during(BadDay::Peak, start) { PEAK_PERCENT } else { 100 };
        let rate: u64 = self.traffic.mix.iter().map(|share| share.rate).sum();
        let gap_ns = SECOND_NS * self.scale * self.scenario.regions() * 100 / (rate * percent);
        cx.set_timer(Timer::Arrival, Duration::from_nanos(gap_ns));

        let (kind, serial) = self.traffic.next_kind();
        let key = match kind {
            Kind::Popular => 0,
            Kind::Purchase => serial,
            Kind::Photo => zipf(cx, PHOTO_BITS),
            Kind::Feed => self.on_next_shard(random_below(cx, FEEDS), serial),
            _ => self.on_next_shard(zipf(cx, PROFILE_BITS), serial),
        };
        let mut request = Request { serial, weight: self.scale, ..Request::new(kind, key, start) };
        if kind == Kind::Post && self.me.region == 0 && start >= CELEBRITY_POSTS_AT {
            request.is_celebrity = std::mem::take(&mut self.traffic.awaits_celebrity);
        }
        self.make(cx, request);
    }

    /// One account sends a large share of the traffic.
    pub(super) fn on_hot_arrival(&mut self, cx: &mut Cx) {
        let start = now(cx);
        let (kind, rate) = if self.is_during(BadDay::HotShard, start) {
            (Kind::Post, HOT_WRITES)
        } else if self.is_during(BadDay::Flood, start) {
            (Kind::Profile, FLOOD_FACTOR * self.scenario.peak_pages())
        } else {
            return;
        };
        let gap_ns = SECOND_NS * self.scenario.regions() / HOT_SAMPLES;
        cx.set_timer(Timer::HotArrival, Duration::from_nanos(gap_ns));

        self.traffic.hot_made += 1;
        let serial = self.traffic.hot_made;
        let is_scattered = self.design.shard_key == ShardKey::Random;
        let key = if is_scattered { self.on_next_shard(HOT_KEY, serial) } else { HOT_KEY };
        let weight = rate / HOT_SAMPLES;
        self.make(cx, Request { serial, weight, is_hot: true, ..Request::new(kind, key, start) });
    }

    fn make(&mut self, cx: &mut Cx, request: Request) {
        self.traffic.made += 1;
        let region = self.me.region;
        let id = self.traffic.made * self.scenario.regions() + region as u64;
        self.start_request(cx, Request { id, region, ..request });
    }

    /// A nearby key, chosen so that the shards take turns.
    fn on_next_shard(&self, key: u64, serial: u64) -> u64 {
        let shards = self.design.active_shards();
        key - key % shards + serial % shards
    }
}

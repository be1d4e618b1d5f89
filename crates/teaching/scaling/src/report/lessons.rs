//! The sections of the guide that explain each kind of failure.

use serde::Serialize;

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) struct Lesson {
    title: &'static str,
    page: &'static str,
    section: &'static str,
}

impl Lesson {
    pub(super) const fn titled(self, title: &'static str) -> Self {
        Self { title, ..self }
    }
}

const fn lesson(title: &'static str, page: &'static str, section: &'static str) -> Lesson {
    Lesson { title, page, section }
}

pub(super) const SIZING: Lesson =
    lesson("From users to machines", "scaling", "from-users-to-machines");
pub(super) const CONNECTIONS: Lesson =
    lesson("Counting connections", "scaling", "counting-connections");
pub(super) const HEADROOM: Lesson = lesson("Headroom", "scaling", "headroom");
pub(super) const STATELESS: Lesson = lesson("Stateless servers", "scaling", "stateless-servers");
pub(super) const BANDWIDTH: Lesson =
    lesson("Photos and bandwidth", "scaling", "photos-and-bandwidth");
pub(super) const FAN_OUT: Lesson = lesson("Feeds and fan-out", "scaling", "feeds-and-fan-out");
pub(super) const DELIVERY: Lesson = lesson("Polling or pushing", "scaling", "polling-or-pushing");
pub(super) const REGIONS: Lesson =
    lesson("Reading near your users", "scaling", "reading-near-your-users");
pub(super) const CACHE_BEHIND_REPLICA: Lesson =
    lesson("A cache in front of replicas", "scaling", "a-cache-in-front-of-replicas");
pub(super) const CHECKOUT: Lesson = lesson("A rush of buyers", "scaling", "a-rush-of-buyers");
pub(super) const BACKFIRE: Lesson =
    lesson("When protection backfires", "scaling", "when-protection-backfires");
pub(super) const QUEUES: Lesson = lesson("Why queues explode near the limit", "load", "queues");
pub(super) const RETRY_STORM: Lesson = lesson("A retry storm", "load", "a-retry-storm");
pub(super) const RETRY_BUDGET: Lesson = lesson("Retry budgets", "load", "slow-down-retries");
pub(super) const OVERLOAD: Lesson = lesson("Overload and load shedding", "load", "overload");
pub(super) const CACHES: Lesson = lesson("Caches and stampedes", "load", "caches");
pub(super) const COLD_CACHE: Lesson = lesson("A cold cache", "load", "a-cold-cache");
pub(super) const STALE_CACHE: Lesson =
    lesson("How a cache goes stale", "redis", "the-old-price-comes-back");
pub(super) const LOST_UPDATE: Lesson =
    lesson("Lock what you read", "sql-races", "lock-what-you-read");
pub(super) const IDEMPOTENCY: Lesson =
    lesson("Idempotency keys", "retries", "let-the-receiver-recognise-the-retry");
pub(super) const REPLICA_LAG: Lesson =
    lesson("Replication lag", "postgres-replicas", "a-replica-is-always-a-little-behind");
pub(super) const FAILOVER: Lesson =
    lesson("What a failover loses", "postgres-replicas", "the-primary-dies");
pub(super) const SYNC_REPLICATION: Lesson =
    lesson("Waiting for a replica", "postgres-replicas", "wait-for-the-replica");
pub(super) const SHARDS: Lesson = lesson("Sharding", "sharding", "which-shard-has-the-key");
pub(super) const HOT_KEYS: Lesson = lesson("Hot keys", "sharding", "hot-keys");
pub(super) const CELLS: Lesson = lesson("Cells", "failover", "cells");

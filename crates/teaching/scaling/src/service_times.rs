//! How long each operation takes.
//!
//! The defaults of [`ServiceTimes`] are rounded results of `cargo xtask bench scaling`, except for
//! `page_us`. That and the constants are assumptions.

use serde::{Deserialize, Serialize};

use crate::design::Keys;

/// The app server's CPU time for a small JSON request, in the ticket sale and the chat.
pub(crate) const API_CALL_US: u64 = 1_000;
/// A worker's CPU time to send a chat message to one recipient.
pub(crate) const SOCKET_SEND_US: u64 = 100;
/// How long an updated row stays locked, which includes waiting for the commit.
pub(crate) const ROW_LOCK_US: u64 = 1_000;
pub(crate) const REPLICA_LAG_US: u64 = 200_000;
/// How long a replica in another zone takes to confirm a write.
pub(crate) const CONFIRMATION_US: u64 = 2_000;
/// An idempotency key adds an index entry to each write.
const KEY_PAGES: u64 = 1;
const DISK_PAGES_PER_SECOND: u64 = 10_000;

/// The CPU time of each operation.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ServiceTimes {
    /// The app server renders a page.
    pub(crate) page_us: u64,
    /// PostgreSQL looks up one row.
    pub(crate) query_us: u64,
    pub(crate) profile_us: u64,
    /// PostgreSQL builds a feed from 100 accounts.
    feed_us: u64,
    /// Each further account in a feed.
    feed_account_ns: u64,
    pub(crate) popular_us: u64,
    pub(crate) write_us: u64,
    /// The number of table and index pages that a write changes.
    write_pages: u64,
    /// Redis returns one value.
    pub(crate) cache_us: u64,
    pub(crate) cached_feed_us: u64,
    /// Redis adds a post to one follower's feed.
    pub(crate) feed_insert_ns: u64,
    /// A worker asks Redis to do that.
    pub(crate) fan_out_ns: u64,
}

impl Default for ServiceTimes {
    fn default() -> Self {
        Self {
            page_us: 10_000,
            query_us: 125,
            profile_us: 800,
            feed_us: 2_300,
            feed_account_ns: 10_500,
            popular_us: 300_000,
            write_us: 1_000,
            write_pages: 5,
            cache_us: 35,
            cached_feed_us: 85,
            feed_insert_ns: 4_000,
            fan_out_ns: 30_000,
        }
    }
}

impl ServiceTimes {
    pub(crate) const fn feed_of_us(&self, accounts: u64) -> u64 {
        self.feed_us + accounts.saturating_sub(100) * self.feed_account_ns / 1_000
    }

    /// The most writes that one database's disk can keep up with.
    pub(crate) fn writes_per_second(&self, keys: Keys) -> u64 {
        let pages = self.write_pages + if keys == Keys::On { KEY_PAGES } else { 0 };
        DISK_PAGES_PER_SECOND.div_ceil(pages.max(1))
    }
}

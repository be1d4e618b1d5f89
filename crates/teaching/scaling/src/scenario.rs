//! What a level's users do, and what they expect of the site. Times are in microseconds.

use serde::{Deserialize, Serialize};

use crate::design::Design;

pub(crate) const MS: u64 = 1_000;
pub(crate) const SECOND: u64 = 1_000_000;

/// How long users keep arriving.
pub(crate) const DURATION: u64 = 20 * SECOND;
/// The latency target for reads.
pub(crate) const READ_TARGET: u64 = 200 * MS;
/// How soon other users must see a write.
pub(crate) const FRESHNESS_TARGET: u64 = 2 * SECOND;

pub(crate) const PAGES_PER_DAY: u64 = 30;
/// Traffic in the busiest hour, as a multiple of the average.
pub(crate) const PEAK_FACTOR: u64 = 3;
pub(crate) const POPULAR_PERCENT: u64 = 5;
pub(crate) const PHOTO_BYTES: u64 = 200_000;
pub(crate) const CELEBRITY_POSTS_AT: u64 = SECOND;
pub(crate) const TICKETS: u64 = 35_000;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Product {
    Photos,
    Tickets,
    Chat,
}

impl Product {
    /// What a write creates.
    pub(crate) const fn noun(self) -> &'static str {
        match self {
            Self::Photos => "post",
            Self::Tickets => "ticket",
            Self::Chat => "message",
        }
    }
}

/// A kind of request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Kind {
    Feed,
    /// Reads one owner's rows: a profile, an account or a conversation.
    Profile,
    /// Reads a page that is the same for everyone, and slow to compute.
    Popular,
    Photo,
    Poll,
    Post,
    Purchase,
    /// The page that a user sees right after their own write.
    Reload,
    /// A write on its way to another user.
    Delivery,
}

impl Kind {
    pub(crate) const fn is_write(self) -> bool {
        matches!(self, Self::Post | Self::Purchase)
    }

    pub(crate) const fn target(self) -> u64 {
        match self {
            Self::Post | Self::Purchase | Self::Reload => SECOND,
            Self::Delivery => FRESHNESS_TARGET,
            _ => READ_TARGET,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Scenario {
    pub(crate) product: Product,
    /// Daily users of the photo site, or users who are online in the other products.
    pub(crate) users: u64,
    /// How many people receive an average post, which is also how many accounts a feed covers.
    pub(crate) followers: u64,
    pub(crate) celebrity_followers: u64,
    /// The shares of the photo site's pages that are feeds, and that are new posts.
    pub(crate) feed_percent: u64,
    pub(crate) post_percent: u64,
    pub(crate) has_photos: bool,
    pub(crate) has_popular_page: bool,
    pub(crate) has_crashes: bool,
    pub(crate) has_distant_users: bool,
}

impl Scenario {
    /// The number of regions with users.
    pub(crate) const fn regions(&self) -> u64 {
        if self.has_distant_users { 2 } else { 1 }
    }

    pub(crate) const fn peak_pages(&self) -> u64 {
        self.users * PAGES_PER_DAY * PEAK_FACTOR / 86_400
    }

    /// The requests per second of each kind, without the reloads and deliveries that follow writes.
    pub(crate) fn traffic(&self, design: &Design) -> Vec<(Kind, u64)> {
        let every = |seconds: u64| self.users / seconds;
        match self.product {
            Product::Photos => {
                let popular = if self.has_popular_page { POPULAR_PERCENT } else { 0 };
                let percentages = [
                    (Kind::Feed, self.feed_percent),
                    (Kind::Post, self.post_percent),
                    (Kind::Popular, popular),
                    (Kind::Profile, 100 - self.feed_percent - 2 * self.post_percent - popular),
                    (Kind::Photo, if self.has_photos { 100 } else { 0 }),
                ];
                percentages.map(|(kind, percent)| (kind, self.peak_pages() * percent / 100)).into()
            }
            Product::Tickets => vec![(Kind::Popular, every(10)), (Kind::Purchase, every(75))],
            Product::Chat => vec![
                (Kind::Post, every(20)),
                (Kind::Profile, every(10)),
                (Kind::Poll, design.poll_seconds().map_or(0, every)),
            ],
        }
    }
}

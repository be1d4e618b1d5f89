//! The levels in which the photo site grows.

use super::{Estimate, Level, Story};
use crate::bad_day::BadDay;
use crate::scenario::{Product, Scenario};

pub(super) static LAUNCH: Level = Level {
    id: "launch",
    title: "Launch day",
    brief: "Your photo site runs on one small server, with the app, PostgreSQL and the photos all together. Tomorrow it will be on the front page of the app store.",
    scenario: Scenario {
        product: Product::Photos,
        users: 250_000,
        followers: 100,
        celebrity_followers: 0,
        feed_percent: 50,
        post_percent: 5,
        has_photos: true,
        has_popular_page: false,
        has_crashes: false,
        has_distant_users: false,
    },
    budget: 400,
    previous: None,
    new_controls: &["cores", "database", "database-cores"],
    sizes: None,
    bad_days: &[BadDay::Peak],
    estimates: &[Estimate::Pages, Estimate::AppCores],
    hints: &[
        "One core does 1,000 ms of work per second. Compare your estimate with the cores that you have.",
        "Select the app server, and give it more cores.",
        "Queues grow steeply above about 70% load. Leave room for a day that's busier than your forecast.",
    ],
    solutions: &["cores=8", "cores=4,database=separate"],
    lesson: "A bigger machine is the simplest way to scale, and it goes a long way. Remember the shortcut: 1,000 daily users make about one page per second at the peak. But everything now depends on one machine.",
    story: Story {
        text: "In 2020, Let's Encrypt's main database server was more than 90% busy. Instead of splitting the database, the team moved it from 24 cores to 64, with more memory and faster disks. The median request went from about 90 ms to 9.",
        title: "The Next Gen Database Servers Powering Let's Encrypt (2021)",
        url: "https://letsencrypt.org/2021/01/21/next-gen-database-servers",
    },
};

pub(super) static SERVERS: Level = Level {
    id: "servers",
    title: "A machine dies",
    brief: "People rely on your site now. From here on, one machine of each kind crashes during the peak and stays down. You have three seconds to recover from the last one.",
    scenario: Scenario { users: 1_000_000, has_crashes: true, ..LAUNCH.scenario },
    budget: 1_900,
    previous: Some(&LAUNCH),
    new_controls: &["servers", "state", "replicas", "replication"],
    sizes: None,
    bad_days: &[BadDay::Peak, BadDay::LostZone],
    estimates: &[Estimate::Pages, Estimate::AppCores],
    hints: &[
        "You need enough cores even after an app server has crashed, with room for the retries.",
        "A server can only be replaced if it stores nothing. Move the photos and the database off it.",
        "The database crashes too. Give it a replica that can take over, and some headroom.",
    ],
    solutions: &[
        "state=shared,database=separate,cores=4,servers=5,replicas=1,database-cores=4",
        "state=shared,database=separate,cores=16,servers=2,replicas=1",
    ],
    lesson: "Stateless servers are interchangeable, so you can add them and lose them freely. Smaller servers make the spare one cheaper. But each new server opens its own connections to the database.",
    story: Story {
        text: "A little over a year after its launch, Instagram had 14 million users and three engineers. Its app servers kept no state, which made it easy to go from a few of them to more than 25.",
        title: "What Powers Instagram (2011)",
        url: "https://instagram-engineering.com/what-powers-instagram-hundreds-of-instances-dozens-of-technologies-adf2e22da2ad",
    },
};

pub(super) static CONNECTIONS: Level = Level {
    id: "connections",
    title: "Too many clients",
    brief: "Traffic has more than tripled. Adding app servers worked last time, so it ought to work again.",
    scenario: Scenario { users: 3_500_000, ..SERVERS.scenario },
    budget: 4_000,
    previous: Some(&SERVERS),
    new_controls: &["connections", "shedding", "retries"],
    sizes: None,
    bad_days: &[BadDay::Peak, BadDay::RetryStorm],
    estimates: &[Estimate::AppCores, Estimate::Connections, Estimate::FeedCores],
    hints: &[
        "Start with enough app cores to be about 70% busy. The database needs more cores as well.",
        "PostgreSQL accepts 100 connections by default. Raise the limit, or put a pooler in front of it.",
        "Retries can keep a site down all by themselves. Limit them at the users, or shed load at the balancer.",
    ],
    solutions: &[
        "state=shared,database=separate,cores=8,servers=7,replicas=1,database-cores=8,connections=raised,retries=budget",
        "state=shared,database=separate,connections=pooled,cores=16,servers=4,replicas=1,database-cores=8",
    ],
    lesson: "A database can run out of connections long before it runs out of CPU. A higher limit buys you time, and a pooler solves the problem for good. With pages flowing again, the photos are filling up your uplink.",
    story: Story {
        text: "Each of OpenAI's PostgreSQL servers allowed 5,000 connections, and sudden surges sometimes took them all. The team put PgBouncer in front, so that clients could share far fewer.",
        title: "Scaling PostgreSQL to power 800 million ChatGPT users (2026)",
        url: "https://openai.com/index/scaling-postgresql/",
    },
};

pub(super) static PHOTOS: Level = Level {
    id: "photos",
    title: "Heavy photos",
    brief: "So far you've counted requests. Now count bytes: every page shows a photo, and they all leave through one 10 Gbit/s link.",
    scenario: Scenario { users: 9_000_000, ..CONNECTIONS.scenario },
    budget: 12_000,
    previous: Some(&CONNECTIONS),
    new_controls: &["cdn", "uplink", "keys"],
    sizes: None,
    bad_days: &[BadDay::RetryStorm, BadDay::LostZone],
    estimates: &[Estimate::AppCores, Estimate::Bandwidth, Estimate::Storage],
    hints: &[
        "Many people view the same photos. A CDN can serve those without asking you.",
        "Grow the app servers and the database to match the traffic. More than 100 app cores open more than 300 connections, so it's time for PgBouncer.",
        "A retried post may already have been saved. Let the app servers recognize it.",
    ],
    solutions: &[
        "state=shared,database=separate,connections=pooled,cores=16,servers=10,replicas=1,database-cores=32,cdn=small,shedding=on,keys=on",
        "state=shared,database=separate,connections=pooled,cores=8,servers=17,replicas=1,database-cores=16,uplink=40,shedding=on",
    ],
    lesson: "You can buy a bigger link, but a few photos get most of the views, so even a small CDN takes half of the traffic. Photos are easy to cache because they never change. Your database is next, and its data changes all the time.",
    story: Story {
        text: "Facebook traced 77 million photo requests to see where they were answered. Browsers already had the photo about two times in three, and Facebook's caches handled another quarter. Only one request in ten reached storage.",
        title: "An Analysis of Facebook Photo Caching (2013)",
        url: "https://research.fb.com/publications/an-analysis-of-facebook-photo-caching/",
    },
};

pub(super) static READS: Level = Level {
    id: "reads",
    title: "Copies go stale",
    brief: "You've added a Popular page, whose query takes 300 ms. Caches and replicas can take reads off the database, but users will notice if a new post is missing.",
    scenario: Scenario { users: 15_000_000, has_popular_page: true, ..PHOTOS.scenario },
    budget: 14_000,
    previous: Some(&PHOTOS),
    new_controls: &["caches", "invalidation", "refresh", "reads"],
    sizes: Some("caches=2"),
    bad_days: &[BadDay::Peak, BadDay::ColdCache, BadDay::RetryStorm],
    estimates: &[Estimate::PopularCores, Estimate::FeedCores, Estimate::Bandwidth],
    hints: &[
        "Cache the Popular page in Redis, and add a second Redis server for when one crashes. Check the uplink too.",
        "When the page expires, let just one request rebuild it. When someone posts, delete their cached profile.",
        "Reading from several small replicas is cheaper than an idle standby. Then authors must read from the primary, and replicas must delete cached keys.",
    ],
    solutions: &[
        "state=shared,database=separate,connections=pooled,cdn=large,reads=sticky,invalidation=log,refresh=lease,cores=16,servers=14,replicas=2,database-cores=16,caches=2,retries=budget,keys=on",
        "state=shared,database=separate,connections=pooled,uplink=40,reads=sticky,invalidation=log,refresh=lease,cores=32,servers=7,replicas=3,database-cores=8,caches=2,shedding=on",
    ],
    lesson: "Every copy needs a plan for when the original changes, and for when the copy disappears. Caching hasn't helped with feeds, though, because every user's feed is different.",
    story: Story {
        text: "When a popular item was cleared from Facebook's cache, its readers all went to the database at once. Facebook let one reader fetch the item while the others waited. For a set of keys prone to these stampedes, the peak fell from 17,000 queries a second to 1,300.",
        title: "Scaling Memcache at Facebook (2013)",
        url: "https://www.usenix.org/system/files/conference/nsdi13/nsdi13-final170_update.pdf",
    },
};

pub(super) static FEEDS: Level = Level {
    id: "feeds",
    title: "A celebrity posts",
    brief: "People now follow 600 accounts each, which makes feeds slow to build. Meanwhile, a singer with eight million followers is about to post.",
    scenario: Scenario {
        users: 25_000_000,
        followers: 600,
        celebrity_followers: 8_000_000,
        ..READS.scenario
    },
    budget: 24_500,
    previous: Some(&READS),
    new_controls: &["workers", "feeds"],
    sizes: Some("caches=12,workers=5"),
    bad_days: &[BadDay::ColdCache, BadDay::LostZone],
    estimates: &[Estimate::FeedCores, Estimate::WorkerCores],
    hints: &[
        "Feeds are read ten times as often as people post. Add workers, and build the feeds on every post.",
        "Eight million deliveries would hold up everyone else's posts. Make an exception for celebrities.",
        "Without its cache, the database can't build every feed. It can still build some, if it turns the rest away.",
    ],
    solutions: &[
        "state=shared,database=separate,connections=pooled,cdn=large,invalidation=write,refresh=lease,replicas=1,cores=32,servers=13,database-cores=32,caches=12,workers=5,feeds=hybrid,shedding=on,keys=on",
        "state=shared,database=separate,connections=pooled,cdn=large,reads=sticky,invalidation=log,refresh=lease,cores=64,servers=6,replicas=2,database-cores=16,caches=10,workers=5,feeds=hybrid,retries=budget",
    ],
    lesson: "You can pay for a feed when it's read or when it's written. Paying on write is cheaper for ordinary accounts, and ruinous for huge ones. Either way, every post still goes through one primary database.",
    story: Story {
        text: "Instagram updated followers' feeds in the background, with jobs on a queue. That way, posting felt just as quick for a popular account as for a new one.",
        title: "What Powers Instagram (2011)",
        url: "https://instagram-engineering.com/what-powers-instagram-hundreds-of-instances-dozens-of-technologies-adf2e22da2ad",
    },
};

pub(super) static SHARDS: Level = Level {
    id: "shards",
    title: "Too many writes",
    brief: "Live comments have changed everything: people now post more often than they open their feeds, and the Popular page is gone. Every database has to write every post to its disk.",
    scenario: Scenario {
        users: 50_000_000,
        feed_percent: 10,
        post_percent: 12,
        has_popular_page: false,
        ..FEEDS.scenario
    },
    budget: 44_000,
    previous: Some(&FEEDS),
    new_controls: &["shards", "shard-key"],
    sizes: Some("uplink=40"),
    bad_days: &[BadDay::HotShard, BadDay::Peak],
    estimates: &[Estimate::Writes, Estimate::Bandwidth],
    hints: &[
        "More cores or replicas won't make a disk faster. Split the rows into shards.",
        "Fan-out pays for every post to make reading cheap. That's now the wrong way around.",
        "All new posts have today's date, and one account can be huge. Choose a shard key that spreads them out.",
    ],
    solutions: &[
        "state=shared,database=separate,connections=pooled,cdn=large,uplink=40,invalidation=write,replicas=1,cores=32,servers=24,database-cores=16,caches=4,shards=5,shard-key=random,retries=budget",
        "state=shared,database=separate,connections=pooled,cdn=large,uplink=40,invalidation=write,replicas=1,cores=64,servers=12,database-cores=16,caches=4,shards=5,shard-key=owner",
    ],
    lesson: "Shards divide the writes, provided that the key spreads them evenly. A random key always does, but then every read has to ask every shard. And fan-out, which saved you last time, only pays when reads far outnumber writes. Going without idempotency keys frees up your disks, at the price of some duplicate comments. Never make that trade for a payment.",
    story: Story {
        text: "One PostgreSQL database lasted Notion five years. The team then split it into 480 shards on 32 databases. They kept each workspace's rows together, because people usually work in one workspace at a time. That choice holds for as long as the biggest workspace fits on one database.",
        title: "Lessons learned from sharding Postgres at Notion (2021)",
        url: "https://www.notion.com/blog/sharding-postgres-at-notion",
    },
};

pub(super) static REGIONS: Level = Level {
    id: "regions",
    title: "The speed of light",
    brief: "The comment craze is over, and people are back to their feeds and the Popular page. Fifty million people in Asia have joined, and they expect the same speed as everyone else. Only a post and the reload after it may take a second.",
    scenario: Scenario {
        users: 100_000_000,
        followers: 400,
        has_distant_users: true,
        ..FEEDS.scenario
    },
    budget: 75_000,
    previous: Some(&SHARDS),
    new_controls: &["region", "cells"],
    sizes: Some("caches=12,workers=7"),
    bad_days: &[BadDay::Flood, BadDay::Peak],
    estimates: &[Estimate::RoundTrip, Estimate::Writes],
    hints: &[
        "No machine in America can be fast enough. Open a second region, with replicas, and read from them.",
        "People read far more than they write again, so reconsider your feeds and your shard key.",
        "An app server only clears its own region's cache. Let the replicas do it, and send authors to the primary.",
        "To contain one user's traffic, keep each user on a few servers and one shard.",
    ],
    solutions: &[
        "state=shared,database=separate,connections=pooled,cdn=large,reads=sticky,invalidation=log,refresh=lease,uplink=40,database-cores=8,caches=12,workers=7,feeds=hybrid,shards=4,shard-key=owner,region=replicas,cores=32,servers=24,replicas=1,cells=on,shedding=on",
        "state=shared,database=separate,connections=pooled,cdn=large,reads=sticky,invalidation=log,refresh=lease,uplink=40,database-cores=8,caches=12,workers=7,feeds=hybrid,shards=4,shard-key=owner,region=replicas,cores=64,servers=11,replicas=2",
    ],
    lesson: "Reads can be local everywhere, but writes still cross the ocean, and each region sees the other's a little late. You're serving a hundred million users, and you added each part only when the numbers called for it.",
    story: Story {
        text: "Facebook sent writes to one region and copied them to the others. If a distant cache was cleared before the change had reached that region's database, the next reader could put the old value straight back. So Facebook cleared its caches from the database side.",
        title: "Scaling Memcache at Facebook (2013)",
        url: "https://www.usenix.org/system/files/conference/nsdi13/nsdi13-final170_update.pdf",
    },
};

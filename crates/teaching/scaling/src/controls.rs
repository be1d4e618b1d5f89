//! The controls on the board, with the texts that the reader sees.
//!
//! IDs and option values appear in shared links and saved designs, so they must never change.
//! Neither may a control's first option, which is its default.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::design::Tier;

/// The chosen value for each control ID.
pub(crate) type Choices = BTreeMap<String, Value>;

pub(crate) struct Control {
    pub(crate) id: &'static str,
    tier: Tier,
    label: &'static str,
    help: &'static str,
    options: Options,
    /// The earlier controls that must not have their defaults, each with a message that says so.
    needs: &'static [(&'static str, &'static str)],
}

enum Options {
    Numbers(&'static [u64]),
    /// Each option's value, label and help.
    Named(&'static [[&'static str; 3]]),
}

impl Control {
    pub(crate) fn values(&self) -> Vec<Value> {
        match self.options {
            Options::Numbers(numbers) => numbers.iter().map(|number| json!(number)).collect(),
            Options::Named(options) => options.iter().map(|[value, ..]| json!(value)).collect(),
        }
    }

    /// Says why the control can't be used, given the index of each control's chosen option.
    pub(crate) fn unmet_need(&self, selected: &[usize]) -> Option<&'static str> {
        let is_set =
            |id| CONTROLS.iter().zip(selected).any(|(it, index)| it.id == id && *index > 0);
        self.needs.iter().find(|(id, _)| !is_set(*id)).map(|(_, message)| *message)
    }

    pub(crate) fn to_json(&self) -> Value {
        let number = |value: &u64| json!({"value": value, "label": value.to_string(), "help": ""});
        let named = |[value, label, help]: &[&str; 3]| json!({"value": value, "label": label, "help": help});
        let options: Vec<Value> = match self.options {
            Options::Numbers(numbers) => numbers.iter().map(number).collect(),
            Options::Named(options) => options.iter().map(named).collect(),
        };
        let Self { id, tier, label, help, .. } = self;
        json!({"id": id, "tier": tier, "label": label, "help": help, "options": options})
    }
}

/// Parses settings such as `servers=4,state=shared`. If a control is repeated, the last one wins.
pub(crate) fn parse(settings: &str) -> Result<Choices, String> {
    let choice = |setting: &str| {
        let (id, value) = setting
            .split_once('=')
            .ok_or_else(|| format!("the setting {setting:?} has no value"))?;
        Ok((id.to_owned(), value.parse::<u64>().map_or_else(|_| value.into(), Value::from)))
    };
    settings.split(',').filter(|setting| !setting.is_empty()).map(choice).collect()
}

/// The sizes that a numeric control offers, in ascending order.
pub(crate) fn sizes(id: &str) -> &'static [u64] {
    match CONTROLS.iter().find(|control| control.id == id) {
        Some(Control { options: Options::Numbers(sizes), .. }) => sizes,
        _ => &[],
    }
}

/// The size above `current` that is nearest to having at least `wanted`.
pub(crate) fn size_above(id: &str, current: u64, wanted: u64) -> Option<u64> {
    let mut larger = sizes(id).iter().copied().filter(|size| *size > current);
    larger.clone().find(|size| *size >= wanted).or_else(|| larger.next_back())
}

const DATABASE: (&str, &str) = ("database", "Move the database to its own machine first.");
const REPLICA: (&str, &str) = ("replicas", "Add a replica first.");
const SHARD: (&str, &str) = ("shards", "Add a second shard first.");
const REDIS: (&str, &str) = ("caches", "Add Redis first.");

pub(crate) static CONTROLS: [Control; 26] = [
    Control {
        id: "cores",
        tier: Tier::App,
        label: "Cores per server",
        help: "A bigger machine serves more pages with no change to your code.",
        options: Options::Numbers(&[1, 2, 4, 8, 16, 32, 64]),
        needs: &[],
    },
    Control {
        id: "servers",
        tier: Tier::App,
        label: "App servers",
        help: "The load balancer sends pages to each server in turn, and skips any that fail a health check.",
        options: Options::Numbers(&[
            1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24,
        ]),
        needs: &[],
    },
    Control {
        id: "state",
        tier: Tier::Storage,
        label: "Sessions and photos",
        help: "Where logins and uploaded files are kept.",
        options: Options::Named(&[
            ["local", "On the app server", "Each server keeps its own sessions and uploads."],
            [
                "shared",
                "Shared",
                "Photos go to object storage, like S3, and sessions go in signed cookies. Any server can handle any request.",
            ],
            [
                "sticky",
                "Sticky routing",
                "Servers keep their own files, and the load balancer sends each request to the server that has them.",
            ],
        ]),
        needs: &[],
    },
    Control {
        id: "uplink",
        tier: Tier::Balancer,
        label: "Uplink in Gbit/s",
        help: "Everything that your site sends to the internet shares this link.",
        options: Options::Numbers(&[10, 40]),
        needs: &[],
    },
    Control {
        id: "admit",
        tier: Tier::Balancer,
        label: "Waiting room: buyers per second",
        help: "Lets this many buyers into checkout each second, and shows the others a waiting page. At 0, there is no waiting room.",
        options: Options::Numbers(&[0, 900, 1800]),
        needs: &[],
    },
    Control {
        id: "cdn",
        tier: Tier::Cdn,
        label: "CDN",
        help: "A content delivery network keeps recently viewed photos near your users, and only asks you for the others.",
        options: Options::Named(&[
            ["none", "None", "Every photo comes from your site."],
            [
                "small",
                "Small cache",
                "Has room for one in 16 of the photos that people are viewing.",
            ],
            ["large", "Large cache", "Has room for a third of the photos that people are viewing."],
        ]),
        needs: &[],
    },
    Control {
        id: "database",
        tier: Tier::Database,
        label: "PostgreSQL runs on",
        help: "The database holds everything except files.",
        options: Options::Named(&[
            ["colocated", "App server 1", "It shares that machine's cores with your code."],
            [
                "separate",
                "Its own machine",
                "You can size it separately, and it outlives the app servers.",
            ],
        ]),
        needs: &[],
    },
    Control {
        id: "database-cores",
        tier: Tier::Database,
        label: "Cores per database",
        help: "Database machines cost more per core, because they need more memory. Their disks are all the same.",
        options: Options::Numbers(&[2, 4, 8, 16, 32]),
        needs: &[DATABASE],
    },
    Control {
        id: "replicas",
        tier: Tier::Database,
        label: "Replicas",
        help: "A replica repeats every write a moment later, and takes over if the primary crashes.",
        options: Options::Numbers(&[0, 1, 2, 3]),
        needs: &[DATABASE],
    },
    Control {
        id: "connections",
        tier: Tier::Database,
        label: "Connections",
        help: "Every app process keeps a connection open to each database.",
        options: Options::Named(&[
            ["default", "Up to 100", "This is PostgreSQL's default limit."],
            [
                "raised",
                "Up to 300",
                "Each connection is a PostgreSQL process, so a higher limit needs more memory.",
            ],
            [
                "pooled",
                "PgBouncer",
                "A connection pooler lets thousands of app processes share a few connections.",
            ],
        ]),
        needs: &[DATABASE],
    },
    Control {
        id: "reads",
        tier: Tier::Database,
        label: "Send reads to",
        help: "Replicas can share the reads, but they are about 200 ms behind.",
        options: Options::Named(&[
            ["primary", "The primary", "Replicas only wait to take over."],
            [
                "sticky",
                "Any, except after a write",
                "The databases take turns, but a user who has just written skips the cache and reads from the primary.",
            ],
            ["replicas", "Any database", "The primary and its replicas take turns for every read."],
        ]),
        needs: &[REPLICA],
    },
    Control {
        id: "shards",
        tier: Tier::Database,
        label: "Shards",
        help: "Each shard holds some of the rows, and has its own primary and replicas.",
        options: Options::Numbers(&[1, 2, 3, 4, 5, 6]),
        needs: &[DATABASE],
    },
    Control {
        id: "shard-key",
        tier: Tier::Database,
        label: "Split rows by",
        help: "The shard key decides which shard holds a row.",
        options: Options::Named(&[
            ["time", "Date", "Each shard holds a range of dates."],
            ["owner", "Owner", "All rows of one user or conversation stay together."],
            ["random", "Random ID", "Rows are scattered, so every read has to ask every shard."],
        ]),
        needs: &[SHARD],
    },
    Control {
        id: "checkout",
        tier: Tier::App,
        label: "Claim a ticket",
        help: "How checkout updates the stock in the database.",
        options: Options::Named(&[
            [
                "unlocked",
                "Read, then write",
                "Read the next free ticket, authorize the card, and save the order.",
            ],
            [
                "counter",
                "Lock a counter",
                "Update one row per shard, which stays locked until the commit.",
            ],
            ["seats", "One row per ticket", "Lock any free row with FOR UPDATE SKIP LOCKED."],
        ]),
        needs: &[],
    },
    Control {
        id: "caches",
        tier: Tier::Cache,
        label: "Redis servers",
        help: "The app looks in this cache before it asks the database. Each key lives on one server, which uses one core.",
        options: Options::Numbers(&[0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]),
        needs: &[],
    },
    Control {
        id: "invalidation",
        tier: Tier::Cache,
        label: "When data changes",
        help: "What happens to the old value in the cache.",
        options: Options::Named(&[
            ["expiry", "Let it expire", "It stays for up to an hour."],
            [
                "write",
                "The app deletes it",
                "The app deletes the key from its own region's cache, right after the write.",
            ],
            [
                "log",
                "Replicas delete it too",
                "The key is deleted again whenever a database applies the write, in that database's region.",
            ],
        ]),
        needs: &[REDIS],
    },
    Control {
        id: "refresh",
        tier: Tier::Cache,
        label: "When a shared page expires",
        help: "A page that is the same for everyone, like Popular or a seat map, is cached for five seconds.",
        options: Options::Named(&[
            [
                "everyone",
                "Every miss rebuilds it",
                "Any request that finds it missing runs the query.",
            ],
            [
                "lease",
                "One request rebuilds it",
                "The others get the old copy, or wait if there is none.",
            ],
        ]),
        needs: &[REDIS],
    },
    Control {
        id: "workers",
        tier: Tier::Worker,
        label: "Workers",
        help: "Machines with eight cores that take jobs from a queue. If one crashes, another gets its jobs.",
        options: Options::Numbers(&[0, 1, 2, 3, 4, 5, 6, 7, 8]),
        needs: &[],
    },
    Control {
        id: "feeds",
        tier: Tier::Worker,
        label: "Build feeds",
        help: "A feed shows the latest posts of everyone that a user follows.",
        options: Options::Named(&[
            ["pull", "On every read", "The database searches every followed account."],
            [
                "push",
                "On every post",
                "Workers add the post to each follower's feed in Redis. This is called fan-out.",
            ],
            [
                "hybrid",
                "On post, except celebrities",
                "Celebrities' posts are merged in when a feed is read.",
            ],
        ]),
        needs: &[("workers", "Add a worker first."), REDIS],
    },
    Control {
        id: "delivery",
        tier: Tier::App,
        label: "Deliver messages",
        help: "How a recipient finds out about a new message.",
        options: Options::Named(&[
            [
                "slow-poll",
                "Poll every 5 s",
                "Everyone online asks for new messages every five seconds.",
            ],
            [
                "fast-poll",
                "Poll every second",
                "Everyone online asks for new messages every second.",
            ],
            [
                "push",
                "WebSockets",
                "Workers keep a connection to each user, and send messages as they arrive.",
            ],
        ]),
        needs: &[],
    },
    Control {
        id: "region",
        tier: Tier::Users,
        label: "Second region",
        help: "A second region gets as many machines as the first, and half of the traffic. Writes still go to America.",
        options: Options::Named(&[
            ["none", "None", "Every page comes from America."],
            ["servers", "Servers and Redis", "Queries that miss the cache go to America."],
            ["replicas", "Replicas too", "Asia also gets its own replicas of each shard."],
        ]),
        needs: &[],
    },
    Control {
        id: "replication",
        tier: Tier::Database,
        label: "Confirm a write",
        help: "If the primary crashes, whatever its replicas haven't received is gone.",
        options: Options::Named(&[
            ["async", "Right away", "Replicas receive it about 200 ms later."],
            [
                "sync",
                "Once a replica has it",
                "Each commit takes 2 ms longer, and writes stop while there is no replica.",
            ],
        ]),
        needs: &[REPLICA],
    },
    Control {
        id: "shedding",
        tier: Tier::Balancer,
        label: "When a queue gets long",
        help: "This applies to the uplink, the app servers and the databases.",
        options: Options::Named(&[
            ["off", "Let requests wait", "They wait for up to 2 s, even if their users have left."],
            ["on", "Shed load", "A request that would wait for 100 ms gets a 503 right away."],
        ]),
        needs: &[],
    },
    Control {
        id: "retries",
        tier: Tier::Users,
        label: "Retries",
        help: "Your client code waits a second for a response. It can then try twice more.",
        options: Options::Named(&[
            ["always", "Always retry", "This hides most errors, and can triple your traffic."],
            [
                "budget",
                "Retry budget",
                "There is at most one retry for every ten requests, so more errors reach your users.",
            ],
        ]),
        needs: &[],
    },
    Control {
        id: "keys",
        tier: Tier::App,
        label: "When a write is retried",
        help: "A client that gets no response can't tell whether its write was saved.",
        options: Options::Named(&[
            ["off", "Save it again", "Each attempt that reaches the database is a new write."],
            [
                "on",
                "Idempotency keys",
                "The database recognizes a retry. Storing the keys takes 20% more disk writes.",
            ],
        ]),
        needs: &[],
    },
    Control {
        id: "cells",
        tier: Tier::App,
        label: "Who shares app servers",
        help: "Whatever one user does to a server, everyone else on it feels too.",
        options: Options::Named(&[
            ["off", "Everyone", "Any server handles any user, so they all cover for one another."],
            [
                "on",
                "Cells",
                "Each shard gets its own share of the servers, and each share needs its own spare.",
            ],
        ]),
        needs: &[SHARD],
    },
];

//! Each option loses somewhere, and the game says why.

use std::collections::BTreeSet;

use serde_json::json;

use super::game::{best_with, catalog, level, met, open, respond};
use super::sections;

/// Changes to a level's best design, the goal that each one misses, and part of its explanation. A
/// bad day follows its level after a slash.
const MISTAKES: &[[&str; 4]] = &[
    ["launch", "cores=2", "speed", "App server 1 is at"],
    ["launch/peak", "cores=4", "service", "too little room"],
    ["servers", "state=local", "speed", "This photo is stored on"],
    ["servers", "state=sticky", "crashes", "stored on App server 1"],
    ["servers", "servers=1,cores=16", "crashes", "your only app server"],
    ["servers", "servers=3", "crashes", "but only has 4"],
    ["servers", "database=colocated,cores=8,servers=4", "crashes", "went down with it"],
    ["servers", "replicas=0", "crashes", "no replica"],
    ["servers", "replication=sync", "crashes", "takes a third machine"],
    ["connections", "connections=default", "speed", "only accepts 100"],
    ["connections/retry-storm", "retries=always,shedding=off", "recovery", "give up after 1 s"],
    ["photos", "cdn=none", "speed", "the uplink only carries 10"],
    ["photos", "cdn=large", "budget", "over budget"],
    ["photos", "connections=raised", "speed", "only accepts 300"],
    ["photos/retry-storm", "keys=off", "single-writes", "took her retry for a new request"],
    ["photos/lost-zone", "retries=budget", "few-errors", "the retry budget was used up"],
    ["reads", "cdn=small", "speed", "the uplink only carries 10"],
    ["reads", "refresh=everyone", "speed", "cache stampede"],
    ["reads", "invalidation=expiry", "freshness", "Nothing deletes it"],
    ["reads", "invalidation=write", "freshness", "from a lagging replica"],
    ["reads", "reads=replicas", "own-writes", "hadn't replayed it"],
    ["reads", "caches=1", "crashes", "With no cache"],
    ["feeds", "feeds=pull", "speed", "building feeds"],
    ["feeds", "feeds=push", "freshness", "celebrity"],
    ["feeds", "reads=sticky", "freshness", "from a lagging replica"],
    ["feeds/cold-cache", "shedding=off", "service", "that the cache used to"],
    ["shards", "uplink=10", "speed", "the uplink only carries 10"],
    ["shards", "shards=1,database-cores=32", "speed", "its disk only manages"],
    ["shards", "shard-key=time,database-cores=32", "speed", "the other shards are idle"],
    [
        "shards",
        "feeds=hybrid,workers=8,caches=12,database-cores=32",
        "freshness",
        "post more often than they read",
    ],
    ["shards/hot-shard", "shard-key=owner", "service", "on this one shard"],
    ["shards/hot-shard", "keys=on", "service", "also stores an idempotency key"],
    ["shards/hot-shard", "shedding=on", "service", "a queue could have absorbed that"],
    ["regions", "region=none", "speed", "All your servers are in America"],
    ["regions", "region=servers", "speed", "Asia has no"],
    ["regions", "reads=primary", "speed", "the primary in America"],
    ["regions", "invalidation=write", "freshness", "the author's region"],
    ["regions/flood", "shedding=off", "recovery", "Before the trouble"],
    ["regions/flood", "cells=off", "service", "reaches every server"],
    ["regions/flood", "shard-key=random,database-cores=16", "service", "reaches every cell"],
    ["tickets", "checkout=unlocked", "unique-tickets", "the same free ticket"],
    ["tickets", "checkout=counter", "speed", "the same row"],
    ["tickets", "admit=900", "sell-out", "Too few buyers"],
    ["tickets", "replication=async", "unique-tickets", "sold those tickets again"],
    ["chat", "delivery=slow-poll,servers=8,database-cores=8", "freshness", "didn't ask for it"],
    ["chat", "delivery=fast-poll", "speed", "polls for new messages"],
    ["chat", "replicas=1", "crashes", "takes a third machine"],
    ["chat", "workers=0", "freshness", "no workers to hold"],
    ["chat", "workers=1", "freshness", "Your only worker"],
    ["chat", "cells=on,cores=8,servers=4", "crashes", "no app server left"],
];

/// Changes that only add a moving part, which costs the second star.
const SPARE_PARTS: &[[&str; 2]] = &[
    ["launch", "database=separate"],
    ["connections", "shedding=on"],
    ["feeds", "invalidation=log"],
    ["shards", "refresh=lease"],
    ["tickets", "connections=pooled"],
];

/// Three belong to a single level, which some option has to win. Every later level builds on
/// stateless servers.
const UNBEATEN: [&str; 4] = ["checkout=seats", "delivery=push", "region=replicas", "state=shared"];

fn check_mistakes(half: usize) {
    let mut surprises = Vec::new();
    for [place, change, goal, expected] in MISTAKES.iter().skip(half).step_by(2) {
        let (id, day) = place.split_once('/').map_or((*place, None), |(id, day)| (id, Some(day)));
        let order = json!({"op": "run", "code": best_with(id, change), "day": day});
        let report = respond(&order).unwrap();
        let explanation = report["failure"]["explanation"].as_str().unwrap_or_default();
        if met(&report, goal) != false || !explanation.contains(expected) {
            surprises.push(format!("{place} with {change}: {}: {explanation}", met(&report, goal)));
            continue;
        }

        // Any further changes only keep other problems out of the way.
        let (control, _) = change.split_once('=').unwrap();
        if !sections::teach(&report, control) {
            let linked = sections::linked(&report);
            surprises.push(format!("{place} with {change}: {linked:?} don't teach {control}"));
        }
    }
    assert!(surprises.is_empty(), "{surprises:#?}");
}

#[test]
fn half_of_the_mistakes_are_caught_and_explained() {
    check_mistakes(0);
}

#[test]
fn the_other_mistakes_are_caught_and_explained() {
    check_mistakes(1);
}

#[test]
fn each_option_loses_somewhere() {
    for [id, change] in SPARE_PARTS {
        let parts = open(&best_with(id, change))["parts"].as_array().unwrap().len();
        assert_eq!(parts - 1, level(id)["par"]["parts"], "{id} with {change}");
    }
    let changes = MISTAKES.iter().map(|row| row[1]).chain(SPARE_PARTS.iter().map(|row| row[1]));
    let losers = BTreeSet::from_iter(changes.flat_map(|change| change.split(',')));
    let mut unbeaten = BTreeSet::new();
    for control in catalog("controls") {
        for option in control["options"].as_array().unwrap() {
            let Some(value) = option["value"].as_str() else { continue };
            let setting = format!("{}={value}", control["id"].as_str().unwrap());
            unbeaten.extend((!losers.contains(setting.as_str())).then_some(setting));
        }
    }
    assert_eq!(Vec::from_iter(unbeaten), UNBEATEN);
}

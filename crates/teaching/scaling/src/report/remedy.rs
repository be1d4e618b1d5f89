//! Finds out what would have saved a lost bad day, by running the day again with it.
//!
//! The search starts with the setting that the diagnosis blames, and every change of settings that
//! can help on that day. If the site still fails, it enlarges the tier at fault until it doesn't,
//! so it never recommends machines where a setting is enough. Then it takes the settings back one
//! at a time, and keeps those without which the day is lost again.

use std::collections::BTreeSet;

use serde::Serialize;
use splitbrain_core::NodeId;

use super::lessons::{self, Lesson};
use super::{diagnosis, verdict};
use crate::bad_day::BadDay;
use crate::controls::{self, Choices};
use crate::design::{ShardKey, Tier};
use crate::pricing;
use crate::setup::Setup;
use crate::simulation::{Run, Usage};
use crate::site::resource::Resource;

/// The reader waits for every run, so the search gives up after enlarging the site this often.
const ENLARGEMENTS_MAX: usize = 6;
/// An enlarged tier aims for this load on the bad day.
const TARGET_PERCENT: u64 = 97;
/// A higher load is usually the work of a burst, which says little about the right size.
const TRUSTED_PERCENT_MAX: u64 = 115;
/// With fewer cells, a flooded one holds too many of the users.
const CELLS_MIN: u64 = 4;
/// One worker holds the users' connections, and the other is its spare.
const PUSH_WORKERS_MIN: u64 = 2;

/// A design that survives the day.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Remedy {
    code: String,
    is_affordable: bool,
    /// The controls that it changes.
    controls: BTreeSet<String>,
    hints: Vec<&'static str>,
    #[serde(skip)]
    pub(super) lessons: Vec<Lesson>,
}

/// An idea, with the section that teaches it.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Advice {
    lesson: Lesson,
    hint: &'static str,
}

/// An idea applied to one design.
#[derive(Clone, PartialEq, Eq)]
struct Change {
    advice: Advice,
    settings: String,
}

impl Change {
    fn and(self, setting: &str) -> Self {
        Self { settings: format!("{},{setting}", self.settings), ..self }
    }
}

const fn advice(lesson: Lesson, hint: &'static str) -> Advice {
    Advice { lesson, hint }
}

const APP_ROOM: Advice = advice(
    lessons::HEADROOM.titled("More headroom on the app servers"),
    "The app servers are too busy on a usual day to have room for this one.",
);
const DATABASE_ROOM: Advice = advice(
    lessons::HEADROOM.titled("More headroom on the database"),
    "The database has too few cores for the extra work.",
);
const UPLINK_ROOM: Advice =
    advice(lessons::BANDWIDTH, "The uplink is too busy on a usual day to have room for this one.");
const CACHE_ROOM: Advice = advice(
    lessons::HEADROOM.titled("More headroom in Redis"),
    "The Redis servers are too busy on a usual day to have room for this one.",
);
const WORKER_ROOM: Advice = advice(
    lessons::HEADROOM.titled("More headroom on the workers"),
    "The workers are too busy on a usual day to have room for this one.",
);
const SHARDS: Advice =
    advice(lessons::SHARDS, "The databases need to divide this much work among more shards.");
const POOLER: Advice =
    advice(lessons::CONNECTIONS, "More app cores will open more database connections.");
const SHEDDING: Advice =
    advice(lessons::OVERLOAD, "Turn away at once the requests that you can't serve in time.");
const REFILL: Advice = advice(
    lessons::COLD_CACHE,
    "The database can't answer everything, but it can refill the cache if it turns the rest away.",
);
const RETRY_BUDGET: Advice =
    advice(lessons::RETRY_BUDGET, "Limit how often your users' clients retry.");
const KEYS: Advice =
    advice(lessons::IDEMPOTENCY, "Let the app servers recognize a write that is already saved.");
const LEASES: Advice = advice(
    lessons::CACHES,
    "When the shared page is missing, one request is enough to rebuild it.",
);
const RANDOM_KEY: Advice = advice(lessons::HOT_KEYS, "Spread the account's rows over all shards.");
const CELLS: Advice = advice(lessons::CELLS, "Keep each user on one of four or more cells.");
const PUSH: Advice = advice(
    lessons::DELIVERY,
    "Let workers push the messages. Without the polls, smaller app servers will do.",
);
const FEEDS_ON_READ: Advice =
    advice(lessons::FAN_OUT, "Build a feed only when somebody wants to read it.");
const FEEDS_ON_POST: Advice =
    advice(lessons::FAN_OUT, "Add each post to its readers' feeds, unless a celebrity wrote it.");
const NO_BUDGET: Advice =
    advice(lessons::BACKFIRE, "Retries can hide the failover, as long as no budget stops them.");
const NO_CELLS: Advice =
    advice(lessons::BACKFIRE, "The servers that are left should be able to cover for one another.");
const NO_SHEDDING: Advice =
    advice(lessons::BACKFIRE, "A write can wait in a queue for a while, if you let it.");
const NO_KEYS: Advice = advice(lessons::BACKFIRE, "Don't make the disks do extra work.");

/// Returns `None` on a usual day, and if nothing that it tries saves the bad one.
pub(super) fn find(lost: &Run<'_>) -> Result<Option<Remedy>, String> {
    let setup = lost.setup;
    let Some(day) = setup.day else { return Ok(None) };
    let diagnosed = diagnosis::explain(lost).map(|failure| failure.lessons).unwrap_or_default();

    let mut settings = Vec::from_iter(cure(setup, &diagnosed)?);
    settings.extend(settings_for(setup, day));
    let Some(sizes) = sizes_that_survive(lost, &settings)? else { return Ok(None) };

    let mut changes = [settings.as_slice(), &sizes].concat();
    for setting in &settings {
        let mut fewer = changes.clone();
        fewer.retain(|change| change != setting);
        let trial = apply(setup, &fewer)?;

        let has_no_effect = trial.code() == apply(setup, &changes)?.code();
        let is_original = trial.code() == setup.code();
        if has_no_effect || (!is_original && verdict::is_won(&Run::simulate(&trial)?)) {
            changes = fewer;
        }
    }
    describe(setup, &changes, diagnosed).map(Some)
}

/// Changes the setting that the diagnosis blames, if the site then still wins its usual peak.
fn cure(setup: &Setup, diagnosed: &[Lesson]) -> Result<Option<Change>, String> {
    let Setup { design, scenario, .. } = setup;
    let blames_feeds = diagnosed.contains(&lessons::FAN_OUT);

    let (advice, settings) = if diagnosed.contains(&lessons::DELIVERY) {
        // Smaller app servers pay for the workers.
        let (workers, cores) = (design.workers.max(PUSH_WORKERS_MIN), design.cores.div_ceil(2));
        (PUSH, format!("delivery=push,workers={workers},cores={cores}"))
    } else if blames_feeds && scenario.post_percent >= scenario.feed_percent {
        (FEEDS_ON_READ, "feeds=pull".into())
    } else if blames_feeds {
        (FEEDS_ON_POST, "feeds=hybrid".into())
    } else {
        return Ok(None);
    };
    let change = Change { advice, settings };

    // A bad day doesn't check every goal, such as the budget and timely delivery.
    let mut usual = apply(setup, std::slice::from_ref(&change))?;
    usual.day = None;
    Ok(verdict::is_won(&Run::simulate(&usual)?).then_some(change))
}

/// The changes that cost no machines. If either of two is enough, the later one is recommended.
fn settings_for(setup: &Setup, day: BadDay) -> Vec<Change> {
    let change = |advice, settings: &str| Change { advice, settings: settings.into() };
    let shedding = change(SHEDDING, "shedding=on");
    let budget = change(RETRY_BUDGET, "retries=budget");
    let leases = change(LEASES, "refresh=lease");
    let keys = change(KEYS, "keys=on");

    match day {
        BadDay::Peak => vec![leases],
        BadDay::ColdCache => vec![leases, change(REFILL, "shedding=on")],
        // A budget would save this day only to lose the other.
        BadDay::RetryStorm if setup.level.bad_days.contains(&BadDay::LostZone) => {
            vec![shedding, keys]
        }
        BadDay::RetryStorm => vec![shedding, budget, keys],
        BadDay::HotShard => vec![
            change(RANDOM_KEY, "shard-key=random"),
            change(NO_KEYS, "keys=off"),
            change(NO_SHEDDING, "shedding=off"),
        ],
        BadDay::Flood => {
            let shards = setup.design.shards.max(CELLS_MIN);
            let cells = format!("cells=on,shard-key=owner,shards={shards}");
            vec![change(CELLS, &cells), budget, shedding]
        }
        BadDay::LostZone => {
            vec![change(NO_BUDGET, "retries=always"), change(NO_CELLS, "cells=off"), leases]
        }
    }
}

/// The enlargements that the day takes on top of these settings, if any are enough.
fn sizes_that_survive(lost: &Run<'_>, settings: &[Change]) -> Result<Option<Vec<Change>>, String> {
    let mut sizes = Vec::new();
    for _ in 0..=ENLARGEMENTS_MAX {
        let trial = apply(lost.setup, &[settings, &sizes].concat())?;
        let is_original = trial.code() == lost.setup.code();
        let rerun = (!is_original).then(|| Run::simulate(&trial)).transpose()?;
        let run = rerun.as_ref().unwrap_or(lost);
        if verdict::is_won(run) {
            return Ok(Some(sizes));
        }

        let Some(larger) = enlarge_blamed(run) else { break };
        let pooler = pooler_for(&apply(&trial, std::slice::from_ref(&larger))?);
        sizes.push(larger);
        sizes.extend(pooler);
    }
    Ok(None)
}

/// Returns `None` if the tier at fault can't grow.
fn enlarge_blamed(run: &Run<'_>) -> Option<Change> {
    let blamed = NodeId(diagnosis::explain(run)?.machine?);
    let usages = run.analysis.phases.iter().map(|phase| run.usage(blamed, &phase.span));
    enlarge(run.setup, &usages.max_by_key(|usage| usage.percent)?)
}

fn enlarge(setup: &Setup, usage: &Usage) -> Option<Change> {
    let design = &setup.design;
    let load = usage.percent.min(TRUSTED_PERCENT_MAX);
    let in_proportion = |count: u64| (count * load).div_ceil(TARGET_PERCENT);

    let grow = |advice, id: &str, current: u64, wanted: u64| {
        let size = controls::size_above(id, current, wanted).filter(|_| setup.level.offers(id))?;
        Some(Change { advice, settings: format!("{id}={size}") })
    };
    let add_machines = |advice, id, count| grow(advice, id, count, in_proportion(count));
    let next_size = |advice, id, size| grow(advice, id, size, size);
    let more_cores = || next_size(DATABASE_ROOM, "database-cores", design.database_cores);
    let add_shards = || {
        let more = add_machines(SHARDS, "shards", design.shards)?;
        Some(if design.shard_key == ShardKey::Time { more.and("shard-key=owner") } else { more })
    };

    // The smallest cell sets the limit, so all of them get the same number of servers.
    let even_out = |servers: u64| servers.next_multiple_of(design.cell_count());
    let servers = in_proportion(design.servers).max(design.servers + 1);
    let add_servers = || grow(APP_ROOM, "servers", design.servers, even_out(servers));
    let double_cores = || {
        let fewer = even_out(servers.div_ceil(2));
        Some(next_size(APP_ROOM, "cores", design.cores)?.and(&format!("servers={fewer}")))
    };

    match (setup.machines[usage.machine.index()].tier, usage.resource) {
        (Tier::App, _) => add_servers().or_else(double_cores),
        (Tier::Database, Resource::Cpu) => more_cores().or_else(add_shards),
        // A storm can make the disk the busiest resource, although the CPU has started it.
        (Tier::Database, _) => add_shards().or_else(more_cores),
        (Tier::Balancer, _) => next_size(UPLINK_ROOM, "uplink", design.uplink),
        (Tier::Cache, _) => add_machines(CACHE_ROOM, "caches", design.caches),
        (Tier::Worker, _) => add_machines(WORKER_ROOM, "workers", design.workers),
        _ => None,
    }
}

/// More app cores can use up the database's connections.
fn pooler_for(Setup { level, design, .. }: &Setup) -> Option<Change> {
    let is_needed = design.processes() > design.connection_limit() && level.offers("connections");
    is_needed.then(|| Change { advice: POOLER, settings: "connections=pooled".into() })
}

fn apply(setup: &Setup, changes: &[Change]) -> Result<Setup, String> {
    let mut choices = Choices::new();
    for change in changes {
        choices.extend(controls::parse(&change.settings)?);
    }
    setup.with(&choices)
}

fn describe(setup: &Setup, changes: &[Change], diagnosed: Vec<Lesson>) -> Result<Remedy, String> {
    let saved = apply(setup, changes)?;
    let (before, after) = (setup.choices(), saved.choices());
    let ids = controls::CONTROLS.iter().map(|control| control.id);
    let is_affordable = pricing::cost(&saved) <= setup.level.budget;

    let mut remedy = Remedy {
        code: saved.code(),
        is_affordable,
        controls: ids.filter(|id| before[id] != after[id]).map(String::from).collect(),
        hints: Vec::new(),
        // What saves the day is better reading than what explains it, if the reader can afford it.
        lessons: if is_affordable { Vec::new() } else { diagnosed },
    };
    for Change { advice, .. } in changes {
        if !remedy.hints.contains(&advice.hint) {
            remedy.hints.push(advice.hint);
        }
        if !remedy.lessons.contains(&advice.lesson) {
            remedy.lessons.push(advice.lesson);
        }
    }
    Ok(remedy)
}

//! Explains why a machine has a queue: how much work it has, and where that comes from.

use std::ops::Range;

use splitbrain_core::NodeId;

use super::lessons::{self, Lesson};
use super::verdict;
use crate::bad_day::{self, BadDay};
use crate::design::{Cells, Delivery, Feeds, Keys, Refresh, ShardKey, Shedding, Tier};
use crate::format::{number, period, ratio, rounded};
use crate::scenario::SECOND;
use crate::setup::Setup;
use crate::simulation::{Run, Usage};
use crate::site::USER_TIMEOUT;
use crate::site::resource::Resource;

/// A second of samples is noisy, so only a load above this counts as a burst.
const BURST_PERCENT: u64 = 125;
/// Below this load, a machine has no queue to speak of.
const BUSY_PERCENT: u64 = 60;
/// The picture's loads include retries, so the text mentions them once they add this much.
const VISIBLE_RETRIES_PERCENT: u64 = 5;

/// The machine at fault, and what went wrong there.
pub(super) struct Cause {
    pub(super) machine: u16,
    pub(super) text: String,
    pub(super) lesson: Lesson,
}

/// `suspect` is where a request has waited during this span.
pub(super) fn explain(run: &Run<'_>, suspect: &Usage, span: &Range<u64>) -> Cause {
    let is_storm = suspect.with_retries > 100 && 2 * suspect.with_retries > 3 * suspect.percent;
    let is_aftermath = run.setup.day.and_then(BadDay::aftermath).as_ref() == Some(span);
    if is_storm && is_aftermath && suspect.percent <= 100 {
        return aftermath(run, suspect, span);
    }

    // Retries can keep a queue full long after a burst has started it, and move it elsewhere.
    let burst = worst_second(run, span).filter(|_| suspect.percent <= 100);
    let (mut usage, when) = burst.unwrap_or_else(|| (*suspect, span.clone()));
    if usage.with_retries < BUSY_PERCENT {
        usage = verdict::busiest(run, &when);
    }

    let mut sentences = vec![measured(run.setup, &usage, is_storm)];
    if when != *span {
        sentences.push(format!("That was the worst second, {}.", period(&when)));
    }

    let mut lesson = match usage.resource {
        Resource::Uplink => lessons::BANDWIDTH,
        Resource::Lock => lessons::CHECKOUT,
        _ if usage.percent > 100 => lessons::SIZING,
        _ => lessons::QUEUES,
    };

    // Where the work comes from only matters if there is a lot of it.
    let is_busy = usage.percent >= BUSY_PERCENT;
    if let Some((reason, about)) = extra_work(run, &usage, &when).filter(|_| is_busy) {
        sentences.push(reason);
        lesson = about;
    }

    // After a burst, the storm's lower average would read as if retries had lowered the load.
    let is_same_resource = (suspect.machine, suspect.resource) == (usage.machine, usage.resource);
    let is_below_burst = is_same_resource && suspect.with_retries <= usage.percent;
    if is_storm && !is_below_burst {
        sentences.push(storm(run.setup, suspect));
        if usage.percent <= 100 {
            lesson = lessons::RETRY_STORM;
        }
    } else if usage.with_retries >= usage.percent + VISIBLE_RETRIES_PERCENT {
        sentences.push(format!("With retries, its load averages {}%.", number(usage.with_retries)));
    }
    Cause { machine: usage.machine.0, text: sentences.join(" "), lesson }
}

/// A storm starves the machines behind its worst bottleneck, which hides their usual load.
fn aftermath(run: &Run<'_>, suspect: &Usage, span: &Range<u64>) -> Cause {
    let machines = run.setup.machines.iter().filter(|machine| machine.tier != Tier::Worker);
    let usages = machines.map(|machine| run.usage(machine.id, span));
    let worst = usages.max_by_key(|usage| usage.with_retries).unwrap_or(*suspect);
    let usual = run.usage(worst.machine, &(SECOND..bad_day::START));
    let (load, name) = (usual.percent, resource_name(run.setup, &usual));
    let text = format!(
        "Before the trouble, your traffic took {load}% of {name}. {}",
        storm(run.setup, &worst)
    );
    Cause { machine: worst.machine.0, text, lesson: lessons::RETRY_STORM }
}

/// The highest load on any machine since the trouble could have begun, if it is a burst.
fn worst_second(run: &Run<'_>, span: &Range<u64>) -> Option<(Usage, Range<u64>)> {
    let first = span.start.min(bad_day::START) / SECOND;
    let seconds = (first..span.end / SECOND).map(|second| second * SECOND..(second + 1) * SECOND);
    let machines = run.setup.machines.iter().filter(|machine| machine.tier != Tier::Worker);
    let usages = seconds.flat_map(|second| {
        machines.clone().map(move |machine| (run.usage(machine.id, &second), second.clone()))
    });
    usages.filter(|(usage, _)| usage.percent > BURST_PERCENT).max_by_key(|(usage, _)| usage.percent)
}

fn measured(setup: &Setup, usage: &Usage, is_storm: bool) -> String {
    let Setup { design, times, machines, .. } = setup;
    let machine = machines[usage.machine.index()];
    let name = machine.name(design);
    let cores = machine.cores(design);
    let load = usage.percent;
    let needed = |units| ratio(load * units, 100);
    let is_slight = cores == 1 && load < 150;
    match usage.resource {
        _ if load <= 100 && is_storm => {
            format!("New requests only need {load}% of {}.", resource_name(setup, usage))
        }
        _ if load < BUSY_PERCENT => format!(
            "Even {} is only {load}% busy on average, so the trouble comes in short bursts.",
            resource_name(setup, usage)
        ),
        _ if load <= 100 => format!(
            "Your traffic takes {load}% of {}. Requests arrive in random bursts, and that leaves too little room to catch up.",
            resource_name(setup, usage)
        ),
        Resource::Cpu if is_slight || needed(cores) == number(cores) => {
            format!("{name} is at {load}% of its CPU capacity.")
        }
        Resource::Cpu if load >= 1_000 => {
            format!("{name} has work for {} cores, but only has {cores}.", needed(cores))
        }
        Resource::Cpu => format!(
            "{name} is at {load}% of its capacity: it has work for {} cores, but only has {cores}.",
            needed(cores)
        ),
        Resource::Uplink => format!(
            "The photos need {} Gbit/s, but the uplink only carries {}.",
            needed(design.uplink),
            design.uplink
        ),
        Resource::Disk => format!(
            "{name} gets {} writes per second, but its disk only manages {}.",
            rounded(load * times.writes_per_second(design.keys) / 100),
            rounded(times.writes_per_second(design.keys))
        ),
        Resource::Lock => format!(
            "Every buyer locks the same row on {name}, one at a time. That lock is at {load}% of its capacity, and more cores won't help."
        ),
    }
}

fn resource_name(setup: &Setup, usage: &Usage) -> String {
    match usage.resource {
        Resource::Uplink => "the uplink".into(),
        resource => format!("the {} of {}", resource.name(), setup.name(usage.machine.0)),
    }
}

fn storm(setup: &Setup, usage: &Usage) -> String {
    let (name, load) = (resource_name(setup, usage), number(usage.with_retries));
    match setup.design.shedding {
        Shedding::On => {
            format!("Users retry the requests that fail, which takes {name} to {load}%.")
        }
        Shedding::Off => format!(
            "Users give up after {} s and retry, which takes {name} to {load}%. This is a retry storm: by the time a request gets its turn, nobody is waiting for it anymore.",
            USER_TIMEOUT / SECOND
        ),
    }
}

/// Says where a machine's work comes from, if that isn't simply the traffic.
fn extra_work(run: &Run<'_>, usage: &Usage, span: &Range<u64>) -> Option<(String, Lesson)> {
    let Setup { design, scenario, machines, day, .. } = run.setup;
    let tier = machines[usage.machine.index()].tier;
    let is_fan_out = matches!(tier, Tier::Worker | Tier::Cache) && design.feeds != Feeds::Pull;
    if is_fan_out && scenario.post_percent >= scenario.feed_percent {
        let reason = format!(
            "Each post is added to {} feeds, although people now post more often than they read their feeds.",
            scenario.followers
        );
        return Some((reason, lessons::FAN_OUT));
    }
    if is_fan_out && design.feeds == Feeds::Push {
        let followers = rounded(scenario.celebrity_followers);
        let reason = format!("The celebrity's post alone has to be added to {followers} feeds.");
        return Some((reason, lessons::FAN_OUT));
    }
    let sheds_slight_overload =
        design.shedding == Shedding::On && usage.resource == Resource::Disk && usage.percent <= 108;
    let is_scattered = design.shard_key == ShardKey::Random;
    let (reason, lesson) = match (day, design.cells) {
        (Some(BadDay::Flood), Cells::Off) => {
            ("The script reaches every server, so everyone waits behind it.", lessons::CELLS)
        }
        (Some(BadDay::Flood), Cells::On) if is_scattered => {
            ("With rows split at random, the script reaches every cell.", lessons::CELLS)
        }
        (Some(BadDay::Flood), Cells::On) => {
            ("The script only reaches one cell, but too many users share it.", lessons::CELLS)
        }
        (Some(BadDay::HotShard), _) if tier == Tier::Database && !is_scattered => {
            ("All of the broadcaster's rows are on this one shard.", lessons::HOT_KEYS)
        }
        (Some(BadDay::HotShard), _) if sheds_slight_overload => (
            "Writes may take a second, so a queue could have absorbed that. Load shedding rejects them after 100 ms instead.",
            lessons::BACKFIRE,
        ),
        _ if tier == Tier::App && design.delivery == Delivery::FastPoll => {
            ("Most of its requests are polls for new messages.", lessons::DELIVERY)
        }
        (_, Cells::On) if tier == Tier::App => {
            ("The servers in other cells can't help out.", lessons::CELLS)
        }
        _ => database_work(run, usage, span)?,
    };
    Some((reason.into(), lesson))
}

fn database_work(
    run: &Run<'_>,
    usage: &Usage,
    span: &Range<u64>,
) -> Option<(&'static str, Lesson)> {
    let Setup { level, design, machines, day, .. } = run.setup;
    let machine = machines[usage.machine.index()];
    let is_cpu = usage.resource == Resource::Cpu;
    let count = |name| run.count(usage.machine, name, span);
    let work = count(Resource::Cpu.name()) + count(Resource::Cpu.retry_counter());
    let is_mostly = |name| is_cpu && 5 * count(name) > work * machine.cores(design);
    let is_cache = |machine: NodeId| machines[machine.index()].tier == Tier::Cache;
    let has_lost_cache =
        run.crashes.iter().any(|(at, crashed)| *at < span.end && is_cache(*crashed));
    let has_no_cache_left = design.caches == u64::from(has_lost_cache);
    if is_mostly("popular-ns") && has_no_cache_left {
        let reason = "With no cache, every view of the shared page runs its slow query.";
        return Some((reason, lessons::CACHES));
    }
    if is_mostly("popular-ns") && design.refresh == Refresh::Everyone {
        let reason = "This is a cache stampede: when the shared page expires, every request runs its slow query until one of them has refilled the cache.";
        return Some((reason, lessons::CACHES));
    }
    if machine.tier != Tier::Database {
        return None;
    }
    let can_fan_out = level.offers("feeds") && design.feeds == Feeds::Pull;
    match usage.resource {
        _ if design.active_shards() < design.shards => Some((
            "All recent rows are in the same range of dates, so the other shards are idle.",
            lessons::SHARDS,
        )),
        Resource::Disk if design.keys == Keys::On => Some((
            "Each write also stores an idempotency key, and every replica repeats both.",
            lessons::SHARDS,
        )),
        Resource::Disk => {
            Some(("Replicas don't help, because each one repeats every write.", lessons::SHARDS))
        }
        Resource::Cpu if *day == Some(BadDay::ColdCache) => {
            Some(("It has to answer everything that the cache used to.", lessons::COLD_CACHE))
        }
        Resource::Cpu if can_fan_out && is_mostly("feed-ns") => {
            Some(("Much of that work is building feeds.", lessons::FAN_OUT))
        }
        Resource::Cpu if design.shard_key == ShardKey::Random => {
            Some(("With rows split at random, every read has to ask every shard.", lessons::SHARDS))
        }
        Resource::Cpu if has_lost_cache => Some((
            "It also has to rebuild everything that the crashed Redis server held.",
            lessons::COLD_CACHE,
        )),
        _ => None,
    }
}

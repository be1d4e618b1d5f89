//! The options of `explore`: bounds, and the way of searching.

use splitbrain_core::{NodeId, ms, quantity};
use splitbrain_explore::{
    Asking, Bounds, Budget, Clocks, Cuts, Limits, Order, Plan, Strategy, Timers,
};

use crate::error::Result;
use crate::options::{Given, JSON, Opt, THREADS, Usage, WORKLOAD};

/// The command and its options.
pub const USAGE: Usage = Usage {
    name: "explore",
    about: "Explore every possible run of the node, within bounds",
    operand: None,
    groups: &[OPTIONS],
};

const OPTIONS: &[Opt] = &[
    WORKLOAD,
    Opt::value("losses", "N", "Maximum number of lost messages; 'any' means no limit"),
    Opt::value("duplicates", "N", "Maximum number of duplicated messages; 'any' means no limit"),
    Opt::value("crashes", "N", "Maximum number of crashes; 'any' means no limit"),
    Opt::value("expiries", "N", "Maximum number of timer expiries; 'any' means no limit"),
    Opt::value("partitions", "N", "Maximum number of partitions; 'any' means no limit"),
    Opt::value("impatience", "N", "Maximum number of client timeouts; 'any' means no limit"),
    Opt::value(
        "alike",
        "N",
        "Maximum number of identical messages in flight; 'any' means no limit",
    ),
    Opt::value("order", "ORDER", "The order of messages on a link: any, fifo"),
    Opt::value(
        "timers",
        "ORDER",
        "The order in which timers fire: any, or ordered (by expiry time)",
    ),
    Opt::value(
        "cuts",
        "KIND",
        "The kind of partition: isolate (cut off a single node), groups or one-way",
    ),
    Opt::value(
        "asking",
        "HOW",
        "How client requests arrive: at-once (without delay or loss), or by-message (they can be \
         delayed or lost, like any message)",
    ),
    Opt::flag("torn", "Allow crashes to leave a partially written record on disk"),
    Opt::value("liars", "NODES", "The nodes that may withhold messages, such as n1,n2"),
    Opt::value("lies", "N", "Maximum number of withheld messages; 'any' means no limit")
        .requiring("liars"),
    Opt::value("ticks", "N", "Maximum number of 10 ms ticks per clock"),
    Opt::value("skew", "N", "Maximum difference between two clocks, in ticks [default: 1]"),
    Opt::flag("depth-first", "Search depth-first, and store a 64-bit hash instead of each state")
        .excluding(&["walks"]),
    Opt::value("walks", "N", "Run this many random walks instead of an exhaustive search"),
    Opt::value("seed", "SEED", "The seed of the random walks [default: 0]").requiring("walks"),
    Opt::flag("sleep-sets", "Skip redundant orderings of independent steps")
        .excluding(&["depth-first", "walks"]),
    Opt::value(
        "reach",
        "GOAL",
        "Start the search from a state that satisfies this goal. Takes a goal name defined by \
         the node, or a string to look for in a node's state. Can be repeated",
    ),
    Opt::value(
        "around",
        "RUN",
        "Start the search from the states of a saved run. Takes a run number, a directory, a \
         recipe file or 'latest'",
    )
    .excluding(&["reach", "depth-first", "walks"]),
    Opt::value(
        "around-seed",
        "SEED",
        "Simulate a small cluster with this seed, then search from the states that it reached",
    )
    .excluding(&["around", "reach", "depth-first", "walks"]),
    Opt::value("states", "N", "Stop after this many states"),
    Opt::value("depth", "N", "Maximum number of steps in a run"),
    Opt::value("memory", "MIB", "The memory limit, in MiB [default: 4096]"),
    THREADS,
    Opt::flag("as-test", "Print the counterexample as a regression test in Rust"),
    JSON,
];

/// The default limit of states for a search around a run: a few seconds of work.
const AROUND_STATES: u64 = 1 << 22;
/// The same for a run that was not shrunk: in its states, many more messages are under way.
const AROUND_SEED_STATES: u64 = 1 << 18;

/// The usual bounds of a node, with the changes that the user has asked for.
pub(super) fn bounds(given: &Given, usual: Bounds) -> Result<Bounds> {
    let events = |name, usual| given.value(name, budget).map(|asked| asked.unwrap_or(usual));
    let skew = given.number("skew", 0..=u16::MAX)?.unwrap_or(1);
    let ticks = given.number("ticks", 0..=u16::MAX)?;
    Ok(Bounds {
        losses: events("losses", usual.losses)?,
        duplicates: events("duplicates", usual.duplicates)?,
        crashes: events("crashes", usual.crashes)?,
        expiries: events("expiries", usual.expiries)?,
        partitions: events("partitions", usual.partitions)?,
        impatience: events("impatience", usual.impatience)?,
        lies: events("lies", usual.lies)?,
        alike: events("alike", usual.alike)?,
        order: given.value("order", order)?.unwrap_or(usual.order),
        timers: given.value("timers", timers)?.unwrap_or(usual.timers),
        cuts: given.value("cuts", cuts)?.unwrap_or(usual.cuts),
        asking: given.value("asking", asking)?.unwrap_or(usual.asking),
        torn: given.has("torn") || usual.torn,
        liars: given.list("liars", node)?.unwrap_or(usual.liars),
        clocks: ticks.map(|ticks| Clocks { tick: ms(10), ticks, skew }).or(usual.clocks),
        fairness: usual.fairness,
    })
}

/// The search that the user has asked for.
pub(super) fn plan(given: &Given) -> Result<Plan> {
    let number = |name| given.number(name, 0..=u64::MAX);
    let strategy = match number("walks")? {
        Some(walks) => Strategy::Walks { walks, seed: number("seed")?.unwrap_or(0) },
        None if given.has("depth-first") => Strategy::DepthFirst,
        None => Strategy::BreadthFirst,
    };
    // The search around a run has no natural end, so it needs a smaller limit.
    let usual = match (given.has("around"), given.has("around-seed")) {
        (true, _) => AROUND_STATES,
        (false, true) => AROUND_SEED_STATES,
        (false, false) => Limits::STANDARD.states,
    };
    Ok(Plan {
        strategy,
        reach: given.texts("reach"),
        sleep_sets: given.has("sleep-sets"),
        limits: Limits {
            states: number("states")?.unwrap_or(usual),
            depth: given.number("depth", 0..=u32::MAX)?.unwrap_or(Limits::STANDARD.depth),
            memory_bytes: given.value("memory", memory)?.unwrap_or(4_096 << 20),
        },
    })
}

/// The bounds without the effect of an option; `None` if it allows no further steps.
pub(super) fn without(option: &str, bounds: &Bounds) -> Option<Bounds> {
    let mut fewer = bounds.clone();
    match option {
        "losses" => fewer.losses = Budget(0),
        "duplicates" => fewer.duplicates = Budget(0),
        "crashes" => fewer.crashes = Budget(0),
        "expiries" => fewer.expiries = Budget(0),
        "partitions" => fewer.partitions = Budget(0),
        "impatience" => fewer.impatience = Budget(0),
        "lies" | "liars" => fewer.liars.clear(),
        "torn" => fewer.torn = false,
        "cuts" if bounds.partitions.0 == 0 => return Some(fewer),
        "skew" if bounds.clocks.is_none() => return Some(fewer),
        _ => {}
    }
    (fewer != *bounds).then_some(fewer)
}

fn memory(text: &str) -> Result<u64, String> {
    quantity::bytes(text, 1 << 20).ok_or_else(|| "expected a size, such as 4096 or 4GB".into())
}

fn budget(text: &str) -> Result<Budget, String> {
    match text {
        "any" => Ok(Budget::UNLIMITED),
        number => match number.parse() {
            Ok(count) if count < u8::MAX => Ok(Budget(count)),
            _ => Err("expected a number up to 254, or any".into()),
        },
    }
}

fn order(text: &str) -> Result<Order, String> {
    match text {
        "any" => Ok(Order::Any),
        "fifo" => Ok(Order::Fifo),
        _ => Err("expected any or fifo".into()),
    }
}

fn timers(text: &str) -> Result<Timers, String> {
    match text {
        "any" => Ok(Timers::Any),
        "ordered" => Ok(Timers::Ordered),
        _ => Err("expected any or ordered".into()),
    }
}

fn cuts(text: &str) -> Result<Cuts, String> {
    match text {
        "isolate" => Ok(Cuts::Isolate),
        "groups" => Ok(Cuts::Groups),
        "one-way" => Ok(Cuts::OneWay),
        _ => Err("expected isolate, groups or one-way".into()),
    }
}

fn asking(text: &str) -> Result<Asking, String> {
    match text {
        "at-once" => Ok(Asking::AtOnce),
        "by-message" => Ok(Asking::ByMessage),
        _ => Err("expected at-once or by-message".into()),
    }
}

fn node(text: &str) -> Result<NodeId, String> {
    let number = text.strip_prefix('n').and_then(|number| number.parse().ok());
    let id = number.and_then(|number: u16| number.checked_sub(1)).map(NodeId);
    id.ok_or_else(|| "expected node names such as n1,n2".into())
}

//! The texts beside each exercise in a lab folder.

use std::fmt::Write as _;

use splitbrain_judges::show::visible::plural;
use splitbrain_lab::exercise::{Medal, Proof, Worlds};
use splitbrain_sim::{FaultPlan, Variety};

use crate::Folder;

/// The text of an exercise with its requirements. They come from the same data as the grades.
pub(crate) fn readme(folder: &Folder) -> String {
    let Folder { settings, exercise, .. } = folder;
    let mut text = folder.readme.trim_end().to_owned();
    _ = write!(
        text,
        "\n\n## What is asked\n\nAbout {} minutes; our solution has {} lines. Workload: `{}`.\n\n\
         - **correct**: pass in {}.\n",
        settings.minutes,
        settings.lines,
        exercise.workload,
        told(&exercise.worlds)
    );
    for ((measure, at_most, why), limit) in settings.derivations().zip(&exercise.limits) {
        debug_assert_eq!(measure, limit.measure);
        _ = writeln!(
            text,
            "- **efficient**: {measure} at most {at_most}, in the same clusters. {why}"
        );
    }
    let last = exercise.name_of(Medal::Proven);
    for proof in &exercise.proofs {
        _ = match proof {
            Proof::Worlds(worlds) => writeln!(text, "- **{last}**: pass in {}.", told(worlds)),
            Proof::Runs(runs) => writeln!(
                text,
                "- **{last}**: pass in every run of {} and {} ({}). The search goes through all \
                 runs with one step, then with two steps, and so on, up to {} states.",
                plural(u64::from(runs.nodes), "node"),
                plural(runs.clients.len() as u64, "client"),
                runs.bounds,
                runs.states
            ),
        };
    }
    if let Some(earlier) = &settings.continues {
        _ = write!(
            text,
            "\nThis exercise continues `{earlier}`. To begin with your own solution of `{earlier}`: \
             `splitbrain reset {} --carry`.\n",
            folder.name
        );
    }
    _ = write!(
        text,
        "\nEverything that a node can do is on one page: [NODE.md](../../NODE.md). To design \
         everything yourself, start from a blank page: `splitbrain reset {} --blank`. The bugs \
         that are planted in this exercise are in [WRONG-WAYS.md](WRONG-WAYS.md). Read them \
         afterwards, because they reveal the solution.\n",
        folder.name
    );
    text
}

/// The planted bugs of an exercise. They have a file of their own, because an editor cannot hide a
/// part of a text.
pub(super) fn wrong_ways(folder: &Folder) -> String {
    let mut text = format!(
        "# Planted bugs: {}\n\nEach of these bugs was planted in our solution, and the tests found \
         it. `splitbrain explain ID` describes a finding. The changes themselves are in \
         `course/{}/bugs` of a clone of splitbrain.\n\n| bug | found by |\n|---|---|\n",
        folder.settings.title, folder.name
    );
    for bug in folder.bugs {
        _ = writeln!(text, "| {} | {} |", bug.mistake, bug.breaks.join(", "));
    }
    text
}

fn told(worlds: &Worlds) -> String {
    let Worlds { seeds, config, variety, limits } = worlds;
    let percent =
        |ratio: splitbrain_core::Ratio| u64::from(ratio.0) * 100 / u64::from(ratio.1.max(1));
    let mut parts = Vec::new();
    let of_all = |part| *variety != Variety::Swarm && percent(part) > 0;
    for (part, name) in [(config.links.loss, "lost"), (config.links.duplicate, "duplicated")] {
        if of_all(part) {
            parts.push(format!("at least {} % of the messages are {name}", percent(part)));
        }
    }
    let slowest = config.links.latency.bound() / 1_000_000;
    if *variety == Variety::None && slowest > 10 {
        parts.push(format!("messages take up to {slowest} ms"));
    }
    let faults: Vec<&str> = config.faults.iter().map(|kind| kind.name()).collect();
    match config.fault_plan {
        Some(FaultPlan::Bridge) => parts.push(
            "two halves of the cluster are connected only through one node, which restarts often"
                .into(),
        ),
        Some(FaultPlan::BeforeSync) => parts.push(
            "nodes crash right after they have sent something, before a write is on their disk"
                .into(),
        ),
        Some(FaultPlan::HiddenDecision) => parts.push(
            "a node is cut off right after it may have executed a request, and then the same \
             nodes lie each time"
                .into(),
        ),
        Some(FaultPlan::TwoValues) => parts.push(
            "in two views, nodes vote for different blocks at the same place, and a single node \
             executes the later one before it is cut off"
                .into(),
        ),
        Some(FaultPlan::SameLiars | FaultPlan::LongLies) | None if faults.is_empty() => {}
        Some(FaultPlan::SameLiars) => parts
            .push(format!("faults: {}; the same nodes lie in the whole run", faults.join(", "))),
        Some(FaultPlan::LongLies) => parts
            .push(format!("faults: {}; the same nodes lie for half of the run", faults.join(", "))),
        None => parts.push(format!("faults: {}", faults.join(", "))),
    }
    let costs = limits.iter().map(|limit| format!("; at most {} {}", limit.at_most, limit.measure));
    let costs: String = costs.collect();
    let troubles = if parts.is_empty() { "nothing goes wrong".into() } else { parts.join("; ") };
    let count = seeds.end - seeds.start;
    match variety {
        Variety::Swarm => format!(
            "{count} clusters that differ in everything: {}, few clients or many, good networks and \
             bad ones ({troubles}){costs}",
            worlds.sizes()
        ),
        Variety::None | Variety::Temper | Variety::Adversary | Variety::Mixed => format!(
            "{count} clusters of {}, {} clients and {} operations plus last requests ({troubles}){costs}",
            worlds.sizes(),
            config.clients,
            config.operations
        ),
    }
}

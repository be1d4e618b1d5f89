//! The texts beside each exercise in a lab folder.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;
use splitbrain_search::grade::{Clusters, Exercise, Medal, Proof};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::Limit;
use splitbrain_sim::{FaultPlan, Variety};
use splitbrain_term::text::plural;

use super::paths;
use crate::folder::Folder;
use crate::kind::{Harness, Package};
use crate::project;
use crate::project::lessons;

/// The text of an exercise with its requirements. They come from the same data as the grades.
pub(crate) fn readme(folder: &Folder) -> String {
    let Folder { settings, exercise, .. } = folder;
    let is_node = folder.kind.harness == Harness::Simulator;
    let of_a_node = |text: &str| if is_node { text.into() } else { String::new() };
    let mut text = folder.readme.trim_end().to_owned();
    _ = write!(
        text,
        "\n\n## Requirements\n\nAbout {} minutes; our solution has {} lines.{}\n\n{}",
        settings.minutes,
        settings.lines,
        of_a_node(&format!(" Workload: `{}`.", exercise.workload)),
        medals(folder)
    );
    if let Some(earlier) = &settings.continues {
        _ = write!(
            text,
            "\nThis exercise builds on `{earlier}`. To start from your `{earlier}` solution, run \
             `splitbrain reset {} --carry`.\n",
            folder.name
        );
    }
    _ = write!(
        text,
        "\n{}To design everything yourself, start from a blank page: `splitbrain reset {} \
         --blank`. This exercise's planted bugs are listed in [WRONG-WAYS.md](WRONG-WAYS.md). \
         Read them afterwards, because they reveal the solution.\n",
        of_a_node("The node API is documented in [NODE.md](../../NODE.md). "),
        folder.name
    );
    text
}

/// The text of a stage of the project. The section of each step ends with its test.
pub(crate) fn stage_text(stage: &project::Stage) -> String {
    let mut text = String::new();
    for section in stage.text.trim_end().split("\n## ") {
        text.extend([if text.is_empty() { "" } else { "\n## " }, section]);
        let is_its = |step: &&Folder| section.split([':', '\n']).next() == Some(step.name);
        let Some(step @ Folder { name, settings, .. }) = stage.steps.iter().find(is_its) else {
            continue;
        };
        let skip = step.leads_to().map(|next| {
            format!(" If you use a different design, you can skip to `{}`.", next.name)
        });
        _ = write!(
            text,
            "\n**Test: {}.** `splitbrain watch {name}`. With the interface, about {} and {} \
             minutes.{}\n\n{}",
            settings.test.as_deref().unwrap_or(&settings.title),
            plural(settings.lines.into(), "line"),
            settings.minutes,
            skip.unwrap_or_default(),
            medals(step)
        );
    }
    text + "\n"
}

/// A list of what each medal requires.
fn medals(folder: &Folder) -> String {
    let Folder { settings, exercise, .. } = folder;
    if folder.kind.harness == Harness::Servers {
        let trials = |medal| {
            let trials = settings.trials_for(medal).into_iter();
            Vec::from_iter(trials.map(|trial| &*trial.says)).join("; ")
        };
        let (first, last) = (trials(Medal::Correct), trials(Medal::Proven));
        let last = if last == first { "pass the same tests a second time" } else { &last };
        let limits = named_limits(&exercise.clusters, |_| "efficient");
        return format!("- **correct**: {first}.\n{limits}- **tested**: {last}.\n");
    }
    let clusters = told(exercise, &exercise.clusters, &[]);
    let mut text = format!("- **correct**: pass {clusters}.\n");
    text += &named_limits(
        &exercise.clusters,
        |limit| if limit.required { "correct" } else { "efficient" },
    );
    for limit in exercise.clusters.limits.iter().filter(|limit| limit.is_cost()) {
        let (measure, bounds, why) = (&limit.measure, limit.bounds(), &limit.why);
        _ = writeln!(text, "- **efficient**: {measure} {bounds}, in the same runs. {why}");
    }
    text + &proofs(exercise)
}

/// The items of the list for the last medal.
fn proofs(exercise: &Exercise) -> String {
    let mut text = String::new();
    let last = exercise.name_of(Medal::Proven);
    for proof in &exercise.proofs {
        _ = match proof {
            Proof::Clusters(more) => {
                let (own, limits) = (&exercise.clusters, placed(more));
                let is_same = more.deployments == own.deployments
                    && limits.iter().all(|it| placed(own).contains(it));
                let limits = match is_same && !limits.is_empty() {
                    true => " The same limits apply.\n".into(),
                    false => format!("\n{}", named_limits(more, |_| last)),
                };
                write!(text, "- **{last}**: pass {}.{limits}", told(exercise, more, &more.limits))
            }
            Proof::Runs(runs) => writeln!(
                text,
                "- **{last}**: pass every possible run with {} and {} ({}). The search is \
                 breadth-first, up to {} states.",
                plural(u64::from(runs.nodes), "node"),
                plural(runs.clients.len() as u64, "client"),
                runs.bounds,
                runs.states
            ),
        };
    }
    text
}

/// Writes the planted bugs of an exercise. They have a file of their own, because an editor cannot
/// hide a part of a text.
pub(crate) fn write_bug_list(root: &Path, folder: &Folder) -> Result<()> {
    let Some(file) = &folder.layout.bug_list else { return Ok(()) };
    paths::write(&root.join(file), bug_list(folder))
}

fn bug_list(folder: &Folder) -> String {
    let title = folder.kind.texts.bugs;
    let what = folder.kind.texts.bugs_origin;
    let place = match folder.kind.package {
        Package::Exercises => format!("{}/bugs", folder.name),
        Package::Shop | Package::Store => format!("{}/wrong", folder.layout.home.display()),
    };
    let mut text = format!(
        "# {title}: {}\n\nEach of these {what}, and the tests caught it. `splitbrain explain ID` \
         describes a finding. The changes themselves are in `course/{place}` in the splitbrain \
         repository.\n\n| bug | found by |\n|---|---|\n",
        folder.settings.title
    );
    for bug in folder.bugs {
        _ = writeln!(text, "| {} | {} |", bug.mistake, bug.breaks.join(", "));
    }
    text
}

/// The page on the limits with this name; `None` if no exercise has one.
pub(crate) fn named_limit(name: &str) -> Option<String> {
    let mut text = String::new();
    for folder in lessons() {
        let mut rows: Vec<String> = Vec::new();
        for clusters in folder.exercise.all_clusters() {
            for (limit, place) in placed(clusters).iter().filter(|(limit, _)| limit.name == name) {
                let row = format!("\n- {}: {}", folder.name, limit_in_words(limit, place));
                if !rows.contains(&row) {
                    rows.push(row);
                }
            }
        }
        text.extend(rows);
    }
    let head = "an exercise-specific limit. Run 'splitbrain hint' for help meeting it.";
    (!text.is_empty()).then(|| format!("{name}: {head}\n{text}\n"))
}

/// One item of a list for each named limit, with the medal that it decides.
pub(crate) fn named_limits<'a>(clusters: &Clusters, medal: impl Fn(&Limit) -> &'a str) -> String {
    let mut limits = placed(clusters);
    let first = |name: &str| clusters.all_limits().position(|limit| limit.name == name);
    limits.sort_by_key(|(limit, _)| (!limit.required, first(&limit.name)));
    let mut text = String::new();
    for (limit, place) in limits {
        let (medal, name) = (medal(limit), &limit.name);
        _ = writeln!(text, "- **{medal}**, limit `{name}`: {}", limit_in_words(limit, &place));
    }
    text
}

/// Each distinct limit that is on no cost, with the names of its deployments unless all have it.
fn placed(clusters: &Clusters) -> Vec<(&Limit, String)> {
    let mut all: Vec<(&Limit, String)> = Vec::new();
    for limit in clusters.all_limits().filter(|limit| !limit.is_cost()) {
        if all.iter().all(|(known, _)| *known != limit) {
            let having = || clusters.deployments.iter().filter(|it| it.limits.contains(limit));
            let is_in_all = having().count() == clusters.deployments.len();
            all.push((limit, if is_in_all { String::new() } else { names(having()) }));
        }
    }
    all
}

fn limit_in_words(limit: &Limit, place: &str) -> String {
    let each = if limit.each || limit.required { ", in each run" } else { "" };
    let place = if place.is_empty() { String::new() } else { format!(" ({place})") };
    format!("{}{each}{place}. {}", limit.in_words(&limit.bounds()), limit.why)
}

fn names<'a>(deployments: impl Iterator<Item = &'a Deployment>) -> String {
    let names = deployments.map(|it| it.name.as_str()).filter(|name| !name.is_empty());
    names.collect::<Vec<_>>().join("; ")
}

/// What goes wrong in all of these clusters.
fn faults(Clusters { config, variety, .. }: &Clusters) -> Vec<String> {
    let percent =
        |ratio: splitbrain_core::Ratio| u64::from(ratio.0) * 100 / u64::from(ratio.1.max(1));
    let mut parts = Vec::new();
    let of_all = |part| !matches!(variety, Variety::Swarm | Variety::Mixed) && percent(part) > 0;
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
            "nodes crash right after sending a message, before their writes reach the disk".into(),
        ),
        Some(FaultPlan::HiddenDecision) => parts.push(
            "a node that may have just executed a request is isolated; then a fixed set of \
             nodes starts lying"
                .into(),
        ),
        Some(FaultPlan::TwoValues) => parts.push(
            "nodes vote for conflicting blocks in two views; one node executes the later block \
             and is then cut off"
                .into(),
        ),
        Some(FaultPlan::SameLiars | FaultPlan::LongLies) | None if faults.is_empty() => {}
        Some(FaultPlan::SameLiars) => parts
            .push(format!("faults: {}; the same nodes lie throughout the run", faults.join(", "))),
        Some(FaultPlan::LongLies) => parts
            .push(format!("faults: {}; the same nodes lie for half of the run", faults.join(", "))),
        None => parts.push(format!("faults: {}", faults.join(", "))),
    }
    parts
}

/// These clusters in words, with the limits on costs among `limits`.
fn told(exercise: &Exercise, clusters: &Clusters, limits: &[Limit]) -> String {
    if exercise.is_function() {
        return super::function_exercises::inputs(clusters);
    }
    let Clusters { seeds, config, variety, .. } = clusters;
    let parts = faults(clusters);
    let costs = limits.iter().filter(|limit| limit.is_cost());
    let costs = costs.map(|limit| format!("; {} {}", limit.bounds(), limit.measure));
    let costs: String = costs.collect();
    if !clusters.deployments.is_empty() {
        let kinds = Some(names(clusters.deployments.iter())).filter(|names| !names.is_empty());
        let kinds =
            kinds.map_or(String::new(), |names| format!(", covering these scenarios: {names}"));
        let rough = || clusters.deployments.iter().filter(|deployment| !deployment.calm);
        let also = match (rough().count(), parts.join("; ")) {
            (count, faults) if count == 0 || faults.is_empty() => String::new(),
            (count, faults) if count == clusters.deployments.len() => {
                format!(". In all of them: {faults}")
            }
            (_, faults) => format!(". In some of them ({}): {faults}", names(rough())),
        };
        return format!("{}{kinds}{also}{costs}", plural(seeds.end - seeds.start, "run"));
    }
    let faults = if parts.is_empty() { "no faults".into() } else { parts.join("; ") };
    let count = seeds.end - seeds.start;
    match variety {
        Variety::Swarm => format!(
            "{count} widely varied runs: {}, few or many clients, good and bad networks \
             ({faults}){costs}",
            clusters.sizes()
        ),
        Variety::Mixed => format!(
            "{count} runs with {} that combine rare test conditions, such as very late messages, \
             long durations and bursts of faults ({faults}){costs}",
            clusters.sizes()
        ),
        Variety::None | Variety::Temper | Variety::Adversary => format!(
            "{count} runs with {}, {} clients and {} operations plus final requests \
             ({faults}){costs}",
            clusters.sizes(),
            config.clients,
            config.operations
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::lab::shop_instructions;

    #[test]
    fn every_lesson_says_what_its_medals_require() {
        for folder in lessons() {
            let text = match folder.kind.package {
                Package::Shop => shop_instructions::readme(folder),
                Package::Exercises | Package::Store => medals(folder),
            };

            for medal in ["correct", "efficient", "tested", "proven"] {
                let start = format!("- **{medal}**");
                for item in text.lines().filter(|line| line.starts_with(&start)) {
                    let (_, requirement) = item.split_once(": ").expect(item);
                    let requirement = requirement.trim_start_matches("pass ");
                    let has_words = requirement.starts_with(|it| it != '.');
                    assert!(has_words, "{}: {item}", folder.name);
                }
            }

            let last = folder.exercise.name_of(Medal::Proven);
            assert!(text.contains(&format!("- **{last}**")), "{}: {text}", folder.name);
        }
    }
}

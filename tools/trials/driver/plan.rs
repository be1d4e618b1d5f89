//! Which programs are compiled, and which trials each of them runs.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use splitbrain_builder::{Kind, Node, Optimisation, Program, Sources};
use splitbrain_explore::Scenario;
use splitbrain_runner::Settings;
use splitbrain_search::Budget;
use splitbrain_trials::{Built, Job, Outcome, Trial};

/// What the user has asked for.
#[derive(Default)]
pub(crate) struct Wanted {
    /// Only these nodes with their copies, and these single copies.
    pub(crate) only: Vec<String>,
    /// Only the nodes whose programs contain one of these files, such as `raft/log.rs`.
    pub(crate) using: Vec<String>,
    /// Whether the modules of the other nodes are linted.
    pub(crate) lints_all: bool,
    /// Whether saved recipes are enough for planted bugs, without the default test.
    pub(crate) recipes_only: bool,
    /// Whether missing recipes are written.
    pub(crate) save: bool,
    /// Whether the results of scenarios are written.
    pub(crate) update: bool,
    /// Whether the failures of all bugs are shrunk, and not only one for each node.
    pub(crate) shrinks_all: bool,
    /// Whether unnoticed bugs get the whole default test, and not only its first 200 clusters.
    pub(crate) searches_all: bool,
    /// The number of clusters of each variety in which a correct node runs.
    pub(crate) seeds: Option<u64>,
    /// The seed that is tried first for a bug.
    pub(crate) known: BTreeMap<String, u64>,
    /// The folder for the verdict on each bug.
    pub(crate) reports: Option<PathBuf>,
}

/// A program with its jobs.
pub(crate) struct Unit {
    pub(crate) program: Program,
    pub(crate) jobs: Vec<Job>,
    /// The same program without patches, if cargo does not lint all its files.
    pub(crate) linted: Option<Program>,
}

/// The number of clusters of each variety in which a correct node runs, by default.
const SEEDS: u64 = 40;
/// The number of bugs that are planted in a reference node, at least.
const BUGS_MIN: usize = 5;
/// The nodes whose trials take so long that optimisation pays. It makes a program three times as
/// fast, and its compilation three times as slow.
const OPTIMISED: &str = "broadcast-gossip broadcast-merkle contracts dynamo dynamo-g-set g-set \
    kademlia lease multi-paxos pbft presumed-abort proof-of-stake raft raft-churn raft-reshuffle \
    swim-broadcast viewstamped";

impl Wanted {
    /// Whether the user has asked for more than the trials of the gate.
    fn is_long(&self) -> bool {
        self.seeds.is_some() || self.save || self.searches_all || self.shrinks_all
    }
}

/// The programs for the wanted nodes.
pub(crate) fn units(all: &[Node], wanted: &Wanted) -> Result<Vec<Unit>> {
    let is_named = |node: &Node, name: &String| {
        [&*node.name, &*node.original, folder_of(node)].contains(&name.as_str())
    };
    if let Some(name) = wanted.only.iter().find(|name| !all.iter().any(|it| is_named(it, name))) {
        return Err(anyhow!("there is no node {name}"));
    }
    let (mut units, scenarios) = (Vec::new(), scenarios(all)?);
    for original in all.iter().filter(|node| node.patch.is_none()) {
        let sources = Sources::of(original)?;
        let is_used = wanted.using.iter().any(|file| sources.files.contains_key(file));
        let is_all = is_used || wanted.only.is_empty() && wanted.using.is_empty();
        let is_wanted = |node: &&Node| is_all || wanted.only.iter().any(|it| is_named(node, it));
        // The course tests the planted bugs of its exercises.
        let is_tried = |node: &&Node| node.exercise.is_none() || node.patch.is_none();
        let family = all.iter().filter(|node| node.original == original.name);
        let family: Vec<&Node> = family.filter(is_tried).collect();
        let chosen: Vec<&Node> = family.iter().copied().filter(is_wanted).collect();
        if !chosen.is_empty() {
            let planner = Planner { original, sources, wanted, scenarios: &scenarios };
            units.extend(planner.units(&family, &chosen)?);
        } else if wanted.lints_all && sources.has_own_modules() {
            let program = Program::with_commands(original)?;
            units.push(Unit { linted: Some(program.clone()), program, jobs: Vec::new() });
        }
    }
    Ok(units)
}

/// Plans the trials of one node and of its copies.
struct Planner<'a> {
    original: &'a Node,
    sources: Sources,
    wanted: &'a Wanted,
    /// Each scenario's file, after the name of its node.
    scenarios: &'a [(String, PathBuf)],
}

impl Planner<'_> {
    /// One program with all patches that fit behind a switch, and one for each other patch.
    fn units(&self, family: &[&Node], chosen: &[&Node]) -> Result<Vec<Unit>> {
        let (switched, switches) = self.sources.switched(family)?;
        let original = built(self.original, 0);
        let is_shrunk =
            |node: &&&Node| node.is_found_by("sim") && node.header("unnoticed").is_none();
        let first_bug = family.iter().find(is_shrunk).map(|node| &node.name);
        let (mut units, mut shared) = (Vec::new(), Vec::new());
        for node in chosen {
            let switch =
                if node.patch.is_some() { switches.get(&node.name).copied() } else { Some(0) };
            let trials = self.trials(node, switch.is_some(), first_bug == Some(&node.name))?;
            let job = |trial| Job {
                node: built(node, switch.unwrap_or(0)),
                original: switch.map(|_| original.clone()),
                trial,
            };
            let jobs = trials.into_iter().map(job).collect();
            if switch.is_some() {
                shared.extend::<Vec<Job>>(jobs);
            } else {
                let mut program = program(node, Sources::of(node)?)?;
                let fails_soon = node.kind == Kind::Bug && node.header("unnoticed").is_none();
                if fails_soon || !self.wanted.is_long() {
                    program.optimisation = Optimisation::None;
                }
                units.push(Unit { program, jobs, linted: None });
            }
        }
        let refutes = chosen.iter().filter(|node| node.is_found_by("sim") && !has_no_finding(node));
        // A recipe that is written in this run may not be there yet.
        for node in refutes.filter(|node| !self.wanted.save || recipe_of(node).exists()) {
            let trial = Trial::Lacks { recipe: recipe_of(node), findings: node.breaks.clone() };
            shared.push(Job { node: original.clone(), original: None, trial });
        }
        let linted = self.sources.has_own_modules().then(|| Program::with_commands(self.original));
        let mut program = program(self.original, switched)?;
        if !self.wanted.is_long() && OPTIMISED.split(' ').all(|name| name != self.original.name) {
            program.optimisation = Optimisation::None;
        }
        units.push(Unit { program, jobs: shared, linted: linted.transpose()? });
        Ok(units)
    }

    fn trials(&self, node: &Node, has_original: bool, is_first_bug: bool) -> Result<Vec<Trial>> {
        let Wanted { seeds, update, .. } = *self.wanted;
        let settings = Settings::from_json(&node.settings()).context(node.name.clone())?;
        let is_complete = node.is_found_by("explore") || settings.explore.complete;
        let mut trials = vec![Trial::Workload(node.workload.clone())];
        // The explorer knows no deployments.
        let is_explored = is_complete || settings.deployments.is_empty();
        trials.extend(is_explored.then_some(Trial::Explores { is_complete }));
        let played = self.scenarios.iter().filter(|(name, _)| *name == node.name);
        trials.extend(played.map(|(_, file)| Trial::Plays { scenario: file.clone(), update }));
        if node.is_found_by("scenario") {
            let name = node.header("scenario").context(format!("{}: no scenario", node.name))?;
            trials.push(Trial::FailsIn(format!("demos/scenarios/{name}.txt").into()));
        }
        if node.is_simulated() && node.breaks.is_empty() {
            // The course runs a solution in all its clusters.
            let few = node.exercise.as_ref().map(|_| settings.deployments.len().max(4) as u64);
            let usual = settings.clusters().count().min(few.unwrap_or(SEEDS));
            trials.push(Trial::Lives { seeds: seeds.unwrap_or(usual) });
            trials.extend(accusations(node)?.into_iter().map(Trial::Passes));
        } else if node.is_simulated() {
            trials.extend(self.trials_of_a_bug(node, has_original, is_first_bug));
        }
        Ok(trials)
    }

    fn trials_of_a_bug(&self, node: &Node, has_original: bool, is_first: bool) -> Vec<Trial> {
        let (file, mut trials) = (recipe_of(node), Vec::new());
        if self.wanted.save && !file.exists() {
            let (file, seed) = (file.clone(), late_seed(node).unwrap_or(0));
            let is_silent = has_no_finding(node);
            trials.push(if is_silent {
                Trial::SaveDifference(file)
            } else {
                Trial::Save { file, seed }
            });
        }
        if has_no_finding(node) {
            trials.push(Trial::Differs(file));
        } else {
            trials.push(Trial::Replays(file.clone()));
            trials.extend((has_original && node.patch.is_some()).then_some(Trial::Story(file)));
        }
        let is_unnoticed = node.header("unnoticed").is_some();
        if !self.wanted.recipes_only {
            let budget = if is_unnoticed && !self.wanted.searches_all { 0 } else { Budget::EVENTS };
            let known = self.wanted.known.get(&node.name).copied();
            trials.push(Trial::Dies {
                is_unnoticed,
                budget,
                known,
                reports: self.wanted.reports.clone(),
            });
            trials.extend(node.header("worse").map(|measure| Trial::Worse(measure.into())));
        }
        if !is_unnoticed && (is_first || self.wanted.shrinks_all) {
            trials.push(Trial::Shrinks);
        }
        trials
    }
}

fn built(node: &Node, switch: usize) -> Built {
    Built {
        name: node.name.clone(),
        switch,
        settings: node.settings(),
        breaks: node.breaks.clone(),
    }
}

fn program(node: &Node, sources: Sources) -> Result<Program> {
    // The cache knows the library of users, and must learn when the trials have changed.
    let mut trials = String::new();
    for file in files("tools/trials/src")? {
        trials += &fs::read_to_string(file)?;
    }
    let main = format!(
        "// {:?}\nuse splitbrain_trials as planted;\n\
         fn main() -> std::process::ExitCode {{ planted::main({}) }}\n",
        splitbrain_core::Fingerprint::of(&trials),
        node.constructor()
    );
    let mut program = Program::new(node, "+trials", sources, &main);
    program.packages.push("splitbrain-trials");
    Ok(program)
}

/// The folder in `nodes/` that has the node's description or its patch.
fn folder_of(node: &Node) -> &str {
    node.name.split('/').next().unwrap_or_default()
}

/// The file with the smallest run that shows a node's bug.
fn recipe_of(node: &Node) -> PathBuf {
    let name = node.name.rsplit('/').next().unwrap_or_default();
    format!("nodes/{}/recipes/{name}.json", folder_of(node)).into()
}

/// The first failing seed of a bug that the default test misses, if one is known.
fn late_seed(node: &Node) -> Option<u64> {
    node.header("unnoticed")?.rsplit_once("; seed ")?.1.parse().ok()
}

/// Whether no run is known in which a judge notices this bug.
fn has_no_finding(node: &Node) -> bool {
    node.header("unnoticed").is_some_and(|why| why.ends_with("; no finding"))
}

/// The recipes that once accused a correct node.
fn accusations(node: &Node) -> Result<Vec<PathBuf>> {
    let mut mine = Vec::new();
    for file in files(&format!("nodes/{}/recipes/passed", folder_of(node)))? {
        let recipe = splitbrain_runner::read_recipe(&file)?;
        if recipe.program == node.name {
            mine.push(file);
        }
    }
    Ok(mine)
}

fn scenarios(all: &[Node]) -> Result<Vec<(String, PathBuf)>> {
    let mut scenarios = Vec::new();
    for file in
        files("demos/scenarios")?.into_iter().filter(|it| it.extension() == Some("txt".as_ref()))
    {
        let named = || file.display().to_string();
        let node = Scenario::parse(&fs::read_to_string(&file)?).with_context(named)?.node;
        ensure!(all.iter().any(|known| known.name == node), "{}: no node {node}", named());
        scenarios.push((node, file));
    }
    Ok(scenarios)
}

/// Checks that each reference has enough planted bugs, and that each recipe is used by a trial.
pub(crate) fn check_folders(all: &[Node]) -> Result<Vec<Outcome>> {
    let mut outcomes = Vec::new();
    for node in all.iter().filter(|node| node.patch.is_none()) {
        let inside: Vec<&Node> = all.iter().filter(|it| folder_of(it) == node.name).collect();
        let bugs = inside.iter().filter(|it| it.is_found_by("sim")).count();
        let mut unused = files(&format!("nodes/{}/recipes", node.name))?;
        unused.extend(files(&format!("nodes/{}/recipes/passed", node.name))?);
        for member in inside.iter().filter(|it| it.is_simulated()) {
            let used = if member.breaks.is_empty() {
                accusations(member)?
            } else {
                vec![recipe_of(member)]
            };
            unused.retain(|file| !used.contains(file));
        }
        let result = match unused.first() {
            Some(file) => Err(format!("{} belongs to no node", file.display())),
            None if node.kind == Kind::Reference && bugs < BUGS_MIN => {
                Err(format!("{bugs} planted bugs; a reference has {BUGS_MIN} or more"))
            }
            None => Ok(format!("{bugs} planted bugs")),
        };
        outcomes.push(Outcome { node: node.name.clone(), trial: "folder".into(), result });
    }
    Ok(outcomes)
}

/// The files in a folder, by name; none if there is no such folder.
fn files(folder: &str) -> Result<Vec<PathBuf>> {
    if !Path::new(folder).exists() {
        return Ok(Vec::new());
    }
    let entries = fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let mut files = entries.collect::<Result<Vec<_>>>()?;
    files.retain(|file| file.is_file());
    files.sort();
    Ok(files)
}

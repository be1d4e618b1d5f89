//! Runs that the user makes in the browser: a kept run with one change, or a new run.
//!
//! PROBLEM     A picture shows what happened, and not what would have happened otherwise.
//! IDEA        A run is a function of its recipe. So the program changes the recipe at one event,
//!             runs it again, and the page shows both runs. Stepping through a run works in the
//!             same way: the whole run exists already, but the page shows only its events up to the
//!             current step.
//! RULES       These runs are in `.splitbrain/branches`, until the user keeps one. A request names
//!             an event and a change, and never a program of this machine or a file. The run is
//!             simulated by a process of its own, which is ended if it takes too long.
//! READ NEXT   crates/simulator/sim/src/choice.rs

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use splitbrain_builder::Node;
use splitbrain_builder::process::{self, Patience, UNHEARD};
use splitbrain_core::{EventId, NodeId, Time};
use splitbrain_report::told;
use splitbrain_run_files::open::Kept;
use splitbrain_search::runs;
use splitbrain_sim::{Choice, Config, Recipe};

use crate::site::{BRANCH, ORIGIN, Site};

/// The maximum number of these runs. The oldest ones make room.
const BRANCHES_MAX: usize = 500;
/// The maximum time of a run. The program may have to compile the node first.
const TIME_MAX: Duration = Duration::from_secs(900);

/// Where a run comes from.
#[derive(Clone, Serialize, Deserialize)]
struct Origin {
    /// The run that was changed; `None` for a new run.
    parent: Option<String>,
    /// The event of the change.
    event: Option<u32>,
    /// The change in words.
    change: String,
}

/// A change of a run at one of its events.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    event: u32,
    change: Change,
}

/// What happens at the event: see [`Choice`].
#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
enum Change {
    Lose,
    ArriveFirst,
    Arrive { at_ns: Time },
    Crash { node: Option<u16> },
    CutOff { node: u16 },
    End { fault: u32 },
    Spare,
    Ask { node: u16, request: u32 },
}

impl Change {
    fn choice(&self) -> Choice {
        match *self {
            Self::Lose => Choice::Lose,
            Self::ArriveFirst => Choice::ArriveFirst,
            Self::Arrive { at_ns } => Choice::Arrive(at_ns),
            Self::Crash { node: None } => Choice::Crash,
            Self::Crash { node: Some(node) } => Choice::CrashNode(NodeId(node)),
            Self::CutOff { node } => Choice::CutOff(NodeId(node)),
            Self::End { fault } => Choice::End(fault),
            Self::Spare => Choice::Spare,
            Self::Ask { node, request } => Choice::Ask(NodeId(node), request),
        }
    }
}

/// A new run.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Start {
    /// The name of a built-in node or of an exercise.
    program: String,
    nodes: u16,
    seed: u64,
    /// The number of requests that the clients send by themselves.
    operations: u32,
}

/// Runs a run again with a change. Returns the name of the new run.
pub(crate) fn branch(site: &Site, name: &str, path: &Path, content: &Value) -> Result<Value> {
    let Wanted { event, change } = Wanted::deserialize(content)?;
    let run = site.read(path)?;
    let recipe = run.recipe.as_ref().context("this run has no recipe, so it cannot be replayed")?;
    let (id, choice) = (EventId(event), change.choice());
    let recipe = choice.apply(recipe, &run.trace, id).map_err(anyhow::Error::msg)?;
    let words = told(&run.evidence(), id).context("there is no such event")?;
    let origin =
        Origin { parent: Some(name.into()), event: Some(event), change: choice.told(&words) };
    simulate(site, &recipe, &origin)
}

/// Runs a node in a calm cluster. Returns the name of the new run.
pub(crate) fn start(site: &Site, content: &Value) -> Result<Value> {
    let Start { program, nodes, seed, operations } = Start::deserialize(content)?;
    let exercise = (site.lab.exercises)().into_iter().find(|(name, _)| *name == program);
    let workload = match exercise {
        Some((_, workload)) => workload.to_owned(),
        None => {
            let node = splitbrain_builder::find(&program)?.filter(Node::is_simulated);
            node.with_context(|| format!("no node {program:?} in 'splitbrain list'"))?.workload
        }
    };
    ensure!(nodes <= 50, "the viewer supports at most 50 nodes");
    ensure!(operations <= 10_000, "the viewer supports at most 10,000 requests per run");
    let config = Config { nodes, clients: nodes, operations, ..Config::standard().calm() };
    config.check()?;
    let recipe = Recipe::draw(&program, &workload, config, seed);
    simulate(site, &recipe, &Origin { parent: None, event: None, change: program })
}

/// The programs that can be started: the exercises of a lab folder, and all built-in nodes.
pub(crate) fn programs(site: &Site) -> Result<Value> {
    fn told([name, workload, summary]: [&str; 3]) -> Value {
        json!({ "name": name, "workload": workload, "summary": summary })
    }
    let exercises = (site.lab.exercises)().into_iter();
    let exercises =
        exercises.filter(|(_, workload)| *workload != splitbrain_search::grade::FUNCTION);
    let exercises = exercises.map(|(name, workload)| told([name, workload, "yours"]));
    let nodes = splitbrain_builder::all()?.into_iter().filter(Node::is_simulated);
    let nodes = nodes.map(|node| told([&node.name, &node.workload, &node.summary]));
    Ok(json!({ "programs": exercises.chain(nodes).collect::<Vec<_>>() }))
}

/// Copies a run into the folder of kept runs. Returns its name there.
pub(crate) fn keep(site: &Site, path: &Path) -> Result<Value> {
    let run = site.read(path)?;
    let name = run.about.program.as_deref().unwrap_or("run");
    let folder = runs::new_folder(&site.runs, name)?;
    for entry in fs::read_dir(path)? {
        let file = entry?.file_name();
        if file != ORIGIN && file != runs::REQUESTS {
            fs::copy(path.join(&file), folder.join(&file))?;
        }
    }
    let name = folder.file_name().context("the run directory has no name")?.to_string_lossy();
    Ok(json!({ "name": name }))
}

/// The requests that a client could still make in this run, as far as they are known.
pub(crate) fn requests(path: &Path) -> Value {
    let text = fs::read_to_string(path.join(runs::REQUESTS)).unwrap_or_default();
    serde_json::from_str(&text).unwrap_or_else(|_| json!([]))
}

/// The original run from which this one was made, by any number of changes, and all runs that were
/// made from the original. Parents precede their children.
pub(crate) fn tree(site: &Site, name: &str, entry: impl Fn(&str) -> Value) -> Value {
    let origins: Vec<(String, Origin)> = site
        .branches()
        .into_iter()
        .filter_map(|name| Some((name.clone(), origin(&site.branch(&name)?)?)))
        .collect();
    let parent = |name: &str| {
        let (_, origin) = origins.iter().find(|(known, _)| known == name)?;
        origin.parent.clone()
    };
    let mut root = String::from(name);
    // A damaged file could make a run its own ancestor.
    for _ in 0..origins.len() {
        match parent(&root) {
            Some(parent) if site.path(&parent).is_some() => root = parent,
            _ => break,
        }
    }
    let told = |name: &str, origin: Option<&Origin>| {
        let mut told = entry(name);
        told["parent"] = json!(origin.and_then(|it| it.parent.as_ref()));
        told["event"] = json!(origin.and_then(|it| it.event));
        told["change"] = json!(origin.map(|it| &it.change));
        told
    };
    let own = origins.iter().find(|(known, _)| *known == root).map(|(_, origin)| origin);
    let mut known = vec![root.clone()];
    let mut all = vec![told(&root, own)];
    for (name, origin) in &origins {
        if *name != root && origin.parent.as_ref().is_some_and(|it| known.contains(it)) {
            known.push(name.clone());
            all.push(told(name, Some(origin)));
        }
    }
    json!({ "runs": all })
}

fn origin(path: &Path) -> Option<Origin> {
    serde_json::from_str(&fs::read_to_string(path.join(ORIGIN)).ok()?).ok()
}

/// Runs a recipe in a new folder.
fn simulate(site: &Site, recipe: &Recipe, origin: &Origin) -> Result<Value> {
    let all = site.folder_of_branches()?;
    let Ok(_alone) = site.simulating.try_lock() else {
        bail!("another run is still being simulated: try again in a moment")
    };
    make_room(site);
    let folder = runs::new_folder(&all, &recipe.program)?;
    let made = run(site, recipe, &folder).and_then(|()| {
        fs::write(folder.join(ORIGIN), serde_json::to_string(origin)?)?;
        Ok(())
    });
    if let Err(why) = made {
        runs::discard(&all, &folder);
        return Err(why);
    }
    let name = folder.file_name().context("the run directory has no name")?.to_string_lossy();
    Ok(json!({ "name": format!("{BRANCH}{name}") }))
}

/// Lets another process of this program run a recipe: it can be ended, and may compile the node.
fn run(site: &Site, recipe: &Recipe, folder: &Path) -> Result<()> {
    // The replay writes its own recipe.json, and does not replace its input.
    let file = folder.join("input.json");
    fs::write(&file, recipe.to_json())?;
    let mut command = Command::new(&site.program);
    command.arg("replay").arg(&file).arg("--out").arg(folder);
    wait_for(&mut command)?;
    fs::remove_file(file)?;
    Kept::read(folder).map(|_| ())
}

/// Runs such a process to its end.
pub(crate) fn wait_for(command: &mut Command) -> Result<()> {
    let patience = Patience { silence: None, whole: Some(TIME_MAX) };
    let ended = process::run(command, &AtomicBool::new(false), patience, UNHEARD)?;
    ensure!(ended.excess.is_none(), "the run did not finish");

    // Each of the three verdicts, including an inconclusive one, leaves a run to show.
    if ended.status.and_then(|status| status.code()).is_none_or(|code| code > 2) {
        let said = ended.errors.trim();
        let why = said.rsplit_once("error: ").map_or(said, |(_, why)| why);
        bail!("the run failed: {why}");
    }
    Ok(())
}

/// Removes the oldest of these runs, if there are too many.
fn make_room(site: &Site) {
    let names = site.branches();
    for name in names.iter().take((names.len() + 1).saturating_sub(BRANCHES_MAX)) {
        if let Some(folder) = site.branch(name) {
            let _ = fs::remove_dir_all(folder);
        }
    }
}

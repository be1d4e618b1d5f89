//! The commands for one built-in node: `sim`, `explore`, `campaign` and `node`.
//!
//! IDEA        The crate `runner` has these commands. They run in this process if the node is
//!             linked into it. Otherwise the node's own program takes over, with the same options.

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use splitbrain_builder::{Kind, Node, Sources, Speed};
use splitbrain_explore::Bounds;
use splitbrain_runner::campaign::Queue;
use splitbrain_runner::columns::entry;
use splitbrain_runner::{Command, Program, Settings, Typed};
use splitbrain_term::text::plural;
use splitbrain_term::{Interrupt, write_out};

use crate::{catalog, compiled, linked};

#[cfg(feature = "queue")]
pub(crate) const QUEUE: Option<Queue> = Some(splitbrain_queue::NATS);
#[cfg(not(feature = "queue"))]
pub(crate) const QUEUE: Option<Queue> = None;

/// From this number of clusters on, full optimisation saves more time than it takes.
const LONG_JOB: u64 = 10_000;
/// The same for the seconds of `--for`.
const LONG_JOB_S: u64 = 120;

/// What a command does with a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Job {
    /// Some hundred simulated runs.
    Short,
    /// Some steps of the explorer.
    Steps,
    /// A search of the explorer. It calls few handlers, so the node itself need not be fast.
    Search,
    /// Very many simulated runs.
    Long,
    /// The same, with work from a queue.
    Queued,
}

/// `splitbrain sim` and `splitbrain campaign`.
pub(crate) fn simulate(name: &str, words: &[String]) -> Result<u8> {
    let job = match Command::parse(words)? {
        Command::Sim(sim) if sim.time.is_some_and(|it| it.as_secs() >= LONG_JOB_S) => Job::Long,
        Command::Sim(sim) if sim.clusters.count() < LONG_JOB => Job::Short,
        Command::Campaign(campaign) if campaign.queue.is_some() => Job::Queued,
        _ => Job::Long,
    };
    let mut words = words.to_vec();
    let is_built_in = splitbrain_builder::find(name)?.is_some();
    if is_built_in && catalog::simulated(name)?.kind == Kind::Bug && words[0] == "sim" {
        words.extend(std::env::current_exe()?.to_str().map(|it| format!("--compare-with={it}")));
    }
    run(name, job, &words)
}

/// `splitbrain explore`.
pub(crate) fn explore(name: Option<&str>, words: &[String]) -> Result<u8> {
    let Command::Explore(options) = Command::parse(words)? else {
        unreachable!("missing node name")
    };
    match (name, options.around()?) {
        (name, Some(around)) => {
            let node = around.program;
            if let Some(name) = name.filter(|name| *name != node) {
                bail!("that run was recorded with {node}, not {name}");
            }
            run(&node, Job::Search, words)
        }
        (Some(name), None) => run(name, Job::Search, words),
        (None, None) => {
            ensure!(options.around_seed.is_none(), "--around-seed requires a node name");
            list_explored()
        }
    }
}

/// Runs the command in these words for a node.
pub(crate) fn run(name: &str, job: Job, words: &[String]) -> Result<u8> {
    if let Some(program) = in_this_process(name, job)? {
        return Ok(Command::parse(words)?.run(&program, QUEUE)?);
    }
    compiled::hand_over(command(name, job)?.args(words))
}

/// The command that starts the node's own program, which is compiled now if necessary.
pub(crate) fn command(name: &str, job: Job) -> Result<std::process::Command> {
    let node = catalog::find(name)?;
    let mut program = match job {
        Job::Queued => splitbrain_builder::Program::with_queue(&node)?,
        _ => splitbrain_builder::Program::with_commands(&node)?,
    };
    let fastest = program.clone().for_long_jobs();
    if job == Job::Search || node.has_transactions {
        program.speed = Speed::Full;
    }
    if matches!(job, Job::Long | Job::Queued) || fastest.cached().is_some() {
        program = fastest;
    }
    Ok(compiled::command(&compiled::file(&node, &program)?))
}

/// A program without a node, which Ctrl-C ends early.
pub(crate) fn program(name: &str) -> Program {
    Program { stop: Interrupt::for_this_command, ..Program::new(Typed::built_in(name)) }
}

/// The node, if it is linked into this program in the form that the job needs.
fn in_this_process(name: &str, job: Job) -> Result<Option<Program>> {
    let is_possible = match job {
        Job::Short => true,
        Job::Long => cfg!(feature = "whole"), // the small program is too slow
        Job::Queued => QUEUE.is_some(),
        Job::Steps | Job::Search => false, // the explorer is not linked for any node
    };
    if !is_possible {
        return Ok(None);
    }

    let Some(subject) = linked::subject(name)? else { return Ok(None) };
    let node = catalog::find(name)?;
    let sources = Sources::of(&node)?.fingerprint(&node);

    Ok(Some(Program { subject: Some(subject), sources: Some(sources), ..program(name) }))
}

/// Lists the nodes whose small clusters show all their planted bugs, and these bugs.
fn list_explored() -> Result<u8> {
    let mut all = splitbrain_builder::all()?;
    all.sort_by_key(|node| (node.patch.is_some(), node.is_simulated()));
    let text: String = all.iter().map(explored_entry).collect::<Result<_>>()?;

    write_out(&(text + "\nYou can also explore any node in 'splitbrain list'.\n"))?;
    Ok(0)
}

/// The lines of a built-in node in that list, if it belongs there.
fn explored_entry(node: &Node) -> Result<String> {
    let cluster = Settings::from_json(&node.settings()).context(node.name.clone())?.explore;
    Ok(match node.kind {
        _ if !cluster.complete => String::new(),
        Kind::Bug => entry(&node.name, &node.summary),
        _ => entry(&node.name, &scope(cluster.size(), &cluster.bounds())),
    })
}

fn scope((nodes, clients, operations): (u16, usize, usize), bounds: &Bounds) -> String {
    let nodes = plural(nodes.into(), "node");
    let clients = plural(clients as u64, "client");
    format!("{nodes}, {clients}, {}; {bounds}", plural(operations as u64, "operation"))
}

/// `splitbrain node`: the node as a program that speaks Maelstrom's protocol.
pub(crate) fn speak(name: &str, disk: Option<&Path>) -> Result<u8> {
    let mut program = for_maelstrom(name)?;
    program.env_remove(DISK).envs(disk.map(|disk| (DISK, disk)));
    compiled::hand_over(&mut program)
}

/// The environment variable with the folder in which such a program keeps its disk.
pub(crate) const DISK: &str = "SPLITBRAIN_DISK";

/// The command that starts a built-in node as such a program, which is compiled now if necessary.
pub(crate) fn for_maelstrom(name: &str) -> Result<std::process::Command> {
    let node = catalog::find(name)?;
    let file = compiled::file(&node, &splitbrain_builder::Program::for_maelstrom(&node)?)?;
    Ok(compiled::command(&file))
}

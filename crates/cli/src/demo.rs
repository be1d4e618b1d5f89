//! `splitbrain demo`: guided demos.

mod stories;
mod storm;
mod viewer;

use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, bail};
use clap::Args;
use splitbrain_core::Validity;
use splitbrain_demo::Cast;
use splitbrain_runner::COULD_NOT_RUN;
use splitbrain_search::{Session, runs};
use splitbrain_sim::Subject;
use splitbrain_term::{Interrupt, nearest, write_out};

use crate::linked;
use crate::nodes::{self, Job};

/// The first demo. It is not a scenario: it searches for its run in the simulator.
const SPLIT_BRAIN: (&str, &str) = ("split-brain", "Two primaries after a partition");

#[derive(Args, Debug)]
pub(crate) struct Demo {
    /// The demo's name, or a scenario file
    #[arg(default_value = SPLIT_BRAIN.0)]
    name: String,
    /// Use this node in the demo
    #[arg(long, value_name = "NODE")]
    node: Option<String>,
    /// Show the run in a browser
    #[arg(long)]
    view: bool,
}

/// Plays a demo, or a scenario from a file.
pub(crate) fn demo(options: &Demo) -> Result<u8> {
    let name = &*options.name;
    if name == SPLIT_BRAIN.0 {
        return match &options.node {
            Some(node) => partition(node, options.view),
            None if options.view => view_split_brain(),
            None => split_brain(),
        };
    }
    if name == storm::NAMED.0 {
        return storm::play(options.node.as_deref(), options.view);
    }
    let known = stories::text(name);
    let text = match known {
        Some(text) => Some(text.into()),
        None if name.ends_with(stories::EXTENSION) => {
            Some(splitbrain_runner::read_text(name.as_ref())?)
        }
        None => None,
    };
    if let Some(text) = text {
        let story = stories::play(name, &text, options.node.as_deref(), options.view)?;
        return if options.view { story.view() } else { story.tell() };
    }
    let all = || [SPLIT_BRAIN, storm::NAMED].into_iter().chain(stories::titles());
    let list: String = all().map(|(known, title)| format!("  {known:<22} {title}\n")).collect();
    if name == "list" {
        write_out(&list)?;
        return Ok(0);
    }
    let near = nearest(name, all().map(|(known, _)| known));
    let near = near.map_or_else(String::new, |near| format!("; did you mean {near:?}?"));
    bail!(
        "unknown demo {name:?}{near}\n\nDemos:\n{list}You can also pass a scenario file: NAME{}",
        stories::EXTENSION
    )
}

/// Shows what another node does in the clusters of the first demo.
fn partition(node: &str, is_viewed: bool) -> Result<u8> {
    let heading = format!("{node} on three nodes, with a brief network partition:\n\n");
    let session = Session::here(false);
    let (status, folder) = if let Some(subject) = linked::subject(node)? {
        write_out(&heading)?;
        let stop = AtomicBool::new(false);
        let (report, folder) = splitbrain_demo::partition(&session, &*subject, &stop)?;
        (report.validity().exit_status(), folder)
    } else {
        let (mut program, plan) =
            (nodes::command(node, Job::Short)?, splitbrain_demo::partitioned());
        write_out(&heading)?;
        program.args(["--seeds", &format!("{:?}", plan.seeds)]);
        let status = program.args(["--config", &serde_json::to_string(&plan.config)?]).status()?;
        let status = status.code().and_then(|code| u8::try_from(code).ok());
        let has_failed = status == Some(Validity::Invalid.exit_status());
        let folder = runs::find(&session.runs, runs::LATEST).ok().filter(|_| has_failed);
        (status.unwrap_or(COULD_NOT_RUN), folder)
    };
    folder.filter(|_| is_viewed).map_or(Ok(status), |folder| viewer::show(&folder))
}

/// Shows in a browser how a primary with heartbeats loses an acknowledged write.
fn view_split_brain() -> Result<u8> {
    let (session, villain) = (Session::here(false), cast_member("primary-backup")?);
    // Ctrl-C must end the server afterwards, and not only set a flag.
    let (_, folder) = splitbrain_demo::lose_a_write(&session, &*villain, &AtomicBool::new(false))?;
    viewer::show(&folder.context("failed to save the run")?)
}

/// Shows that a primary with heartbeats loses an acknowledged write, and that a store with majority
/// quorums does not.
fn split_brain() -> Result<u8> {
    let (villain, hero) = (cast_member("primary-backup")?, cast_member("abd")?);
    let cast = Cast { villain: &*villain, hero: &*hero };
    Ok(splitbrain_demo::split_brain(&cast, Interrupt::on_signals()?.flag())?)
}

/// One of the two nodes of the first demo.
fn cast_member(name: &str) -> Result<Box<dyn Subject>> {
    linked::subject(name)?.with_context(|| format!("{name} is not linked into this program"))
}

//! `splitbrain adopt`: continues from a stage's reference solution or interface.
//!
//! Each stage builds on the earlier ones, so a learner who gets stuck needs a way to move on. Their
//! files are backed up, and `state.toml` records the adoption for the report. Adopting a stage
//! earns no medals by itself.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;

use super::{interface, upgrade};
use crate::commands::lab::backups::{KEPT, move_all, swap};
use crate::commands::lab::{Adoption, Lab, paths};
use crate::commands::say;
use crate::migration::is_released_starter;
use crate::project::{Files, STORE, Stage, project};

/// The options of `splitbrain adopt`.
#[derive(Args, Debug)]
#[command(after_help = "Examples: splitbrain adopt storage\n\
    \x20         splitbrain adopt one-group --interface\n\
    \x20         splitbrain adopt storage --undo")]
pub struct Adopt {
    /// The stage name or number (see 'splitbrain progress')
    stage: String,
    /// Adopt only our types and function stubs, for you to fill in. Your work on earlier stages'
    /// interfaces is kept
    #[arg(long, conflicts_with = "undo")]
    interface: bool,
    /// Restore the files you had before adopting the stage
    #[arg(long)]
    undo: bool,
}

/// Replaces the modules of a stage by ours, or takes that back.
pub fn adopt(options: &Adopt) -> Result<u8> {
    let mut lab = Lab::here()?;
    let stage = find(&options.stage)?;
    upgrade::run_if_trusted(&mut lab)?;

    say(&match options {
        Adopt { undo: true, .. } => undo(&mut lab, stage)?,
        Adopt { interface: true, .. } => interface::take(&mut lab, stage)?,
        _ => replace(&mut lab, stage)?,
    })?;
    Ok(0)
}

fn find(wanted: &str) -> Result<&'static Stage> {
    let all = || project().stages.iter().filter(|stage| !stage.steps.is_empty());
    let found = all().find(|stage| stage.name == wanted || stage.number.to_string() == wanted);
    found.with_context(|| format!("unknown stage {wanted:?}; the stages are {}", names(all())))
}

fn replace(lab: &mut Lab, stage: &'static Stage) -> Result<String> {
    let name = &stage.name;
    // If the record cannot be written, no file is replaced.
    lab.save()?;
    let paths: Vec<String> = stage.paths().collect();
    let kept = swap(&lab.root, &paths, &stage.ours(), name)?.display().to_string();
    let sharing = || project().stages.iter().filter(|other| other.shares_a_module(stage));
    let solved = sharing().filter(|it| lab.has_finished(it) && !lab.is_ours(it));
    let solved = solved.map(|it| it.name.clone()).collect();
    lab.state.adopted.push(Adoption {
        stage: name.clone(),
        kept: kept.clone(),
        solved,
        interface: false,
    });
    let next = project().stages[stage.number..].iter().find_map(|it| it.steps.first());
    // The server can be adopted early, as a starting point for extensions.
    let next = next.or_else(|| lab.next(stage.steps.last()?));
    let current = next.or(stage.steps.last()).context("the stage has no steps")?;
    lab.state.current = current.name.into();
    lab.save()?;
    stage.steps.iter().try_for_each(|step| lab.show_solution(step))?;
    let modules = stage.modules.join(", ");
    let mut said =
        format!("Replaced the module {modules} with our version from the end of stage {name}.\n");
    let earlier = names(sharing().filter(|it| it.number < stage.number));
    if !earlier.is_empty() {
        _ = writeln!(
            said,
            "Several stages share this module, so our version also includes: {earlier}."
        );
    }
    let is_begun = |it: &&Stage| it.steps.iter().any(|step| !lab.tried(step).medals.is_empty());
    let later = names(sharing().filter(|it| it.number > stage.number).filter(is_begun));
    if !later.is_empty() {
        _ = writeln!(said, "Our version does not include your work on: {later}.");
    }
    let main = paths::source(current);
    let text = fs::read_to_string(lab.root.join(&main)).unwrap_or_default();
    let is_skeleton = project().skeleton().get("src/main.rs") == Some(&text);
    if !is_skeleton && !is_released_starter(&main, &text) {
        _ = writeln!(
            said,
            "You modified {}; make sure it uses the names from our version.",
            main.display()
        );
    }
    _ = writeln!(said, "Your files are in {kept}. Your report will show what you adopted.\n");
    let (back, next) = (format!("splitbrain adopt {name} --undo"), current.name);
    _ = writeln!(said, "  {:<1$}  continue with {next}", "splitbrain", back.len());
    Ok(format!("{said}  {back}  restore your files\n"))
}

fn undo(lab: &mut Lab, stage: &Stage) -> Result<String> {
    let (name, adopted) = (&stage.name, &lab.state.adopted);
    let at = adopted.iter().rposition(|it| it.stage == *name);
    let at = at.with_context(|| format!("you have not adopted {name}"))?;
    let mut later = adopted[at + 1..].iter().rev().filter_map(Adoption::stage);
    if let Some(Stage { name, .. }) = later.find(|it| it.shares_a_module(stage)) {
        bail!(
            "you later adopted {name}, which replaced the same files; undo that first: splitbrain \
             adopt {name} --undo"
        );
    }
    let own = Path::new(KEPT).join(Path::new(&adopted[at].kept).file_name().unwrap_or_default());
    ensure!(
        lab.root.join(&own).is_dir(),
        "cannot restore your files: the backup in {} no longer exists",
        own.display()
    );
    let paths: Vec<String> = stage.paths().collect();
    let kept = swap(&lab.root, &paths, &Files::new(), "undo")?;
    move_all(&lab.root.join(own), &lab.root.join(STORE), &paths)?;
    lab.state.adopted.remove(at);
    lab.save()?;
    Ok(format!(
        "Restored the module {} to its state before you adopted {name}.\nThe replaced version is \
         in {}.\n",
        stage.modules.join(", "),
        kept.display()
    ))
}

fn names<'a>(stages: impl Iterator<Item = &'a Stage>) -> String {
    stages.map(|stage| &*stage.name).collect::<Vec<_>>().join(", ")
}

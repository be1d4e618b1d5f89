//! `splitbrain dev`: checks exercises before learners get them.
//!
//! RULES       Each rule has one place, a test or a tool, and `cargo xtask ci` runs them all.
//!             `check` runs the rules about exercises, for the exercises that an author is working
//!             on.
//! READ NEXT   dev/mutations.rs → dev/mutate.rs

mod mutate;
mod mutations;

use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use clap::{Args, Subcommand};
use splitbrain_builder::workspace::{self, Workspace};
use splitbrain_term::{write_err, write_out};

use super::lab;
use crate::folder::{Folder, exercises};
use crate::project::steps_and_exercises;

/// The options of `splitbrain dev`.
#[derive(Args, Debug)]
pub struct Dev {
    #[command(subcommand)]
    what: What,
}

#[derive(Subcommand, Debug)]
enum What {
    /// Check exercises: format, skeletons, solutions, medals, planted bugs and texts
    #[command(after_help = "Example: splitbrain dev check broadcast")]
    Check {
        /// The exercises [default: all]
        exercises: Vec<String>,
    },
    /// Mutate a solution and check that the exercise catches each mutation
    #[command(after_help = "Example: splitbrain dev mutate abd\n\nThis takes a few minutes per \
                            exercise. List harmless mutations in\ncourse/NAME/unnoticed.toml, \
                            each with a reason.")]
    Mutate {
        /// The exercises [default: all]
        exercises: Vec<String>,
    },
}

/// A rule, and the program that checks it.
struct Rule {
    says: &'static str,
    program: &'static [&'static str],
}

const RULES: [Rule; 3] = [
    Rule {
        says: "solutions, skeletons and bugs are formatted",
        program: &["cargo", "xtask", "course", "--format"],
    },
    Rule {
        says: "programs compile without warnings; skeletons fail as declared; solutions earn all \
             medals on one or two threads and match measured.toml; planted bugs produce their \
             declared findings; texts are short, terms are in the glossary, and findings have \
             hints",
        program: &["cargo", "test", "--quiet", "--workspace", "--profile=dev", "--test=course"],
    },
    Rule {
        says: "a learner can earn a medal in a new lab: everything builds without warnings, and \
             common mistakes produce helpful messages",
        program: &["cargo", "xtask", "course"],
    },
];

/// Runs a command for authors of exercises.
pub fn dev(options: &Dev) -> Result<u8> {
    match &options.what {
        What::Check { exercises } => check(exercises),
        What::Mutate { exercises } => Ok(u8::from(!mutate::mutate(&named(exercises)?)?)),
    }
}

/// The checkout of splitbrain, with the sources of the exercises.
fn sources() -> Result<Workspace> {
    workspace::checkout()
        .context("this command requires a splitbrain checkout; run the executable built there")
}

/// The exercises with these names, or all exercises if there are no names.
fn named(names: &[String]) -> Result<Vec<&'static Folder>> {
    if names.is_empty() {
        return Ok(exercises().iter().collect());
    }
    let all: Vec<&Folder> = names.iter().map(|name| lab::find(name)).collect::<Result<_>>()?;
    let (steps, _) = steps_and_exercises(&all);
    ensure!(steps.is_empty(), "cannot mutate a project step because it has no separate solution");
    Ok(all)
}

fn check(exercises: &[String]) -> Result<u8> {
    lab::find_all(exercises)?;
    let folder = sources()?.root;
    let mut broken = 0;
    for Rule { says, program } in RULES {
        let mut command = Command::new(program[0]);
        command.args(&program[1..]).current_dir(&folder).stdin(Stdio::null());
        if !exercises.is_empty() {
            command.env("SPLITBRAIN_BUGS", exercises.join(","));
        }
        let output = command.output().with_context(|| format!("failed to start {}", program[0]))?;
        let holds = output.status.success();
        write_out(&format!("{} {says}\n", if holds { '✓' } else { '✗' }))?;
        if !holds {
            broken += 1;
            write_err(&format!("  {}\n", program.join(" ")))?;
            write_err(&String::from_utf8_lossy(&output.stdout))?;
            write_err(&String::from_utf8_lossy(&output.stderr))?;
        }
    }
    Ok(u8::from(broken > 0))
}

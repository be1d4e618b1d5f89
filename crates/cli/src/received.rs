//! Decides whether a saved run may start the code that it names, or whether to ask first.

use std::ffi::OsString;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::Result;
use splitbrain_course::commands::{Code, Consent};
use splitbrain_images::host::Host;
use splitbrain_sim::Recipe;

/// Records a program that the user is testing, so that its runs replay without a question.
pub(crate) fn remember_program(program: &Path, arguments: &[OsString]) {
    let words = arguments.iter().map(|word| word.to_string_lossy().into_owned());
    Code::command([program.display().to_string()].into_iter().chain(words)).remember();
}

/// A recipe's program may be anything, and a simulated machine is not built to resist an attack.
pub(crate) fn approve_program(recipe: &Recipe, consent: Consent) -> Result<()> {
    let processes = recipe.processes.as_deref().cloned().unwrap_or_default();
    let command = Vec::from_iter([&recipe.program].into_iter().chain(&recipe.arguments).cloned());

    // No command generates a recipe with machines, so there is no receipt for their commands.
    if processes.machines.is_empty() && Code::command(command.clone()).is_known() {
        return Ok(());
    }

    let mut names = vec![command.join(" ")];
    names.extend(processes.machines.iter().map(|machine| machine.command.join(" ")));
    let risk = if processes.simulated {
        "this run starts a program that you have not tested here\n  \
         It runs in the simulator, where it can still read your files:"
    } else {
        "this run starts a program that you have not tested here\n  \
         It has no sandbox, so it can access your files and the network:"
    };
    consent.ask(risk, &names)
}

/// A `system.toml` is the user's own if they have tested it. A saved run has no say in that.
pub(crate) fn is_own_system(file: &Path) -> bool {
    Code::system(file).is_known()
}

pub(crate) fn ask_about_system(file: &Path, consent: Consent) -> Result<()> {
    // The user has already agreed outside splitbrain's own container.
    if Host::find().is_some() {
        return Ok(());
    }

    let risk = "this run starts the programs of a file that you have not tested\n  \
                Its image builds and interpreters also run outside the simulator, where\n  \
                they can access your files and the network:";
    consent.ask(risk, &[file.display().to_string()])
}

/// Whether the Git repository around the current directory has this file.
pub(crate) fn is_committed(file: &Path) -> bool {
    let mut git = Command::new("git");
    // A repository's own settings can name a program that watches its files.
    git.args(["-c", "core.fsmonitor=false", "--literal-pathspecs", "ls-files", "--error-unmatch"]);
    git.arg("--").arg(file).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    git.status().is_ok_and(|status| status.success())
}
